"""Applications on aiokafka, each with a common mistake. `python FILE NAME fixed` runs the corrected twin."""

import asyncio
import os
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.errors import KafkaError

SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]


async def commit(consumer, message):
    await consumer.commit({TopicPartition(message.topic, message.partition): message.offset + 1})


async def awaits_only_the_buffer(consumer, producer, is_fixed):
    async for message in consumer:
        delivery = await producer.send("out", message.value)
        if is_fixed:
            await delivery
        await commit(consumer, message)


async def logs_and_goes_on(consumer, producer, is_fixed):
    async for message in consumer:
        try:
            await producer.send_and_wait("out", message.value)
        except KafkaError as error:
            print("not sent:", error)
            if is_fixed:
                raise
        await commit(consumer, message)


async def sends_before_it_commits(consumer, producer, is_fixed):
    async for message in consumer:
        if is_fixed:
            await commit(consumer, message)
        await producer.send_and_wait("out", message.value)
        if not is_fixed:
            await commit(consumer, message)


async def retries_at_the_end(consumer, producer, is_fixed):
    while True:
        for messages in (await consumer.getmany(timeout_ms=100)).values():
            left = list(messages)
            while left:
                message = left.pop(0)
                try:
                    await producer.send_and_wait("out", message.value, message.key)
                except KafkaError:
                    if is_fixed:
                        raise
                    left.append(message)
            await commit(consumer, messages[-1])


async def loses_its_task(consumer, producer, is_fixed):
    async def work():
        async for message in consumer:
            await producer.send_and_wait("out", message.value)
            await commit(consumer, message)

    task = asyncio.create_task(work())
    await (task if is_fixed else asyncio.Event().wait())


async def main(application, is_fixed):
    consumer = AIOKafkaConsumer(
        "in", bootstrap_servers=SERVERS, group_id="workers", auto_offset_reset="earliest", enable_auto_commit=False
    )
    is_idempotent = application is not retries_at_the_end
    producer = AIOKafkaProducer(bootstrap_servers=SERVERS, acks="all", enable_idempotence=is_idempotent)
    await producer.start()
    await consumer.start()
    try:
        await application(consumer, producer, is_fixed)
    except KafkaError as error:
        print(repr(error))
        os._exit(1)


if __name__ == "__main__":
    asyncio.run(main(globals()[sys.argv[1]], sys.argv[2:] == ["fixed"]))
