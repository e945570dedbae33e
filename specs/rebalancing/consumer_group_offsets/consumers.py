"""The consumers of a group of KIP-848: they send heartbeats, and give up and take partitions in their own time.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False.

Source: AbstractHeartbeatRequestManager and AbstractMembershipManager of Apache Kafka's clients; KIP-848.
Left out: how long callbacks take. A consumer may wait for any time before it gives up a partition, and before it takes
one.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, action, contains, is_subset, needs, not_local, step_of
from logproof.specs.rebalancing.consumer_group_offsets import ablations, epochs, state
from logproof.specs.rebalancing.consumer_group_offsets.state import (
    COMMITS,
    INSTANCE,
    LATE_NAMES,
    MAX_DISTURBANCES,
    MEMBER,
    OWNED,
    PARTITION,
    SLOW_CONSUMERS,
    State,
)


@upholds("GRP-1")
@step_of("member")
@not_local("it takes a member id that the coordinator does not know, which stands for a new UUID")
@action(member=MEMBER, instance_id=INSTANCE)
def consumer_start(s: State, member: int, instance_id: int) -> bool:
    """A consumer starts. It chooses a member id that is not in use, and may be configured with an instance id."""
    if s.consumers[member].is_running or contains(s.joined, member):
        return False
    s.consumers[member].is_running = True
    s.consumers[member].instance_id = instance_id
    return True


@upholds("GRP-1.owner")
@step_of("member")
@action(member=MEMBER)
def consumer_send_heartbeat(s: State, member: int) -> bool:
    """A consumer sends a heartbeat, and ignores any response to its earlier one from now on.

    The heartbeat reports the partitions that the consumer has, and also those that it is still about to take. Otherwise
    the coordinator could give such a partition to another member, just before this consumer takes it.
    """
    c = s.consumers[member]
    request = s.heartbeats[member]
    owned = c.owned if ablations.UNTAKEN_PARTITIONS_NOT_NAMED else c.owned | c.assigned
    if not c.is_running:
        return False
    request.is_sent = True
    request.epoch = c.epoch
    request.owned = owned
    state.drop_response(s, member)
    epochs.renumber(s, member)
    return True


@upholds("GRP-1.owner")
@step_of("member")
@action(member=MEMBER)
def consumer_handle_response(s: State, member: int) -> bool:
    """A consumer hears of its epoch and its partitions. If it is fenced or refused, it drops all, and joins again."""
    c = s.consumers[member]
    response = s.responses[member]
    if response.kind == state.NOTHING:
        return False
    c.epoch = response.epoch
    if response.kind != state.ASSIGNED:
        c.owned = 0
    if response.kind == state.ASSIGNED or not ablations.OLD_ASSIGNMENT_APPLIED:
        c.assigned = response.assigned
    c.unnamed = c.unnamed & response.assigned
    state.drop_response(s, member)
    epochs.renumber(s, member)
    return True


@upholds("GRP-2.moved")
@step_of("member")
@needs(state.MEMBERS - 1)
@action(member=MEMBER)
def consumer_revoke(s: State, member: int) -> bool:
    """A consumer gives up the partitions that it was told to, after it has committed their offsets."""
    c = s.consumers[member]
    if is_subset(c.owned, c.assigned):
        return False
    c.owned = c.owned & c.assigned
    return True


@upholds("GRP-2.moved")
@step_of("member")
@needs(SLOW_CONSUMERS)
@action(member=MEMBER, partitions=OWNED)
def consumer_revoke_part(s: State, member: int, partitions: int) -> bool:
    """A consumer gives up only some of them, as Java's does if it is still working on an earlier assignment."""
    c = s.consumers[member]
    if not SLOW_CONSUMERS or not is_subset(partitions, c.owned & ~c.assigned):
        return False
    c.owned = c.owned & ~partitions
    return True


@upholds("GRP-1.owner")
@step_of("member")
@action(member=MEMBER, partitions=OWNED)
def consumer_take(s: State, member: int, partitions: int) -> bool:
    """A consumer starts to consume partitions that it was assigned, once it has given up all others.

    An assignment has only the ids of topics. With the bound `LATE_NAMES`, the consumer may not know all their names
    yet. It then takes what it can, and keeps the rest in `unnamed`. The injected bug forgets the first part when it
    takes the rest.
    """
    c = s.consumers[member]
    missing = c.assigned & ~c.owned
    if partitions == 0 or not is_subset(partitions, missing) or not is_subset(c.owned, c.assigned):
        return False
    if not LATE_NAMES and partitions != missing:
        return False
    if c.unnamed != 0 and ablations.NAMED_PARTITIONS_TAKEN_FOR_ALL:
        c.assigned = missing
        c.owned = 0
    c.owned = c.owned | partitions
    c.unnamed = missing & ~partitions
    return True


@upholds("GRP-1.owner")
@step_of("member")
@needs(SLOW_CONSUMERS)
@action(member=MEMBER, partitions=OWNED)
def consumer_take_early(s: State, member: int, partitions: int) -> bool:
    """A consumer takes partitions before it has given up others. Java's settles on both at once, and keeps to that."""
    c = s.consumers[member]
    if not SLOW_CONSUMERS or not is_subset(partitions, c.assigned & ~c.owned):
        return False
    c.owned = c.owned | partitions
    return True


@upholds("OFF-1")
@needs(COMMITS)
@action(member=MEMBER, partition=PARTITION)
def consumer_commit(s: State, member: int, partition: int) -> bool:
    """A consumer commits an offset of a partition that it owns."""
    if not COMMITS or s.commits[member].partition != NONE or not contains(s.consumers[member].owned, partition):
        return False
    s.commits[member].partition = partition
    s.commits[member].epoch = s.consumers[member].epoch
    return True


@upholds("GRP-1")
@step_of("member")
@needs(SLOW_CONSUMERS * MAX_DISTURBANCES)
@action(member=MEMBER)
def consumer_give_up(s: State, member: int) -> bool:
    """A consumer has missed its poll interval, and drops all. It joins again under the same member id, as Java's does.

    The coordinator may not hear that it has left. The response to an earlier heartbeat may still arrive.
    """
    c = s.consumers[member]
    if not SLOW_CONSUMERS or s.heartbeats[member].is_sent or s.disturbances >= MAX_DISTURBANCES:
        return False
    s.disturbances = s.disturbances + 1
    c.epoch = 0
    c.assigned = 0
    c.owned = 0
    c.unnamed = 0
    return True


@upholds("GRP-1")
@step_of("member")
@needs(MAX_DISTURBANCES)
@action(member=MEMBER)
def consumer_leave(s: State, member: int) -> bool:
    """A consumer leaves or crashes. The coordinator hears of it, or its session times out."""
    c = s.consumers[member]
    if not c.is_running or s.disturbances >= MAX_DISTURBANCES:
        return False
    s.disturbances = s.disturbances + 1
    c.is_running = False
    c.epoch = 0
    c.assigned = 0
    c.owned = 0
    c.unnamed = 0
    c.instance_id = 0
    s.heartbeats[member].is_sent = False
    s.heartbeats[member].epoch = 0
    s.heartbeats[member].owned = 0
    state.drop_response(s, member)
    return True
