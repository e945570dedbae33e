"""What asyncio promises holds under every seed, and each run begins anew."""

import asyncio
import random  # noqa: TID251
import time  # noqa: TID251
import uuid
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import UTC, datetime  # noqa: TID251
from functools import partial
from time import monotonic  # noqa: TID251

import pytest

pytestmark = pytest.mark.interleave(seeds=20)


async def test_callbacks_tasks_and_waiters_keep_their_order():
    order = []
    lock = asyncio.Lock()

    async def work(number):
        await asyncio.sleep(0)
        async with lock:
            await asyncio.sleep(0.01)
            order.append(number)

    for name in "ab":
        asyncio.get_running_loop().call_soon(order.append, name)
    await asyncio.gather(*map(work, range(4)))
    assert order == ["a", "b", 0, 1, 2, 3]


async def test_timers_keep_the_order_of_their_deadlines_and_are_never_early():
    order = []
    began = monotonic()
    for delay in (0.001, 0.0011, 0.002):
        asyncio.get_running_loop().call_later(delay, order.append, delay)
    await asyncio.wait_for(asyncio.sleep(86_400), 86_401)
    assert order == [0.001, 0.0011, 0.002]
    assert 86_400 <= monotonic() - began < 86_401


async def test_a_task_that_polls_does_not_stop_time():
    sleeper = asyncio.create_task(asyncio.sleep(0.02, "awake"))
    while not sleeper.done():
        await asyncio.sleep(0)
    assert sleeper.result() == "awake"


async def test_an_executor_with_one_worker_keeps_its_order():
    order = []

    def work(number):
        time.sleep(60 - number)
        order.append(number)

    with ThreadPoolExecutor(1) as pool:
        await asyncio.gather(*(asyncio.get_running_loop().run_in_executor(pool, work, number) for number in range(3)))
    assert order == [0, 1, 2]


async def test_a_connection_keeps_the_order_of_its_bytes():
    async def echo(reader, writer):
        writer.write(await reader.read())
        writer.close()

    async with await asyncio.start_server(echo, "127.0.0.1", 0) as server:
        address = server.sockets[0].getsockname()
        reader, writer = await asyncio.open_connection(*address)
        for part in (b"a", b"b", b"c"):
            writer.write(part)
        writer.write_eof()
        assert await reader.read() == b"abc"
        writer.close()
    with pytest.raises(ConnectionRefusedError):
        await asyncio.open_connection(*address)


async def test_clocks_and_chance_follow_the_seed():
    """The first seed runs twice, and would sleep for other times."""
    assert datetime.now(UTC) == datetime(2027, 1, 15, 8, tzinfo=UTC)
    numbers = random.random(), random.Random().random(), random.SystemRandom().random()  # noqa: S311
    for seconds in (*numbers, uuid.uuid4().int % 997, uuid.uuid1().int % 997, time.time() % 1):
        await asyncio.sleep(seconds)
    done, _ = await asyncio.wait([asyncio.create_task(asyncio.sleep(0, number)) for number in range(9)])
    for task in done:
        await asyncio.sleep(task.result())


@pytest.fixture
async def folder(tmp_path):
    await asyncio.sleep(1)
    yield tmp_path
    assert (tmp_path / "used").exists()


async def test_each_run_has_its_own_fixtures(folder, history):
    (folder / "used").touch(exist_ok=False)
    with history.call("read", "x") as call:
        call.ok(None)
    with history.call("write", "x", 1):
        pass
    with history.call("read", "x") as call:
        call.ok(1)
    history.assert_linearizable("register")


async def test_an_idempotent_producer_survives_the_faults_of_the_cluster(kafka_cluster):
    from aiokafka import AIOKafkaProducer  # noqa: PLC0415

    kafka_cluster.create_topic("orders", partitions=1)
    async with AIOKafkaProducer(bootstrap_servers=kafka_cluster.bootstrap_servers, enable_idempotence=True) as producer:
        kafka_cluster.lose_next_response("Produce")
        await producer.send_and_wait("orders", b"1")
        leader = kafka_cluster.leader("orders")
        kafka_cluster.kill_broker(leader)
        await producer.send_and_wait("orders", b"2")
        kafka_cluster.restart_broker(leader)
    assert [record.value for record in kafka_cluster.read("orders")] == [b"1", b"2"]


@dataclass(frozen=True)
class Stamped:
    """It keeps clocks from before the simulation, in all the usual ways."""

    clock: object = time.time
    seconds: float = field(default_factory=time.time)
    local: datetime = field(default_factory=datetime.now)
    utc: datetime = field(default_factory=partial(datetime.now, UTC))

    def readings(self, *, clock=time.time):
        return [clock(), self.clock(), Stamped.clock(), self.seconds, self.local.timestamp(), self.utc.timestamp()]


MADE_EARLIER = Stamped()


async def test_clocks_that_were_kept_earlier_show_the_virtual_time():
    await asyncio.sleep(100)
    assert [*Stamped().readings(), MADE_EARLIER.clock()] == pytest.approx([time.time()] * 7, abs=0.001)
