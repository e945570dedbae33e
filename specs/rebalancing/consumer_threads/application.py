"""The application's thread: its polls, its listener, and the four recipes for processing and committing.

Source: AsyncKafkaConsumer.poll, commitSync and processBackgroundEvents of Apache Kafka 4.4; KIP-447.
"""

from logproof.specs.language import NONE, Maybe, action, append, contains, insert, needs, remove, take
from logproof.specs.rebalancing.consumer_threads import ablations, background, coordinator
from logproof.specs.rebalancing.consumer_threads.state import (
    AUTOMATIC,
    COMMITS_FIRST,
    COMMITS_LAST,
    EARLY_METADATA,
    EXCEPTIONS,
    EXPLICIT,
    LISTENER,
    MAX_FAULTS,
    MEMBER,
    PARTITION,
    PARTITIONS,
    RECIPE,
    STATIC,
    TRANSACTIONS,
    WAKEUPS,
    Callback,
    Consumer,
    Phase,
    PollEvent,
    Stage,
    State,
    Task,
    go_on,
)

# --------------------------------------------------------------------------------------------------------------- a poll


@action(member=MEMBER)
def app_begin_poll(s: State, member: int) -> bool:
    """A poll sends no new event while the last one is queued, or is done and has left records in the buffer."""
    c = s.consumers[member]
    if c.stage != Stage.IDLE or c.phase == Phase.CLOSED:
        return False
    sends_event = c.poll_event == PollEvent.NOTHING or (c.poll_event == PollEvent.DONE and c.buffered == 0)
    if sends_event:
        c.poll_event = PollEvent.QUEUED
        append(c.tasks, Task.POLL)
        for p in range(PARTITIONS):
            c.positions_at_poll[p] = c.positions[p] if RECIPE == AUTOMATIC else NONE
    if sends_event or not ablations.UNCOUNTED_POLL:
        c.batches_since_poll = 0
    if RECIPE >= TRANSACTIONS and EARLY_METADATA == 1:
        c.transaction_epoch = c.metadata_epoch
    c.stage = Stage.POLLING
    c.due = len(c.callbacks)
    return True


@action(member=MEMBER)
def app_begin_callback(s: State, member: int) -> bool:
    """A poll handles the events that were queued when it began. An assignment is applied before the listener hears."""
    c = s.consumers[member]
    if c.stage != Stage.POLLING or c.callback != Callback.NOTHING or c.due == 0:
        return False
    c.callback = take(c.callbacks, 0)
    c.due -= 1
    if c.callback == Callback.ASSIGNED:
        c.stage = Stage.APPLYING
        append(c.tasks, Task.APPLY)
    return True


@action(member=MEMBER)
def app_end_callback(s: State, member: int) -> bool:
    """The listener returns. Without one, this thread itself completes the reconciliation."""
    c = s.consumers[member]
    if c.stage != Stage.POLLING or c.callback == Callback.NOTHING:
        return False
    if c.callback == Callback.REVOKED:
        append(c.tasks, Task.REVOKED)
    elif c.callback == Callback.LOST:
        append(c.tasks, Task.LOST)
    elif LISTENER == 1:
        append(c.tasks, Task.ASSIGNED)
    else:
        background.end_reconciliation(c, False)
    c.callback = Callback.NOTHING
    return True


@action(member=MEMBER, p=Maybe(PARTITION))
def app_end_poll(s: State, member: int, p: int) -> bool:
    """The poll returns a record of `p`, or none. It waits for its event only while a reconciliation is pending."""
    c = s.consumers[member]
    if c.stage != Stage.POLLING or c.callback != Callback.NOTHING or c.due > 0:
        return False
    if p == NONE:
        go_on(c)
    else:
        must_wait = c.poll_event == PollEvent.QUEUED and (c.has_news or c.is_reconciling)
        if must_wait or not contains(c.buffered, p) or not background.is_fetchable(c, p):
            return False
        c.stage = Stage.HOLDING
        c.partition = p
        c.offset = c.positions[p]
        c.positions[p] += 1
        c.buffered = remove(c.buffered, p)
    if c.poll_event == PollEvent.DONE:
        c.poll_event = PollEvent.NOTHING
    return True


def is_in_listener(c: Consumer) -> bool:
    return LISTENER == 1 and c.stage == Stage.POLLING and c.callback != Callback.NOTHING


@needs(EXCEPTIONS * LISTENER)
@action(member=MEMBER)
def app_fail_callback(s: State, member: int) -> bool:
    """The listener throws, and so will the poll. After onPartitionsLost, that makes no difference to the member."""
    c = s.consumers[member]
    if EXCEPTIONS == 0 or not is_in_listener(c) or c.callback == Callback.LOST:
        return False
    append(c.tasks, Task.FAILED)
    c.callback = Callback.NOTHING
    return True


@needs(LISTENER)
@action(member=MEMBER, p=PARTITION)
def app_ask_position(s: State, member: int, p: int) -> bool:
    """A listener calls position()."""
    c = s.consumers[member]
    if not is_in_listener(c) or not contains(c.assigned & ~c.revoking & ~c.wanted_offsets, p):
        return False
    c.wanted_offsets = insert(c.wanted_offsets, p)
    return c.positions[p] == NONE


# ---------------------------------------------------------------------------------------------------------- the recipes


def count_result(s: State, c: Consumer) -> None:
    results = s.partitions[c.partition].results
    results[c.offset] = min(results[c.offset] + 1, 2)


@action(member=MEMBER)
def app_process(s: State, member: int) -> bool:
    """The application works on its record. The output of a transaction counts only with the commit."""
    c = s.consumers[member]
    if c.stage != (Stage.ALLOWED if RECIPE == COMMITS_FIRST else Stage.HOLDING):
        return False
    if c.poll_event != PollEvent.QUEUED:
        c.batches_since_poll = min(c.batches_since_poll + 1, 2)
    if RECIPE < TRANSACTIONS:
        count_result(s, c)
    c.stage = Stage.PROCESSED
    if RECIPE in (AUTOMATIC, COMMITS_FIRST):
        go_on(c)
    return True


@needs(3 - RECIPE)
@action(member=MEMBER)
def app_commit(s: State, member: int) -> bool:
    """A commit at its place in the recipe, in any method of a listener, or in close(), which calls the listener."""
    c = s.consumers[member]
    is_due = (RECIPE == COMMITS_FIRST and c.stage == Stage.HOLDING) or (
        RECIPE == COMMITS_LAST and c.stage == Stage.PROCESSED
    )
    is_closing = (RECIPE == AUTOMATIC or LISTENER == 1) and c.stage == Stage.IDLE
    if RECIPE >= TRANSACTIONS or not (is_due or is_in_listener(c) or is_closing) or c.phase == Phase.CLOSED:
        return False
    c.stage = Stage.COMMITTING
    append(c.tasks, Task.COMMIT)
    return True


@needs(WAKEUPS * (3 - RECIPE))
@action(member=MEMBER)
def app_stop_waiting(s: State, member: int) -> bool:
    """The call was commitAsync(), or wakeup() ends it. A record that waited for the commit is dropped."""
    c = s.consumers[member]
    if WAKEUPS == 0 or c.stage != Stage.WAITING:
        return False
    go_on(c)
    return True


@needs((RECIPE * (RECIPE - 1)) * (RECIPE - 2))
@action(member=MEMBER)
def app_take_metadata(s: State, member: int) -> bool:
    """groupMetadata(), unless the application has called it before its poll."""
    c = s.consumers[member]
    if RECIPE < TRANSACTIONS or c.stage != Stage.PROCESSED:
        return False
    if EARLY_METADATA == 0:
        c.transaction_epoch = c.metadata_epoch
    c.stage = Stage.SENDING
    return True


@needs((RECIPE * (RECIPE - 1)) * (RECIPE - 2))
@action(member=MEMBER)
def app_send_offset(s: State, member: int) -> bool:
    """sendOffsetsToTransaction(). If that is refused, the application aborts, and goes back to the committed offset."""
    c = s.consumers[member]
    if c.stage != Stage.SENDING:
        return False
    p = c.partition
    c.stage = Stage.STAGED
    c.staged = c.offset + 1 if EXPLICIT == 1 else c.positions[p]
    is_accepted = c.transaction_epoch != 0 and coordinator.accepts(s, member, c.transaction_epoch, p)
    if c.staged != NONE and not is_accepted:
        c.positions[p] = NONE
        c.buffered = remove(c.buffered, p)
        go_on(c)
    return True


@needs((RECIPE * (RECIPE - 1)) * (RECIPE - 2))
@action(member=MEMBER)
def app_commit_transaction(s: State, member: int) -> bool:
    """The output becomes visible, whether the transaction has an offset or not."""
    c = s.consumers[member]
    if c.stage != Stage.STAGED:
        return False
    count_result(s, c)
    if c.staged != NONE:
        s.partitions[c.partition].committed = c.staged
    go_on(c)
    return True


@needs(MAX_FAULTS)
@action(member=MEMBER)
def app_stop(s: State, member: int) -> bool:
    """The consumer closes, or its process dies. An open transaction is aborted."""
    if s.member_epochs[member] == 0:
        return False
    coordinator.remove_member(s, member)
    s.consumers[member] = Consumer(phase=Phase.CLOSED)
    return coordinator.count_fault(s)


@needs(STATIC * MAX_FAULTS)
@action(member=MEMBER)
def app_restart(s: State, member: int) -> bool:
    """A static member's process ends, and its next one joins. The coordinator keeps its epoch and its partitions."""
    if STATIC == 0 or s.member_epochs[member] == 0:
        return False
    s.consumers[member] = Consumer(phase=Phase.JOINING)
    return coordinator.count_fault(s)
