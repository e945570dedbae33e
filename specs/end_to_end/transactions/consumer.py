"""The spec `consumer_exactly_once`: the theorem of `exactly_once_processing` with all steps of a group of KIP-848."""

from dataclasses import replace

from logproof.specs.catalogue.kafka_rules import with_kafka_rules
from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.end_to_end import consumer as end_to_end
from logproof.specs.end_to_end.transactions import state
from logproof.specs.end_to_end.transactions.ablations import ONCE
from logproof.specs.end_to_end.transactions.spec import DEFAULTS, OF_PLAIN_COMMITS, with_transactions
from logproof.specs.end_to_end.transactions.without_assumptions import EMPTY_COMMIT, OF_PROTOCOLS
from logproof.specs.language import Expect

DISTURBED = {"members": 2, "max_disturbances": 1, "max_epoch": 4}


class State(end_to_end.State, state.State):
    """The group with its logs, the transactions, and their outputs."""


COMPOSED = with_transactions(
    end_to_end.SPEC,
    name="consumer_exactly_once",
    doc="The theorem of consume-transform-produce in a group of KIP-848.",
    state=State,
    variants=(*OF_PROTOCOLS, replace(EMPTY_COMMIT, expects=(Expect(ONCE, 31, DISTURBED),))),
    expects={"rejoined_worker": (Expect(ONCE, 40, DISTURBED),)},
    defaults=DEFAULTS,
)
# Other findings need the first rule too, and a counterexample is named after the last of its rules.
SPEC = with_kafka_rules(COMPOSED, without=OF_PLAIN_COMMITS, first=("commit_checked_by_epoch_alone",))
LISTING = Listing(
    further=(
        {"input_transactions": 1, "slow_outputs": 1, "delays": 1, "unreplicated": 1},
        {"members": 1, "max_faults": 1, "resets": 1},
        {"max_disturbances": 1, "slow_consumers": 1, "batching": 1, "max_epoch": 4},
        {"reading": 0, "max_disturbances": 1, "instances": 1, "members": 2, "max_epoch": 3},
    ),
    larger=(Search("deep", {"members": 2}),),
    with_kafka_rules=(
        Search("deep", {"slow_outputs": 1}),
        Search("deep", {"members": 2, "delays": 1, "max_epoch": 4}),
        Search("deep", {"members": 2, "max_disturbances": 1, "max_epoch": 4}),
    ),
)
