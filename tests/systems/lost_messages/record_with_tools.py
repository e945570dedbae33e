"""Makes the files in `recorded/` with the real tools, against an Apache Kafka that it starts on 127.0.0.1.

    logproof systems install kafka
    python -m tests.systems.lost_messages.record_with_tools

It needs kcat on the path, and Maven for the jar of Kafka's tools. The files that are there now were written by
Apache Kafka 4.4.0 and kcat 1.7.1.
"""

import gzip
import os
import shutil
import subprocess
from pathlib import Path
from threading import Event

from logproof.systems.brokers.kafka_cluster import KafkaCluster
from logproof.systems.kafka_client.library import library
from logproof.systems.kafka_client.requests import create_topic
from logproof.systems.kafka_install import VERSION, installed_jars, java

RECORDED = Path(__file__).parent / "recorded"
SETTINGS = {"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1"}
SETTINGS |= {"transaction.state.log.num.partitions": "1"}
SECONDS = 180


def tool(name, *arguments):
    """The command line of one of Kafka's tools. Downloads their jar if it is not there."""
    folder = installed_jars().parent / "tools"
    if not (folder / f"kafka-tools-{VERSION}.jar").is_file():
        artifact = f"-Dartifact=org.apache.kafka:kafka-tools:{VERSION}"
        run(["mvn", "-B", "-q", "dependency:copy", artifact, f"-DoutputDirectory={folder}"], Path(os.devnull))
    options = ["-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
    path = f"{installed_jars()}/*:{folder}/*"
    return [java(), *options, "-cp", path, f"org.apache.kafka.tools.{name}", *map(str, arguments)]


def run(command, out, folder=None):
    """Run a command, and save both of its outputs in one file, as `> FILE 2>&1` does."""
    with out.open("wb") as file:
        subprocess.run(command, stdout=file, stderr=subprocess.STDOUT, check=True, timeout=SECONDS, cwd=folder)  # noqa: S603


def client(name, cluster, topic, *arguments):
    return tool(name, "--bootstrap-server", cluster.endpoint.bootstrap, "--topic", topic, *arguments)


def console(cluster, topic, count, *properties):
    options = [word for each in properties for word in ("--formatter-property", each)]
    return client("consumer.ConsoleConsumer", cluster, topic, "--from-beginning", "--max-messages", count, *options)


def kcat(cluster, topic):
    return ["kcat", "-b", cluster.endpoint.bootstrap, "-C", "-t", topic, "-e", "-J"]


def dump(cluster, out, partitions, *options):
    files = ",".join(f"{partition}/{0:020}.log" for partition in partitions)
    run(tool("DumpLogSegments", "--files", files, *options), out, cluster.folder / "data-0")


def create(cluster, topic, partitions):
    create_topic(cluster.brokers[0].port, topic, [(0, 1, 2)] * partitions)
    for partition in range(partitions):
        cluster.wait_for_isr((topic, partition), 3, cluster.brokers[0])


def record_orders(cluster, folder):
    """20 messages in two partitions, which every tool reads. Two consumers of one group take turns."""
    create(cluster, "orders", 2)
    producer = client("VerifiableProducer", cluster, "orders", "--max-messages", 20, "--repeating-keys", 5)
    run(producer, folder / "producer.jsonl")
    for name, group, options in (
        ("consumer-1", "billing", ("--max-messages", 12, "--verbose")),
        ("consumer-2", "billing", ("--max-messages", 8, "--verbose")),
        ("consumer-quiet", "audit", ("--max-messages", 20)),
    ):
        run(client("VerifiableConsumer", cluster, "orders", "--group-id", group, *options), folder / f"{name}.jsonl")
    run(kcat(cluster, "orders"), folder / "kcat.jsonl")
    place = ("print.partition=true", "print.offset=true")
    run(console(cluster, "orders", 20, *place), folder / "console.txt")
    keyed = (*place, "print.key=true", "print.timestamp=true", "key.separator= | ")
    run(console(cluster, "orders", 20, *keyed), folder / "console-separator.txt")
    run(console(cluster, "orders", 20, *place, "print.value=false"), folder / "console-no-values.txt")
    dump(cluster, folder / "dump.txt", ("orders-0", "orders-1"), "--print-data-log")
    dump(cluster, folder / "dump-batches.txt", ("orders-0", "orders-1"))


def record_payments(cluster, folder):
    """Transactions, headers and odd values. Offsets 2, 5 and 11 are markers, and 3 and 4 are aborted."""
    create(cluster, "payments", 1)
    producer = library().Producer({"bootstrap.servers": cluster.endpoint.bootstrap, "transactional.id": "payer"})
    producer.init_transactions(SECONDS)
    odd = [None, b'{\n  "id": "p6"\n}', b"\xff\x00\xfe", "a\tb payload: é".encode(), b'{"id": "p1", "cents": 1}']
    for values, end in (
        ([b'{"id": "p1", "cents": 1}', b'{"id": "p2", "cents": 2}'], producer.commit_transaction),
        ([b'{"id": "p3", "cents": 3}', b'{"id": "p4", "cents": 4}'], producer.abort_transaction),
        (odd, producer.commit_transaction),
    ):
        producer.begin_transaction()
        for number, value in enumerate(values):
            headers = [("trace", f"t{len(values)}{number}{end.__name__[0]}"), ("app", "shop")] if value else None
            producer.produce("payments", value, f"k{number}" if number else None, headers=headers)
        producer.flush(SECONDS)
        end(SECONDS)
    run(kcat(cluster, "payments"), folder / "payments-kcat.jsonl")
    everything = [f"print.{name}=true" for name in ("timestamp", "partition", "offset", "delivery", "epoch")]
    everything += ["print.headers=true", "print.key=true"]
    run(console(cluster, "payments", 9, *everything), folder / "payments-console.txt")
    dump(cluster, folder / "payments-dump.txt", ("payments-0",), "--print-data-log")
    dump(cluster, folder / "payments-dump-deep.txt", ("payments-0",), "--deep-iteration")


def record_lost_leader(cluster, folder):
    """A producer with acks=1 writes to a leader whose followers are paused. The leader dies, and another takes over.

    Returns the files of the producer, and of a consumer that reads everything afterwards.
    """
    create(cluster, "lossy", 1)
    leader, *followers = cluster.brokers
    produced, consumed = folder / "lossy-producer.jsonl", folder / "lossy-consumer.jsonl"
    command = client("VerifiableProducer", cluster, "lossy", "--acks", 1, "--throughput", 20, "--max-messages", 500)
    with produced.open("wb") as file, subprocess.Popen(command, stdout=file, stderr=subprocess.STDOUT) as producer:  # noqa: S603
        try:
            wait_for_acknowledgements(produced, 40)
            for follower in followers:
                follower.pause()
            wait_for_acknowledgements(produced, 80)
            leader.kill()
            for follower in followers:
                follower.resume()
            producer.wait(SECONDS)
        finally:
            producer.kill()
    cluster.wait_until_up()
    reader = library().Consumer({"bootstrap.servers": cluster.endpoint.bootstrap, "group.id": "ends"})
    _, end = reader.get_watermark_offsets(library().TopicPartition("lossy", 0), SECONDS)
    reader.close()
    run(client("VerifiableConsumer", cluster, "lossy", "--group-id", "g", "--verbose", "--max-messages", end), consumed)
    return produced, consumed


def wait_for_acknowledgements(path, count):
    for _ in range(SECONDS * 20):
        if path.read_bytes().count(b"producer_send_success") >= count:
            return
        Event().wait(0.05)
    raise TimeoutError(path.read_text(encoding="utf-8"))


def main():
    assert shutil.which("kcat"), "kcat is not on the path"
    with KafkaCluster(VERSION, SETTINGS) as cluster:
        record_orders(cluster, RECORDED)
        record_payments(cluster, RECORDED)
        for path in record_lost_leader(cluster, cluster.folder):
            (RECORDED / f"{path.name}.gz").write_bytes(gzip.compress(path.read_bytes(), mtime=0))


if __name__ == "__main__":
    main()
