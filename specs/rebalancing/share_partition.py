"""A share group in one partition, with every step that the reference cluster takes (KIP-932).

This is `specs.rebalancing.findings.share_group`, where its rules are explored, for all records of a partition at once.
It also has what that leaves out: members, the time of locks, acknowledgements that are being written, responses of the
coordinator that overtake each other, and retention. It is an oracle for runs, and is not explored.

The group's state is what its log has committed. Each record of that log is the next version. A request or a record
names its offsets in steps of their own, before the step that uses them.

Source: KIP-932; SharePartition and ShareCoordinatorShard of Apache Kafka.
Left out: the memory of the coordinator; the limit of deliveries; rejected records.
"""

from typing import Final

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Array, Bool, Id, Int, Maybe, Record, Spec, action, bound

REPLICAS = bound("replicas", 3, low=1, high=7, doc="brokers that may lead the partition")
OFFSETS = bound("offsets", 2, low=1, high=100_000, doc="records of the partition")
REPLICA = Id("replica", REPLICAS)
OFFSET = Int(0, OFFSETS)
NUMBER = Int(0, 1 << 30)
TIME = NUMBER

AVAILABLE: Final = 0
"""The record can be acquired. Each record before the start offset also has this state."""
ACQUIRED: Final = 1
HELD: Final = 2
"""The record's acknowledgement is being written."""
UNNAMED: Final = 0
ACCEPTED: Final = 1
RELEASED: Final = 2
NAME = Int(UNNAMED, RELEASED, names=("UNNAMED", "ACCEPTED", "RELEASED"))
"""What the next request or log record says about an offset: nothing, that it is accepted, or that it is released."""


class InFlight(Record):
    """What a leader knows of a record. Only one that is not available has a member, and one that is acquired a time."""

    lock = Int(AVAILABLE, HELD, names=("AVAILABLE", "ACQUIRED", "HELD"))
    member = NUMBER
    lock_end = TIME
    is_acknowledged = Bool()


class Leader(Record):
    """The memory of a broker that has led the partition."""

    leader_epoch = Maybe(NUMBER)
    start_offset = Maybe(OFFSET)
    records = Array(InFlight, OFFSETS)


class State(Record):
    """The leaders, and then what only the spec has: the group's state, and what members have done."""

    leaders = Array(Leader, REPLICA)
    version = NUMBER.spec_only()
    leader_epoch = Maybe(NUMBER).spec_only()
    """The newest leader epoch that has read the group's state."""
    first_offset = Maybe(OFFSET).spec_only()
    """The start offset with which the group began."""
    start_offset = Maybe(OFFSET).spec_only()
    done_in = Array(NUMBER, OFFSETS).spec_only()
    """The version since which the group is done with each record, or 0."""
    begun_in = Array(NUMBER, REPLICA).spec_only()
    """The version when each leader asked for the state."""
    proposed = Array(Bool(), OFFSETS + 1).spec_only()
    """The offsets at which a leader would have let a new group start."""
    is_accepted = Array(Bool(), OFFSETS).spec_only()
    named = Array(NAME, OFFSETS).spec_only()
    end = OFFSET.spec_only()
    """Nothing has happened to the records from here on."""


@upholds("GRP-6")
def initial(s: State) -> None:
    """The group is new."""


def unlock(record: InFlight) -> None:
    """Make a record available again."""
    record.lock = AVAILABLE
    record.member = 0
    record.lock_end = 0


def is_done(s: State, offset: int, version: int) -> bool:
    """Whether a version of the group's state has a record as acknowledged or removed."""
    return s.done_in[offset] != 0 and s.done_in[offset] <= version


def start_at(leader: Leader, offset: int) -> None:
    """A leader forgets the acknowledgements before a later start offset."""
    for earlier in range(max(leader.start_offset, 0), offset):
        leader.records[earlier].is_acknowledged = False
    leader.start_offset = max(leader.start_offset, offset)


def forget_names(s: State) -> None:
    """Clear the offsets that a request or a log record has named, once it has been handled."""
    for offset in range(s.end):
        s.named[offset] = UNNAMED


@upholds("GRP-6")
@action(first=OFFSET, end=OFFSET, name=NAME)
def name_offsets(s: State, first: int, end: int, name: int) -> bool:
    """The next request or record names some offsets."""
    for offset in range(first, end):
        s.named[offset] = name
    s.end = max(s.end, end)
    return True


@upholds("GRP-6")
@action(replica=REPLICA, leader_epoch=Maybe(NUMBER), end_offset=OFFSET)
def leader_begin(s: State, replica: int, leader_epoch: int, end_offset: int) -> bool:
    """A leader forgets the group, and asks for its state. A new group starts where members may read up to."""
    leader = s.leaders[replica]
    if leader_epoch == NONE:
        return False
    leader.leader_epoch = leader_epoch
    leader.start_offset = NONE
    for offset in range(s.end):
        unlock(leader.records[offset])
        leader.records[offset].is_acknowledged = False
    s.begun_in[replica] = s.version
    s.proposed[end_offset] = True
    return True


@upholds("GRP-6")
@action(leader_epoch=Maybe(NUMBER), start_offset=Maybe(OFFSET), removed_before=OFFSET)
def coordinator_commit(s: State, leader_epoch: int, start_offset: int, removed_before: int) -> bool:
    """A commit keeps all finished records, and adds only accepted or deleted ones.

    Former leaders write nothing. The group starts where a leader has said, and then at the first record that is left.
    """
    if leader_epoch == NONE or leader_epoch < s.leader_epoch or start_offset == NONE or start_offset < s.start_offset:
        return False
    if s.first_offset == NONE:
        if not s.proposed[start_offset]:
            return False
        s.first_offset = start_offset
    s.version = s.version + 1
    s.end = max(s.end, start_offset)
    for offset in range(max(s.start_offset, s.first_offset), s.end):
        if offset < start_offset or s.named[offset] == ACCEPTED:
            if offset == start_offset or not (s.is_accepted[offset] or offset < removed_before):
                return False
            s.done_in[offset] = s.done_in[offset] if s.done_in[offset] != 0 else s.version
        elif s.done_in[offset] != 0:
            return False
    s.leader_epoch = leader_epoch
    s.start_offset = start_offset
    forget_names(s)
    return True


@upholds("GRP-6")
@action(replica=REPLICA, version=Maybe(NUMBER))
def leader_learn(s: State, replica: int, version: int) -> bool:
    """A leader hears of a version that was committed after it has asked. It may know a later one already."""
    leader = s.leaders[replica]
    if version <= s.begun_in[replica]:
        return False
    start = s.first_offset
    for offset in range(s.first_offset, s.end):
        if offset == start and is_done(s, offset, version):
            start = start + 1
    start_at(leader, start)
    for offset in range(leader.start_offset, s.end):
        if is_done(s, offset, version):
            leader.records[offset].is_acknowledged = True
    return True


@upholds("GRP-6")
@action(
    replica=REPLICA, leader_epoch=Maybe(NUMBER), member=NUMBER, wanted=NUMBER, got=Maybe(NUMBER), log_start=OFFSET,
    end_offset=OFFSET, now=TIME, lock_end=TIME,
)  # fmt: skip
def leader_acquire(  # noqa: PLR0913, PLR0917 - the parameters of an action
    s: State, replica: int, leader_epoch: int, member: int, wanted: int, got: int, log_start: int, end_offset: int,
    now: int, lock_end: int,
) -> bool:  # fmt: skip
    """A member gets the first records that are neither done with nor locked, from the leader that has loaded them."""
    leader = s.leaders[replica]
    if leader_epoch != leader.leader_epoch or leader.start_offset == NONE:
        return False
    start_at(leader, log_start)
    s.end = max(s.end, end_offset)
    count = 0
    for offset in range(s.end):
        record = leader.records[offset]
        if record.lock == ACQUIRED and record.lock_end <= now:
            unlock(record)
        is_free = record.lock == AVAILABLE and not record.is_acknowledged
        if is_free and leader.start_offset <= offset and offset < end_offset and count < wanted:
            record.lock = ACQUIRED
            record.member = member
            record.lock_end = lock_end
            count = count + 1
    return count == got


@upholds("GRP-6")
@action(replica=REPLICA, member=NUMBER, is_refused=Bool())
def leader_hold(s: State, replica: int, member: int, is_refused: bool) -> bool:
    """A member that has all the named records releases some. Nobody gets the others while they are written."""
    records = s.leaders[replica].records
    is_holder = all(
        s.named[offset] == UNNAMED or (records[offset].lock == ACQUIRED and records[offset].member == member)
        for offset in range(s.end)
    )
    if is_refused == is_holder:  # the request must be refused exactly if the member does not hold the records
        return False
    for offset in range(s.end):
        if is_holder and s.named[offset] == RELEASED:
            unlock(records[offset])
        elif is_holder and s.named[offset] == ACCEPTED:
            records[offset].lock = HELD
            records[offset].lock_end = 0
            s.is_accepted[offset] = True
    forget_names(s)
    return True


@upholds("GRP-6")
@action(replica=REPLICA, is_confirmed=Bool())
def leader_confirm(s: State, replica: int, is_confirmed: bool) -> bool:
    """The named records are no longer held. Their member is told that they count only if the leader knows so."""
    leader = s.leaders[replica]
    for offset in range(s.end):
        if s.named[offset] == ACCEPTED:
            is_known = offset < leader.start_offset or leader.records[offset].is_acknowledged
            if leader.records[offset].lock != HELD or (is_confirmed and not is_known):
                return False
            unlock(leader.records[offset])
    forget_names(s)
    return True


SPEC = Spec(
    name="share_partition",
    doc="A share group in a partition of the reference cluster, for checking it.",
    state=State,
    initial=initial,
    actions=(name_offsets, leader_begin, coordinator_commit, leader_learn, leader_acquire, leader_hold, leader_confirm),
    columns="leaders",
)
