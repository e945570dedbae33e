"""What each fault does to the user's nodes, and the fixture `trace` under `interleave`."""

import asyncio
import os
import threading
from contextlib import closing, nullcontext, suppress

import pytest

from logproof import UserError
from logproof.simulator import AnyOf, At, Every, Isolate, JumpClock, Kill, Leader, Network, Pause, SplitNetwork, When

pytestmark = [pytest.mark.interleave(seeds=2), pytest.mark.ignores_notes]


def now():
    return asyncio.get_running_loop().time()


async def echo(node):
    async def handle(reader, writer):
        with suppress(OSError):
            async for line in reader:
                writer.write(line)

    await asyncio.start_server(handle, "127.0.0.1", 7000 + node.number)


def pinging(replies, port=7000):
    """A program that keeps one connection, and notes the time of each reply, and each error."""

    async def main(_node):
        while True:
            try:
                await asyncio.sleep(0.1)
                reader, writer = await asyncio.open_connection("127.0.0.1", port)
                while True:
                    writer.write(b"ping\n")
                    assert await reader.readline() == b"ping\n"
                    replies.append(now())
                    await asyncio.sleep(0.1)
            except OSError as error:
                replies.append(type(error))

    return main


def errors_and_times(replies):
    times = [reply for reply in replies if isinstance(reply, float)]
    return [reply for reply in replies if reply not in times], times


@pytest.mark.parametrize(
    "fault",
    [
        Pause(0, 1000, when=At(500)),
        Isolate(0, 1000, when=At(500)),
        Isolate(1, 1000, only="received", when=At(500)),
        SplitNetwork(("halves",), 1000, when=When(lambda _: now() >= 0.5)),
    ],
    ids=str,
)
async def test_bytes_wait_for_the_end_of_a_fault(nodes, fault):
    replies = []
    nodes.start("server", echo)
    nodes.start("client", pinging(replies))
    nodes.inject(fault)
    await asyncio.sleep(2)
    errors, times = errors_and_times(replies)
    assert (errors, [one for one in times if 0.6 < one < 1.5], times[0] < 0.5, times[-1] > 1.5) == ([], [], True, True)


@pytest.mark.parametrize("loses", ["nothing", "unflushed"])
async def test_peers_of_a_killed_process_get_a_reset_but_a_dead_machine_is_silent(nodes, loses):
    replies = []
    server = nodes.start("server", echo)
    nodes.start("client", pinging(replies))
    await asyncio.sleep(0.5)
    nodes.apply(Kill(0, loses=loses))
    await asyncio.sleep(1)
    errors, _ = errors_and_times(replies)
    assert set(errors) == ({ConnectionResetError, ConnectionRefusedError} if loses == "nothing" else set())
    nodes.heal()
    await asyncio.sleep(1)
    errors, times = errors_and_times(replies)
    assert (ConnectionResetError in errors, times[-1] > 2, server.restarts) == (True, True, 1)


async def test_a_crashed_node_runs_nothing(nodes):
    events = []

    async def work(node):
        life = node.restarts
        try:
            asyncio.get_running_loop().call_later(1, events.append, f"timer {life}")
            await asyncio.sleep(1)
            events.append(f"task {life}")
        finally:
            events.append(f"finally {life}")

    nodes.start("node", lambda node: asyncio.gather(work(node)))
    nodes.inject(Kill(0, 100, when=At(500)))
    await asyncio.sleep(3)
    assert sorted(events) == ["finally 1", "task 1", "timer 1"]


@pytest.mark.parametrize(("loses", "left"), [("nothing", "ab"), ("unflushed", "a"), ("disk", None)])
async def test_files_keep_what_the_fault_leaves(nodes, loses, left):
    found = []

    async def main(node):
        path = node.folder / "log"
        if node.restarts:
            found.append(path.read_text() if path.exists() else None)
            return
        with path.open("w") as file:
            file.write("a")
            file.flush()
            os.fsync(file.fileno())
            file.write("b")
            file.flush()
            file.write("c")
            await asyncio.sleep(10)

    nodes.start("victim", main)
    bystander = nodes.start("bystander", main)
    nodes.inject(Kill(0, 10, loses=loses, when=At(100)))
    await asyncio.sleep(1)
    assert (found, (bystander.folder / "log").read_text()) == ([left], "ab")


async def test_a_lost_message_resets_its_connection(nodes):
    replies = []
    nodes.start("server", echo)
    nodes.start("client", pinging(replies))
    nodes.inject(Network(lost=1))
    await asyncio.sleep(1)
    errors, times = errors_and_times(replies)
    assert (set(errors), times) == ({ConnectionResetError}, [])


async def test_no_fault_strikes_after_healing(nodes):
    node = nodes.start("node", echo)
    nodes.inject(Kill(AnyOf(0), 10, when=Every(100, is_exact=True)))
    await asyncio.sleep(0.55)
    nodes.heal()
    await asyncio.sleep(1)
    assert (node.restarts, node.is_running) == (5, True)


@pytest.mark.parametrize("fault", [JumpClock(0), Kill(Leader("orders")), Network(repeated=0.1), Kill(3)], ids=str)
async def test_a_fault_that_nodes_lack_is_refused(nodes, fault):
    nodes.start("node", echo)
    with pytest.raises(UserError):
        nodes.apply(fault)


@pytest.mark.xfail(raises=ZeroDivisionError, strict=True, reason="the fixture must find the planted bug")
async def test_an_exception_of_a_node_fails_the_test(nodes):
    async def main(node):
        return 1 / node.restarts

    nodes.start("node", main)
    await asyncio.Event().wait()


@pytest.mark.xfail(raises=AssertionError, strict=True, reason="the fixture must find the planted bug")
async def test_a_trace_must_be_checked(trace):
    trace.step("send", record=1)


async def test_each_run_has_a_trace_of_its_own_with_copies_of_the_values(trace):
    partitions = {0}
    trace.step("assign", member="a", generation=1, partitions=partitions)
    partitions.add(1)
    trace.step("assign", state={"generation": 1}, member="b", generation=1, partitions=(1,))
    assert trace.assert_follows("group_contract").specs[0].steps == 2
    trace.step("assign", member="b", generation=1, partitions=range(2))
    with pytest.raises(AssertionError, match=r"(?s)does not allow trace:3.*logproof check \S+ --spec group_contract"):
        trace.assert_follows("group_contract")


@pytest.mark.interleave(seeds=8)
@pytest.mark.parametrize(
    "flushes_first",
    [
        True,
        pytest.param(
            False,
            marks=pytest.mark.xfail(raises=AssertionError, strict=True, reason="the fixture must find the planted bug"),
        ),
    ],
)
async def test_a_crash_can_strike_between_an_acknowledgement_and_its_flush(nodes, flushes_first):
    acknowledged = []

    async def listen(reader, writer):
        with closing(writer), suppress(OSError):
            while data := await reader.read(1):
                acknowledged.append(data)

    async def main(node):
        with open(node.folder / "log", "ab", buffering=0) as file:  # noqa: PTH123 - `open` is looked up first
            assert file.tell() >= len(acknowledged)
            _, writer = await asyncio.open_connection("127.0.0.1", 7000)
            asyncio.current_task().add_done_callback(lambda _: writer.close())
            while True:
                file.write(b"x")
                if flushes_first:
                    os.fsync(file)
                writer.write(b"x")
                os.fsync(file)
                await asyncio.sleep(0.05)

    await asyncio.start_server(listen, "127.0.0.1", 7000)
    nodes.start("broker", main)
    nodes.inject(Kill(0, 50, loses="unflushed", when=Every(300)))
    await asyncio.sleep(1.5)


async def test_nothing_that_a_node_does_while_it_crashes_has_an_effect(nodes, trace):
    unwound = []

    async def main(node):
        assert not (node.folder / "farewell").exists()
        while True:
            await asyncio.sleep(0.02)
            try:
                (node.folder / "log").write_text("x")
            except BaseException:
                unwound.append(node.restarts)
                trace.step("read", record="never sent", offset=0)
                (node.folder / "farewell").write_text("x")
                raise

    node = nodes.start("node", main)
    nodes.inject(Kill(0, 10, when=Every(100)))
    await asyncio.sleep(2)
    nodes.heal()
    assert 0 < len(unwound) <= node.restarts
    nodes.assert_no_exceptions()
    trace.step("send", record="x")
    trace.step("acknowledge", record="x", offset=0)
    trace.assert_follows("log_contract")


@pytest.mark.parametrize("where", ["task", "callback", "thread", "awaited task"])
@pytest.mark.filterwarnings("ignore::pytest.PytestUnhandledThreadExceptionWarning")
async def test_an_exception_counts_unless_somebody_handles_it(nodes, where):
    async def fail():
        raise KeyError

    async def main(_node):
        if where == "callback":
            asyncio.get_running_loop().call_soon({}.pop, 0)
        elif where == "thread":
            threading.Thread(target={}.pop, args=(0,)).start()
        else:
            task = asyncio.create_task(fail())
            with suppress(KeyError):
                await (task if where == "awaited task" else asyncio.sleep(0))

    nodes.start("node", main)
    await asyncio.sleep(1)
    with nullcontext() if where == "awaited task" else pytest.raises(KeyError):
        nodes.assert_no_exceptions()
