"""An assignor in Python as a subject. It runs in a child process, which is replaced when it dies.

An assignor that is given by name gets a new interpreter with a fixed hash seed, so that sets have the same order in
each run. A function or class of a test can only be inherited by a fork.
"""

import os
import re
import select
import signal
import sys
import warnings
from collections.abc import Sequence
from contextlib import suppress
from multiprocessing.connection import Connection, Pipe
from pathlib import Path
from typing import Final, NoReturn

import msgspec

from logproof.checkers.assignors.search import DEEP_FACTOR
from logproof.checkers.assignors.subject import (
    AssignorDied,
    AssignorError,
    AssignorOutOfMemory,
    AssignorTimeout,
    ProofAttempt,
    Traits,
    UnplayableGroup,
    is_large,
)
from logproof.checkers.host.masking import without_secrets
from logproof.checkers.results.verdict import UserError
from logproof.model.group.assignors.assignment import Assignment, Group
from logproof.systems.assignors import worker
from logproof.systems.assignors.worker import Request, Response

LARGE_FACTOR: Final = 10
"""A large group gets this many times the patience."""
WAIT_FACTOR: Final = 5
"""An assignor that sleeps or blocks uses no CPU time. It gets so many times as much on the clock."""


class PythonProcess:
    """An assignor in a child process. `patience` is the CPU time for one small group, in seconds."""

    def __init__(self, target: object, folder: Path, patience: float, *, deep: bool) -> None:
        self._target = target
        self._stack_file = folder / "stack"
        self._patience = patience
        self._factor = DEEP_FACTOR if deep else 1
        self._child: tuple[int, Connection] | None = None

    def start(self) -> Traits:
        """Start the child. Raises UserError if the assignor can't be loaded."""
        ours, theirs = Pipe()
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # of a fork beside threads
            pid = os.fork()
        if pid == 0:
            ours.close()
            self._become_worker(theirs)
        theirs.close()
        self._child = pid, ours
        try:
            response = self._receive(cpu_seconds=worker.LOAD_SECONDS, wait_seconds=2 * worker.LOAD_SECONDS)
        except AssignorDied as error:
            raise UserError(f"{self._target}: can't be loaded: {error}") from error
        if response.traits is None:
            raise UserError(response.error)
        return response.traits

    def close(self) -> int:
        """Kill the child and what it has started. Returns its exit code, which is negative for a signal."""
        if self._child is None:
            return 0
        pid, connection = self._child
        self._child = None
        for kill in (os.kill, os.killpg):
            with suppress(ProcessLookupError, PermissionError):
                kill(pid, signal.SIGKILL)
        connection.close()
        _, status = os.waitpid(pid, 0)
        return os.waitstatus_to_exitcode(status)

    def assign(self, group: Group) -> Assignment:
        """Let the child assign a group. Raises AssignorError or UnplayableGroup."""
        seconds = self._patience * LARGE_FACTOR if is_large(group) else self._patience
        response = self._exchange(Request(seconds, group), seconds * WAIT_FACTOR)
        if response.unplayable:
            raise UnplayableGroup(response.unplayable)
        assert response.assignment is not None
        return response.assignment

    def prove(self, rules: Sequence[str], traits: Traits, seconds: float) -> ProofAttempt:
        """Run Z3. The child is replaced afterwards, since the function may have kept symbolic values."""
        request = Request(
            self._patience, rules=tuple(rules), is_cooperative=bool(traits.is_cooperative), factor=self._factor
        )
        try:
            return (
                self._exchange(request, min(worker.LOAD_SECONDS * self._factor, round(seconds, 1))).attempt
                or ProofAttempt()
            )
        except AssignorError as error:
            return ProofAttempt(notes=[f"Z3 stops: on unknown values, {error}."])
        finally:
            self.close()

    def _exchange(self, request: Request, wait_seconds: float) -> Response:
        if self._child is None:
            self.start()
        assert self._child is not None
        _, connection = self._child
        with suppress(OSError):  # if it has died, that shows next
            connection.send_bytes(msgspec.json.encode(request))
        response = self._receive(request.seconds, wait_seconds)
        if response.fatal_error:
            self.close()
            raise AssignorOutOfMemory(response.fatal_error)
        if response.error:
            raise AssignorError(without_secrets(response.error))
        return response

    def _receive(self, cpu_seconds: float, wait_seconds: float) -> Response:
        assert self._child is not None
        _, connection = self._child
        poller = select.poll()
        poller.register(connection, select.POLLIN)
        if not poller.poll(wait_seconds * 1000):
            self.close()
            raise AssignorTimeout(f"it does not return within {wait_seconds:g} s")
        with suppress(EOFError, OSError):
            return msgspec.json.decode(connection.recv_bytes(), type=Response)
        code = self.close()
        stack = self._stack_file.read_text("utf-8", "replace")
        frame = re.search(r'File "(?P<file>.*)", line \d+ in (?P<function>.*)', stack)
        place = f", in {frame['function']} of {Path(frame['file']).name}" if frame else ""
        if code == -signal.SIGVTALRM:
            raise AssignorTimeout(f"it still runs after {cpu_seconds:g} s of CPU time{place}")
        raise AssignorDied(f"it exits with code {code}" if code >= 0 else f"it dies of signal {-code}{place}")

    def _become_worker(self, connection: Connection) -> NoReturn:
        try:
            os.setsid()
            nowhere = os.open(os.devnull, os.O_RDWR)
            for standard in range(3):  # stdin, stdout and stderr
                os.dup2(nowhere, standard)
            sys.stdout = os.fdopen(nowhere, "w")
            sys.stderr = sys.stdout
            stack = os.open(self._stack_file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
            if isinstance(self._target, str):
                descriptors = connection.fileno(), stack
                for descriptor in descriptors:
                    os.set_inheritable(descriptor, True)  # noqa: FBT003 - it takes no keyword
                command = [sys.executable, "-P", "-m", worker.__name__, self._target, *map(str, descriptors)]
                os.execve(sys.executable, command, {"PYTHONHASHSEED": "0", **os.environ})  # noqa: S606 - our own module
            worker.serve(self._target, connection, stack)
        finally:
            os._exit(1)
