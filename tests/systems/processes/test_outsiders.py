"""A kill or a pause counts only if it has struck. Here, a process that the command has not started is node 2."""

import json
import re
import shlex
import socket
import sys
from contextlib import suppress

import pytest

from logproof.checkers.host.begun import NothingExamined
from logproof.simulator import Kill, Pause
from logproof.testing import notes
from tests.systems.processes.node import read, send
from tests.systems.processes.rigs import FRONT, LOGGING_FRONT, STORE, kill_and_require_durability, python, start_store
from tests.systems.processes.test_fixture import COMMAND, run_until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it needs /proc")
MISSED = "unknown: a kill or a pause has missed its node, since "


@pytest.mark.parametrize("fault", [Kill(2), Pause(2)], ids=str)
def test_a_command_that_does_nothing_of_a_node_gets_no_verdict(rig, fault):
    def command(node):
        rig.start_outsider(node)
        return "sleep 600"

    rig.start(command, uses_front=False)
    rig.processes.apply(fault)
    with pytest.raises(NothingExamined, match=MISSED + "the processes of node 2 have no listener"):
        rig.processes.assert_follows()


@pytest.mark.parametrize(("fault", "state"), [(Kill(2), "killed"), (Pause(2), "paused")], ids=["kill", "pause"])
def test_a_node_that_logs_steps_during_its_fault_gets_no_verdict(rig, fault, state):
    def command(node):
        rig.start_outsider(node, trace=node.trace)
        return rig.front(node)

    rig.start(command, uses_front=True)
    rig.processes.apply(fault)
    cluster = rig.processes._cluster
    run_until(rig.processes, lambda: 2 in cluster._silent)
    trace = cluster.nodes[2].trace
    size = trace.stat().st_size
    run_until(rig.processes, lambda: trace.stat().st_size > size)
    with pytest.raises(NothingExamined, match=MISSED + f"node 2 has logged while it was {state}"):
        rig.processes.assert_follows("isr_contract")


def test_a_node_whose_files_another_process_writes_gets_no_verdict(rig):
    def command(node):
        rig.start_outsider(node, directory=node.directory)
        return rig.front(node)

    rig.start(command, uses_front=True)
    rig.processes.apply(Pause(2))
    with pytest.raises(NothingExamined, match=MISSED + r"process \d+ has \S*data-2/log open for writing after all"):
        rig.processes.assert_follows()


def test_faults_strike_a_daemon_that_the_command_has_started(rig):
    rig.start(lambda node: f"(setsid {shlex.join(rig.server(node, node.directory))} &); sleep 600", uses_front=False)
    assert rig.processes.apply(Kill(2))
    with pytest.raises(ConnectionRefusedError):
        rig.call("read")
    rig.processes.heal()
    assert rig.processes.apply(Pause(2))
    run_until(rig.processes, lambda: 2 in rig.processes._cluster._silent)
    notes.take_notes()
    rig.processes.assert_follows("isr_contract")
    assert notes.take_notes()[0].endswith("faults that struck: 1 Kill, 1 Pause")


def test_a_read_of_the_files_of_a_dead_node_is_no_sign_of_life(rig):
    def read_file(node):
        return enumerate((node.directory / "log").read_text().split())

    rig.processes.start(COMMAND, send=send, read=read_file, nodes=1)
    assert rig.processes.apply(Kill(0))
    assert rig.processes.assert_follows().verdict == "holds"


@pytest.mark.parametrize("uses_front", [False, True])
def test_a_forwarder_before_a_replica_that_leaves_no_file_and_no_step_gets_no_verdict(rig, uses_front):
    def command(node):
        rig.start_outsider(node)
        return rig.front(node)

    rig.start(command, uses_front=uses_front)
    rig.processes.apply(Kill(2))
    with pytest.raises(NothingExamined, match=MISSED + r"node 2 has neither stored .* outlives all nodes"):
        rig.processes.assert_follows()


def kill_a_node_with_a_database(rig):
    def command(node):
        rig.start_outsider(node)
        return "echo server1 $$ > {directory}/pid; " + shlex.join(map(str, rig.front(node)))

    rig.processes.start(command, send=send, read=read, nodes=1)
    assert rig.processes.apply(Kill(0))


def test_a_pass_says_that_no_kill_is_confirmed_unless_that_is_required(rig):
    kill_a_node_with_a_database(rig)
    notes.take_notes()
    assert "REP-1" in rig.processes.assert_follows().clauses_not_examined
    assert "not examined: whether kills reach the nodes' records" in "".join(notes.take_notes())


def test_the_kill_of_a_node_with_a_database_is_no_restart_with_records(rig):
    kill_a_node_with_a_database(rig)
    with pytest.raises(NothingExamined, match=r"(?s)not examined: REP-1.*reach the records of node 0"):
        rig.processes.assert_follows(require=["REP-1"])


def test_a_read_from_a_cache_is_no_sign_of_life(rig):
    cache = {}

    def read_cached(node):
        with suppress(OSError, ValueError):
            cache[node.number] = list(read(node))
        return cache[node.number]

    rig.processes.start(COMMAND, send=send, read=read_cached)
    assert rig.processes.apply(Kill((0, 2)))
    assert rig.processes.assert_follows(require=["REP-1"]).verdict == "holds"


def test_a_node_with_its_records_in_another_folder_is_told_where_to_keep_them(rig):
    with pytest.raises(NothingExamined, match=r"\{directory\} is rolled back: let the node itself keep all its data"):
        kill_and_require_durability(rig, COMMAND.replace("{directory}", str(rig.folder)))


def test_a_node_that_sends_metrics_is_examined_and_keeps_the_files_of_the_run(rig):
    collector = rig.stack.enter_context(socket.create_server(("127.0.0.1", 0)))

    def command(node):
        (node.directory / "start").write_text(shlex.join(python(STORE, node.port, "log", collector.getsockname()[1])))
        return "cd {directory} && sh start"

    result = kill_and_require_durability(rig, command)
    assert result.verdict == "holds"
    cluster = rig.processes._cluster
    sent = {f"r{number + 1}" for number in range(result.specs[0].actions["send"])}
    logged = set(re.findall(r"r\d+", cluster.traces[0].output.read_text()))
    stored = set(json.loads(bytes.fromhex((cluster.nodes[0].directory / "log").read_text())))
    assert set() < logged <= sent & stored


@pytest.mark.parametrize("way", ["another port", "another address", "Unix socket"])
def test_a_forwarder_is_not_examined_although_its_folder_has_the_records(rig, way):
    def command(node):
        store, front, port = STORE, LOGGING_FRONT, rig.ports[0]
        if way == "another address":
            port = node.port
            store = store.replace("127.0.0.1", "127.0.0.2")
            front = front.replace('connection(("127.0.0.1"', 'connection(("127.0.0.2"')
        elif way == "Unix socket":
            name = repr(f"\0logproof-test-{node.port}")
            store = store.replace('("127.0.0.1", int(sys.argv[1]))', f"{name}, family=socket.AF_UNIX")
            front = re.sub(r"create_connection.* as target:", "socket(socket.AF_UNIX) as target:", front)
            front = front.replace("body = ", f"target.connect({name}); body = ")
        start_store(rig, store, port, node.directory / "log")
        return python(front, node.port, port, node.directory / "access.log")

    with pytest.raises(NothingExamined, match=r"(?s)not examined: REP-1.*records of node 0, since it loses no"):
        kill_and_require_durability(rig, command)


def test_a_node_that_only_redirects_its_clients_is_not_examined(rig):
    start_store(rig, STORE, rig.ports[0], rig.folder / "log")

    def redirected(node, *request):
        socket.create_connection(("127.0.0.1", node.port)).close()
        return rig.call(*request)

    program = FRONT.partition("    with ")[0]
    rig.processes.start(
        lambda node: python(program, node.port),
        send=lambda node, record: redirected(node, "write", record),
        read=lambda node: enumerate(redirected(node, "read")),
        nodes=1,
    )
    assert rig.processes.apply(Kill(0))
    with pytest.raises(NothingExamined, match="it loses no record"):
        rig.processes.assert_follows(require=["REP-1"])
