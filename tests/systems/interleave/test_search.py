"""Wrong code fails with a story that repeats, and what leaves the simulation gets no verdict."""

import re
import shlex

import pytest

import logproof.systems.interleave.search
import logproof.systems.serve.kafka_cluster  # noqa: F401 - pytester unloads what is loaded during its runs
from logproof.systems.event_loop import stalls, world
from tests.tree import ROOT

pytest_plugins = ["pytester"]

OPTIONS = "-p", "no:asyncio", "-p", "no:benchmark", "--tb=short"
CACHE = """
import asyncio
import pytest


class Cache:
    stored, cached = 0, None

    async def get(self):
        if self.cached is None:
            value = self.stored
            await asyncio.sleep(0.001)
            self.cached = value
        return self.cached

    async def put(self, value):
        await asyncio.sleep(0.001)
        self.stored, self.cached = value, None


class Value:
    value = 0

    def get(self):
        return self.value

    def put(self, value):
        self.value = value


@pytest.fixture
async def cache():
    yield Cache()


@pytest.mark.interleave
async def test_cache(history, cache):
    async def use(name, *arguments):
        with history.call(name, *arguments) as call:
            call.ok(await getattr(cache, name)(*arguments))

    await asyncio.gather(use("get"), use("put", 1))
    await use("get")
    history.assert_linearizable(Value)
"""
ONE_LINE = """
import asyncio, itertools, socket, subprocess, threading
import pytest
numbers = itertools.count(1)
@pytest.mark.interleave(seeds=3)
async def test_it():
    {}
"""
PRODUCER = """
import asyncio, pytest
from aiokafka import AIOKafkaProducer

@pytest.mark.interleave(delay=0.02)
async def test_acks(kafka_cluster):
    kafka_cluster.create_topic("orders", partitions=1)
    async with AIOKafkaProducer(bootstrap_servers=kafka_cluster.bootstrap_servers, acks=1) as producer:
        await producer.send_and_wait("orders", b"1")
        delivery = await producer.send("orders", b"2")
        await asyncio.sleep(0.015)
        kafka_cluster.isolate_broker(kafka_cluster.leader("orders"))
        await delivery
    assert len(kafka_cluster.read("orders")) == 2
"""


def command_in(result):
    words = shlex.split(next(line for line in result.outlines if "Again: " in line))
    return words[words.index("pytest") + 1 :]


def test_a_racy_cache_fails_with_its_lines_and_repeats(pytester):
    pytester.makepyfile(test_cache=CACHE)
    result = pytester.runpytest(*OPTIONS)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*Not linearizable as Value*", "*0.0000 s  Task-1 waits at test_cache.py:11: await*"])
    again = pytester.runpytest(*OPTIONS, *command_in(result))
    again.stdout.fnmatch_lines(["*The saved run fails, exactly as before*"])


def test_a_loss_on_the_simulated_cluster_repeats_in_another_process(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONHASHSEED", "0")
    pytester.makepyfile(test_acks=PRODUCER)
    result = pytester.runpytest_subprocess(*OPTIONS)
    result.stdout.fnmatch_lines(
        ["*assert 1 == 2*", "*the cluster is called at test_acks.py:11: kafka_cluster.isolate_broker*"]
    )
    again = pytester.runpytest_subprocess(*OPTIONS, *command_in(result))
    again.stdout.fnmatch_lines(["*The saved run fails, exactly as before*"])


@pytest.mark.parametrize(
    ("plugin", "mode", "marker"),
    [("pytest_asyncio", "auto", "asyncio"), ("pytest_asyncio", "strict", "asyncio"), ("anyio", "strict", "anyio")],
)
def test_it_works_beside_other_plugins(pytester, plugin, mode, marker):
    pytest.importorskip(plugin)
    other = f"pytestmark = pytest.mark.{marker}\nasync def test_other():\n    await asyncio.to_thread(print)\n"
    pytester.makepyfile(test_cache=CACHE + other)
    result = pytester.runpytest_subprocess("-o", f"asyncio_mode={mode}", "-k", "not trio")
    result.assert_outcomes(failed=1, passed=1)
    result.stdout.fnmatch_lines(["*Not linearizable as Value*"])


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("async def f(): assert 0\n    asyncio.create_task(f()); await asyncio.sleep(1)", "Error at test_it.py:6"),
        (
            "def f(): assert 0\n    asyncio.get_running_loop().call_soon(f); await asyncio.sleep(1)",
            "Error at test_it.py:6",
        ),
        (
            "async def f(): pytest.fail()\n    asyncio.create_task(f()); await asyncio.sleep(1)",
            "Failed at test_it.py:6",
        ),
        ("await asyncio.Event().wait()", "deadlock: * the test waits at test_it.py:6"),
        ("with socket.socket(socket.AF_UNIX) as it: it.connect('none')", "no verdict: * real socket, at test_it.py:6"),
        ("await asyncio.open_connection('localhost', 1)", "no verdict: * reach localhost:1, at test_it.py:6"),
        ("(await asyncio.start_server(print, port=0)).sockets[0].dup()", "no verdict: * dup(), which a simulated"),
        ("subprocess.run('true')", "no verdict: * starts a process, at test_it.py:6*plain `logproof app"),
        (
            "import anyio; await anyio.run_process('true')",
            "no verdict: *test_it.py:6* (in the package anyio, at anyio/",
        ),
        ("try: subprocess.run('true')\n    except BaseException: pass", "no verdict: * a process, at test_it.py:6"),
        ("import confluent_kafka; confluent_kafka.Producer({})", "no verdict: * librdkafka*at test_it.py:6"),
        ("await asyncio.sleep(next(numbers))", "no verdict: with seed 0, two runs * step 2 was first"),
        ("while True: await asyncio.sleep(0)", "no verdict: it has not ended after * waits at test_it.py:6"),
        ("while True: id(0)", "no verdict: it has not yielded * at test_it.py:6"),
    ],
)
def test_what_cannot_pass_is_shown_with_its_line(pytester, monkeypatch, line, message):
    monkeypatch.setattr(world, "TURNS_MAX", 1000)
    if "yielded" in message:
        monkeypatch.setattr(stalls, "STALL_SECONDS", 1)
    pytester.makepyfile(test_it=ONE_LINE.format(line))
    result = pytester.runpytest(*OPTIONS)
    result.assert_outcomes(failed=1)
    pytest.LineMatcher([" ".join(result.outlines)]).fnmatch_lines([f"*{message}*"])


def test_no_verdict_names_the_seed_that_repeats_it(pytester):
    pytester.makepyfile(test_it=ONE_LINE.format("import random; random.randrange(8) == 3 and subprocess.run('true')"))
    result = pytester.runpytest(*OPTIONS, "--interleave-seeds=100")
    option = re.search(r"--interleave-seed=[1-9]\d*", result.stdout.str())
    assert option is not None
    pytester.runpytest(*OPTIONS, option[0]).stdout.fnmatch_lines(["*no verdict: * starts a process*"])


def test_no_seed_is_no_pass(pytester):
    pytester.makepyfile(test_it=ONE_LINE.format("pass"))
    pytester.runpytest(*OPTIONS, "--interleave-seeds=0").stdout.fnmatch_lines(["*must be 1 or more seeds*"])


@pytest.mark.parametrize(("page", "outcomes"), [("virtual-time.md", {"failed": 1}), ("histories.md", {"passed": 2})])
def test_the_examples_of_the_manual_do_what_it_says(pytester, page, outcomes):
    examples = re.findall(r"```python\n(.*?)```", (ROOT / "docs/guides" / page).read_text(), re.DOTALL)
    pytester.makepyfile(test_page="\n".join(examples))
    result = pytester.runpytest_subprocess(*OPTIONS)
    result.assert_outcomes(**outcomes)
    result.stdout.no_fnmatch_line("*no verdict*")


BETWEEN_TURNS = """
import asyncio, logging, pytest

@pytest.mark.interleave
async def test_it():
    logging.warning("a run begins")
    print("a run prints")
    accounts = {"a": 1, "b": 0}
    async def transfer():
        await asyncio.sleep(0.001)
        for _ in range(3):
            await asyncio.sleep(0)
        accounts["a"] -= 1
        await asyncio.sleep(0)
        accounts["b"] += 1
    async def audit():
        await asyncio.sleep(0.003)
        assert sum(accounts.values()) == 1, "money is missing"
    await asyncio.gather(transfer(), audit())
"""
READS = """
import asyncio, random, pytest

@pytest.mark.interleave(seeds=30)
async def test_it(history):
    with history.call("write", "x", 1):
        await asyncio.sleep(random.random())
    with history.call("read", "x") as call:
        call.ok(1) if random.random() < {} else call.unknown()
    history.assert_linearizable("register")
"""


def test_a_timer_strikes_between_two_turns_and_only_the_failing_run_has_output(pytester):
    pytester.makepyfile(test_it=BETWEEN_TURNS)
    result = pytester.runpytest(*OPTIONS)
    result.stdout.fnmatch_lines(["*money is missing*"])
    assert sum(line.startswith("WARNING") for line in result.outlines) == 1
    assert result.outlines.count("a run prints") == 1


@pytest.mark.parametrize(("share_of_reads", "outcome"), [(0.8, "passed"), (0.2, "failed")])
def test_seeds_that_examine_nothing_are_skipped_unless_most_do(pytester, share_of_reads, outcome):
    pytester.makepyfile(test_it=READS.format(share_of_reads))
    pytester.runpytest(*OPTIONS).assert_outcomes(**{outcome: 1})


def test_a_story_has_the_line_of_a_library_and_one_name_for_a_task(pytester):
    pytester.makepyfile(test_it=CACHE.replace("asyncio.sleep", "anyio.sleep").replace("asyncio\n", "asyncio, anyio\n"))
    result = pytester.runpytest(*OPTIONS)
    result.stdout.fnmatch_lines(["*Task-1: invoke get*", "*Task-1 waits at test_it.py:11: *  -> anyio/*"])


def test_a_seed_with_a_failed_task_is_not_skipped_as_idle(pytester):
    pytester.makepyfile("""
import asyncio, random, pytest

@pytest.mark.interleave(seeds=20)
async def test_it(history):
    async def reader():
        await asyncio.sleep(0.001)
        assert random.random() < 0.8, "the reader is broken"
        with history.call("read") as call:
            call.ok(1)

    with history.call("write", 1) as call:
        call.ok()
    task = asyncio.create_task(reader())
    await asyncio.sleep(1)
    history.assert_linearizable("register")
""")
    result = pytester.runpytest_inprocess(*OPTIONS)
    result.assert_outcomes(failed=1)
    assert "the reader is broken" in result.stdout.str()


NEVER_STRIKES = """
import asyncio, pytest
from logproof.simulator import At, Kill, Pause

@pytest.mark.interleave(seeds=3)
async def test_ends_early(nodes):
    nodes.start("node", lambda _node: asyncio.sleep(9))
    nodes.inject(Pause(0, 10, when=At(100)), Pause(0, 10, when=At(5000)), Kill(0, 10, when=At(5000)))
    await asyncio.sleep(1)
"""


def test_a_fault_of_nodes_that_never_strikes_prevents_a_verdict(pytester):
    pytester.makepyfile(NEVER_STRIKES)
    result = pytester.runpytest(*OPTIONS)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*no verdict: this never struck in 3 seeds:", "*fault 2 of *", "*must_strike=False*"])


DRAWN = """
import asyncio
import pytest
from hypothesis import given, settings, strategies as st

@pytest.mark.interleave(seeds=3)
@settings(max_examples=20, database=None, derandomize=True)
@given(st.lists(st.integers(0, 9), min_size=1))
async def test_right(tmp_path, items):
    assert not list(tmp_path.iterdir())
    (tmp_path / "file").touch()
    await asyncio.sleep(3600 + items.pop())

class TestCounter:
    @pytest.mark.interleave(seeds=3)
    @settings(database=None, derandomize=True)
    @given(workers=st.integers(1, 9))
    async def test_wrong(self, workers):
        counter = [0]
        async def add():
            value = counter[0]
            await asyncio.sleep(0.001)
            counter[0] = value + 1
        await asyncio.gather(*(add() for _ in range(workers)))
        assert counter == [workers]

@pytest.mark.interleave(seeds=3)
@given(st.data())
async def test_data(data):
    pass
"""


def test_each_example_of_hypothesis_runs_under_all_seeds(pytester):
    pytester.makepyfile(DRAWN)
    result = pytester.runpytest_subprocess(*OPTIONS)
    result.assert_outcomes(passed=1, failed=2)
    result.stdout.fnmatch_lines(["*Its simplest run:*", "*workers=2*", "*data() would draw other values*"])
