"""Tasks that die, and faults that miss. `test_end_of_test.py` runs these tests: each `broken` one must fail."""

import asyncio
import threading

import pytest

from logproof.simulator import At, HoldMessage, Kill, Leader

pytestmark = pytest.mark.interleave(seeds=2)


async def idle(_node):
    await asyncio.sleep(100)


async def fail(error):
    raise error


async def start_failing(where):
    if where == "callback":
        asyncio.get_running_loop().call_soon({}.pop, 0)
    elif where == "thread":
        threading.Thread(target={}.pop, args=(0,)).start()
    else:
        task = asyncio.create_task(fail(KeyError() if where == "task" else ConnectionResetError()))
        task.add_done_callback(id)


@pytest.mark.parametrize("where", ["task", "callback", "thread", "replication"])
@pytest.mark.parametrize("whose", ["node", "test"])
async def test_broken_exception(nodes, whose, where):
    if whose == "node":
        nodes.start("node", lambda _node: start_failing(where))
    else:
        await start_failing(where)
    await asyncio.sleep(1)


async def test_broken_exception_without_nodes():
    await start_failing("task")
    await asyncio.sleep(1)


@pytest.mark.interleave(seeds=2, may_raise=LookupError)
async def test_right_exception_that_is_named(nodes):
    nodes.start("node", lambda _node: start_failing("task"))
    await asyncio.sleep(1)


async def test_right_handler_of_a_broken_connection(nodes):
    async def handle(reader, _writer):
        await reader.readexactly(1)

    async def connect(_node):
        await asyncio.sleep(0.1)
        connection = await asyncio.open_connection("127.0.0.1", 7000)
        await idle(connection)

    nodes.start("server", lambda _node: asyncio.start_server(handle, "127.0.0.1", 7000))
    nodes.start("client", connect)
    await asyncio.sleep(1)
    nodes.apply(Kill(1))
    await asyncio.sleep(1)


async def test_right_node_that_is_killed_while_it_gathers(nodes):
    nodes.start("node", lambda node: asyncio.gather(fail(ConnectionRefusedError()), idle(node), return_exceptions=True))
    await asyncio.sleep(1)
    nodes.apply(Kill(0))


@pytest.mark.parametrize("must_strike", [True, False], ids=["broken", "right"])
@pytest.mark.parametrize("miss", ["late", "usual", "no_leader", "no_message"])
async def test_fault_that_never_strikes(nodes, miss, must_strike):
    nodes.start("node", idle)
    nodes.apply(Kill(0, 10))
    if miss == "late":
        nodes.inject(Kill(0, when=At(5000)), must_strike=must_strike)
    elif miss == "usual":
        nodes.inject(must_strike=must_strike)
        nodes.heal()
    else:
        nodes.apply(Kill(Leader()) if miss == "no_leader" else HoldMessage(0), must_strike=must_strike)
    await asyncio.sleep(1)


@pytest.mark.parametrize(
    ("loses", "is_named"),
    [
        pytest.param("unflushed", False, id="broken-unflushed"),
        pytest.param("disk", False, id="broken-disk"),
        pytest.param("nothing", False, id="right-nothing"),
        pytest.param("disk", True, id="right-named"),
    ],
)
async def test_file_outside_the_folder(nodes, tmp_path, loses, is_named):
    async def main(_node):
        (tmp_path / "log").write_text("7")

    nodes.start("node", main, outside=[tmp_path] if is_named else [])
    await asyncio.sleep(1)
    nodes.apply(Kill(0, loses=loses))
