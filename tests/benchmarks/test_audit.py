"""The audit of disks beside reading the files with their CRC-32C, and beside Apache Kafka's DumpLogSegments.

    pytest -o addopts= --benchmark-only -s tests/benchmarks/test_audit.py

Each figure is of a whole process, and the files are in the page cache. It needs mvn, and 11 GB of disk.
"""

import shutil
import sys

import google_crc32c
import numpy as np
import pytest

from logproof.model.log.records.batch import Batch, Producer, encode
from logproof.model.log.records.record import Record
from logproof.systems.kafka_install import installed_jars, java
from tests.benchmarks.test_against_peers import build, measure
from tests.systems.audit.disks.brokers import START_MS, write_checkpoint

SEGMENT_BYTES = 1 << 28
TOOLS = "org.apache.kafka:kafka-tools:4.4.0"
READ = """
import sys, google_crc32c
for name in sys.argv[1:]:
    with open(name, "rb", buffering=0) as file:
        crc = 0
        while chunk := file.read(1 << 20):
            crc = google_crc32c.extend(crc, chunk)
"""


def write_log(folder, size, records):
    """One idempotent producer's batches of 100-byte records. The index has an entry for every 4 KiB."""
    folder.mkdir(parents=True)
    values = [Record(k, START_MS, b"key", bytes(100)) for k in range(records)]
    one = np.frombuffer(encode(Batch(0, values, 0, Producer(7, 0, 0))), np.uint8)
    count, base = SEGMENT_BYTES // len(one), 0
    rows = np.tile(one, (count, 1))
    for _ in range(-(-size // SEGMENT_BYTES)):  # rounded up
        offsets = base + records * np.arange(count)
        rows[:, :8], rows[:, 53:57] = big_endian(offsets, 8), big_endian(offsets, 4)
        rows[:, 17:21] = big_endian([google_crc32c.value(row[21:].tobytes()) for row in rows], 4)
        rows.tofile(folder / f"{base:020}.log")
        indexed = np.arange(1, count, -(-4096 // len(one)))  # rounded up
        big_endian(np.stack([(indexed + 1) * records - 1, indexed * len(one)], 1).ravel(), 4).tofile(
            folder / f"{base:020}.index"
        )
        (folder / f"{base:020}.timeindex").touch()
        base += records * count
    write_checkpoint(folder / "leader-epoch-checkpoint", ["0 0"])
    return sorted(folder.glob("*.log"))


def big_endian(numbers, size):
    return np.asarray(numbers).astype(f">u{size}").view(np.uint8).reshape(-1, size)


@pytest.mark.parametrize(("gigabytes", "records"), [(1, 1), (1, 140), (10, 140)])
def test_beside_reading_the_files(benchmark, tmp_path, gigabytes, records):
    folder = tmp_path / "orders-0"
    files = write_log(folder, gigabytes << 30, records)
    audit = [sys.executable, "-m", "logproof.cli.program", "audit", folder]
    try:
        measure(audit, "", tmp_path)
        runs = {
            "audit": benchmark.pedantic(measure, (audit, "", tmp_path), rounds=1),
            "read and CRC": measure([sys.executable, "-c", READ, *files], "", tmp_path),
        }
        if gigabytes == 1:
            build(tmp_path, "mvn", "-q", "dependency:copy", f"-Dartifact={TOOLS}", "-DoutputDirectory=.")
            dump = [java(), "-cp", f"{installed_jars('4.4.0')}/*:./*", "org.apache.kafka.tools.DumpLogSegments"]
            runs["DumpLogSegments"] = measure([*dump, "--files", ",".join(map(str, files))], "", tmp_path)
    finally:
        shutil.rmtree(tmp_path)
    for name, run in runs.items():
        ratios = f"{runs['audit'].wall / run.wall:.2f} times its time, {runs['audit'].cpu / run.cpu:.2f} times its CPU"
        print(f"\n{gigabytes} GiB, {records} records a batch, {name}: {run}; the audit takes {ratios}")
