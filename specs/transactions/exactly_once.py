"""Consume-transform-produce in a group: each input has its output and its offset exactly once, or neither (KIP-447).

What is modelled: members with a transactional id each, one input partition that moves between them, the output
partition, and the group's coordinator. A member that has lost the partition may go on as a zombie. A transaction has
outputs and an offset, and its two markers arrive one by one. Transactions time out, members abort or crash, and the
response to a commit is lost.

Nothing fences a zombie's producer, since its id is its own. Two rules of the group's coordinator make up for that: it
stages no offset of an old generation, and tells nobody the committed offset while another one is staged.

The steps are the same in both versions of transactions. That messages count for their own transaction is taken from
`specs.transactions.protocol`; `late_commit` shows what a hole of version 1 does here.

Source: KIP-98, KIP-447; OffsetMetadataManager (validateTransactionalOffsetCommit, fetchOffsets with require_stable) of
Apache Kafka; the JIRA issues that are named below.
Left out: offsets and groups that expire meanwhile, which `specs.offsets.findings.transactional_offsets` has.
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import (
    NONE,
    Array,
    Bool,
    Eventually,
    Expect,
    Fairness,
    Id,
    Int,
    Maybe,
    Record,
    Refinement,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    insert,
    needs,
)
from logproof.specs.transactions import processed_once

MEMBERS = bound("members", 2, low=1, high=3, doc="processes that consume, transform and produce")
INPUTS = bound("inputs", 2, low=1, high=4, doc="records of the input partition")
MAX_GENERATION = bound("max_generation", 3, low=1, high=5, doc="the last generation of the group; the first is 1")
MAX_FAULTS = bound("max_faults", 2, low=0, high=4, doc="timeouts, crashes and aborts without a cause")

MEMBER = Id("member", MEMBERS)
OFFSET = Int(0, INPUTS)
GENERATION = Int(0, MAX_GENERATION)

# The states of a transaction.
IDLE = 0
ONGOING = 1
COMMITTED = 2
ABORTED = 3

# The phases of a member.
PROCESSING = 0
STAGED = 1
COMMITTING = 2
"""The member has asked to commit, and has no response yet."""

REFINES = "refines processed_once"
UNSTABLE_OFFSET_FETCHED = ablation(
    "unstable_offset_fetched",
    "T11, before KIP-447: a new owner is told the committed offset although a transaction has staged a later one.",
    Expect(REFINES, 12, {}),
)
GENERATION_NOT_CHECKED = ablation(
    "generation_not_checked",
    "T11, before KIP-447: the group's coordinator stages the offset of a member that has lost the partition.",
    Expect(REFINES, 12, {}),
)
MARKER_CONFIRMED_EARLY = ablation(
    "marker_confirmed_early",
    "T09, KAFKA-17507: the group's coordinator confirms a marker before it has applied it, so the next offset gets it.",
    Expect(REFINES, 11, {}),
)
UNKNOWN_COMMIT_COUNTS = ablation(
    "unknown_commit_counts",
    "T19: a client that repeats a commit whose response was lost reports success without asking.",
    Expect(REFINES, 13, {}),
)
POSITION_KEPT_AFTER_ABORT = ablation(
    "position_kept_after_abort",
    "T20: the application aborts a transaction and polls on, instead of going back to the committed offset.",
    Expect(REFINES, 9, {}),
)
TRANSACTION_SURVIVES_REBALANCE = ablation(
    "transaction_survives_rebalance",
    "The application keeps its transaction open while it loses the partition and gets it again.",
    Expect(REFINES, 9, {}),
)
LATE_COMMIT = ablation(
    "late_commit",
    "T03, version 1: the request to commit one transaction arrives again during the next one.",
    Expect(REFINES, 11, {}),
)


class Transaction(Record):
    """What the brokers have for a transactional id: the inputs whose outputs await a marker, and the staged offset."""

    state = Int(IDLE, ABORTED, names=("IDLE", "ONGOING", "COMMITTED", "ABORTED"))
    outputs = SetOf(Int(0, INPUTS - 1))
    offset = Maybe(OFFSET)
    is_fenced = Bool()
    """Whether the coordinator has aborted it, and the member has not recovered yet."""
    has_unapplied_commit = Bool()
    """Only with MARKER_CONFIRMED_EARLY: the group's coordinator has confirmed a commit marker, but not applied it."""


class Member(Record):
    """A member of the group. `generation` is the one in which it got the partition, or 0."""

    generation = GENERATION
    position = Maybe(OFFSET)
    phase = Int(PROCESSING, COMMITTING, names=("PROCESSING", "STAGED", "COMMITTING"))
    has_committed = Bool()
    """Only with LATE_COMMIT: a copy of its last request to commit may still arrive."""


class State(Record):
    """`outputs` counts, for each input, the outputs that have a commit marker."""

    members = Array(Member, MEMBER)
    transactions = Array(Transaction, MEMBER)
    generation = GENERATION
    owner = Maybe(MEMBER)
    committed_offset = OFFSET
    outputs = Array(Int(0, 2), INPUTS)
    faults = Int(0, MAX_FAULTS)


def initial(s: State) -> None:
    """Nobody has the partition yet."""


# ------------------------------------------------------------------------------------------------------------ the group


@action(owner=MEMBER)
def rebalance(s: State, owner: int) -> bool:
    """The partition is given to a member. Its former owner does not know of that."""
    if s.generation >= MAX_GENERATION:
        return False
    s.generation = s.generation + 1
    s.owner = owner
    return True


def abort_open(s: State, member: int) -> None:
    """The member's transaction is aborted unless it is decided, and the member is rid of it."""
    if s.transactions[member].state == ONGOING:
        s.transactions[member].state = ABORTED
    s.transactions[member].is_fenced = False
    s.members[member].phase = PROCESSING


@action(member=MEMBER)
def take_partition(s: State, member: int) -> bool:
    """The owner hears of its generation. It aborts what it has begun before, and needs a position."""
    if s.owner != member or s.members[member].generation == s.generation:
        return False
    if not TRANSACTION_SURVIVES_REBALANCE:
        abort_open(s, member)
    s.members[member].generation = s.generation
    s.members[member].position = NONE
    return True


@action(member=MEMBER)
def fetch_offset(s: State, member: int) -> bool:
    """A member is told the committed offset, once no transaction has one staged (UNSTABLE_OFFSET_COMMIT)."""
    if s.members[member].generation == 0 or s.members[member].position != NONE:
        return False
    if not UNSTABLE_OFFSET_FETCHED and any(s.transactions[m].offset != NONE for m in range(MEMBERS)):
        return False
    s.members[member].position = s.committed_offset
    return True


# ---------------------------------------------------------------------------------------------------------- the members


@action(member=MEMBER)
def process(s: State, member: int) -> bool:
    """A member polls an input and writes its output. It waits until the markers of its last transaction are written."""
    m = s.members[member]
    t = s.transactions[member]
    if m.phase != PROCESSING or m.position in (NONE, INPUTS) or t.state > ONGOING or t.is_fenced:
        return False
    t.state = ONGOING
    t.outputs = insert(t.outputs, m.position)
    m.position = m.position + 1
    return True


@action(member=MEMBER)
def send_offset(s: State, member: int) -> bool:
    """TxnOffsetCommit: the group's coordinator stages the position of a member of the present generation."""
    m = s.members[member]
    if m.phase != PROCESSING or m.position == NONE or s.transactions[member].state != ONGOING:
        return False
    if m.generation != s.generation and not GENERATION_NOT_CHECKED:
        return False
    s.transactions[member].offset = m.position
    m.phase = STAGED
    return True


@action(member=MEMBER)
def commit(s: State, member: int) -> bool:
    """The member asks to commit. If its transaction has timed out, that is in vain."""
    if s.members[member].phase != STAGED:
        return False
    s.members[member].phase = COMMITTING
    s.members[member].has_committed = LATE_COMMIT  # only with this bug can the request arrive again
    if s.transactions[member].state == ONGOING:
        s.transactions[member].state = COMMITTED
    return True


@action(member=MEMBER)
def repeat_commit(s: State, member: int) -> bool:
    """The member asks until it learns that it has committed; or an old copy of its request arrives."""
    t = s.transactions[member]
    if s.members[member].has_committed and t.state == ONGOING:
        t.state = COMMITTED
        s.members[member].has_committed = False
        return True
    if s.members[member].phase != COMMITTING or (t.is_fenced and not UNKNOWN_COMMIT_COUNTS):
        return False
    s.members[member].phase = PROCESSING
    t.is_fenced = False
    return True


@action(member=MEMBER)
def recover(s: State, member: int) -> bool:
    """A member that is fenced gets a new epoch, and goes back to the committed offset."""
    if not s.transactions[member].is_fenced:
        return False
    abort_open(s, member)
    s.members[member].position = NONE
    return True


@needs(MAX_FAULTS)
@action(member=MEMBER)
def abort(s: State, member: int) -> bool:
    """The application aborts, or restarts and so aborts, and goes back to the committed offset."""
    if s.faults >= MAX_FAULTS or s.members[member].position == NONE:
        return False
    s.faults = s.faults + 1
    abort_open(s, member)
    if not POSITION_KEPT_AFTER_ABORT:
        s.members[member].position = NONE
    return True


# ---------------------------------------------------------------------------------------------------------- the brokers


@action(member=MEMBER)
def time_out(s: State, member: int) -> bool:
    """The coordinator aborts a transaction and fences its producer. That is a fault unless the member is a zombie."""
    t = s.transactions[member]
    is_zombie = s.members[member].generation != s.generation
    if t.state != ONGOING or (s.faults >= MAX_FAULTS and not is_zombie):
        return False
    s.faults = s.faults + (0 if is_zombie else 1)
    t.state = ABORTED
    t.is_fenced = True
    return True


@action(member=MEMBER)
def mark_outputs(s: State, member: int) -> bool:
    """The output partition gets its marker."""
    t = s.transactions[member]
    if t.state < COMMITTED or t.outputs == 0:
        return False
    for offset in range(INPUTS):
        if t.state == COMMITTED and contains(t.outputs, offset):
            s.outputs[offset] = min(2, s.outputs[offset] + 1)  # 2 stands for more than once
    t.outputs = 0
    if t.offset == NONE or t.has_unapplied_commit:
        t.state = IDLE
    return True


@action(member=MEMBER)
def mark_offset(s: State, member: int) -> bool:
    """The group's partition gets its marker, and the coordinator commits or drops the staged offset."""
    t = s.transactions[member]
    if t.offset == NONE or (t.state < COMMITTED and not t.has_unapplied_commit):
        return False
    if MARKER_CONFIRMED_EARLY and t.state == COMMITTED and not t.has_unapplied_commit:
        t.has_unapplied_commit = True
    else:
        if t.state == COMMITTED or t.has_unapplied_commit:
            s.committed_offset = t.offset
        t.offset = NONE
        t.has_unapplied_commit = False
    if t.outputs == 0:
        t.state = IDLE
    return True


# ------------------------------------------------------------------------------------------------------- what must hold


def decided(s: State, upper: processed_once.State) -> None:
    """TXN-4.once, TXN-4.all: counting the markers under way, an input has one output and its offset, or neither.

    Harm: An input is not processed exactly once: its committed output is missing or repeated.
    """
    upper.offset = s.committed_offset
    for m in range(MEMBERS):
        if s.transactions[m].state == COMMITTED or s.transactions[m].has_unapplied_commit:
            upper.offset = max(upper.offset, s.transactions[m].offset)
    for offset in range(INPUTS):
        coming = sum(
            1 if s.transactions[m].state == COMMITTED and contains(s.transactions[m].outputs, offset) else 0
            for m in range(MEMBERS)
        )
        upper.outputs[offset] = min(2, s.outputs[offset] + coming)  # 2 stands for more than once


def all_is_processed(s: State) -> bool:
    """TXN-4, TXN-6: in the end readers have the output of every input, and the offset is at the end."""
    return s.committed_offset == INPUTS and all(s.outputs[offset] == 1 for offset in range(INPUTS))


def zombie_has_outputs(s: State) -> bool:
    """Two members have an open transaction with the output of the same input."""
    return any(
        a != b and s.transactions[a].outputs & s.transactions[b].outputs != 0
        for a in range(MEMBERS)
        for b in range(MEMBERS)
    )


PROGRESS = (
    take_partition,
    fetch_offset,
    process,
    send_offset,
    commit,
    repeat_commit,
    recover,
    mark_outputs,
    mark_offset,
)

SPEC = Spec(
    name="exactly_once",
    doc="Consume-transform-produce in a group, with zombies, timeouts and markers that arrive one by one (KIP-447).",
    state=State,
    initial=initial,
    actions=(rebalance, *PROGRESS, abort, time_out),
    reachable=(all_is_processed, zombie_has_outputs),
    liveness=(
        Eventually(
            "every_input_is_processed",
            all_is_processed,
            (Fairness((rebalance,)), Fairness((time_out,)), Fairness(PROGRESS, each=True)),
        ),
    ),
    refines=(Refinement(processed_once.SPEC, decided, {"inputs": INPUTS}),),
    columns="members",
)
LISTING = Listing(
    liveness=(Search("default"),), larger=(Search("deep", {"inputs": 3, "max_generation": 4, "max_faults": 3}),)
)
