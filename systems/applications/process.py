"""The command of an application, the end of its output, and the commands of --effects and --decode."""

import os
import re
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from logproof.checkers.host.masking import note_secrets, without_secrets
from logproof.checkers.results.verdict import UserError

TAIL_BYTES = 32 << 10
TAIL_LINES = 12
LINE_MAX: Final = 400
STACK_FRAME: Final = re.compile(r"\s+(at \S|\.\.\. \d+ )")
"""A line of a stack trace of Java or Node.js. These would crowd out the error."""
COMMAND_SECONDS: Final = 60.0


class CommandFailed(Exception):
    """A command of the user has failed. The command of --effects may fail until the application has made its table."""


def require_program(command: Sequence[str]) -> None:
    """Raise UserError unless a command begins with a program."""
    if not command:
        raise UserError("name the command that starts the application, as in: -- python worker.py")
    if shutil.which(command[0]) is None:
        program = without_secrets(command[0])
        raise UserError(f"{program!r} is not a program on the PATH; give the program and each argument by itself")


def last_lines(output: Path) -> str:
    """The end of what a process has printed."""
    with suppress(OSError), output.open("rb") as file:
        file.seek(max(output.stat().st_size - TAIL_BYTES, 0))
        text = without_secrets(file.read().decode(errors="replace"))
        lines = [line for line in text.splitlines() if not STACK_FRAME.match(line)]
        return "\n".join(line.expandtabs(4)[:LINE_MAX] for line in lines[-TAIL_LINES:])
    return ""


def printed_effects(command: str, directory: Path) -> list[bytes]:
    """The lines that a command of the shell prints. Raises CommandFailed."""
    printed = output_of(command.replace("{directory}", str(directory)), {"LOGPROOF_DIRECTORY": str(directory)})
    return [line for line in printed.splitlines() if line.strip()]


def output_of(command: str, variables: Mapping[str, str], given: bytes = b"") -> bytes:
    """What a command of the shell prints for some standard input. Raises CommandFailed."""
    note_secrets([command], variables)
    try:
        process = subprocess.run(  # noqa: S602 - the user's own command
            command,
            shell=True,
            input=given,
            capture_output=True,
            env={**os.environ, **variables},
            timeout=COMMAND_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:  # its message has the command
        raise CommandFailed(f"it took more than {COMMAND_SECONDS:.0f} s") from None
    if process.returncode:
        raise CommandFailed(describe_exit(process.returncode, without_secrets(process.stderr.decode(errors="replace"))))
    return process.stdout


def describe_exit(code: int, printed: str) -> str:
    """An exit code, with the last line of the output."""
    _, _, last_line = printed.strip().rpartition("\n")
    return f"it exits with {code}: {last_line[:200]}" if last_line else f"it exits with {code}"
