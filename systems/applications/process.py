"""A process of an application, which can't outlive logproof.

It has a process group of its own. A shell in that group waits for the end of a pipe from logproof, and then kills the
group. So nothing is left behind, however logproof ends.
"""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from logproof.checkers.verdict import UserError

WATCHED: Final = 'exec 3<&0; (read -r _ <&3; kill -9 0) >/dev/null 2>&1 & exec "$@" </dev/null 3<&-'
TAIL_BYTES, TAIL_LINES = 4096, 12


def require_program(command: Sequence[str]) -> None:
    """Raise UserError unless a command begins with a program."""
    if not command:
        raise UserError("name the command that starts the application, as in: -- python worker.py")
    if shutil.which(command[0]) is None:
        raise UserError(f"{command[0]!r} is no program on the PATH; give the program and each argument by itself")


class Process:
    """It runs from its creation on, and appends what it prints to a file."""

    def __init__(self, command: Sequence[str], environment: Mapping[str, str], output: Path) -> None:
        with output.open("ab") as file:
            self._process = subprocess.Popen(  # noqa: S603 - the user's own command
                ["/bin/sh", "-c", WATCHED, "logproof", *command],
                stdin=subprocess.PIPE,
                stdout=file,
                stderr=file,
                env={**os.environ, "PYTHONUNBUFFERED": "1", **environment},
                start_new_session=True,
            )

    @property
    def exit_code(self) -> int | None:
        """None while it runs."""
        return self._process.poll()

    def kill(self) -> None:
        """Kill it and all that it has started."""
        assert self._process.stdin is not None
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.stdin.close()
        self._process.wait()


def last_lines(output: Path) -> str:
    """The end of what processes have printed."""
    with output.open("rb") as file:
        file.seek(max(output.stat().st_size - TAIL_BYTES, 0))
        return "\n".join(file.read().decode(errors="replace").splitlines()[-TAIL_LINES:])
