"""The records of `__consumer_offsets`: what a coordinator must know to continue where another one has stopped.

A record replaces all earlier ones with its key. Without a value, it is a tombstone.

Source: GroupCoordinatorRecordHelpers of Apache Kafka.
Left out: the names of topics, since partitions are numbers; `encoding` adds them.
"""

from enum import IntEnum
from typing import Any, Final, NamedTuple

from logproof.model.group.partitions import PartitionSet
from logproof.model.protocol import NO_EPOCH

__all__ = [
    "CONSUMER_GROUP_KINDS", "ClassicGroupMetadata", "ClassicMemberMetadata", "CommittedOffset", "CurrentAssignment",
    "Key", "Kind", "MemberMetadata", "Record", "TargetMetadata",
]  # fmt: skip


class Kind(IntEnum):
    """The types of keys, with the numbers that they have in Apache Kafka."""

    OFFSET = 1
    CLASSIC_GROUP = 2
    GROUP_EPOCH = 3
    MEMBER = 5
    TARGET_EPOCH = 6
    TARGET = 7
    CURRENT = 8
    GENERATION = 100
    """The last generation that has begun. Apache Kafka has no such record."""
    LEADER_EPOCH = 101
    """The first record of a coordinator, which belongs to no group. Apache Kafka has none."""


CONSUMER_GROUP_KINDS: Final = frozenset({Kind.GROUP_EPOCH, Kind.MEMBER, Kind.TARGET_EPOCH, Kind.TARGET, Kind.CURRENT})
"""The kinds of records that only groups of KIP-848 have."""
WHOLE_GROUP_KINDS: Final = Kind.CLASSIC_GROUP, Kind.GENERATION, Kind.TARGET_EPOCH, Kind.GROUP_EPOCH
"""The records that are left of a group without members and offsets, whichever protocols it has had."""


class Key(NamedTuple):
    """A type, and the partition or the member that the record is about."""

    kind: Kind
    item: int = 0


class Record(NamedTuple):
    """A key and its value."""

    key: Key
    value: Any


class CommittedOffset(NamedTuple):
    """The offset of a partition, when it was committed, and the text that came with it."""

    offset: int
    committed_ms: int
    leader_epoch: int = NO_EPOCH
    metadata: str = ""


class ClassicMemberMetadata(NamedTuple):
    """A member of the classic protocol."""

    member: int
    instance: int | None
    generation: int
    owned: PartitionSet
    assignment: PartitionSet
    timeouts_ms: tuple[int, int] | None = None
    topics: tuple[str, ...] | None = None


class ClassicGroupMetadata(NamedTuple):
    """A group of the classic protocol. `empty_ms` is since when it has been empty, if it is."""

    generation: int
    leader: int | None
    members: tuple[ClassicMemberMetadata, ...]
    empty_ms: int


class MemberMetadata(NamedTuple):
    """A member of a group of KIP-848."""

    instance: int | None
    topics: tuple[str, ...] | None = None
    rebalance_timeout_ms: int | None = None


class TargetMetadata(NamedTuple):
    """The last run of the assignor of a group of KIP-848: for which epoch, and when. The time 0 is unknown."""

    epoch: int = 0
    assigned_ms: int = 0


class CurrentAssignment(NamedTuple):
    """How far a member of a group of KIP-848 is on its way to its target."""

    epoch: int
    previous_epoch: int
    assigned: PartitionSet
    pending_revocation: PartitionSet
    since: tuple[tuple[int, int], ...]
    """The epochs in which it got its partitions (KIP-1251)."""
