"""The steps that transactions add to `end_to_end`, for members that consume, transform and produce exactly once.

A member writes its outputs and the offset of its inputs in one transaction. The offset is *staged* while it is in
__consumer_offsets without a marker. The base spec, `end_to_end`, has only plain OffsetCommit requests. Each of them
stands for a TxnOffsetCommit here, so the parameter `commit` numbers both a request and its transaction.

`together(a, b)` makes one atomic step, which can't happen if either function returns False. A flag of `ablations`
injects a bug, and is normally False.

The transaction coordinator is not in this spec. The spec assumes three things of it: a transaction has one outcome,
each of its markers has that outcome (both TXN-3), and the transactions of one producer don't overlap (TXN-5). `logproof
prove transactions` proves them for version 2 of the protocol. That the guards here say the same as that theorem is not
checked.
"""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.end_to_end.transactions import ablations, state
from logproof.specs.end_to_end.transactions.state import State
from logproof.specs.language import NONE, Bool, Include, action, together
from logproof.specs.language.nodes import Action
from logproof.specs.offsets.group_offsets import coordinator
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.offsets.group_offsets.state import COMMIT, MAX_COMMITS, MAX_OFFSET, OFFSET


def joint_steps(part: Include, *, fences: bool) -> tuple[Action, ...]:
    """Return the steps that add transactions to `part`, a base spec.

    `fences` says whether this spec must itself refuse the offsets of a former owner, with `is_in_turn`. It must if
    `part` has no rebalance protocol, whose generations would do that.

    The base spec applies an offset as soon as it is stored, and can't take it back. So an abort marker is modelled as a
    further write, which restores the earlier offset. The base spec's action for a write by no member is named
    `transaction_commit`, so that action appears in `log_store_abort_marker`.
    """
    before_staging = (is_in_turn, follows_last_marker) if fences else (follows_last_marker,)
    return (
        upholds("TXN-4.once", "TXN-4.all")(together(has_stable_offset, part["coordinator_answer_fetch"])),
        upholds("TXN-4.once", "TXN-4.all")(together(begin_transaction, part["member_send_commit"])),
        upholds("TXN-4.once")(together(*before_staging, part["log_store_commit"])),
        transaction_end,
        log_store_output_marker,
        log_store_commit_marker,
        upholds("TXN-4.all")(together(part["transaction_commit"], abort_offset, name="log_store_abort_marker")),
        upholds("TXN-4.all")(together(finds_committed_offset, part["member_reset_position"], name="member_go_back")),
    )


# -------------------------------------------------------------------------------------------------------------- members


def has_stable_offset(s: State, member: int, version: int, offset: int) -> bool:
    """A member gets the committed offset only while no transaction may still change it (KIP-447).

    Otherwise it would begin before inputs whose outputs the former owner is just committing.
    """
    if member == NONE:
        return False
    if not state.is_stable(s):
        return False  # TXN-4.once: a transaction has staged an offset, and the answer does not wait for its marker
    if version != s.offsets.end or offset != s.offsets.log[s.committed_version].offset:
        return False  # TXN-4.once: the answer is not the offset of the last committed transaction
    return not state.has_open_transaction(s, member) or bool(ablations.TRANSACTION_OUTLIVES_POSITION)


def begin_transaction(s: State, member: int, offset: int) -> bool:
    """A member sends its offset in a transaction, which has an output for each input since its previous transaction.

    The offset must be exactly where those inputs end. A real producer may write the outputs earlier, but nobody sees
    them before the transaction commits.
    """
    position = s.offsets.positions[member]
    if state.has_open_transaction(s, member) or s.offsets.sent >= MAX_COMMITS:
        return False
    if state.must_go_back(s, member) and not ablations.POSITION_KEPT_AFTER_ABORT:
        return False  # TXN-4.all: the last transaction has aborted, and the member has not gone back
    if offset < position.processed:
        return False  # TXN-4.once: the offset is before an input that has an output
    if offset > position.processed or offset <= state.next_start(position):
        return False  # TXN-4.all: the offset is beyond the inputs that have an output
    s.transactions[s.offsets.sent].start = state.next_start(position)
    return True


def finds_committed_offset(s: State, member: int, offset: int) -> bool:
    """After an abort, a member asks for the committed offset, and goes back there. It keeps the partition."""
    if not state.must_go_back(s, member) or state.has_open_transaction(s, member) or not state.is_stable(s):
        return False
    return offset == state.committed_offset(s) and offset <= s.offsets.positions[member].processed


# --------------------------------------------------------------------------------------------------- the log of offsets


def is_in_turn(s: State, commit: int) -> bool:
    """A member's offset is refused if another member has staged one since this member got its position.

    Otherwise a former owner would commit outputs for inputs that the new owner processes too. With a rebalance
    protocol, the generation or the epoch in the request has this effect.
    """
    request = s.offsets.commits[commit]
    is_overtaken = coordinator.has_other_committer(s.offsets, request.member, request.fetched_version)
    if is_overtaken and not ablations.GENERATION_NOT_CHECKED:  # noqa: SIM103 - the comment names the clause
        return False  # TXN-4.once: another member has staged an offset since this member has got its position
    return True


def follows_last_marker(s: State, commit: int) -> bool:
    """A producer writes to a log only after the marker of its last transaction (TXN-5.apart)."""
    member = s.offsets.commits[commit].member
    return not any(state.is_staged(s, c) and s.offsets.commits[c].member == member for c in range(MAX_COMMITS))


def has_marker_for(s: State, commit: int, outcome: int) -> bool:
    """A staged offset gets a marker with the outcome of its transaction (TXN-3), from whichever coordinator."""
    transaction = s.transactions[commit]
    if not state.is_staged(s, commit) or transaction.outcome == state.OPEN:
        return False
    if transaction.outcome != outcome and not ablations.TORN_TRANSACTION:
        return False
    transaction.has_marker = True
    return True


@upholds("TXN-4.all")
@action(commit=COMMIT)
def log_store_commit_marker(s: State, commit: int) -> bool:
    """The staged offset becomes the committed offset."""
    if not has_marker_for(s, commit, state.COMMITTED):
        return False
    s.committed_version = s.offsets.commits[commit].version
    return True


@action(commit=COMMIT)
def abort_offset(s: State, commit: int, offset: int, metadata: int) -> bool:
    """An abort marker drops the staged offset, and restores that of the last committed transaction."""
    return has_marker_for(s, commit, state.ABORTED) and offsets.says(s.offsets, s.committed_version, offset, metadata)


# --------------------------------------------------------------------------------------------------------- transactions


@upholds("TXN-4.all", "TXN-4.once")
@action(commit=COMMIT, commits=Bool())
def transaction_end(s: State, commit: int, commits: bool) -> bool:
    """A transaction commits, so `read_committed` consumers get its outputs (TXN-3). Or it aborts, at any time."""
    request = s.offsets.commits[commit]
    transaction = s.transactions[commit]
    if request.member == NONE or transaction.outcome != state.OPEN:
        return False
    if not commits:
        transaction.outcome = state.ABORTED
        return True
    if request.stage < offsets.STORED:
        return False  # TXN-4.once: the transaction commits its outputs, although its offset is not replicated
    transaction.outcome = state.COMMITTED
    s.decided_end = request.offset
    for offset in range(transaction.start, request.offset):
        s.outputs[offset] = min(s.outputs[offset] + 1, 2)
    return True


@upholds("TXN-4.once", "TXN-4.all")
@action(commit=COMMIT, offset=OFFSET, commits=Bool())
def log_store_output_marker(s: State, commit: int, offset: int, commits: bool) -> bool:
    """The output of an input gets a marker with the outcome of its transaction (TXN-3).

    The spec has counted the outputs in `transaction_end`, so the state stays as it is. The step exists so that each
    marker that the reference implementation writes is checked against the outcome.
    """
    transaction = s.transactions[commit]
    is_own_input = transaction.start <= offset < min(s.offsets.commits[commit].offset, MAX_OFFSET)
    return is_own_input and transaction.outcome == (state.COMMITTED if commits else state.ABORTED)
