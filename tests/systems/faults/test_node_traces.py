"""The steps of a real node are read while it writes them, and across its restarts."""

import pytest

from logproof.systems.faults.node_traces import NodeTrace, Step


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
    assert list(node.new_steps({"elected": "become_leader"})) == [Step("become_leader", 3)]
    append(node.output, 'eters": {"epoch": 4}}\n{"event": "snapshot"}\n')
    assert list(node.new_steps({})) == [Step("become_leader", 4), Step("snapshot", -1)]
    assert list(node.new_steps({})) == []
