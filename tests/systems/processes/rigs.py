"""Small stores and forwarders, as nodes and as processes outside the cluster."""

import shlex
import subprocess
import sys

from logproof.simulator import Kill
from logproof.systems.faults.process import free_ports
from logproof.systems.processes.fixture import Processes
from tests.systems.processes.node import call, read, send
from tests.systems.processes.test_fixture import COMMAND, PROGRAM

FRONT = """
import contextlib, socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    client, _ = server.accept()
    with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", int(sys.argv[2]))) as target:
        target.sendall(client.makefile("rb").readline())
        client.sendall(target.makefile("rb").readline())
"""
"""Forwards the requests at a node's port to another port."""
STORE = """
import contextlib, json, pathlib, socket, sys
file = pathlib.Path(sys.argv[2])
records = json.loads(bytes.fromhex(file.read_text())) if file.exists() else []
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
others = [socket.create_connection(("127.0.0.1", int(port))) for port in sys.argv[3:]]
pair, (half, _) = socket.socketpair(), socket.socketpair()
while True:
    client, _ = server.accept()
    with contextlib.suppress(OSError, ValueError), client:
        _, *new = json.loads(client.makefile().readline())
        records += new
        file.with_suffix(".new").write_text(json.dumps(records).encode().hex())
        file.with_suffix(".new").rename(file)
        print(new, flush=True)
        client.sendall(json.dumps(len(records) - 1 if new else records).encode() + b"\\n")
"""
"""A log of one node, whose file is encoded, and closed between requests. It stays connected to further ports."""
LOGGING_FRONT = FRONT.replace(
    'target.sendall(client.makefile("rb").readline())',
    'body = client.makefile("rb").readline(); open(sys.argv[3], "ab").write(body); target.sendall(body)',
)


class Rig:
    """Three nodes, of which the last listens on other ports than its own."""

    def __init__(self, folder, stack):
        self.processes = Processes(0, folder / "kept", "pytest again")
        self.folder = folder
        self.stack = stack
        self.ports = free_ports(2)
        stack.callback(self.processes._close)

    def start(self, last_command, *, uses_front):
        def command(node):
            return last_command(node) if node.number == 2 else COMMAND

        def read_node(node):
            return read(node) if uses_front or node.number != 2 else enumerate(self.call("read"))

        def send_to_node(node, record):
            return send(node, record) if uses_front or node.number != 2 else self.call("write", record)

        self.processes.start(command, send=send_to_node, read=read_node)

    def call(self, *request):
        return call(f"127.0.0.1:{self.ports[0]}", *request)

    def server(self, node, directory):
        return [*shlex.split(PROGRAM), *map(str, (node.number, *self.ports, directory)), ",".join(node.peers)]

    def front(self, node):
        return [sys.executable, "-I", "-S", "-c", FRONT, node.port, self.ports[0]]

    def start_outsider(self, node, *, directory=None, trace=None):
        """As a service manager would."""
        with (trace or self.folder / "elsewhere.log").open("a") as output:
            arguments = self.server(node, directory or self.folder)
            outsider = subprocess.Popen(arguments, stdout=output, start_new_session=True)  # noqa: S603 - node.py
        self.stack.callback(outsider.wait)
        self.stack.callback(outsider.kill)


def python(program, *arguments):
    return [sys.executable, "-I", "-S", "-c", program, *map(str, arguments)]


def kill_and_require_durability(rig, command):
    rig.processes.start(command, send=send, read=read, nodes=1)
    assert rig.processes.apply(Kill(0))
    return rig.processes.assert_follows(require=["REP-1"])


def start_store(rig, program, *arguments):
    outsider = subprocess.Popen(python(program, *arguments))  # noqa: S603 - a variant of STORE
    rig.stack.callback(outsider.wait)
    rig.stack.callback(outsider.kill)
