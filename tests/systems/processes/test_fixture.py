"""The fixture `processes`, on the small replicated log in node.py."""

import os
import re
import shlex
import signal
import socket
import subprocess
import sys
from functools import partial
from pathlib import Path
from threading import Thread

import pytest

from logproof.checkers.host.begun import NothingExamined
from logproof.checkers.host.clock import now, sleep
from logproof.checkers.results.verdict import UserError
from logproof.cli.main import main
from logproof.simulator import AnyOf, At, Every, Isolate, Kill, Leader, Network, OnStep, Pause, Role
from logproof.systems.processes.fixture import Processes
from logproof.testing import notes
from tests.command_line import heed_ctrl_c
from tests.systems.processes import node
from tests.systems.processes.node import read, send
from tests.tree import ROOT

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="cuts need /proc")
PROGRAM = shlex.join([sys.executable, "-I", "-S", node.__file__])
COMMAND = PROGRAM + " {node} {port} {peer_port} {directory} {peers}"


@pytest.fixture
def make(tmp_path):
    made = []

    def make_processes(seed=0):
        made.append(Processes(seed, tmp_path / "kept", "pytest again"))
        return made[-1]

    yield make_processes
    for one in made:
        one._close()


def run_until(processes, condition):
    for _ in range(600):
        if condition():
            return
        processes.run(0.1)
    pytest.fail("it has not happened in 60 s")


def events_of(processes):
    return "\n".join(processes._schedule.events)


def steps_of(processes, number, action):
    return processes._cluster.traces[number].output.read_text().count(f'"{action}"')


@pytest.mark.parametrize("seed", [0, 3])
def test_a_right_log_holds_under_the_usual_faults(make, seed):
    processes = make(seed)
    processes.start(COMMAND, send=send, read=read)
    processes.inject(every_ms=400)
    processes.run(seconds=3)
    run_until(processes, lambda: processes._schedule.strikes.total() >= 2)
    result = processes.assert_follows("isr_contract")
    assert [spec.spec for spec in result.specs] == ["isr_contract", "log_contract"]
    assert result.specs[1].actions["reach_end"] == 3
    assert result.specs[1].actions["acknowledge"] >= 3
    assert ("aiming at" in events_of(processes)) == (seed == 0)


def test_the_clients_alone_see_a_loss_when_all_nodes_are_killed(make, tmp_path):
    processes = make()
    processes.start(COMMAND + " forgets", send=send, read=read)
    processes.inject(Kill(Role.BROKERS, duration_ms=100, when=At(200)))
    processes.run(0.5)
    with pytest.raises(AssertionError, match=r"violated: log_contract does not allow \S*kept/clients.jsonl") as caught:
        processes.assert_follows()
    report = processes._describe()
    assert re.search(r"(?s)acknowledge.*faults +killed node 0 and node 1 and node 2 for 100 ms.*<- not allowed", report)
    assert "0.200 s  killed node 0" in (tmp_path / "kept" / "schedule.txt").read_text()
    kept = sorted(path.name for path in (tmp_path / "kept").iterdir())
    assert kept == ["clients.jsonl", "node-0.log", "node-1.log", "node-2.log", "schedule.txt", "timeline.txt"]
    assert not isinstance(caught.value, NothingExamined)


def test_the_printed_command_finds_the_same_wrong_step_in_the_saved_traces(make, capsys):
    processes = make()
    processes.start(COMMAND + " commits_alone >> {trace}", send=send, read=read)
    with pytest.raises(AssertionError, match=r"violated: isr_contract does not allow \S*trace-0.jsonl:") as caught:
        processes.assert_follows("isr_contract")
    processes._describe()
    first, *_, last = str(caught.value).splitlines()
    command = shlex.split(last.removeprefix("The whole trace: "))
    assert main(command[1:]) == 1
    assert capsys.readouterr().out.splitlines()[0] == first


def test_a_cut_that_is_aimed_at_a_step_holds_the_news_of_that_step_back(make):
    processes = make()
    processes.start(COMMAND, send=send, read=read)
    processes.run(0.3)
    processes.inject(Isolate(Leader(), only="sent", when=OnStep("advance_high_watermark")))
    run_until(processes, lambda: "cut node 0 off from node 1 and node 2, for sent messages" in events_of(processes))
    assert "after advance_high_watermark of node 0" in events_of(processes)
    processes.run(0.5)
    leader, *followers = (len(list(read(one))) for one in processes._cluster.nodes)
    assert max(followers) < leader
    processes.assert_follows("isr_contract")


def test_isolating_a_follower_spares_the_other_one(make):
    processes = make()
    processes.start(COMMAND, send=send, read=read)
    assert processes.apply(Isolate(1))
    before = [steps_of(processes, number, "append") for number in range(3)]
    run_until(processes, lambda: steps_of(processes, 2, "append") >= before[2] + 4)
    assert steps_of(processes, 1, "append") <= before[0]
    processes.assert_follows("isr_contract")


def test_any_of_means_the_node_that_has_logged_the_step(make):
    processes = make()
    processes.start(COMMAND, send=send, read=read)
    processes.inject(Kill(0, 100), Pause(AnyOf(Role.BROKERS), 100, when=OnStep("become_leader")))
    run_until(processes, lambda: "paused" in events_of(processes))
    assert "paused node 0 for 100 ms, after become_leader of node 0" in events_of(processes)


def test_a_seed_gives_the_same_schedule(make):
    def schedule_of(seed):
        processes = make(seed)
        processes.start(COMMAND, send=send, read=read)
        anybody = AnyOf(Role.BROKERS)
        processes.inject(*(kind(anybody, range(50, 400), when=Every(300)) for kind in (Kill, Pause, Isolate)))
        processes.run(1)
        processes._close()
        return events_of(processes)

    assert schedule_of(1) == schedule_of(1) != schedule_of(2)


def test_a_node_that_does_not_start_gives_no_verdict_with_its_last_output(make):
    with pytest.raises(NothingExamined, match=r"(?s)unknown: the nodes did not start: node 1 has ended.*no licence"):
        make().start("if [ {node} = 1 ]; then echo no licence; exit 3; fi; " + COMMAND, send=send, read=read)


def test_a_node_that_never_answers_gives_no_verdict(make):
    with pytest.raises(
        NothingExamined, match=r"no write was acknowledged in 2 s\nnode 0: send last raised Conn"
    ) as caught:
        make().start("sleep 600", send=send, read=read, nodes=1, patience=2)
    assert re.search(r"proxies have delayed messages between the nodes by up to \d+ ms", str(caught.value))


def test_a_node_that_does_not_come_back_is_a_violation(make):
    processes = make()
    processes.start("if [ -e {directory}/log ]; then echo damaged; exit 3; fi; " + COMMAND, send=send, read=read)
    processes.apply(Kill(2))
    with pytest.raises(
        AssertionError, match=r"(?s)^violated: node_exited: node 2 .* exit status 3; .*damaged"
    ) as caught:
        processes.assert_follows()
    assert caught.type is AssertionError


def test_a_node_that_crashes_is_in_the_timeline_with_its_signal(make):
    processes = make()
    processes.start("exec " + COMMAND, send=send, read=read)
    processes.run(0.2)
    os.kill(processes._cluster.services[1].pid, signal.SIGKILL)
    processes.run(30)
    with pytest.raises(AssertionError, match=r"^violated: node_exited: node 1 .* exit status 137 \(SIGKILL\)"):
        processes.assert_follows()
    assert re.search(r"\d s  node 1 +has ended by itself, with exit status 137", processes._describe())


@pytest.mark.parametrize("wrapper", ["timeout 600", "setsid -w"])
def test_faults_reach_nodes_in_groups_and_sessions_of_their_own(make, wrapper):
    processes = make()
    nodes = processes.start(f"{wrapper} {COMMAND} | cat", send=send, read=read)
    assert processes.apply(Pause(1))
    with socket.create_connection(("127.0.0.1", nodes[1].port)) as connection:
        connection.sendall(b'["read"]\n')
        connection.settimeout(0.5)
        with pytest.raises(TimeoutError):
            connection.recv(1)
    assert processes.apply(Isolate(0))
    run_until(processes, lambda: processes._schedule.strikes["Isolate"])
    notes.take_notes()
    processes.assert_follows()
    counts = r"seed 0: \d+ of \d+ writes acknowledged, \d+ reads, \d+ steps; faults that struck: 1 Isolate, 1 Pause"
    assert re.fullmatch(counts, notes.take_notes()[0])


@pytest.mark.parametrize("fault", [Pause(0), Kill(0)])
def test_a_fault_does_not_count_if_another_process_serves_the_node(make, fault):
    log = LogInTheTest()
    processes = make()
    [one] = processes.start("sleep 600", send=log.send, read=log.read, nodes=1)
    with socket.create_server(("127.0.0.1", one.port)):
        assert not processes.apply(fault)
    with pytest.raises(NothingExamined, match=f"unknown: a kill or a pause has missed its node, since port {one.port}"):
        processes.assert_follows()


class LogInTheTest:
    """A log that no fault of a node can reach."""

    def __init__(self):
        self.records = []

    def send(self, _node, record):
        self.records.append(record)
        return self.records.index(record)

    def read(self, _node):
        return list(enumerate(self.records))


def test_a_fault_does_not_count_if_another_process_has_one_port_of_the_node(make):
    processes = make()
    [one] = processes.start(COMMAND, send=send, read=read, nodes=1)
    with socket.create_server(("127.0.0.1", one.controller_port)):
        assert not processes.apply(Pause(0))


def test_a_log_that_works_without_its_nodes_gets_no_verdict(make):
    processes = make()
    log = LogInTheTest()
    processes.start("sleep 600", send=log.send, read=log.read, nodes=1)
    assert processes.apply(Kill(0))
    with pytest.raises(NothingExamined, match="node 0 acknowledges a write after all nodes were killed"):
        processes.assert_follows()


def test_a_cut_between_nodes_that_never_talk_does_not_count(make):
    processes = make()
    processes.start(COMMAND, send=send, read=read)
    processes.inject(Isolate(1, from_=2))
    processes.run(0.3)
    with pytest.raises(
        NothingExamined, match=r"no fault has struck during processes\.run, and 1 cut held nothing back"
    ):
        processes.assert_follows()
    assert "from node 2; it has held nothing back" in processes._describe()
    assert "held nothing back" not in events_of(processes)


def test_the_proxies_forward_while_a_node_is_killed_and_started(make, monkeypatch):
    processes = make()
    processes.start(COMMAND, send=send, read=read, nodes=1)
    processes.inject(Pause(0, when=OnStep("truncate")))
    cluster = processes._cluster
    forwarded = []

    def while_forwarding(function, *arguments, **options):
        proxy = Thread(target=cluster.before_forwarding)
        proxy.start()
        proxy.join(20)
        forwarded.append(not proxy.is_alive())
        function(*arguments, **options)

    monkeypatch.setattr(cluster, "kill", partial(while_forwarding, cluster.kill))
    monkeypatch.setattr(cluster, "start", partial(while_forwarding, cluster.start))
    processes.apply(Kill(0, 1))
    processes.run(0.05)
    assert forwarded == [True, True]


def send_but_lose_offset_1(one, record):
    if (offset := send(one, record)) == 1:
        raise TimeoutError
    return offset


def read_but_skip_offset_1(one):
    return [(offset, record) for offset, record in read(one) if offset != 1]


def test_a_committed_record_that_all_reads_skip_gets_no_verdict(make):
    processes = make()
    processes.start(COMMAND, send=send_but_lose_offset_1, read=read_but_skip_offset_1, nodes=1)
    with pytest.raises(NothingExamined, match=r"the nodes have committed r\d+, which all reads have skipped"):
        processes.assert_follows("isr_contract")


def test_without_the_steps_of_nodes_a_pass_names_the_gap(make):
    processes = make()
    processes.start(COMMAND, send=send_but_lose_offset_1, read=read_but_skip_offset_1, nodes=1)
    processes.assert_follows()
    assert "not examined: whether reads skip unacknowledged records at 1 offset" in "".join(notes.take_notes())


def test_a_node_knows_the_client_ports_of_all_nodes(make):
    command = "echo {ports} {port_1} > {directory}/ports; " + COMMAND
    first, second = make().start(command, send=send, read=read, nodes=2)
    assert first.ports == second.ports == (first.port, second.port)
    assert (first.directory / "ports").read_text() == f"{first.port},{second.port} {second.port}\n"


def test_the_timeline_has_faults_between_the_steps_of_nodes(make, tmp_path):
    processes = make()
    processes.start(COMMAND + " forgets", send=send, read=read, nodes=1)
    processes.apply(Kill(0))
    with pytest.raises(AssertionError, match="violated"):
        processes.assert_follows("isr_contract")
    order = r"(?s)node 0 +become_leader.*node 0: \d+ append.*faults +killed node 0.*node 0 +restart.*<- not allowed"
    report = processes._describe()
    assert re.search(order, report)
    assert re.search(order, (tmp_path / "kept" / "timeline.txt").read_text())


def test_a_log_that_deletes_old_records_needs_only_the_expected_failure_of_the_final_read(make):
    processes = make()
    processes.start(COMMAND, send=send, read=lambda one: list(read(one))[-1:], nodes=1)
    processes.run(0.2)
    assert processes.assert_follows(expected_failures=["final_read_is_complete"]).verdict == "holds"


def test_faults_that_never_strike_give_no_verdict(make):
    processes = make()
    processes.start(COMMAND, send=send, read=read, nodes=1)
    processes.inject(Kill(0, when=OnStep("apend")))
    processes.run(0.2)
    with pytest.raises(NothingExamined, match=r"no fault has struck.*after apend. The nodes have logged .*append"):
        processes.assert_follows()


def test_cuts_give_no_verdict_if_the_nodes_avoid_the_proxies(make):
    def command(one):
        leader = f"127.0.0.1:{one.peer_port - 10 * one.number}"
        return [*shlex.split(PROGRAM), one.number, one.port, one.peer_port, one.directory, f"{leader},b,c"]

    processes = make()
    processes.start(command, send=send, read=read)
    processes.apply(Isolate(0))
    with pytest.raises(NothingExamined, match=r"unknown: the cuts .*advertise \{peer_address\}"):
        processes.assert_follows()


@pytest.mark.parametrize(
    ("ending", "message"),
    [(" counts", "the clock is 1, which is no time of this test"), (" > {trace}", "overwritten after a restart")],
)
def test_a_trace_that_can_not_be_merged_is_bad_input(make, ending, message):
    processes = make()
    processes.start(COMMAND + ending, send=send, read=read, nodes=1)
    processes.apply(Kill(0))
    with pytest.raises(UserError, match=message):
        processes.assert_follows("isr_contract")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"command": "x {prot}"}, r"\{prot\} is no placeholder for 1 nodes?; there are \{node\}"),
        ({"nodes": 0}, "must be an integer from 1 to 9"),
        ({"patience": "1"}, "must be a number of seconds"),
        ({"send": lambda *_: None}, r"send returned None for r\d+ at node 0"),
        ({"read": lambda _: ["r1"]}, "read returned 'r1' at node 0: return pairs"),
    ],
)
def test_wrong_arguments_are_named(make, arguments, message):
    with pytest.raises(UserError, match=message):
        make().start(**{"command": COMMAND, "send": send, "read": read, "nodes": 1} | arguments)


def test_faults_that_processes_can_not_have_are_refused(make):
    processes = make()
    processes.start(COMMAND, send=send, read=read, nodes=1)
    for fault in (Network(), Kill(1), Kill(0, loses="unflushed"), Pause(Role.CLIENTS), Pause(Leader("orders"))):
        with pytest.raises(UserError, match=re.escape(str(fault))):
            processes.inject(fault)


OWN_TEST = """
import pathlib, pytest
from logproof.simulator import Kill, Pause
from tests.systems.processes.node import read, send

@pytest.mark.processes(seeds=3)
def test_own(processes):
    processes.start("echo $$ >> pids; exec " + {command!r}, send=send, read=read, nodes=2)
    {body}
"""


def start_pytest(folder, *arguments):
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:asyncio", *arguments]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    return subprocess.Popen(  # noqa: S603 - pytest itself
        command,
        cwd=folder,
        env=environment,
        stdout=subprocess.PIPE,
        text=True,
        preexec_fn=heed_ctrl_c,  # noqa: PLW1509 - it only sets a handler
    )


def test_a_failure_prints_a_command_that_tries_its_seed_again(tmp_path):
    body = "processes.apply(Pause(1)); assert processes.seed != 2"
    (tmp_path / "test_own.py").write_text(OWN_TEST.format(command=COMMAND, body=body))
    output, _ = start_pytest(tmp_path).communicate()
    assert "3 failed in" in output
    assert "has started processes, but not checked them" in output
    assert "pytest 'test_own.py::test_own[seed2]' --processes-seed 2" in output
    (schedule,) = tmp_path.glob(".pytest_cache/d/logproof/*seed2.processes/schedule.txt")
    command, event = schedule.read_text().splitlines()
    assert event.endswith("paused node 1")
    output, _ = start_pytest(tmp_path, *shlex.split(command)[1:]).communicate()
    assert re.search(r"^1 failed in", output, re.MULTILINE)


def wait_for(condition):
    deadline = now() + 120
    while not condition():
        assert now() < deadline
        sleep(0.05)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_no_process_outlives_an_interrupted_test(tmp_path, monkeypatch, number):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    body = "processes.apply(Pause(1)); pathlib.Path('ready').touch(); processes.run(600)"
    (tmp_path / "test_own.py").write_text(OWN_TEST.format(command=COMMAND, body=body))
    with start_pytest(tmp_path) as tests:
        try:
            wait_for((tmp_path / "ready").exists)
            folders = [Path("/proc", pid) for pid in (tmp_path / "pids").read_text().split()]
            assert [folder.exists() for folder in folders] == [True, True]
            tests.send_signal(number)
            tests.communicate(timeout=120)
        finally:
            tests.kill()
    wait_for(lambda: not any(folder.exists() for folder in folders))
    assert number == signal.SIGKILL or not list(tmp_path.glob("logproof-processes-*"))
