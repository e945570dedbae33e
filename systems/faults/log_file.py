"""The log file of a server. Waiting for a message in it replaces guessing how long something takes."""

import re
from contextlib import suppress
from pathlib import Path

from logproof.checkers.host.clock import now, sleep
from logproof.checkers.host.masking import without_secrets

LOOK_SECONDS = 0.005
TAIL_LINES = 5
CRASH_LINES = 200
CRASH = re.compile(r"panic:|fatal error:|thread .* panicked|Exception in thread|Caused by:")
"""How Go, Rust and Java report why a program has ended."""


class LogFile:
    """A log file that is still being written. Positions are in bytes."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def end(self) -> int:
        """The current end of the file."""
        return self.path.stat().st_size if self.path.exists() else 0

    def lines(self, pattern: str, since: int = 0) -> list[str]:
        """The lines after a position that match a regular expression."""
        with self.path.open("rb") as file:
            file.seek(since)
            return [line for line in file.read().decode(errors="replace").splitlines() if re.search(pattern, line)]

    def wait_for(self, pattern: str, since: int = 0, seconds: float = 60.0) -> str:
        """Wait for the first line after a position that matches a pattern. Raises TimeoutError if none appears."""
        deadline = now() + seconds
        while now() < deadline:
            if lines := self.lines(pattern, since):
                return lines[0]
            sleep(LOOK_SECONDS)
        raise TimeoutError(f"{self.path.name}: no line with {pattern!r} in {seconds:.0f} s")

    def tail(self) -> str:
        """The last lines, for an error message, after the line that begins their stack trace."""
        with suppress(OSError):
            last_lines = self.path.read_text(errors="replace").splitlines()[-CRASH_LINES:]
            lines = without_secrets("\n".join(last_lines)).splitlines()
            causes = [line for line in lines[:-TAIL_LINES] if CRASH.match(line)]
            shown = lines[-TAIL_LINES:]
            if causes:
                shown = [causes[-1], "...", *shown]
            return f"{self.path} ends with:\n  " + "\n  ".join(shown)
        return f"{self.path} can't be read"
