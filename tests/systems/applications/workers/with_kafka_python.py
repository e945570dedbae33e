"""Applications on kafka-python, each with a common mistake. `python FILE NAME fixed` runs the corrected twin."""

import os
import sys

from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition

SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"].split(",")


def after(message):
    return {TopicPartition(message.topic, message.partition): OffsetAndMetadata(message.offset + 1, "", -1)}


def trusts_flush(consumer, producer, is_fixed):
    for message in consumer:
        delivery = producer.send("out", message.value)
        producer.flush()
        if is_fixed:
            delivery.get()
        consumer.commit(after(message))


def commits_in_finally(consumer, producer, is_fixed):
    try:
        for message in consumer:
            producer.send("out", message.value).get()
            consumer.commit(after(message))
    finally:
        if not is_fixed:
            consumer.commit()


def commits_first(consumer, producer, is_fixed):
    for message in consumer:
        if not is_fixed:
            consumer.commit(after(message))
        producer.send("out", message.value).get()
        if is_fixed:
            consumer.commit(after(message))


def does_not_wait_for_its_commit(consumer, producer, is_fixed):
    for message in consumer:
        (consumer.commit if is_fixed else consumer.commit_async)(after(message))
        producer.send("out", message.value).get()


if __name__ == "__main__":
    globals()[sys.argv[1]](
        KafkaConsumer(
            "in", bootstrap_servers=SERVERS, group_id="workers", auto_offset_reset="earliest", enable_auto_commit=False
        ),
        KafkaProducer(bootstrap_servers=SERVERS, acks="all", enable_idempotence=True),
        sys.argv[2:] == ["fixed"],
    )
