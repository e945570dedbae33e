"""The coordinators of `offset_coordinators`. Each uses only its own broker's log, whether or not that still leads."""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Bool, action, needs, not_local, step_of
from logproof.specs.offsets.group_offsets import coordinator
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.offsets.group_offsets.state import COMMIT, MEMBER, OFFSET
from logproof.specs.offsets.offset_coordinators import ablations, state
from logproof.specs.offsets.offset_coordinators.state import (
    BROKER,
    END,
    MARKS,
    MAX_ENTRIES,
    OTHER_WRITES,
    Broker,
    Entry,
    State,
    note_abstract_step,
)


@upholds("GRP-4")
@step_of("broker")
@action(broker=BROKER)
def coordinator_load(s: State, broker: int) -> bool:
    """The coordinator reads the next record, if there is any, and then looks at the high watermark."""
    own = s.brokers[broker]
    if own.stage != state.LOADING:
        return False
    own.position = min(own.position + 1, own.end)
    own.known = own.high_watermark
    if own.position == own.end:
        own.stage = state.LOADED
        own.loaded = own.end
    return True


@upholds("GRP-4")
@step_of("broker")
@action(broker=BROKER)
def coordinator_activate(s: State, broker: int) -> bool:
    """A load has ended. From now on, the coordinator is told when the high watermark moves.

    The high watermark may have moved since the load last looked. On a quiet log it never moves again.
    """
    own = s.brokers[broker]
    if own.stage != state.LOADED and not (own.stage == state.LOADING and own.has_old_load):
        return False
    own.stage = state.ACTIVE
    own.has_old_load = False
    if not ablations.HIGH_WATERMARK_MISSED:
        own.known = own.high_watermark
    return True


def serves(broker: Broker) -> bool:
    """An earlier coordinator may have acknowledged any loaded record, so this one waits until all are committed."""
    return broker.stage == state.ACTIVE and (broker.known >= broker.loaded or bool(ablations.ANSWERS_AT_ONCE))


def may_append(broker: Broker) -> bool:
    return serves(broker) and broker.end < MAX_ENTRIES


def append_blank(broker: Broker) -> None:
    """Append a record after which the log says the same as before it. The caller writes what the record changes."""
    last = broker.log[broker.end]
    entry = Entry(epoch=broker.epoch, offset=last.offset, metadata=last.metadata, staged=last.staged)
    if broker.position == broker.end:
        broker.position = broker.end + 1
    broker.log[broker.end + 1] = entry
    broker.end = broker.end + 1


def append(broker: Broker, entry: Entry) -> None:
    """Append a record that replaces the offset, in the log and in the coordinator's memory."""
    broker.end = broker.end + 1
    broker.log[broker.end] = entry
    broker.position = broker.end


@upholds("OFF-1.last")
@step_of("broker")
@action(broker=BROKER, commit=COMMIT)
def coordinator_append_commit(s: State, broker: int, commit: int) -> bool:
    """A coordinator appends a commit to its own log."""
    own = s.brokers[broker]
    request = s.offsets.commits[commit]
    if not may_append(own) or request.stage == offsets.UNSENT or s.appended_at[commit] != 0:
        return False
    append(own, Entry(epoch=own.epoch, commit=commit, offset=request.offset, metadata=request.metadata))
    s.appended_at[commit] = own.end
    return True


@upholds("OFF-1.last")
@step_of("broker")
@needs(OTHER_WRITES)
@action(broker=BROKER)
def coordinator_append_tombstone(s: State, broker: int) -> bool:
    """A coordinator removes the offset, since it has expired, or it or its topic is deleted."""
    own = s.brokers[broker]
    if not OTHER_WRITES or not may_append(own):
        return False
    append(own, Entry(epoch=own.epoch, is_other_write=True))
    return True


@upholds("OFF-1.last")
@step_of("broker")
@needs(OTHER_WRITES)
@action(broker=BROKER, offset=OFFSET)
def coordinator_stage_offset(s: State, broker: int, offset: int) -> bool:
    """A coordinator appends the offset of an open transaction. The next coordinator loads it with the log."""
    own = s.brokers[broker]
    if not OTHER_WRITES or not may_append(own):
        return False
    append_blank(own)
    own.log[own.end].staged = offset
    return True


@upholds("OFF-1.last")
@step_of("broker")
@needs(OTHER_WRITES)
@action(broker=BROKER, commits=Bool())
def coordinator_append_marker(s: State, broker: int, commits: bool) -> bool:
    """A marker ends the transaction. Its staged offset becomes the group's offset, or is forgotten."""
    own = s.brokers[broker]
    staged = own.log[own.position].staged
    if not may_append(own) or staged == NONE:
        return False
    if commits:
        append(own, Entry(epoch=own.epoch, is_other_write=True, offset=staged))
    else:
        append_blank(own)
        own.log[own.end].staged = NONE
    return True


@upholds("OFF-1.kept")
@step_of("broker")
@not_local("the member gets the response in the same step, unless it has lost its position since")
@action(broker=BROKER, at=END)
def coordinator_acknowledge_write(s: State, broker: int, at: int) -> bool:
    """A coordinator acknowledges a write of its own epoch that is below the high watermark that it knows."""
    own = s.brokers[broker]
    entry = own.log[at]
    if own.stage != state.ACTIVE or at > own.known or entry.epoch != own.epoch:
        return False
    if entry.commit != NONE:
        if s.offsets.commits[entry.commit].stage == offsets.ACKNOWLEDGED:
            return False
        note_abstract_step(s, coordinator.coordinator_acknowledge(s, entry.commit))
    elif not entry.is_other_write:
        return False
    s.acknowledged = max(s.acknowledged, at)
    return True


@upholds("OFF-1.last")
@step_of("broker")
@action(broker=BROKER, member=MEMBER, is_stable=Bool())
def coordinator_read_offset(s: State, broker: int, member: int, is_stable: bool) -> bool:
    """A coordinator reads its latest offset, and appends a mark. The response waits until the mark is committed.

    Apache Kafka appends nothing. With `require_stable`, it reads the latest offset and waits for its own log. Without,
    it reads at the high watermark that it knows. A request with `require_stable` is refused while an offset is staged.
    """
    own = s.brokers[broker]
    fetch = s.fetches[member]
    writes_mark = MARKS and not ablations.ANSWERS_FROM_MEMORY
    if not serves(own) or fetch.stage != state.SENT or (is_stable and own.log[own.position].staged != NONE):
        return False
    if writes_mark and own.end >= MAX_ENTRIES:
        return False
    seen = own.position if is_stable or writes_mark else min(own.position, own.known)
    fetch.stage = state.HELD
    fetch.epoch = own.epoch
    fetch.offset = own.log[seen].offset
    fetch.metadata = own.log[seen].metadata
    fetch.awaited = seen
    fetch.seen = seen
    fetch.is_of_leader = broker == s.leader
    if writes_mark:
        append_blank(own)
        own.log[own.end].reader = member
        fetch.awaited = own.end
    return True


@upholds("OFF-1.last")
@step_of("broker")
@action(broker=BROKER, member=MEMBER)
def coordinator_send_offset(s: State, broker: int, member: int) -> bool:
    """The response leaves at any later time, so it may wait behind the acknowledgements of later commits."""
    own = s.brokers[broker]
    fetch = s.fetches[member]
    if own.stage != state.ACTIVE or fetch.stage != state.HELD or fetch.epoch != own.epoch or fetch.awaited > own.known:
        return False
    fetch.stage = state.ANSWERED
    return True
