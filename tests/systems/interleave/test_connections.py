"""Long writes, full buffers, early clients and own tasks. The programs that pass also run on a real loop."""

import asyncio
from contextlib import asynccontextmanager, suppress

import pytest

LARGE = 12_000_000
PORT = 7001


@asynccontextmanager
async def connection():
    accepted = asyncio.Queue()
    server = await asyncio.start_server(lambda *ends: accepted.put_nowait(ends), "127.0.0.1", 0)
    client = await asyncio.open_connection(*server.sockets[0].getsockname())
    other = await accepted.get()
    yield client, other
    for _, writer in (client, other):
        if not writer.is_closing():
            writer.transport.abort()
    server.close()


async def one_read_gets_a_part_and_a_close_sends_the_rest():
    data = bytes(range(251)) * (LARGE // 251)
    async with connection() as ((reader, _), (_, writer)):
        writer.write(data)
        assert writer.transport.get_write_buffer_size() > 0
        writer.close()
        first = await reader.read(LARGE)
        assert len(first) <= 1 << 19
        assert first + await reader.read() == data
        await writer.wait_closed()


async def two_writers_wait_until_they_read():
    async with connection() as ends:
        for _, writer in ends:
            writer.write(bytes(LARGE))
        draining = [asyncio.create_task(writer.drain()) for _, writer in ends]
        done, _ = await asyncio.wait(draining, timeout=0.2)
        assert not done
        await asyncio.gather(*draining, *(reader.readexactly(LARGE) for reader, _ in ends))


async def a_waiting_writer_learns_that_its_peer_is_gone():
    async with connection() as ((_, writer), (_, peer)):
        writer.write(bytes(LARGE))
        await asyncio.sleep(0.05)
        peer.close()

        async def go_on():
            while True:
                await writer.drain()
                writer.write(bytes(1 << 20))

        with pytest.raises(ConnectionError):
            await go_on()


async def an_abort_drops_what_was_not_sent():
    async with connection() as ((reader, _), (_, writer)):
        writer.write(bytes(LARGE))
        writer.transport.abort()
        with suppress(ConnectionError):
            assert len(await reader.read()) < LARGE


class OwnTask(asyncio.Task):
    """A subclass that exists before any run."""


async def tasks_without_create_task():
    tasks = [kind(asyncio.sleep(0.01, 1)) for kind in (asyncio.Task, OwnTask)]

    async def work():
        await asyncio.sleep(0.01)

    tasks += [kind(work()) for kind in (asyncio.Task, OwnTask)]
    assert all(isinstance(task, asyncio.Task) for task in (*tasks, asyncio.current_task()))
    assert await asyncio.gather(*tasks) == [1, 1, None, None]


PROGRAMS = [
    one_read_gets_a_part_and_a_close_sends_the_rest,
    two_writers_wait_until_they_read,
    a_waiting_writer_learns_that_its_peer_is_gone,
    an_abort_drops_what_was_not_sent,
    tasks_without_create_task,
]


@pytest.mark.parametrize("program", PROGRAMS)
def test_on_a_real_loop(program):
    asyncio.run(program())


@pytest.mark.interleave(seeds=3)
@pytest.mark.parametrize("program", PROGRAMS)
async def test_in_virtual_time(program):
    await program()


@pytest.mark.interleave(seeds=3)
@pytest.mark.parametrize("program", PROGRAMS)
@pytest.mark.usefixtures("nodes")
async def test_with_nodes(program):
    await program()


@pytest.mark.interleave(seeds=3)
@pytest.mark.parametrize("is_awaited", [True, False])
async def test_a_client_that_comes_before_its_server_is_refused(is_awaited):
    async def serve():
        await asyncio.sleep(5)
        return await asyncio.start_server(lambda _reader, writer: writer.close(), "127.0.0.1", PORT)

    starting = asyncio.create_task(serve())
    with pytest.raises(ConnectionRefusedError):
        await asyncio.open_connection("127.0.0.1", PORT)
    if is_awaited:
        await starting
        _, writer = await asyncio.open_connection("127.0.0.1", PORT)
        writer.close()
