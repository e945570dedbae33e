"""The JVM in which the simulated processes of one Java program run."""

import os
import socket
import subprocess
from collections.abc import Iterable, Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import IO, Final

from logproof.checkers.host.masking import without_secrets
from logproof.checkers.results.verdict import UserError
from logproof.systems.jvm.agent_build import MAIN_CLASS, build_agent
from logproof.systems.jvm.command import JavaCommand
from logproof.systems.jvm.compiler import QUICK_START

MEMORY: Final = (
    "-Xmx2g",
    "-Xms128m",
    "-XX:MetaspaceSize=192m",
    "-XX:SoftRefLRUPolicyMSPerMB=0",
    "-XX:+ExitOnOutOfMemoryError",
)
PROCESSES_MAX: Final = 200
"""After so many class loaders, the JVM is replaced between two runs. Tables of the JDK keep some of them alive."""
END_SECONDS: Final = 2.0


def encode_settings(settings: Mapping[str, Iterable[object]]) -> bytes:
    """The values of each name, as Settings.java reads them."""
    entries = (f"{name}={value}\0" for name, values in settings.items() for value in values)
    return "".join(entries).encode(errors="replace")


def describe_end(jvm: subprocess.Popen[bytes], errors: IO[bytes]) -> str:
    with suppress(subprocess.TimeoutExpired):
        jvm.wait(END_SECONDS)
    errors.seek(0)
    lines = without_secrets(errors.read().decode(errors="replace")).splitlines()
    messages = [line for line in lines if line.strip() and not line.startswith("\t") and "VM warning" not in line]
    return ": ".join((f"the JVM has ended with exit code {jvm.returncode}", *messages[-1:]))


class JvmHost:
    """Starts a process for each connection. The JVM ends when its input closes, so it never outlives logproof.

    With `shares_classes`, all processes have one class loader. That is several times as fast, and right only if no
    static field changes what a process does.
    """

    def __init__(self, command: JavaCommand, *, shares_classes: bool = False) -> None:
        """Raises UserError."""
        self._command = command
        self._shares_classes = shares_classes
        self._agent = build_agent(command.java)
        self._start()

    def _start(self) -> None:
        self._resources = ExitStack()
        folder = self._resources.enter_context(TemporaryDirectory(prefix="logproof-jvm-"))
        self._errors = self._resources.enter_context(TemporaryFile())  # noqa: SIM115 - `close` closes it
        self._socket_path = str(Path(folder, "socket"))
        self._processes = 0
        command = [self._command.java, *QUICK_START, *MEMORY, f"-Djava.io.tmpdir={folder}", *self._command.options]
        command += [*self._agent.options, "-cp", str(self._agent.jar), MAIN_CLASS]
        command += [self._socket_path, os.pathsep.join(self._command.class_path), str(self._shares_classes)]
        self._jvm = subprocess.Popen(  # noqa: S603 - the user's java
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._errors, start_new_session=True
        )
        assert self._jvm.stdout is not None
        printed = []
        for line in self._jvm.stdout:
            if line == b"ready\n":
                return
            printed.append(without_secrets(line.decode(errors="replace").strip()))
        reason = " ".join([self.failure(), *printed[:2]])
        self.close()
        raise UserError(reason)

    def renew(self) -> None:
        """Replace a JVM that has ended or is worn out. Call this only while it has no process."""
        is_worn_out = self._processes > PROCESSES_MAX and not self._shares_classes
        if is_worn_out or self._jvm.poll() is not None:
            self.close()
            self._start()

    def connect(self) -> socket.socket:
        """The socket of a new process."""
        self._processes += 1
        connection = socket.socket(socket.AF_UNIX)
        with suppress(OSError):  # then its first use fails, as if the JVM had ended a moment later
            connection.connect(self._socket_path)
        return connection

    def failure(self) -> str:
        """Why the JVM has ended. A JVM that runs closes no socket before logproof does."""
        return describe_end(self._jvm, self._errors)

    def close(self) -> None:
        self._jvm.kill()
        self._jvm.communicate()
        self._resources.close()
