"""Processes on this machine, which can be killed and paused, and never outlive this program; see `supervisor`.

Each has its own session, so that an interrupt from the terminal reaches only this program, which then stops it.
"""

import atexit
import errno
import os
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path

from logproof.checkers.host.masking import note_secrets
from logproof.checkers.results.verdict import UserError
from logproof.systems.faults.log_file import LogFile
from logproof.systems.faults.process_tree import continue_descendants, descendants, stop_descendants

LOOPBACK = "127.0.0.1"
STOP_SECONDS = 10.0
KEPT_BYTES = 256 << 10
SUPERVISOR = Path(__file__).with_name("supervisor.py")


class Process:
    """A process that starts at once, and appends its output to a file. With `kept_bytes` of 0, that is never cut."""

    def __init__(
        self,
        command: Sequence[str],
        environment: Mapping[str, str],
        output: Path,
        kept_bytes: int = KEPT_BYTES,
        *,
        takes_input: bool = False,
    ) -> None:
        note_secrets(command, environment)
        output.touch()
        self._control, theirs = socket.socketpair()
        with theirs:
            self._supervisor = subprocess.Popen(  # noqa: S603 - the user's own command, or that of a system
                [sys.executable, "-I", "-S", SUPERVISOR, str(theirs.fileno()), str(kept_bytes), output, *command],
                stdin=subprocess.PIPE if takes_input else subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                bufsize=0,
                pass_fds=(theirs.fileno(),),
                env={**os.environ, "PYTHONUNBUFFERED": "1", **environment},
                start_new_session=True,
            )
        self.input = self._supervisor.stdin

    @property
    def exit_code(self) -> int | None:
        """The exit code, or None while the process runs."""
        return self._supervisor.poll()

    @cached_property
    def pid(self) -> int:
        """The id of the process and its group; 0 if it could not be started. Read it before the process is killed."""
        return int.from_bytes(self._control.recv(4))

    def send_signal(self, number: int) -> None:
        """Send a signal to its group at once, if it runs."""
        if self.exit_code is None and self.pid:
            with suppress(ProcessLookupError):
                os.killpg(self.pid, number)

    def all_pids(self) -> list[int]:
        """On Linux, the process and all that it has started. Orphans stay below the supervisor."""
        is_known = sys.platform == "linux" and self.exit_code is None
        return [process.pid for process in descendants(self._supervisor.pid)] if is_known else []

    def pause(self) -> bool:
        """Stop its group, and all that it has started. Returns False if some process can't be stopped."""
        self.send_signal(signal.SIGSTOP)
        return self.exit_code is not None or stop_descendants(self._supervisor.pid)

    def resume(self) -> None:
        """End a pause."""
        if self.exit_code is None:
            continue_descendants(self._supervisor.pid)
        self.send_signal(signal.SIGCONT)

    def terminate(self) -> None:
        """Send SIGTERM. The process has an exit code when all that it has started has ended."""
        with suppress(OSError):
            self._control.send(b"T")

    def start_killing(self) -> None:
        """Kill the process and all that it has started. That is done when it has an exit code."""
        with self._control, suppress(OSError):
            self._control.send(b"K")  # closing is not enough: a forked process may have the socket, too
        if self.input is not None:
            self.input.close()

    def kill(self) -> None:
        """Kill the process and all that it has started, and wait for its end."""
        self.start_killing()
        self.wait()

    def wait(self, seconds: float | None = None) -> None:
        """Wait until the process has ended, or the time is up."""
        with suppress(subprocess.TimeoutExpired):
            self._supervisor.wait(seconds)


class Service:
    """A server that can be started again. It will listen on the local `ports`, and its output goes to `log`."""

    def __init__(
        self, name: str, command: Sequence[str], ports: Sequence[int], log: Path, *, takes_input: bool = False
    ) -> None:
        self.name = name
        self._command = list(command)
        self._ports = tuple(ports)
        self.log = LogFile(log)
        self._takes_input = takes_input
        self._child: Process | None = None
        self.environment: Mapping[str, str] = {}

    @property
    def is_running(self) -> bool:
        """Whether the process exists, even if it is paused."""
        return self._child is not None and self._child.exit_code is None

    @property
    def exit_code(self) -> int | None:
        """The exit code as a shell gives it, or None if the process runs or was never started."""
        return None if self._child is None else self._child.exit_code

    @property
    def pid(self) -> int | None:
        """The process id, or None if the process was never started."""
        return None if self._child is None else self._child.pid

    def start(self) -> None:
        """Start the process, unless it is running. Raises UserError if a port is in use or the program can't be run."""
        if self.is_running:
            return
        for port in self._ports:
            require_free_port(port, self.name)
        program = self._command[0]
        if shutil.which(program, path=self.environment.get("PATH")) is None:
            reason = os.strerror(errno.EACCES if Path(program).exists() else errno.ENOENT)
            raise UserError(f"{self.name}: {program} can't be run: {reason}")
        self.kill()
        self._child = Process(
            self._command, self.environment, self.log.path, kept_bytes=0, takes_input=self._takes_input
        )
        if not self._child.pid:
            raise UserError(f"{self.name}: {program} can't be run: no process can be started")
        atexit.register(self.kill)

    def write_line(self, line: str) -> None:
        """Write a line to the standard input of the process. It must have been created with `takes_input`."""
        assert self._child is not None
        assert self._child.input is not None
        self._child.input.write(f"{line}\n".encode())

    def kill(self) -> None:
        """Kill the process at once, like a crash (SIGKILL), and wait until it has ended."""
        if self._child is not None:
            self._child.send_signal(signal.SIGKILL)
            self._child.kill()
        atexit.unregister(self.kill)

    def all_pids(self) -> list[int]:
        """On Linux, the process and all that it has started."""
        return [] if self._child is None else self._child.all_pids()

    def pause(self) -> bool:
        """Pause the process and all that it has started (SIGSTOP). Returns False if one of them can't be paused."""
        return self._child is None or self._child.pause()

    def resume(self) -> None:
        """Resume the process and all that it has started (SIGCONT)."""
        if self._child is not None:
            self._child.resume()

    def wait(self) -> None:
        """Wait until the process ends by itself."""
        if self._child is not None:
            self._child.wait()
        self.kill()

    def stop(self, seconds: float = STOP_SECONDS) -> None:
        """Ask the process to end (SIGTERM), and kill it after `seconds`."""
        self.resume()
        if self._child is not None:
            self._child.terminate()
            self._child.wait(seconds)
        self.kill()


def require_free_port(port: int, who: str, host: str = LOOPBACK) -> None:
    """Raise UserError if a local port is in use, because clients and faults would reach the wrong program."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host, port))
            probe.listen()
        except OSError as error:
            raise UserError(
                f"port {port} of {host} is not free for {who} ({error.strerror}): stop the program that uses it"
            ) from error


def free_ports(count: int) -> tuple[int, ...]:
    """Find `count` different local ports that are currently free."""
    probes = [socket.socket() for _ in range(count)]
    try:
        for probe in probes:
            probe.bind((LOOPBACK, 0))
        return tuple(int(probe.getsockname()[1]) for probe in probes)
    finally:
        for probe in probes:
            probe.close()
