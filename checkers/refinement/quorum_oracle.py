"""The spec `quorum` as the judge of a quorum, at bounds that no run reaches."""

from __future__ import annotations

from copy import copy
from functools import lru_cache
from typing import Final

from logproof.checkers.refinement.oracle import Oracle
from logproof.specs.quorum import protocol

NODES: Final = 5
"""How many nodes a quorum may have."""
FETCH_SIZE: Final = 8
"""How many entries a fetch response may have."""
ENTRIES: Final = 600
"""How many entries a log may have in a run."""
EPOCHS: Final = 600
"""The last epoch that a run may reach."""
BOUNDS: Final = {
    "voters": NODES, "fetch_size": FETCH_SIZE, "max_epoch": EPOCHS, "log_size": ENTRIES, "max_lost_disks": NODES,
    "late_requests": 1, "pre_votes": 1, "voter_changes": 1, "snapshots": 1,
}  # fmt: skip


@lru_cache(maxsize=1)
def oracle_of_all() -> Oracle:
    """The spec that judges a quorum in which all nodes are voters from the start."""
    return Oracle(protocol.SPEC, BOUNDS)


@lru_cache(maxsize=NODES)
def oracle_for(voters: int) -> Oracle:
    """The spec that judges a quorum that begins with so many voters. It has nodes to spare, which never do anything.

    Only the initial state depends on the first voters. So all quorums share what was compiled.
    """
    oracle = copy(oracle_of_all())
    oracle.initial = oracle.initial.copy()
    for path, column in oracle.places.items():
        if path[-1] == "voter_set" and oracle.initial[column]:
            oracle.initial[column] = (1 << voters) - 1
    return oracle
