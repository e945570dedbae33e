"""Produce, Fetch, ListOffsets and OffsetForLeaderEpoch.

Source: KafkaApis of Apache Kafka; KIP-227 for fetches without a session; KIP-734.
Left out: fetch sessions, fetch.min.bytes, fetching from followers, hints at the new leader.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Final, cast

from msgspec import structs

from logproof.model.log.records.batch import CorruptBatch, InvalidBatch, decode, encode, read_header, records
from logproof.model.log.records.header import LENGTH_AT, LENGTH_END
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    EARLIEST,
    LATEST,
    NO_EPOCH,
    NO_OFFSET,
    EpochQuery,
    Error,
    Fetched,
    FetchPartition,
    FetchRequest,
    FoundOffset,
    ListOffsetsRequest,
    OffsetForLeaderEpochRequest,
    OffsetQuery,
    PartitionId,
    Produced,
    ProduceRequest,
    TransactionalProduceRequest,
)
from logproof.systems.wire.apis.call import Call, Disconnect, RequestedPartition, by_topic, paired
from logproof.systems.wire.apis.topics import is_internal
from logproof.systems.wire.codec import Fields

MAX_TIMESTAMP, EARLIEST_LOCAL = -3, -4
FETCH_WAIT_MAX_MS: Final = 30_000
CONCURRENT_RETRIES, CONCURRENT_BACKOFF_SECONDS = 5, 0.02
"""With transactions of version 2, the broker itself waits a little for the end of the last transaction."""
READ_COMMITTED: Final = 1
OLD_ERRORS: Final[Mapping[Error, tuple[int, Error]]] = {
    Error.PRODUCER_FENCED: (1 << 15, Error.INVALID_PRODUCER_EPOCH),
    Error.TRANSACTION_ABORTABLE: (11, Error.INVALID_TXN_STATE),
    Error.CONCURRENT_TRANSACTIONS: (12, Error.NOT_ENOUGH_REPLICAS),
}
"""The first version of Produce that has an error, and what earlier ones get."""


async def produce(call: Call) -> Fields | None:
    """Append batches. With acks=0, there is no response, and a refusal closes the connection."""
    body = call.body
    named = [
        (one, refusal_of_batch(call, one)) for one in call.partitions(body["topic_data"], "partition_data", "index")
    ]
    batches = tuple(
        (one.partition or 0, with_max_timestamp(bytes(one.fields["records"]))) for one, error in named if not error
    )
    request = ProduceRequest(body["acks"], body["timeout"], batches)
    if not request.acks:
        response = await call.ask(ProduceRequest(1, request.timeout_ms, batches))  # only to learn of refusals
        if call.refusal or any(error for _, error in named) or any(it.error for it in response.partitions):
            raise Disconnect
        return None
    if body["transactional_id"] is None:
        results = iter((await call.ask(request)).partitions)
    else:
        results = iter([await produce_in_transaction(call, *batch) for batch in batches])
    answers = [(one, produced(call, one, Produced(error) if error else next(results))) for one, error in named]
    return {"responses": by_topic(answers, "partition_responses")}


async def produce_in_transaction(call: Call, partition: PartitionId, batch: bytes) -> Produced:
    """Append a batch once its coordinator has confirmed its transaction."""
    request = TransactionalProduceRequest(
        call.body["transactional_id"], call.body["timeout"], partition, batch, version=call.transaction_version
    )
    result: Produced = (await call.ask(request)).partitions[0]
    for _ in range(CONCURRENT_RETRIES if call.transaction_version == 2 and not call.refusal else 0):
        if result.error == Error.CONCURRENT_TRANSACTIONS:
            await asyncio.sleep(CONCURRENT_BACKOFF_SECONDS)
            result = (await call.ask(request)).partitions[0]
    since, old = OLD_ERRORS.get(result.error, (0, result.error))
    return Produced(old) if call.version < since else result


def with_max_timestamp(data: bytes) -> bytes:
    """A batch whose max timestamp is set, as Apache Kafka's leader does it. sarama left it at -1 until 2025."""
    with suppress(CorruptBatch, InvalidBatch):
        header = read_header(data)
        if header.max_timestamp < header.base_timestamp and header.size_bytes == len(data):
            return encode(replace(decode(data), max_timestamp=None))
    return data


def refusal_of_batch(call: Call, one: RequestedPartition) -> Error:
    """Why a batch does not get to the broker, if it does not."""
    if error := call.refused_partitions.get((one.topic["name"], one.number)):
        return cast("Error", error)
    if one.partition is None:
        return one.unknown
    if is_internal(one.topic["name"]):
        return Error.INVALID_TOPIC_EXCEPTION
    data = one.fields["records"] or b""
    is_whole = len(data) >= LENGTH_END + int.from_bytes(data[LENGTH_AT:LENGTH_END])
    return Error.NONE if is_whole else Error.INVALID_RECORD


def produced(call: Call, one: RequestedPartition, result: Produced) -> Fields:
    """What became of a batch."""
    if result.error:
        return {"error_code": result.error, "base_offset": NO_OFFSET}
    replica = call.site.cluster.model.brokers[call.broker].replicas.get(one.partition or 0)
    return {"base_offset": result.base_offset, "log_start_offset": replica.log.start_offset if replica else NO_OFFSET}


async def fetch(call: Call) -> Fields:
    """Read batches, or wait for some."""
    named = call.partitions(call.body["topics"], "partitions", "partition")
    parts = tuple(
        FetchPartition(
            one.partition,
            one.fields["fetch_offset"],
            one.fields.get("current_leader_epoch", NO_EPOCH),
            min(one.fields["partition_max_bytes"], call.body["max_bytes"], call.site.fetch_bytes_max),
        )
        for one in named
        if one.partition is not None
    )
    is_urgent = len(parts) < len(named) or not parts or call.body["min_bytes"] <= 0
    wait_ms = 0 if is_urgent else min(call.body["max_wait"], FETCH_WAIT_MAX_MS)
    response = await call.ask(FetchRequest(parts, wait_ms, None, call.body["isolation_level"] == READ_COMMITTED))
    results = ((one, it or Fetched(one.unknown)) for one, it in paired(named, response.partitions))
    return {"responses": by_topic((one, fetched(call, one, it)) for one, it in within(call.body["max_bytes"], results))}


def within(
    bytes_max: int, results: Iterable[tuple[RequestedPartition, Fetched]]
) -> Iterator[tuple[RequestedPartition, Fetched]]:
    """The batches that fit a response. Only its very first one may exceed a limit (KIP-74)."""
    used = 0
    for one, result in results:
        room, data, end = min(bytes_max - used, one.fields["partition_max_bytes"]), result.records, 0
        while end < len(data) and ((after := end + read_header(data, end).size_bytes) <= room or not used + end):
            end = after
        used += end
        yield one, structs.replace(result, records=data[:end])


def stable(call: Call, one: RequestedPartition, high_watermark: int) -> int:
    """The last stable offset of a partition."""
    replica = call.site.cluster.model.brokers[call.broker].replicas.get(-1 if one.partition is None else one.partition)
    return high_watermark if replica is None else min(high_watermark, replica.last_stable_offset)


def fetched(call: Call, one: RequestedPartition, result: Fetched) -> Fields:
    """What was read of a partition."""
    aborted = [{"producer_id": producer, "first_offset": first} for producer, first in result.aborted_transactions]
    return {
        "error_code": result.error,
        "high_watermark": result.high_watermark,
        "last_stable_offset": stable(call, one, result.high_watermark),
        "log_start_offset": result.log_start_offset,
        "aborted_transactions": aborted if call.body["isolation_level"] == READ_COMMITTED else None,
        "records": result.records,
    }


def has_records(response: Fields | None) -> bool:
    """Whether the response to a fetch has any."""
    return response is not None and any(it["records"] for topic in response["responses"] for it in topic["partitions"])


async def list_offsets(call: Call) -> Fields:
    """Find offsets by time."""
    named = call.partitions(call.body["topics"], "partitions")
    queries = [
        OffsetQuery(one.partition, time_of(call, one), one.fields.get("current_leader_epoch", NO_EPOCH))
        for one in named
        if one.partition is not None
    ]
    answers = list[tuple[RequestedPartition, Fields]]()
    for one, result in paired(named, (await call.ask(ListOffsetsRequest(tuple(queries)))).partitions):
        found, time = result or FoundOffset(one.unknown), -1
        if found.offset != NO_OFFSET and time_of(call, one) >= 0:
            time = next(committed_records(call, one.partition or 0, found.offset)).timestamp
        fields = {"error_code": found.error, "offset": found.offset, "leader_epoch": found.leader_epoch}
        if (
            call.body.get("isolation_level") == READ_COMMITTED
            and (end := stable(call, one, found.offset + 1)) <= found.offset
        ):
            fields["offset"], time = end if time < 0 else NO_OFFSET, -1
        answers.append((one, fields | {"timestamp": time}))
    return {"topics": by_topic(answers)}


def time_of(call: Call, one: RequestedPartition) -> int:
    """The time that a client asks for. Offsets in tiered storage are asked for as a time that never comes."""
    time: int = one.fields["timestamp"]
    if time == MAX_TIMESTAMP:
        return max((record.timestamp for record in committed_records(call, one.partition or 0, 0)), default=0)
    return EARLIEST if time == EARLIEST_LOCAL else time if time >= 0 or time in (EARLIEST, LATEST) else 1 << 62


def committed_records(call: Call, partition: PartitionId, offset: int) -> Iterator[Record]:
    """The records from an offset on that the broker knows as committed."""
    replica = call.site.cluster.model.brokers[call.broker].replicas.get(partition)
    if replica is not None:
        log = replica.log
        for batch in log.read(max(offset, log.start_offset), len(log.batches), replica.high_watermark):
            yield from (record for record in records(batch.data) if record.offset >= offset)


async def offset_for_leader_epoch(call: Call) -> Fields:
    """Tell where leader epochs end."""
    named = call.partitions(call.body["topics"], "partitions", "partition")
    queries = tuple(
        EpochQuery(one.partition, one.fields["leader_epoch"], one.fields["current_leader_epoch"])
        for one in named
        if one.partition is not None
    )
    results = paired(named, (await call.ask(OffsetForLeaderEpochRequest(queries))).partitions)
    found = ((one, result or FoundOffset(one.unknown)) for one, result in results)
    answers = (
        (one, {"error_code": f.error, "leader_epoch": f.leader_epoch, "end_offset": f.offset}) for one, f in found
    )
    return {"topics": by_topic(answers)}
