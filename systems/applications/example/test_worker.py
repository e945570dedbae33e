"""Two kinds of tests for code that uses Kafka. Neither needs Java or Docker."""

import sys
from pathlib import Path

from confluent_kafka import Producer

from logproof import assert_app_holds


def test_no_fault_makes_the_worker_lose_a_message():
    worker = [sys.executable, Path(__file__).with_name("worker.py")]
    assert_app_holds(worker, input="in", output="out", promise="at-least-once")


def test_a_lost_response_does_not_write_an_order_twice(kafka_cluster):
    kafka_cluster.create_topic("orders")
    kafka_cluster.lose_next_response("Produce")
    producer = Producer({"bootstrap.servers": kafka_cluster.bootstrap_servers, "enable.idempotence": True})
    producer.produce("orders", "one pizza")
    assert producer.flush(10) == 0
    assert [record.value for record in kafka_cluster.read("orders")] == [b"one pizza"]
