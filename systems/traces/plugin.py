"""The fixture `trace`.

Every run of pytest loads this module, so it imports no engine until a test needs one.
"""

from __future__ import annotations

from collections.abc import Generator

import pytest

from logproof.checkers.host.begun import begin
from logproof.testing import notes, plugin_names
from logproof.testing.pytest_plugin import kept_file
lazy from logproof.systems.traces.recorded_trace import RecordedTrace

__dir__ = plugin_names.without_lazy_names(globals())


TRACE = pytest.StashKey["RecordedTrace"]()


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """Note what the trace of a test that has passed did not show."""
    __tracebackhide__ = True
    yield
    if TRACE in item.stash:
        for sentence in item.stash[TRACE]._notes.sentences():
            notes.note(sentence)


@pytest.fixture
def trace(request: pytest.FixtureRequest) -> RecordedTrace:
    """Record the steps of your implementation, and check them against specs.

    trace.step("append", replica=0, record="a")
    trace.assert_follows("isr_contract")

    A test fails if it records a trace and neither checks nor saves it. Steps after its last check are checked too.
    """
    __tracebackhide__ = True
    recorded = RecordedTrace(kept_file(request, ".trace.jsonl"))
    request.node.stash[TRACE] = recorded
    begin(recorded._judge)
    return recorded
