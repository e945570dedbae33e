"""What a coordinator makes of the log of a group that has changed its protocol (KIP-848).

What is modelled: a group that commits an offset, is upgraded from the classic protocol, downgraded again, and deleted.
Its coordinator writes records of one type for a classic group, and of others for a consumer group. A change of the
protocol writes tombstones for the old type and records of the new one in one batch. The cleaner removes what later
records replace, and old tombstones. A reader goes through the log, and keeps what it has read before the cleaner came.
It is a coordinator that loads the log, or a broker that was down for a while, copies the rest, and then loads its copy.

Offsets have records of their own, which don't tell the type of the group. If a committed offset comes first, the reader
makes a simple group for it: a classic one without members, which has no record. Any other record replaces it.

The shortest way to go wrong: a group without members commits an offset. Then a member joins with the new protocol. The
cleaner removes the tombstone of the old group. A reader finds the committed offset first and makes a simple group. It
takes the records of a consumer group for a contradiction, and fails. No group in this partition of the log has a
coordinator then.

Source: GroupMetadataManager.replay and getOrMaybeCreatePersistedConsumerGroup, and OffsetMetadataManager.replay of
Apache Kafka; KAFKA-17306, KAFKA-20254 and KAFKA-21117.
Left out: the members (see `specs.rebalancing.findings.group_log_replay`); share and streams groups, which are read by
the same rules.
"""

from typing import Final

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    Bool,
    Expect,
    Int,
    Nested,
    Record,
    Seq,
    Spec,
    ablation,
    action,
    add,
    append,
    bound,
)

LOG_SIZE = bound("log_size", 5, low=2, high=12, doc="batches that the group writes")

NO_GROUP: Final = 0
SIMPLE: Final = 1
CLASSIC: Final = 2
CONSUMER: Final = 3
GROUP = Int(NO_GROUP, CONSUMER, names=("NO_GROUP", "SIMPLE", "CLASSIC", "CONSUMER"))

NOTHING: Final = 0
TOMBSTONE: Final = 1
VALUE: Final = 2
ENTRY = Int(NOTHING, VALUE, names=("-", "TOMBSTONE", "VALUE"))

SIMPLE_GROUP_STAYS = ablation(
    "simple_group_stays",
    "G14, KAFKA-17306, KAFKA-20254: a group that was made for a committed offset can't become one of another type.",
    Expect("replay_succeeds", 5, {"log_size": 5}),
)
CLASSIC_GROUP_STAYS = ablation(
    "classic_group_stays",
    "KAFKA-21117: records and tombstones of a consumer group are refused if there is a classic one (Apache Kafka 4.4).",
    Expect("replay_succeeds", 5, {"log_size": 5}),
)
TOMBSTONES_NEED_A_GROUP = ablation(
    "tombstones_need_a_group",
    "G14, KAFKA-17306: a tombstone of a consumer group is refused if there is no group.",
    Expect("replay_succeeds", 5, {"log_size": 5}),
)


class Batch(Record):
    """What a batch says about the classic group, about the consumer group, and about the committed offset."""

    classic = ENTRY
    consumer = ENTRY
    offset = ENTRY


class Reader(Record):
    """What was made of the log below `position`."""

    position = Int(0, LOG_SIZE)
    group = GROUP
    has_offset = Bool()
    has_failed = Bool()
    is_late = Bool()
    """Whether old tombstones were removed since it has begun: it was down for longer than `delete.retention.ms`."""


class State(Record):
    """The group as its coordinator knows it, its log, and the reader."""

    group = GROUP
    has_offset = Bool()
    log = Seq(Batch, LOG_SIZE)
    reader = Nested(Reader)


def initial(s: State) -> None:
    """There is no group, and its log is empty."""
    s.group = NO_GROUP


# ------------------------------------------------------------------------------------------------------- the group


def is_classic(group: int) -> bool:
    """Whether a group ends with a tombstone for a classic one. Even a simple one does, which has no record."""
    return group in (SIMPLE, CLASSIC)


@action()
def commit_offset(s: State) -> bool:
    """The group commits an offset. If there is none, this makes a simple one."""
    if len(s.log) >= LOG_SIZE:
        return False
    append(s.log, Batch(offset=VALUE))
    s.has_offset = True
    if s.group == NO_GROUP:
        s.group = SIMPLE
    return True


@action(group=Int(CLASSIC, CONSUMER, names=("CLASSIC", "CONSUMER")))
def write_group(s: State, group: int) -> bool:
    """A member joins. The first one of the other protocol changes the type of the group."""
    if len(s.log) >= LOG_SIZE:
        return False
    batch = add(s.log)
    if group == CLASSIC:
        batch.classic = VALUE
        batch.consumer = TOMBSTONE if s.group == CONSUMER else NOTHING
    else:
        batch.consumer = VALUE
        batch.classic = TOMBSTONE if is_classic(s.group) else NOTHING
    s.group = group
    return True


@action()
def delete_group(s: State) -> bool:
    """The group is deleted with its committed offset."""
    if len(s.log) >= LOG_SIZE or s.group == NO_GROUP:
        return False
    batch = add(s.log)
    batch.classic = TOMBSTONE if is_classic(s.group) else NOTHING
    batch.consumer = TOMBSTONE if s.group == CONSUMER else NOTHING
    batch.offset = TOMBSTONE if s.has_offset else NOTHING
    s.group = NO_GROUP
    s.has_offset = False
    return True


# ------------------------------------------------------------------------------------------- the cleaner and the reader


@action(end=Int(1, LOG_SIZE), removes_tombstones=Bool())
def compact(s: State, end: int, removes_tombstones: bool) -> bool:
    """The cleaner goes over the log up to an offset, which is exclusive."""
    if end > len(s.log):
        return False
    has_removed = False
    for i in range(end):
        batch = s.log[i]
        has_later_classic = any(s.log[j].classic != NOTHING for j in range(i + 1, end))
        has_later_consumer = any(s.log[j].consumer != NOTHING for j in range(i + 1, end))
        has_later_offset = any(s.log[j].offset != NOTHING for j in range(i + 1, end))
        if batch.classic != NOTHING and (has_later_classic or (removes_tombstones and batch.classic == TOMBSTONE)):
            batch.classic = NOTHING
            has_removed = True
        if batch.consumer != NOTHING and (has_later_consumer or (removes_tombstones and batch.consumer == TOMBSTONE)):
            batch.consumer = NOTHING
            has_removed = True
        if batch.offset != NOTHING and (has_later_offset or (removes_tombstones and batch.offset == TOMBSTONE)):
            batch.offset = NOTHING
            has_removed = True
    if has_removed and removes_tombstones and s.reader.position > 0:
        s.reader.is_late = True
    return has_removed


@action()
def replay_next(s: State) -> bool:
    """The reader applies the next batch: first the tombstones of the old type, then the records of the new one."""
    if s.reader.position >= len(s.log) or s.reader.has_failed:
        return False
    batch = s.log[s.reader.position]
    s.reader.position = s.reader.position + 1
    if batch.consumer == TOMBSTONE:
        remove_consumer_group(s.reader)
    if batch.classic == TOMBSTONE:
        s.reader.group = NO_GROUP
    if batch.classic == VALUE:
        s.reader.group = CLASSIC
    if batch.consumer == VALUE:
        create_consumer_group(s.reader)
    if batch.offset == VALUE and s.reader.group == NO_GROUP:
        s.reader.group = SIMPLE
    if batch.offset != NOTHING:
        s.reader.has_offset = batch.offset == VALUE
    return True


def create_consumer_group(reader: Reader) -> None:
    """Replay a record of a consumer group. A classic group is still there only if the reader has missed its end."""
    if (reader.group == SIMPLE and SIMPLE_GROUP_STAYS) or (reader.group == CLASSIC and CLASSIC_GROUP_STAYS):
        reader.has_failed = True
    reader.group = CONSUMER


def remove_consumer_group(reader: Reader) -> None:
    """Replay a tombstone of a consumer group, which changes nothing if there is no such group."""
    if (reader.group == CLASSIC and CLASSIC_GROUP_STAYS) or (reader.group == NO_GROUP and TOMBSTONES_NEED_A_GROUP):
        reader.has_failed = True
    if reader.group == CONSUMER:
        reader.group = NO_GROUP


# ----------------------------------------------------------------------------------------------------- what must hold


def replay_succeeds(s: State) -> bool:
    """GRP-4: a coordinator can load whatever compaction has left of the log.

    Harm: The coordinator can't load what compaction has left of its log, so it serves no group.
    """
    return not s.reader.has_failed


def replay_is_exact(s: State) -> bool:
    """GRP-4, OFF-1.kept: who has read the whole log knows the type of the group and its committed offset.

    A simple group without an offset may be left of a group that was deleted. The coordinator soon deletes it, too. A
    late reader may have missed the tombstones of a group, and then it still knows the group.
    """
    if s.reader.position < len(s.log) or s.reader.has_failed or s.reader.is_late:
        return True
    is_ghost = s.reader.group == SIMPLE and s.group == NO_GROUP
    return s.reader.has_offset == s.has_offset and (s.reader.group == s.group or is_ghost)


# ----------------------------------------------------------------------------------------------- what must be possible


def offset_comes_first(s: State) -> bool:
    """The reader has found a committed offset and nothing else, and the group is a consumer group."""
    return s.reader.group == SIMPLE and s.group == CONSUMER


def end_of_classic_group_is_missed(s: State) -> bool:
    """A reader that is not late knows a classic group, and the tombstone is gone with which this group has ended.

    That takes a group that has returned to the classic protocol: its new record replaces the tombstone.
    """
    return (
        s.reader.group == CLASSIC
        and not s.reader.is_late
        and any(
            i == s.reader.position and s.log[i].classic == NOTHING and s.log[i].consumer == TOMBSTONE
            for i in range(len(s.log))
        )
    )


SPEC = Spec(
    name="group_type_replay",
    doc="Compaction of the records of a group that changes its protocol, and what a coordinator makes of them.",
    state=State,
    initial=initial,
    actions=(commit_offset, write_group, delete_group, compact, replay_next),
    invariants=(replay_succeeds, replay_is_exact),
    reachable=(offset_comes_first, end_of_classic_group_is_missed),
)
LISTING = Listing()
