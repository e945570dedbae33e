"""An application as the search knows it: its command, its topics, the messages that it gets, and what it promises."""

import json
import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Literal, NamedTuple

from logproof.checkers.results.verdict import UserError
from logproof.systems.schema_registry.registry import SchemaRegistry

Kind = Literal["lost", "repeated", "reordered", "wrong", "unexpected", "stuck", "skipped"]
ONCE_UNLESS_FAILURE: Final = "once-unless-failure"
"""It also rules out repeats, as long as nothing has failed. See `Ledger.forbids_repeats`."""
PROMISES: Final[Mapping[str, tuple[Kind, ...]]] = {
    "at-least-once": ("lost",),
    "at-most-once": ("repeated",),
    ONCE_UNLESS_FAILURE: ("lost",),
    "exactly-once": ("lost", "repeated"),
    "order": ("reordered",),
}
"""What each promise rules out. With `order`, the first outputs for the messages of a key are in their order."""
EXPECTATIONS: Final = ("input", "baseline", "last-per-key")
"""The right output is like the input, or is that of the run without faults, or has its last value for each key."""
INPUT_PARTITIONS = 2
PARTITIONS_MAX = 200


class Message(NamedTuple):
    """A record of an input. One for the command of --feed has no topic."""

    topic: str
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...] = ()

    @property
    def size(self) -> int:
        headers = sum(len(name) + len(value or b"") for name, value in self.headers)
        return len(self.key or b"") + len(self.value or b"") + headers


@dataclass(frozen=True, slots=True)
class Task:
    """All that is asked of an application. It is only data; the commands are in `Application`."""

    inputs: tuple[str, ...]
    outputs: tuple[str, ...]
    promises: tuple[str, ...]
    messages: tuple[Message, ...] = ()
    """The input of the first round."""
    id_field: str | None = None
    expect: str = "input"
    topics: Mapping[str, int] = field(default_factory=dict)
    """Topics that are made in advance, with their numbers of partitions."""
    is_numbered: bool = False
    """Whether the payloads are the default ones, whose numbers go on from round to round. Others are sent again."""
    output_id_field: str | None = None
    """Where an output has the id, if not in `id_field`."""
    schemas: Mapping[str, str] = field(default_factory=dict)
    """Avro schemas by subject. The messages are JSON, and are encoded when they are sent."""
    spares_a_message: bool = False
    """Whether the last message is a second round of its own, for a fed application that accepts no message twice."""

    def __post_init__(self) -> None:
        if not self.promises or not set(self.promises) <= set(PROMISES):
            raise UserError(f"promise {', '.join(self.promises)!r}: must be one or more of {', '.join(PROMISES)}")
        if self.expect not in EXPECTATIONS:
            raise UserError(f"expect {self.expect!r}: must be one of {', '.join(EXPECTATIONS)}")
        if self.expect == "last-per-key" and not self.forbids("lost"):
            raise UserError("expect last-per-key: needs the promise at-least-once or exactly-once")
        for topic, partitions in self.topics.items():
            if not 1 <= partitions <= PARTITIONS_MAX:
                raise UserError(f"topic {topic!r} with {partitions} partitions: must be 1 to {PARTITIONS_MAX}")
        for topic in self.inputs:
            if topic in self.outputs:
                raise UserError(f"topic {topic!r}: can't be both the input and an output")

    def forbids(self, kind: Kind) -> bool:
        """Whether a promise rules something out."""
        return any(kind in PROMISES[promise] for promise in self.promises)

    @property
    def may_repeat_only_after_failure(self) -> bool:
        return ONCE_UNLESS_FAILURE in self.promises and not self.forbids("repeated")

    @property
    def depends_on_partitions(self) -> bool:
        """Whether the right outputs, or their order, may change when keys move to another partition."""
        return self.expect != "input" or self.forbids("reordered")

    @property
    def is_fed(self) -> bool:
        """Whether the messages are for the command of --feed."""
        return not self.inputs

    @property
    def id_of_outputs(self) -> str | None:
        return self.output_id_field or self.id_field

    @property
    def partitions(self) -> dict[str, int]:
        """The number of partitions of each topic that exists before the application starts."""
        return {**dict.fromkeys(self.inputs, INPUT_PARTITIONS), **dict.fromkeys(self.outputs, 1), **self.topics}

    def messages_of_round(self, number: int) -> tuple[Message, ...]:
        """The input of a round, counted from 0."""
        if self.spares_a_message:
            return self.messages[:-1] if number == 0 else self.messages[-1:]
        if not self.is_numbered:
            return self.messages
        numbered = enumerate(self.messages, number * len(self.messages) + 1)
        return tuple(message._replace(value=default_payload(message_id)) for message_id, message in numbered)


@dataclass(frozen=True, slots=True)
class Application:
    """How an application is run, and where its effects are if they are in no topic."""

    command: tuple[str, ...] = field(repr=False)
    effects: Callable[[Path], Iterable[object]] | None = None
    """Gets the directory of a trial, and returns what was written: whole payloads, or the values of the id field."""
    environment: Mapping[str, str] = field(default_factory=dict, repr=False)
    patience: float = 15.0
    """The seconds beyond its own pace after which an application without a new output, commit or fault is stuck."""
    port: int = 0
    """The port of the first broker, if the application knows only one address."""
    feed: str | None = field(default=None, repr=False)
    """A command of the shell that hands over one record, and exits with 0 if it was accepted."""
    decode: str | None = field(default=None, repr=False)
    """A command of the shell that turns one payload into JSON."""
    has_health_check: bool = False
    """Whether something restarts a process that has stopped its work without an exit."""
    registry: SchemaRegistry = field(default_factory=SchemaRegistry)
    registry_port: int = 0
    has_fixed_partitions: bool = False
    """Whether nobody adds partitions to its input in production."""


def default_payload(number: int) -> bytes:
    """A payload if the user gives none."""
    return json.dumps({"id": number}).encode()


def text_of(data: bytes | None) -> str:
    """Bytes as text. Different bytes give different texts."""
    return "null" if data is None else data.decode(errors="backslashreplace")


def is_text(data: bytes) -> bool:
    """Whether some bytes are one line of UTF-8."""
    return not re.search("[\x00-\x08\x0a-\x1f\udc80-\udcff]", data.decode(errors="surrogateescape"))


def identity_of(payload: object, id_field: str | None) -> str:
    """What a message is known by: a field of it, or all of it. JSON is the same however it is written."""
    value = text_of(payload) if isinstance(payload, bytes) else payload
    with suppress(ValueError, RecursionError):
        if isinstance(value, str):
            value = json.loads(value, parse_float=number_of)
    if id_field is not None and isinstance(value, dict):
        value = field_of(value, id_field)
        return identity_of(value, None)
    return value if isinstance(value, str) else json.dumps(value, sort_keys=True, ensure_ascii=False, default=str)


def number_of(text: str) -> float:
    """A number of JSON. Languages differ in whether they write 12 or 12.0."""
    number = float(text)
    return int(number) if number.is_integer() else number


def field_of(value: object, path: str) -> object:
    """The value at a path with dots, or None."""
    is_plain_key = isinstance(value, dict) and path in value  # a key may have dots itself
    names = [path] if is_plain_key else path.split(".")
    for name in names:
        value = value.get(name) if isinstance(value, dict) else None
    return value
