"""What must hold in a group of KIP-848, and which states must be reachable.

An invariant takes one state, and a step property takes the states before and after any action. A function whose
docstring begins with the id of a guarantee is a property; docs/reference/guarantees.md lists the ids. A *consumer* is a
process, and a *member* is the coordinator's entry for it. The *target* is the assignor's result.
"""

from logproof.specs.language import NONE, contains, is_subset, needs
from logproof.specs.rebalancing.consumer_group_offsets import coordinator, joining, state
from logproof.specs.rebalancing.consumer_group_offsets.state import MEMBERS, PARTITIONS, State


def is_owner(s: State, member: int, partition: int) -> bool:
    """Whether a consumer consumes a partition and is in the group, at the epoch that the coordinator knows."""
    return contains(s.consumers[member].owned, partition) and s.consumers[member].epoch == s.members[member].epoch > 0


def one_owner(s: State) -> bool:
    """GRP-1.owner: no two members of the group consume the same partition.

    A fenced consumer is excepted, since nothing can stop it at once:
      1. Consumer A owns a partition, and pauses for longer than its session timeout.
      2. The coordinator removes A, and gives the partition to B.
      3. A wakes up, and consumes until its next heartbeat. `one_committer` says that it can't commit.

    Harm: Two members of one group consume the same partition at once, so they process its records twice.
    """
    return all(
        not is_owner(s, b, p)
        for a in range(MEMBERS)
        if s.members[a].epoch > 0
        for p in range(PARTITIONS)
        if is_owner(s, a, p)
        for b in range(MEMBERS)
        if a != b
    )


def may_commit_now(s: State, member: int, partition: int) -> bool:
    """Whether a consumer consumes a partition, and the coordinator would accept its commits."""
    consumer = s.consumers[member]
    return contains(consumer.owned, partition) and coordinator.may_commit(s, member, consumer.epoch, partition)


def one_committer(s: State) -> bool:
    """OFF-1.fenced: no two consumers that consume the same partition may both commit its offsets.

    Harm: Two consumers read the same partition, and the coordinator would accept the commits of both.
    """
    return all(
        not may_commit_now(s, b, p)
        for a in range(MEMBERS)
        if s.consumers[a].owned != 0
        for p in range(PARTITIONS)
        if may_commit_now(s, a, p)
        for b in range(MEMBERS)
        if a != b
    )


def owner_may_commit(s: State) -> bool:
    """OFF-1: a member may commit a partition that it owns, also if it has not heard of its last epoch yet.

    Harm: The coordinator would refuse the commit of a member that owns the partition.
    """
    return all(
        coordinator.may_commit(s, m, s.consumers[m].epoch, p)
        for m in range(MEMBERS)
        if s.consumers[m].owned != 0
        for p in range(PARTITIONS)
        if contains(s.consumers[m].owned, p)
        and state.is_assigned(s, m, p)
        and s.consumers[m].epoch in (s.members[m].epoch, s.members[m].previous_epoch)
    )


def late_commits_are_refused(s: State) -> bool:
    """OFF-1.fenced: a commit is refused if its partition has been assigned anew since it was sent.

    That includes a partition that has come back to the same member:
      1. A commits offset 5, and the request is delayed.
      2. The partition moves to B, which commits offset 9. Then it moves back to A.
      3. A's old commit arrives. Accepting it would move the offset back to 5.

    Harm: A late commit of a former owner can overwrite the offset of the partition's new owner.
    """
    return all(
        s.commits[m].partition != p
        or not s.commits[m].is_late
        or not coordinator.may_commit(s, m, s.commits[m].epoch, p)
        for p in range(PARTITIONS)
        for m in range(MEMBERS)
    )


def only_what_moves_is_revoked(before: State, after: State) -> bool:
    """GRP-2.moved: a member loses no partition that the target still gives it.

    Otherwise a rebalance would stop partitions that don't move, which is what KIP-848 is to prevent.
    """
    return all(
        after.target[p] != m or contains(after.members[m].assigned, p)
        for m in range(MEMBERS)
        if before.members[m].assigned != 0
        for p in range(PARTITIONS)
        if contains(before.members[m].assigned, p)
    )


def consumers_keep_what_is_theirs(before: State, after: State) -> bool:
    """GRP-2.moved: a consumer in the group gives up no partition that it was told to have.

    Harm: A consumer gives up a partition that is still assigned to it.
    """
    return all(
        after.consumers[m].epoch == 0
        or is_subset(before.consumers[m].owned & before.consumers[m].assigned, after.consumers[m].owned)
        for m in range(MEMBERS)
    )


def fenced_heartbeats_change_nothing(before: State, after: State) -> bool:
    """GRP-1.fenced: the heartbeat of a fenced or refused consumer changes neither the group nor what any member has.

    The property covers each heartbeat that gets an error. It also covers each heartbeat with an outdated epoch, so that
    a coordinator which wrongly accepts such a heartbeat violates it too.

    Harm: A heartbeat was refused, and has changed the group all the same.
    """
    return all(
        is_same_group(before, after) and after.responses[m].kind != state.ASSIGNED
        for m in range(MEMBERS)
        if before.heartbeats[m].is_sent and has_arrived(before, after, m)
        if is_outdated(before, m) or after.responses[m].kind in (state.FENCED, state.REFUSED)
    )


def has_arrived(before: State, after: State, member: int) -> bool:
    """Whether a step takes the heartbeat of a consumer off the network, or lets the consumer join."""
    return not after.heartbeats[member].is_sent or contains(after.joined & ~before.joined, member)


def is_outdated(s: State, member: int) -> bool:
    """Whether a heartbeat names another epoch than its member has, and no lost response explains that."""
    request = s.heartbeats[member]
    m = s.members[member]
    has_missed_response = request.epoch == m.previous_epoch and is_subset(request.owned, m.assigned)
    return request.epoch not in (0, m.epoch) and not has_missed_response


def is_same_group(before: State, after: State) -> bool:
    return (
        before.joined == after.joined
        and before.away == after.away
        and before.epoch == after.epoch
        and before.unassigned == after.unassigned
        and all(before.target[p] == after.target[p] for p in range(PARTITIONS))
        and all(
            has_same_epoch(before, after, m)
            and before.members[m].assigned == after.members[m].assigned
            and before.members[m].pending_revocation == after.members[m].pending_revocation
            for m in range(MEMBERS)
        )
    )


def has_same_epoch(before: State, after: State, member: int) -> bool:
    """Whether a step leaves a member's epoch as it is.

    To have fewer states, a search may close the gaps between old epochs (`RENUMBERED`), so that 3 and 7 become 1 and 2.
    Such a lower number is no change. A real change sets the epoch to that of the group, or to 0.
    """
    old = before.members[member].epoch
    new = after.members[member].epoch
    return old == new or (state.RENUMBERED == 1 and 0 < new < old < before.epoch)


def members_wait_only_for_others(before: State, after: State) -> bool:
    """GRP-5: a member with nothing left to revoke gets each partition of its target that no other member has.

    Kafka's coordinator hands these partitions over in the response. The bound `DELAYS` allows a coordinator that waits
    for a later heartbeat. Then it is enough that the coordinator could have handed them over; `is_settled` says that it
    does so in the end.

    Harm: A member does not get a partition, although no other member has that partition.
    """
    return all(
        after.target[p] != m
        or contains(after.members[m].assigned, p)
        or (state.DELAYS == 1 and contains(coordinator.available_partitions(before, m), p))
        or any(state.is_assigned(after, other, p) for other in range(MEMBERS) if other != m)
        for m in range(MEMBERS)
        if before.responses[m].kind == state.NOTHING
        and after.responses[m].kind == state.ASSIGNED
        and after.members[m].pending_revocation == 0
        for p in range(PARTITIONS)
    )


def returning_members_are_admitted(before: State, after: State) -> bool:
    """GRP-3.back: a static member that is back in time is not refused, even if the group is full.

    Harm: A static member has restarted in time, and is refused because the group is full.
    """
    return not any(
        after.responses[m].kind == state.REFUSED
        and before.responses[m].kind == state.NOTHING
        and joining.is_returning(before, m)
        and not joining.is_instance_in_use(before, m)
        for m in range(MEMBERS)
    )


def static_member_keeps_its_partitions(before: State, after: State) -> bool:
    """GRP-3.back: a static member that is back in time has its partitions under its new id, and no epoch begins.

    Harm: A static member has restarted in time, and still causes a rebalance.
    """
    return all(
        after.members[new].assigned == before.members[old].assigned
        and after.unassigned == before.unassigned
        and not contains(after.joined, old)
        for old in range(MEMBERS)
        if contains(before.away, old)
        for new in range(MEMBERS)
        if contains(after.joined & ~before.joined, new)
        and before.members[old].instance_id == after.members[new].instance_id
    )


def is_settled(s: State) -> bool:
    """GRP-5.owned: every partition is consumed by the member that should have it, if there are consumers.

    This is no invariant, but the goal of a liveness property: it must become true after the last disturbance.

    Harm: The group never settles: some partition stays without the consumer that should read it.
    """
    return all(not s.consumers[m].is_running for m in range(MEMBERS)) or all(
        s.target[p] != NONE and all((s.target[p] == m) == contains(s.consumers[m].owned, p) for m in range(MEMBERS))
        for p in range(PARTITIONS)
    )


def member_waits_for_a_partition(s: State) -> bool:
    """A partition is to go to a member, and the consumer of another one has yet to give it up."""
    return any(
        s.target[p] == a and contains(s.members[b].pending_revocation, p) and contains(s.consumers[b].owned, p)
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
    )


def partition_is_given_back(s: State) -> bool:
    """A member has to give up a partition, and the target gives it back before the coordinator hears of that."""
    return any(
        s.target[p] == m and contains(s.members[m].pending_revocation, p)
        for p in range(PARTITIONS)
        for m in range(MEMBERS)
    )


@needs(state.MAX_SIZE)
def member_returns_to_a_full_group(s: State) -> bool:
    """A static member is back, and the group has as many members as it may have."""
    return joining.is_full(s) and any(joining.is_returning(s, m) and s.heartbeats[m].is_sent for m in range(MEMBERS))


def fenced_consumer_lingers(s: State) -> bool:
    """A member consumes a partition that a fenced consumer still consumes."""
    return any(
        is_owner(s, a, p) and contains(s.consumers[b].owned, p)
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if a != b
    )


@needs(state.MAX_SIZE)
def full_group_refuses_a_consumer(s: State) -> bool:
    """The group is full, and a consumer hears that it may not join."""
    return joining.is_full(s) and any(s.responses[m].kind == state.REFUSED for m in range(MEMBERS))


@needs(state.INSTANCES)
def second_process_is_refused(s: State) -> bool:
    """A consumer hears that it may not join, since another member has its instance id."""
    return any(s.responses[m].kind == state.REFUSED and joining.is_instance_in_use(s, m) for m in range(MEMBERS))


@needs(state.LATE_NAMES)
def topic_is_unknown(s: State) -> bool:
    """A consumer has taken some of its partitions, and can't resolve the topic ids of the others yet.

    With a single partition that can't happen, so a search need not reach it.
    """
    return PARTITIONS == 1 or any(s.consumers[m].unnamed != 0 for m in range(MEMBERS))


@needs(state.COMMITS)
def commit_is_late(s: State) -> bool:
    """A commit is under way whose partition has another owner by now."""
    return any(s.commits[m].is_late for m in range(MEMBERS))
