"""What has happened to the records of one partition. Times are in ms since the start of the run."""

from dataclasses import dataclass, field
from math import inf
from typing import Final, NamedTuple

UNKNOWN_OFFSET: Final = -1
LAST_REPLICA_LOST: Final = "the loss of the last complete replica"


class Record(NamedTuple):
    """A record, as its producer was told or as a log has it."""

    name: str
    """Such as "message 7". Two copies of one send have the same name."""
    offset: int
    key: object = None
    is_tombstone: bool = False
    sent_ms: float = 0


@dataclass(slots=True)
class Delivery:
    """A record that an application has got."""

    name: str
    offset: int
    ms: float
    processed_ms: float = inf
    """When the application has finished its work on it. If its process has died before, that is never."""
    consumer: int = -1
    ordinal: int = -1
    """How many records that consumer had got before, of all partitions."""


@dataclass(slots=True)
class Reader:
    """What a group, or a consumer without one, has done in the partition."""

    name: str
    is_group: bool = True
    begin: int = 0
    """Its first position ever. The records before it are not its own."""
    deliveries: list[Delivery] = field(default_factory=list)
    has_reached_end: bool = False
    """Whether it has had the time to read the whole log."""
    committed: int = 0
    """The committed offset at the end of the run."""
    committed_by_test: int = 0
    """The committed offset at `test_end_ms`, if a test has polled and committed by hand until then."""
    test_end_ms: float = inf
    highest_commit: int = 0
    """The highest offset that a test has chosen for a commit that has succeeded."""
    moved_by_operator: list[range] = field(default_factory=list)
    """The offsets that an operator has let it pass over."""
    processes_once: bool = False
    """Whether each processed delivery is an output, of which each input must have only one."""
    latest_resets: list[int] = field(default_factory=list)
    """The offsets at which it has gone on because of auto.offset.reset=latest."""
    errs_because: str = ""
    """The setting or the fault outside the partition that lets it skip a record or repeat an output, if any."""


@dataclass(slots=True)
class Partition:
    """A partition that exists at the end of the run."""

    name: str
    log: list[Record]
    """The leader's records at the end, without markers and without the records of aborted or open transactions."""
    start_offset: int
    end_offset: int
    acknowledged: list[Record] = field(default_factory=list)
    unacknowledged: list[Record] = field(default_factory=list)
    """Further sends that may have been written. They can replace a record in a compacted topic."""
    readers: list[Reader] = field(default_factory=list)
    removed_somewhere: set[int] = field(default_factory=set)
    """The offsets of `log` that another replica has removed. A consumer may have read from that replica."""
    deletions: list[tuple[int, float]] = field(default_factory=list)
    """Each offset before which an operator has deleted the records, with the time."""
    retention: str = ""
    """The setting that lets old records go, such as "retention.ms=100". It is empty if they stay."""
    is_compacted: bool = False
    delete_retention_ms: float = inf
    loses_because: str = ""
    """The setting or the fault for which Kafka does not promise to keep an acknowledged record, if there is one."""
    diverges_because: str = ""
    """The same for a record that consumers could already see."""
    repeats_because: str = ""
    """The same for writing a record only once."""
