"""Commands of `logproof`, run in the process of the tests."""

from __future__ import annotations

import json
import signal
from collections.abc import Callable
from contextlib import redirect_stdout
from io import StringIO
from typing import Any

from logproof.cli.main import main


def logproof(*arguments: object) -> tuple[int, list[str]]:
    """The exit code of a command, and the lines that it prints."""
    return capture(lambda: main([str(argument) for argument in arguments]))


def logproof_json(*arguments: object) -> tuple[int, Any]:
    """The exit code of a command with --json, and the one value that it prints."""
    code, lines = logproof(*arguments, "--json")
    return code, json.loads("\n".join(lines))


def capture(run: Callable[[], int]) -> tuple[int, list[str]]:
    """What a function returns, and the lines that it prints."""
    with redirect_stdout(StringIO()) as printed:
        code = run()
    return code, printed.getvalue().splitlines()


def heed_ctrl_c():
    """For a child process. It would inherit that SIGINT is ignored, as it is in a shell's background jobs."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)
