"""What the check of recordings needs of the outer tool that reads the output of Kafka's tools, and exports of topics.

That tool is `systems/lost_messages/`. It is loaded only for a file that is not recognised as a history at once.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from logproof.outer_tools import MODES, load
lazy from logproof.checkers.history.accounting.ledger_builder import LedgerBuilder

TOOL_FORMATS = (
    "verifiable",
    "kcat",
    "console-consumer",
    "dump-log",
    "csv",
    "json-export",
    "get-offsets",
    "console-values",
)
"""The formats that have messages, but no order of all events."""


@dataclass(frozen=True, slots=True)
class FileOptions:
    """What the user says about a file, and what the check needs of it."""

    bytes_max: int
    topic: str | None = None
    partition: int | None = None
    group: str | None = None
    is_sent: bool = False
    """Whether the records of an export are acknowledgements."""
    id: str | None = None
    is_partial: bool = True
    with_keys: bool = False
    strips_line_ends: bool = False
    """Whether payloads are compared without the line ends at their end, because some file can't show these."""
    has_same_isolation: bool = False
    """Whether all readers are known to have the same isolation level."""
    has_all_rebalances: bool = False
    """Whether the user has declared that no rebalance is missing from the file."""
    is_canonical: bool = False
    """Whether payloads are compared as JSON where they are, because some file has them as JSON and not as text."""


class ToolReaders(Protocol):
    """The functions of the tool. A `start` is the first bytes of a file, and a `text` is their decoded form."""

    def format_of_text(self, start: bytes, text: str) -> str | None: ...
    def format_of_object(self, decoded: Mapping[str, Any]) -> str | None: ...
    def format_of_values(self, text: str, others: Sequence[bytes]) -> str | None: ...
    def format_of_offsets(self, text: str) -> str | None: ...
    def has_dated_acknowledgements(self, format_name: str, start: bytes) -> bool: ...
    def has_structured_values(self, format_name: str, start: bytes) -> bool: ...
    def reading_rank(self, format_name: str) -> int: ...
    def read(self, builder: LedgerBuilder, number: int, file: Content, options: FileOptions) -> None: ...


class Content(Protocol):
    """A file whose format is known. `chunks` has all of it, also the `start`."""

    @property
    def format(self) -> str: ...
    @property
    def start(self) -> bytes: ...
    @property
    def chunks(self) -> Iterable[bytes]: ...


def tool_readers() -> ToolReaders:
    readers: ToolReaders = load(MODES["check TOOL_OUTPUT"])
    return readers
