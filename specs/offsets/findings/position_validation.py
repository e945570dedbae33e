"""After unclean elections, a consumer finds out where the new leader's log departs from what it has read (KIP-320).

What is modelled: replicas that are elected although they lack records, so that their logs differ, and one consumer that
reads from whoever leads. It keeps its position in every election, and validates it first: it asks the new leader where
the epoch of the last record that it has read ends. If the leader has no such epoch, its response names the one before.
Then the consumer goes back to where its own records of that epoch end, and asks again, as followers do (KIP-279).

The consumer also commits its position, with the epoch of the last record before it. When it restarts, it knows no other
epoch, and validates the position in the same way. If that one epoch does not tell how far the logs agree, it starts
from the beginning. A position that was committed without an epoch can't be validated. If the log has been cut below it,
the consumer is out of range, and goes wherever `auto.offset.reset` sends it.

The shortest way to go wrong: replica 0 appends a record. Replica 1, which lacks it, is elected and appends another at
the same offset, which the consumer reads. Replica 0 is elected again. It has no record of epoch 1, and responds that
epoch 0 ends at offset 1. That is not below the consumer's position, so a consumer that looks at the offset alone goes
on there, and never reads the record of replica 0.

Source: KIP-320, KIP-279; SubscriptionState (maybeCompleteValidation) of Apache Kafka's consumer, and
LeaderEpochFileCache (endOffsetFor) of its brokers.
Left out: high watermarks (a consumer reads only what is replicated), epochs without records, records that are deleted
at the start of the log, and consumers that leave the decision to their application (auto.offset.reset=none).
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
    Record,
    Seq,
    SetOf,
    Spec,
    ablation,
    action,
    append,
    bound,
    contains,
    insert,
    truncate,
)

REPLICAS = bound("replicas", 2, low=1, high=4, doc="replicas of the partition")
MAX_LEADER_EPOCH = bound("max_leader_epoch", 4, low=0, high=6, doc="last leader epoch; the first is 0")
LOG_SIZE = bound("log_size", 3, low=1, high=5, doc="records that fit a log")

REPLICA = Id("replica", REPLICAS)
EPOCH = Int(0, MAX_LEADER_EPOCH)

ONLY_END_OFFSET_COMPARED = ablation(
    "only_end_offset_compared",
    "Apache Kafka up to 4.4: a position is valid if the response has no smaller offset, whatever epoch it names.",
    Expect("no_record_is_skipped", 6, {"replicas": 2, "max_leader_epoch": 2, "log_size": 1}),
)
OTHER_EPOCH_STARTS_OVER = ablation(
    "other_epoch_starts_over",
    "A consumer starts from the beginning if the response names another epoch: safe, but it reads everything again.",
)
COMMITTED_WITHOUT_EPOCH = ablation(
    "committed_without_epoch",
    "F02, KAFKA-20507, KAFKA-19902: an offset is committed without its leader epoch, as by OffsetAndMetadata(offset).",
    Expect("no_record_is_skipped", 5, {"replicas": 2, "max_leader_epoch": 2, "log_size": 1}),
)


class Replica(Record):
    """The leader epoch of each record in a replica's log.

    An epoch has one leader, so epoch and offset name a record.
    """

    log = Seq(EPOCH, LOG_SIZE)


class State(Record):
    """The partition and the consumer."""

    replicas = Array(Replica, REPLICA)
    leader = REPLICA
    leader_epoch = EPOCH
    position = Seq(Maybe(EPOCH), LOG_SIZE)
    """The epochs of the records before the consumer's position, as far as the consumer knows. Its length is the
    position."""
    is_valid = Bool()
    """Whether the position is validated for the current leader."""
    has_read = Array(SetOf(EPOCH), LOG_SIZE)
    """The epochs of all records that the consumer has ever read at an offset."""
    committed = Int(0, LOG_SIZE)
    committed_epoch = Maybe(EPOCH)
    """The epoch of the last record before the committed offset."""


@action(leader=REPLICA)
def initial(s: State, leader: int) -> None:
    """The logs are empty."""
    s.leader = leader
    s.is_valid = True


# -------------------------------------------------------------------------------------------------------- the partition


@action()
def write(s: State) -> bool:
    """The leader appends a record."""
    if len(s.replicas[s.leader].log) >= LOG_SIZE:
        return False
    append(s.replicas[s.leader].log, s.leader_epoch)
    return True


@action(follower=REPLICA)
def fetch(s: State, follower: int) -> bool:
    """A follower truncates what the leader does not have, and copies the next record."""
    same = 0  # the length of the prefix that both logs share
    for offset in range(LOG_SIZE):
        if has_same_record(s, follower, offset):
            same = offset + 1
    if follower == s.leader or same >= len(s.replicas[s.leader].log):
        return False
    truncate(s.replicas[follower].log, same)
    append(s.replicas[follower].log, s.replicas[s.leader].log[same])
    return True


def has_same_record(s: State, follower: int, offset: int) -> bool:
    """Whether a follower and the leader have the same record at an offset."""
    if offset >= len(s.replicas[follower].log) or offset >= len(s.replicas[s.leader].log):
        return False
    return s.replicas[follower].log[offset] == s.replicas[s.leader].log[offset]


@action(replica=REPLICA)
def elect_uncleanly(s: State, replica: int) -> bool:
    """Another replica is elected, whatever it lacks."""
    if replica == s.leader or s.leader_epoch >= MAX_LEADER_EPOCH:
        return False
    s.leader = replica
    s.leader_epoch += 1
    s.is_valid = len(s.position) == 0
    return True


# --------------------------------------------------------------------------------------------------------- the consumer


@action()
def read(s: State) -> bool:
    """The consumer reads the next record from the leader."""
    offset = len(s.position)
    if not s.is_valid or offset >= len(s.replicas[s.leader].log):
        return False
    epoch = s.replicas[s.leader].log[offset]
    append(s.position, epoch)
    s.has_read[offset] = insert(s.has_read[offset], epoch)
    return True


@action()
def commit(s: State) -> bool:
    """The consumer commits its position."""
    offset = len(s.position)
    if not s.is_valid or offset == s.committed:
        return False
    s.committed = offset
    s.committed_epoch = NONE if offset == 0 or COMMITTED_WITHOUT_EPOCH else s.position[offset - 1]
    return True


@action()
def restart(s: State) -> bool:
    """The consumer restarts at the committed offset. It must validate that, but can't do so without an epoch."""
    truncate(s.position, 0)
    for offset in range(s.committed):
        append(s.position, s.committed_epoch if offset == s.committed - 1 else NONE)
    s.is_valid = s.committed_epoch == NONE
    return True


def end_of_epoch(s: State, epoch: int) -> int:
    """The leader's response: the end offset of an epoch, or of the one before if the leader has no record of it."""
    end = 0
    for offset, written_in in enumerate(s.replicas[s.leader].log):
        if written_in <= epoch:
            end = offset + 1
    return end


def epoch_in_answer(s: State, end: int) -> int:
    """The epoch that the leader's response names; NONE if no record of the leader is that old."""
    return NONE if end == 0 else s.replicas[s.leader].log[end - 1]


@action()
def validate(s: State) -> bool:
    """The consumer asks where the epoch of the last record before its position ends, and goes back if it must."""
    if s.is_valid:
        return False
    asked = s.position[-1]
    if asked == NONE:
        s.is_valid = True
        return True
    end = end_of_epoch(s, asked)
    answered = epoch_in_answer(s, end)
    if ONLY_END_OFFSET_COMPARED:
        if end < len(s.position):
            truncate(s.position, end)
            if end > 0:
                s.position[end - 1] = answered
        s.is_valid = True
    elif answered == asked:
        go_back_to(s, end)
        if end > 0 and end == len(s.position):
            s.position[end - 1] = answered
        s.is_valid = True
    else:
        own_end = min(end, own_end_of_epoch(s, answered))
        is_known = own_end > 0 and s.position[own_end - 1] != NONE
        go_back_to(s, own_end if is_known and not OTHER_EPOCH_STARTS_OVER else 0)
        s.is_valid = len(s.position) == 0
    return True


def own_end_of_epoch(s: State, epoch: int) -> int:
    """Where the consumer's records of an epoch end, or those of the one before."""
    end = 0
    for offset, written_in in enumerate(s.position):
        if written_in != NONE and written_in <= epoch:
            end = offset + 1
    return end


def go_back_to(s: State, offset: int) -> None:
    """The position becomes an offset, unless it is smaller already."""
    if offset < len(s.position):
        truncate(s.position, offset)


# ------------------------------------------------------------------------------------------------------ what must hold


def no_record_is_skipped(s: State) -> bool:
    """OFF-4.skip: the consumer has read every record of the leader before its position, once that is validated.

    So the position is within the leader's log, too.

    Harm: A reader goes on beyond a record that it has never got.
    """
    if not s.is_valid:
        return True
    return all(
        offset < len(s.replicas[s.leader].log) and contains(s.has_read[offset], s.replicas[s.leader].log[offset])
        for offset in range(len(s.position))
    )


def answer_names_another_epoch(s: State) -> bool:
    """The leader will name an epoch that the consumer did not ask for, with an end that is not below its position."""
    if s.is_valid:
        return False
    end = end_of_epoch(s, s.position[-1])
    return end >= len(s.position) and epoch_in_answer(s, end) != s.position[-1]


def log_is_cut_below_the_committed_offset(s: State) -> bool:
    """A consumer has restarted at an offset that the leader does not have, and knows nothing but its epoch."""
    return LOG_SIZE < 2 or (
        not s.is_valid and len(s.position) == s.committed > len(s.replicas[s.leader].log) > 0 and s.position[0] == NONE
    )


SPEC = Spec(
    name="position_validation",
    doc="A consumer validates its position after unclean elections.",
    state=State,
    initial=initial,
    actions=(write, fetch, elect_uncleanly, read, commit, restart, validate),
    invariants=(no_record_is_skipped,),
    reachable=(answer_names_another_epoch, log_is_cut_below_the_committed_offset),
)
LISTING = Listing()
