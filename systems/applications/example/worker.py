"""Copies the topic `in` to the topic `out`. It flushes before it commits, and can still lose a message."""

import os

from confluent_kafka import Consumer, KafkaException, Producer

CHECKS_DELIVERY = False

servers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer(servers | {"group.id": "workers", "auto.offset.reset": "earliest", "enable.auto.commit": False})
producer = Producer(servers | {"enable.idempotence": True})


def delivered(error, _message):
    if error and CHECKS_DELIVERY:
        raise KafkaException(error)


consumer.subscribe(["in"])
while True:
    message = consumer.poll(0.1)
    if message is not None and not message.error():
        producer.produce("out", message.value(), on_delivery=delivered)
        producer.flush()
        consumer.commit(message, asynchronous=False)
