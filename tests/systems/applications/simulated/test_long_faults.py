"""Bugs that show only after minutes, under a backlog, or between two local writes; and right code that takes long."""

import sqlite3
import sys
from contextlib import closing

import pytest

from logproof.systems.applications import records
from logproof.systems.applications.application import Application
from logproof.systems.applications.faults import ADD_PARTITION, LOCAL_WRITE, Point, RequestFault, Script
from logproof.systems.applications.scenario_file import FORMER_NAMES, decode_scenario, encode_scenario
from logproof.systems.applications.search import SearchOptions
from logproof.systems.applications.simulated.search import simulate_application
from tests.command_line import logproof
from tests.systems.applications.simulated.test_search import task_of

FETCH = Point("Fetch", 1)
WRITE = Point("Produce", 1)
WORKER = """
import asyncio, json, os, sqlite3
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.errors import KafkaError

async def main():
    servers = dict(bootstrap_servers=os.environ["KAFKA_BOOTSTRAP_SERVERS"])
    consumer = AIOKafkaConsumer("in", **servers, group_id="g", enable_auto_commit=False, max_poll_interval_ms=10**7)
    async with consumer, AIOKafkaProducer(**servers, acks="all") as producer:
        async def commit(message):
            await consumer.commit({TopicPartition(message.topic, message.partition): message.offset + 1})
BODY
asyncio.run(main())
"""
GIVES_UP = """
        async for message in consumer:
            for attempt in range(9):
                try:
                    await producer.send_and_wait("out", message.value)
                    break
                except KafkaError:
                    await asyncio.sleep(2**attempt)
            await commit(message)
"""
WAITS = """
        async for message in consumer:
            while True:
                try:
                    await producer.send_and_wait("out", message.value)
                    break
                except KafkaError:
                    await asyncio.sleep(400)
            await commit(message)
"""
QUEUES = """
        queue = asyncio.Queue(10)
        async def read():
            async for message in consumer:
                PUT
        reading = asyncio.create_task(read())
        while True:
            message = await queue.get()
            await producer.send_and_wait("out", message.value)
            await commit(message)
"""
INBOX = """
        database = sqlite3.connect(os.environ["LOGPROOF_DIRECTORY"] + "/db", isolation_level=LEVEL)
        database.executescript("pragma synchronous=off; create table if not exists seen (body primary key);"
            "create table if not exists orders (body)")
        async for message in consumer:
            with database:
                if database.execute("insert or ignore into seen values (?)", [message.value]).rowcount:
                    database.execute("insert into orders values (?)", [message.value.decode()])
            await commit(message)
"""
KILL = RequestFault("kill at write", FETCH, until=Point(LOCAL_WRITE, 2))


def orders(directory):
    with closing(sqlite3.connect(directory / "db")) as database:
        has_table = database.execute("select 1 from sqlite_master where name = 'orders'").fetchall()
        return [body for (body,) in database.execute("select body from orders")] if has_table else []


@pytest.mark.parametrize(
    ("body", "fault", "kind"),
    [
        (GIVES_UP, RequestFault("refuse always", WRITE, "INVALID_RECORD", seconds=32), "lost"),
        (WAITS, RequestFault("refuse", WRITE, "INVALID_RECORD"), None),
        (QUEUES.replace("PUT", "queue.full() or queue.put_nowait(message)"), RequestFault("backlog", FETCH), "lost"),
        (QUEUES.replace("PUT", "await queue.put(message)"), RequestFault("backlog", FETCH), None),
        (INBOX.replace("LEVEL", "None"), KILL, "lost"),
        (INBOX.replace("LEVEL", "'DEFERRED'"), KILL, None),
    ],
    ids=["gives up", "waits", "drops", "waits for room", "two commits", "one commit"],
)
def test_a_worker_gets_its_verdict(tmp_path, monkeypatch, body, fault, kind):
    monkeypatch.setattr(records, "BACKLOG_MESSAGES", 60)
    (tmp_path / "worker.py").write_text(WORKER.replace("BODY", body))
    has_database = "database" in body
    application = Application((sys.executable, str(tmp_path / "worker.py")), orders if has_database else None)
    task = task_of(outputs=() if has_database else ("out",))
    search = simulate_application(application, task, SearchOptions(script=Script(((fault,),))), seed=0)
    assert (search.verdict, search.violation and search.violation.kind) == ("violated" if kind else "holds", kind)


@pytest.mark.parametrize(("former", "action"), FORMER_NAMES.items())
def test_the_former_name_of_a_fault_is_read(tmp_path, former, action):
    script = Script(((KILL, RequestFault(action, WRITE, until=Point("Produce", 9) if former == "hold" else None)),))
    data = encode_scenario(task_of(), script)
    assert decode_scenario(data, tmp_path)[1] == script
    assert decode_scenario(data.replace(action.encode(), former.encode()), tmp_path)[1] == script


def test_replay_prints_the_faults_of_a_scenario(tmp_path):
    (tmp_path / "scenario.json").write_bytes(encode_scenario(task_of(), Script(((KILL,),))))
    code, lines = logproof("replay", tmp_path / "scenario.json")
    assert (code, f"  round 1: {KILL}" in lines) == (2, True)


@pytest.mark.parametrize(("reset", "kind"), [("latest", "lost"), ("earliest", None)])
def test_a_worker_that_begins_at_the_latest_offset_skips_a_new_partition(tmp_path, reset, kind):
    worker = WORKER.replace("BODY", WAITS).replace("group_id=", f"auto_offset_reset={reset!r}, group_id=")
    (tmp_path / "worker.py").write_text(worker)
    application = Application((sys.executable, str(tmp_path / "worker.py")))
    _, script = decode_scenario(encode_scenario(task_of(), ADD_PARTITION), tmp_path)
    search = simulate_application(application, task_of(), SearchOptions(script=script), seed=0)
    assert (search.verdict, search.violation and search.violation.kind) == ("violated" if kind else "holds", kind)
    search = simulate_application(application, task_of(), SearchOptions(), seed=0)
    assert search.baseline.takes_new_partition
    assert any("latest offset" in note for note in search.notes) == (reset == "latest")
    application = Application(application.command, has_fixed_partitions=True)
    search = simulate_application(application, task_of(), SearchOptions(), seed=0)
    assert not search.baseline.takes_new_partition
    assert any("--fixed-partitions says" in line for line in search.scope.lines(everything=True))
