"""The system under test: nodes that are started from a command, or a cluster that runs already.

A node has a block of ports of its own. They lie below those that the system gives to outgoing connections, so that
none of those takes a port while its node is down.

To be cut off, a node must reach each peer at an address that only it uses: node i finds node j at 127.1.i.j, where a
proxy listens. Only Linux has these addresses.
"""

from __future__ import annotations

import os
import platform
import re
import shlex
import shutil
import socket
import tempfile
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from itertools import permutations
from pathlib import Path
from typing import Final, NamedTuple, Protocol

from logproof.checkers.results.verdict import UserError
from logproof.systems.blackbox.client import Address
from logproof.systems.blackbox.steps import BROKER_FAULTS, CUTS, LAGS, RESTARTS
from logproof.systems.faults.process import LOOPBACK, Service, require_free_port
from logproof.systems.faults.proxy import Proxy
from logproof.systems.kafka_client.features import connect, log_in

PLACEHOLDER: Final = re.compile(r"(?<!\$)\{([a-z_]+\d*)\}")
BLOCK: Final = 10
PORTS: Final = {"port": 0, "peer_port": 5, "controller_port": 6}
"""The places in a block. Those after `port` are for a process with several brokers."""
NODES_MAX: Final = 9
STOP_SECONDS: Final = 60.0
HAS_ENDED: Final = "has ended"


class Link(NamedTuple):
    """The connections that a node opens to a port of a peer."""

    node: int
    peer: int
    port: str


class Target(Protocol):
    """What the runner needs of a system."""

    nodes: int
    """How many can fail on their own."""
    skip_reasons: Mapping[str, str]
    """The faults that it does not have, each with the reason."""
    security: Mapping[str, str]
    """The settings of librdkafka for TLS and SASL."""

    def start(self) -> list[Address]:
        """Start what does not run, and end all faults. Returns where brokers will listen. Raises UserError."""

    def connect(self, address: Address, seconds: float) -> socket.socket:
        """A connection to a broker, by the address that it advertises."""

    def inject(self, fault: str, address: Address) -> None:
        """Kill, stop or pause the node that has this broker."""

    def cut(self, lagging: Collection[Address], isolated: Collection[Address]) -> None:
        """Hold back the requests of lagging brokers to others, and all traffic of isolated nodes. Heal the rest."""

    def failure(self) -> str:
        """Which node has ended, and its last output; or nothing."""

    def close(self) -> None:
        """Stop what was started, and remove its data."""


@dataclass(frozen=True, slots=True)
class TargetOptions:
    """What the user has said about the system."""

    start: str | None = None
    bootstrap: str | None = None
    nodes: int = 1
    in_memory: bool = False
    security: Mapping[str, str] | None = None

    def target(self) -> Target:
        """Raises UserError."""
        if (self.start is None) == (self.bootstrap is None):
            raise UserError("name the broker with either --start COMMAND or --bootstrap HOST:PORT")
        if self.start is None and (self.nodes != 1 or self.in_memory):
            raise UserError("--nodes and --in-memory need --start: with --bootstrap, there are no faults")
        if not 1 <= self.nodes <= NODES_MAX:
            raise UserError(f"--nodes {self.nodes}: must be from 1 to {NODES_MAX}")
        if self.start is not None:
            return StartedNodes(self.start, self.nodes, self.security or {}, in_memory=self.in_memory)
        return RunningCluster(str(self.bootstrap), self.security or {})


def open_connection(address: Address, security: Mapping[str, str], seconds: float) -> socket.socket:
    """A connection that is ready for requests."""
    connection = connect(*address, security, seconds)
    try:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        log_in(connection, security)
    except BaseException:
        connection.close()
        raise
    return connection


class RunningCluster:
    """See `Target`."""

    nodes = 1
    skip_reasons: Mapping[str, str] = dict.fromkeys(BROKER_FAULTS, "--bootstrap has no faults")

    def __init__(self, bootstrap: str, security: Mapping[str, str]) -> None:
        self._addresses = list[Address]()
        self.security = security
        for text in bootstrap.split(","):
            found = re.fullmatch(r"\s*(?:\w+://)?\[?([\w.:-]+?)\]?:(\d{1,5})\s*", text, re.ASCII)
            if found is None or not 0 < int(found[2]) < 1 << 16:
                raise UserError(f"--bootstrap {bootstrap}: must be HOST:PORT, or several with commas between them")
            self._addresses.append((found[1], int(found[2])))

    def start(self) -> list[Address]:
        """It runs already."""
        return self._addresses

    def connect(self, address: Address, seconds: float) -> socket.socket:
        """With TLS and a login, if the user has asked for them."""
        return open_connection(address, self.security, seconds)

    def inject(self, fault: str, address: Address) -> None:
        """Never called, because there are no faults."""
        raise AssertionError(f"{fault} at {address}: there are no faults")

    def cut(self, lagging: Collection[Address], isolated: Collection[Address]) -> None:
        """Never called either."""
        raise AssertionError(f"cuts of {lagging} and {isolated}: there are no faults")

    def failure(self) -> str:
        """Nothing is known of its processes."""
        return ""

    def close(self) -> None:
        """Nothing was started."""


class StartedNodes:
    """See `Target`. The command is one for `sh`, and runs until its node ends."""

    def __init__(self, command: str, nodes: int, security: Mapping[str, str], *, in_memory: bool) -> None:
        self.nodes = nodes
        self._command = command
        self.security = security
        self._first = 0
        self._folder = Path()
        self._services: list[Service] = []
        self._proxies: dict[Link, Proxy] = {}
        used = set(PLACEHOLDER.findall(command))
        known = self._values(0)
        if unknown := sorted(used - set(known)):
            names = ", ".join(f"{{{name}}}" for name in known if not name[-1].isdigit() or name.endswith("_0"))
            raise UserError(f"--start: {{{unknown[0]}}} is no placeholder for --nodes {nodes}; there are {names}")
        if "port" not in used:
            raise UserError(f"--start {command!r}: must have {{port}}, where the broker is to listen for clients")
        self._can_cut = platform.system() == "Linux" and any(re.match("peers|host", name) for name in used)
        skip_reasons = dict.fromkeys(RESTARTS if in_memory else (), "--in-memory promises no durability")
        if not any(name.startswith("controller_port") for name in used):
            skip_reasons |= dict.fromkeys(LAGS, "lags need {controller_port} in --start")
        if nodes < 3 or not self._can_cut:
            needs = "--nodes 3" if nodes < 3 else "Linux, and {peers}, {host_N} or {hosts} in --start"
            skip_reasons |= dict.fromkeys(CUTS, f"cuts need {needs}")
        self.skip_reasons: Mapping[str, str] = skip_reasons

    def _host(self, node: int, peer: int) -> str:
        return f"127.1.{node + 1}.{peer + 1}" if self._first and self._can_cut and node != peer else LOOPBACK

    def _values(self, node: int) -> dict[str, object]:
        nodes = range(self.nodes)
        ports = {f"{name}_{n}": self._first + BLOCK * n + at for name, at in PORTS.items() for n in nodes}
        return {
            "directory": self._folder / f"data-{node}",
            "node": node,
            **{name: ports[f"{name}_{node}"] for name in PORTS},
            "peers": ",".join(f"{self._host(node, n)}:{ports[f'peer_port_{n}']}" for n in nodes),
            "hosts": self._folder / f"hosts-{node}",
            **{f"host_{n}": self._host(node, n) for n in nodes},
            **ports,
        }

    def _prepare(self) -> None:
        self._first, self._folder = free_block(BLOCK * self.nodes), Path(tempfile.mkdtemp(prefix="logproof-broker-"))
        for node in range(self.nodes):
            values = {name: str(value) for name, value in self._values(node).items()}
            Path(values["directory"]).mkdir()
            hosts = {f"node-{n}": self._host(node, n) for n in range(self.nodes)}
            hosts |= dict.fromkeys(("localhost", socket.gethostname()), LOOPBACK)
            Path(values["hosts"]).write_text("".join(f"{ip} {name}\n" for name, ip in hosts.items()), encoding="utf-8")
            command = PLACEHOLDER.sub(lambda match: shlex.quote(values[match[1]]), self._command)  # noqa: B023
            log = self._folder / f"node-{node}.log"
            self._services.append(Service(f"node {node}", ["sh", "-c", command], [int(values["port"])], log))
        if not self._can_cut:
            return
        for node, peer in permutations(range(self.nodes), 2):
            for name in ("peer_port", "controller_port"):
                port = self._first + BLOCK * peer + PORTS[name]
                self._proxies[Link(node, peer, name)] = Proxy(port, port, self._host(node, peer), is_kafka=False)

    def start(self) -> list[Address]:
        """Start all nodes that don't run, on the data that they have."""
        if not self._services:
            self._prepare()
        self.cut((), ())
        for service in self._services:
            service.resume()
            service.start()
        return [(LOOPBACK, self._first + BLOCK * node) for node in range(self.nodes)]

    def _node_of(self, address: Address) -> int:
        node = (address[1] - self._first) // BLOCK
        if not 0 <= node < self.nodes:
            raise UserError(f"--start: the broker advertises {address[0]}:{address[1]}; let it advertise {{port}}")
        return node

    def connect(self, address: Address, seconds: float) -> socket.socket:
        """Only to this machine, and to the ports of the nodes: any other one may belong to another cluster."""
        self._node_of(address)
        return open_connection((LOOPBACK, address[1]), self.security, seconds)

    def inject(self, fault: str, address: Address) -> None:
        """By a signal."""
        service = self._services[self._node_of(address)]
        if fault == "stop":
            service.stop(STOP_SECONDS)
        elif fault == "kill":
            service.kill()
        else:
            service.pause()

    def cut(self, lagging: Collection[Address], isolated: Collection[Address]) -> None:
        """The new cuts begin before the old ones end."""
        slow, alone = ({self._node_of(address) for address in addresses} for addresses in (lagging, isolated))
        links = {link for link in self._proxies if link.node in slow and link.port == "peer_port"}
        links |= {link for link in self._proxies if alone & {link.node, link.peer}}
        for link in links:
            self._proxies[link].cut()
        for link in self._proxies.keys() - links:
            self._proxies[link].heal()

    def failure(self) -> str:
        """The first node that does not run."""
        return next(
            (
                f"{service.name} {HAS_ENDED}; {service.log.tail()}"
                for service in self._services
                if not service.is_running
            ),
            "",
        )

    def close(self) -> None:
        """Kill the nodes."""
        for service in self._services:
            service.kill()
        for proxy in self._proxies.values():
            proxy.close()
        if self._first:
            shutil.rmtree(self._folder, ignore_errors=True)


def free_block(size: int) -> int:
    """The first of some free ports in a row, between 10,000 and 30,000."""
    for _ in range(100):
        first = 10_000 + 100 * (int.from_bytes(os.urandom(2)) % 200)
        with suppress(UserError):
            for port in range(first, first + size):
                require_free_port(port, "a broker")
            return first
    raise UserError(f"there are no {size} free ports in a row between 10,000 and 30,000")
