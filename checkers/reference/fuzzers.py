"""The fuzzers of the reference implementation, what each drives, and how many seeds each budget gives it.

A guarantee rests on the code that is driven by the fuzzers which examine it. So `verify` runs each fuzzer of that code,
whatever its own rules are about. For example, `log-crashes` has only rules of LOG-4, but it drives the same log as
`log-faults`, which has rules of LOG-7.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import fields
from functools import partial
from typing import Final

from logproof.checkers.assignors.fuzzers import (
    ASSIGNOR_BUGS,
    ASSIGNOR_GUARANTEES,
    run_history,
    run_odd_group,
)
from logproof.checkers.reference.clients.fuzzers.client_metadata import MetadataDriver
from logproof.checkers.reference.clients.fuzzers.placement import PlacementDriver
from logproof.checkers.reference.cluster.fuzzers.aged_clusters import run_aged_cluster
from logproof.checkers.reference.cluster.fuzzers.aimed_faults import aim_faults, aim_one_fault
from logproof.checkers.reference.cluster.fuzzers.applications import lose_a_broker, process_at_most_once, run_profile
from logproof.checkers.reference.cluster.fuzzers.changed_subscriptions import change_subscriptions
from logproof.checkers.reference.cluster.fuzzers.group_requests import send_group_requests
from logproof.checkers.reference.cluster.fuzzers.held_messages import hold_messages
from logproof.checkers.reference.cluster.fuzzers.large_clusters import run_large_cluster
from logproof.checkers.reference.cluster.fuzzers.refused_writes import refuse_writes
from logproof.checkers.reference.cluster.fuzzers.share_requests import send_share_requests
from logproof.checkers.reference.cluster.fuzzers.stray_requests import send_stray_requests
from logproof.checkers.reference.cluster.fuzzers.transaction_requests import send_transaction_requests
from logproof.checkers.reference.cluster.fuzzers.wide_clusters import run_wide_cluster
from logproof.checkers.reference.harness import Driver, Harness, run_driver
from logproof.checkers.reference.log.crash_consistency.random_programs import Focus
from logproof.checkers.reference.log.fuzzers.batches import BatchesDriver
from logproof.checkers.reference.log.fuzzers.cleaner import CleanerDriver
from logproof.checkers.reference.log.fuzzers.control_records import ControlRecordsDriver
from logproof.checkers.reference.log.fuzzers.crash_sweeps import CrashSweepDriver
from logproof.checkers.reference.log.fuzzers.damaged_logs import DamagedLogDriver
from logproof.checkers.reference.log.fuzzers.disks import DisksDriver
from logproof.checkers.reference.log.fuzzers.group_records import GroupRecordsDriver
from logproof.checkers.reference.log.fuzzers.index_files import IndexFilesDriver
from logproof.checkers.reference.log.fuzzers.log_directory import DirectoryDriver
from logproof.checkers.reference.log.fuzzers.log_limits import LogLimitsDriver
from logproof.checkers.reference.log.fuzzers.partition_log import LogDriver
from logproof.checkers.reference.log.fuzzers.producer_states import ProducerStatesDriver
from logproof.checkers.reference.log.fuzzers.text_files import TextFilesDriver
from logproof.checkers.reference.offsets.fuzzers.consumer import ConsumerDriver
from logproof.checkers.reference.offsets.fuzzers.group_offsets import GroupOffsetsDriver
from logproof.checkers.reference.quorum.fuzzers.controllers import ControllersDriver
from logproof.checkers.reference.quorum.fuzzers.deposed_controllers import DeposedControllersDriver
from logproof.checkers.reference.quorum.fuzzers.quorum import QuorumDriver
from logproof.checkers.reference.rebalancing.fuzzers.classic_group import ClassicGroupDriver
from logproof.checkers.reference.rebalancing.fuzzers.consumer_group import ConsumerGroupDriver
from logproof.checkers.reference.rebalancing.fuzzers.group_member import MemberDriver
from logproof.checkers.reference.rebalancing.fuzzers.reference_groups import (
    ReferenceClassicGroup,
    ReferenceConsumerGroup,
)
from logproof.checkers.reference.rebalancing.fuzzers.share_state import ShareStateDriver
from logproof.checkers.reference.replication.fuzzers.brokers.client_driver import ClientsDriver
from logproof.checkers.reference.replication.fuzzers.brokers.driver import BrokersDriver
from logproof.checkers.reference.replication.fuzzers.controller.reference import CONTROLLER_BUGS
from logproof.checkers.reference.replication.fuzzers.controller.stage import StagedElectionsDriver
from logproof.checkers.reference.replication.fuzzers.replicas import ReplicasDriver
from logproof.checkers.reference.scenes.other_sizes import run_resized_scene
from logproof.checkers.reference.transactions.fuzzers.producer import ProducerDriver
from logproof.checkers.reference.transactions.fuzzers.transaction_coordinator import TransactionCoordinatorDriver
from logproof.checkers.reference.transactions.fuzzers.transactional_producer import TransactionalProducerDriver
from logproof.checkers.search.saved import SavedChoices
from logproof.checkers.search.subject import Subject
from logproof.checkers.search.table import Entry, Run, Seeds, by_name
from logproof.checkers.simulator.bugs import PARTS, Profile
from logproof.model.log.config import LogSwitches

LOG_BUGS: Final = tuple(field.name for field in fields(LogSwitches))


CLUSTER_GUARANTEES: Final = frozenset({
    "END-1",
    "LOG-1", "LOG-2", "LOG-3", "LOG-6", "LOG-7", "LOG-9", "PART-1", "PART-4", "REP-1", "REP-2", "REP-3", "REP-4",
    "REP-5", "REP-6", "REP-7", "REP-8", "REP-9", "QUO-1", "QUO-2", "QUO-3", "QUO-4", "QUO-5", "QUO-6", "GRP-1", "GRP-2",
    "GRP-3", "GRP-4", "GRP-5", "GRP-6", "OFF-1", "OFF-2", "OFF-3", "OFF-4", "OFF-5", "TXN-1", "TXN-2", "TXN-3", "TXN-4",
    "TXN-5", "TXN-6", "QUE-2",
})  # fmt: skip
"""What runs of the whole cluster can examine. A fuzzer that examines more than its entry says gives no verdict."""
LOG_GUARANTEES: Final = frozenset({"LOG-4", "LOG-5", "LOG-6", "LOG-7", "TXN-1"})


def of_cluster(name: str, summary: str, seeds: Seeds, run: Run, control: str) -> Entry:
    return Entry(name, summary, seeds, run, CLUSTER_GUARANTEES, PARTS, control, is_whole_system=True)


def is_of_cluster(fuzzer: Entry) -> bool:
    return fuzzer.is_whole_system


def of_profile(profile: Profile, summary: str, seeds: Seeds, control: str) -> Entry:
    return of_cluster(profile.replace("_", "-"), summary, seeds, partial(run_profile, profile), control)


def bugs_beside(control: str) -> Collection[str]:
    """The bugs that a driver can inject: the switches of the cluster, the log or the controller, or its own bug."""
    return next((bugs for bugs in (PARTS, LOG_BUGS, CONTROLLER_BUGS) if control in bugs), (control,))


def files_of(modules: str) -> frozenset[str]:
    """The files of some modules below `model/`, such as `client/fetcher`. There are spaces between them."""
    return frozenset(f"model/{module}.py" for module in modules.split())


def of_component(  # noqa: PLR0913 - one for each column of the table
    name: str,
    summary: str,
    seeds: Seeds,
    driver: Callable[[Harness], Driver],
    *,
    control: str,
    examines: str,
    drives: str,
) -> Entry:
    """A fuzzer of the modules that it `drives`. `examines` has the guarantees that rest on its own rules."""
    run = partial(run_driver, driver)
    guarantees = frozenset(examines.split())
    bugs = bugs_beside(control)
    return Entry(name, summary, seeds, run, guarantees, bugs, control, has_crowded_seeds=True, drives=files_of(drives))


def of_log(focus: Focus, summary: str, seeds: Seeds, control: str, also_drives: str = "") -> Entry:
    run = partial(run_driver, partial(LogDriver, focus))
    files = files_of(f"log/partition_log {also_drives}")
    name = f"log-{focus}"
    return Entry(name, summary, seeds, run, LOG_GUARANTEES, LOG_BUGS, control, has_crowded_seeds=True, drives=files)


def of_assignors(name: str, summary: str, seeds: Seeds, run: Run, control: str) -> Entry:
    files = files_of(
        "group/assignors/range_racks group/assignors/sticky_constrained group/assignors/sticky_general "
        "group/assignors/uniform_heterogeneous"
    )
    return Entry(name, summary, seeds, run, ASSIGNOR_GUARANTEES, ASSIGNOR_BUGS, control, drives=files)


LOG_INDEXES = (
    "log/indexes/offset_index log/indexes/time_index log/indexes/transaction_index log/leader_epochs "
    "log/producers/snapshot"
)
OF_REPLICATION = "LOG-1 LOG-2 LOG-3 LOG-7 REP-1 REP-2 REP-3 REP-4 REP-5 REP-6 REP-7"
"""What the main spec of replication examines in each run that it follows."""
# fmt: off
TABLE: Final = (
    of_profile("replication", "one partition without clients, under random faults",
               Seeds(8, 12, 40, 1000), control="divergence_never_checked"),
    of_profile("controllers", "a quorum of controllers under random faults",
               Seeds(6, 24, 24, 1000), control="no_pre_vote"),
    of_profile("cluster", "clients and topics of all kinds, under random faults",
               Seeds(4, 48, 48, 400), control="position_not_validated"),
    of_profile("groups", "a consumer group under random faults",
               Seeds(4, 40, 40, 400), control="answered_before_commit"),
    of_profile("transactions", "consume-transform-produce under random faults",
               Seeds(2, 14, 20, 200), control="unverified_transaction"),
    of_profile("share_groups", "share groups under random faults",
               Seeds(2, 14, 20, 200), control="leader_epoch_not_persisted"),
    of_cluster("at-most-once", "a consumer group whose members commit before they process",
               Seeds(1, 8, 12, 200), process_at_most_once, control="processed_before_acknowledgement"),
    of_cluster("changed-subscriptions", "a consumer group whose members subscribe to other topics",
               Seeds(0, 6, 12, 200), change_subscriptions, control="answered_before_commit"),
    of_cluster("aimed-faults", "each kind of fault at each kind of message",
               Seeds(4, 60, 60, 600), aim_faults, control="retry_acknowledged_at_log_end"),
    of_cluster("one-aimed-fault", "one pair of a fault and a kind of message",
               Seeds(0, 2, 2, 600), aim_one_fault, control="high_watermark_is_furthest"),
    of_cluster("held-messages", "messages that arrive in the next transaction or generation",
               Seeds(0, 6, 12, 300), hold_messages, control="late_confirmation_counts"),
    of_cluster("large-clusters", "many partitions, members, producers or segments",
               Seeds(0, 8, 16, 130), run_large_cluster, control="answered_before_commit"),
    of_cluster("aged-clusters", "offsets, epochs, ids and clocks that begin near powers of two",
               Seeds(0, 9, 18, 360), run_aged_cluster, control="fetch_beyond_high_watermark"),
    of_cluster("wide-clusters", "any number of replicas, min.insync.replicas, timeouts and sizes",
               Seeds(0, 14, 28, 280), run_wide_cluster, control="fetch_beyond_high_watermark"),
    of_cluster("resized-scenes", "each scene with one or five replicas, two topics, or unequal subscriptions",
               Seeds(48, 192, 192, 192), run_resized_scene, control="fetch_beyond_high_watermark"),
    of_cluster("lost-broker", "clients go on after a broker is gone for good",
               Seeds(0, 16, 16, 160), lose_a_broker, control="fetch_beyond_high_watermark"),
    of_cluster("stray-requests", "odd and wrong requests during a run",
               Seeds(2, 36, 36, 360), send_stray_requests, control="fetch_beyond_high_watermark"),
    of_cluster("group-requests", "fresh and stale requests of members",
               Seeds(1, 16, 16, 160), send_group_requests, control="answered_before_commit"),
    of_cluster("transaction-requests", "fresh and stale requests of transactional producers",
               Seeds(1, 16, 16, 160), send_transaction_requests, control="unverified_transaction"),
    of_cluster("share-requests", "fresh and stale requests of share groups",
               Seeds(0, 4, 8, 80), send_share_requests, control="leader_epoch_not_persisted"),
    of_cluster("refused-writes", "coordinators whose logs refuse writes",
               Seeds(0, 8, 12, 120), refuse_writes, control="append_below_min_isr"),
    of_component("brokers", "the steps, timers and waits of brokers",
                 Seeds(100, 100, 200, 2000), BrokersDriver, control="former_leader_keeps_leading",
                 examines=f"{OF_REPLICATION} LOG-4 LOG-5 REP-8 REP-9 GRP-4 GRP-5 TXN-1",
                 drives="cluster/broker cluster/controller cluster/group_service cluster/log cluster/partition "
                        "cluster/record_service cluster/replica"),
    of_component("clients", "the timers and awaited requests of clients",
                 Seeds(12, 40, 80, 800), ClientsDriver, control="wake_forgotten",
                 examines="LOG-4 LOG-7 REP-1 REP-5 REP-8 GRP-4 GRP-5 GRP-6 OFF-4 TXN-1 TXN-6 CLI-2",
                 drives="client/applications client/network_client client/processor client/share_consumer "
                        "cluster/group_service cluster/share_service cluster/transaction_service"),
    of_component("replicas", "replicas that fetch, compact and restart",
                 Seeds(6, 24, 40, 400), ReplicasDriver, control="divergence_never_checked",
                 examines=f"{OF_REPLICATION} LOG-4 LOG-6 TXN-1 TXN-2 TXN-3", drives="cluster/log cluster/replica"),
    of_component("quorum", "the roles, timers and notices of a quorum",
                 Seeds(4, 40, 60, 600), QuorumDriver, control="no_pre_vote",
                 examines="QUO-1 QUO-2 QUO-3 QUO-4 QUO-5 QUO-6", drives="quorum/log quorum/node quorum/quorum"),
    of_component("controller-state", "what controllers know and respond",
                 Seeds(2, 20, 20, 200), ControllersDriver, control="active_before_caught_up",
                 examines="REP-8 QUO-1 QUO-2 QUO-6", drives="cluster/controller_quorum"),
    of_component("deposed-controllers", "ISR changes at a controller with old metadata",
                 Seeds(200, 200, 200, 400), DeposedControllersDriver, control="deposed_controller_refuses",
                 examines="REP-5 REP-8", drives="cluster/controller"),
    of_component("elections", "who may lead a partition that is moved and configured",
                 Seeds(200, 200, 200, 4000), StagedElectionsDriver, control="reassignment_keeps_old_lists",
                 examines="REP-1 REP-5 REP-6 REP-7 REP-8 REP-9", drives="cluster/controller metadata"),
    of_component("classic-group", "the responses and timers of a classic group",
                 Seeds(200, 200, 300, 3000), partial(ClassicGroupDriver, ReferenceClassicGroup),
                 control="generation_reused", examines="GRP-1 GRP-3 GRP-4 GRP-5 OFF-1 OFF-3",
                 drives="group/coordinator/classic_group"),
    of_component("consumer-group", "the responses and timers of a group of KIP-848",
                 Seeds(200, 200, 200, 1500), partial(ConsumerGroupDriver, ReferenceConsumerGroup),
                 control="revocation_forgotten", examines="GRP-1 GRP-2 GRP-3 GRP-4 GRP-5 OFF-1 OFF-3",
                 drives="group/coordinator/consumer_group"),
    of_component("group-offsets", "offsets that are staged, deleted and expired",
                 Seeds(100, 100, 150, 1500), GroupOffsetsDriver, control="unstable_offset_fetched",
                 examines="REP-6 GRP-3 GRP-4 GRP-5 OFF-1 OFF-3 OFF-5 TXN-4", drives="group/coordinator/coordinator"),
    of_component("transaction-coordinator", "one transactional id with its timers",
                 Seeds(10, 40, 100, 1000), TransactionCoordinatorDriver, control="timeout_keeps_epoch",
                 examines="REP-6 TXN-2 TXN-5 TXN-6", drives="transactions/coordinator"),
    of_component("share-state", "the locks and acknowledgements of a share group",
                 Seeds(10, 40, 100, 1000), ShareStateDriver, control="leader_epoch_not_persisted",
                 examines="REP-6 GRP-6", drives="share/coordinator share/share_partition"),
    of_component("producer", "a producer that gets any response",
                 Seeds(10, 50, 100, 1000), ProducerDriver, control="newest_batch_goes_first",
                 examines="LOG-2 TXN-1 TXN-2 CLI-1 CLI-2 CLI-3", drives="client/producer"),
    of_component("consumer", "a consumer that gets any response",
                 Seeds(100, 100, 100, 1000), ConsumerDriver, control="position_not_validated",
                 examines="OFF-4", drives="client/fetcher"),
    of_component("group-member", "a member that gets any response",
                 Seeds(200, 200, 400, 2000), MemberDriver, control="processing_while_revoking",
                 examines="ASSIGN-3 GRP-1 GRP-2 GRP-3 GRP-5 OFF-2 OFF-4",
                 drives="client/classic_member client/consumer_protocol_member"),
    of_component("transactional-producer", "a transactional producer that gets any response",
                 Seeds(20, 40, 100, 1000), TransactionalProducerDriver, control="expired_producer_recovers",
                 examines="TXN-1 TXN-2 TXN-3 TXN-4 TXN-5 TXN-6", drives="client/transactional_producer"),
    of_component("client-metadata", "responses to Metadata in any order",
                 Seeds(200, 200, 200, 500), MetadataDriver, control="metadata_forgotten",
                 examines="PART-1 REP-5", drives="client/metadata"),
    of_log("faults", "a log whose disk fails, is full or loses power",
           Seeds(4, 60, 60, 600), control="segments_never_flushed"),
    of_log("reads", "reads of a log by offset, time and epoch",
           Seeds(2, 20, 30, 600), control="reads_without_a_limit", also_drives=LOG_INDEXES),
    of_log("compaction", "a log that is compacted often",
           Seeds(2, 25, 40, 600), control="failed_log_goes_on"),
    of_log("producers", "a log that gets retries and wrong batches",
           Seeds(2, 20, 30, 600), control="any_batch_accepted"),
    of_component("producer-states", "batches and markers of any epoch",
                 Seeds(100, 100, 150, 1500), ProducerStatesDriver, control="one_batch_remembered",
                 examines="LOG-2 REP-4 TXN-1 TXN-2 TXN-3", drives="cluster/producer_state log/producers/state"),
    of_component("cleaner", "cleanings with a small map of keys",
                 Seeds(5, 40, 100, 1000), CleanerDriver, control="tombstones_removed_at_once",
                 examines="LOG-5 LOG-6", drives="log/compaction/cleaner"),
    of_component("log-crashes", "a crash at each point of an operation",
                 Seeds(2, 15, 40, 400), CrashSweepDriver, control="segments_never_flushed",
                 examines="LOG-4", drives="log/partition_log"),
    of_component("log-limits", "sizes and ages at their limits",
                 Seeds(40, 40, 100, 1000), LogLimitsDriver, control="segments_never_flushed",
                 examines="LOG-1 LOG-4 LOG-7", drives="log/partition_log"),
    of_component("index-files", "nearly valid indexes and snapshots",
                 Seeds(40, 40, 100, 1000), IndexFilesDriver, control="damage_ignored",
                 examines="LOG-5 REP-4 TXN-1", drives=LOG_INDEXES),
    of_component("log-damage", "a log with a damaged index or tail",
                 Seeds(1, 10, 40, 400), DamagedLogDriver, control="recovery_cuts_any_damage",
                 examines="LOG-4 LOG-5", drives=f"log/partition_log {LOG_INDEXES}"),
    of_component("log-directory", "the logs of one disk, closed or not",
                 Seeds(1, 10, 30, 300), DirectoryDriver, control="segments_never_flushed",
                 examines="LOG-4", drives="log/log_directory"),
    of_component("disks", "the same calls on each kind of disk",
                 Seeds(1, 10, 30, 300), DisksDriver, control="fsync_skipped",
                 examines="LOG-4", drives="log/disk/file_disk log/disk/staged_disk"),
    of_component("text-files", "nearly valid file names and checkpoints",
                 Seeds(2, 20, 40, 400), TextFilesDriver, control="damage_ignored",
                 examines="LOG-4", drives="log/disk/checkpoints log/disk/file_names"),
    of_component("batches", "record batches at their limits",
                 Seeds(1, 10, 20, 200), BatchesDriver, control="damage_ignored",
                 examines="LOG-8", drives="log/records/batch"),
    of_component("control-records", "nearly valid control records",
                 Seeds(2, 20, 40, 400), ControlRecordsDriver, control="damage_ignored",
                 examines="LOG-8", drives="log/records/control"),
    of_component("group-records", "nearly valid records of groups",
                 Seeds(1, 10, 30, 300), GroupRecordsDriver, control="damage_ignored",
                 examines="GRP-4",
                 drives="group/coordinator/encoding/group_log_reader group/coordinator/encoding/messages"),
    of_component("placement", "replicas on racks, and records on partitions",
                 Seeds(9, 99, 200, 2000), PlacementDriver, control="racks_ignored",
                 examines="PART-2 PART-4", drives="client/partitioner cluster/replica_placement"),
    of_assignors("assignor-groups", "each assignor in groups with racks, claims and other subscriptions",
                 Seeds(1000, 1000, 2000, 20000), run_odd_group, control="stale_partition_counts"),
    of_assignors("assignor-histories", "each assignor while members join, leave and stall",
                 Seeds(100, 100, 100, 2000), run_history, control="owners_ignored"),
)
# fmt: on
FUZZERS: Final[Mapping[str, Entry]] = by_name(TABLE)


def guarantees_resting_on(fuzzer: str) -> frozenset[str]:
    """The guarantees that rest on the code that a fuzzer drives, with those of its own rules."""
    own = FUZZERS[fuzzer]
    return own.guarantees.union(*(other.guarantees for other in FUZZERS.values() if other.drives & own.drives))


def fuzzer_of(saved: SavedChoices, table: Mapping[str, Entry] = FUZZERS) -> Subject:
    """The fuzzer that repeats a saved run. Raises UserError."""
    if saved.fuzzer not in table:
        saved.file.refuse(f"must be one of {', '.join(table)}", "fuzzer")
    fuzzer = table[saved.fuzzer]
    bug = saved.read_option("bug", str | None)
    if bug is None:
        return fuzzer.with_bug()
    if bug not in fuzzer.bugs:
        requirement = f"must be null, or a bug that {fuzzer.name} can inject; see `logproof bugs`"
        saved.file.refuse(requirement, "options", "bug")
    return fuzzer.with_bug(bug)
