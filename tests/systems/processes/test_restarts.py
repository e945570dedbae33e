"""Without logged steps, a kill counts for a required REP-1 only if the node recovers its records by itself."""

import sys

import pytest

from logproof.checkers.host.begun import NothingExamined
from logproof.simulator import Kill
from logproof.systems.faults import system_calls
from logproof.testing import notes
from tests.systems.processes.node import read, send
from tests.systems.processes.rigs import LOGGING_FRONT, STORE, kill_and_require_durability, python, start_store
from tests.systems.processes.test_fixture import COMMAND

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it needs /proc")
READING_FRONT = LOGGING_FRONT.replace("server = ", "log = open(sys.argv[3], 'a+'); log.seek(0); log.read()\nserver = ")
WITH_METRICS = """
import contextlib, json, mmap, os, pathlib, socket, sqlite3, sys
os.chdir(sys.argv[2])
log = pathlib.Path("log")
{load}
metrics = socket.socket(type=socket.SOCK_DGRAM)
metrics.bind(("127.0.0.1", 0))
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    client, _ = server.accept()
    with contextlib.suppress(OSError, ValueError), client:
        _, *new = json.loads(client.makefile().readline())
        for record in new:
            records.append(record)
            {store}
        client.sendall(json.dumps(len(records) - 1 if new else records).encode() + b"\\n")
"""
FROM_TEXT = "records = log.read_text().split() if log.exists() else []"
STORAGES = {
    "appends": (FROM_TEXT, "log.open('a').write(record + ' ')"),
    "a child process": (FROM_TEXT, "os.system(f'echo {record} >> log')"),
    "renames": (FROM_TEXT, "open(record, 'w').write(' '.join(records)); os.rename(record, log)"),
    "a file for each record": (
        "records = [path.read_text() for path in sorted(log.parent.glob('log*'))]",
        "open('new', 'w').write(record); os.rename('new', f'log{len(records):09}')",
    ),
    "mmap": (
        (
            "file = log.open('a+b'); file.truncate(1 << 20); data = mmap.mmap(file.fileno(), 0)\n"
            "records = data.read(data.find(bytes(1))).decode().split()"
        ),
        "data.write(record.encode() + b' ')",
    ),
    "SQLite": (
        (
            "db = sqlite3.connect(log); db.execute('create table if not exists log (record)')\n"
            "records = [record for record, in db.execute('select * from log')]"
        ),
        "db.execute('insert into log values (?)', [record]); db.commit()",
    ),
}


@pytest.mark.parametrize("storage", STORAGES)
def test_a_node_may_store_its_records_in_any_way(rig, storage):
    load, store = STORAGES[storage]
    program = WITH_METRICS.format(load=load, store=store)
    assert kill_and_require_durability(rig, lambda node: python(program, node.port, node.directory)).verdict == "holds"
    assert "node 0 has its records in what it recovers: log" in notes.take_notes()[-1]


def test_a_forwarder_does_not_count_although_it_recovers_a_file_of_its_own(rig):
    start_store(rig, STORE, rig.ports[0], rig.folder / "log")
    with pytest.raises(NothingExamined, match="loses no record if its"):
        kill_and_require_durability(
            rig, lambda node: python(READING_FRONT, node.port, rig.ports[0], node.directory / "log")
        )


@pytest.mark.parametrize(
    "opening",
    ["", "pid = open(sys.argv[3] + '.pid', 'a+'); pid.seek(0); pid.read(); print(1, file=pid, flush=True)"],
    ids=["an access log", "a file with its process id"],
)
def test_the_kill_of_a_gateway_to_another_node_does_not_count(rig, opening):
    gateway = LOGGING_FRONT.replace("server = ", f"{opening}\nserver = ")

    def command(node):
        if node.number == 0:
            return python(STORE, node.port, node.directory / "log")
        return python(gateway, node.port, node.ports[0], node.directory / "access.log")

    rig.processes.start(command, send=send, read=read, nodes=2)
    assert rig.processes.apply(Kill(1))
    with pytest.raises(NothingExamined, match="reads no file that it has written"):
        rig.processes.assert_follows(require=["REP-1"])


def test_a_node_that_loses_records_only_after_the_run_does_not_count(rig):
    forgetful = "echo >> {directory}/starts; [ $(wc -l < {directory}/starts) -le 2 ] || rm {directory}/log; " + COMMAND
    with pytest.raises(NothingExamined, match="has lost committed records when all nodes were killed"):
        kill_and_require_durability(rig, forgetful)


def test_a_sound_node_does_not_excuse_another_that_loses_records_after_the_run(rig):
    starts = rig.folder / "starts"

    def command(node):
        return COMMAND if node.number else f"echo >> {starts}; {COMMAND}"

    def read_forgetfully(node):
        entries = list(read(node))
        has_forgotten = node.number == 1 and starts.stat().st_size > 3
        return entries[-1:] if has_forgotten else entries

    rig.processes.start(command, send=send, read=read_forgetfully)
    assert rig.processes.apply(Kill(0))
    with pytest.raises(NothingExamined, match="node 1 has lost committed records"):
        rig.processes.assert_follows(require=["REP-1"])


def test_a_daemon_that_serves_the_nodes_folder_is_not_taken_for_the_node(rig):
    load = STORE.splitlines()[3]
    daemon = STORE.replace("records += new", f"{load}; records += new")

    def command(node):
        (rig.folder / "volume").symlink_to(node.directory)
        start_store(rig, daemon, rig.ports[0], rig.folder / "volume" / "log")
        return python(READING_FRONT, node.port, rig.ports[0], node.directory / "access.log")

    with pytest.raises(NothingExamined, match="another process writes the file log"):
        kill_and_require_durability(rig, command)


def test_a_node_that_may_not_be_traced_does_not_count(rig, monkeypatch):
    monkeypatch.setattr(system_calls, "ptrace", lambda *_, **__: False)
    with pytest.raises(NothingExamined, match="its processes can't be traced"):
        kill_and_require_durability(rig, lambda node: python(STORE, node.port, node.directory / "log"))


def test_a_node_that_does_not_start_after_the_run_does_not_count(rig):
    two_starts = "echo >> {directory}/starts; [ $(wc -l < {directory}/starts) -le 2 ] && " + COMMAND
    with pytest.raises(NothingExamined, match="did not serve on copies of their folders: node 0 has ended"):
        kill_and_require_durability(rig, two_starts)


def test_a_run_without_a_kill_is_told_that_it_needs_one(rig):
    rig.processes.start(COMMAND, send=send, read=read, nodes=1)
    with pytest.raises(NothingExamined, match="REP-1 needs the kill of a node"):
        rig.processes.assert_follows(require=["REP-1"])
