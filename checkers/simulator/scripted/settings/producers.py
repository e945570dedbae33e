"""What the settings make of the producers, with transactions and without.

Source: ProducerConfig.postProcessAndValidateIdempotenceConfigs and KafkaProducer.configureDeliveryTimeout.
"""

from dataclasses import replace
from typing import Any, Final

from logproof.checkers.simulator.scripted.settings.given import Given
from logproof.checkers.simulator.scripted.settings.times import changed
from logproof.model.client.settings import ProducerSettings
from logproof.model.client.transactional_producer import usual_producer_settings
from logproof.model.client.transactional_sender import usual_sender_settings
from logproof.model.deployment import System
from logproof.model.protocol import ACKS_ALL

DELIVERY_RATIO: Final = 4
"""Kafka's default timeout of a delivery is so many times those of a request and of a lagging follower."""
TRANSACTION_BYTES_MIN: Final = 1_000_000
"""With so much buffer.memory, no send of a scenario's transaction has to wait for memory."""


def with_producer_settings(system: System, given: Given, *, has_chosen_acks: bool) -> System:
    """Raises ValueError."""
    changes = given.fields("producer", "producer")
    if "producer" in given.roles:
        changes.setdefault("batch_size", given.value("producer", "batch.size"))
    own = {name: value for name, value in changes.items() if name != "acks" or not has_chosen_acks}
    has_brokers_times = any(
        given.get("broker", name) for name in ("broker.session.timeout.ms", "replica.lag.time.max.ms")
    )
    cluster = system.cluster
    outage_ms = max(cluster.broker_session_timeout_ms, cluster.replica_lag_time_max_ms) if has_brokers_times else 0
    producers = tuple(producer_with(one, own, given, outage_ms) for one in system.producers)
    if cluster.transactions is None:
        if (name := given.get("producer", "transactional.id")) is not None:
            advice = "pass transactional_producers, or transactions=2"
            raise ValueError(f"{name.place}: transactional.id: the producers of `send` begin no transactions; {advice}")
        return replace(system, producers=producers)
    usual = (usual_producer_settings if system.processors else usual_sender_settings)(cluster.transactions)
    transactional = producer_with(usual, own if has_chosen_acks else changes, given, outage_ms if own else 0)
    require_transactional(transactional)
    return replace(
        system,
        cluster=replace(
            cluster, transactions=replace(cluster.transactions, **given.fields("producer", "transactions"))
        ),
        producers=producers,
        producer_of_transactions=None if transactional == usual else transactional,
    )


def producer_with(usual: ProducerSettings, changes: dict[str, Any], given: Given, outage_ms: int) -> ProducerSettings:
    """As in Kafka, idempotence yields to other settings unless it is set as well. So do the short times."""

    def value(name: str) -> Any:
        return changes.get(name, getattr(usual, name))

    following: dict[str, Any] = {"enable_idempotence": value("acks") == ACKS_ALL and value("retries") != 0}
    if changes.keys() & {"linger_ms", "request_timeout_ms", "retry_backoff_ms"} or outage_ms:
        longest_ms = max(value("request_timeout_ms"), value("retry_backoff_ms"), outage_ms)
        following["delivery_timeout_ms"] = max(
            usual.delivery_timeout_ms, value("linger_ms") + DELIVERY_RATIO * longest_ms
        )
    following["retry_backoff_max_ms"] = max(usual.retry_backoff_max_ms, value("retry_backoff_ms"))
    return changed(usual, "producer", following | changes, given)


def require_transactional(producer: ProducerSettings) -> None:
    if not producer.enable_idempotence:
        advice = "for the producers of `send` alone, pass acks=1 to start_cluster"
        raise ValueError(f"producer_settings: transactions need acks=all, idempotence and retries; {advice}")
    least = max(TRANSACTION_BYTES_MIN, 16 * producer.batch_size)
    if producer.buffer_memory < min(least, ProducerSettings().buffer_memory):
        reason = "a scenario does not follow a send in a transaction that waits for memory"
        raise ValueError(
            f"producer_settings: buffer.memory={producer.buffer_memory}: must be at least {least}; {reason}"
        )
