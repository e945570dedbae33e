"""The spec `consumer_end_to_end`: the theorem of `end_to_end` with all steps of a group of KIP-848."""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.end_to_end import state
from logproof.specs.end_to_end.spec import DEFAULTS, with_logs
from logproof.specs.end_to_end.without_assumptions import WITHOUT_EXPECTATIONS
from logproof.specs.rebalancing.consumer_group_offsets import spec as group
from logproof.specs.rebalancing.consumer_group_offsets import with_offsets


class State(with_offsets.State, state.State):
    """The group with its offset, the two logs, and the outcome of each record."""


SPEC = with_logs(
    group.SPEC,
    name="consumer_end_to_end",
    doc="The theorem from an acknowledged record to its processing by a group of KIP-848.",
    state=State,
    variants=WITHOUT_EXPECTATIONS,
    defaults={**DEFAULTS, "members": 1, "delays": 0},
)
LISTING = Listing(
    further=(
        {"members": 1, "max_time": 1, "max_writes": 2, "delays": 1, "unreplicated": 1},
        {"members": 1, "max_faults": 1, "resets": 1},
        {"max_disturbances": 1, "slow_consumers": 1, "batching": 1, "max_epoch": 4},
        {"reading": 0, "max_disturbances": 1, "instances": 1, "members": 2, "max_epoch": 3},
    ),
    larger=(Search("deep", {"members": 2}),),
)
