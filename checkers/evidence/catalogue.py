"""All checks of all engines."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from logproof.checkers.evidence import (
    assignors,
    clients,
    cluster,
    controllers,
    groups,
    histories,
    larger_bounds,
    mathematics,
    model_checking,
    partitioning,
    proofs,
    schedules,
    share_groups,
    stated_rules,
    storage,
    transactions,
    watched_runs,
)
from logproof.checkers.evidence.check import Check
from logproof.model.group.assignors.catalogue import CATALOGUE

COSTLY: Final = {
    *(f"proof-assignor_{name.replace('-', '_')}" for name in CATALOGUE),
    "proof-committed_offsets",
    "proof-controller_quorum",
    "proof-cooperative_rebalance",
    "proof-idempotent_producer",
    "proof-partition_owners",
    "proof-range_any_subscriptions",
    "proof-replication",
    "proof-replication_elections",
    "processors-each_input_is_processed_once-version_1",
    "processors-each_input_is_processed_once-version_2",
    "quorum_snapshots",
    "quorum_snapshots-snapshot_id_off_by_one-snapshots_replace_their_prefix",
    "quorum_voter_changes",
    "quorum_voter_changes-overlapping_voter_changes-majorities_share_a_voter",
    "quorum_voter_changes-voters_changed_before_commit-leader_completeness",
    "reference_log-cleaned_logs_keep_to_the_spec",
    "reference_log-cleaned_transactions_keep_to_the_spec",
    "reference_log-crashes_leave_a_prefix",
    "cap-no_small_protocol_beats_a_partition",
    "cap-no_small_protocol_beats_a_partition-a_message_gets_through",
    "cap-settings_give_something_up",
    "cap-settings_give_something_up-nothing_is_cut",
    "durability-chain_agrees_with_the_cluster",
    "durability-chain_agrees_with_the_cluster-last_replica_standing",
    "durability-chain_agrees_with_weaker_settings",
}
"""What a quick run leaves out since it takes long, beside what the engines leave out.

`logproof verify --fresh --junit FILE` measures each check.
"""


def all_checks() -> tuple[Check, ...]:
    """The checks of all engines."""
    return tuple(replace(check, effort="default") if check.name in COSTLY else check for check in engine_checks())


def engine_checks() -> Iterator[Check]:
    """The checks as the engines give them. An engine adds its own here."""
    yield from model_checking.checks()
    yield from histories.checks()
    yield from stated_rules.checks()
    yield from proofs.checks()
    yield from assignors.checks()
    yield from partitioning.checks()
    yield from storage.checks()
    yield from cluster.checks()
    yield from schedules.checks()
    yield from clients.checks()
    yield from controllers.checks()
    yield from groups.checks()
    yield from transactions.checks()
    yield from share_groups.checks()
    yield from watched_runs.checks()
    yield from mathematics.checks()
    yield from larger_bounds.checks()
