"""How an offset of `group_offsets` is removed: by expiry, by an operator, or with its topic.

Source: KIP-211 (expiry from the time at which the group became empty), KIP-229, KIP-496, KIP-516.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Bool, Maybe, action, needs, step_of
from logproof.specs.offsets.group_offsets import ablations, state
from logproof.specs.offsets.group_offsets.roles import BOOKKEEPING, FROM_OUTSIDE, REMOVAL
from logproof.specs.offsets.group_offsets.state import MAX_TIME, MAX_WRITES, MEMBERSHIP, OFFSET, TIME, Offsets, State


@upholds("OFF-3")
@step_of("coordinator")
@needs(MAX_TIME)
@BOOKKEEPING
@action(now=TIME, retention=TIME)
def coordinator_read_clock(s: State, now: int, retention: int) -> bool:
    """A coordinator reads its clock and offsets.retention. Brokers may differ in both, so time may go back."""
    if MAX_TIME == 0:
        return False
    s.offsets.clock = now
    s.offsets.retention = retention
    return True


@upholds("OFF-3")
@step_of("coordinator")
@needs(MAX_TIME)
@BOOKKEEPING
@action(membership=MEMBERSHIP)
def group_change_members(s: State, membership: int) -> bool:
    """Members join, leave, or subscribe to other topics."""
    o = s.offsets
    if MAX_TIME == 0 or membership == o.membership:
        return False
    o.membership = membership
    o.emptied = o.clock if membership == state.EMPTY else 0
    return True


def remove_offset(o: Offsets) -> bool:
    """Store a tombstone, if the bounds allow another write."""
    if o.end >= MAX_WRITES:
        return False
    state.store(o, NONE, 0, NONE)
    o.is_overwritten = True
    return True


@upholds("OFF-3")
@step_of("coordinator")
@needs(MAX_TIME)
@REMOVAL
@action()
def coordinator_expire_offset(s: State) -> bool:
    """An old offset expires if the group has been empty for as long, or if its members read only other topics."""
    o = s.offsets
    if o.membership == state.SUBSCRIBED and not ablations.EXPIRY_WHILE_REBALANCING:
        return False
    if o.clock - o.log[o.end].time <= o.retention:
        return False
    if o.membership == state.EMPTY and o.clock - o.emptied <= o.retention and not ablations.EXPIRY_BY_COMMIT_TIME:
        return False
    if o.end == 0 or not remove_offset(o):
        return False
    o.log[o.end].is_expiry = True
    return True


@upholds("OFF-3")
@step_of("coordinator")
@needs(state.MAX_FAULTS)
@REMOVAL
@action()
def operator_delete_offset(s: State) -> bool:
    """An operator deletes the offset, or the whole group."""
    return state.count_fault(s.offsets) and remove_offset(s.offsets)


@upholds("OFF-5")
@step_of("environment")
@needs(state.MAX_FAULTS)
@FROM_OUTSIDE
@action()
def operator_delete_topic(s: State) -> bool:
    """The topic of the partition is deleted."""
    if s.offsets.is_topic_deleted or not state.count_fault(s.offsets):
        return False
    s.offsets.is_topic_deleted = True
    return True


@upholds("OFF-5")
@step_of("coordinator")
@needs(state.MAX_FAULTS)
@REMOVAL
@action(is_removed=Bool())
def coordinator_clean_deleted_topic(s: State, is_removed: bool) -> bool:
    """A coordinator that has read of the deletion looks at its offsets. If it has one of the topic, it removes it."""
    o = s.offsets
    if not o.is_topic_deleted:
        return False
    if state.committed_offset(o) != NONE and not is_removed and not ablations.DELETED_TOPIC_KEEPS_OFFSETS:
        return False
    if is_removed and not remove_offset(o):
        return False
    o.is_cleaned = True
    return True


@upholds("OFF-5")
@step_of("environment")
@needs(state.MAX_FAULTS)
@FROM_OUTSIDE
@action()
def operator_create_topic(s: State) -> bool:
    """A new topic gets the name of the deleted one, maybe before any coordinator has read of the deletion."""
    if not s.offsets.is_topic_deleted or s.offsets.is_topic_recreated:
        return False
    s.offsets.is_topic_recreated = True
    return True


@upholds("OFF-5")
@step_of("coordinator")
@needs(state.MAX_FAULTS)
@FROM_OUTSIDE
@action(offset=Maybe(OFFSET))
def coordinator_answer_for_new_topic(s: State, offset: int) -> bool:
    """The coordinator answers a fetch for the new topic, for which nobody has committed yet.

    The log may still have an offset under the topic's name: the tombstone may come later, and so may a commit that was
    on its way. That offset has the id of the deleted topic, so it does not count.
    """
    o = s.offsets
    found = state.committed_offset(o) if ablations.TOPIC_ID_IGNORED else NONE
    if not o.is_topic_recreated or offset != found:
        return False
    o.offset_of_new_topic = offset
    return True
