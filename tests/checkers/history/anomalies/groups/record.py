"""Makes the files in `recorded/` with real consumers, against an Apache Kafka that it starts on 127.0.0.1.

    logproof systems install kafka
    python -m tests.checkers.history.anomalies.groups.record

In each history, member a reads alone, b joins, a leaves, and b reads the rest. Listeners commit within the poll. The
files that are there now are of Apache Kafka 4.4.0, its Java consumer, and confluent-kafka 2.16.0.
"""

import gzip
import json
import os
import subprocess
import sys
from pathlib import Path
from threading import Event

from logproof.systems.brokers.kafka_cluster import KafkaCluster
from logproof.systems.kafka_client.library import library
from logproof.systems.kafka_client.requests import create_topic
from logproof.systems.kafka_install import VERSION, installed_jars, java

HERE = Path(__file__).parent
SETTINGS = {
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "1",
    "group.consumer.min.heartbeat.interval.ms": "500",
    "group.consumer.heartbeat.interval.ms": "500",
}
CLASSIC = "heartbeat.interval.ms=500"
STICKY = "partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
GROUPS = {
    "java_eager": [CLASSIC],
    "java_cooperative": [CLASSIC, STICKY],
    "java_kip848": ["group.protocol=consumer"],
    "librdkafka_eager": [CLASSIC],
    "librdkafka_cooperative": [CLASSIC, "partition.assignment.strategy=cooperative-sticky"],
    "librdkafka_kip848": ["group.protocol=consumer"],
    "librdkafka_automatic": [CLASSIC, "enable.auto.commit=true", "auto.commit.interval.ms=300"],
}
ROUNDS_MAX = 600


class Group:
    """The members append their lines to one file, so the lines are in the order of real time."""

    def __init__(self, cluster, name):
        self.name = name
        self.bootstrap = cluster.endpoint.bootstrap
        self.path = cluster.folder / f"{name}.jsonl"
        self.file = self.path.open("ab", buffering=0)
        self.producer = library().Producer({"bootstrap.servers": self.bootstrap})
        self.sent = 0
        create_topic(cluster.brokers[0].port, name, [[0, 1, 2]] * 2, {})
        cluster.wait_for_isr((name, 1), 3, cluster.brokers[0])

    def start(self, member):
        program = [sys.executable, HERE / "member.py"]
        if self.name.startswith("java"):
            program = [java(), "-XX:TieredStopAtLevel=1", "-cp", f"{installed_jars()}/*", HERE / "Member.java"]
        command = [*program, self.bootstrap, self.name, member, *GROUPS[self.name]]
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=self.file, stderr=subprocess.DEVNULL)  # noqa: S603

    def note(self, outcome, key, value):
        event = {"process": "p", "type": outcome, "f": "send", "value": [["send", key, value]]}
        os.write(self.file.fileno(), f"{json.dumps(event)}\n".encode())

    def send(self):
        partition = self.sent % 2
        key = f"{self.name}-{partition}"
        self.note("invoke", key, self.sent)
        reports = []
        self.producer.produce(
            self.name, str(self.sent), partition=partition, on_delivery=lambda *all_: reports.extend(all_)
        )
        self.producer.flush()
        error, message = reports
        assert error is None
        self.note("ok", key, [message.offset(), self.sent])
        self.sent += 1

    def read_by(self, member):
        events = map(json.loads, self.path.read_text().split("\n")[:-1])
        polls = (
            one["value"][0][1] for one in events if (one["process"], one["f"], one["type"]) == (member, "poll", "ok")
        )
        return {value for records in polls for own in records.values() for _, value in own}

    def wait(self, is_done, *, sends=True):
        for _ in range(ROUNDS_MAX):
            if is_done():
                return
            if sends:
                self.send()
            Event().wait(0.25)
        raise TimeoutError(self.name)

    def record(self):
        members = [self.start("a")]
        try:
            self.wait(lambda: len(self.read_by("a")) > 5)
            members.append(self.start("b"))
            self.wait(lambda: len(self.read_by("b")) > 5)
            members[0].communicate(b"\n")
            self.send()
            self.send()
            self.wait(lambda: len(self.read_by("a") | self.read_by("b")) == self.sent, sends=False)
            members[1].communicate(b"\n")
        finally:
            for member in members:
                member.kill()
        (HERE / "recorded" / f"{self.name}.jsonl.gz").write_bytes(gzip.compress(self.path.read_bytes(), mtime=0))


if __name__ == "__main__":
    with KafkaCluster(VERSION, SETTINGS) as started:
        for group in GROUPS:
            Group(started, group).record()
