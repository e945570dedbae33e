"""Transactions: all or nothing, whatever is lost, late or repeated (KIP-98, KIP-890).

What is modelled: producers with one transactional id; the coordinator, which fails over while its predecessor has not
heard of it, still responds from memory and still sends markers; partitions whose leaders change and lose what was not
replicated. Each request and marker that was ever sent may arrive at any time, any number of times. A
partition forgets a producer that has been idle for long.

The rules are those of version 2 (KIP-890): each end of a transaction raises the producer epoch. So a late record or a
late request to end a transaction has an old epoch, and is refused. With version 1 only a new producer, a timeout or an
abort by the coordinator raises it, and two things go wrong:

- A record arrives after its transaction was aborted. The leader asks a coordinator whether the transaction is open, and
  the former one says yes from memory. Readers wait behind that record for ever, or take it for a part of the next
  transaction.
- The network delays an abort marker, and the coordinator sends it again. The producer begins its next transaction. The
  first marker arrives and ends that one: readers never see its record, although the producer commits it.

Source: KIP-98, KIP-890, KIP-1228; TransactionCoordinator (endTransaction), TransactionMetadata,
AddPartitionsToTxnManager, UnifiedLog (maybeStartTransactionVerification) and ProducerAppendInfo (checkProducerEpoch) of
Apache Kafka 4.4; ProducerStateManager (isProducerExpired).
Left out: what the other specs of `specs.transactions` have; sequence numbers (see
`specs.transactions.idempotent_producer`).
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import (
    NONE,
    Bool,
    Eventually,
    Fairness,
    OneOf,
    Spec,
    action,
    add,
    contains,
    insert,
    needs,
    remove,
    truncate,
)
from logproof.specs.transactions import ablations, properties, state
from logproof.specs.transactions.state import (
    ABORT,
    COMMIT,
    DATA,
    MAX_PRODUCER_EPOCH,
    ONGOING,
    PARTITION,
    PRODUCER,
    READY,
    TRANSACTION,
    WRITING,
    State,
)


def initial(s: State) -> None:
    """No producer has started yet."""


# ---------------------------------------------------------------------------------------------------- the coordinator


def raise_producer_epoch(s: State) -> None:
    """Raise the epoch, so that whatever is under way with the present one will be refused."""
    s.coordinator.producer_epoch = s.coordinator.producer_epoch + 1


def decide(s: State, outcome: int) -> None:
    """The coordinator writes the outcome to its log, and sends markers until all partitions have theirs."""
    if not state.is_version_1():
        raise_producer_epoch(s)
    c = s.coordinator
    c.state = state.PREPARE_COMMIT if outcome == COMMIT else state.PREPARE_ABORT
    if c.transaction != NONE:
        s.transactions[c.transaction].outcome = outcome
        s.transactions[c.transaction].marked = c.partitions
        s.transactions[c.transaction].marker_epoch = c.producer_epoch
        s.transactions[c.transaction].decided_by = c.epoch
    complete_if_marked(s)


def complete_if_marked(s: State) -> None:
    """The transaction is complete once no partition lacks its marker."""
    if s.coordinator.partitions == 0:
        s.coordinator.state = (
            state.COMPLETE_COMMIT if s.coordinator.state == state.PREPARE_COMMIT else state.COMPLETE_ABORT
        )


def add_partition(s: State, transaction: int, partition: int) -> bool:
    """The coordinator adds a partition to the open transaction, or opens one; False for an old producer epoch."""
    c = s.coordinator
    if s.transactions[transaction].producer_epoch != c.producer_epoch or state.is_ending(c):
        return False
    if c.state != ONGOING:
        c.state = ONGOING
        c.partitions = 0
        c.transaction = transaction
    c.partitions = insert(c.partitions, partition)
    return True


@action()
def time_out(s: State) -> bool:
    """The coordinator aborts a transaction that takes too long, in an epoch that its producer does not have."""
    if s.coordinator.state != ONGOING or s.coordinator.producer_epoch >= MAX_PRODUCER_EPOCH:
        return False
    if state.is_version_1() and not ablations.TIMEOUT_KEEPS_EPOCH:
        raise_producer_epoch(s)
    decide(s, ABORT)
    return True


@needs(state.MAX_COORDINATOR_EPOCH)
@action()
def fail_over(s: State) -> bool:
    """Another broker takes over with all that is in the log. The former coordinator does not know of it yet."""
    if s.coordinator.epoch >= state.MAX_COORDINATOR_EPOCH:
        return False
    s.former_coordinator = s.coordinator
    s.coordinator.epoch = s.coordinator.epoch + 1
    return True


def answer_end(s: State, transaction: int, is_ended: bool) -> None:
    """The producer that has asked goes on with the present epoch; if it was refused, it stops."""
    for p in range(state.PRODUCERS):
        producer = s.producers[p]
        if producer.phase == state.ENDING and producer.transaction == transaction:
            producer.phase = READY if is_ended else state.STOPPED
            producer.epoch = s.coordinator.producer_epoch if is_ended else 0
            producer.transaction = NONE
            if is_ended:
                s.transactions[transaction].told = s.transactions[transaction].asked


@action(transaction=TRANSACTION, answered=Bool())
def handle_end_transaction(s: State, transaction: int, answered: bool) -> bool:
    """A request to commit or abort arrives, maybe again, maybe late; its response may be lost.

    While markers are under way the producer has to ask again. If the same end is complete already, this is a retry.
    """
    c = s.coordinator
    asked = s.transactions[transaction].asked
    epoch = s.transactions[transaction].producer_epoch
    if asked == DATA or state.is_ending(c) or c.producer_epoch >= MAX_PRODUCER_EPOCH:
        return False
    epoch_after_end = epoch if state.is_version_1() else epoch + 1
    is_retry = c.producer_epoch == epoch_after_end and c.state == (
        state.COMPLETE_COMMIT if asked == COMMIT else state.COMPLETE_ABORT
    )
    is_current = c.producer_epoch == epoch or (ablations.OLD_EPOCH_ENDS_TRANSACTION and c.state == ONGOING)
    aborts_nothing = is_current and c.state != ONGOING and asked == ABORT and not state.is_version_1()
    if aborts_nothing:
        c.transaction = NONE
        c.partitions = 0
    ends = aborts_nothing or (is_current and c.state == ONGOING)
    if ends:
        decide(s, asked)
    if answered:
        answer_end(s, transaction, ends or is_retry)
    return ends or answered


# ------------------------------------------------------------------------------------------------------ the producers


@action(producer=PRODUCER, answered=Bool())
def init_producer(s: State, producer: int, answered: bool) -> bool:
    """A process starts, or starts again, and asks for an epoch. An open transaction is aborted first."""
    c = s.coordinator
    if c.producer_epoch >= MAX_PRODUCER_EPOCH - 1 or state.is_ending(c):
        return False
    s.producers[producer].phase = state.STOPPED
    s.producers[producer].epoch = 0
    s.producers[producer].transaction = NONE
    if c.state == ONGOING:
        if state.is_version_1():
            raise_producer_epoch(s)
        decide(s, ABORT)
        return True
    raise_producer_epoch(s)
    c.state = state.EMPTY
    c.transaction = NONE
    if answered:
        s.producers[producer].phase = READY
        s.producers[producer].epoch = c.producer_epoch
    return True


@action(producer=PRODUCER, partition=PARTITION)
def send(s: State, producer: int, partition: int) -> bool:
    """A producer sends a record, and begins a transaction if it has none.

    With version 1 it adds the partition to the transaction first. With version 2 the partition's leader does that.
    """
    p = s.producers[producer]
    if state.is_version_1() and (state.is_ending(s.coordinator) or p.epoch != s.coordinator.producer_epoch):
        return False
    if p.phase == READY and s.begun < state.MAX_TRANSACTIONS and p.epoch < MAX_PRODUCER_EPOCH:
        p.phase = WRITING
        p.transaction = s.begun
        s.transactions[s.begun].producer_epoch = p.epoch
        s.begun = s.begun + 1
    if p.phase != WRITING or contains(s.transactions[p.transaction].sent, partition):
        return False
    if state.is_version_1() and not add_partition(s, p.transaction, partition):
        return False
    s.transactions[p.transaction].sent = insert(s.transactions[p.transaction].sent, partition)
    return True


@action(producer=PRODUCER, outcome=OneOf(state.Outcome))
def end_transaction(s: State, producer: int, outcome: int) -> bool:
    """A producer asks to commit, once all its records are acknowledged, or to abort."""
    p = s.producers[producer]
    if p.phase != WRITING:
        return False
    if outcome == COMMIT and s.transactions[p.transaction].acknowledged != s.transactions[p.transaction].sent:
        return False
    p.phase = state.ENDING
    s.transactions[p.transaction].asked = outcome
    return True


# ----------------------------------------------------------------------------------------------------- the partitions


def write(s: State, partition: int, transaction: int, kind: int, coordinator_epoch: int) -> None:
    """The leader appends a record or a marker; what it was told of open transactions before is out of date."""
    t = s.transactions[transaction]
    entry = add(s.partitions[partition].log)
    entry.kind = kind
    entry.transaction = transaction
    entry.producer_epoch = t.producer_epoch if kind == DATA else t.marker_epoch
    entry.coordinator_epoch = coordinator_epoch
    if kind == DATA or not ablations.VERIFICATION_OUTLIVES_MARKER:
        s.partitions[partition].verified = 0


@action(transaction=TRANSACTION, partition=PARTITION, by_former=Bool())
def verify(s: State, transaction: int, partition: int, by_former: bool) -> bool:
    """Before the first record of a transaction, the leader asks a coordinator whether its partition is part of it.

    With version 2 the coordinator adds the partition if need be. The former one can't, since its log is no longer its
    own; but it can say what it remembers.
    """
    c = s.former_coordinator if by_former else s.coordinator
    t = s.transactions[transaction]
    p = s.partitions[partition]
    if not contains(t.sent, partition) or contains(p.verified, transaction):
        return False
    if t.producer_epoch < state.last_producer_epoch(p) or t.producer_epoch != c.producer_epoch or state.is_ending(c):
        return False
    if by_former and s.coordinator.epoch == 0:  # there is no former coordinator yet
        return False
    is_added = c.state == ONGOING and contains(c.partitions, partition)
    if not is_added and (by_former or state.is_version_1() or not add_partition(s, transaction, partition)):
        return False
    p.verified = insert(p.verified, transaction)
    return True


@action(transaction=TRANSACTION, partition=PARTITION)
def handle_produce(s: State, transaction: int, partition: int) -> bool:
    """A record arrives. The leader appends it once, to the open transaction or to one that it has verified."""
    t = s.transactions[transaction]
    p = s.partitions[partition]
    if (
        not contains(t.sent, partition)
        or state.has_entry(p, transaction, is_marker=False)
        or len(p.log) >= state.LOG_SIZE
    ):
        return False
    if t.producer_epoch < state.last_producer_epoch(p):
        return False
    joins_open = state.has_open_transaction(p) and state.last_producer_epoch(p) == t.producer_epoch
    if not (joins_open or contains(p.verified, transaction) or ablations.UNVERIFIED_TRANSACTION):
        return False
    write(s, partition, transaction, DATA, state.last_coordinator_epoch(p))
    return True


@action(transaction=TRANSACTION, partition=PARTITION, sender=state.COORDINATOR_EPOCH)
def handle_marker(s: State, transaction: int, partition: int, sender: int) -> bool:
    """A marker arrives from a coordinator that knows the outcome; maybe again, maybe late.

    With version 2 it must be of a later producer epoch than the records that it ends (KIP-1228). Where no transaction
    is open, another marker of the same one would change nothing, so it is not written.
    """
    t = s.transactions[transaction]
    p = s.partitions[partition]
    if (
        not contains(t.marked, partition)
        or not t.decided_by <= sender <= s.coordinator.epoch
        or len(p.log) >= state.LOG_SIZE
    ):
        return False
    if t.marker_epoch < state.last_producer_epoch(p) or sender < state.last_coordinator_epoch(p):
        return False
    if not state.has_open_transaction(p):
        if state.has_entry(p, transaction, is_marker=True):
            return False
    elif t.marker_epoch == state.last_producer_epoch(p) and not (
        state.is_version_1() or ablations.MARKER_OF_SAME_EPOCH
    ):
        return False
    write(s, partition, transaction, t.outcome, sender)
    return True


@action(partition=PARTITION)
def replicate(s: State, partition: int) -> bool:
    """All replicas in sync have one entry more, and whoever waits for it is told: the producer or the coordinator."""
    p = s.partitions[partition]
    if p.high_watermark >= len(p.log):
        return False
    kind = p.log[p.high_watermark].kind
    transaction = p.log[p.high_watermark].transaction
    p.high_watermark = p.high_watermark + 1
    if kind == DATA:
        if s.transactions[transaction].asked == DATA:  # the producer has not asked to end the transaction yet
            s.transactions[transaction].acknowledged = insert(s.transactions[transaction].acknowledged, partition)
    elif state.is_ending(s.coordinator) and s.coordinator.transaction == transaction:
        s.coordinator.partitions = remove(s.coordinator.partitions, partition)
        complete_if_marked(s)
    return True


@action(partition=PARTITION)
def elect_leader(s: State, partition: int) -> bool:
    """A replica in sync leads. What only the old leader had is gone, and so is what a coordinator has told it."""
    p = s.partitions[partition]
    if p.high_watermark == len(p.log) and p.verified == 0:
        return False
    truncate(p.log, p.high_watermark)
    p.verified = 0
    return True


@needs(state.MAX_EXPIRATIONS)
@action(partition=PARTITION)
def expire_producer(s: State, partition: int) -> bool:
    """A partition forgets a producer without an open transaction, producer.id.expiration.ms after its last entry.

    That is a day. By then all is replicated, and a former coordinator has heard of its successor.
    """
    p = s.partitions[partition]
    if s.expirations >= state.MAX_EXPIRATIONS or not state.knows_producer(p) or p.high_watermark < len(p.log):
        return False
    if state.has_open_transaction(p) and not ablations.OPEN_TRANSACTION_EXPIRES:
        return False
    s.expirations = s.expirations + 1
    p.forgotten = len(p.log)
    p.verified = 0
    if not ablations.EXPIRED_RIGHT_AFTER_MARKER:
        s.former_coordinator.state = state.EMPTY
        s.former_coordinator.partitions = 0
    return True


STABLE_OFFSET_MOVES = Eventually(
    "stable_offset_moves",
    properties.readers_can_go_on,
    fairness=(
        Fairness((time_out,)),
        Fairness((handle_marker,), strong=True, each=True),
        Fairness((replicate,), strong=True),
    ),
)

SPEC = Spec(
    name="transactions",
    doc="Transactions with a coordinator that fails over, late requests and late markers (KIP-890).",
    state=State,
    initial=initial,
    actions=(
        init_producer,
        send,
        end_transaction,
        handle_end_transaction,
        time_out,
        fail_over,
        verify,
        handle_produce,
        handle_marker,
        replicate,
        elect_leader,
        expire_producer,
    ),
    invariants=(
        properties.readers_see_the_outcome,
        properties.producers_are_told_the_outcome,
        properties.commits_are_asked_for,
        properties.committed_is_written,
        properties.nothing_hangs,
    ),
    step_properties=(properties.fenced_producers_change_nothing,),
    reachable=(properties.all_are_committed, properties.aborted_record_is_hidden),
    liveness=(STABLE_OFFSET_MOVES,),
    variants=ablations.VARIANTS,
)
LISTING = Listing(
    larger=(
        Search("deep", {"max_transactions": 3, "max_producer_epoch": 5, "log_size": 6}),
        Search("deep", {"partitions": 2, "log_size": 3}),
    )
)
