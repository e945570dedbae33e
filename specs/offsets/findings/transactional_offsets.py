"""Offsets that a transaction commits, while the coordinator deletes expired offsets and empty groups.

What is modelled: one group without members and one partition of its topic. An offset is committed at once or within a
transaction, which stages it until its marker arrives. Offsets expire and then get a tombstone in the group's log, and a
group without offsets is deleted. The cleaner removes each record that a later one of the same key replaces, up to the
first open transaction. The next coordinator has what it makes of the rest of the log.

The shortest way to go wrong: an offset is committed, and a transaction stages the next one. The old offset expires, and
its tombstone comes after the staged record, which has the same key. The transaction commits, and the coordinator
responds with its offset. But the cleaner keeps only the tombstone, so the next coordinator knows no offset.

Source: OffsetMetadataManager of Apache Kafka (cleanupExpiredOffsets, pendingTransactionalOffsets); KIP-98, KIP-211;
KAFKA-19163.
Left out: time (an offset may expire whenever the group has no members), several producers, transactions that abort
because of a timeout.
"""

from typing import Final

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    Bool,
    Expect,
    Int,
    Record,
    Seq,
    Spec,
    ablation,
    action,
    append,
    bound,
    is_full,
)
from logproof.specs.language.rendering import Drawn

LOG_SIZE = bound("log_size", 6, low=3, high=10, doc="records of the group")
OFFSETS = bound("offsets", 2, low=1, high=4, doc="offsets that may be committed")

OFFSET = Int(0, OFFSETS)
"""0 stands for no offset."""
COMMIT: Final = 0
"""An offset, or a tombstone if it is 0."""
STAGED: Final = 1
"""An offset of a transaction. It has the key of the other offsets."""
MARKER_COMMIT: Final = 2
MARKER_ABORT: Final = 3

BOUNDS = {"log_size": 6, "offsets": 2}
STAGED_OFFSET_IGNORED_BY_EXPIRY = ablation(
    "staged_offset_ignored_by_expiry",
    "An offset expires although a transaction has staged the next one.",
    Expect("next_coordinator_knows_the_offset", 5, BOUNDS),
)
STAGED_OFFSET_IGNORED_BY_DELETION = ablation(
    "staged_offset_ignored_by_deletion",
    "KAFKA-19163: a group without offsets is deleted although a transaction has staged one.",
    Expect("committed_transaction_counts", 3, BOUNDS),
)
STAGED_OFFSET_REPLACES_NEWER = ablation(
    "staged_offset_replaces_newer",
    "The offset of a transaction replaces one that was committed after it was staged.",
    Expect("next_coordinator_knows_the_offset", 4, BOUNDS),
)


def log_record_text(record: LogRecord) -> str:
    """A record such as `commit 1`."""
    text = ("commit", "stage", "marker: commit", "marker: abort")[record.kind]
    offset = "" if record.kind >= MARKER_COMMIT else f" {record.offset or 'nothing'}"
    return "-" if record.is_removed else f"{text}{offset}"


class LogRecord(Record):
    """A record of the group's log. The cleaner keeps markers here, though it removes them later on."""

    kind = Int(COMMIT, MARKER_ABORT)
    offset = OFFSET
    is_removed = Bool()

    drawn = (Drawn("", ("kind", "offset", "is_removed"), log_record_text),)


class State(Record):
    """What the coordinator has in memory, and its log."""

    is_known = Bool()
    """Whether the coordinator knows the group."""
    committed = OFFSET
    staged = OFFSET
    """The offset that the open transaction has staged. 0: no transaction is open."""
    is_overtaken = Bool()
    """Whether another offset was committed since. It is the newer one, also if the transaction commits."""
    log = Seq(LogRecord, LOG_SIZE)


def initial(s: State) -> None:
    """There is no group."""
    s.is_known = False


def write(s: State, kind: int, offset: int) -> None:
    """Append a record."""
    append(s.log, LogRecord(kind=kind, offset=offset))


@action(offset=Int(1, OFFSETS))
def commit_offset(s: State, offset: int) -> bool:
    """A consumer without a group membership commits an offset."""
    if is_full(s.log) or offset == s.committed:
        return False
    s.is_known = True
    s.committed = offset
    s.is_overtaken = s.staged != 0
    write(s, COMMIT, offset)
    return True


@action(offset=Int(1, OFFSETS))
def stage_offset(s: State, offset: int) -> bool:
    """A producer sends offsets to its transaction."""
    if is_full(s.log) or s.staged != 0:
        return False
    s.is_known = True
    s.staged = offset
    write(s, STAGED, offset)
    return True


@action(is_committed=Bool())
def end_transaction(s: State, is_committed: bool) -> bool:
    """The marker of the transaction arrives. If the transaction is committed, so is its offset."""
    if is_full(s.log) or s.staged == 0:
        return False
    if is_committed and s.is_known and (not s.is_overtaken or STAGED_OFFSET_REPLACES_NEWER):
        s.committed = s.staged
    s.staged = 0
    s.is_overtaken = False
    write(s, MARKER_COMMIT if is_committed else MARKER_ABORT, 0)
    return True


@action()
def expire_offset(s: State) -> bool:
    """The committed offset is too old. It stays as long as a transaction has staged another one."""
    if is_full(s.log) or s.committed == 0 or (s.staged != 0 and not STAGED_OFFSET_IGNORED_BY_EXPIRY):
        return False
    s.committed = 0
    write(s, COMMIT, 0)  # a tombstone
    return True


@action()
def delete_group(s: State) -> bool:
    """A group without members and offsets is deleted."""
    if not s.is_known or s.committed != 0 or (s.staged != 0 and not STAGED_OFFSET_IGNORED_BY_DELETION):
        return False
    s.is_known = False
    return True


@action()
def compact(s: State) -> bool:
    """The cleaner removes every offset that has a later one, unless a transaction is open."""
    if s.staged != 0:
        return False
    has_removed = False
    for i, entry in enumerate(s.log):
        # The kinds up to STAGED are offsets. The others are markers.
        is_replaced = any(s.log[j].kind <= STAGED and is_effective(s, j) for j in range(i + 1, len(s.log)))
        if entry.kind <= STAGED and not entry.is_removed and (is_replaced or not is_effective(s, i)):
            entry.is_removed = True
            has_removed = True
    return has_removed


def is_effective(s: State, index: int) -> bool:
    """Whether a record counts: it is not staged, or its transaction has committed."""
    if s.log[index].kind != STAGED:
        return True
    for i in range(index, len(s.log)):
        if s.log[i].kind >= MARKER_COMMIT:
            return s.log[i].kind == MARKER_COMMIT
    return False


def replayed_offset(s: State) -> int:
    """The offset that a coordinator knows which has read the whole log."""
    committed = 0
    staged = 0
    for entry in s.log:
        if not entry.is_removed and entry.kind == COMMIT:
            committed = entry.offset
            # A plain commit overtakes the staged offset, but a tombstone does not.
            staged = 0 if committed != 0 and not STAGED_OFFSET_REPLACES_NEWER else staged
        if not entry.is_removed and entry.kind == STAGED:
            staged = entry.offset
        if entry.kind == MARKER_COMMIT and staged != 0:
            committed = staged
        if entry.kind >= MARKER_COMMIT:
            staged = 0
    return committed


# ------------------------------------------------------------------------------------------------------- what must hold


def next_coordinator_knows_the_offset(s: State) -> bool:
    """GRP-4, OFF-1.kept: the committed offset is the same after a fail-over, whatever the cleaner has removed.

    Harm: The committed offset would change if another broker became the coordinator.
    """
    return replayed_offset(s) == s.committed


def committed_transaction_counts(before: State, after: State) -> bool:
    """TXN-4: the offset of a committed transaction is the committed one.

    Harm: A transaction is committed, but the offset that it has sent is not.
    """
    ends = before.staged != 0 and after.staged == 0
    return not ends or before.is_overtaken or after.log[-1].kind != MARKER_COMMIT or after.committed == before.staged


def offset_expires_after_a_transaction(s: State) -> bool:
    """An offset has expired that a transaction had committed."""
    return len(s.log) == LOG_SIZE and s.committed == 0 and any(entry.kind == MARKER_COMMIT for entry in s.log)


SPEC = Spec(
    name="transactional_offsets",
    doc="Offsets that transactions commit, while old offsets expire and the log is compacted.",
    state=State,
    initial=initial,
    actions=(commit_offset, stage_offset, end_transaction, expire_offset, delete_group, compact),
    invariants=(next_coordinator_knows_the_offset,),
    step_properties=(committed_transaction_counts,),
    reachable=(offset_expires_after_a_transaction,),
)
LISTING = Listing()
