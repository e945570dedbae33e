"""The background thread of a consumer: heartbeats, reconciliation, commits and fetches.

Source: AbstractMembershipManager, ConsumerMembershipManager, CommitRequestManager and ApplicationEventProcessor of
Apache Kafka 4.4.
"""

from logproof.specs.language import NONE, Bool, Maybe, action, append, contains, insert, is_subset, needs, remove, take
from logproof.specs.rebalancing.consumer_threads import ablations, coordinator
from logproof.specs.rebalancing.consumer_threads.state import (
    AUTOMATIC,
    COMMITS_FIRST,
    EXPLICIT,
    LATE_OFFSETS,
    LISTENER,
    MAX_FAULTS,
    MEMBER,
    MEMBERS,
    PARTITION,
    PARTITIONS,
    RECIPE,
    RECORDS,
    Callback,
    Consumer,
    Phase,
    PollEvent,
    Reply,
    Stage,
    State,
    Task,
    drop_reply,
    go_on,
    has_unsent_commit,
)

# ----------------------------------------------------------------------------------------------------------- membership


def is_in_group(c: Consumer) -> bool:
    return c.phase in (Phase.JOINING, Phase.ACTIVE)


@action(member=MEMBER, moved=Maybe(PARTITION))
def thread_send_heartbeat(s: State, member: int, moved: int) -> bool:
    """The coordinator handles it only after it has responded to the earlier requests of the connection."""
    c = s.consumers[member]
    if not is_in_group(c) or c.reply != Reply.NOTHING or any(c.fetched[p] != NONE for p in range(PARTITIONS)):
        return False
    return coordinator.handle_heartbeat(s, member, named_partitions(c), moved)


def named_partitions(c: Consumer) -> int:
    """A heartbeat names also what the member is about to take, which is the remedy of the finding `rewound-offsets`."""
    named = c.target | taken_partitions(c)
    return named if c.is_outdated else named | c.plan


def taken_partitions(c: Consumer) -> int:
    """What the member counts as its present assignment. With the bug, that lacks a partition whose callback threw."""
    return c.assigned & ~c.awaiting_callback if ablations.FAILED_ASSIGNMENT_STAYS else c.assigned


@action(member=MEMBER)
def thread_handle_response(s: State, member: int) -> bool:
    """A member that has left ignores a late response, unless it is joining again by then."""
    c = s.consumers[member]
    if c.reply == Reply.NOTHING:
        return False
    if c.reply == Reply.FENCED and is_in_group(c):
        lose_epoch(c, Phase.FENCED)
    elif is_in_group(c):
        has_leftovers = c.phase == Phase.JOINING and (c.assigned != 0 or c.is_reconciling)
        c.has_news = c.has_news or c.reply_assignment != c.target or has_leftovers
        c.phase = Phase.ACTIVE
        c.epoch = c.reply_epoch
        c.metadata_epoch = c.reply_epoch
        c.target = c.reply_assignment
    drop_reply(c)
    return True


@needs(MAX_FAULTS)
@action(member=MEMBER, is_removed=Bool())
def thread_leave(s: State, member: int, is_removed: bool) -> bool:
    """max.poll.interval.ms passes. The coordinator keeps a static member, and one whose request is lost."""
    c = s.consumers[member]
    if c.phase != Phase.ACTIVE or c.poll_event == PollEvent.QUEUED:
        return False
    if is_removed:
        coordinator.remove_member(s, member)
    lose_epoch(c, Phase.STALE)
    return coordinator.count_fault(s)


def lose_epoch(c: Consumer, phase: int) -> None:
    """The member stops fetching. It keeps its positions, and stays out, until the application has heard of the loss."""
    c.phase = phase
    c.epoch = 0
    c.target = 0
    c.has_news = False
    c.is_outdated = c.is_reconciling
    c.revoking = c.assigned
    is_cleared = c.assigned == 0 or (LISTENER == 0 and ablations.EMPTY_COMMIT)
    if c.assigned != 0 and not (is_cleared and ablations.JOINS_IN_BACKGROUND):
        c.is_releasing = True
        append(c.callbacks, Callback.LOST)
    if is_cleared:
        keep_only(c, c.target)
    join_if_ready(c)


def join_if_ready(c: Consumer) -> None:
    if not c.is_releasing and (c.phase == Phase.FENCED or (c.phase == Phase.STALE and c.has_polled)):
        c.phase = Phase.JOINING
        c.has_polled = False


def keep_only(c: Consumer, kept: int) -> None:
    """Forget all about the other partitions."""
    c.assigned = c.assigned & kept
    c.revoking = c.revoking & kept
    c.awaiting_callback = c.awaiting_callback & kept
    c.buffered = c.buffered & kept
    c.wanted_offsets = c.wanted_offsets & kept
    for p in range(PARTITIONS):
        if not contains(kept, p):
            c.positions[p] = NONE
            c.positions_at_poll[p] = NONE
            c.overtaken[p] = NONE
            if not ablations.OFFSET_OUTLIVES_PARTITION:
                c.fetched[p] = NONE
            if c.stage != Stage.WAITING and not ablations.ABANDONED_COMMIT:
                c.unsent[p] = NONE


# ------------------------------------------------------------------------------------------------------- reconciliation


@needs(RECIPE)
@action(member=MEMBER)
def thread_reconcile(s: State, member: int) -> bool:
    """Outside a poll, a reconciliation begins only if it needs no revocation and no commit."""
    c = s.consumers[member]
    if not c.has_news or c.is_reconciling:
        return False
    if (RECIPE == AUTOMATIC or not is_subset(c.assigned, c.target)) and not seems_reconciled(c):
        return False
    begin_reconciliation(c)
    return True


def seems_reconciled(c: Consumer) -> bool:
    """With the bug, the member only acknowledges a target that is what it had before its listener threw."""
    return taken_partitions(c) != c.assigned and taken_partitions(c) == c.target


def begin_reconciliation(c: Consumer) -> None:
    revoked = c.assigned & ~c.target
    c.has_news = False
    if seems_reconciled(c):
        return
    c.is_reconciling = True
    c.plan = c.target
    c.revoking = c.revoking | revoked
    append(c.callbacks, Callback.REVOKED if revoked != 0 and LISTENER == 1 else Callback.ASSIGNED)


def apply_assignment(c: Consumer) -> None:
    """The application goes on to its listener, if it has one. New partitions are fetched only after that."""
    if not c.is_outdated or ablations.OUTDATED_ASSIGNMENT:
        keep_only(c, c.plan)
        c.awaiting_callback = c.awaiting_callback | (c.plan & ~c.assigned)
        c.assigned = c.plan
    c.stage = Stage.POLLING


def end_reconciliation(c: Consumer, has_failed: bool) -> None:
    """One whose listener has thrown is tried again, with the target of that time. Its partitions stay paused."""
    c.has_news = c.has_news or (has_failed and not c.is_outdated)
    c.is_reconciling = False
    c.is_outdated = False
    c.plan = 0
    if not has_failed:
        c.awaiting_callback = 0


@action(member=MEMBER)
def thread_handle_task(s: State, member: int) -> bool:
    """The events of the application are handled in their order."""
    c = s.consumers[member]
    if len(c.tasks) == 0:
        return False
    task = take(c.tasks, 0)
    if task == Task.POLL:
        handle_poll(c)
    elif task == Task.COMMIT:
        take_offsets(c)
    elif task == Task.APPLY:
        apply_assignment(c)
    elif task == Task.LOST:
        keep_only(c, c.target)
        c.is_releasing = False
    elif task == Task.REVOKED and not c.is_outdated:
        append(c.callbacks, Callback.ASSIGNED)
    else:
        end_reconciliation(c, task == Task.FAILED)
    join_if_ready(c)
    return True


def handle_poll(c: Consumer) -> None:
    """The poll does not wait for this. So the positions may have passed a record that the application still holds."""
    if c.has_news and not c.is_reconciling:
        begin_reconciliation(c)
    commits = RECIPE == AUTOMATIC and not has_unsent_commit(c)
    for p in range(PARTITIONS):
        if commits:
            c.unsent[p] = c.positions[p] if ablations.EARLY_AUTO_COMMIT else c.positions_at_poll[p]
        c.positions_at_poll[p] = NONE
        if contains(c.assigned & ~c.revoking, p) and c.positions[p] == NONE:
            c.wanted_offsets = insert(c.wanted_offsets, p)
    c.poll_event = PollEvent.DONE
    c.has_polled = c.phase == Phase.STALE


# -------------------------------------------------------------------------------------------------- offsets and records


def take_offsets(c: Consumer) -> None:
    """A commit without offsets succeeds at once. It ends the retries of an earlier one."""
    if ablations.OVERTAKEN_COMMIT and has_unsent_commit(c):
        c.overtaken = c.unsent
    for p in range(PARTITIONS):
        if EXPLICIT == 1 and c.partition != NONE:
            c.unsent[p] = c.offset + 1 if p == c.partition else NONE
        else:
            c.unsent[p] = c.positions[p]
    c.stage = Stage.WAITING
    if not has_unsent_commit(c):
        end_commit(c, True)


def end_commit(c: Consumer, has_succeeded: bool) -> None:
    if has_succeeded and RECIPE == COMMITS_FIRST and c.partition != NONE:
        c.stage = Stage.ALLOWED
    else:
        go_on(c)


def may_send_commit(c: Consumer) -> bool:
    return c.epoch != 0 or ablations.EPOCHLESS_COMMIT


def is_commit_accepted(s: State, member: int) -> bool:
    c = s.consumers[member]
    return may_send_commit(c) and all(
        c.unsent[p] == NONE or coordinator.accepts(s, member, c.epoch, p) for p in range(PARTITIONS)
    )


@needs(3 - RECIPE)
@action(member=MEMBER, is_answered=Bool())
def thread_send_commit(s: State, member: int, is_answered: bool) -> bool:
    """The request has the epoch of this moment, which may be that of a retry. Without a response, the commit fails."""
    c = s.consumers[member]
    if not has_unsent_commit(c):
        return False
    is_accepted = is_commit_accepted(s, member)
    for p in range(PARTITIONS):
        if is_accepted and c.unsent[p] != NONE:
            s.partitions[p].committed = c.unsent[p]
        c.unsent[p] = NONE
    if c.stage == Stage.WAITING:
        end_commit(c, is_accepted and is_answered)
    return True


@action(member=MEMBER, p=PARTITION)
def thread_retry_overtaken_commit(s: State, member: int, p: int) -> bool:
    """Only with a bug: the coordinator stores an offset of an earlier commit."""
    c = s.consumers[member]
    if c.overtaken[p] == NONE or c.epoch == 0 or not coordinator.accepts(s, member, c.epoch, p):
        return False
    s.partitions[p].committed = c.overtaken[p]
    c.overtaken[p] = NONE
    return True


@action(member=MEMBER, p=PARTITION)
def thread_fetch_offset(s: State, member: int, p: int) -> bool:
    """The request follows a join on the same connection. The coordinator waits for staged offsets (KIP-447)."""
    c = s.consumers[member]
    if not contains(c.wanted_offsets, p) or (c.phase == Phase.JOINING and s.member_epochs[member] == 0):
        return False
    if any(s.consumers[m].partition == p and s.consumers[m].staged != NONE for m in range(MEMBERS)):
        return False
    if c.fetched[p] != NONE:
        return False
    c.fetched[p] = s.partitions[p].committed
    return LATE_OFFSETS == 1 or thread_handle_offset(s, member, p, False)


@needs(LATE_OFFSETS)
@action(member=MEMBER, p=PARTITION, is_lost=Bool())
def thread_handle_offset(s: State, member: int, p: int, is_lost: bool) -> bool:
    """The offset becomes the position of a partition that has none. After a lost response, the member asks again."""
    c = s.consumers[member]
    if c.fetched[p] == NONE:
        return False
    if not is_lost and contains(c.assigned, p) and c.positions[p] == NONE:
        c.positions[p] = c.fetched[p]
        c.wanted_offsets = remove(c.wanted_offsets, p)
    c.fetched[p] = NONE
    return True


def is_fetchable(c: Consumer, p: int) -> bool:
    return contains(c.assigned & ~c.revoking & ~c.awaiting_callback, p) and c.positions[p] != NONE


@action(member=MEMBER, p=PARTITION)
def thread_fetch_record(s: State, member: int, p: int) -> bool:
    """The record at the position comes into the buffer."""
    c = s.consumers[member]
    if contains(c.buffered, p) or not is_fetchable(c, p) or c.positions[p] == RECORDS:
        return False
    c.buffered = insert(c.buffered, p)
    return True
