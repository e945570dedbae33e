"""InitProducerId, and the requests of transactions. Old versions get the error codes that their clients know.

Source: KafkaApis and AddPartitionsToTxnManager of Apache Kafka; KIP-98, KIP-447, KIP-588, KIP-890.
"""

from collections.abc import Mapping
from typing import Final

from logproof.model.protocol import (
    NO_EPOCH,
    NO_GENERATION,
    NO_PRODUCER_ID,
    AddOffsetsToTxnRequest,
    AddPartitionsToTxnRequest,
    EndTxnRequest,
    Error,
    InitProducerIdRequest,
    InitTransactionsRequest,
    TxnOffsetCommitRequest,
)
from logproof.systems.wire.apis.call import Call, by_topic, without_repeats
from logproof.systems.wire.apis.membership import identity
from logproof.systems.wire.apis.offsets import commit_response, metadata_in, offsets_in
from logproof.systems.wire.codec import ErrorCode, Fields

COMMIT_ERRORS: Final[Mapping[int, Error]] = {
    Error.PRODUCER_FENCED: Error.INVALID_PRODUCER_EPOCH,
    Error.CONCURRENT_TRANSACTIONS: Error.COORDINATOR_LOAD_IN_PROGRESS,
    Error.STALE_MEMBER_EPOCH: Error.ILLEGAL_GENERATION,
}
"""What TxnOffsetCommit responds with in place of some errors of the coordinator."""


def producer_in(fields: Fields) -> tuple[int, int]:
    """The id and the epoch of a producer, if it has any."""
    return fields.get("producer_id", NO_PRODUCER_ID), fields.get("producer_epoch", NO_EPOCH)


def known_error(call: Call, error: int, fenced_since: int = 2) -> int:
    """An error as the client knows it. `fenced_since` is the first version of the request with PRODUCER_FENCED."""
    return Error.INVALID_PRODUCER_EPOCH if error == Error.PRODUCER_FENCED and call.version < fenced_since else error


async def init_producer_id(call: Call) -> Fields:
    """Give a producer its id and epoch."""
    transactional_id = call.body["transactional_id"]
    refused = {"producer_id": NO_PRODUCER_ID, "producer_epoch": NO_EPOCH}
    producer = producer_in(call.body)
    producer_id, epoch = producer
    timeout_ms = call.body["transaction_timeout"]
    if (producer_id == NO_PRODUCER_ID) != (epoch == NO_EPOCH):
        return refused | {"error_code": ErrorCode.invalid_request}
    if transactional_id is not None:
        if not transactional_id:
            return refused | {"error_code": ErrorCode.invalid_request}
        if not 0 < timeout_ms <= call.settings.number("transaction.max.timeout.ms"):
            return refused | {"error_code": ErrorCode.invalid_transaction_timeout}
        call.endpoints.transactional_ids.add(transactional_id)
    request = (
        InitProducerIdRequest()
        if transactional_id is None
        else InitTransactionsRequest(transactional_id, producer, timeout_ms)
    )
    response = await call.send_request(request)
    if response.error:
        return refused | {"error_code": known_error(call, response.error, fenced_since=4)}
    return {"producer_id": response.producer_id, "producer_epoch": response.producer_epoch}


async def add_partitions_to_txn(call: Call) -> Fields:
    """Add partitions to a transaction, one after the other. None is added if one is unknown."""
    body = {name.removeprefix("v3_and_below_"): value for name, value in call.body.items()}
    partitions = call.partitions(body["topics"])
    error: int = Error.NONE
    if any(requested.partition is None for requested in partitions):
        error = ErrorCode.operation_not_attempted
        partitions = without_repeats(partitions)
    known_partitions = (requested.partition for requested in partitions if requested.partition is not None)
    for partition in known_partitions:
        if error:
            break
        request = AddPartitionsToTxnRequest(body["transactional_id"], producer_in(body), partition, version=1)
        error = known_error(call, (await call.send_request(request)).error)
    responses = (
        (requested, {"partition_error_code": requested.unknown_error if requested.partition is None else error})
        for requested in partitions
    )
    return {"results_by_topic_v3_and_below": by_topic(responses, "results_by_partition")}


async def add_offsets_to_txn(call: Call) -> Fields:
    """Add the offsets of a group to a transaction."""
    request = AddOffsetsToTxnRequest(
        call.body["transactional_id"], producer_in(call.body), call.body["group_id"], version=1
    )
    return {"error_code": known_error(call, (await call.send_request(request)).error)}


async def txn_offset_commit(call: Call) -> Fields:
    """Stage offsets."""
    body = call.body
    partitions = call.partitions(call.body["topics"])
    if all(requested.partition is None for requested in partitions):
        return commit_response(call, partitions, Error.NONE)
    member, instance = identity(call, body)
    request = TxnOffsetCommitRequest(
        member_id=member,
        instance_id=instance,
        generation=body.get("generation_id_or_member_epoch", NO_GENERATION),
        offsets=offsets_in(call, partitions),
        transactional_id=body["transactional_id"],
        producer=producer_in(body),
        version=call.transaction_version,
        group_id=body["group_id"],
        metadata=metadata_in(call, partitions),
    )
    error = (await call.send_request(request)).error
    if error == Error.TRANSACTION_ABORTABLE and call.version < 4:
        error = Error.INVALID_TXN_STATE
    return commit_response(call, partitions, call.refusal or COMMIT_ERRORS.get(error, error))


async def end_txn(call: Call) -> Fields:
    """Commit or abort."""
    body = call.body
    version = call.transaction_version
    response = await call.send_request(
        EndTxnRequest(body["transactional_id"], producer_in(body), body["committed"], version=version)
    )
    if response.error:
        return {"error_code": known_error(call, response.error)}
    return {"producer_id": response.producer_id, "producer_epoch": response.producer_epoch}
