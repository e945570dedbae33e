"""No false alarm on the directories of a real cluster: while it runs, after kill -9, and after a shutdown."""

import shutil
import threading
from itertools import count

import pytest

from logproof.systems.audit.disks.audit import AuditOptions, audit_disks
from logproof.systems.audit.disks.report import lines_of
from logproof.systems.brokers.kafka_cluster import KafkaCluster
from logproof.systems.kafka_client import requests
from logproof.systems.kafka_client.library import library

SETTINGS = {
    "log.cleaner.backoff.ms": "500",
    "log.retention.check.interval.ms": "1000",
    "log.initial.task.delay.ms": "100",
    "offsets.topic.num.partitions": "2",
    "transaction.state.log.num.partitions": "2",
    "replica.high.watermark.checkpoint.interval.ms": "500",
    "group.initial.rebalance.delay.ms": "0",
}
TOPICS = {
    "plain": {"segment.ms": "3000", "index.interval.bytes": "200"},
    "compacted": {
        "cleanup.policy": "compact",
        "segment.ms": "2000",
        "min.cleanable.dirty.ratio": "0.01",
        "delete.retention.ms": "1000",
        "index.interval.bytes": "200",
    },
    "short": {"segment.ms": "2000", "retention.ms": "4000", "file.delete.delay.ms": "2000"},
}


def write_and_read(address, stop):
    """Transactions over all topics, every third of them aborted, that commit the offsets of a group, too."""
    kafka = library()
    common = {"bootstrap.servers": address, "log_level": 0}
    transactional = common | {"transactional.id": "audited", "compression.type": "lz4"}
    producer = kafka.Producer(transactional)
    plain = kafka.Producer(common | {"enable.idempotence": True})
    consumer = kafka.Consumer(
        common | {"group.id": "readers", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    )
    consumer.subscribe(["plain"])
    producer.init_transactions(60)
    for round_ in count():
        if stop.wait(0.02):
            break
        producer.begin_transaction()
        for topic in TOPICS:
            for k in range(5):
                producer.produce(topic, None if k == 4 else b"value" * 20, f"key {(round_ * 3 + k) % 40}")
            plain.produce(topic, b"plain", f"once {round_}")
        try:
            producer.flush(5)
            if consumer.consume(100, 0.01):
                positions = [one for one in consumer.position(consumer.assignment()) if one.offset >= 0]
                producer.send_offsets_to_transaction(positions, consumer.consumer_group_metadata(), 10)
            producer.commit_transaction(10) if round_ % 3 else producer.abort_transaction(10)
        except kafka.KafkaException:
            producer = kafka.Producer(transactional)
            producer.init_transactions(60)
    consumer.close()


def assert_no_damage(paths):
    result = audit_disks(paths, AuditOptions())
    assert result.verdict != "violated", "\n".join(lines_of(result))
    return result


@pytest.mark.real
def test_a_real_cluster_has_no_damage_until_a_bit_is_flipped(tmp_path):
    stop, pause = threading.Event(), threading.Event().wait
    with KafkaCluster("4.4.0", SETTINGS) as cluster:
        cluster.wait_until_up()
        for topic, settings in TOPICS.items():
            requests.create_topic(cluster.brokers[0].port, topic, [(0, 1, 2), (1, 2, 0)], settings)
        paths = [cluster.folder / f"data-{broker.number}" for broker in cluster.brokers]
        clients = threading.Thread(target=write_and_read, args=(cluster.endpoint.bootstrap, stop))
        clients.start()
        try:
            for broker in cluster.brokers[:2]:
                for _ in range(5):
                    pause(2)
                    assert_no_damage(paths)
                broker.kill()
                pause(12)
                assert_no_damage(paths)
                broker.start()
                cluster.wait_until_up()
            pause(8)
        finally:
            stop.set()
            clients.join()
        cluster.brokers[2].kill()
        for broker in cluster.brokers[:2]:
            broker.stop(60)
        copies = [shutil.copytree(path, tmp_path / path.name) for path in paths]
    result = assert_no_damage(copies)
    assert result.verdict == "holds", "\n".join(lines_of(result))
    audits = {one.partition.directory: one.audits for one in result.partitions}
    assert all(audit.shows_compaction or audit.gaps.shown for audit in audits["compacted-0"])
    assert all(audit.start > 0 for audit in audits["short-0"])
    assert max(audit.epoch for audit in audits["plain-0"]) > 0
    segment = min((copies[1] / "plain-0").glob("*.log"))
    content = segment.read_bytes()
    segment.write_bytes(content[:100] + bytes([content[100] ^ 1]) + content[101:])
    damaged = audit_disks(copies, AuditOptions())
    assert [one.partition.directory for one in damaged.partitions if one.verdict == "violated"] == ["plain-0"]
