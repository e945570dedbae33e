"""InitProducerId.

Source: TransactionCoordinator.handleInitProducerId of Apache Kafka.
"""

from __future__ import annotations

from logproof.model.protocol import InitProducerIdRequest
from logproof.systems.wire.apis.call import Call
from logproof.systems.wire.codec import ErrorCode, Fields


async def init_producer_id(call: Call) -> Fields:
    """Give a producer its id and epoch."""
    if call.body["transactional_id"] is not None:
        return {"error_code": ErrorCode.invalid_request}
    response = await call.ask(InitProducerIdRequest())
    return {
        "error_code": response.error,
        "producer_id": response.producer_id,
        "producer_epoch": response.producer_epoch,
    }
