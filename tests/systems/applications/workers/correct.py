"""Correct applications with the defaults of each library, to search for the libraries' own bugs: `python FILE NAME`.

Each imports only its own library, and exits on an error that it does not expect.
"""

# ruff: noqa: PLC0415

import asyncio
import os
import sys
import traceback

SERVERS, TRANSACTIONAL_ID = os.environ["KAFKA_BOOTSTRAP_SERVERS"], f"w{os.environ.get('LOGPROOF_INSTANCE')}"
CONSUMER = {"bootstrap_servers": SERVERS.split(","), "group_id": "workers", "auto_offset_reset": "earliest"}


def confluent_consumer(protocol):
    from confluent_kafka import Consumer

    settings = {"group.id": "workers", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": SERVERS, "group.protocol": protocol, **settings})
    consumer.subscribe(["in"])
    return consumer


def confluent_commits(protocol):
    from confluent_kafka import KafkaException, Producer

    consumer, producer, errors = confluent_consumer(protocol), Producer({"bootstrap.servers": SERVERS}), []
    while True:
        messages = [message for message in consumer.consume(2, 0.1) if not message.error()]
        for message in messages:
            producer.produce("out", message.value(), on_delivery=lambda error, _: error and errors.append(error))
        producer.flush()
        assert not errors
        try:
            messages and consumer.commit(asynchronous=False)
        except KafkaException as error:
            print(error)


def confluent_transacts(protocol):
    from confluent_kafka import KafkaException, Producer, TopicPartition

    def retry(function, *arguments):
        while True:
            try:
                return function(*arguments)
            except KafkaException as error:
                if not error.args[0].retriable():
                    raise

    def new_producer():
        producer = Producer({"bootstrap.servers": SERVERS, "transactional.id": TRANSACTIONAL_ID})
        producer.init_transactions()
        return producer

    producer, consumer = new_producer(), confluent_consumer(protocol)
    while True:
        if (message := consumer.poll(0.1)) is None or message.error():
            continue
        producer.begin_transaction()
        try:
            producer.produce("out", message.value())
            offsets = [TopicPartition("in", message.partition(), message.offset() + 1)]
            retry(producer.send_offsets_to_transaction, offsets, consumer.consumer_group_metadata())
            retry(producer.commit_transaction)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            retry(producer.abort_transaction)
            producer = new_producer()  # the old one may use its sequence numbers again, and lose records
            consumer.seek(TopicPartition("in", message.partition(), message.offset()))


def kafka_python_commits():
    from kafka import KafkaConsumer, KafkaProducer

    consumer = KafkaConsumer("in", **CONSUMER, auto_commit_interval_ms=200)
    producer = KafkaProducer(bootstrap_servers=SERVERS.split(","))
    for message in consumer:
        producer.send("out", message.value).get()


def kafka_python_transacts(on_error):
    from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata
    from kafka.errors import KafkaError

    producer = KafkaProducer(bootstrap_servers=SERVERS.split(","), transactional_id=TRANSACTIONAL_ID)
    producer.init_transactions()
    consumer = KafkaConsumer("in", **CONSUMER, enable_auto_commit=False, isolation_level="read_committed")
    while True:
        if not (polled := consumer.poll(timeout_ms=1000, max_records=2)):
            continue
        producer.begin_transaction()
        try:
            for message in (message for messages in polled.values() for message in messages):
                producer.send("out", message.value)
            offsets = {partition: OffsetAndMetadata(them[-1].offset + 1, "", -1) for partition, them in polled.items()}
            producer.send_offsets_to_transaction(offsets, consumer.group_metadata())
            producer.commit_transaction()
        except KafkaError:
            if on_error == "exits":
                raise
            producer.abort_transaction()
            for partition, messages in polled.items():
                consumer.seek(partition, messages[0].offset)


async def aiokafka_commits():
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
    from aiokafka.errors import CommitFailedError

    consumer = AIOKafkaConsumer("in", **CONSUMER, enable_auto_commit=False)
    producer = AIOKafkaProducer(bootstrap_servers=SERVERS, acks="all")
    await producer.start()
    await consumer.start()
    while True:
        polled = await consumer.getmany(timeout_ms=100, max_records=2)
        await asyncio.gather(*[await producer.send("out", it.value) for them in polled.values() for it in them])
        try:
            polled and await consumer.commit({partition: them[-1].offset + 1 for partition, them in polled.items()})
        except CommitFailedError as error:
            print(error)


async def aiokafka_transacts(deliveries):
    """It can't send its generation with its offsets, so one instance has all partitions."""
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

    producer = AIOKafkaProducer(bootstrap_servers=SERVERS, transactional_id=TRANSACTIONAL_ID)
    await producer.start()
    consumer = AIOKafkaConsumer(**CONSUMER, enable_auto_commit=False, isolation_level="read_committed")
    await consumer.start()
    consumer.assign([TopicPartition("in", 0), TopicPartition("in", 1)])
    while True:
        if polled := await consumer.getmany(timeout_ms=100, max_records=2):
            async with producer.transaction():
                sent = [await producer.send("out", it.value) for them in polled.values() for it in them]
                if deliveries == "awaited":
                    await asyncio.gather(*sent)
                offsets = {partition: them[-1].offset + 1 for partition, them in polled.items()}
                await producer.send_offsets_to_transaction(offsets, "workers")


if __name__ == "__main__":
    try:
        asyncio.new_event_loop().run_until_complete(globals()[sys.argv[1]](*sys.argv[2:]))
    finally:
        traceback.print_exc()
        os._exit(1)  # threads of a library may keep the process alive
