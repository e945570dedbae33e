"""Share groups on the reference cluster as evidence: random runs under faults, and their bugs."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

from logproof.checkers.evidence.check import Check, Evidence
from logproof.checkers.evidence.runs import bug_checks, run_seeds
from logproof.checkers.simulator.bugs import bug_names
from logproof.checkers.simulator.options import RunOptions, Size

SUBJECT: Final = "share_members"
PROPERTY: Final = "each_record_is_delivered_until_it_is_acknowledged"
SEEDS: Final = range(20)
RARE: Final = "leader_epoch_not_persisted"
"""A bug that random runs hardly ever show. See tests/guarantees/parts/cluster/test_share_service.py."""
MUTANTS: Final = tuple(name for name in bug_names("share_groups") if name != RARE)


def checks() -> Iterator[Check]:
    """The checks of this module."""
    evidence = (Evidence("GRP-6", "S", SUBJECT, PROPERTY, MUTANTS),)
    command = f"logproof simulate cluster --set share_groups=1 --seeds {len(SEEDS)}"
    options = RunOptions(size=Size(share_groups=1))
    yield Check(f"{SUBJECT}-{PROPERTY}", SUBJECT, command, evidence, partial(run_seeds, options, SEEDS))
    yield from bug_checks(SUBJECT, evidence, "cluster")
