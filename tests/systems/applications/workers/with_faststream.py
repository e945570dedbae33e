"""A FastStream application. Its default commits before it processes; `fixed` commits afterwards."""

import asyncio
import os
import sys

from faststream import AckPolicy, FastStream
from faststream.kafka import KafkaBroker

# With idempotence, aiokafka never writes to a partition again after the broker has refused a batch.
broker = KafkaBroker(os.environ["KAFKA_BOOTSTRAP_SERVERS"].split(","), acks="all")
policy = {"ack_policy": AckPolicy.NACK_ON_ERROR} if sys.argv[1:] == ["fixed"] else {}


@broker.subscriber("in", group_id="workers", auto_offset_reset="earliest", **policy)
@broker.publisher("out")
async def copy(order: dict) -> dict:
    return order


if __name__ == "__main__":
    asyncio.run(FastStream(broker).run())
