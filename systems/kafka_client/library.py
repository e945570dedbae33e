"""Access to confluent-kafka, which may not be installed, and functions for topics and brokers."""

import logging
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from importlib import import_module
from typing import Any

from logproof.checkers.host.clock import now, sleep
from logproof.checkers.host.masking import note_secrets, without_secrets
from logproof.checkers.results.verdict import UserError
from logproof.systems.system import Topics, parse_key

PAUSE_SECONDS = 0.1
"""The pause between two requests while waiting for something."""
DEFAULT = -1
"""In place of a replication factor: that of the cluster."""
Foreign = Any
"""An object of confluent-kafka, which has no types."""
NO_GSSAPI = (
    "GSSAPI, which is the default of sasl.mechanism, needs another build of librdkafka than that in the wheels of "
    "confluent-kafka: install librdkafka with libsasl2, then pip install --no-binary confluent-kafka confluent-kafka"
)
_LOGGER = logging.getLogger("logproof.librdkafka")
_LOGGER.addHandler(logging.NullHandler())
_LOGGER.propagate = False
QUIET: Mapping[str, Foreign] = {"log_level": 0, "logger": _LOGGER}
"""Settings that silence the library. It would log every broken connection to standard error."""


@dataclass(frozen=True, slots=True)
class Endpoint:
    """The address of a cluster, additional settings of librdkafka, and a prefix for names.

    In the cluster, topics, groups and transactional ids have the prefix; in the history, they don't.
    """

    bootstrap: str
    settings: Mapping[str, str] = field(default_factory=dict, repr=False)
    prefix: str = ""

    def config(self) -> dict[str, Foreign]:
        """The settings that all clients share."""
        return {**self.settings, "bootstrap.servers": self.bootstrap, **QUIET}

    def error(self, text: object) -> UserError:
        """An error about the cluster. The library and brokers may quote settings, so secrets are blanked out."""
        note_secrets((), self.settings)
        message = without_secrets(str(text))
        return UserError(f"{self.bootstrap}: {message}")


def library() -> Foreign:
    """The package confluent_kafka. Raises UserError if it is not installed."""
    try:
        return import_module("confluent_kafka")
    except ImportError as error:
        raise UserError(
            f"the client for Kafka's protocol can't be imported ({error}): pip install confluent-kafka"
        ) from error


def admin_client(endpoint: Endpoint, **more: object) -> Foreign:
    """A client for administration. Raises UserError for settings that the library refuses."""
    try:
        return admin_library().AdminClient(endpoint.config() | more)
    except library().KafkaException as error:
        text = error.args[0].str()
        raise endpoint.error(NO_GSSAPI if "No provider for SASL mechanism GSSAPI" in text else text) from None


def connect_admin(endpoint: Endpoint, seconds: float) -> tuple[Foreign, Foreign]:
    """A client that creates no topic by asking for it, and the metadata of all topics.

    Raises UserError, with the reason, as soon as all addresses refuse the client, or after `seconds`.
    """
    errors = list[Foreign]()
    codes = library().KafkaError
    admin = admin_client(endpoint, error_cb=errors.append, **{"allow.auto.create.topics": False})
    deadline = now() + seconds
    timeout = 1.0
    while now() < deadline and not any(error.code() == codes._ALL_BROKERS_DOWN for error in errors):
        with suppress(library().KafkaException):
            return admin, admin.list_topics(timeout=timeout)
        admin.poll(0)
        timeout = min(2 * timeout, max(deadline - now(), PAUSE_SECONDS))
    reasons = [error.str() for error in errors if error.code() != codes._ALL_BROKERS_DOWN]
    guess = "is it a broker, and does it need SASL or TLS? --command-config FILE sets security.protocol"
    raise endpoint.error(f"no broker has responded: {reasons[-1] if reasons else guess}")


def admin_library() -> Foreign:
    """The package confluent_kafka.admin."""
    library()
    return import_module("confluent_kafka.admin")


def make_topics(at: Endpoint, topics: Topics, seconds: float = 30.0) -> None:
    """Create topics, and wait until every partition has a leader. Raises UserError if the cluster refuses."""
    admin = admin_client(at)
    new_topics = [
        admin_library().NewTopic(at.prefix + name, topics.partitions, topics.replication, config=dict(topics.settings))
        for name in topics.names
    ]
    place: str | None = ", ".join(topics.names)  # the topic that an error names
    try:
        creations = admin.create_topics(new_topics, operation_timeout=seconds, request_timeout=seconds)
        for name, creation in creations.items():
            place = name
            creation.result(seconds)
        deadline = now() + seconds
        while (place := _find_unready_topic(at, admin, topics)) is not None:
            sleep(PAUSE_SECONDS)
            if now() > deadline:
                raise UserError(f"{at.bootstrap}: topic {place} has partitions without a leader after {seconds:.0f} s")
    except library().KafkaException as error:
        raise UserError(f"{at.bootstrap}: topic {place} can't be created: {error.args[0].str()}") from error


def _find_unready_topic(endpoint: Endpoint, admin: Foreign, topics: Topics) -> str | None:
    """The first topic with a missing partition or leader, or None."""
    metadata = admin.list_topics(timeout=10).topics
    for name in topics.names:
        partitions = metadata[endpoint.prefix + name].partitions.values() if endpoint.prefix + name in metadata else ()
        is_complete = len(partitions) == topics.partitions
        if not is_complete or any(partition.leader < 0 or partition.error for partition in partitions):
            return name
    return None


def wait_for_brokers(at: Endpoint, count: int, seconds: float, alive: Callable[[], bool] = lambda: True) -> None:
    """Wait until a cluster lists `count` brokers.

    Raises UserError after `seconds`, or as soon as `alive` returns False.
    """
    admin = admin_client(at)
    deadline = now() + seconds
    seen = 0
    while now() < deadline and alive():
        with suppress(library().KafkaException):
            seen = len(admin.list_topics(timeout=1).brokers)
            if seen >= count:
                return
        sleep(PAUSE_SECONDS)
    state = f"after {seconds:.0f} s" if alive() else "and has ended"
    raise UserError(f"{at.bootstrap}: lists {seen} of {count} brokers {state}")


def leader_of(endpoint: Endpoint, key: str, seconds: float = 30.0) -> int:
    """Wait until a key has a leader, and return the id of this broker. Raises UserError after `seconds`."""
    topic, partition = parse_key(key)
    admin = admin_client(endpoint)
    deadline = now() + seconds
    while now() < deadline:
        with suppress(library().KafkaException, KeyError):
            metadata = admin.list_topics(endpoint.prefix + topic, timeout=5)
            leader = int(metadata.topics[endpoint.prefix + topic].partitions[partition].leader)
            if leader in metadata.brokers:
                return leader
        sleep(PAUSE_SECONDS)
    raise UserError(f"{endpoint.bootstrap}: {key} has no leader after {seconds:.0f} s")


def wait_for_isr(endpoint: Endpoint, key: str, isr: Collection[int], seconds: float) -> None:
    """Wait until exactly these brokers are in sync for a key. Raises UserError after `seconds`."""
    topic, partition = parse_key(key)
    admin = admin_client(endpoint)
    deadline = now() + seconds
    current_isr = set[int]()
    while now() < deadline:
        with suppress(library().KafkaException, KeyError):
            metadata = admin.list_topics(endpoint.prefix + topic, timeout=5)
            current_isr = set(metadata.topics[endpoint.prefix + topic].partitions[partition].isrs)
            if current_isr == set(isr):
                return
        sleep(PAUSE_SECONDS)
    raise UserError(
        f"{endpoint.bootstrap}: the ISR of {key} is {sorted(current_isr)} after {seconds:.0f} s, not {sorted(isr)}"
    )


def defaults_of(endpoint: Endpoint) -> tuple[int, dict[str, str]]:
    """The replicas and the configuration that a new topic gets. One is created to see. Raises UserError."""
    name = "defaults"
    admin = admin_client(endpoint)
    try:
        make_topics(endpoint, Topics((name,), partitions=1, replication=DEFAULT))
        deadline = now() + 30
        while True:
            try:
                resource = admin_library().ConfigResource("topic", endpoint.prefix + name)
                (config,) = admin.describe_configs([resource]).values()
                values = {key: entry.value for key, entry in config.result(30).items()}
                topic = admin.list_topics(timeout=10).topics[endpoint.prefix + name]
                return len(topic.partitions[0].replicas), values
            except (library().KafkaException, KeyError) as error:  # the broker may not have heard of the topic yet
                if now() > deadline or "AUTHORIZATION" in str(error):
                    advice = "give them with --set replication=3 --set min_insync_replicas=2"
                    raise UserError(
                        f"{endpoint.bootstrap}: its defaults for topics can't be read: {error}; {advice}"
                    ) from error
                sleep(PAUSE_SECONDS)
    finally:
        remove_topics(endpoint, [name])


def remove_groups(endpoint: Endpoint, names: Sequence[str]) -> list[str]:
    """Remove groups. Returns those that may be left, each with the reason."""
    admin = admin_client(endpoint)
    groups = [endpoint.prefix + name for name in names]
    return _not_removed(admin.delete_consumer_groups(groups, request_timeout=10) if groups else {})


def remove_topics(endpoint: Endpoint, names: Sequence[str]) -> list[str]:
    """Remove topics. Returns those that may be left, each with the reason."""
    admin = admin_client(endpoint)
    return _not_removed(admin.delete_topics([endpoint.prefix + name for name in names], request_timeout=10))


def _not_removed(deletions: Mapping[str, Foreign]) -> list[str]:
    errors = ((name, error_of(deletion)) for name, deletion in deletions.items())
    return [
        f"{name} ({error})"
        for name, error in errors
        if error not in ("", "GROUP_ID_NOT_FOUND", "UNKNOWN_TOPIC_OR_PART")
    ]


def error_of(future: Foreign) -> str:
    """Wait for the end of a request that has a time limit. Returns the name of its error, or nothing."""
    error = future.exception()
    return "" if error is None else str(error.args[0].name())
