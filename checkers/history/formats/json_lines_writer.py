"""Records a history while it happens, from many threads, as one line of JSON per event.

The history is written to a file next to the requested one, with ".partial" added to its name, and renamed when the
recording is complete. If the recording is interrupted, the partial file stays, and the next one adds "-2.partial".
The partial file is a valid prefix of the recording at every moment: each line is passed to the operating system as a
whole before the next one is numbered, and a line that was written only in part is cut off again. The format is that of
docs/reference/history-format.md. An invoke must be recorded before the call that it stands for, and a completion after
it; otherwise the order in real time means nothing.

Left out: fsync; the file survives the program, not the machine.
"""

import json
import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from threading import Lock
from types import TracebackType
from typing import Literal, Self

from logproof.checkers.history.events.history import Json
from logproof.checkers.host.clock import now
from logproof.checkers.host.files.atomic_write import copy_mode, explained_errors, is_replaceable
from logproof.checkers.host.files.outputs import HISTORY, check_output, numbered_names, refuse_other_file
from logproof.checkers.results.verdict import UserError

Completion = Literal["ok", "fail", "info"]
LINE_FIELDS = ("index", "time", "process", "type", "f", "value", "error")
NANOSECONDS = 1_000_000_000
PARTIAL = ".partial"


@dataclass(frozen=True, slots=True)
class Event:
    """An event to be recorded. `fields` has further fields, whose names must differ from those in LINE_FIELDS."""

    type: Literal["invoke"] | Completion
    process: int | str
    function: str
    value: Json = None
    error: Json = None
    fields: Mapping[str, Json] = field(default_factory=dict)


def line_of(event: Event, index: int, time: int) -> bytes:
    """The line of an event that happened at a time in nanoseconds."""
    line: dict[str, Json] = {
        "index": index,
        "time": time,
        "process": event.process,
        "type": event.type,
        "f": event.function,
        "value": event.value,
    }
    if event.error is not None:
        line["error"] = event.error
    return json.dumps(line | dict(event.fields), separators=(",", ":")).encode() + b"\n"


def create_partial_file(path: Path) -> tuple[Path, int]:
    """A new file beside a path, and its descriptor. An existing one may be the only copy of another recording."""
    names = numbered_names(path.with_name(f"{path.name}{PARTIAL}"))
    while True:
        partial = next(names)
        with suppress(FileExistsError):
            return partial, os.open(partial, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o666)


class Recorder:
    """Records events to a file. Any thread may call it.

    At the end of a `with` block that raises nothing, the recording replaces the requested file, if it has any event.
    A pipe or a device is written directly. Raises UserError if the file can't be created or written. Every later event
    raises the error again, so that nothing continues unrecorded.
    """

    def __init__(self, path: Path) -> None:
        check_output(path, HISTORY)
        self.path = path
        self.partial = path
        """The file that has the events until the recording is complete."""
        self._lock = Lock()
        self._count = 0
        self._written_bytes = 0
        self._failure: UserError | None = None
        with explained_errors(path):
            if is_replaceable(path):
                self.partial, self._descriptor = create_partial_file(path.resolve())
                copy_mode(path, self._descriptor)
            else:
                self._descriptor = os.open(path, os.O_WRONLY | os.O_APPEND)
        self._start = now()

    def __len__(self) -> int:
        return self._count

    def record(self, event: Event) -> int:
        """Write an event and return its index. Indexes follow the order of the lines, and times never decrease."""
        clashing = set(event.fields) & set(LINE_FIELDS)
        assert not clashing, f"fields of the line's own: {sorted(clashing)}"
        with self._lock:
            if self._failure is not None:
                raise self._failure
            index = self._count
            self._write(line_of(event, index, round((now() - self._start) * NANOSECONDS)))
            self._count = index + 1
            return index

    def _write(self, line: bytes) -> None:
        rest = memoryview(line)
        try:
            while rest:
                rest = rest[os.write(self._descriptor, rest) :]
        except OSError as error:
            if self._has_partial_file:
                with suppress(OSError):
                    os.ftruncate(self._descriptor, self._written_bytes)
            self._failure = UserError(
                f"{self.path}: the recording ends after event {self._count - 1}: {error.strerror}"
            )
            raise self._failure from error
        self._written_bytes += len(line)

    @property
    def _has_partial_file(self) -> bool:
        return self.partial != self.path

    @property
    def partial_notice(self) -> str:
        """Where the events of an incomplete recording are, and how many there are; empty if there are none."""
        return f"what was recorded until then, events: {self._count:,}, is in {self.partial}" if self._count else ""

    def close(self) -> None:
        """Close the file and leave it where it is. Further calls do nothing."""
        with self._lock:
            if self._descriptor >= 0:
                os.close(self._descriptor)
                self._descriptor = -1
                self._failure = UserError(f"{self.path}: the recording is closed")
                if self._has_partial_file and self.partial.stat().st_size == 0:
                    self.partial.unlink()

    def finish(self) -> None:
        """Close the file and rename it to the requested name, if it has any event. Raises UserError if that fails."""
        self.close()
        if self._count and self._has_partial_file:
            try:
                refuse_other_file(self.path, HISTORY)
                with explained_errors(self.path):
                    self.partial.replace(self.path.resolve())
            except UserError as error:
                raise UserError(f"{error}; {self.partial_notice}") from error

    def discard(self) -> None:
        """Close the file and delete it. What the requested file has stays."""
        self.close()
        if self._has_partial_file:
            self.partial.unlink(missing_ok=True)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if kind:
            self.close()
        else:
            self.finish()
