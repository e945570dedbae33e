"""The KRaft quorum in four kinds of steps without messages: elections, appends, copies of a log, and commits.

An election is one step of a candidate and the voters that vote for it, and a fetch reads the leader's log. Voters lose
nothing when they restart. So few steps lead far, which shows what goes wrong when the voters change (KIP-853), and
makes the quorum simple enough for a proof: see `specs.quorum.inductive_invariant`.

Source: Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (2014), figure 3; KIP-853; the erratum
to chapter 4 of Ongaro's dissertation, for changes of the voters before a leader has committed anything.
Left out: what `specs.quorum.protocol` adds to this.
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import (
    NONE,
    Array,
    Expect,
    Id,
    Int,
    Maybe,
    Nested,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    count,
    insert,
    needs,
    remove,
)

VOTERS = bound("voters", 4, low=1, high=7, doc="voters of the quorum")
MAX_EPOCH = bound("max_epoch", 3, low=1, high=9, doc="the last epoch; the first election is for epoch 1")
LOG_SIZE = bound("log_size", 4, low=1, high=9, doc="records that fit a log; the first of each leader is its own")
VOTER_CHANGES = bound("voter_changes", 1, low=0, high=1, doc="1: leaders add and remove voters")

VOTER = Id("voter", VOTERS)
EPOCH = Int(0, MAX_EPOCH)
OFFSET = Int(0, LOG_SIZE)

VOTERS_CHANGED_BEFORE_COMMIT = ablation(
    "voters_changed_before_commit",
    "K05, KIP-853: a leader changes the voters before it has committed a record of its own epoch.",
    Expect("leader_completeness", 7, {}),
)
OVERLAPPING_VOTER_CHANGES = ablation(
    "overlapping_voter_changes",
    "K06, KIP-853: a leader changes the voters again before the last change is committed.",
    Expect("majorities_share_a_voter", 7, {}),
)
OLD_RECORDS_COMMITTED = ablation(
    "old_records_committed",
    "Raft, figure 8: a leader commits a record of an earlier epoch because a majority has it.",
    Expect("leader_completeness", 6, {"voters": 3, "max_epoch": 4, "voter_changes": 0}),
)
INCOMPLETE_LEADER_ELECTED = ablation(
    "incomplete_leader_elected",
    "Raft, 5.4.1: voters do not compare the candidate's log with their own.",
    Expect("leader_completeness", 4, {"voters": 3, "max_epoch": 4, "voter_changes": 0}),
)
VOTED_TWICE = ablation(
    "voted_twice",
    "Raft, 5.2: voters vote again in an epoch that they are in already.",
    Expect("one_leader_per_epoch", 2, {"voters": 3, "max_epoch": 4, "voter_changes": 0}),
)


class Entry(Record):
    """A record in a log. A Voters record has the new set of voters, any other record the empty set."""

    epoch = EPOCH
    voter_set = SetOf(VOTER)


class Log(Record):
    """Records up to an exclusive end. Past it, all fields are 0."""

    entries = Array(Entry, LOG_SIZE)
    end_offset = OFFSET


class Election(Record):
    """The leader of an epoch, once there is one."""

    leader = Maybe(VOTER)


class State(Record):
    """The quorum. A voter leads its epoch if `elections` names it there.

    `committed` has all records that were ever committed. The protocol uses only how many there are of an epoch.
    """

    epochs = Array(EPOCH, VOTER)
    logs = Array(Log, VOTER)
    elections = Array(Election, MAX_EPOCH + 1)
    committed = Nested(Log)


def initial(s: State) -> None:
    """All logs are empty, and there is no leader."""


# -------------------------------------------------------------------------------------------------------------- reading


def leads(s: State, voter: int) -> bool:
    """Whether a voter leads the epoch that it is in."""
    return s.elections[s.epochs[voter]].leader == voter


def last_epoch(log: Log) -> int:
    """The epoch of the last record; 0 if there is none."""
    return 0 if log.end_offset == 0 else log.entries[log.end_offset - 1].epoch


def voter_set_of(log: Log) -> int:
    """The newest set of voters in a log, committed or not. At first it has all voters."""
    newest = 0
    for v in range(VOTERS):
        newest = insert(newest, v)
    for offset in range(LOG_SIZE):
        if log.entries[offset].voter_set != 0:
            newest = log.entries[offset].voter_set
    return newest


def is_majority(members: int, voter_set: int) -> bool:
    """Whether a set has more than half of the voters."""
    return 2 * count(members & voter_set) > count(voter_set)


def has_prefix(log: Log, other: Log, end_offset: int) -> bool:
    """Whether two logs have the same records before an offset, and both reach it."""
    return (
        end_offset <= log.end_offset
        and end_offset <= other.end_offset
        and all(log.entries[offset] == other.entries[offset] for offset in range(LOG_SIZE) if offset < end_offset)
    )


# ---------------------------------------------------------------------------------------------------------------- steps


def append(log: Log, epoch: int, voter_set: int) -> None:
    """Append a record."""
    log.entries[log.end_offset].epoch = epoch
    log.entries[log.end_offset].voter_set = voter_set
    log.end_offset = log.end_offset + 1


def is_complete(log: Log, other: Log) -> bool:
    """Whether a log is at least as complete as another one: its last record is of a later epoch, or not behind."""
    return (last_epoch(log), log.end_offset) >= (last_epoch(other), other.end_offset)


def can_vote(s: State, voter: int, log: Log, epoch: int) -> bool:
    """Whether a voter votes for a candidate with this log. It has not been in the epoch, so it has voted for nobody."""
    is_new = s.epochs[voter] < epoch or (VOTED_TWICE and s.epochs[voter] == epoch)
    return is_new and (is_complete(log, s.logs[voter]) or INCOMPLETE_LEADER_ELECTED)


def can_all_vote(s: State, granted: int, log: Log, epoch: int) -> bool:
    """Whether all members of a set vote for a candidate with this log."""
    return all(not contains(granted, v) or can_vote(s, v, log, epoch) for v in range(VOTERS))


def enter_epoch(s: State, granted: int, epoch: int) -> None:
    """The members of a set enter an epoch."""
    for v in range(VOTERS):
        s.epochs[v] = epoch if contains(granted, v) else s.epochs[v]


@action(candidate=VOTER, granted=SetOf(VOTER), epoch=EPOCH)
def elect_leader(s: State, candidate: int, granted: int, epoch: int) -> bool:
    """A majority enters a new epoch and votes for a candidate, whose log is at least as complete as all of theirs.

    The candidate counts the voters that its own log names. It begins with a record of its own.
    """
    log = s.logs[candidate]
    if not contains(granted, candidate) or log.end_offset >= LOG_SIZE:
        return False
    if not is_majority(granted, voter_set_of(log)) or not can_all_vote(s, granted, log, epoch):
        return False
    enter_epoch(s, granted, epoch)
    s.elections[epoch].leader = candidate
    append(log, epoch, 0)  # 0 is the empty set: the record does not change the voters
    return True


def copy_prefix(log: Log, source: Log, end_offset: int) -> None:
    """Replace a log by another one up to an offset."""
    for offset in range(LOG_SIZE):
        log.entries[offset].epoch = source.entries[offset].epoch if offset < end_offset else 0
        log.entries[offset].voter_set = source.entries[offset].voter_set if offset < end_offset else 0
    log.end_offset = end_offset


@action(leader=VOTER)
def leader_append(s: State, leader: int) -> bool:
    """A leader appends a record."""
    if not leads(s, leader) or s.logs[leader].end_offset >= LOG_SIZE:
        return False
    append(s.logs[leader], s.epochs[leader], 0)  # 0 is the empty set: the record does not change the voters
    return True


@needs(VOTER_CHANGES)
@action(leader=VOTER, voter=VOTER)
def leader_change_voters(s: State, leader: int, voter: int) -> bool:
    """A leader adds or removes one voter, which may be itself. The new set counts at once.

    It must have committed a record of its own epoch, and with it all changes before.
    """
    log = s.logs[leader]
    if not VOTER_CHANGES or not leads(s, leader) or log.end_offset >= LOG_SIZE:
        return False
    if last_epoch(s.committed) != s.epochs[leader] and not VOTERS_CHANGED_BEFORE_COMMIT:
        return False
    uncommitted = any(
        log.entries[offset].voter_set != 0 for offset in range(LOG_SIZE) if offset >= s.committed.end_offset
    )
    if uncommitted and not OVERLAPPING_VOTER_CHANGES:
        return False
    voter_set = voter_set_of(log)
    changed = remove(voter_set, voter) if contains(voter_set, voter) else insert(voter_set, voter)
    if changed == 0:
        return False
    append(log, s.epochs[leader], changed)
    return True


@action(follower=VOTER, leader=VOTER, end_offset=OFFSET)
def follower_copy(s: State, follower: int, leader: int, end_offset: int) -> bool:
    """A follower enters the leader's epoch, and its log becomes that of the leader up to an offset.

    It keeps all records that it has in common with the leader.
    """
    source = s.logs[leader]
    log = s.logs[follower]
    if follower == leader or not leads(s, leader) or s.epochs[follower] > s.epochs[leader]:
        return False
    if end_offset > source.end_offset or has_prefix(log, source, end_offset + 1):
        return False
    s.epochs[follower] = s.epochs[leader]
    copy_prefix(log, source, end_offset)
    return True


def majority_has(s: State, leader: int, end_offset: int) -> bool:
    """Whether a majority of a leader's voters is in its epoch and has its log up to an offset."""
    holders = 0
    for v in range(VOTERS):
        if s.epochs[v] == s.epochs[leader] and has_prefix(s.logs[v], s.logs[leader], end_offset):
            holders = insert(holders, v)
    return is_majority(holders, voter_set_of(s.logs[leader]))


@action(leader=VOTER, end_offset=OFFSET)
def leader_commit(s: State, leader: int, end_offset: int) -> bool:
    """A leader commits what a majority of its voters has, if the last of these records is of its own epoch."""
    log = s.logs[leader]
    if not leads(s, leader) or end_offset <= s.committed.end_offset or end_offset > log.end_offset:
        return False
    if log.entries[end_offset - 1].epoch != s.epochs[leader] and not OLD_RECORDS_COMMITTED:
        return False
    if not majority_has(s, leader, end_offset):
        return False
    copy_prefix(s.committed, log, end_offset)
    return True


# ----------------------------------------------------------------------------------------------------------- properties


def one_leader_per_epoch(before: State, after: State) -> bool:
    """QUO-1, QUO-4: an epoch has one leader, also while the voters change.

    Harm: Two controllers have been elected in the same epoch.
    """
    return all(
        before.elections[epoch].leader in (NONE, after.elections[epoch].leader) for epoch in range(MAX_EPOCH + 1)
    )


def committed_records_are_final(before: State, after: State) -> bool:
    """QUO-2.same, QUO-4: no other record is committed in place of a committed one, also while the voters change."""
    return has_prefix(after.committed, before.committed, before.committed.end_offset)


def log_matching(s: State) -> bool:
    """QUO-2.same: if two logs have records of the same epoch at an offset, they are equal up to this offset.

    Harm: Two controllers have different records at the same offset and in the same epoch.
    """
    return all(
        has_prefix(s.logs[a], s.logs[b], offset + 1)
        for a in range(VOTERS)
        for b in range(VOTERS)
        if a != b
        for offset in range(LOG_SIZE)
        if s.logs[a].entries[offset].epoch != 0 and s.logs[a].entries[offset].epoch == s.logs[b].entries[offset].epoch
    )


def leader_completeness(s: State) -> bool:
    """QUO-2.leader, QUO-4: the newest leader has every committed record, also while the voters change.

    Harm: A record was committed, but a replica that leads or can be elected does not have it.
    """
    return all(
        has_prefix(s.logs[v], s.committed, s.committed.end_offset)
        for v in range(VOTERS)
        if leads(s, v)
        and all(s.elections[epoch].leader == NONE for epoch in range(MAX_EPOCH + 1) if epoch > s.epochs[v])
    )


def majorities_share_a_voter(s: State) -> bool:
    """QUO-4: any majority of the newest leader's voters shares a voter with any majority of the committed voters.

    Harm: Two majorities have no voter in common, so each could elect its own leader.
    """
    return all(
        share_a_voter(voter_set_of(s.logs[v]), voter_set_of(s.committed))
        for v in range(VOTERS)
        if leads(s, v)
        and all(s.elections[epoch].leader == NONE for epoch in range(MAX_EPOCH + 1) if epoch > s.epochs[v])
    )


def share_a_voter(a: int, b: int) -> bool:
    """Whether any majorities of two sets overlap: together, even the smallest ones outnumber the union."""
    return count(a) // 2 + 1 + count(b) // 2 + 1 > count(a | b)


# ----------------------------------------------------------------------------------------------------- what must be met


@needs(VOTER_CHANGES)
def voters_have_changed(s: State) -> bool:
    """A change of the voters is committed."""
    return any(s.committed.entries[offset].voter_set != 0 for offset in range(LOG_SIZE))


@needs(VOTER_CHANGES)
def change_is_undone(s: State) -> bool:
    """A follower of a new leader still has a change of the voters that this leader does not have."""
    return any(
        s.logs[v].entries[offset].voter_set != 0 and s.logs[leader].entries[offset].voter_set == 0
        for leader in range(VOTERS)
        if leads(s, leader)
        for v in range(VOTERS)
        if s.epochs[v] == s.epochs[leader]
        for offset in range(LOG_SIZE)
        if offset < s.logs[leader].end_offset
    )


SPEC = Spec(
    name="quorum_voter_changes",
    doc="The KRaft quorum in atomic steps, with changes of the voters, KIP-853.",
    state=State,
    initial=initial,
    actions=(elect_leader, leader_append, leader_change_voters, follower_copy, leader_commit),
    invariants=(log_matching, leader_completeness, majorities_share_a_voter),
    step_properties=(one_leader_per_epoch, committed_records_are_final),
    reachable=(voters_have_changed, change_is_undone),
    columns="logs",
)
LISTING = Listing(larger=(Search("deep", {"voters": 5, "log_size": 3}),))
