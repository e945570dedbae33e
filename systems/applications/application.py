"""An application as the search knows it: its command, its topics, the messages that it gets, and what it promises."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import count, islice
from pathlib import Path
from typing import Final, Literal, NamedTuple

from logproof.checkers.files.decompress import numbered_lines, read_chunks
from logproof.checkers.verdict import UserError
from logproof.model.client.partitioner import partition_of

PROMISES: Final[Mapping[str, tuple[str, ...]]] = {
    "at-least-once": ("lost",),
    "at-most-once": ("repeated",),
    "exactly-once": ("lost", "repeated"),
    "order": ("reordered",),
}
"""What each promise rules out. With `order`, the first outputs for the messages of a key are in their order."""
MESSAGES, MESSAGES_MAX, PARTITIONS = 6, 1_000, 2
Kind = Literal["lost", "repeated", "reordered", "stuck"]


class Message(NamedTuple):
    """A record of the input, and what its outputs are known by."""

    key: str
    value: str
    identity: str

    @property
    def partition(self) -> int:
        """The one that Kafka's partitioner chooses."""
        return partition_of(self.key.encode(), PARTITIONS)


class Breach(NamedTuple):
    """What has happened to some messages, against a promise."""

    kind: Kind
    messages: tuple[Message, ...]


@dataclass(frozen=True, slots=True)
class Task:
    """All that is asked of an application. It has nothing that could be run."""

    input: str
    outputs: tuple[str, ...]
    promises: tuple[str, ...]
    messages: tuple[Message, ...]
    id_field: str | None = None

    def __post_init__(self) -> None:
        if not self.promises or not set(self.promises) <= set(PROMISES):
            raise UserError(f"promise {', '.join(self.promises)!r}: must be one or more of {', '.join(PROMISES)}")
        if self.input in self.outputs:
            raise UserError(f"topic {self.input!r}: can't be both the input and an output")

    def forbids(self, kind: Kind) -> bool:
        """Whether a promise rules something out."""
        return any(kind in PROMISES[promise] for promise in self.promises)

    def breach_in(self, outputs: Sequence[Sequence[str]]) -> Breach | None:
        """What no later output can make up for. Each sequence has the identities in one output, in order."""
        counts = Counter(identity for output in outputs for identity in output)
        if self.forbids("repeated") and (again := tuple(it for it in self.messages if counts[it.identity] > 1)):
            return Breach("repeated", again)
        numbers = {message.identity: number for number, message in enumerate(self.messages)}
        for output in outputs if self.forbids("reordered") else ():
            latest: dict[str, int] = {}
            for number in (numbers[identity] for identity in dict.fromkeys(output) if identity in numbers):
                message = self.messages[number]
                if latest.setdefault(message.key, number) > number:
                    return Breach("reordered", (message, self.messages[latest[message.key]]))
                latest[message.key] = number
        return None


@dataclass(frozen=True, slots=True)
class Application:
    """How an application is run, and where its effects are if they are in no topic."""

    command: tuple[str, ...]
    effects: Callable[[Path], Iterable[object]] | None = None
    """Gets the directory of a trial, and returns what was written: whole payloads, or the values of the id field."""
    environment: Mapping[str, str] = field(default_factory=dict)
    patience: float = 15.0
    """After so many seconds without a new output, commit or fault, it counts as stuck."""


def identity_of(payload: object, id_field: str | None) -> str:
    """What a message is known by: a field of it, or all of it. JSON is the same however it is written."""
    value = payload.decode(errors="replace") if isinstance(payload, bytes) else payload
    with suppress(ValueError, RecursionError):
        value = json.loads(value, parse_float=number_of) if isinstance(value, str) else value
    if id_field is not None and isinstance(value, dict):
        value = field_of(value, id_field)
        return identity_of(value, None)
    return value if isinstance(value, str) else json.dumps(value, sort_keys=True, ensure_ascii=False, default=str)


def number_of(text: str) -> float:
    """A number of JSON. Languages differ in whether they write 12 or 12.0."""
    return int(number) if (number := float(text)).is_integer() else number


def field_of(value: object, path: str) -> object:
    """The value at a path with dots, or None."""
    for name in (path,) if isinstance(value, dict) and path in value else path.split("."):
        value = value.get(name) if isinstance(value, dict) else None
    return value


def spread_keys() -> list[str]:
    """A key for each partition."""
    keys = (f"key-{number}" for number in count())
    return [next(key for key in keys if partition_of(key.encode(), PARTITIONS) == n) for n in range(PARTITIONS)]


def messages_of(values: Iterable[tuple[str, str]], id_field: str | None, key_field: str | None) -> tuple[Message, ...]:
    """The messages with some payloads, each given with its place. Raises UserError."""
    keys, found = spread_keys(), dict[str, tuple[str, Message]]()
    for number, (place, value) in enumerate(islice(values, MESSAGES_MAX + 1)):
        if number == MESSAGES_MAX:
            raise UserError(f"{place}: there may be {MESSAGES_MAX:,} records at most; six to ten are enough")
        if id_field is not None:
            require_field(place, value, id_field)
        key = keys[number % PARTITIONS] if key_field is None else require_field(place, value, key_field)
        message = Message(key, value, identity_of(value, id_field))
        if (first := found.setdefault(message.identity, (place, message))[0]) != place:
            raise UserError(f"{place}: {message.identity[:60]} is also in {first}; each record must be unique")
    return tuple(message for _, message in found.values())


def require_field(place: str, payload: str, path: str) -> str:
    """A field of a payload, as text. Raises UserError."""
    try:
        value = field_of(json.loads(payload), path)
    except (ValueError, RecursionError):
        value = None
    if value is None:
        raise UserError(f"{place}: {payload[:60]!r} must be a JSON object with the field {path}")
    return value if isinstance(value, str) else json.dumps(value)


def default_values() -> list[tuple[str, str]]:
    """The payloads if the user gives none."""
    return [(f"record {n} of the default input", json.dumps({"id": n})) for n in range(1, MESSAGES + 1)]


def read_values(path: Path) -> Iterable[tuple[str, str]]:
    """The payloads in a file, one on each line. Raises UserError."""
    is_empty = True
    for number, line in numbered_lines(read_chunks(path), str(path)):
        try:
            text = line.decode().rstrip("\r\n")
        except UnicodeDecodeError as error:
            raise UserError(f"{path}, line {number}: byte {error.start + 1} is no UTF-8; save it as UTF-8") from error
        if text.strip():
            is_empty = False
            yield f"{path}, line {number}", text
    if is_empty:
        raise UserError(f"{path}: has no record; write one payload on each line")
