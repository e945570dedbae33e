"""What a coordinator makes of the group log if the log was compacted while it was copied (KIP-848).

What is modelled: a group whose members share one partition, and the records that its coordinator writes for them: a
subscription when a member joins, and an assignment whenever the member's epoch or its partition changes. The cleaner
removes records that later ones of the same key replace. A reader goes through the log and keeps what it has read before
the cleaner came. It stands for a coordinator that loads the log, and for a follower that was down and copies the rest:
that follower has old records in front and compacted ones behind, and may be elected.

The shortest way to go wrong: the reader has read that member 0 owns the partition. Member 0 leaves, member 1 gets the
partition, and member 0 joins again. The record by which member 0 left is compacted away before the reader comes to it.
So the reader still takes member 0 for an owner when it reads its new subscription, at an epoch that is older than that
of member 1. It fails, and no group in this partition of the log has a coordinator.

Source: GroupMetadataManager.replay and ConsumerGroup.addPartitionEpochs of Apache Kafka; KAFKA-19862.
Left out: records of the target assignment and of topics, the return of a static member, the removal of
tombstones, more than one partition.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    NONE,
    Array,
    Bool,
    Expect,
    Id,
    Int,
    Maybe,
    Nested,
    Record,
    Seq,
    Spec,
    ablation,
    action,
    append,
    bound,
)
from logproof.specs.language.rendering import Drawn

MEMBERS = bound("members", 2, low=2, high=4, doc="members of the group")
MAX_EPOCH = bound("max_epoch", 5, low=3, high=8, doc="last epoch of the group, whose first is 2")
LOG_SIZE = bound("log_size", 7, low=2, high=12, doc="records that the group writes")

MEMBER = Id("member", MEMBERS)
EPOCH = Int(0, MAX_EPOCH)

NOT_A_MEMBER = 0
AWAY = 1
"""The epoch of a static member that has stopped for a while. As Kafka's -2, it is below all epochs of the group."""
FIRST_EPOCH = 2

OWNERS_KNOWN_BY_EPOCH = ablation(
    "owners_known_by_epoch",
    "A partition's owner is known by its epoch alone, and the next owner's must be larger (Apache Kafka 4.4).",
    Expect("replay_succeeds", 13, {"members": 2, "max_epoch": 5, "log_size": 7}),
)


# ------------------------------------------------------------------------------------------------------------ the state


class Member(Record):
    """A member's epoch, and whether it owns the partition."""

    epoch = EPOCH
    is_owner = Bool()


def log_record_text(record: LogRecord) -> str:
    """A record such as `0 joins` or `0@3 owner`."""
    if record.is_removed:
        return "-"
    if record.is_subscription:
        return f"{record.member} joins"
    if record.epoch == NOT_A_MEMBER:
        return f"{record.member} leaves"
    epoch = "away" if record.epoch == AWAY else record.epoch
    return f"{record.member}@{epoch}{' owner' if record.is_owner else ''}"


class LogRecord(Record):
    """A record on a member: its subscription or, under another key, its assignment."""

    member = Maybe(MEMBER)
    is_subscription = Bool()
    epoch = EPOCH
    is_owner = Bool()
    is_removed = Bool()
    """The cleaner has removed it."""

    drawn = (Drawn("", ("member", "is_subscription", "epoch", "is_owner", "is_removed"), log_record_text),)


class Reader(Record):
    """What was made of the log below `position`: the members, and the owner of the partition with its epoch."""

    position = Int(0, LOG_SIZE)
    members = Array(Member, MEMBER)
    owner = Maybe(MEMBER)
    owner_epoch = EPOCH
    has_failed = Bool()


class State(Record):
    """The group as its coordinator knows it, the log, and the reader."""

    epoch = EPOCH
    target = Maybe(MEMBER)
    """The member that is to own the partition."""
    members = Array(Member, MEMBER)
    log = Seq(LogRecord, LOG_SIZE)
    reader = Nested(Reader)


def initial(s: State) -> None:
    """An empty group, and an empty log."""
    s.epoch = FIRST_EPOCH


# ------------------------------------------------------------------------------------------------------------ the group


def write_assignment(s: State, member: int, epoch: int, is_owner: bool) -> None:
    """Change a member, in memory and in the log. One that joins also writes its subscription, in the same batch."""
    if s.members[member].epoch == NOT_A_MEMBER:
        append(s.log, LogRecord(member=member, is_subscription=True))
    s.members[member].epoch = epoch
    s.members[member].is_owner = is_owner
    append(s.log, LogRecord(member=member, epoch=epoch, is_owner=is_owner))


@action(member=MEMBER)
def assign(s: State, member: int) -> bool:
    """The assignor gives the partition to a member, maybe to one that is about to join, in a new epoch."""
    if s.epoch >= MAX_EPOCH:
        return False
    s.epoch = s.epoch + 1
    s.target = member
    return True


@action(member=MEMBER)
def heartbeat(s: State, member: int) -> bool:
    """A member joins, or moves on to the group's epoch. It gives up the partition, or takes it if it is free."""
    joins = s.members[member].epoch == NOT_A_MEMBER  # then it writes one more record, its subscription
    if len(s.log) + joins >= LOG_SIZE or s.members[member].epoch == AWAY:
        return False
    is_free = not any(s.members[m].is_owner for m in range(MEMBERS) if m != member)
    is_owner = s.target == member and is_free
    if s.members[member].epoch == s.epoch and s.members[member].is_owner == is_owner:
        return False
    write_assignment(s, member, s.epoch, is_owner)
    return True


@action(member=MEMBER)
def go_away(s: State, member: int) -> bool:
    """A static member stops. It keeps its assignment until its session times out."""
    if len(s.log) >= LOG_SIZE or s.members[member].epoch <= AWAY:
        return False
    write_assignment(s, member, AWAY, s.members[member].is_owner)
    return True


@action(member=MEMBER)
def leave(s: State, member: int) -> bool:
    """A member leaves or is fenced, which writes a tombstone and begins a new epoch."""
    if len(s.log) >= LOG_SIZE or s.epoch >= MAX_EPOCH or s.members[member].epoch == NOT_A_MEMBER:
        return False
    write_assignment(s, member, NOT_A_MEMBER, is_owner=False)
    s.epoch = s.epoch + 1
    return True


# ------------------------------------------------------------------------------------------- the cleaner and the reader


def replaces(s: State, later: int, earlier: int) -> bool:
    """Whether a record has the key of an earlier one."""
    return (
        s.log[later].member == s.log[earlier].member and s.log[later].is_subscription == s.log[earlier].is_subscription
    )


@action(end=Int(1, LOG_SIZE))
def compact(s: State, end: int) -> bool:
    """The cleaner goes over the log up to an offset, which is exclusive and does not cut a batch."""
    if end > len(s.log) or s.log[end - 1].is_subscription:
        return False
    has_removed = False
    for i in range(end):
        if not s.log[i].is_removed and any(replaces(s, j, i) for j in range(i + 1, end)):
            s.log[i].is_removed = True
            has_removed = True
    return has_removed


@action()
def replay_next(s: State) -> bool:
    """The reader applies the next record, if it is still there."""
    if s.reader.position >= len(s.log) or s.reader.has_failed:
        return False
    entry = s.log[s.reader.position]
    s.reader.position = s.reader.position + 1
    if entry.is_removed:
        return True
    if OWNERS_KNOWN_BY_EPOCH:
        replay_by_epoch(s.reader, entry)
    elif not entry.is_subscription:
        replay_by_member(s.reader, entry)
    return True


def replay_by_member(reader: Reader, entry: LogRecord) -> None:
    """Take a partition only from the member that owns it; the last record that names an owner is right."""
    if entry.is_owner:
        reader.owner = entry.member
    elif reader.owner == entry.member:
        reader.owner = NONE
    reader.members[entry.member].epoch = entry.epoch
    reader.members[entry.member].is_owner = entry.is_owner


def replay_by_epoch(reader: Reader, entry: LogRecord) -> None:
    """ConsumerGroup.updateMember: release what the member had, then claim what it has, for each record on it."""
    old_epoch = reader.members[entry.member].epoch
    was_owner = reader.members[entry.member].is_owner
    epoch = old_epoch if entry.is_subscription else entry.epoch
    is_owner = was_owner if entry.is_subscription else entry.is_owner
    if was_owner and reader.owner_epoch == old_epoch:
        reader.owner = NONE
        reader.owner_epoch = 0
    if is_owner:
        reader.has_failed = reader.owner_epoch >= epoch
        reader.owner = entry.member
        reader.owner_epoch = epoch
    reader.members[entry.member].epoch = epoch
    reader.members[entry.member].is_owner = is_owner


# ------------------------------------------------------------------------------------------------------- what must hold


def replay_succeeds(s: State) -> bool:
    """GRP-4: a coordinator can load whatever compaction has left of the log.

    Harm: The coordinator can't load what compaction has left of its log, so it serves no group.
    """
    return not s.reader.has_failed


def replay_is_exact(s: State) -> bool:
    """GRP-4: who has read the whole log has the state of the coordinator that wrote it."""
    if s.reader.position < len(s.log) or s.reader.has_failed:
        return True
    return all(
        s.reader.members[m].epoch == s.members[m].epoch
        and s.reader.members[m].is_owner == s.members[m].is_owner
        and (s.reader.owner == m) == s.members[m].is_owner
        for m in range(MEMBERS)
    )


# ------------------------------------------------------------------------------------------------ what must be possible


def removal_of_the_owner_is_missed(s: State) -> bool:
    """The reader takes a member for the owner that has lost the partition, and the record that said so is removed."""
    return any(
        s.reader.members[entry.member].is_owner
        and entry.is_removed
        and not entry.is_subscription
        and not entry.is_owner
        for i, entry in enumerate(s.log)
        if i == s.reader.position and entry.member != NONE
    )


def two_members_seem_to_own_the_partition(s: State) -> bool:
    """In between, the reader has two members that own the partition."""
    return any(
        a != b and s.reader.members[a].is_owner and s.reader.members[b].is_owner
        for a in range(MEMBERS)
        for b in range(MEMBERS)
    )


SPEC = Spec(
    name="group_log_replay",
    doc="Compaction of a group's records while they are read, and what a coordinator makes of them (KIP-848).",
    state=State,
    initial=initial,
    actions=(assign, heartbeat, go_away, leave, compact, replay_next),
    invariants=(replay_succeeds, replay_is_exact),
    reachable=(removal_of_the_owner_is_missed, two_members_seem_to_own_the_partition),
)
LISTING = Listing()
