"""Background threads run one at a time. Right programs pass every seed, and races between threads are found."""

import asyncio
import http.server
import itertools
import queue
import sqlite3
import sys
import threading
import time  # noqa: TID251 - the virtual clock is under test
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from logproof.systems.event_loop import stalls

pytest_plugins = ["pytester"]

OPTIONS = "-p", "no:asyncio", "-p", "no:benchmark", "--tb=short"
GLOBAL_LOCK = threading.Lock()
LOCKS_OF_BEFORE = [threading.Lock(), threading.RLock()]
GLOBAL_POOL = ThreadPoolExecutor(2)
few_seeds = pytest.mark.interleave(seeds=10)


@pytest.mark.parametrize("kind", ["new", "global", "plain of before", "reentrant of before"])
@few_seeds
async def test_a_lock_protects_an_update(kind):
    locks = {"new": threading.RLock(), "global": GLOBAL_LOCK}
    lock = locks.get(kind) or LOCKS_OF_BEFORE["reentrant" in kind]
    counter = {"value": 0}

    def add():
        for _ in range(3):
            with lock:
                value = counter["value"]
                counter["value"] = value + 1

    await asyncio.gather(asyncio.to_thread(add), asyncio.to_thread(add))
    assert counter["value"] == 6


@pytest.mark.parametrize("kind", ["Queue", "SimpleQueue"])
@few_seeds
async def test_a_worker_thread_serves_a_queue(kind):
    jobs = getattr(queue, kind)()
    loop = asyncio.get_running_loop()

    def work():
        while (future := jobs.get()) is not None:
            time.sleep(60)
            loop.call_soon_threadsafe(future.set_result, time.monotonic())

    worker = threading.Thread(target=work)
    worker.start()
    futures = [loop.create_future() for _ in range(2)]
    for job in (*futures, None):
        jobs.put(job)
    first, second = await asyncio.gather(*futures)
    worker.join()
    assert 60 <= first < 61
    assert 120 <= second < 121
    assert not worker.is_alive()


@few_seeds
async def test_timeouts_take_virtual_time():
    fired = threading.Event()
    threading.Timer(300, fired.set).start()
    assert not fired.wait(100)
    with pytest.raises(queue.Empty):
        queue.Queue().get(timeout=100)
    assert fired.wait(101)
    assert 300 <= time.monotonic() < 301


@few_seeds
async def test_leaving_a_pool_waits_for_its_jobs():
    done = []
    with ThreadPoolExecutor(initializer=done.append, initargs=(0,)) as pool:
        asyncio.get_running_loop().run_in_executor(pool, done.append, 1)
    assert done == [0, 1]
    with pytest.raises(RuntimeError, match="after shutdown"):
        pool.submit(print)
    assert GLOBAL_POOL.submit(abs, -1).result() == 1


@few_seeds
async def test_a_server_in_a_thread_opens_no_port_and_no_thread_outlives_its_run():
    assert not any(thread.name == "metrics" for thread in threading.enumerate())
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 9), http.server.BaseHTTPRequestHandler)
    threading.Thread(target=server.serve_forever, name="metrics").start()
    await asyncio.sleep(3600)
    assert server.socket.fileno() == -1


@few_seeds
async def test_sqlite_waits_for_a_lock_in_virtual_time(tmp_path):
    def write(seconds):
        with closing(sqlite3.connect(tmp_path / "db")) as other:
            other.execute(f"pragma busy_timeout = {1000 * seconds}")
            with other:
                other.execute("insert into t values (2)")

    with closing(sqlite3.connect(tmp_path / "db")) as database:
        database.executescript("pragma synchronous = off; create table t (x)")
        database.execute("insert into t values (1)")
        with pytest.raises(sqlite3.OperationalError, match="locked"):
            await asyncio.to_thread(write, 20)
        assert time.monotonic() >= 20
        writing = asyncio.create_task(asyncio.to_thread(write, 60))
        await asyncio.sleep(30)
        database.commit()
        await writing
        assert database.execute("select x from t").fetchall() == [(1,), (2,)]


@pytest.mark.parametrize("journal", ["delete", "wal"])
@pytest.mark.interleave(seeds=2)
async def test_sqlite_does_not_wait_to_write_in_a_transaction_that_has_read(tmp_path, journal):
    with closing(sqlite3.connect(tmp_path / "db")) as writer, closing(sqlite3.connect(tmp_path / "db")) as reader:
        writer.executescript(f"pragma synchronous = off; pragma journal_mode = {journal}; create table t (x)")
        reader.execute("begin")
        reader.execute("select * from t").fetchall()
        writer.execute("insert into t values (1)")
        with pytest.raises(sqlite3.OperationalError, match="locked"):
            reader.execute("insert into t values (2)")
        assert time.monotonic() == 0


@pytest.mark.interleave(seeds=2)
async def test_sqlite_waits_for_a_reader_to_commit_although_it_has_an_open_query(tmp_path):
    writer, reader = (sqlite3.connect(tmp_path / "db", timeout=3, isolation_level=None) for _ in range(2))
    with closing(writer), closing(reader):
        writer.executescript("pragma synchronous = off; create table t (x); insert into t values (1), (2)")
        queries = [connection.execute("select * from t") for connection in (writer, reader)]
        with pytest.raises(sqlite3.OperationalError, match="locked"):
            writer.execute("insert into t values (3)")
        assert time.monotonic() >= 3
        assert queries[0].fetchall() == [(1,), (2,)]


LOST_UPDATE = """
import asyncio, pytest

@pytest.mark.interleave
async def test_it():
    counter = [0]
    def add():
        value = counter[0]
        counter[0] = value + 1
    await asyncio.gather(asyncio.to_thread(add), asyncio.to_thread(add))
    assert counter == [2]
"""
OPPOSITE_ORDER = """
import asyncio, pytest, threading

@pytest.mark.interleave
async def test_it():
    def take(first, second):
        with first:
            with second:
                pass
    one, other = threading.Lock(), threading.Lock()
    await asyncio.gather(asyncio.to_thread(take, one, other), asyncio.to_thread(take, other, one))
"""
ASSERTS = """
import asyncio, pytest, threading

@pytest.mark.interleave(seeds=1)
async def test_it():
    def check():
        assert False, "in a thread"
    threading.Thread(target=check).start()
    await asyncio.sleep(1)
"""


@pytest.mark.parametrize(
    ("program", "line"),
    [
        (LOST_UPDATE, "*Thread-? waits at test_it.py:8: counter*"),
        (OPPOSITE_ORDER, "*Thread-? waits at test_it.py:7: with second:"),
        (ASSERTS, "*in a thread*"),
    ],
    ids=["lost update", "deadlock", "assertion"],
)
def test_wrong_threads_fail_with_their_lines(pytester, program, line):
    pytester.makepyfile(test_it=program)
    result = pytester.runpytest(*OPTIONS)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines([line])
    result.stdout.no_fnmatch_line("*no verdict*")


def test_a_lost_update_is_found_while_a_tool_for_coverage_traces_the_threads(pytester):
    lines = set()

    def trace(frame, _event, _argument):
        sys.settrace(trace)  # as coverage.py does
        lines.add((frame.f_code.co_name, frame.f_lineno))
        return trace if frame.f_code.co_name == "add" else None

    pytester.makepyfile(test_it=LOST_UPDATE)
    before = threading.gettrace()
    threading.settrace(trace)
    try:
        result = pytester.runpytest(*OPTIONS)
    finally:
        threading.settrace(before)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*assert [[]1[]] == [[]2[]]*"])
    assert lines >= {("add", 7), ("add", 8)}


EARLY_LOCKS = """
import asyncio, pytest, threading

class Bank:
    locks = (threading.{kind}(), threading.{kind}())

def nested(first, second):
    with first:
        with second:
            pass

def by_hand(first, second):
    first.acquire()
    second.acquire()
    second.release()
    first.release()

@pytest.mark.parametrize("take", [nested, by_hand])
@pytest.mark.parametrize("step", [1, -1], ids=["same", "opposite"])
@pytest.mark.interleave(seeds=100, delay=0)
async def test_it(take, step):
    await asyncio.gather(asyncio.to_thread(take, *Bank.locks), asyncio.to_thread(take, *Bank.locks[::step]))
"""


@pytest.mark.parametrize("kind", ["Lock", "RLock", "Condition"])
def test_locks_that_were_made_at_import_deadlock_only_in_opposite_orders(pytester, kind):
    pytester.makepyfile(test_it=EARLY_LOCKS.format(kind=kind))
    result = pytester.runpytest(*OPTIONS)
    result.assert_outcomes(passed=2, failed=2)
    result.stdout.fnmatch_lines(["*opposite-nested*", "*deadlock*", "*opposite-by_hand*", "*deadlock*"])
    result.stdout.no_fnmatch_line("*no verdict*")


EARLY_CONDITION = threading.Condition()


@pytest.mark.interleave(seeds=30)
async def test_a_condition_that_was_made_at_import_wakes_its_waiter():
    items = []

    def consume():
        with EARLY_CONDITION:
            return EARLY_CONDITION.wait_for(lambda: len(items))

    def produce():
        with EARLY_CONDITION:
            EARLY_CONDITION.notify()
            time.sleep(1)
            items.append(1)

    assert await asyncio.gather(asyncio.to_thread(consume), asyncio.to_thread(produce)) == [1, None]


POLLING = """
import asyncio, contextlib, pytest, queue, time

def poll():
    while True:
        with contextlib.suppress(queue.Empty):
            {line}

@pytest.mark.interleave
async def test_it():
    await asyncio.wait_for(asyncio.to_thread(poll), {timeout})
"""


@pytest.mark.parametrize(("line", "timeout"), [("queue.Queue().get(timeout=0.001)", None), ("time.sleep(0)", 3600)])
def test_a_thread_that_polls_for_ever_is_stopped_at_the_limit(pytester, monkeypatch, line, timeout):
    monkeypatch.setattr(stalls, "STALL_SECONDS", 1)
    pytester.makepyfile(test_it=POLLING.format(line=line, timeout=timeout))
    result = pytester.runpytest(*OPTIONS)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*no verdict: its threads have polled*", "*Thread-1 waits at test_it.py*"])


CTRL_C = """
import asyncio, os, pytest, select, signal, time

signal.signal(signal.SIGINT, signal.default_int_handler)

def job(number):
    try:
        time.sleep({seconds})
    finally:
        if number == 0:
            os.kill(os.getpid(), signal.SIGINT)
            select.select([], [], [], 0.1)

@pytest.mark.interleave(seeds=1)
async def test_it():
    for number in range(3):
        asyncio.get_running_loop().run_in_executor(None, job, number)
    await asyncio.sleep(10)
"""


@pytest.mark.parametrize("seconds", [1, 600], ids=["during the run", "while threads are ended"])
def test_pytest_ends_after_ctrl_c(pytester, seconds):
    pytester.makepyfile(test_it=CTRL_C.format(seconds=seconds))
    assert pytester.runpytest_subprocess(*OPTIONS, timeout=90).ret == pytest.ExitCode.INTERRUPTED


@pytest.mark.parametrize(("queued_share", "seconds"), [(0, 16), (0.75, 60)], ids=["polling", "on a busy machine"])
def test_only_waiting_for_a_cpu_stretches_the_limit(monkeypatch, queued_share, seconds):
    used = itertools.count(0, 0.25)
    queued = itertools.count(0, queued_share)
    monkeypatch.setattr(time, "process_time", lambda: next(used))
    monkeypatch.setattr(stalls, "seconds_in_run_queue", lambda _: next(queued))
    clock = stalls.StallClock(threading.main_thread())
    assert next(second for second in itertools.count(1) if clock.is_too_long(None)) == seconds
