"""A saved scenario: the task of an application, and the faults under which it fails. It never has a command.

Version 1 has one input, records that are text, and one round. Its cluster had transactions of version 1.
Versions 3 to 8 have added faults and optional fields. Those before 5 have `FORMER_NAMES`.
Version 9 says which logproof has written it.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Final, Literal, cast

import msgspec

from logproof.checkers.host.files.decompress import read_chunks
from logproof.checkers.host.files.outputs import SCENARIO, write_output
from logproof.checkers.results.verdict import UserError
from logproof.systems.applications.application import Message, Task, identity_of
from logproof.systems.applications.baseline import ROUNDS_MAX
from logproof.systems.applications.faults import (
    FILE_CHANGE,
    LASTING,
    LOCAL_WRITE,
    REFUSALS,
    WRITES,
    Action,
    Point,
    RequestFault,
    Script,
)
from logproof.systems.applications.records import MESSAGES_MAX
from logproof.systems.wire.apis.table import error_code
from logproof.version import __version__

BYTES_MAX: Final = 64 << 20
FormerName = Literal["lose answer", "late answer", "hold", "cut off leader"]
FORMER_NAMES: Final[Mapping[str, Action]] = {
    "lose answer": "lose response",
    "late answer": "delay response",
    "hold": "delay request",
    "cut off leader": "isolate leader",
}


class SavedPoint(msgspec.Struct, forbid_unknown_fields=True):
    """The stored form of `Point`."""

    request: str
    number: Annotated[int, msgspec.Meta(ge=1)]


class SavedFault(msgspec.Struct, forbid_unknown_fields=True, omit_defaults=True):
    """The stored form of `RequestFault`."""

    action: Action | FormerName
    at: SavedPoint
    error: str = ""
    until: SavedPoint | None = None
    seconds: Annotated[float, msgspec.Meta(ge=0, le=86_400)] = 0.0


class Binary(msgspec.Struct, forbid_unknown_fields=True):
    """Bytes that are no UTF-8."""

    base64: bytes


Data = str | Binary | None


class SavedRecord(msgspec.Struct, forbid_unknown_fields=True, omit_defaults=True):
    """A record of the input. Without a topic, it is one of the first input."""

    key: Data
    value: Data
    headers: tuple[tuple[Data, Data], ...] = ()
    topic: str = ""


class Saved(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """The file. `earlier` has the faults of the rounds before the one that fails."""

    format: Literal["logproof-scenario"]
    version: Literal[1, 2, 3, 4, 5, 6, 7, 8, 9]
    logproof: str = ""
    input: str | tuple[str, ...]
    outputs: tuple[str, ...]
    promises: tuple[str, ...]
    id: str | None
    faults: tuple[SavedFault, ...]
    records: Annotated[tuple[SavedRecord, ...], msgspec.Meta(min_length=1, max_length=MESSAGES_MAX)]
    earlier: Annotated[tuple[tuple[SavedFault, ...], ...], msgspec.Meta(max_length=ROUNDS_MAX)] = ()
    numbered: bool = False
    expect: str = "input"
    topics: dict[str, Annotated[int, msgspec.Meta(ge=1)]] = {}
    transaction_version: Literal[1, 2] = 1
    output_id: str | msgspec.UnsetType = msgspec.UNSET
    schemas: dict[str, str] | msgspec.UnsetType = msgspec.UNSET


def saved_data(data: bytes | None) -> Data:
    """Bytes as text if they are UTF-8, or else as Base64."""
    try:
        return None if data is None else data.decode()
    except UnicodeDecodeError:
        return Binary(data or b"")


def bytes_of(data: Data) -> bytes | None:
    """The bytes that were saved."""
    if isinstance(data, str):
        return data.encode()
    return data.base64 if data else None


def save_scenario(path: Path, task: Task, script: Script) -> None:
    """Write a file. Raises UserError."""
    write_output(path, SCENARIO, encode_scenario(task, script))


def saved_fault(fault: RequestFault) -> SavedFault:
    until = None if fault.until is None else SavedPoint(*fault.until)
    return SavedFault(fault.action, SavedPoint(*fault.at), fault.error, until, fault.seconds)


def saved_record(message: Message, inputs: tuple[str, ...]) -> SavedRecord:
    headers = tuple(
        (saved_data(name.encode(errors="surrogateescape")), saved_data(value)) for name, value in message.headers
    )
    topic = "" if message.topic in inputs[:1] else message.topic
    return SavedRecord(saved_data(message.key), saved_data(message.value), headers, topic)


def encode_scenario(task: Task, script: Script) -> bytes:
    """The content of a file."""
    *earlier, faults = (tuple(map(saved_fault, scenario)) for scenario in script.rounds)
    records = tuple(saved_record(message, task.inputs) for message in task.messages)
    saved = Saved(
        format="logproof-scenario",
        version=9,
        logproof=__version__,
        input=task.inputs,
        outputs=task.outputs,
        promises=task.promises,
        id=task.id_field,
        faults=faults,
        records=records,
        earlier=tuple(earlier),
        numbered=task.is_numbered,
        expect=task.expect,
        topics=dict(task.topics),
        transaction_version=2 if script.transaction_version == 2 else 1,
        output_id=task.output_id_field or msgspec.UNSET,
        schemas=dict(task.schemas) or msgspec.UNSET,
    )
    return msgspec.json.format(msgspec.json.encode(saved)) + b"\n"


def load_scenario(path: Path) -> tuple[Task, Script]:
    """Read a file. Raises UserError."""
    return decode_scenario(read_file(path), path)


def read_file(path: Path) -> bytes:
    """The bytes of a file, which may be compressed. Raises UserError."""
    return b"".join(read_chunks(path, bytes_max=BYTES_MAX))


def decode_scenario(data: bytes, path: Path) -> tuple[Task, Script]:
    """The task and the script in the bytes of a file. Raises UserError, which names `path`."""
    try:
        saved = msgspec.json.decode(data, type=Saved)
        inputs = (saved.input,) if isinstance(saved.input, str) else saved.input
        messages = tuple(message_of(record, inputs) for record in saved.records)
        if saved.expect == "input":
            identities = {identity_of(message.value, saved.id) for message in messages}
            if len(identities) < len(messages):
                raise UserError("each record must be unique")
        task = Task(
            inputs=inputs,
            outputs=saved.outputs,
            promises=saved.promises,
            messages=messages,
            id_field=saved.id,
            expect=saved.expect,
            topics=saved.topics,
            is_numbered=saved.numbered,
            output_id_field=saved.output_id or None,
            schemas=saved.schemas or {},
        )
        rounds = tuple(tuple(map(fault_of, faults)) for faults in (*saved.earlier, saved.faults))
        script = Script(rounds, saved.transaction_version)
        if len(script.counted_writes) > 1:
            raise UserError(f"its kills count both a {LOCAL_WRITE!r} and a {FILE_CHANGE!r}; choose one of them")
        return task, script
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError, UserError) as error:
        raise UserError(f"{path}: no scenario as `logproof app --save` writes it: {error}") from error


def message_of(saved: SavedRecord, inputs: tuple[str, ...]) -> Message:
    """A record of a file. Raises UserError."""
    topics = inputs or ("",)  # a record for --feed has no topic
    topic = saved.topic or topics[0]
    if topic not in topics:
        raise UserError(f"the topic {topic!r} of a record must be an input")
    headers = (
        ((bytes_of(name) or b"").decode(errors="surrogateescape"), bytes_of(value)) for name, value in saved.headers
    )
    return Message(topic, bytes_of(saved.key), bytes_of(saved.value), tuple(headers))


def fault_of(saved: SavedFault) -> RequestFault:
    """A fault of a file. Raises UserError."""
    at = Point(saved.at.request, saved.at.number)
    until = None if saved.until is None else Point(saved.until.request, saved.until.number)
    action = FORMER_NAMES.get(saved.action) or cast("Action", saved.action)
    if action == "kill at write":
        if at.api not in REFUSALS or until is None or until.api not in (LOCAL_WRITE, FILE_CHANGE):
            needed = f"a {LOCAL_WRITE!r} in `until`, or a {FILE_CHANGE!r}"
            raise UserError(f"the fault at {at}: {action} begins at a request, and needs {needed}")
        return RequestFault(action, at, until=until)
    for point in (at, until or at):
        if point.api not in REFUSALS:
            raise UserError(f"the request {point.api!r} must be one of {', '.join(REFUSALS)}")
    if saved.action in ("refuse", "fail after", "refuse always", "outage"):
        error_code(saved.error)  # raises UserError for an unknown name
    if saved.action in LASTING and (at.api not in WRITES or not saved.seconds):
        raise UserError(f"the fault at {at}: {saved.action} needs `seconds`, and begins at a Produce")
    if action != "kill before" and (action == "delay request") != (until is not None):
        raise UserError(f"the fault at {at}: `until` is needed by delay request, and otherwise only for kill before")
    return RequestFault(action, at, saved.error, until, saved.seconds)
