"""The instance of the spec that checks one partition: its bounds, and how far they can grow."""

from functools import lru_cache
from typing import Final

from logproof.checkers.environment.capacities import RECORDS
from logproof.checkers.oracle.oracle import Oracle
from logproof.model.cluster.settings import Settings
from logproof.specs.language.placement import spec_only_fields
from logproof.specs.language.schema import MAX_VALUES
from logproof.specs.replication.whole_replication import spec as whole_protocol
from logproof.specs.replication.whole_replication import state
from logproof.specs.replication.whole_replication.roles import ESSENTIAL

CAPACITY_MAX: Final = 4096
"""The capacity of the spec that takes over when `RECORDS` is used up, unless a spec can't have that much."""
IN_RUNS: Final = whole_protocol.SPEC.bounds_in_runs
SETTINGS: Final = "min_insync_replicas", "parked_fetches"
"""The bounds that vary between runs, and are no size of the state."""


def bounds_of(
    settings: Settings, replicas: int, min_insync_replicas: int, capacity: int = CAPACITY_MAX
) -> dict[str, int]:
    """The bounds of the spec, for up to `capacity` batches and changes of the partition."""
    return {
        "replicas": replicas,
        "min_insync_replicas": min_insync_replicas,
        "log_size": capacity,
        "max_records": capacity,
        "max_leader_epoch": capacity,
        "max_partition_epoch": capacity,
        **IN_RUNS,
        "fetch_size": settings.fetch_size,
        "parked_fetches": int(settings.replica_fetch_wait_max_ms is not None),
    }


def oracle_for(settings: Settings, replicas: int, min_insync_replicas: int, capacity: int = RECORDS) -> Oracle:
    """The oracle of a partition. It is shared by all partitions with the same bounds, whatever bugs they have."""
    return oracle_with(**bounds_of(settings, replicas, min_insync_replicas, capacity))


@lru_cache(maxsize=16)
def oracle_with(**bounds: int) -> Oracle:
    """The spec that checks clusters with these bounds."""
    history = spec_only_fields(state.State)
    oracle = Oracle(whole_protocol.SPEC, bounds, history, checks_properties=True, run_time_bounds=SETTINGS)
    oracle.expected = frozenset(action.__name__ for action in ESSENTIAL.among(whole_protocol.ACTIONS))
    return oracle


def capacity_max(replicas: int) -> int:
    """The largest capacity that the spec can have for a partition."""
    # All replicas share `MAX_VALUES`. Besides its batches, each has its followers and its other fields.
    others = replicas * len(state.Follower.fields) + len(state.Replica.fields) - 2
    for_batches = (MAX_VALUES // replicas - others - 1) // len(state.Entry.fields)
    for_metadata = MAX_VALUES // len(state.Partition.fields) - 1
    return min(CAPACITY_MAX, for_batches, for_metadata)
