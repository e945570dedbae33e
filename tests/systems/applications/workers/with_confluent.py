"""Applications on confluent-kafka, each with a common mistake. `python FILE NAME fixed` runs the corrected twin."""

import os
import signal
import sqlite3
import sys
from pathlib import Path
from threading import Event

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

COMMON = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
IDEMPOTENT = COMMON | {"enable.idempotence": True}


def subscribe(settings=None):
    own = {"group.id": "workers", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer(COMMON | own | (settings or {}))
    consumer.subscribe(["in"])
    return consumer


def messages(consumer):
    while True:
        message = consumer.poll(0.1)
        if message is not None and not message.error():
            yield message


def raise_error(error, _message):
    if error:
        raise KafkaException(error)


def commit(consumer, **what):
    for partition in consumer.commit(**what, asynchronous=False):
        raise_error(partition.error, None)


def commits_before_flush(is_fixed):
    consumer, producer = subscribe(), Producer(IDEMPOTENT)
    for message in messages(consumer):
        producer.produce("out", message.value(), on_delivery=raise_error)
        if is_fixed:
            producer.flush()
        commit(consumer, message=message)
        producer.flush()


def ignores_delivery_errors(is_fixed):
    consumer, producer = subscribe({"group.protocol": "consumer"}), Producer(IDEMPOTENT)
    for message in messages(consumer):
        producer.produce("out", message.value(), on_delivery=raise_error if is_fixed else lambda *_: None)
        producer.flush()
        commit(consumer, message=message)


def stores_offsets_at_poll(is_fixed):
    automatic = {"enable.auto.commit": True, "auto.commit.interval.ms": 100, "enable.auto.offset.store": not is_fixed}
    consumer, producer = subscribe(automatic), Producer(IDEMPOTENT)
    for message in messages(consumer):
        producer.produce("out", message.value(), on_delivery=raise_error)
        producer.flush()
        if is_fixed:
            consumer.store_offsets(message)


def commits_the_whole_poll(is_fixed):
    consumer, producer = subscribe(), Producer(IDEMPOTENT)
    while True:
        for message in consumer.consume(10, 0.1):
            if not message.error():
                producer.produce("out", message.value(), on_delivery=raise_error)
                producer.flush()
                commit(
                    consumer,
                    **({"message": message} if is_fixed else {"offsets": consumer.position(consumer.assignment())}),
                )


def retries_without_idempotence(is_fixed):
    consumer, producer = subscribe(), Producer(IDEMPOTENT if is_fixed else COMMON)
    for message in messages(consumer):
        commit(consumer, message=message)
        producer.produce("out", message.value(), on_delivery=raise_error)
        producer.flush()


def waits_only_for_the_leader(is_fixed):
    consumer, producer = subscribe(), Producer(COMMON | {"acks": "all" if is_fixed else 1})
    for message in messages(consumer):
        producer.produce("out", message.value(), on_delivery=raise_error)
        producer.flush()
        commit(consumer, message=message)


def inserts_again(is_fixed):
    consumer = subscribe()
    database = sqlite3.connect(Path(os.environ["LOGPROOF_DIRECTORY"], "orders.db"))
    database.execute(f"create table if not exists orders (payload text {'unique on conflict ignore' * is_fixed})")
    for message in messages(consumer):
        with database:
            database.execute("insert into orders values (?)", (message.value().decode(),))
        commit(consumer, message=message)


def commits_outside_the_transaction(is_fixed):
    consumer, producer = subscribe(), Producer(COMMON | {"transactional.id": f"w{os.environ.get('LOGPROOF_INSTANCE')}"})
    producer.init_transactions(10)
    for message in messages(consumer):
        producer.begin_transaction()
        producer.produce("out", message.value())
        if is_fixed:
            offsets = [TopicPartition("in", message.partition(), message.offset() + 1)]
            producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), 10)
        producer.commit_transaction(10)
        if not is_fixed:
            commit(consumer, message=message)


def flushes_with_a_limit(is_fixed):
    consumer, producer = subscribe(), Producer(IDEMPOTENT)
    for message in messages(consumer):
        producer.produce("out", message.value(), on_delivery=raise_error)
        while producer.flush(5) and is_fixed:
            pass
        commit(consumer, message=message)


def commits_at_shutdown(is_fixed):
    consumer, producer, in_hand = subscribe(), Producer(IDEMPOTENT), []

    def shut_down(*_):
        if in_hand and not is_fixed:
            commit(consumer, message=in_hand[0])
        os._exit(0)

    signal.signal(signal.SIGTERM, shut_down)
    for message in messages(consumer):
        in_hand.append(message)
        Event().wait(0.1)  # the work
        producer.produce("out", message.value(), on_delivery=raise_error)
        producer.flush()
        commit(consumer, message=in_hand.pop())


def skips_after_ten_tries(is_fixed):
    consumer, producer = subscribe(), Producer(COMMON)

    def is_written(topic, value):
        errors = []
        producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        return errors[0] is None

    for message in messages(consumer):
        if not any(is_written("out", message.value()) for _ in range(10)) and is_fixed:
            assert is_written("dead-letters", b"failed: " + message.value())
        commit(consumer, message=message)


if __name__ == "__main__":
    try:
        globals()[sys.argv[1]](sys.argv[2:] == ["fixed"])
    finally:
        signal.alarm(5)  # after an exception, a process with a consumer of KIP-848 sometimes hangs in its exit
