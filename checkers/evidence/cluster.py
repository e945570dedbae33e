"""The reference cluster as evidence: random runs under faults, of which the spec judges every step."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from logproof.checkers.evidence.check import Check, CheckOutcome, Evidence
from logproof.checkers.evidence.runs import bug_checks, run_all_steps
from logproof.checkers.simulator.bugs import bug_names
from logproof.checkers.simulator.options import RunOptions

SUBJECT = "cluster"
PROPERTY = "every_step_is_one_of_the_spec"
GUARANTEES = (
    "LOG-1", "LOG-2", "LOG-3", "REP-1", "REP-2", "REP-4", "REP-5", "REP-6", "REP-7", "REP-8", "REP-9",
)  # fmt: skip
"""What `replication_messages` and `unclean_election` keep, and so does whatever takes only their steps; REP-8, since
runs converge."""
RARE = "deposed_controller_refuses"
"""A bug that random runs hardly ever show. See tests/guarantees/parts/cluster/test_controller_quorum.py."""
MUTANTS = tuple(name for name in bug_names("replication") if name != RARE)
QUORUM_MUTANT = "fetch_before_flush"
"""A bug of the controllers, which their own spec must find while they serve brokers."""
SEEDS = range(40)


def run_without_bugs(seeds: Sequence[int] = SEEDS) -> CheckOutcome:
    """Run the cluster as it should be; its clients' histories are checked, too."""
    return run_all_steps(RunOptions("replication"), seeds)


def checks() -> Iterator[Check]:
    """The checks of this module."""
    evidence = tuple(Evidence(guarantee, "S", SUBJECT, PROPERTY, MUTANTS) for guarantee in GUARANTEES)
    quorum = Evidence("QUO-2", "S", SUBJECT, PROPERTY, (QUORUM_MUTANT,))
    command = f"logproof simulate cluster --seeds {len(SEEDS)}"
    yield Check(f"{SUBJECT}-{PROPERTY}", SUBJECT, command, (*evidence, quorum), run_without_bugs)
    yield from bug_checks(SUBJECT, (*evidence, quorum))
