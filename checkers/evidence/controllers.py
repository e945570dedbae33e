"""The controller quorum as evidence: random runs under faults, of which the spec judges every step."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from logproof.checkers.evidence.check import Check, CheckOutcome, Evidence
from logproof.checkers.evidence.runs import bug_checks, run_all_steps
from logproof.checkers.simulator.options import RunOptions

SUBJECT: Final = "controllers"
PROPERTY: Final = "every_step_is_one_of_the_spec"
SEEDS: Final = range(12)
CATCHES: Final[Mapping[str, tuple[str, ...]]] = {
    "QUO-1": ("leader_forgotten_on_restart", "directory_id_ignored"),
    "QUO-2": (
        "leader_resumes_epoch",
        "fetch_before_flush",
        "observer_fetch_before_flush",
        "high_watermark_at_epoch_start",
        "commit_before_flush",
    ),
    "QUO-3": ("no_pre_vote", "no_check_quorum"),
    "QUO-4": ("voters_changed_before_commit", "overlapping_voter_changes", "removed_leader_counts_itself"),
    "QUO-5": ("snapshot_id_off_by_one",),
    "QUO-6": (
        "follower_refuses_pre_votes",
        "removed_voter_is_refused",
        "no_check_quorum",
    ),
}
"""The bugs that break each guarantee. QUO-6 holds because a connected majority commits new entries in every run."""


def run_without_bugs(seeds: Sequence[int] = SEEDS) -> CheckOutcome:
    """Run the quorum as it should be."""
    return run_all_steps(RunOptions("controllers"), seeds)


def checks() -> Iterator[Check]:
    """The checks of this module."""
    evidence = {name: Evidence(name, "S", SUBJECT, PROPERTY, mutants) for name, mutants in CATCHES.items()}
    command = f"logproof simulate controllers --seeds {len(SEEDS)}"
    yield Check(f"{SUBJECT}-{PROPERTY}", SUBJECT, command, tuple(evidence.values()), run_without_bugs)
    yield from bug_checks(SUBJECT, evidence.values())
