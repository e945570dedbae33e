"""The clients of the fixture `processes`. They call the user's functions in threads, since any call may hang."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import count
from threading import Event, Thread, current_thread
from typing import Any, Final

from logproof.checkers.host.clock import now, sleep
from logproof.checkers.host.masking import without_secrets
from logproof.checkers.results.verdict import UserError
from logproof.systems.faults.proxied_nodes import ProcessNode, ProxiedNodes
from logproof.systems.processes.history import ClientHistory, Records

Send = Callable[[ProcessNode, str], int]
Read = Callable[[ProcessNode], Iterable[tuple[int, str | bytes]]]
WRITERS_PER_NODE: Final = 2
WRITE_PAUSE_SECONDS: Final = 0.05
READ_PAUSE_SECONDS: Final = 0.5
RETRY_SECONDS: Final = 0.05
HARMLESS_DELAY_SECONDS: Final = 0.02
"""Well below the shortest usual timeouts of elections."""
PROBE_SECONDS: Final = 2.0
PROBE_FACTOR: Final = 4
"""A node that should be dead gets PROBE_SECONDS to respond, and this many times as long as the last read has taken."""
LAST_CALLS_SECONDS: Final = 2.0
"""How long the calls of the workload get to end. Responses that come later still count, until the run ends."""


class NoProgress(Exception):
    """The nodes don't do what a verdict needs."""


class Callers:
    """Threads that each repeat a call until it returns True, or until `stop`."""

    def __init__(self, numbers: Iterator[int]) -> None:
        """The threads are named by these numbers."""
        self._numbers = numbers
        self._is_stopped = Event()
        self._threads: list[Thread] = []

    def repeat(self, call: Callable[[], bool], pause_seconds: float) -> None:
        def run() -> None:
            while not self._is_stopped.is_set() and not call():
                self._is_stopped.wait(pause_seconds)

        self.call(run)

    def call(self, function: Callable[[], object]) -> None:
        thread = Thread(target=function, name=f"client-{next(self._numbers)}", daemon=True)
        thread.start()
        self._threads.append(thread)

    def stop(self, seconds: float = 0.0) -> None:
        """Begin no more calls, and wait some time for those that have begun."""
        self._is_stopped.set()
        deadline = now() + seconds
        for thread in self._threads:
            thread.join(max(deadline - now(), 0))


class Clients:
    """Writes to all nodes and reads from all, and logs that in `history`."""

    def __init__(self, cluster: ProxiedNodes, send: Send, read: Read, patience: float) -> None:
        self.history = ClientHistory()
        self.sent: set[str] = set()
        self._cluster = cluster
        self._send = send
        self._read = read
        self._patience = patience
        self._record_numbers = count(1)
        self._client_numbers = count(1)
        self._workload: Callers | None = None
        self._errors: dict[tuple[str, int], str] = {}
        """The last exception of `send` and of `read` at each node."""
        self._misuse: UserError | None = None
        self._last_read_seconds = 0.0

    # -- single calls

    def _write(self, node: ProcessNode) -> bool:
        record = f"r{next(self._record_numbers)}"
        self.sent.add(record)
        self.history.log("send", record=record, producer=current_thread().name)
        try:
            offset = self._send(node, record)
        except Exception as error:  # noqa: BLE001 - whatever it is, the outcome is unknown
            self._errors["send", node.number] = f"{type(error).__name__}: {error}"
            return False
        if not is_offset(offset):
            self._misuse = UserError(
                f"send returned {offset!r:.80} for {record} at node {node.number}: return the record's offset, an "
                "integer from 0, and raise an exception if the record was not acknowledged"
            )
            return False
        self.history.log("acknowledge", record=record, offset=offset)
        return True

    def _fetch(self, node: ProcessNode) -> Records | None:
        began = now()
        try:
            entries: list[Any] = list(self._read(node))
        except Exception as error:  # noqa: BLE001 - a node that is down may cause any
            self._errors["read", node.number] = f"{type(error).__name__}: {error}"
            return None
        self._last_read_seconds = now() - began
        self._errors.pop(("read", node.number), None)
        for entry in entries:
            if not (isinstance(entry, tuple | list) and len(entry) == 2 and is_offset(entry[0])):
                self._misuse = UserError(
                    f"read returned {entry!r:.80} at node {node.number}: return pairs of an offset and a record, as "
                    "enumerate(records) does"
                )
                return None
        return [(offset, as_text(record)) for offset, record in entries]

    def require_right_use(self) -> None:
        """Raise UserError if `send` or `read` has returned what it must not."""
        if self._misuse is not None:
            raise self._misuse

    # -- the workload

    def start_workload(self) -> None:
        """Write to each node and read from each, unless that is going on already."""
        if self._workload is None:
            self._workload = Callers(self._client_numbers)
            for node in self._cluster.nodes:
                self._add_clients(self._workload, node)

    def _add_clients(self, workload: Callers, node: ProcessNode) -> None:
        def write() -> bool:
            self._write(node)
            return False

        def read() -> bool:
            if (records := self._fetch(node)) is not None:
                self.history.log_read(node.number, records)
            return False

        for _ in range(WRITERS_PER_NODE):
            workload.repeat(write, WRITE_PAUSE_SECONDS)
        workload.repeat(read, READ_PAUSE_SECONDS)

    def write_at_once(self, number: int, writes: int) -> None:
        """Let further clients each send one record to a node. It returns before they have started."""
        workload = self._workload

        def start_writers(callers: Callers) -> None:
            for _ in range(writes):
                callers.call(partial(self._write, self._cluster.nodes[number]))

        if workload is not None:
            workload.call(partial(start_writers, workload))

    def stop_workload(self) -> None:
        if self._workload is not None:
            self._workload.stop(LAST_CALLS_SECONDS)

    # -- the start and the end

    def wait_until_serving(self) -> None:
        """Wait until a write is acknowledged, and each node returns it. Raises NoProgress."""
        self.write_once()
        self._log_reads(self._read_up_to(self.history.end_offset))

    def write_once(self) -> None:
        """Write through all nodes, until one acknowledges a record. Raises NoProgress."""
        is_acknowledged = Event()

        def write(node: ProcessNode) -> bool:
            if not is_acknowledged.is_set() and self._write(node):
                is_acknowledged.set()
            return is_acknowledged.is_set()

        if not self._call_at_all_nodes(write, is_acknowledged.is_set):
            raise self._no_progress("no write was acknowledged", "send", self._cluster.nodes)

    def read_finally(self) -> None:
        """Read from each node all that the clients know of. Raises NoProgress."""
        is_logged = False
        while not is_logged:
            end_offset = self.history.end_offset
            logs = self._read_up_to(end_offset)
            is_logged = self.history.log_final_reads(logs, end_offset)
            self._log_reads(logs)

    def _log_reads(self, logs: Sequence[Records]) -> None:
        for node, records in enumerate(logs):
            if records:
                self.history.log_read(node, records)

    def _read_up_to(self, end_offset: int) -> list[Records]:
        """The log of each node, as soon as it is that long. Shorter reads are logged here."""
        nodes = self._cluster.nodes
        logs: list[Records] = [() for _ in nodes]
        complete: set[int] = set()

        def read(node: ProcessNode) -> bool:
            records = self._fetch(node)
            if records is None:
                return False
            if any(offset + 1 >= end_offset for offset, _ in records):
                logs[node.number] = records
                complete.add(node.number)
            else:
                self.history.log_read(node.number, records)
            return node.number in complete

        if self._call_at_all_nodes(read, lambda: len(complete) == len(nodes)):
            return logs
        behind = [node for node in nodes if node.number not in complete]
        self._log_reads(logs)
        raise self._no_progress(f"not all nodes have returned offset {end_offset - 1}", "read", behind)

    def _call_at_all_nodes(self, call: Callable[[ProcessNode], bool], is_done: Callable[[], bool]) -> bool:
        """Returns whether it was done in time. Raises NoProgress if a node ends."""
        callers = Callers(self._client_numbers)
        deadline = now() + self._patience
        try:
            for node in self._cluster.nodes:
                callers.repeat(partial(call, node), RETRY_SECONDS)
            while not is_done() and now() < deadline:
                sleep(RETRY_SECONDS)
                self.require_right_use()
                if failure := self._cluster.failure():
                    raise NoProgress(failure)
        finally:
            callers.stop()
        return is_done()

    def _no_progress(self, problem: str, function: str, nodes: Sequence[ProcessNode]) -> NoProgress:
        lines = [f"{problem} in {self._patience:g} s"]
        for node in nodes:
            error = self._errors.get((function, node.number))
            outcome = f"last raised {without_secrets(error)}" if error else "raised no exception"
            lines.append(f"node {node.number}: {function} {outcome}; {self._cluster.services[node.number].log.tail()}")
        return NoProgress("\n".join([*lines, describe_delay(self._cluster.longest_delay)]))

    # -- after the run

    def with_new_history(self) -> Clients:
        """Further clients, whose records differ from those of these clients."""
        others = Clients(self._cluster, self._send, self._read, self._patience)
        others._record_numbers = self._record_numbers
        others._last_read_seconds = self._last_read_seconds
        return others

    def find_survivors(self) -> list[int]:
        """The nodes that still acknowledge a write. Call it when all are killed. These writes are no steps."""
        return self._find_responding(self._cluster.services, self.with_new_history()._write)

    def becomes_readable(self, number: int, start_seconds: float) -> bool:
        """Whether a node that has just been started returns a record. An earlier start has taken `start_seconds`."""
        deadline = now() + PROBE_SECONDS + 2 * start_seconds
        while now() < deadline:
            if self._find_responding([number], self._fetch):
                return True
            sleep(RETRY_SECONDS)
        return False

    def _find_responding(self, numbers: Iterable[int], call: Callable[[ProcessNode], object]) -> list[int]:
        responding = []

        def probe(number: int) -> None:
            if call(self._cluster.nodes[number]):
                responding.append(number)

        callers = Callers(self._client_numbers)
        for number in numbers:
            callers.call(partial(probe, number))
        callers.stop(PROBE_SECONDS + PROBE_FACTOR * self._last_read_seconds)
        return sorted(responding)

    def write_and_read_back(self) -> list[set[str]]:
        """The records of each node, once it returns a new write. Raises NoProgress."""
        self.write_once()
        return [{record for _, record in records} for records in self._read_up_to(self.history.end_offset)]


def describe_delay(seconds: float) -> str:
    text = f"logproof's proxies have delayed messages between the nodes by up to {1000 * seconds:.0f} ms"
    if seconds < HARMLESS_DELAY_SECONDS:
        return text
    return (
        f"{text}. That may be the cause, if the nodes' timeouts are not much longer: raise them, or use an idle machine"
    )


def is_offset(value: Any) -> bool:
    return type(value) is int and 0 <= value < 1 << 62


def as_text(record: object) -> str:
    return record.decode(errors="backslashreplace") if isinstance(record, bytes) else str(record)
