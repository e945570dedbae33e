"""A transaction coordinator sends the markers of a loaded decision only when that decision is committed.

What is modelled: one open transaction, and the partition of `__transaction_state` whose leader coordinates it. All
replicas know that the transaction is open, so their logs differ only in the next record: the decision to commit or to
abort. The coordinator that appends a decision waits for the high watermark, and then sends a marker to each partition
of the transaction. The first marker that a partition keeps ends the transaction there.

A coordinator loads the log to its end after an election, after a restart of its broker, and after a reassignment has
raised the leader epoch. A decision that it finds there may still be above the high watermark, so it must wait, too.
Apache Kafka 4.4 sends the markers at once (the finding `uncommitted-decision`). A replica without the decision can then
be elected, and decide the opposite. Each reason to load has its own bound, so a search shows which of them suffice.

Source: TransactionStateManager.loadTransactionsForTxnTopicPartition and appendTransactionToLog of Apache Kafka.
Left out: unclean elections, disks that lose records, later transactions of the producer, and the messages that change
the leader and the ISR (see `whole_replication`). Of a replaced coordinator, only the markers under way remain.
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
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    insert,
    needs,
    remove,
)

REPLICAS = bound("replicas", 3, low=2, high=5, doc="replicas of the coordinator's log")
PARTITIONS = bound("partitions", 2, low=1, high=4, doc="partitions to which the transaction has written")
ELECTIONS = bound("elections", 2, low=0, high=4, doc="elections of another leader")
RESTARTS = bound("restarts", 1, low=0, high=3, doc="restarts of a leader within its session")
REASSIGNMENTS = bound("reassignments", 1, low=0, high=3, doc="reassignments that keep the leader")

REPLICA = Id("replica", REPLICAS)
PARTITION = Id("partition", PARTITIONS)

ABORT = 0
COMMIT = 1
DECISION = Int(ABORT, COMMIT, names=("ABORT", "COMMIT"))

LOADED_DECISION_SENT_AT_ONCE = ablation(
    "loaded_decision_sent_at_once",
    "A coordinator sends the markers of a decision as soon as it has loaded it (Apache Kafka 4.4).",
    Expect("partitions_agree", 13, {"restarts": 0, "reassignments": 0}),
    Expect("committed_transaction_is_visible", 9, {"elections": 1, "restarts": 0}),
    Expect("aborted_transaction_is_invisible", 10, {"elections": 1, "reassignments": 0}),
)


class Replica(Record):
    """A replica of the coordinator's log."""

    decision = Maybe(DECISION)
    is_confirmed = Bool()
    """Whether a fetch has told the present coordinator's broker that this follower has the decision."""


class State(Record):
    """The coordinator's log, the coordinator on its leader, and the partitions of the transaction."""

    replicas = Array(Replica, REPLICA)
    leader = REPLICA
    isr = SetOf(REPLICA)
    is_loading = Bool()
    is_below_high_watermark = Bool()
    """Whether the leader's high watermark has passed its decision."""
    commit_markers_sent = Bool()
    abort_markers_sent = Bool()
    markers = Array(Maybe(DECISION), PARTITION)
    """The marker that has ended the transaction in each partition."""
    outcome = Maybe(DECISION)
    """The last decision that a high watermark has passed, which the producer may be told. No guard reads it."""
    elections = Int(0, ELECTIONS)
    restarts = Int(0, RESTARTS)
    reassignments = Int(0, REASSIGNMENTS)


@action(leader=REPLICA)
def initial(s: State, leader: int) -> None:
    """The transaction is open, and all replicas are in sync."""
    s.leader = leader
    for replica in range(REPLICAS):
        s.isr = insert(s.isr, replica)


def leader_decision(s: State) -> int:
    return s.replicas[s.leader].decision


def were_sent(s: State, marker: int) -> bool:
    return s.commit_markers_sent if marker == COMMIT else s.abort_markers_sent


def send_to_all_partitions(s: State) -> None:
    if leader_decision(s) == COMMIT:
        s.commit_markers_sent = True
    elif leader_decision(s) == ABORT:
        s.abort_markers_sent = True


def begin_loading(s: State) -> None:
    """The leader counts on no earlier fetch, and its high watermark may be behind that of its predecessor."""
    s.is_loading = True
    s.is_below_high_watermark = False
    for replica in range(REPLICAS):
        s.replicas[replica].is_confirmed = False


@action(decision=DECISION)
def decide(s: State, decision: int) -> bool:
    """The coordinator appends a decision: the producer has ended the transaction, was fenced, or has timed out."""
    if s.is_loading or leader_decision(s) != NONE:
        return False
    s.replicas[s.leader].decision = decision
    return True


@action(follower=REPLICA)
def fetch(s: State, follower: int) -> bool:
    """A follower makes its log equal to the leader's. Only its next fetch confirms that it has the decision."""
    if follower == s.leader:
        return False
    decision = leader_decision(s)
    s.replicas[follower].is_confirmed = decision != NONE and s.replicas[follower].decision == decision
    s.replicas[follower].decision = decision
    return True


@action()
def advance_high_watermark(s: State) -> bool:
    """The high watermark passes the decision when all followers in the ISR have confirmed it."""
    if leader_decision(s) == NONE:
        return False
    if any(contains(s.isr, r) and r != s.leader and not s.replicas[r].is_confirmed for r in range(REPLICAS)):
        return False
    s.is_below_high_watermark = True
    s.outcome = leader_decision(s)
    return True


@action(follower=REPLICA)
def shrink_isr(s: State, follower: int) -> bool:
    """A follower leaves the ISR, since it lags or is fenced."""
    if follower == s.leader or not contains(s.isr, follower):
        return False
    s.isr = remove(s.isr, follower)
    return True


@action(follower=REPLICA)
def expand_isr(s: State, follower: int) -> bool:
    """A follower that has caught up joins the ISR."""
    if contains(s.isr, follower) or s.replicas[follower].decision != leader_decision(s):
        return False
    s.isr = insert(s.isr, follower)
    return True


@needs(ELECTIONS)
@action(replica=REPLICA)
def elect(s: State, replica: int) -> bool:
    """Another member of the ISR becomes the leader."""
    if replica == s.leader or not contains(s.isr, replica) or s.elections >= ELECTIONS:
        return False
    s.elections = s.elections + 1
    s.leader = replica
    begin_loading(s)
    return True


@needs(RESTARTS)
@action()
def restart(s: State) -> bool:
    """The leader's broker is killed, and starts again while the metadata still names it as the leader."""
    if s.restarts >= RESTARTS:
        return False
    s.restarts = s.restarts + 1
    begin_loading(s)
    return True


@needs(REASSIGNMENTS)
@action(removed=REPLICA)
def reassign(s: State, removed: int) -> bool:
    """A reassignment removes a follower, which gives the same leader a new leader epoch."""
    if removed == s.leader or s.reassignments >= REASSIGNMENTS:
        return False
    s.reassignments = s.reassignments + 1
    s.isr = remove(s.isr, removed)
    begin_loading(s)
    return True


@needs((ELECTIONS + RESTARTS) + REASSIGNMENTS)
@action()
def load(s: State) -> bool:
    """The coordinator has read the log to its end."""
    if not s.is_loading:
        return False
    s.is_loading = False
    if LOADED_DECISION_SENT_AT_ONCE:
        send_to_all_partitions(s)
    return True


@action()
def send_markers(s: State) -> bool:
    """The coordinator sends the markers of a decision that is below the high watermark."""
    if s.is_loading or not s.is_below_high_watermark:
        return False
    send_to_all_partitions(s)
    return True


@action(partition=PARTITION, marker=DECISION)
def write_marker(s: State, partition: int, marker: int) -> bool:
    """A marker reaches a partition in which the transaction is open. It may come at any later time, or never."""
    if not were_sent(s, marker) or s.markers[partition] != NONE:
        return False
    s.markers[partition] = marker
    return True


def has_marker(s: State, marker: int) -> bool:
    return any(s.markers[partition] == marker for partition in range(PARTITIONS))


def partitions_agree(s: State) -> bool:
    """TXN-3.all: the transaction is not committed in one partition and aborted in another.

    Harm: A transaction is committed in one partition, and aborted in another.
    """
    return not (has_marker(s, COMMIT) and has_marker(s, ABORT))


def committed_transaction_is_visible(s: State) -> bool:
    """TXN-3.all: no partition has aborted a transaction whose producer may be told that it is committed.

    Harm: A producer is told that its transaction is committed, but it is aborted.
    """
    return not (s.outcome == COMMIT and has_marker(s, ABORT))


def aborted_transaction_is_invisible(s: State) -> bool:
    """TXN-3.none: no partition has committed a transaction whose producer may be told that it is aborted.

    Harm: A transaction counts as aborted, but consumers get its records.
    """
    return not (s.outcome == ABORT and has_marker(s, COMMIT))


def all_partitions_commit(s: State) -> bool:
    """Each partition has a commit marker."""
    return all(marker == COMMIT for marker in s.markers)


def confirmed_followers_have_the_decision(s: State) -> bool:
    """A follower keeps what it has confirmed, since its leader's decision does not change."""
    decision = leader_decision(s)
    return all(decision != NONE and replica.decision == decision for replica in s.replicas if replica.is_confirmed)


def isr_has_the_outcome(s: State) -> bool:
    """The leader, and each replica that can be elected, has the decision that a high watermark has passed."""
    return contains(s.isr, s.leader) and all(
        s.outcome in (NONE, s.replicas[r].decision) for r in range(REPLICAS) if contains(s.isr, r)
    )


def markers_are_of_the_outcome(s: State) -> bool:
    """A marker is due, under way or written only for the decision that a high watermark has passed."""
    return (
        (not s.is_below_high_watermark or s.outcome != NONE)
        and (not s.commit_markers_sent or s.outcome == COMMIT)
        and (not s.abort_markers_sent or s.outcome == ABORT)
        and all(marker in (NONE, s.outcome) for marker in s.markers)
    )


SPEC = Spec(
    name="transaction_loading",
    doc="A transaction coordinator sends the markers of a loaded decision only when that decision is committed.",
    state=State,
    initial=initial,
    actions=(
        decide,
        fetch,
        advance_high_watermark,
        shrink_isr,
        expand_isr,
        elect,
        restart,
        reassign,
        load,
        send_markers,
        write_marker,
    ),
    invariants=(partitions_agree, committed_transaction_is_visible, aborted_transaction_is_invisible),
    auxiliary_invariants=(confirmed_followers_have_the_decision, isr_has_the_outcome, markers_are_of_the_outcome),
    reachable=(all_partitions_commit,),
    columns="replicas",
)
LISTING = Listing()
