"""The size and the configuration of a cluster."""

from dataclasses import dataclass
from typing import Final

from logproof.model.cluster.controller_switches import NO_CONTROLLER_BUGS, ControllerSwitches
from logproof.model.cluster.producer_state import ProducerStateSwitches
from logproof.model.cluster.switches import NO_BUGS, ScenarioSwitches, Switches
from logproof.model.declarations.settings import Limit, Served, between, setting
from logproof.model.events import NEVER
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.log.records.varint import INT32_MAX
from logproof.model.protocol import OFFSETS_TOPIC, Topic
from logproof.model.quorum.node import Settings as QuorumSettings
from logproof.model.share.settings import ShareSettings
from logproof.model.transactions.settings import TransactionSettings

__all__ = ["KAFKA", "DiskSettings", "Settings", "one_partition"]

WITHIN_THE_LAG: Final = Limit(
    lambda one: one.replica_fetch_wait_max_ms and min(one.replica_fetch_wait_max_ms, one.replica_lag_time_max_ms),
    "at most {}, which is replica_lag_time_max_ms",
)
"""After a longer wait, the next record can remove a follower from the ISR, again and again without any fault."""


@dataclass(frozen=True, slots=True)
class DiskSettings:
    """The configuration of logs on disks, by Kafka's names."""

    segment_bytes: int = setting(1 << 30, "log.segment.bytes", wide=(1420, INT32_MAX))
    flush_interval_messages: int = setting(NEVER, "log.flush.interval.messages", wide=(1, 1000), in_old_runs=1 << 62)


@dataclass(frozen=True, slots=True)
class Settings:
    """The size of a cluster, its bugs, and its configuration, by Kafka's names."""

    brokers: int = 3
    topics: tuple[Topic, ...] = (Topic(),)
    """The topics that the cluster begins with. Their partitions are numbered from 0, in this order."""
    groups: tuple[GroupSettings, ...] = ()
    """The configuration of groups."""
    group_defaults: GroupSettings = GroupSettings()  # noqa: RUF009 - it is frozen
    """The configuration of any other group, as long as it has the classic protocol."""
    offsets_topic: Topic = Topic(OFFSETS_TOPIC, is_compacted=True)  # noqa: RUF009 - it is frozen
    """`__consumer_offsets`. It exists from the start if groups are configured, and is otherwise created on demand."""
    transactions: TransactionSettings | None = None
    """None if the cluster has none. Their topic is created when somebody needs it, unless `topics` has it."""
    share: ShareSettings | None = None
    """None if the cluster has no share groups. Their topic is created on demand, unless `topics` has it."""
    disk: DiskSettings | None = None
    """None if the logs are in memory."""
    quorum: QuorumSettings | None = None
    """None if there is a single controller."""
    seed: int = 0
    """Decides where replicas are placed."""
    replica_lag_time_max_ms: int = setting(200, "replica.lag.time.max.ms", usual=between(20, 200), wide=(20, 4000))
    replica_fetch_backoff_ms: int = setting(10, "replica.fetch.backoff.ms", usual=(10, 10, 30), wide=(5, 250))
    replica_fetch_wait_max_ms: int | None = setting(
        None, "replica.fetch.wait.max.ms", usual=between(20, 200), wide=(20, 1000), limit=WITHIN_THE_LAG
    )
    """How long a leader holds a fetch back when it has no records for it. None: it responds at once."""
    fetch_size: int = 1
    """How many batches fit the response to a follower."""
    broker_heartbeat_interval_ms: int = setting(50, "broker.heartbeat.interval.ms")
    broker_session_timeout_ms: int = setting(200, "broker.session.timeout.ms", usual=between(50, 300), wide=(50, 2000))
    log_cleanup_interval_ms: int = setting(
        300_000,
        "log.retention.check.interval.ms",
        usual=between(50, 500),
        wide=(20, INT32_MAX),
        served=Served(is_long=True),
    )
    """How often retention and compaction go over the logs."""
    load_batches: int = setting(8, usual=(1, 3, 50), wide=(1, 1000))
    """How many batches of its log a new coordinator reads at a time."""
    repair_ms: int = setting(300, usual=(300, 50), wide=(1, 1000))
    """How long it takes to repair a broken disk."""
    one_step_per_event: bool = False
    """Whether a leader raises its high watermark and extends the ISR only in events of their own.

    Otherwise it does so while it handles a request, as in Kafka. Schedules that follow a spec need single steps.
    """
    switches: Switches = NO_BUGS
    producer_switches: ProducerStateSwitches = ProducerStateSwitches()  # noqa: RUF009 - it is frozen
    writes_no_ops_when_idle: bool = True
    """As in Kafka. Otherwise a quorum writes NoOpRecords only while a broker waits for one, which saves events."""
    first_sequence: int = setting(0, wide=(0, INT32_MAX))
    """Where idempotent producers begin in their first epoch, as if they had sent this many records. In Kafka, 0."""
    takes_isr_from_response: bool = setting(True, in_old_runs=False)
    """Whether a leader takes its new ISR from the controller's response if that comes first, as in Kafka."""
    restarts_before_fencing: bool = setting(True, in_old_runs=False)
    """Whether a broker restarts at any time, as in Kafka, and then waits until the controller can register it.

    Otherwise it stays down until the controller has fenced it.
    """
    writes_groups_below_min_isr: bool = setting(True, in_old_runs=False)
    """Whether the coordinators of groups and share groups write with a small ISR, and then wait, as in Kafka.

    Otherwise they refuse each request that needs a write, as the coordinator of transactions does.
    """
    controller_switches: ControllerSwitches = NO_CONTROLLER_BUGS
    scenario_switches: ScenarioSwitches = ScenarioSwitches()  # noqa: RUF009 - it is frozen

    @property
    def first_topics(self) -> tuple[Topic, ...]:
        """All topics that the cluster begins with."""
        is_missing = self.groups and all(topic.name != OFFSETS_TOPIC for topic in self.topics)
        return (*self.topics, self.offsets_topic) if is_missing else self.topics

    @property
    def internal_topics(self) -> tuple[Topic, ...]:
        """The topics of the coordinators, as brokers have them created."""
        return self.offsets_topic, *(
            feature.topic for feature in (self.transactions, self.share) if feature is not None
        )

    @property
    def all_groups(self) -> tuple[GroupSettings, ...]:
        """The configured groups, with that of the applications that use transactions."""
        return self.groups if self.transactions is None else (*self.groups, self.transactions.group)


KAFKA: Final = Settings(
    replica_lag_time_max_ms=30_000,
    replica_fetch_backoff_ms=1_000,
    replica_fetch_wait_max_ms=500,
    fetch_size=1_000,
    broker_heartbeat_interval_ms=2_000,
    broker_session_timeout_ms=9_000,
)
"""Three brokers with Apache Kafka's time limits."""


def one_partition(replicas: int, min_insync_replicas: int, *, is_unclean: bool = False) -> tuple[Topic, ...]:
    """The topics of a cluster whose brokers all have its only partition."""
    topic = Topic(
        "t",
        partitions=1,
        replication_factor=replicas,
        min_insync_replicas=min_insync_replicas,
        unclean_leader_election_enable=is_unclean,
        replicas=tuple(range(replicas)),
    )
    return (topic,)
