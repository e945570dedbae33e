"""What has become of the modules, names and members of earlier releases."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

PACKAGES: Final = ("checkers", "model", "reports", "specs", "systems")
MODULES: Final[Mapping[str, str]] = {
    "checkers.counterexample": "counterexample.file_format",
    "checkers.explore.outcome": "explore.options",
    "checkers.history.format": "history.reading.detect",
    "checkers.history.history": "history.events.history history.events.builder",
    "checkers.history.json_lines": "history.formats.json_lines",
    "checkers.history.recording": "history.formats.json_lines_writer",
    "checkers.replay": "counterexample.replay",
    "checkers.subjects": "host.load_spec",
    "model.group.assignment": "group.assignors.assignment",
    "model.group.assignors": "group.assignors.catalogue",
    "model.group.claims": "group.assignors.ownership",
    "model.group.hash_order": "group.assignors.java_hash_order",
    "model.group.movements": "group.assignors.movements",
    "model.group.racks": "group.assignors.racks",
    "model.group.range": "group.assignors.range",
    "model.group.round_robin": "group.assignors.round_robin",
    "model.group.sticky": "group.assignors.sticky",
    "model.group.sticky_equal": "group.assignors.sticky_constrained",
    "model.group.sticky_general": "group.assignors.sticky_general",
    "model.group.uniform": "group.assignors.uniform",
    "model.group.uniform_mixed": "group.assignors.uniform_heterogeneous",
    "model.log.batch": "log.records.batch",
    "model.log.binary_search": "log.indexes.binary_search",
    "model.log.checkpoints": "log.disk.checkpoints",
    "model.log.cleaned_transactions": "log.compaction.transactions",
    "model.log.cleaner": "log.compaction.cleaner",
    "model.log.compaction": "log.compaction.retention_rules",
    "model.log.compression": "log.records.compression",
    "model.log.control": "log.records.control",
    "model.log.corruption": "log.records.corruption",
    "model.log.disk": "log.disk.disk",
    "model.log.epochs": "log.leader_epochs",
    "model.log.file_disk": "log.disk.file_disk",
    "model.log.file_names": "log.disk.file_names",
    "model.log.header": "log.records.header",
    "model.log.index_checks": "log.recovery.index_checks",
    "model.log.index_file": "log.indexes.index_file",
    "model.log.leftovers": "log.recovery.interrupted_operations",
    "model.log.offset_index": "log.indexes.offset_index",
    "model.log.offset_map": "log.compaction.offset_map",
    "model.log.producer_snapshot": "log.producers.snapshot",
    "model.log.producer_state": "log.producers.state",
    "model.log.record": "log.records.record",
    "model.log.recovery": "log.recovery.recovery log.recovery.segment_scan",
    "model.log.time_index": "log.indexes.time_index",
    "model.log.transaction_index": "log.indexes.transaction_index",
    "model.log.varint": "log.records.varint",
    "model.replica_placement": "cluster.replica_placement",
    "model.theory.hashing": "theory.consistent_hashing",
    "reports.drawing": "counterexample",
    "specs.bounds": "language.constants",
    "specs.compaction": "log.compaction.protocol",
    "specs.compaction_ablations": "log.compaction.ablations",
    "specs.compaction_properties": "log.compaction.properties",
    "specs.compaction_state": "log.compaction.state",
    "specs.compaction_transactions": "log.compaction_transactions.protocol",
    "specs.compaction_transactions_ablations": "log.compaction_transactions.ablations",
    "specs.compaction_transactions_properties": "log.compaction_transactions.properties",
    "specs.compaction_transactions_state": "log.compaction_transactions.state",
    "specs.cooperative_rebalance": "rebalancing.small.cooperative.protocol",
    "specs.cooperative_rebalance_induction": "rebalancing.small.cooperative.inductive_invariant",
    "specs.drawn": "language.rendering",
    "specs.instance": "language.instance",
    "specs.offsets": "offsets.small.protocol",
    "specs.offsets_ablations": "offsets.small.ablations",
    "specs.offsets_induction": "offsets.small.inductive_invariant",
    "specs.offsets_properties": "offsets.small.properties",
    "specs.offsets_state": "offsets.small.state",
    "specs.packing": "language.encoding",
    "specs.replication": "replication.small.isr.protocol",
    "specs.replication_ablations": "replication.small.isr.ablations",
    "specs.replication_first_try": "replication.small.isr.kip_320_first_design",
    "specs.replication_history": "replication.small.isr.history_variables",
    "specs.replication_induction": "replication.small.isr.inductive_invariant",
    "specs.replication_messages": "replication.small.messages replication.whole_replication.ablations",
    "specs.replication_messages_controller": (
        "replication.whole_replication.controller replication.whole_replication.ablations"
    ),
    "specs.replication_messages_properties": "replication.whole_replication.properties",
    "specs.replication_messages_state": "replication.whole_replication.state",
    "specs.replication_properties": "replication.small.isr.properties",
    "specs.replication_state": "replication.small.isr.state",
    "specs.sequential.offsets": "sequential.committed_offset",
    "specs.shape": "language.schema",
    "specs.truncation": "replication.small.isr.truncation",
    "systems.apache_kafka": "brokers.apache_kafka",
    "systems.cluster": "brokers.existing_cluster",
    "systems.kafka_client": "kafka_client.client",
    "systems.kafka_library": "kafka_client.library",
    "systems.kafka_settings": "kafka_client.settings",
    "systems.mock": "brokers.mock",
    "systems.operations": "workload.operations",
    "systems.outcomes": "kafka_client.errors",
    "systems.own_system": "custom_system",
    "systems.plan": "workload.schedule",
    "systems.proxy": "faults.proxy",
    "systems.recording_run": "workload.record",
    "systems.service": "faults.process",
    "systems.tansu": "brokers.tansu",
    "systems.worker": "workload.worker",
    "systems.workload": "workload.settings",
}
"""Where the contents of a module are now, within the same package. All other modules have kept their place."""
STILL_LISTED: Final = ("log_matching",)
"""The old names of properties that `logproof list --json` has beside the new ones."""
NAMES: Final[Mapping[str, str]] = {
    "checkers.history.consistency.violations": "Violation=Inconsistency",
    "checkers.search.subject": "Fuzzer=Subject",
    "specs.replication.small.isr.properties": "log_matching=replicas_agree_below_high_watermark",
    "checkers.counterexample": "Taken=RecordedStep of_json=from_json of_violation=from_violation",
    "checkers.replay": "replay_run=replay_violation",
    "checkers.verdict": "Moment=TraceStep Run=Trace",
    "model.client.partitioner": "turn_is_over=should_switch_partition",
    "model.group.hash_order": "as_coordinator_keeps_it=in_coordinator_order copied_order=hash_order_of_copy",
    "model.log.batch": "check=check_batch with_position=set_offset_and_epoch",
    "model.log.binary_search": "last_at_most=find_last_at_most",
    "model.log.cleaner": "Cleaned=CleaningResult fits=fit_one_segment group=group_segments",
    "model.log.compaction": "Round=CleaningRound encoded=encode_cleaned",
    "model.log.disk": "entry_of=split_entry parts_of=split_path",
    "model.log.file_names": (
        "files=log_files parse=parse_file_name topic_partition=parse_topic_partition within=join_path"
    ),
    "model.log.leftovers": "sweep=finish_interrupted_operations",
    "model.log.log_directory": "MARK=CLEAN_SHUTDOWN_MARKER",
    "model.log.producer_state": "end_of_transaction=decode_end_of_transaction",
    "model.log.reading": "aborted_between=find_aborted_transactions",
    "model.log.record": "Base=RecordBase",
    "model.log.recovery": "Loaded=LoadedLog",
    "model.log.retention": "deletable=count_deletable_segments",
    "model.log.validation": "check_follow=check_leader_batches check_new=check_producer_batch split=split_batches",
    "model.replica_placement": "placed_in_rounds=place_in_rounds placed_over_racks=place_over_racks",
    "model.theory.hash_balance": (
        "by_bounded_ring=bounded_ring_owners by_jump=jump_owners by_rendezvous=rendezvous_owners by_ring=ring_owners"
    ),
    "model.theory.hashing": "bounded_loads=assign_with_bounded_loads leaps=jumps next_leap=next_jump",
    "specs.compaction": "EVERY=FAIR_ACTIONS cut=truncate_with_checkpoint may_go=is_removable",
    "specs.compaction_transactions": (
        "is_bare=is_marker_without_data marker_may_go=is_marker_removable may_go=is_removable"
    ),
    "specs.cooperative_rebalance": "claimed_by_another=is_claimed_by_another",
    "specs.cooperative_rebalance_induction": (
        "decided_is_free=decided_partitions_are_free joined_await_no_assignment=joined_members_await_no_assignment "
        "undecided_is_unassigned=undecided_partitions_are_unassigned"
    ),
    "specs.language": "Fair=Fairness",
    "specs.offsets_induction": (
        "leave_is_committed=permitted_records_are_committed leave_is_for_one=permission_is_exclusive "
        "processed_is_committed=processed_records_are_committed"
    ),
    "specs.replication_history": "forgotten=exposure_is_forgotten",
    "specs.replication_messages_state": "start_anew=reset_broker",
    "specs.replication_state": "obey=apply_leader_and_isr",
    "systems.catalogue": "Known=SystemEntry known=find_system",
    "systems.kafka_client": "value_of=decode_value",
    "systems.outcomes": "outcome=outcome_of_error",
    "systems.service": "need_free_port=require_free_port",
    "systems.system": "Sent=SendResult key_of=format_key topic_partition=parse_key",
}
"""For an old module, what was renamed in it besides properties, as old=new."""
MEMBERS: Final[Mapping[str, str]] = {
    "checkers.results.verdict:Violated": "run=trace",
    "model.log.local_log:LocalLog": "cleaned_segment=create_cleaned_segment",
    "model.log.partition_log:PartitionLog": "cleaned_segment=create_cleaned_segment",
    "model.log.records.corruption:CorruptBatch": "moved=relocate",
    "model.log.recovery.recovery:Repairs": "cut_for=cut_reason rebuilt=rebuilt_indexes swept=removed_files",
    "specs.language.spec:Spec": "needs=vacuous_if_zero",
    "systems.faults.process:Service": "last_words=log.tail running=is_running",
    "systems.kafka_client.client:KafkaClient": "committed=committed_offsets",
    "systems.system:Client": "committed=committed_offsets",
}
"""The renamed members of today's classes. A class gets them once a program has imported an old module."""


def pairs(text: str) -> dict[str, str]:
    """The new name for each old one in an entry of a table."""
    return dict(pair.split("=") for pair in text.split())
