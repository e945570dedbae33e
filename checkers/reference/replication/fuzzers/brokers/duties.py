"""What must be true of a broker between two events: it has its replicas, and a timer or a message for all that waits.

In a whole run, the next fault or a timeout mends most of what a broker neglects.
"""

from logproof.checkers.reference import reasons
from logproof.checkers.reference.replication.fuzzers.brokers.agenda import Agenda
from logproof.checkers.reference.replication.rules import FAILED_DISKS_STOP_THEIR_BROKERS
from logproof.checkers.results.conventions import SLACK
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.time_bounds import GRACE_MS, longest_ms
from logproof.checkers.simulator.faults.disks import KILLED
from logproof.model.cluster import events
from logproof.model.cluster.broker import Broker
from logproof.model.cluster.cluster import SMALLEST_LOSS, Cluster
from logproof.model.cluster.messages import FetchRequest, ParkedFetch
from logproof.model.cluster.partition import ALL, Partition
from logproof.model.cluster.replica import Replica
from logproof.model.cluster.storage import DiskStorage
from logproof.model.events import NEVER, Event
from logproof.model.protocol import OFFSETS_TOPIC, Error

ROLES_FOLLOW_THE_METADATA = rule_of(
    "REP-5", "a broker has just the replicas that it has read of", supports="REP-5.leader"
)
ALL_THAT_WAITS_IS_WOKEN = rule_of(
    "REP-8", "whatever waits has a timer, or a message under way", supports="REP-8.writes"
)
COORDINATORS_FOLLOW_LEADERS = rule_of(
    "GRP-4", "the leader of each epoch has its own coordinator", reason=reasons.PROGRESS
)
FILES_HAVE_THEIR_SETTINGS = rule_of(
    "LOG-4",
    "a disk has the logs of its replicas, with their settings",
    name="files_follow_their_replicas",
    supports="LOG-4.prefix",
)
FILES_FOLLOW_THEIR_REPLICAS = rule_of(
    "LOG-7", "a disk has the logs of its replicas, with their settings", supports="retention.ms"
)
name_rules(globals())


class Duties:
    """Checks the brokers of a cluster against its metadata and its agenda."""

    def __init__(self, cluster: Cluster, agenda: Agenda) -> None:
        self.cluster = cluster
        self.settings = cluster.settings
        self.agenda = agenda

    def require_soon(self, *candidates: Event, within_ms: int = NEVER // 2) -> None:
        """Require that one of some events is due in time. By default any time will do, except NEVER."""
        if rule := ALL_THAT_WAITS_IS_WOKEN.fails_if(self.agenda.first_ms(*candidates) > self.agenda.now + within_ms):
            rule.require(holds=False, found=f"{candidates[0]} comes too late, or never")

    def check_broker(self, broker: Broker) -> None:
        number = broker.number
        self.check_moved_replicas(broker)
        if number in self.cluster.metadata.state().shutting_down:
            self.require_soon(events.EndShutdown(number), within_ms=longest_ms(self.settings.broker_session_timeout_ms))
        if broker.state().has_stopped:
            self.check_stopped_broker(broker)
            return
        silence_ms_max = max(self.settings.broker_heartbeat_interval_ms, self.settings.broker_session_timeout_ms)
        self.require_soon(events.SendHeartbeat(number), within_ms=silence_ms_max)
        self.require_soon(events.CheckLogs(number), within_ms=SLACK * self.settings.log_cleanup_interval_ms)
        metadata_offset = self.cluster.state().metadata_offset
        if broker.state().metadata_offset < metadata_offset:
            reads = (events.ReadMetadata(number, count + 1) for count in range(metadata_offset))
            self.require_soon(events.SendMetadata(number), *reads)
        else:
            states = {partition: replica.state().known for partition, replica in broker.replicas.items()}
            ROLES_FOLLOW_THE_METADATA.require_equal(
                f"the replicas of broker {number}", states, dict(self.cluster.metadata.partitions_at(number))
            )
        for replica in broker.replicas.values():
            FAILED_DISKS_STOP_THEIR_BROKERS.require_equal(
                f"the error of a log of broker {number}", replica.log.state().failure, None
            )
            state = replica.state()
            if state.leads:
                self.check_leader(self.cluster.partitions[replica.partition], replica)
            elif state.follows:
                self.check_follower(self.cluster.partitions[replica.partition], number)
        self.check_coordinators(broker)

    def check_stopped_broker(self, broker: Broker) -> None:
        """It is going to be repaired, or repeats its registration."""
        epoch = broker.state().epoch
        registrations = (events.Register(broker.number, epoch, loss) for loss in (None, KILLED, SMALLEST_LOSS))
        self.require_soon(events.Repair(broker.number), *registrations, within_ms=SLACK * self.settings.repair_ms)

    def check_moved_replicas(self, broker: Broker) -> None:
        """The spec lets a broker delete such a log at any time, so it can't say that the broker does."""
        for partition in self.cluster.partitions_of(broker.number):
            if partition.id not in broker.replicas:
                end_offset = partition.replicas[broker.number].log.state().end_offset
                ROLES_FOLLOW_THE_METADATA.require_equal("the end of a replica that was moved away", end_offset, 0)

    def check_leader(self, partition: Partition, leader: Replica) -> None:
        ids = partition.id, leader.number
        state = leader.state()
        uncommitted = leader.log.read(state.high_watermark, ALL, leader.next_high_watermark())
        committable = [batch.header.next_offset for batch in uncommitted]
        ALL_THAT_WAITS_IS_WOKEN.require_equal("the ends of the batches that could be committed", committable, [])
        self.require_soon(events.CheckIsr(*ids), within_ms=longest_ms(self.settings.replica_lag_time_max_ms))
        if state.pending is not None and state.known.partition_epoch == partition.state().newest.partition_epoch:
            _, error = partition.request_of(leader.number) or (None, None)
            if error is Error.INELIGIBLE_REPLICA:
                self.require_soon(events.TakeRefusal(*ids))
            elif not partition.state().is_deleted:
                self.require_soon(events.AlterPartition(*ids), events.SendAlterPartition(*ids))

    def check_follower(self, partition: Partition, follower: int) -> None:
        ids = partition.id, follower
        fetch = partition.fetch_of(follower)
        if fetch is None:
            self.require_soon(events.Fetch(*ids), within_ms=SLACK * self.settings.replica_fetch_backoff_ms + GRACE_MS)
        elif isinstance(fetch, ParkedFetch):
            self.check_parked_fetch(partition, fetch)
        else:
            arrival = events.ServeFetch if isinstance(fetch, FetchRequest) else events.TakeResponse
            self.require_soon(arrival(*ids), events.LoseFetch(*ids))

    def check_parked_fetch(self, partition: Partition, fetch: ParkedFetch) -> None:
        leader = partition.replicas[fetch.leader]
        left_ms = fetch.deadline_ms - self.agenda.now
        ALL_THAT_WAITS_IS_WOKEN.require(
            left_ms <= longest_ms(self.settings.replica_fetch_wait_max_ms or 0), "a fetch is held back for too long"
        )
        self.require_soon(events.CheckParked(partition.id, fetch.leader), within_ms=left_ms + GRACE_MS)
        waits_for = fetch.request.leader_epoch, fetch.request.offset
        ALL_THAT_WAITS_IS_WOKEN.require_equal(
            "what a held fetch waits for", waits_for, (leader.state().known.leader_epoch, leader.log.state().end_offset)
        )

    def check_coordinators(self, broker: Broker) -> None:
        coordinators = broker.groups.coordinators
        states = (replica.state().known for replica in broker.replicas.values() if replica.state().leads)
        led_epochs = {state.index: state.leader_epoch for state in states if state.topic.name == OFFSETS_TOPIC}
        epochs = {index: coordinator.epoch for index, coordinator in coordinators.items()}
        COORDINATORS_FOLLOW_LEADERS.require_equal(
            f"the epochs of the coordinators of broker {broker.number}", epochs, led_epochs
        )
        for index, coordinator in coordinators.items():
            coordinator_state = coordinator.state()
            if not coordinator_state.is_active and not coordinator_state.is_loaded:
                self.require_soon(events.LoadGroups(broker.number, index, coordinator.epoch), within_ms=GRACE_MS)
            elif coordinator_state.high_watermark < coordinator.log.high_watermark:
                self.require_soon(events.UpdateHighWatermark(broker.number, index), within_ms=GRACE_MS)
            elif coordinator_state.is_active:
                left_ms = max(coordinator.next_deadline() - self.agenda.now, 1)
                self.require_soon(events.CheckGroups(broker.number, index), within_ms=left_ms + GRACE_MS)


def check_files(broker: Broker) -> None:
    """Call this only for a broker whose disk has never failed. One that has may keep the files of a deleted log."""
    if not isinstance(broker.storage, DiskStorage):
        return
    disk = broker.storage.disk
    paths = [f"{root}/{name}" for root in disk.names("") for name in disk.names(root) if "checkpoint" not in name]
    directories = []
    for replica in broker.replicas.values():
        files = replica.log.files
        FILES_HAVE_THEIR_SETTINGS.require(files is not None, f"a log of broker {broker.number} is only in memory")
        assert files is not None
        directories.append(files.log.directory)
        known = replica.state().known
        topic = broker.metadata.state().partitions.get(replica.partition, known).topic
        if topic == known.topic:
            settings = files.log.config.retention_ms, files.log.config.compacts
            FILES_FOLLOW_THEIR_REPLICAS.require_equal(
                "the retention and compaction of a log", settings, (topic.retention_ms, topic.is_compacted)
            )
    nonempty_paths = [path for path in paths if disk.names(path)]
    FILES_FOLLOW_THEIR_REPLICAS.require_equal(
        f"the logs on disk {broker.number}", sorted(nonempty_paths), sorted(directories)
    )
