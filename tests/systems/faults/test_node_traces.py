"""The steps of a real node are read while it writes them, and across its restarts."""

import pytest

from logproof.systems.faults.aimed.view import LoggedStep
from logproof.systems.faults.node_traces import NodeTrace, StepReader
from logproof.systems.traces.reading.settings import Settings


@pytest.fixture
def node(tmp_path):
    return NodeTrace(tmp_path / "trace", tmp_path / "output")


def append(path, text):
    with path.open("a") as file:
        file.write(text)


@pytest.mark.parametrize(
    ("last", "kept"),
    [('{"action": "app', ""), ('{"action": "stop"}', '{"action": "stop"}\n'), ("starting", "starting\n"), ("", "")],
)
def test_a_restart_continues_no_torn_line(node, last, kept):
    append(node.trace, f"first\n{last}")
    node.prepare_start()
    assert node.trace.read_text() == f"first\n{kept}"


def test_a_step_is_seen_once_when_its_line_is_complete(node):
    append(node.output, 'starting\n12:00 INFO {"msg": "elected", "epoch": "3"}\n{"action": "become_leader", "param')
    reader = StepReader(Settings(events={"elected": "become_leader"}))
    assert list(node.new_steps(reader)) == [LoggedStep("become_leader", {"epoch": 3})]
    append(node.output, 'eters": {"epoch": 4}}\n{"event": "snapshot"}\n')
    assert list(node.new_steps(reader)) == [LoggedStep("become_leader", {"epoch": 4}), LoggedStep("snapshot", {})]
    assert list(node.new_steps(reader)) == []


def test_faults_are_aimed_with_the_same_names_as_the_check_uses():
    reader = StepReader(Settings(fields={"term": "epoch"}))
    assert reader.read({"msg": "become_leader", "term": 4}).parameters == {"epoch": 4}
    assert reader.read({"msg": "truncate", "endOffset": "4"}).parameters == {"end_offset": 4}
