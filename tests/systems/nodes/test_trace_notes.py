"""What pytest prints about a test of nodes that passes."""

import subprocess
import sys

TEST = """
import asyncio, pytest

@pytest.mark.interleave(seeds=2, may_raise=KeyError)
async def test_weak(nodes, trace):
    async def main(node):
        asyncio.get_running_loop().call_soon(lambda: {}["lost"])
    nodes.start("broker", main)
    await asyncio.sleep(1)
    trace.step("send", record="x")
    trace.step("acknowledge", record="x", offset=0)
    trace.assert_follows("log_contract")

def test_plain(trace):
    trace.step("assign", member="a", generation=1, partitions=[0])
    trace.step("assign", member="b", generation=2, partitions=[0])
    trace.assert_follows("offsets_contract")
"""


def test_allowed_exceptions_and_gaps_are_printed(tmp_path):
    (tmp_path / "test_it.py").write_text(TEST)
    command = [sys.executable, "-m", "pytest", "-q"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stdout  # noqa: S603
    assert "test_weak: unhandled in broker: KeyError at test_it.py:7" in output
    assert "test_weak: actions that never occurred: read" in output
    assert "test_weak: clauses that were not examined: LOG-1.read" in output
    assert "test_plain: actions that never occurred: commit" in output


THIN = """
import asyncio, hypothesis, logproof, pytest
from logproof.simulator import Every, Kill

class State(logproof.Record):
    size = logproof.Int(0, 1)
@logproof.action()
def stay(s):
    return True
@logproof.action()
def shrink(s):
    return s.size == 1
class Store:
    def stay(self): pass
    def shrink(self): pass
    def state(self): return {"size": 0}
SPEC = logproof.Spec("store", "A store.", State, lambda s: None, (stay, shrink))
TestStore = logproof.state_machine(SPEC, Store).TestCase
TestStore.settings = hypothesis.settings(TestStore.settings, max_examples=3, database=None)

def test_history(history):
    with history.call("write", 1) as call:
        call.unknown()
    with history.call("read") as call:
        call.ok(1)
    history.assert_linearizable()

ALL_KILLS = pytest.mark.interleave(seeds=20)
FEWER_KILLS = pytest.mark.interleave(seeds=20, kill_before_step=False)

@pytest.mark.parametrize("invented", [
    pytest.param(0, marks=ALL_KILLS, id="right"), pytest.param(1, marks=ALL_KILLS, id="wrong"),
    pytest.param(0, marks=FEWER_KILLS, id="right_with_fewer"),
    pytest.param(1, marks=FEWER_KILLS, id="wrong_with_fewer"),
])
async def test_late(nodes, trace, invented):
    async def main(node):
        data = node.folder / "data"
        size = len(data.read_text()) if data.exists() else 0
        trace.step("restart", replica=0, end_offset=size + invented * node.restarts)
        while True:
            await asyncio.sleep(0.1)
            size += 1
            for file in (data, node.folder / "index"):
                with file.open("a") as opened:
                    opened.write("x")
            trace.step("append", replica=0, record=size)
    nodes.inject(Kill(nodes.start("broker", main).number, duration_ms=50, when=Every(500)))
    await asyncio.sleep(3)
    trace.assert_follows("isr_contract")
"""


def test_a_pass_names_what_never_happened(tmp_path):
    (tmp_path / "test_it.py").write_text(THIN)
    command = [sys.executable, "-m", "pytest", "-q", "--tb=line"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout  # noqa: S603
    assert "FAILED test_it.py::TestStore::runTest" in output
    assert "test_history: never happened: a successful write (in 1 call)" in output
    assert "no verdict: a node was killed between a write and its step" in output
    assert all(f"FAILED test_it.py::test_late[{name}]" in output for name in ("right", "wrong", "wrong_with_fewer"))
    assert "4 failed, 2 passed" in output
