"""Transactions on the reference cluster as evidence: random runs of both versions under faults, and their bugs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Final

from logproof.checkers.evidence.check import Check, Evidence
from logproof.checkers.evidence.runs import bug_checks, run_seeds
from logproof.checkers.simulator.options import RunOptions, Size

SUBJECT: Final = "processors"
PROPERTY: Final = "each_input_is_processed_once"
SEEDS: Final = range(10)
CATCHES: Final[Mapping[str, tuple[str, ...]]] = {
    "TXN-2": ("timeout_keeps_epoch", "old_epoch_ends_transaction", "any_epoch_fences", "timeout_keeps_exhausted_id",
              "expired_producer_recovers"),
    "TXN-3": ("aborted_list_missing", "stable_before_replication", "marker_of_same_epoch", "late_marker", "late_end"),
    "TXN-4": ("unstable_offset_fetched", "generation_not_checked", "position_kept_after_abort",
              "unknown_commit_counts"),
    "TXN-5": ("unverified_transaction", "verification_outlives_marker"),
    "TXN-6": (
        "failed_write_stays_pending", "repeated_marker_refused", "epoch_checked_while_ending", "late_commit_is_invalid",
        "previous_id_not_stored",
    ),
}  # fmt: skip
"""The bugs that break each guarantee."""


def checks() -> Iterator[Check]:
    """The checks of this module."""
    evidence = tuple(Evidence(name, "S", SUBJECT, PROPERTY, mutants) for name, mutants in CATCHES.items())
    for version in (1, 2):
        yield Check(
            f"{SUBJECT}-{PROPERTY}-version_{version}",
            SUBJECT,
            f"logproof simulate cluster --set transactions={version} --seeds {len(SEEDS)}",
            evidence,
            partial(run_seeds, RunOptions(size=Size(transactions=version)), SEEDS),
        )
    yield from bug_checks(SUBJECT, evidence, "cluster")
