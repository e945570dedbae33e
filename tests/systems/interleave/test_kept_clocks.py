"""The heap is scanned for kept clocks only if there may be a new one."""

import gc
import time  # noqa: TID251 - the clocks are under test
from datetime import datetime  # noqa: TID251
from types import SimpleNamespace

from logproof.systems.event_loop.kept_clocks import replace_kept_clocks
from logproof.systems.event_loop.replacements import replacements


def is_replaced(holder, *fixtures):
    real = id(holder.clock)
    with replacements(), replace_kept_clocks(fixtures):
        return id(holder.clock) != real


def test_a_further_test_scans_nothing(monkeypatch):
    holder = SimpleNamespace(clock=time.time)
    gc.collect()
    assert is_replaced(holder)
    monkeypatch.delattr(gc, "get_referrers")
    assert is_replaced(holder)


def test_a_clock_that_is_stored_or_moved_between_two_tests_is_found():
    first = SimpleNamespace(clock=time.time)
    assert is_replaced(first)
    first.clock = None
    second = SimpleNamespace(clock=time.time)
    assert is_replaced(second)
    third = SimpleNamespace(clock=datetime.now)
    assert is_replaced(third, {"service": third})
