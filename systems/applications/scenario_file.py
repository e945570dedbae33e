"""A saved scenario: the task of an application, and the faults under which it fails. It never has a command."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Final, Literal

import msgspec

from logproof.checkers.files.atomic_write import write_atomically
from logproof.checkers.files.decompress import read_chunks
from logproof.checkers.verdict import UserError
from logproof.systems.applications.application import MESSAGES_MAX, Message, Task, identity_of
from logproof.systems.applications.faults import REFUSALS, Action, Fault, Point, Scenario
from logproof.systems.wire.apis.table import error_code

BYTES_MAX: Final = 64 << 20


class SavedPoint(msgspec.Struct, forbid_unknown_fields=True):
    """See `Point`."""

    request: str
    number: Annotated[int, msgspec.Meta(ge=1)]


class SavedFault(msgspec.Struct, forbid_unknown_fields=True, omit_defaults=True):
    """See `Fault`."""

    action: Action
    at: SavedPoint
    error: str = ""
    until: SavedPoint | None = None


class SavedRecord(msgspec.Struct, forbid_unknown_fields=True):
    """A record of the input."""

    key: str
    value: str


class Saved(msgspec.Struct, forbid_unknown_fields=True):
    """The file."""

    format: Literal["logproof-scenario"]
    version: Literal[1]
    input: str
    outputs: tuple[str, ...]
    promises: tuple[str, ...]
    id: str | None
    faults: tuple[SavedFault, ...]
    records: Annotated[tuple[SavedRecord, ...], msgspec.Meta(min_length=1, max_length=MESSAGES_MAX)]


def save_scenario(path: Path, task: Task, scenario: Scenario) -> None:
    """Write a file. Raises UserError."""
    faults = tuple(
        SavedFault(action, SavedPoint(*at), error, None if until is None else SavedPoint(*until))
        for action, at, error, until in scenario
    )
    records = tuple(SavedRecord(message.key, message.value) for message in task.messages)
    saved = Saved("logproof-scenario", 1, task.input, task.outputs, task.promises, task.id_field, faults, records)
    write_atomically(path, msgspec.json.format(msgspec.json.encode(saved)) + b"\n")


def load_scenario(path: Path) -> tuple[Task, Scenario]:
    """Read a file. Raises UserError."""
    data = b"".join(read_chunks(path, bytes_max=BYTES_MAX))
    try:
        saved = msgspec.json.decode(data, type=Saved)
        messages = tuple(Message(it.key, it.value, identity_of(it.value, saved.id)) for it in saved.records)
        if len({message.identity for message in messages}) < len(messages):
            raise UserError("each record must be unique")
        task = Task(saved.input, saved.outputs, saved.promises, messages, saved.id)
        return task, tuple(map(fault_of, saved.faults))
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError, UserError) as error:
        raise UserError(f"{path}: no scenario as `logproof app --save` writes it: {error}") from error


def fault_of(saved: SavedFault) -> Fault:
    """A fault of a file. Raises UserError."""
    at, until = (None if it is None else Point(it.request, it.number) for it in (saved.at, saved.until))
    assert at is not None
    for point in (at, until or at):
        if point.api not in REFUSALS:
            raise UserError(f"the request {point.api!r} must be one of {', '.join(REFUSALS)}")
    if saved.action in ("refuse", "fail after"):
        error_code(saved.error)
    if saved.action != "kill before" and (saved.action == "hold") != (until is not None):
        raise UserError(f"the fault at {at}: a hold needs `until`, a kill before may have it, and no other fault")
    return Fault(saved.action, at, saved.error, until)
