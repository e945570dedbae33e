"""Each clock shows the virtual time, so that no result depends on the real date."""

import asyncio
import shutil
import sqlite3
import subprocess
import sys
import time  # noqa: TID251
import uuid
from contextlib import closing
from datetime import date, datetime  # noqa: TID251
from pathlib import Path

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

from logproof.systems.event_loop.world import EPOCH_SECONDS

ROOT = Path(__file__).parents[3]
DAY = 86_400
SIMULATED_MODES = (
    "tests/systems/interleave/test_dates.py::test_a_record_has_the_virtual_time",
    "tests/systems/interleave/test_dates.py::test_each_clock_of_python_has_the_virtual_time",
    "tests/systems/applications/simulated/test_search.py::test_a_record_has_the_virtual_time",
    "tests/systems/nodes/test_nodes.py::test_files_keep_what_the_fault_leaves",
    "tests/systems/jvm/test_processes.py::test_a_program_prints_what_it_prints_in_a_real_jvm",
    "tests/systems/jvm/test_applications.py::test_a_right_worker_holds",
    "tests/guarantees/test_offsets.py -k outdated_member",
    "tests/guarantees/test_offsets.py -k outdated_member --kafka 4.4.0",
)


@pytest.mark.interleave(seeds=2)
async def test_a_record_has_the_virtual_time(kafka_cluster):
    await asyncio.sleep(600)
    async with AIOKafkaProducer(bootstrap_servers=kafka_cluster.bootstrap_servers) as producer:
        await producer.send_and_wait("orders", b"a", partition=0)
        await producer.send_and_wait("orders", b"b", partition=0, timestamp_ms=1234)
    servers = kafka_cluster.bootstrap_servers
    async with AIOKafkaConsumer("orders", bootstrap_servers=servers, auto_offset_reset="earliest") as consumer:
        stamped, given = await consumer.getone(), await consumer.getone()
    assert 600 <= stamped.timestamp / 1000 - EPOCH_SECONDS < 610
    assert given.timestamp == 1234


def kept_clock(today=date.today):
    return today()


@pytest.mark.interleave(seeds=2)
async def test_each_clock_of_python_has_the_virtual_time():
    assert uuid.uuid7().time == 1000 * EPOCH_SECONDS
    await asyncio.sleep(40 * DAY)
    now = datetime.fromtimestamp(time.time())  # noqa: DTZ006
    assert date.today() == kept_clock() == now.date()  # noqa: DTZ011
    assert time.ctime() == time.asctime() == now.ctime()
    assert time.clock_gettime(time.CLOCK_REALTIME) == time.time()
    assert time.clock_gettime_ns(time.CLOCK_MONOTONIC) == time.monotonic_ns()
    assert uuid.uuid7().time // 1000 == EPOCH_SECONDS + 40 * DAY


@pytest.mark.interleave(seeds=1)
@pytest.mark.parametrize(
    ("expression", "value"),
    [
        ("current_timestamp", "2027-02-24 08:00:00"),
        ("current_date", "2027-02-24"),
        ("datetime('NOW', '+1 day')", "2027-02-25 08:00:00"),
        ("strftime('%Y %j')", "2027 055"),
        ("unixepoch()", EPOCH_SECONDS + 40 * DAY),
        ("date('2001-02-03', '+1 day')", "2001-02-04"),
        ("date(null)", None),
    ],
)
async def test_sqlite_has_the_virtual_time(expression, value):
    await asyncio.sleep(40 * DAY)
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute(f"create table leases (holder, since default ({expression}))")
        database.execute("create index by_day on leases (date(since))")
        database.execute("insert into leases (holder) values ('a')")
        assert database.execute("select since from leases").fetchall() == [(value,)]


@pytest.mark.real
@pytest.mark.skipif(shutil.which("faketime") is None, reason="it needs faketime")
@pytest.mark.parametrize("test", SIMULATED_MODES)
def test_a_simulation_passes_when_the_real_clock_is_ten_years_ahead(test):
    command = ["faketime", "+10 years", sys.executable, "-m", "pytest", "-n0", "-m", "", *test.split()]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)  # noqa: S603
    assert (result.returncode, " passed" in result.stdout) == (0, True), result.stdout
