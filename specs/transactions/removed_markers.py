"""Replicas of a log are down while transactions end, and the cleaner removes the markers that ended them.

What is modelled: transactions that follow each other, each of another producer. A transaction writes one record, and
all records have the same key, as the offsets that a group commits. Every replica cleans its own log: it removes a
record when a later transaction has replaced it, and then the marker of its transaction. A replica that was down copies
from another one whatever this one still has.

The shortest way to go wrong: a replica stops after it has copied a record, and before it has the marker. Another
replica removes both of them. The first one comes back, and still has the record. For this replica, the transaction
never ends.

Source: Cleaner.cleanInto and Cleaner.shouldDiscardBatch of Apache Kafka; KIP-98.
Left out: transactions that abort; later transactions of the same producer, whose markers would end the old one, too.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    Array,
    Bool,
    Expect,
    Id,
    Int,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    insert,
    remove,
)

REPLICAS = bound("replicas", 3, low=2, high=4, doc="replicas of the log")
LOG_SIZE = bound("log_size", 6, low=2, high=8, doc="records and markers, which take turns")

REPLICA = Id("replica", REPLICAS)

MARKER_REMOVED_EARLY = ablation(
    "marker_removed_early",
    "The cleaner removes a marker that some replicas do not have yet, as in Apache Kafka 4.4 after two days.",
    Expect("ended_transactions_have_markers", 8, {"replicas": 2, "log_size": 4}),
)


class Replica(Record):
    """A copy of the log. Even offsets have records, and the marker of a transaction follows its record."""

    is_down = Bool()
    end = Int(0, LOG_SIZE)
    kept = SetOf(Int(0, LOG_SIZE - 1))
    """The offsets that the cleaner has not removed."""


class State(Record):
    """All replicas. Those that run have copied the whole log."""

    end = Int(0, LOG_SIZE)
    replicas = Array(Replica, REPLICA)


def initial(s: State) -> None:
    """The log is empty, and all replicas run."""
    s.end = 0


@action()
def write_record(s: State) -> bool:
    """A new producer begins a transaction, and writes its record."""
    if s.end >= LOG_SIZE or s.end % 2 == 1:
        return False
    replicate(s)
    return True


@action()
def write_marker(s: State) -> bool:
    """The transaction is committed."""
    if s.end >= LOG_SIZE or s.end % 2 == 0:
        return False
    replicate(s)
    return True


def replicate(s: State) -> None:
    """Append to all replicas that run."""
    for r in range(REPLICAS):
        if not s.replicas[r].is_down:
            s.replicas[r].kept = insert(s.replicas[r].kept, s.end)
            s.replicas[r].end = s.end + 1
    s.end = s.end + 1


@action(replica=REPLICA)
def stop(s: State, replica: int) -> bool:
    """A replica stops. Another one still runs."""
    if s.replicas[replica].is_down or all(s.replicas[r].is_down for r in range(REPLICAS) if r != replica):
        return False
    s.replicas[replica].is_down = True
    return True


@action(replica=REPLICA, leader=REPLICA)
def restart(s: State, replica: int, leader: int) -> bool:
    """A replica comes back, and copies from the leader what has come since."""
    if not s.replicas[replica].is_down or s.replicas[leader].is_down:
        return False
    for offset in range(LOG_SIZE):
        if offset >= s.replicas[replica].end and contains(s.replicas[leader].kept, offset):
            s.replicas[replica].kept = insert(s.replicas[replica].kept, offset)
    s.replicas[replica].end = s.end
    s.replicas[replica].is_down = False
    return True


@action(replica=REPLICA, offset=Int(0, LOG_SIZE - 1))
def clean(s: State, replica: int, offset: int) -> bool:
    """A replica removes a record that a later transaction has replaced, or a marker that has no record any more."""
    if s.replicas[replica].is_down or not contains(s.replicas[replica].kept, offset):
        return False
    # A record stays until the next transaction has ended, whose marker is three offsets later.
    if offset % 2 == 0 and offset + 3 >= s.end:
        return False
    if offset % 2 == 1 and not may_remove_marker(s, replica, offset):
        return False
    s.replicas[replica].kept = remove(s.replicas[replica].kept, offset)
    return True


def may_remove_marker(s: State, replica: int, offset: int) -> bool:
    """Whether the record of the transaction is gone, and all replicas have copied the marker."""
    return not contains(s.replicas[replica].kept, offset - 1) and (
        MARKER_REMOVED_EARLY or all(s.replicas[r].end > offset for r in range(REPLICAS))
    )


def ended_transactions_have_markers(s: State) -> bool:
    """TXN-5.known: a replica that has the record of a transaction that has ended also has its marker.

    Harm: A replica has the records of a transaction, but not the marker that has ended it.
    """
    return all(
        s.replicas[r].is_down
        or offset % 2 == 1
        or offset + 1 >= s.end
        or not contains(s.replicas[r].kept, offset)
        or contains(s.replicas[r].kept, offset + 1)
        for r in range(REPLICAS)
        for offset in range(LOG_SIZE)
    )


def marker_is_removed(s: State) -> bool:
    """A replica has removed a marker, and another one still has the record of this transaction."""
    return any(
        not s.replicas[r].is_down
        and s.end > 1
        and not contains(s.replicas[r].kept, 1)
        and any(contains(s.replicas[other].kept, 0) for other in range(REPLICAS))
        for r in range(REPLICAS)
    )


SPEC = Spec(
    name="removed_markers",
    doc="Replicas are down while transactions end, and the cleaner removes the markers that ended them.",
    state=State,
    initial=initial,
    actions=(write_record, write_marker, stop, restart, clean),
    invariants=(ended_transactions_have_markers,),
    reachable=(marker_is_removed,),
)
LISTING = Listing()
