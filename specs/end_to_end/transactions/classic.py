"""The spec `classic_exactly_once`: the theorem of `exactly_once_processing` with all steps of a classic group."""

from logproof.specs.catalogue.kafka_rules import with_kafka_rules
from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.end_to_end import classic as end_to_end
from logproof.specs.end_to_end.transactions import state
from logproof.specs.end_to_end.transactions.ablations import ONCE
from logproof.specs.end_to_end.transactions.spec import DEFAULTS, OF_PLAIN_COMMITS, with_transactions
from logproof.specs.end_to_end.transactions.without_assumptions import OF_PROTOCOLS
from logproof.specs.language import Expect, contains
from logproof.specs.rebalancing.classic_group_offsets.state import ABSENT, MAX_DISTURBANCES, MEMBERS, STALLED
from logproof.specs.rebalancing.committed_offsets import READING
from logproof.specs.transactions.atomicity import ABORTED

DISTURBED_TWICE = {"members": 2, "max_disturbances": 2, "instances": 1, "max_generation": 3}


class State(end_to_end.State, state.State):
    """The group with its logs, the transactions, and their outputs."""


def has_no_detours(s: State) -> bool:
    """With disturbances, a search leaves out what `classic_group_offsets` explores. The proof has all of it.

    That is an eager group, a stalled or crashed member, an abort, and a repeated JoinGroup while members read.
    """
    return MAX_DISTURBANCES == 0 or (
        s.is_cooperative
        and all(consumer.state != STALLED for consumer in s.consumers)
        and all(s.consumers[m].state != ABSENT for m in range(MEMBERS) if contains(s.group.members, m))
        and (READING == 0 or not any(request.is_sent for request in s.late_requests))
        and all(transaction.outcome != ABORTED for transaction in s.transactions)
    )


COMPOSED = with_transactions(
    end_to_end.SPEC,
    name="classic_exactly_once",
    doc="The theorem of consume-transform-produce in a classic group.",
    state=State,
    constraints=(has_no_detours,),
    variants=OF_PROTOCOLS,
    expects={"missed_generation_ignored": (Expect(ONCE, 40, DISTURBED_TWICE),)},
    defaults=DEFAULTS,
)
SPEC = with_kafka_rules(COMPOSED, without=OF_PLAIN_COMMITS)
LISTING = Listing(
    further=(
        {"input_transactions": 1, "slow_outputs": 1},
        {"members": 1, "max_faults": 1, "resets": 1},
        {"reading": 0, "max_disturbances": 1, "instances": 1, "members": 2, "max_generation": 2},
    ),
    larger=(Search("deep", {"members": 2}),),
    with_kafka_rules=(
        Search("deep", {"slow_outputs": 1}),
        Search("deep", {"members": 2, "max_disturbances": 2, "instances": 1, "max_generation": 3}),
    ),
)
