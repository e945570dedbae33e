"""What starts the processes of a simulated application. That of Python starts it once, and makes copies of it."""

import json
import os
import re
import shutil
import socket
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple, Protocol

from logproof.checkers.host.masking import program_name
from logproof.checkers.results.verdict import UserError
from logproof.systems.applications.application import Application
from logproof.systems.applications.simulated.guest import FORK, PRELOAD

BOOTSTRAP: Final = Path(__file__).with_name("bootstrap.py")
PYTHON: Final = re.compile(r"python[\d.]*")
PLAIN_OPTION: Final = re.compile(r"-[bBOqsu]+|-[WX].+")
OPTIONS_WITH_VALUE: Final = ("-W", "-X")
END_SECONDS: Final = 2.0
FIXED_VARIABLES: Final = {"PYTHONUNBUFFERED": "1", "PYTHONHASHSEED": "0", "AIOKAFKA_NO_EXTENSIONS": "1"}
"""The C extension of aiokafka would stamp records with the real clock."""


class ProcessSettings(NamedTuple):
    """What one simulated process is started with."""

    command: Sequence[str]
    environment: Mapping[str, str]
    output: Path
    ports: Sequence[int]
    seed: int
    has_delays: bool
    is_debugged: bool = False


class Launcher(Protocol):
    """Makes processes that speak the protocol of `channel`."""

    def prepare_run(self) -> None:
        """Called before each run, while there is no process."""

    def fork(self) -> socket.socket:
        """The socket of a new process."""

    def encode(self, settings: ProcessSettings, /) -> bytes:
        """The data of a process's first item."""

    def preload(self, modules: Iterable[str], /) -> None:
        """Load the libraries that a first process has reported, for all later ones."""

    def failure(self) -> str:
        """Why a process has closed its socket without an exit. It is empty if that is a crash of the program."""

    def close(self) -> None: ...


def split_command(command: Sequence[str]) -> tuple[list[str], int]:
    """The Python of a command with its options, and the index at which the program begins. Raises UserError."""
    advice = (
        "give `python FILE`, `python -m MODULE`, a script of Python, `java -cp PATH CLASS` or `java -jar FILE`; "
        "any other command needs plain `logproof app`"
    )
    refusal = UserError(f"--simulate can't run this command of {program_name(command)}: {advice}")
    if not PYTHON.fullmatch(Path(command[0]).name):
        with Path(shutil.which(command[0]) or command[0]).open("rb") as script:
            first_line = script.readline(1024).decode(errors="replace")
        words = first_line.removeprefix("#!").split()
        if not first_line.startswith("#!") or not any(PYTHON.fullmatch(Path(word).name) for word in words):
            raise refusal
        return words, 0
    start = 1
    while start < len(command) and (PLAIN_OPTION.fullmatch(command[start]) or command[start] in OPTIONS_WITH_VALUE):
        start += 2 if command[start] in OPTIONS_WITH_VALUE else 1
    program = command[start:]
    is_file = len(program) > 0 and not program[0].startswith("-")
    is_module = len(program) > 1 and program[0] == "-m"
    if not (is_file or is_module):
        raise refusal
    return list(command[:start]), start


class PythonLauncher:
    """The process that forks the instances. All end when their sockets close, so none outlives logproof."""

    def __init__(self, application: Application) -> None:
        python, self._program_index = split_command(application.command)
        environment = {**os.environ, **application.environment, **FIXED_VARIABLES}
        self.is_warm = False
        """Whether the launcher has imported the libraries of the application."""
        self._requests, theirs = socket.socketpair()
        with theirs:
            command = [*python, str(BOOTSTRAP), str(theirs.fileno())]
            self._process = subprocess.Popen(command, pass_fds=(theirs.fileno(),), env=environment)  # noqa: S603

    def prepare_run(self) -> None:
        """A copy leaves nothing behind."""

    def failure(self) -> str:
        return ""

    def encode(self, settings: ProcessSettings) -> bytes:
        fields = {
            "arguments": self._arguments_of(settings.command),
            "environment": settings.environment,
            "output": str(settings.output),
            "ports": settings.ports,
            "seed": settings.seed,
            "timing": settings.seed if settings.has_delays else 0,
            "is_debugged": settings.is_debugged,
            "reports_modules": not self.is_warm,
        }
        return json.dumps(fields).encode()

    def _arguments_of(self, command: Sequence[str]) -> list[str]:
        """The file or `-m` and the module, and what follows."""
        if self._program_index == 0:
            return [shutil.which(command[0]) or command[0], *command[1:]]
        return list(command[self._program_index :])

    def fork(self) -> socket.socket:
        """The socket of a new process."""
        return self._request(FORK)

    def preload(self, modules: Iterable[str]) -> None:
        with self._request(PRELOAD) as connection:
            connection.sendall(" ".join(modules).encode())
        self.is_warm = True

    def _request(self, request: bytes) -> socket.socket:
        ours, theirs = socket.socketpair()
        with theirs, suppress(ConnectionError):  # then our end is closed, as that of a process that has crashed
            socket.send_fds(self._requests, [request], [theirs.fileno()])
        return ours

    def close(self) -> None:
        self._requests.close()
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(END_SECONDS)
        self._process.kill()
        self._process.wait()
