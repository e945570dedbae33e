"""The group coordinator in `group_offsets`: it stores commits, acknowledges them, answers OffsetFetch, and fails over.

The spec has one partition of one group. A commit is *written* when the coordinator appends it to __consumer_offsets,
and *stored* when the high watermark of that log passes it. *Version* n is the committed offset after the first n stored
writes.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False. `count_fault` limits how many rare events a
search tries.

Source: OffsetMetadataManager and CoordinatorRuntime of Apache Kafka.
"""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Maybe, action, needs, not_local, step_of
from logproof.specs.offsets.group_offsets import ablations, state
from logproof.specs.offsets.group_offsets.roles import BOOKKEEPING, FROM_OUTSIDE, OUTDATED_ANSWER
from logproof.specs.offsets.group_offsets.state import (
    COMMIT,
    MAX_COMMITS,
    MAX_WRITES,
    MEMBER,
    METADATA,
    OFFSET,
    VERSION,
    WATCHED_OFFSET,
    Offsets,
    State,
)


@upholds("OFF-1.last")
@step_of("environment")
@needs(state.MAX_FAULTS)
@FROM_OUTSIDE
@action(offset=Maybe(OFFSET), metadata=METADATA)
def client_send_commit(s: State, offset: int, metadata: int) -> bool:
    """A client that is no member commits any offset, as kafka-consumer-groups.sh does.

    The group may then repeat records on purpose, which `is_overwritten` tells the properties. It may also skip records.
    The spec watches one record, at `WATCHED_OFFSET`, and `is_passed_over` says that the commit is beyond it.
    """
    o = s.offsets
    if o.sent >= MAX_COMMITS or not state.count_fault(o):
        return False
    o.commits[o.sent].stage = state.SENT
    o.commits[o.sent].offset = offset
    o.commits[o.sent].metadata = metadata
    o.sent = o.sent + 1
    o.is_passed_over = o.is_passed_over or offset > WATCHED_OFFSET
    o.is_overwritten = True
    return True


@upholds("OFF-1.last")
@step_of("coordinator")
@needs(state.MAX_FAULTS)
@action(offset=Maybe(OFFSET), metadata=METADATA)
def transaction_commit(s: State, offset: int, metadata: int) -> bool:
    """The commit marker of a transaction arrives, and the offset of its TxnOffsetCommit becomes the committed offset.

    For the members of this spec, that is a commit from outside the group, as in `client_send_commit`.
    """
    o = s.offsets
    if o.end >= MAX_WRITES or not state.count_fault(o):
        return False
    state.store(o, offset, metadata, NONE)
    o.is_passed_over = o.is_passed_over or offset > WATCHED_OFFSET
    o.is_overwritten = True
    return True


@upholds("OFF-1.last")
@step_of("coordinator")
@action(commit=COMMIT, offset=Maybe(OFFSET), metadata=METADATA)
def coordinator_write_commit(s: State, commit: int, offset: int, metadata: int) -> bool:
    """A coordinator appends a commit to its log. Whose commits it accepts is up to the protocol of the group."""
    request = s.offsets.commits[commit]
    if request.stage != state.SENT or request.offset != offset or request.metadata != metadata:
        return False
    request.stage = state.WRITTEN
    return True


@upholds("OFF-1.last")
@step_of("coordinator")
@BOOKKEEPING
@action(commit=COMMIT)
def coordinator_refuse_commit(s: State, commit: int) -> bool:
    """A coordinator refuses a commit, and has written nothing of it."""
    return s.offsets.commits[commit].stage == state.SENT


@upholds("OFF-1.kept")
@step_of("coordinator")
@action(commit=COMMIT)
def log_store_commit(s: State, commit: int) -> bool:
    """The high watermark of the coordinator's log passes a commit."""
    o = s.offsets
    request = o.commits[commit]
    if request.stage != state.WRITTEN or o.end >= MAX_WRITES:
        return False
    if request.member != NONE:
        o.is_contested = o.is_contested or has_other_committer(o, request.member, request.fetched_version)
        o.is_reordered = o.is_reordered or undoes_later_commit(o, commit)
    state.store(o, request.offset, request.metadata, request.member)
    request.stage = state.STORED
    request.version = o.end
    return True


def has_other_committer(o: Offsets, member: int, version: int) -> bool:
    """Whether the log has a commit of another member after a version."""
    return any(o.log[v].member not in (NONE, member) for v in range(MAX_WRITES + 1) if version < v <= o.end)


def undoes_later_commit(o: Offsets, commit: int) -> bool:
    """Whether a commit moves the offset back, and its member has sent a later commit that is stored already."""
    request = o.commits[commit]
    return request.offset < state.committed_offset(o) and any(
        o.commits[later].member == request.member and o.commits[later].stage >= state.STORED
        for later in range(MAX_COMMITS)
        if later > commit
    )


@upholds("OFF-1.kept")
@step_of("coordinator")
@not_local("the member gets the response in the same step, unless it has lost its position since")
@BOOKKEEPING
@action(commit=COMMIT)
def coordinator_acknowledge(s: State, commit: int) -> bool:
    """A coordinator acknowledges a stored commit. From then on, its OffsetFetch responses include that commit.

    The member learns of it, unless it has lost or reset its position since (`is_current`). The coordinator's last
    response (`answered`) may be older than this commit, which is no fault, so it is cleared.
    """
    o = s.offsets
    request = o.commits[commit]
    if request.stage != state.STORED and not (request.stage == state.WRITTEN and ablations.ANSWERED_BEFORE_COMMIT):
        return False
    request.stage = state.ACKNOWLEDGED
    o.known = max(o.known, request.version)
    o.answered = NONE
    if request.is_current:
        position = o.positions[request.member]
        position.acknowledged = max(position.acknowledged, request.offset)
    return True


@upholds("OFF-1.last", "OFF-1.kept")
@step_of("coordinator")
@action(member=Maybe(MEMBER), version=VERSION, offset=Maybe(OFFSET), metadata=METADATA)
def coordinator_answer_fetch(s: State, member: int, version: int, offset: int, metadata: int) -> bool:
    """The coordinator responds to an OffsetFetch of a member without a position, or of another client (`member` NONE).

    The response has the offset of a stored version. That version need not be the newest, but it includes each commit
    that the coordinator has acknowledged or returned before. After a fail-over, it includes all stored commits:
      1. The old coordinator stores and acknowledges offset 8, and fails.
      2. The new coordinator has that commit in its log, but its high watermark is still before it.
      3. If it responded now with the earlier offset 5, the next owner would process the records 5 to 7 again.
    """
    o = s.offsets
    if version < o.inherited and not ablations.OFFSETS_OF_LAGGING_HIGH_WATERMARK:
        return False  # OFF-1.kept: the answer lacks what an earlier coordinator has stored
    if version < o.known or not state.says(o, version, offset, metadata):
        return False
    if not (state.count_fault(o) if member == NONE else send_answer(o, member, version)):
        return False
    o.known = version
    o.answered = version
    return True


def send_answer(o: Offsets, member: int, version: int) -> bool:
    """Put the offset of a version into the response to a member. Returns False unless the member waits for one.

    A member in the stage FETCHED has not got the earlier response yet, and may have asked again.
    """
    position = o.positions[member]
    if position.stage not in (state.OWNER, state.FETCHED):
        return False
    position.stage = state.FETCHED
    position.fetched = o.log[version].offset
    position.metadata = o.log[version].metadata
    position.version = version
    return True


@upholds("OFF-1")
@step_of("environment")
@OUTDATED_ANSWER
@BOOKKEEPING
@action(version=VERSION, offset=Maybe(OFFSET), metadata=METADATA)
def former_coordinator_answer_fetch(s: State, version: int, offset: int, metadata: int) -> bool:
    """A coordinator that was replaced, and does not know it, answers with any old version, as Apache Kafka's does."""
    return version <= s.offsets.inherited and state.says(s.offsets, version, offset, metadata)


@upholds("OFF-1.kept", "GRP-4")
@step_of("coordinator")
@needs(state.MAX_FAULTS)
@action()
def coordinator_load_offsets(s: State) -> bool:
    """A fail-over: the log of the new coordinator has what is stored, and lacks what is only written."""
    if not state.count_fault(s.offsets):
        return False
    load_offsets(s.offsets)
    return True


def load_offsets(o: Offsets) -> None:
    """Let the new coordinator inherit all stored commits. The commits that were only written are lost."""
    o.inherited = o.end
    o.known = 0
    for commit in range(MAX_COMMITS):
        if o.commits[commit].stage == state.WRITTEN:
            o.commits[commit].stage = state.LOST
