"""The settings that a scenario follows, each with its part of the model and its field there.

A setting has Kafka's name, such as "session.timeout.ms". A field of the model is also taken by its own name. The model
keeps some settings of consumers and brokers with the group or the topic, so these are moved there.
"""

from collections.abc import Mapping
from functools import cache
from typing import Final, NamedTuple

from logproof.checkers.simulator.field_types import describe, fits, hints_of
from logproof.checkers.simulator.scripted.settings.definitions import TRUTH_VALUES, WHOLE_NUMBER
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.settings import Settings as BrokerSettings
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.protocol import ACKS_ALL, Topic
from logproof.model.quorum.node import Settings as QuorumSettings
from logproof.model.share.settings import ShareSettings
from logproof.model.transactions.settings import TransactionSettings

PARTS: Final[Mapping[str, type]] = {
    "broker": BrokerSettings,
    "topic": Topic,
    "producer": ProducerSettings,
    "consumer": ConsumerSettings,
    "group": GroupSettings,
    "classic": GroupSettings,
    "kip_848": GroupSettings,
    "transactions": TransactionSettings,
    "quorum": QuorumSettings,
    "share": ShareSettings,
}
"""The first five are also the roles. "classic" and "kip_848" are a group that has this protocol."""
MS_PER_MINUTE: Final = 60_000
TRANSACTION_TIMEOUT_MS_MAX: Final = 900_000
"""Kafka's default of transaction.max.timeout.ms."""


class Field(NamedTuple):
    """Where the model has a setting."""

    part: str
    name: str
    unit: int = 1
    """The model's value for Kafka's value 1."""


COMBINED: Final = Field("", "")
"""For a setting whose effect depends on others. The module of its part reads it by its name."""


def same_names(part: str, *names: str, prefix: str = "") -> dict[str, Field]:
    return {prefix + name: Field(part, name.replace(".", "_")) for name in names}


OF_KIP_848: Final = "session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"
OF_SHARE_GROUPS: Final = "record.lock.duration.ms", "session.timeout.ms"
OF_THE_COORDINATOR: Final = {
    **same_names("group", "group.initial.rebalance.delay.ms", "offsets.retention.check.interval.ms"),
    **same_names("kip_848", *OF_KIP_848, prefix="group.consumer."),
    "group.consumer.max.size": Field("kip_848", "group_max_size"),
    "offsets.retention.minutes": Field("group", "offsets_retention_ms", MS_PER_MINUTE),
}
OF_COORDINATORS_TOPICS: Final = (
    "offsets.topic.replication.factor",
    *("transaction.state.log.replication.factor", "transaction.state.log.min.isr"),
    *("share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr"),
)
MOVED: Final[Mapping[str, Mapping[str, Field]]] = {
    "broker": {
        **OF_THE_COORDINATOR,
        "group.max.size": Field("classic", "group_max_size"),
        "log.retention.check.interval.ms": Field("broker", "log_cleanup_interval_ms"),
        **same_names("topic", "min.insync.replicas", "unclean.leader.election.enable"),
        **same_names("topic", "delete.retention.ms", "min.compaction.lag.ms", prefix="log.cleaner."),
        "log.retention.hours": Field("topic", "retention_ms", 60 * MS_PER_MINUTE),
        "log.retention.minutes": Field("topic", "retention_ms", MS_PER_MINUTE),
        "log.retention.ms": Field("topic", "retention_ms"),
        "default.replication.factor": Field("topic", "replication_factor"),
        "num.partitions": Field("topic", "partitions"),
        **same_names(
            "quorum", "election.timeout.ms", "election.backoff.max.ms", "fetch.timeout.ms", prefix="controller.quorum."
        ),
        **same_names("share", *OF_SHARE_GROUPS, prefix="group.share."),
        **dict.fromkeys(OF_COORDINATORS_TOPICS, COMBINED),
        **dict.fromkeys(("log.cleanup.policy", "message.max.bytes", "log.message.timestamp.type"), COMBINED),
        **dict.fromkeys(("group.coordinator.rebalance.protocols", "group.consumer.assignors"), COMBINED),
        "replica.selector.class": COMBINED,
    },
    "topic": dict.fromkeys(("cleanup.policy", "max.message.bytes", "message.timestamp.type"), COMBINED),
    "producer": {
        "max.in.flight.requests.per.connection": Field("producer", "max_in_flight_requests"),
        **same_names("transactions", "transaction.timeout.ms"),
        "transactional.id": COMBINED,
    },
    "consumer": {
        **same_names("group", "session.timeout.ms", "heartbeat.interval.ms", "max.poll.interval.ms"),
        **same_names("group", "max.poll.records", "enable.auto.commit", "auto.commit.interval.ms"),
        **dict.fromkeys(("group.protocol", "group.remote.assignor", "partition.assignment.strategy"), COMBINED),
        **dict.fromkeys(("group.id", "group.instance.id", "client.rack"), COMBINED),
    },
    "group": {
        **OF_THE_COORDINATOR,
        **same_names("consumer", "auto.offset.reset"),
        **same_names("kip_848", *OF_KIP_848, prefix="consumer."),
        **same_names("share", *OF_SHARE_GROUPS, "isolation.level", prefix="share."),
    },
}
"""For each role, the names that are not simply a field of its own part. Of two for one field, the later one counts."""
POSITIVE: Final = frozenset({
    "heartbeat_interval_ms", "session_timeout_ms", "processing_ms", "max_poll_interval_ms", "max_poll_records",
    "request_timeout_ms", "metadata_max_age_ms", "broker_heartbeat_interval_ms", "broker_session_timeout_ms",
    "replica_lag_time_max_ms", "log_cleanup_interval_ms", "offsets_retention_check_interval_ms", "fetch_size",
    "load_batches", "max_in_flight_requests", "group_max_size", "partitions", "replication_factor",
    "min_insync_replicas", "transaction_timeout_ms", "election_timeout_ms", "election_backoff_max_ms",
    "fetch_timeout_ms",
})  # fmt: skip
"""With 0, a timer would end again and again within one moment, or nothing could ever happen."""
ACKS: Final = {"all": ACKS_ALL, ACKS_ALL: ACKS_ALL, 0: 0, 1: 1}


@cache
def followed(role: str) -> Mapping[str, Field]:
    """The settings of a role that a scenario follows, with dots in all names."""
    own = (name for name, _ in hints_of(PARTS[role]) if name != "is_transactional")
    return {name.replace("_", "."): Field(role, name) for name in own} | dict(MOVED[role])


def model_value(field: Field, value: object) -> object:
    """A value as the model has it. Raises ValueError with the requirement.

    A text counts as the number or the truth value that it spells, a list as a tuple, and 0 and 1 as truth values.
    """
    hint = dict(hints_of(PARTS[field.part]))[field.name]
    if isinstance(value, str) and hint is not str:
        value = int(value) if WHOLE_NUMBER.fullmatch(value) else TRUTH_VALUES.get(value, value)
    if field.name == "acks":
        if not isinstance(value, int | str) or value not in ACKS:
            raise ValueError(f"must be one of {', '.join(map(str, ACKS))}")
        return ACKS[value]
    if isinstance(value, list):
        value = tuple(value)
    if hint is bool and value in (0, 1):
        return bool(value)
    if not fits(value, hint) or isinstance(value, bool):
        raise ValueError(f"must be {'True or False' if hint is bool else describe(hint)}")
    return model_number(field, value) if isinstance(value, int) else value


def model_number(field: Field, number: int) -> int | None:
    if field.name == "retention_ms" and number == -1:
        return None
    least = int(field.name in POSITIVE)
    if number < least and field.name != "seed":
        raise ValueError(f"must be at least {least}")
    if field.name == "transaction_timeout_ms" and number > TRANSACTION_TIMEOUT_MS_MAX:
        raise ValueError(f"must be at most {TRANSACTION_TIMEOUT_MS_MAX}")
    return number * field.unit
