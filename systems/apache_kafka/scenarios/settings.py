"""Translates the settings of a reference cluster into those of Kafka's servers and clients.

If a test changes a field of the model that has no translation, the test is skipped.
"""

from collections.abc import Collection
from dataclasses import fields, replace
from typing import Any, Final

from logproof.checkers.simulator.clusters import cluster_with
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.checkers.simulator.scripted.settings.fields import MS_PER_MINUTE, TRANSACTION_TIMEOUT_MS_MAX
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.settings import Settings as ClusterSettings
from logproof.model.declarations.settings import broken_limits
from logproof.model.deployment import System
from logproof.model.group.settings import Protocol
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.protocol import Topic
from logproof.model.transactions.settings import TransactionSettings

Properties = dict[str, int | str]
SCALE: Final = 10
"""Kafka's milliseconds in one millisecond of a test.

A test has timeouts of some hundred ms. Kafka needs several round trips for a new connection, and has fixed waits of up
to a second. Scaling all of the test's times keeps these short in comparison.
"""
INT_MAX: Final = (1 << 31) - 1
PATIENT_MS: Final = 3_600_000
"""A server of the reference has no timer for its requests. It waits until it learns that one is lost."""
POLL_MS: Final = 2
"""The timeout of a poll. An application carries out the test's commands between two polls."""
USUAL: Final = cluster_with(members=1, controllers=3, transactions=2)
CLIENT_ASSIGNORS: Final = {
    "range": "Range",
    "roundrobin": "RoundRobin",
    "sticky": "Sticky",
    "cooperative-sticky": "CooperativeSticky",
}
TIMES_OF_CLIENTS: Final = "request_timeout_ms", "retry_backoff_ms", "metadata_max_age_ms"
TOPIC_CONFIGS: Final = "max.message.bytes", "message.timestamp.type"
"""The reference and the judge know nothing of any other entry of `Topic.configs`."""
ASSIGNS_AT_ONCE: Final[Properties] = {
    "group.consumer.assignment.interval.ms": 0,
    "group.consumer.assignor.offload.enable": "false",
}
"""With these, KIP-848 computes each assignment in the heartbeat that needs it, like the reference."""
LACKING: Final = {
    "switches": "an injected bug is one of the reference",
    "producer_switches": "an injected bug is one of the reference",
    "share": "there is no program for the members of a share group",
}


def scaled(ms: int) -> int:
    """Most of Kafka's times are 32-bit numbers. A longer time lasts beyond the end of any run."""
    return min(ms * SCALE, INT_MAX)


def text_of(is_true: object) -> str:
    return "true" if is_true else "false"


def same_names(settings: Any, names: Collection[str]) -> Properties:
    """The fields whose names are Kafka's, with dots for the underscores."""
    properties = Properties()
    for name in names:
        value = getattr(settings, name)
        if isinstance(value, bool):
            value = text_of(value)
        properties[name.replace("_", ".")] = scaled(value) if name.endswith("_ms") else value
    return properties


def require_usual(settings: Any, usual: Any, translated: Collection[str]) -> None:
    """Raises NotOnKafka if a test has changed a field that is not translated."""
    for field in fields(settings):
        if field.name not in translated and getattr(settings, field.name) != getattr(usual, field.name):
            raise NotOnKafka(LACKING.get(field.name, f"Kafka has no setting for {field.name}"))


def of_servers(cluster: ClusterSettings, *, assigns_at_once: bool = True) -> Properties:
    names = "replica_lag_time_max_ms", "replica_fetch_backoff_ms", "replica_fetch_wait_max_ms"
    sessions = "broker_heartbeat_interval_ms", "broker_session_timeout_ms"
    others = "brokers", "topics", "groups", "offsets_topic", "quorum", "log_cleanup_interval_ms", "disk"
    require_usual(cluster, USUAL.cluster, (*names, *sessions, *others, "transactions"))
    cleanup = "log.cleaner.backoff.ms", "log.retention.check.interval.ms", "log.initial.task.delay.ms"
    patient = "replica.socket.timeout.ms", "initial.broker.registration.timeout.ms"
    properties = same_names(cluster, (*names, *sessions)) | of_quorum(cluster)
    properties |= dict.fromkeys(cleanup, scaled(cluster.log_cleanup_interval_ms))
    properties |= dict.fromkeys(patient, PATIENT_MS)
    properties |= {"controlled.shutdown.enable": "false", "controller.quorum.append.linger.ms": 0}
    properties["max.incremental.fetch.session.cache.slots"] = 0  # so each fetch names its partitions
    if cluster.transactions is not None:
        properties["transaction.max.timeout.ms"] = scaled(TRANSACTION_TIMEOUT_MS_MAX)
    for group in cluster.all_groups:
        properties |= of_coordinators(group) | (ASSIGNS_AT_ONCE if assigns_at_once else {})
    for group in cluster.all_groups:
        if interval_ms := scaled(group.assignment_interval_ms):
            properties |= {f"group.consumer.{bound}assignment.interval.ms": interval_ms for bound in ("", "max.")}
    return properties


def of_quorum(cluster: ClusterSettings) -> Properties:
    if cluster.quorum is None:
        timeouts = "quorum.request", "quorum.fetch", "socket"
        return {f"controller.{name}.timeout.ms": PATIENT_MS for name in timeouts}
    names = "election_timeout_ms", "election_backoff_max_ms", "fetch_timeout_ms"
    require_usual(cluster.quorum, USUAL.cluster.quorum, names)
    return {f"controller.quorum.{name}": value for name, value in same_names(cluster.quorum, names).items()}


def of_coordinators(group: GroupSettings) -> Properties:
    minutes, rest = divmod(group.offsets_retention_ms * SCALE, MS_PER_MINUTE)
    if rest or not minutes:
        unit = f"which are {MS_PER_MINUTE // SCALE:,} ms of a test"
        raise NotOnKafka(f"offsets_retention_ms={group.offsets_retention_ms}: Kafka takes whole minutes, {unit}")
    names = "group_max_size", "group_initial_rebalance_delay_ms", "offsets_retention_check_interval_ms"
    properties = same_names(group, names)
    for bound in "", "min.", "max.":
        properties[f"group.consumer.{bound}session.timeout.ms"] = scaled(group.session_timeout_ms)
        properties[f"group.consumer.{bound}heartbeat.interval.ms"] = scaled(group.heartbeat_interval_ms)
    return properties | {
        "offsets.retention.minutes": min(minutes, INT_MAX),
        "group.consumer.max.size": group.group_max_size,
        "group.min.session.timeout.ms": 1,
        "group.max.session.timeout.ms": INT_MAX,
    }


def of_topic(topic: Topic) -> Properties:
    for name, _ in topic.configs:
        if name not in TOPIC_CONFIGS:
            raise NotOnKafka(f"{name} in `configs`, which takes only {' and '.join(TOPIC_CONFIGS)}; use topic_settings")
    names = "min_insync_replicas", "unclean_leader_election_enable", "min_compaction_lag_ms"
    properties = same_names(topic, names)
    properties["retention.ms"] = -1 if topic.retention_ms is None else scaled(topic.retention_ms)
    properties["delete.retention.ms"] = scaled(
        INT_MAX if topic.delete_retention_ms is None else topic.delete_retention_ms
    )
    if topic.is_compacted:
        properties["cleanup.policy"] = "compact" if topic.retention_ms is None else "compact,delete"
    if topic.removes_records and not topic.name.startswith("__"):
        properties["segment.ms"] = 1  # Kafka removes records by segments, and the reference by batches
    return properties | dict(topic.configs)


def of_connections(retry_backoff_ms: int, retry_backoff_max_ms: int) -> Properties:
    """A client of the reference asks all brokers in turn for metadata.

    A Java client waits for a broker to which it is connecting. It turns to another one only if its backoff for that
    broker outlasts its backoff for metadata. It forgets a fenced broker until it bootstraps again.
    """
    return {
        "retry.backoff.max.ms": scaled(retry_backoff_max_ms),
        "reconnect.backoff.ms": scaled(2 * retry_backoff_ms),
        "reconnect.backoff.max.ms": scaled(2 * retry_backoff_max_ms),
        "metadata.recovery.strategy": "rebootstrap",
    }


def of_producer(producer: ProducerSettings) -> Properties:
    if producer.acks == 0:
        raise NotOnKafka("acks=0: the simulated network needs a response to each request")
    names = "acks", "enable_idempotence", "batch_size", "buffer_memory", "retries", "metadata_recovery_strategy"
    times = *TIMES_OF_CLIENTS, "linger_ms", "max_block_ms", "delivery_timeout_ms", "retry_backoff_max_ms"
    require_usual(producer, USUAL.producers[0], (*names, *times, "max_in_flight_requests"))
    limits = {"max.in.flight.requests.per.connection": producer.max_in_flight_requests, "max.request.size": 1 << 20}
    connections = of_connections(producer.retry_backoff_ms, producer.retry_backoff_max_ms)
    return {**connections, **same_names(producer, (*names, *times)), **limits}


def of_consumer(consumer: ConsumerSettings) -> Properties:
    names = [
        "auto_offset_reset",
        "isolation_level",
        *TIMES_OF_CLIENTS,
        "fetch_max_wait_ms",
        "metadata_recovery_strategy",
    ]
    optional = "client_rack", "group_instance_id", "fetch_min_bytes"
    names += (name for name in optional if getattr(consumer, name) != getattr(USUAL.consumers[0], name))
    require_usual(consumer, USUAL.consumers[0], (*names, "topics", "group_id", "subscription"))
    if consumer.auto_offset_reset == "none":
        raise NotOnKafka("auto.offset.reset=none: the applications do not handle the exception of such a poll")
    connections = of_connections(consumer.retry_backoff_ms, consumer.retry_backoff_ms)
    properties = {**connections, **same_names(consumer, names), "workload.poll.ms": scaled(POLL_MS)}
    if consumer.fetch_max_wait_ms == consumer.request_timeout_ms:  # as for processors; an idle fetch would time out
        properties["fetch.max.wait.ms"] = scaled(consumer.fetch_max_wait_ms) // 2
    return properties


def of_member(group: GroupSettings) -> Properties:
    names = ["max_poll_interval_ms", "max_poll_records", "auto_commit_interval_ms", "request_timeout_ms"]
    if group.retry_backoff_ms != USUAL.cluster.groups[0].retry_backoff_ms:
        names.append("retry_backoff_ms")
    sessions = "session_timeout_ms", "heartbeat_interval_ms"
    of_commits = "enable_auto_commit", "commits_old_positions", "commits_before_processing"
    of_brokers = "group_max_size", "group_initial_rebalance_delay_ms", "offsets_retention_ms", "assignment_interval_ms"
    others = "protocol", "assignor", "topics", "processing_ms", "offsets_retention_check_interval_ms", "has_listeners"
    require_usual(group, USUAL.cluster.groups[0], (*names, *sessions, *of_commits, *of_brokers, *others))
    properties: Properties = {
        **same_names(group, names),
        "enable.auto.commit": text_of(way_to_commit(group) == "auto"),
        "workload.commit": way_to_commit(group),
        "workload.commit.ms": scaled(group.auto_commit_interval_ms),
        "workload.commits.old": text_of(group.commits_old_positions),
        "workload.processing.ms": scaled(group.processing_ms),
    }
    if not group.has_listeners:
        if way_to_commit(group) in ("before", "after"):
            raise NotOnKafka("listeners=False: with these settings, the application commits in its listener")
        properties["workload.listener"] = "false"
    return properties | of_protocol(group)


def of_processor(system: System) -> Properties:
    """The settings of its membership and of its producer."""
    transactions = system.cluster.transactions
    assert transactions is not None
    names = "transaction_timeout_ms", "request_timeout_ms", "retry_backoff_ms"
    require_usual(transactions, USUAL.cluster.transactions, (*names, "version", "topic", "output_topic", "group"))
    group = transactions.group
    producer = of_producer(system.producer_of_transactions) if system.producer_of_transactions else {}
    return {
        **same_names(transactions, names),
        **of_member(replace(group, group_id=USUAL.cluster.groups[0].group_id)),
        **{f"workload.producer.{name}": value for name, value in producer.items()},
        "linger.ms": 0,
        "group.id": group.group_id,
        "workload.topics": ",".join(group.topics),
    }


def of_transactional_producer(transactions: TransactionSettings, producer: ProducerSettings | None) -> Properties:
    names = "transaction_timeout_ms", "request_timeout_ms", "retry_backoff_ms"
    return {
        **same_names(transactions, names),
        **of_connections(transactions.retry_backoff_ms, transactions.retry_backoff_ms),
        "linger.ms": 0,
        "delivery.timeout.ms": scaled(10 * transactions.request_timeout_ms),
        **(of_producer(producer) if producer else {}),
    }


def of_protocol(group: GroupSettings) -> Properties:
    if "heartbeat_interval_ms" in broken_limits(group):
        raise NotOnKafka("Kafka refuses a heartbeat interval that is not below the session timeout")
    if group.protocol is Protocol.CONSUMER and group.assignor.startswith("server-"):
        return {"group.protocol": "consumer", "group.remote.assignor": group.assignor.removeprefix("server-")}
    protocol = Protocol.COOPERATIVE if group.assignor == "cooperative-sticky" else Protocol.EAGER
    if group.assignor not in CLIENT_ASSIGNORS or group.protocol is not protocol:
        raise NotOnKafka(f"Kafka has no assignor {group.assignor} for the protocol {group.protocol.value}")
    assignor = f"org.apache.kafka.clients.consumer.{CLIENT_ASSIGNORS[group.assignor]}Assignor"
    sessions = same_names(group, ("session_timeout_ms", "heartbeat_interval_ms"))
    return sessions | {"partition.assignment.strategy": assignor}


def way_to_commit(group: GroupSettings) -> str:
    """The application commits by itself where the Java consumer has no setting for the wanted commits."""
    if not group.enable_auto_commit:
        return "never"
    if group.commits_before_processing:
        return "before"
    return "auto" if group.commits_old_positions else "after"
