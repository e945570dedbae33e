"""DescribeProducers, DescribeTransactions and ListTransactions. They read the state of replicas and coordinators.

Source: TransactionStateManager and UnifiedLog of Apache Kafka; KIP-664, KIP-994, KIP-1152.
"""

from __future__ import annotations

from typing import Final

from logproof.model.cluster.transaction_service import TransactionService
from logproof.model.group.partitions import partitions_of
from logproof.model.protocol import Error
from logproof.model.transactions.coordinator import Entry
from logproof.model.transactions.metadata import State
from logproof.systems.wire.apis.call import Call, RequestedPartition, by_topic, failure
from logproof.systems.wire.apis.patterns import matcher
from logproof.systems.wire.codec import ErrorCode, Fields

STATES: Final = {state: state.name.title().replace("_", "") for state in State}


async def describe_producers(call: Call) -> Fields:
    """Tell of the producers that a replica knows."""

    def producers_of(one: RequestedPartition) -> Fields:
        if (replica := call.replica(one.partition)) is None:
            return failure(one.unknown if one.partition is None else Error.NOT_LEADER_OR_FOLLOWER)
        producers = [
            {"producer_id": it.producer_id, "producer_epoch": it.epoch, "coordinator_epoch": it.coordinator_epoch}
            | {"last_sequence": it.last_sequence, "last_timestamp": it.timestamp}
            | {"current_txn_start_offset": -1 if it.transaction_start is None else it.transaction_start}
            for it in replica.producers.states.entries.values()
        ]
        return {"active_producers": producers}

    named = call.partitions(call.body["topics"], "partition_indexes")
    return {"topics": by_topic((one, producers_of(one)) for one in named)}


def service_of(call: Call) -> TransactionService:
    """That of the broker."""
    service = call.endpoints.cluster.model.brokers[call.broker].transactions
    assert service is not None
    return service


def described(call: Call, name: str, entry: Entry) -> Fields:
    """A transactional id. The coordinator knows when a transaction has begun only while it is open."""
    current = entry.current
    return {
        "transactional_id": name,
        "transaction_state": STATES[current.state],
        "transaction_timeout": current.timeout_ms or call.endpoints.cluster.transactions.transaction_timeout_ms,
        "transaction_start_time": -1 if current.state is State.EMPTY else entry.since_ms,
        "producer_id": current.producer_id,
        "producer_epoch": current.epoch,
        "topics": [it | {"topic": it["name"]} for it in call.as_topics(partitions_of(current.partitions))],
    }


async def describe_transactions(call: Call) -> Fields:
    """Tell of transactional ids."""
    service = service_of(call)

    def describe(name: str) -> Fields:
        coordinator = service.coordinators.get(service.index_of(name))
        if not name or coordinator is None:
            return failure(Error.NOT_COORDINATOR if name else ErrorCode.invalid_request)
        if not coordinator.is_active:
            return failure(Error.COORDINATOR_LOAD_IN_PROGRESS)
        if name not in coordinator.entries or coordinator.entries[name].current.state is State.DEAD:
            return failure(ErrorCode.transactional_id_not_found)
        return described(call, name, coordinator.entries[name])

    return {
        "transaction_states": [
            {"transactional_id": it, "transaction_start_time": 0} | describe(it)
            for it in call.body["transactional_ids"]
        ]
    }


async def list_transactions(call: Call) -> Fields:
    """Tell of the transactional ids that this broker coordinates."""
    body, coordinators = call.body, service_of(call).coordinators.values()
    if not all(it.is_active for it in coordinators):
        return failure(Error.COORDINATOR_LOAD_IN_PROGRESS)
    try:
        matches = matcher(body.get("transactional_id_pattern") or "(?s).*")
    except ValueError:
        return failure(ErrorCode.invalid_regular_expression)
    states, ids, age_ms = body["state_filters"], body["producer_id_filters"], body.get("duration_filter", -1)
    entries = ((name, it) for coordinator in coordinators for name, it in coordinator.entries.items())
    found = [
        it
        for it in (described(call, name, it) for name, it in entries if it.current.state is not State.DEAD)
        if (not states or it["transaction_state"] in states) and (not ids or it["producer_id"] in ids)
        if age_ms < 0 or call.endpoints.cluster.now - it["transaction_start_time"] > age_ms
        if matches(it["transactional_id"])
    ]
    unknown = [it for it in states if it not in (*STATES.values(), "PrepareEpochFence")]
    return {"unknown_state_filters": unknown, "transaction_states": found}
