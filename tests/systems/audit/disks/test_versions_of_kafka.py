"""No false alarm on a broker of each generation, with compaction, transactions and tiered storage."""

import shutil
import threading
from contextlib import contextmanager
from pathlib import Path

import numpy as np
import pytest

from logproof.systems.audit.disks.audit import AuditOptions, audit_disks
from logproof.systems.audit.disks.report import lines_of
from logproof.systems.brokers.kafka_cluster import CLUSTER_ID, HEAP, run_tool
from logproof.systems.faults.process import Service, free_ports
from logproof.systems.kafka_client.library import Endpoint, admin_library, library, wait_for_brokers
from logproof.systems.kafka_install import VERSION, compile_java, installed_jars, java
from logproof.systems.reproductions.apache_kafka import orphaned_remote_data
from tests.systems.audit.disks.test_on_apache_kafka import SETTINGS, TOPICS, write_and_read

ALONE = {
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "log.cleaner.dedupe.buffer.size": "8388608",
}
SMALL = {"segment.bytes": "1048576"}
LARGE_TOPICS = {
    "large": SMALL | {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"},
    "tiered": SMALL | {"remote.storage.enable": "true", "local.retention.ms": "1000"},
}


@contextmanager
def one_node(version, folder):
    """A whole cluster in one process: with ZooKeeper for Kafka 2, and otherwise with KRaft and tiered storage."""
    jars, (port, other) = installed_jars(version), free_ports(2)
    own = {"log.dirs": folder / "data", "listeners": f"PLAINTEXT://127.0.0.1:{port}"}
    command = [java(), *HEAP, "-cp", f"{jars}/*:{folder}"]
    if version.startswith("2."):
        (folder / "zoo.cfg").write_text(f"dataDir={folder}/zoo\nclientPort={other}\nclientPortAddress=127.0.0.1\n")
        own |= {"zookeeper.connect": f"127.0.0.1:{other}"}
        source, main = Path(__file__).with_name("OneProcess.java"), ["OneProcess", str(folder / "zoo.cfg")]
    else:
        tiered = orphaned_remote_data.REPRODUCTION
        own |= {name: value.format(folder=folder) for name, value in tiered.settings.items() if name[0] == "r"} | {
            "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
            "rlmm.config.remote.log.metadata.topic.min.isr": "1",
            "node.id": "1",
            "process.roles": "broker,controller",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"1@127.0.0.1:{other}",
            "advertised.listeners": own["listeners"],
            "listeners": f"{own['listeners']},CONTROLLER://127.0.0.1:{other}",
            "metadata.log.max.record.bytes.between.snapshots": "2048",
        }
        source, main = tiered.plugin, ["kafka.Kafka"]
    path = folder / "server.properties"
    path.write_text("".join(f"{name}={value}\n" for name, value in (SETTINGS | ALONE | own).items()))
    compile_java(source, jars, folder)
    if "node.id" in own:
        run_tool([*command, "kafka.tools.StorageTool", "format", "--cluster-id", CLUSTER_ID, "--config", str(path)])
    node = Service("node", [*command, *main, str(path)], (port,), folder / "node.log")
    node.start()
    try:
        wait_for_brokers(Endpoint(f"127.0.0.1:{port}"), 1, 120, lambda: node.is_running)
        yield node, f"127.0.0.1:{port}"
    finally:
        node.kill()


def fill(address, topics, data):
    """Write to all topics. Returns a producer whose transaction is open, with the timestamps of old events."""
    servers, module = {"bootstrap.servers": address, "log_level": 0}, admin_library()
    admin = module.AdminClient(servers)
    for future in admin.create_topics([module.NewTopic(name, 1, 1, config=it) for name, it in topics.items()]).values():
        future.result()
    producer, keys = library().Producer(servers | {"batch.num.messages": 20}), np.random.default_rng(0)
    for topic in (topic for topic in LARGE_TOPICS if topic in topics):
        for _ in range(20_000):
            producer.produce(topic, "v" * 200, key=str(keys.integers(10_000)))
        producer.flush()
    stop = threading.Event()
    threading.Timer(12, stop.set).start()
    write_and_read(address, stop)
    admin.delete_topics(["deleted"])["deleted"].result()
    producer = library().Producer(servers | {"transactional.id": "replay"})
    producer.init_transactions()
    producer.begin_transaction()
    for hours in (2, 1):
        producer.produce("open", "x", timestamp=int((data.stat().st_mtime - hours * 3600) * 1000))
        producer.flush()
    return producer


@pytest.mark.real
@pytest.mark.parametrize("version", ["2.8.2", "3.9.0", VERSION])
def test_a_healthy_broker_holds_until_a_partition_is_gone(tmp_path, version):
    topics = TOPICS | LARGE_TOPICS | {"open": {}, "deleted": {}}
    if version.startswith("2."):
        del topics["tiered"]
    data, pause = tmp_path / "data", threading.Event().wait
    with one_node(version, tmp_path) as (node, address):
        producer = fill(address, topics, data)
        for _ in range(60):
            pause(1)
            running = audit_disks([data], AuditOptions())
            assert running.verdict != "violated", "\n".join(lines_of(running))
            audits = {one.partition.topic: one.audits[0] for one in running.partitions}
            if running.verdict == "holds" and ("tiered" not in topics or audits["tiered"].start > 0):
                break
        assert (running.verdict, dict(audits["open"].findings.counts)) == ("holds", {"open transaction": 1})
        producer.commit_transaction()
        node.stop(60)
    result = audit_disks([data], AuditOptions())
    assert result.verdict == "holds", "\n".join(lines_of(result))
    assert audits["large"].shows_compaction
    assert "tiered" not in topics or "tiered storage" in "\n".join(lines_of(result))
    assert "tiered" not in topics or audits["__cluster_metadata"].copy.kraft_snapshots
    shutil.move(data / "plain-0", tmp_path / "gone")
    assert audit_disks([data], AuditOptions()).verdict == "violated"
