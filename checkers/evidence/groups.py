"""Consumer groups as evidence: random runs under faults, of which specs and the history checkers judge every step."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Final

from logproof.checkers.evidence.check import Check, Evidence
from logproof.checkers.evidence.runs import bug_checks, run_seeds
from logproof.checkers.simulator.options import RunOptions

SUBJECT: Final = "groups"
PROPERTY: Final = "every_step_is_one_of_the_spec"
SEEDS: Final = range(16)
CATCHES: Final[Mapping[str, tuple[str, ...]]] = {
    "GRP-1": (
        "instance_joins_twice", "generation_reused", "partitions_kept_while_joining", "assigned_at_once",
        "generation_of_user_data_ignored", "missed_generation_ignored", "revocation_forgotten",
        "old_assignment_applied",
    ),
    "GRP-3": ("replaced_without_rebalance", "replacement_not_logged", "abandoned_join_replaces_member"),
    "GRP-4": ("answered_before_commit", "former_coordinator_stays", "member_ids_not_checked", "simple_group_stays"),
    "GRP-5": (
        "heartbeat_resets_joining_consumer", "new_commit_with_each_poll", "previous_epoch_refused",
        "unload_needs_later_epoch",
    ),
    "OFF-1": ("unfenced_commit", "commit_needs_current_epoch", "offsets_of_lagging_high_watermark"),
    "OFF-2": ("commit_of_prefetched_records", "processing_while_revoking"),
    "OFF-3": ("expiry_while_rebalancing", "expiry_by_commit_time"),
}  # fmt: skip
"""The bugs that break each guarantee. GRP-5 holds because every partition has an owner at the end of each run."""


def checks() -> Iterator[Check]:
    """The checks of this module."""
    evidence = {name: Evidence(name, "S", SUBJECT, PROPERTY, mutants) for name, mutants in CATCHES.items()}
    command = f"logproof simulate groups --seeds {len(SEEDS)}"
    yield Check(
        f"{SUBJECT}-{PROPERTY}",
        SUBJECT,
        command,
        tuple(evidence.values()),
        partial(run_seeds, RunOptions("groups"), SEEDS),
    )
    yield from bug_checks(SUBJECT, evidence.values())
