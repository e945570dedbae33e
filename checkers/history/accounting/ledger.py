"""What recordings say about messages, in columns: sends, deliveries, commits, assignments and removals.

Histories and the output of Kafka's tools all fill a ledger. It has no times. A place is a file and a line of it, and
two places are compared only if they are in the same file, so no result rests on the clocks of different machines.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum, IntEnum, auto
from functools import cached_property
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from logproof.checkers.history.events.grouping import Bools, Columns, Ints
from logproof.checkers.history.events.history import NIL, Json
from logproof.checkers.history.logs.open_transactions import OpenTransaction
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.verdict import UserError

UNNAMED_GROUP = "(unnamed group)"
UNKNOWN = NIL
"""Stands for a payload or a key that was not recorded. Such a payload is equal to every other at the same offset."""
NULL = NIL + 1
"""The payload null in the ledger of one history."""
BATCH_COLUMNS = 11
"""The number of columns of `Ledger.batches`. `checkers.history.accounting.batches` names them."""
SHOWN_TOPICS_MAX = 20
LINE_BITS = 40
"""A place is the number of its file, shifted by this many bits, plus its line, or its event in a history."""
LINE_MASK = (1 << LINE_BITS) - 1
"""The mask for the line of a place."""
EVERYTHING = (1 << 63) - 1
"""The log start offset of a partition that may have lost every message."""


def text_of(value: Json) -> str:
    """A payload as text, which is all that most tools print. They print a null as "null", or as nothing."""
    if value is None or value == "":
        return "null"
    return value if isinstance(value, str) else msgspec.json.encode(value, order="sorted").decode()


def canonical(value: Json) -> Json:
    """A text that is a JSON object or array, rewritten without spaces and with sorted fields. Other values stay."""
    if isinstance(value, str) and value.lstrip().startswith(("{", "[")):
        with suppress(msgspec.DecodeError, RecursionError, UnicodeError):
            return text_of(msgspec.json.decode(value))
    return value


def digest(value: Json) -> int:
    """The number for a payload or a key in a ledger of several files. It is valid within this process.

    Two different texts get the same number with a probability of 2^-64. Of 10 million payloads, some two do so with a
    probability of 3 in a million.
    """
    return hash(text_of(value))


class Status(IntEnum):
    """What a row of `Records` says."""

    CERTAIN = 0  # the send was acknowledged; the delivered message was committed
    UNCERTAIN = 1  # the send has an unknown outcome; the delivered message may belong to an aborted transaction
    FAILED = 2  # the send failed, or its transaction was aborted
    POSITION = 3  # nothing was delivered: the reader stood just before this offset
    PROVED = 4  # the send has an unknown outcome, but a message of its operation was read


class Reset(IntEnum):
    """What an event does to the position of a client."""

    DISCARDS = 0
    KEEPS = 1  # exempts one log from a DISCARDS for all logs by the same event
    REBALANCES = 2  # within a poll
    OWNS = 3  # the listener has reported an assignment, so later rebalances are recorded too
    SEEKS = 4
    REGAINS = 5  # beside OWNS: the client had the log in the previous generation, so no other owner fits in between


class Offsets(Enum):
    """How far the offsets of a log can be trusted."""

    EXACT = auto()
    INVENTED = auto()  # the recording lacks some, and negative ones stand in for them
    RESTARTED = auto()  # the topic was created again, and the log has only messages that are known to belong together


@dataclass(frozen=True, slots=True)
class Log:
    """A partition. If its topic was created again, there are several logs with its name."""

    name: Json
    topic: str
    offsets: Offsets = Offsets.EXACT
    part_of: int | None = None
    """The log from which it was split, and whose assignments it has."""

    def is_named(self, name: str) -> bool:
        """Whether a name that the user gave means this partition or its topic."""
        return name in (self.topic, str(self.name))


@dataclass(frozen=True, slots=True)
class Group:
    """A consumer group, or readers that have none. `label` is what the table calls it."""

    label: str
    is_group: bool = True
    names_members: bool = field(default=True, compare=False)
    """False if only its commits name it. Then any reader without a group may be a member."""
    is_assumed: bool = False
    """Whether it is only assumed that the members are one group."""
    topic: str = ""
    """What tells groups apart that have no names."""


@dataclass(frozen=True, slots=True)
class Client:
    """A process of a history in one group, or the tool that wrote a file."""

    name: Json
    file: int
    group: int
    shows_order: bool = False
    """Whether its file shows enough to check the order of its messages.

    For a producer, that is the order in which it sent. For a consumer, it is each assignment that may have moved it.
    """
    has_start: bool = False
    """Whether the client's file shows how it starts."""
    has_end: bool = False
    """Whether the client's file shows how it stops reading."""
    is_member: bool = False
    """Whether the client asks for records, even if it gets none. An observer and a committing process don't."""
    summarises: bool = False
    """Whether a line of its file may give only the first and the last of several offsets."""
    is_share_consumer: bool = False
    """Whether the client is given single messages in any order, and the other members of its share group the rest."""
    is_subscribed: bool | None = None
    """None if its file is believed. Otherwise the settings overrule the file: True if it subscribed, False if not."""


@dataclass(frozen=True, eq=False)
class Source:
    """A file. `index` has the indexes of the events of a history; `notes` say how the file was understood."""

    name: str
    format: str
    index: Ints | None = None
    notes: tuple[str, ...] = ()
    contents: str = ""
    """How many messages it has, and at which offsets."""
    complete: frozenset[str] = frozenset()
    """The kinds of event that it has completely; see `checkers.history.events.completeness`."""


@dataclass(frozen=True, eq=False)
class Marks(Columns):
    """Rows in which a client says something about an offset of a log. Within a client, the places ascend."""

    client: NDArray[np.int32]
    log: NDArray[np.int32]
    offset: Ints
    place: Ints

    def __len__(self) -> int:
        return len(self.log)


MarkRow = tuple[int, int, int, int]
"""A row of `Marks`: client, log, offset, place. It is a plain tuple, since a file may have one on each line."""


def marks_of(rows: Sequence[MarkRow]) -> Marks:
    """Marks from their rows."""
    client, log, offset, place = np.array(rows, np.int64).reshape(len(rows), 4).T
    return Marks(client.astype(np.int32), log.astype(np.int32), offset, place)


@dataclass(frozen=True, eq=False)
class Records(Marks):
    """Messages that were sent, or delivered. The offset is NIL if it is not known."""

    payload: Ints  # equal numbers for equal payloads, or for equal ids
    status: NDArray[np.int8]
    may_be_shared: Bools  # whether the partition may go to other members and come back, without a recorded assignment
    key: Ints  # the key by which compaction goes
    is_tombstone: Bools
    turn: NDArray[np.int32]  # rises with the order of a client's sends, if this is not the order of the rows
    is_guessed: Bools  # whether the offset was not recorded, and is that of an equal payload


# No file has more than LINE_MASK lines, so these are long enough for any.
DEFAULT_COLUMNS: dict[str, NDArray[Any]] = {
    "key": np.broadcast_to(np.int64(UNKNOWN), LINE_MASK),
    "turn": np.broadcast_to(np.int32(0), LINE_MASK),
    "is_guessed": np.broadcast_to(np.False_, LINE_MASK),
}
"""The columns of records that most files don't fill, with the value that they have then. They take no memory."""


def records_of(
    marks: Marks, payload: Ints, status: Status | NDArray[Any], *, may_be_shared: bool | Bools = False
) -> Records:
    """Records whose keys are not known."""
    count = len(marks)
    return Records(
        marks.client,
        marks.log,
        marks.offset,
        marks.place,
        payload,
        status=np.full(count, status, np.int8),
        may_be_shared=np.full(count, may_be_shared, bool),
        is_tombstone=np.zeros(count, bool),
        **{name: column[:count] for name, column in DEFAULT_COLUMNS.items()},
    )


@dataclass(frozen=True, eq=False)
class Ledger:
    """All that some recordings say about messages."""

    sources: Sequence[Source]
    logs: Sequence[Log]
    groups: Sequence[Group]
    clients: Sequence[Client]
    sends: Records
    deliveries: Records
    commits: Marks
    """The offsets that were certainly committed for the client's group."""
    fetches: Marks
    """The committed offsets that a client has fetched for its group."""
    assignments: Marks
    """From this place on, the client may have another position in the log, or in all logs if the log is NONE."""
    removals: Marks
    """From this place on, the messages below the offset may be gone. The place is NONE if it is not known."""
    blind_spots: Marks
    """Transactions that may have consumed and committed what is not recorded.

    `place` is where each begins. The column `offset` holds no offset here, but the place where it ends.
    """
    compacted: frozenset[str]
    """The topics that the recordings themselves say are compacted."""
    value_at: Callable[[int, int], Json]
    """The value for a place and a payload. A long one may be shortened."""
    omissions: tuple[NotExamined, ...] = ()
    """What the readers of the files have left out."""
    notes: tuple[str, ...] = ()
    resets: Marks = field(default_factory=lambda: marks_of([]))
    """What the events of a history do to a client's position in a log, or in all. The offset is a `Reset`."""
    ends: Marks = field(default_factory=lambda: marks_of([]))
    """The offsets at which a tool says that it has reached the end of a log."""
    answered_ends: Marks = field(default_factory=lambda: marks_of([]))
    """The end offsets that clients of a history have asked for."""
    failed_polls: Marks = field(default_factory=lambda: marks_of([]))
    """The places of deliveries to operations that failed, or whose outcome is unknown."""
    uncertain_polls: Marks = field(default_factory=lambda: marks_of([]))
    """Those of `failed_polls` whose outcome is unknown."""
    batches: Ints = field(default_factory=lambda: np.zeros((0, BATCH_COLUMNS), np.int64))
    """The headers that dumps have; see `checkers.history.accounting.batches`."""
    has_polls: bool = True
    """Whether a reader has succeeded in asking for messages, even if it was given none."""
    log_ends: Mapping[int, int] = field(default_factory=dict)
    """The end offset of each log for which a broker was asked after the last acknowledgement."""
    open_transactions: Sequence[OpenTransaction] = ()
    """The transactions that have no marker in a dump."""
    damage: Sequence[str] = ()
    """A sentence for each damaged batch of a dump."""

    @property
    def is_one_history(self) -> bool:
        """Whether a single history is all that was given."""
        return len(self.sources) == 1 and self.sources[0].index is not None

    def records_all(self, kind: str) -> Bools:
        """For each client, whether its file has all events of a kind."""
        return np.array([kind in self.sources[client.file].complete for client in self.clients], bool)

    @cached_property
    def topic_of_log(self) -> Ints:
        """For each log, a number for its topic."""
        numbers: dict[str, int] = {}
        return np.array([numbers.setdefault(log.topic, len(numbers)) for log in self.logs], np.int64)

    @cached_property
    def is_successful(self) -> Bools:
        """For each delivery, whether it gave a message to an operation that succeeded."""
        successful: Bools = self.deliveries.status != Status.POSITION
        if not len(self.failed_polls):
            return successful
        return successful & ~np.isin(self.deliveries.place, self.failed_polls.place)

    def logs_named(self, name: str, option: str) -> Bools:
        """The logs that a name of a topic or a partition means. Raises UserError if there are none."""
        is_named = np.array([log.is_named(name) for log in self.logs], bool)
        if not is_named.any():
            topics = sorted(
                {self.logs[log].topic for rows in (self.sends, self.deliveries) for log in np.unique(rows.log).tolist()}
            )
            known_topics = ", ".join(topics[:SHOWN_TOPICS_MAX]) + (", ..." if len(topics) > SHOWN_TOPICS_MAX else "")
            raise UserError(
                f"{option}: no topic or partition is called {name}; the topics are {known_topics or 'none'}"
            )
        return is_named

    def logs_with(self, offsets: Offsets) -> Bools:
        """The logs whose offsets are of a kind."""
        return np.array([log.offsets is offsets for log in self.logs], bool)

    def locate(self, place: int) -> int | str:
        """A place for evidence: the index of an event if there is just one history, otherwise with its file."""
        source = self.sources[int(place) >> LINE_BITS]
        line = int(place) & LINE_MASK
        if source.index is None:
            return f"{source.name}:{line}"
        index = int(source.index[line])
        return index if len(self.sources) == 1 else f"{source.name}, index {index}"
