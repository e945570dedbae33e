"""How fast the files of tools are checked: `pytest -m deep -o addopts= -s tests/benchmarks/test_tool_output.py`.

The files of a verifiable producer and consumer have half of the records each, and the leader has lost a few. A process
of its own runs `logproof check` on them. Another one decodes them with msgspec into dicts, in blocks of lines, which is
its fastest way without a schema. Times are CPU times, without the start of Python and the imports.
"""

import json
import subprocess
import sys

import pytest

RECORDS, PARTITIONS, POLL, LOST = 10_000_000, 12, 500, 100
MEASURE = """
import contextlib, io, json, re, sys, time
from pathlib import Path
import msgspec
from logproof.cli import check, main

def decode():
    decoder = msgspec.json.Decoder()
    for name in sys.argv[2:]:
        with open(name, "rb") as file:
            while block := file.read(1 << 18) + file.readline():
                decoder.decode_lines(block)

printed, start = io.StringIO(), time.process_time()
with contextlib.redirect_stdout(printed):
    decode() if sys.argv[1] == "decode" else main.main(["check", "--json", *sys.argv[2:]])
memory = int(re.search(r"VmHWM:\\s*(\\d+) kB", Path("/proc/self/status").read_text())[1]) * 1024
print(json.dumps([time.process_time() - start, memory, json.loads(printed.getvalue() or "null")]))
"""
RECORD = '{"timestamp":%d,"name":"%s","key":null,"value":"%d","topic":"orders","partition":%d,"offset":%d}\n'


def write_files(folder, records):
    """Polls of 500 records go through the partitions in turn, and each is committed."""
    producer, consumer = folder / "producer.jsonl", folder / "consumer.jsonl"
    with producer.open("w") as sent, consumer.open("w") as read:
        for poll in range(records // 2 // POLL):
            time, partition, first = 1_700_000_000_000 + poll, poll % PARTITIONS, poll // PARTITIONS * POLL
            rows = [(poll * POLL + number, partition, first + number) for number in range(POLL)]
            sent.writelines(RECORD % (time, "producer_send_success", *row) for row in rows)
            read.writelines(RECORD % (time, "record_data", *row) for row in rows[LOST if poll == 99 else 0 :])
            place = {"topic": "orders", "partition": partition}
            summary = place | {"count": POLL, "minOffset": first, "maxOffset": first + POLL - 1}
            print(json.dumps({"name": "records_consumed", "count": POLL, "partitions": [summary]}), file=read)
            commit = {"name": "offsets_committed", "offsets": [place | {"offset": first + POLL}], "success": True}
            print(json.dumps(commit), file=read)
    return producer, consumer


def measure(what, files):
    """The least CPU time of three runs, the peak memory in bytes, and the result."""
    command = [sys.executable, "-c", MEASURE, what, *files]
    runs = (subprocess.run(command, check=True, capture_output=True, text=True) for _ in range(3))  # noqa: S603
    return min((json.loads(run.stdout) for run in runs), key=lambda found: found[0])


@pytest.mark.deep
def test_ten_million_records_take_little_longer_than_decoding_them(benchmark, tmp_path):
    tenth, _, _ = measure("check", write_files(tmp_path, RECORDS // 10))
    files = write_files(tmp_path, RECORDS)
    decoding, _, _ = measure("decode", files)
    seconds, memory, found = benchmark.pedantic(lambda: measure("check", files), rounds=1)
    for file in files:
        file.unlink()
    figures = {
        "cpu_seconds": round(seconds, 2),
        "times_decoding": round(seconds / decoding, 2),
        "times_a_tenth": round(seconds / tenth, 2),
        "megabytes": memory // 10**6,
    }
    benchmark.extra_info |= figures
    print(figures)
    assert (RECORDS // 2, LOST) == (found["acknowledged"]["count"], found["acknowledged"]["gone"])
    assert seconds <= 3 * decoding
    assert seconds <= 12 * tenth
    assert memory < 2 * 10**9
