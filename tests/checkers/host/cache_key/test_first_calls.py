"""The first use of a function is reported, and the function behaves as if nobody were watching."""

import subprocess
import sys

PROGRAM = """
import inspect, traceback
from logproof.checkers.host.cache_key.first_calls import FirstCalls

def plain(a, b=2, *, c=3): return a + b + c
def numbers(): yield from (1, 2)
def started(): yield 1
def only_read(x, y=1): pass
def unused(): pass
def fails(): raise KeyError
def adder(n):
    def add(x): return x + n
    return add
class Base:
    @property
    def size(self): return 1
class Derived(Base):
    @property
    def size(self): return super().size + 1

add_four, waiting = adder(4), started()
calls, reads = set(), set()
watcher = FirstCalls(lambda code: calls.add(code.co_qualname), lambda code: reads.add(code.co_qualname))
watcher.watch({__file__})
assert (plain(1), plain(1, c=0), list(numbers()), add_four(1), Derived().size) == (6, 3, [1, 2], 5, 2)
assert str(inspect.signature(only_read)) == "(x, y=1)"
try:
    fails()
except KeyError as error:
    assert [frame.name for frame in traceback.extract_tb(error.__traceback__)] == ["<module>", "fails"]
assert {"plain", "numbers", "started", "adder.<locals>.add", "Base.size", "Derived.size", "fails"} <= calls, calls
assert "only_read" in reads and not {"unused", "adder", "only_read"} & calls, (calls, reads)
calls.clear()
plain(1)
assert "plain" not in calls
watcher.watch({__file__})
plain(1)
assert "plain" in calls
"""


def test_each_kind_of_function_is_reported_once_and_keeps_its_behaviour(tmp_path):
    """A watcher can't be removed, so it gets a process of its own."""
    (tmp_path / "program.py").write_text(PROGRAM)
    done = subprocess.run([sys.executable, "program.py"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
