"""What `offset_coordinators` assumes of replication. These four actions may use the state of all brokers.

A new leader has all committed records (REP-1), and each epoch has one leader (REP-7). No high watermark passes a record
that is not committed, not even that of a replaced leader (REP-2.safe). `replication_messages` proves these clauses for
clean elections. No machine checks that these four actions say the same as that proof.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, action, step_of
from logproof.specs.offsets.group_offsets import coordinator, removal
from logproof.specs.offsets.group_offsets.state import MAX_FAULTS, MAX_WRITES
from logproof.specs.offsets.offset_coordinators import ablations, state
from logproof.specs.offsets.offset_coordinators.state import (
    BROKER,
    END,
    MAX_ENTRIES,
    MAX_LEADER_EPOCH,
    Broker,
    Entry,
    State,
    note_abstract_step,
)


def has_committed_records(s: State, broker: int, end: int) -> bool:
    """Whether the first records of a broker's log are the committed ones."""
    own = s.brokers[broker]
    is_same = all(own.log[i] == s.brokers[s.leader].log[i] for i in range(MAX_ENTRIES + 1) if i <= end)
    return end <= own.end and end <= s.committed and is_same


@upholds("OFF-1.kept")
@step_of("environment")
@action(broker=BROKER, source=BROKER, end=END, high_watermark=END)
def log_elect(s: State, broker: int, source: int, end: int, high_watermark: int) -> bool:
    """The new leader has all committed records, and any further ones of an earlier leader. The old one isn't told.

    The new leader's high watermark may lag behind what is committed.
    """
    epoch = s.brokers[s.leader].epoch + 1
    if broker == s.leader or epoch > MAX_LEADER_EPOCH or not has_committed_records(s, source, s.committed):
        return False
    if not high_watermark <= s.committed <= end <= s.brokers[source].end:
        return False
    new = s.brokers[broker]
    close(new)
    for i in range(MAX_ENTRIES + 1):
        if i <= end:
            new.log[i] = s.brokers[source].log[i]
        else:
            new.log[i] = Entry()
    new.epoch = epoch
    new.end = end
    new.high_watermark = high_watermark
    new.stage = state.LOADING
    s.leader = broker
    return True


@upholds("OFF-1")
@step_of("environment")
@action(broker=BROKER)
def log_depose(s: State, broker: int) -> bool:
    """A broker learns that it no longer leads, or it crashes."""
    if s.brokers[broker].stage == state.CLOSED:
        return False
    close(s.brokers[broker])
    return True


def close(broker: Broker) -> None:
    if broker.stage == state.LOADING and ablations.LOAD_ACTIVATES_ANY_COORDINATOR:
        broker.has_old_load = True
    broker.stage = state.CLOSED
    broker.high_watermark = 0
    broker.position = 0
    broker.loaded = 0
    broker.known = 0


@upholds("OFF-1.kept")
@step_of("environment")
@action()
def log_commit(s: State) -> bool:
    """The next record is on enough replicas. For `group_offsets`, its write or its fetch happens just now.

    A commit that one leader lacks may come back with the next leader. So a commit counts as written only when it is
    committed, and `group_offsets` sees no fail-over.
    """
    o = s.offsets
    if s.committed >= s.brokers[s.leader].end:
        return False
    entry = s.brokers[s.leader].log[s.committed + 1]
    if (entry.commit != NONE or entry.is_other_write) and o.end >= MAX_WRITES:
        return False
    if entry.is_other_write and o.faults >= MAX_FAULTS:
        return False
    s.committed = s.committed + 1
    if entry.commit != NONE:
        note_abstract_step(s, coordinator.coordinator_write_commit(s, entry.commit, entry.offset, entry.metadata))
        note_abstract_step(s, coordinator.log_store_commit(s, entry.commit))
    elif entry.is_other_write and entry.offset == NONE:
        note_abstract_step(s, removal.operator_delete_offset(s))
    elif entry.is_other_write:
        note_abstract_step(s, coordinator.transaction_commit(s, entry.offset, entry.metadata))
    elif entry.reader != NONE:
        answer_at_mark(s, entry.reader, entry.epoch)
    return True


def answer_at_mark(s: State, member: int, epoch: int) -> None:
    """A mark has just been committed. If its member still waits, `group_offsets` answers with its newest version."""
    fetch = s.fetches[member]
    if fetch.stage == state.HELD and fetch.epoch == epoch and fetch.awaited == s.committed:
        is_allowed = coordinator.coordinator_answer_fetch(s, member, s.offsets.end, fetch.offset, fetch.metadata)
        note_abstract_step(s, is_allowed)


@upholds("OFF-1.kept")
@step_of("environment")
@action(broker=BROKER, high_watermark=END)
def log_move_high_watermark(s: State, broker: int, high_watermark: int) -> bool:
    """A leader, also a replaced one, learns that records of its log are committed. It tells an active coordinator."""
    own = s.brokers[broker]
    if own.stage == state.CLOSED or high_watermark <= own.high_watermark:
        return False
    if not has_committed_records(s, broker, high_watermark):
        return False
    own.high_watermark = high_watermark
    if own.stage == state.ACTIVE:
        own.known = high_watermark
    return True
