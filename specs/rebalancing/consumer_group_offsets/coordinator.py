"""The coordinator of a group of KIP-848: it assigns partitions, and moves each member towards its target assignment.

KIP-848 does not say at which heartbeat a member gets or loses a partition, so two actions handle a heartbeat.
`coordinator_handle_heartbeat` does what Apache Kafka does: it moves the member as far as is safe, or refuses the
heartbeat. `coordinator_accept_heartbeat` allows each smaller move too, so that other coordinators fit the spec.

With the bound `batching`, the assignor may wait after a change, to take several changes at once (KIP-1263). Until it
runs, members move towards its last target, and get the epoch of that target. So a member can lose a partition and have
the same epoch afterwards: it drops the topic, or it is removed and joins again. The epoch alone then fences no commit.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False.

Source: GroupMetadataManager.consumerGroupHeartbeat, CurrentAssignmentBuilder, TargetAssignmentBuilder and ConsumerGroup
of Apache Kafka; KIP-848, KIP-1251, KIP-1263.
Left out: which topics a member subscribes to (any change just begins an epoch); how long the assignor waits.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Bool, action, contains, insert, is_subset, needs, not_local, remove, step_of
from logproof.specs.rebalancing.consumer_group_offsets import ablations, epochs, joining, state
from logproof.specs.rebalancing.consumer_group_offsets.state import (
    BALANCED,
    BATCHING,
    DELAYS,
    MAX_DISTURBANCES,
    MEMBER,
    MEMBERS,
    OWNED,
    PARTITION,
    PARTITIONS,
    State,
)


def begin_epoch(s: State) -> None:
    """The members or their subscriptions have changed, so the assignor has to assign all partitions anew."""
    if BATCHING and s.unassigned == 0:
        s.last_target_epoch = s.epoch
    epochs.begin(s)
    s.unassigned = state.all_partitions()


@upholds("GRP-1", "GRP-3.unique")
@step_of("coordinator")
@not_local("a heartbeat has no instance id, so the coordinator reads it from its consumer's state")
@action(member=MEMBER)
def coordinator_add_member(s: State, member: int) -> bool:
    """The first heartbeat of a new member arrives, which begins a new epoch.

    `coordinator_handle_heartbeat` or `coordinator_accept_heartbeat` responds.
    """
    if not s.heartbeats[member].is_sent or s.heartbeats[member].epoch != 0 or contains(s.joined, member):
        return False
    if not epochs.may_begin(s) or joining.is_refused(s, member):
        return False
    if joining.is_returning(s, member) and not ablations.RETURNING_MEMBER_IS_NEW:
        return False  # it takes the place of the member that it was
    s.joined = insert(s.joined, member)
    s.members[member].instance_id = s.consumers[member].instance_id
    begin_epoch(s)
    return True


@upholds("GRP-1")
@step_of("coordinator")
@action(partition=PARTITION, member=MEMBER)
def coordinator_assign(s: State, partition: int, member: int) -> bool:
    """The assignor chooses the member that should have a partition."""
    if not contains(s.unassigned, partition) or not contains(s.joined, member):
        return False
    if BALANCED and any(load_of(s, m) < load_of(s, member) for m in range(MEMBERS) if contains(s.joined, m)):
        return False
    s.target[partition] = member
    s.unassigned = remove(s.unassigned, partition)
    s.last_target_epoch = 0
    return True


def load_of(s: State, member: int) -> int:
    """How many partitions the assignor has given to a member in this epoch."""
    return sum(1 for p in range(PARTITIONS) if s.target[p] == member and not contains(s.unassigned, p))


@upholds("GRP-1")
@step_of("coordinator")
@needs(MAX_DISTURBANCES)
@action()
def coordinator_begin_epoch(s: State) -> bool:
    """A subscription or a topic has changed."""
    if s.joined == 0 or not epochs.may_begin(s) or s.disturbances >= MAX_DISTURBANCES:
        return False
    s.disturbances = s.disturbances + 1
    begin_epoch(s)
    return True


@upholds("GRP-1")
@step_of("coordinator")
@needs(MAX_DISTURBANCES)
@action(partitions=OWNED)
def coordinator_notice_topics(s: State, partitions: int) -> bool:
    """The subscribed topics have other partitions than the assignor has assigned, which begins a new epoch."""
    if all(contains(partitions, p) == (s.target[p] != NONE) for p in range(PARTITIONS)):
        return False
    return coordinator_begin_epoch(s)


@upholds("GRP-1")
@step_of("coordinator")
@action(partitions=OWNED)
def coordinator_omit(s: State, partitions: int) -> bool:
    """The assignor leaves some partitions out, such as those of topics to which nobody subscribes."""
    if partitions & ~s.unassigned != 0:
        return False
    s.unassigned = s.unassigned & ~partitions
    s.last_target_epoch = 0
    for p in range(PARTITIONS):
        if contains(partitions, p):
            s.target[p] = NONE
    return True


@upholds("GRP-2.moved")
@step_of("coordinator")
@needs(BATCHING)
@action(member=MEMBER, partitions=OWNED)
def coordinator_drop_topics(s: State, member: int, partitions: int) -> bool:
    """While the assignor waits, a member's target loses the partitions to which it no longer subscribes."""
    if not state.is_assignor_waiting(s):
        return False
    for p in range(PARTITIONS):
        if contains(partitions, p) and s.target[p] == member:
            s.target[p] = NONE
    return True


@upholds("GRP-1")
@step_of("coordinator")
@not_local("it reads another node only to decide whether the step counts as a disturbance")
@needs(MAX_DISTURBANCES)
@action(member=MEMBER)
def coordinator_fence(s: State, member: int) -> bool:
    """A member leaves, or its session or its rebalance times out. The consumer hears of it by its next heartbeat."""
    if not contains(s.joined, member) or not epochs.may_begin(s):
        return False
    if s.consumers[member].is_running:
        if s.disturbances >= MAX_DISTURBANCES:
            return False
        s.disturbances = s.disturbances + 1
    forget_member(s, member)
    for p in range(PARTITIONS):
        if s.target[p] == member:
            s.target[p] = NONE
    begin_epoch(s)
    return True


def forget_member(s: State, member: int) -> None:
    """The member id is not in use any more."""
    m = s.members[member]
    m.epoch = 0
    m.previous_epoch = 0
    m.assigned = 0
    m.pending_revocation = 0
    for p in range(PARTITIONS):
        m.assignment_epochs[p] = 0
    s.joined = remove(s.joined, member)
    s.away = remove(s.away, member)
    m.instance_id = 0


@upholds("GRP-1.owner", "GRP-1.fenced", "GRP-2.moved", kind="GRP-2.moved")
@step_of("coordinator")
@not_local("a heartbeat has no instance id, so the coordinator reads it from its consumer's state")
@action(member=MEMBER)
def coordinator_handle_heartbeat(s: State, member: int) -> bool:
    """A heartbeat arrives, unless the assignor runs. The member gets all that it can, or hears that it is refused."""
    request = s.heartbeats[member]
    if not request.is_sent:
        return False
    if request.epoch == 0 and not contains(s.joined, member):
        if not joining.is_refused(s, member):
            return False  # it joins first
        s.responses[member].kind = state.REFUSED
    elif is_fenced(s, member, request.epoch, request.owned):
        s.responses[member].kind = state.FENCED
        if ablations.FENCED_HEARTBEAT_COUNTS and contains(s.joined, member):
            advance(s, member, request.owned)
    elif not state.has_target(s):
        return False
    else:
        move_towards_target(s, member, request.owned)
    drop_heartbeat(s, member)
    return True


@upholds("GRP-1.owner", "GRP-1.fenced", "GRP-2.moved")
@step_of("coordinator")
@needs(DELAYS)
@action(member=MEMBER, assigned=OWNED, revoking=OWNED, advances=Bool(), ends_previous_epoch=Bool())
def coordinator_accept_heartbeat(  # noqa: PLR0913, PLR0917 - the parameters of an action
    s: State, member: int, assigned: int, revoking: int, advances: bool, ends_previous_epoch: bool
) -> bool:
    """A heartbeat arrives, and the member gets any assignment between its present one and its target.

    Afterwards the member has `assigned`, and has yet to give up `revoking`. If it `advances`, it is in the target's
    epoch.

    A member in epoch 5 with the previous epoch 4 may still send 4, since a response may have been lost. After any
    change, `previous_epoch` is 5, and a heartbeat with 4 is fenced. With `ends_previous_epoch`, that also happens
    without a change.
    """
    m = s.members[member]
    if not DELAYS or not is_accepted(s, member):
        return False  # GRP-1.fenced: the heartbeat is not of a member at its epoch, or the assignor is running
    if not is_subset(wanted_of(s, member, m.assigned), assigned):
        return False  # GRP-2.moved: the member loses a partition that the target still gives it
    if not may_revoke(s, member, assigned, revoking):
        return False  # GRP-1.owner: a partition is free although the heartbeat names it, or the member never had it
    new = assigned & ~m.assigned
    if not is_subset(new, available_partitions(s, member) & ~(m.pending_revocation & s.heartbeats[member].owned)):
        return False  # GRP-1.owner: a new partition is not in the member's target, or somebody has yet to give it up
    may_advance = revoking == 0 and is_subset(assigned, wanted_of(s, member, assigned))
    must_advance = new != 0 or m.epoch == 0
    if (advances and not may_advance) or (must_advance and not advances):
        return False  # GRP-1.owner: it advances before its revocation ends, or joins or gains without advancing
    epoch_before = m.epoch
    assigned_before = m.assigned
    gets_epoch = advances and m.epoch != state.target_epoch(s)
    is_changed = assigned != m.assigned or revoking != m.pending_revocation or gets_epoch
    if is_changed or ends_previous_epoch:
        move(s, member, assigned, revoking, advances)
    respond(s, member, epoch_before, assigned_before)
    drop_heartbeat(s, member)
    return True


def is_accepted(s: State, member: int) -> bool:
    """Whether a member's heartbeat is in flight, and the coordinator would answer it with an assignment now."""
    request = s.heartbeats[member]
    if not request.is_sent or not contains(s.joined, member) or not state.has_target(s):
        return False
    return not is_fenced(s, member, request.epoch, request.owned)


def may_revoke(s: State, member: int, assigned: int, revoking: int) -> bool:
    """Whether `revoking` is a right set of partitions to wait for, if the member's new assignment is `assigned`.

    The coordinator may wait only for partitions that the member loses. It must wait for each of these that the
    heartbeat still reports as owned, or another member would get a partition that is being consumed.
    """
    m = s.members[member]
    lost = (m.assigned | m.pending_revocation) & ~assigned
    if not is_subset(revoking, lost):
        return False
    return is_subset(lost & s.heartbeats[member].owned, revoking) or ablations.OWNED_PARTITION_RELEASED


def drop_heartbeat(s: State, member: int) -> None:
    """Clear the heartbeat of a consumer, which has arrived."""
    request = s.heartbeats[member]
    request.is_sent = False
    request.epoch = 0
    request.owned = 0
    epochs.renumber(s, member)


def move_towards_target(s: State, member: int, owned: int) -> None:
    """Give a member its next assignment, unless it has yet to give up partitions, and tell it what it has."""
    m = s.members[member]
    epoch_before = m.epoch
    assigned_before = m.assigned
    if ablations.PARTITION_EPOCH_LOST:
        keep_after_all(s, member)
    if m.pending_revocation & owned == 0 and not is_reconciled(s, member):
        advance(s, member, owned)
    respond(s, member, epoch_before, assigned_before)


def respond(s: State, member: int, epoch_before: int, assigned_before: int) -> None:
    """Tell a member its epoch and its partitions, also if it had them before.

    Both matter if an earlier response was lost, as the two injected bugs show. With the first, a repeated first
    heartbeat gets no response. With the second, an unchanged assignment is taken as already told, and is left out.
    """
    m = s.members[member]
    is_repeated = epoch_before != 0 and s.consumers[member].epoch == 0
    if is_repeated and ablations.SECOND_JOIN_REFUSED:
        return
    response = s.responses[member]
    response.kind = state.ASSIGNED
    response.epoch = m.epoch
    is_told = assigned_before == m.assigned and ablations.ANSWER_NOT_REPEATED
    response.assigned = s.consumers[member].assigned if is_told else m.assigned


def keep_after_all(s: State, member: int) -> None:
    """Only for an injected bug: cancel the revocation of partitions that are in the member's target again.

    The bug loses their `assignment_epochs`, so the partitions seem free, and another member may get them too.
    """
    m = s.members[member]
    returned = wanted_of(s, member, m.pending_revocation)
    m.pending_revocation = m.pending_revocation & ~returned
    m.assigned = m.assigned | returned
    for p in range(PARTITIONS):
        if contains(returned, p):
            m.assignment_epochs[p] = 0


def wanted_of(s: State, member: int, partitions: int) -> int:
    """The subset of `partitions` that a member should have."""
    wanted = partitions & 0  # the empty set, written so that the prover sees a set
    for p in range(PARTITIONS):
        if contains(partitions, p) and s.target[p] == member:
            wanted = insert(wanted, p)
    return wanted


def held_partitions(s: State, member: int) -> int:
    """The partitions that the coordinator does not give to others yet, because a member has them."""
    m = s.members[member]
    if not ablations.PARTITION_EPOCH_LOST:
        return m.assigned | m.pending_revocation
    held = m.assigned & 0  # the empty set, written so that the prover sees a set
    for p in range(PARTITIONS):
        if state.is_assigned(s, member, p) and m.assignment_epochs[p] != 0:
            held = insert(held, p)
    return held


def free_partitions(s: State, member: int) -> int:
    """The partitions that no other member has."""
    free = state.all_partitions()
    for other in range(MEMBERS):
        if other != member:
            free = free & ~held_partitions(s, other)
    return free


def available_partitions(s: State, member: int) -> int:
    """The partitions of its target that a member lacks, and that no other member has."""
    m = s.members[member]
    free = free_partitions(s, member)
    if ablations.OWN_REVOCATION_AWAITED:
        free = free & ~m.pending_revocation
    return wanted_of(s, member, free & ~m.assigned)


def is_fenced(s: State, member: int, epoch: int, owned: int) -> bool:
    """Whether a heartbeat is refused. The previous epoch is accepted, since the last response may have been lost."""
    if epoch in (0, s.members[member].epoch):
        return False
    if contains(s.away, member) or epoch != s.members[member].previous_epoch:
        return True
    return not is_subset(owned, s.members[member].assigned)


def is_reconciled(s: State, member: int) -> bool:
    """Whether a member is at the target's epoch, and has just what the target gives it."""
    m = s.members[member]
    if state.is_assignor_waiting(s) and m.pending_revocation != 0:
        return False
    return m.epoch == state.target_epoch(s) and all(
        contains(m.assigned, p) == (s.target[p] == member) for p in range(PARTITIONS)
    )


def advance(s: State, member: int, owned: int) -> None:
    """Move a member towards its target: CurrentAssignmentBuilder.computeNextAssignment.

    It has to give up what goes to others first. Then it gets what is free, and advances to the target's epoch.
    """
    m = s.members[member]
    assigned = wanted_of(s, member, m.assigned)
    revoking = m.assigned & ~assigned & owned
    if revoking == 0:
        assigned = assigned | available_partitions(s, member)
    move(s, member, assigned, revoking, revoking == 0)


def move(s: State, member: int, assigned: int, revoking: int, advances: bool) -> None:
    """Give a member its next assignment, and if it advances, the target's epoch."""
    m = s.members[member]
    new = assigned & ~m.assigned
    m.previous_epoch = m.epoch
    m.assigned = assigned
    m.pending_revocation = revoking
    if advances:
        m.epoch = state.target_epoch(s)
        for p in range(PARTITIONS):
            note_epoch(s, member, p, contains(new, p))


def note_epoch(s: State, member: int, partition: int, is_new: bool) -> None:
    """Note in which epoch a member has got a partition, or 0 if it does not have it. Older commits are refused.

    A static member that restarts inherits its partitions. They count as assigned in its first epoch, so that a late
    commit of the earlier process is refused.
    """
    m = s.members[member]
    if is_new:
        m.assignment_epochs[partition] = m.epoch
        delay_commits(s, partition)
    elif not contains(m.assigned, partition):
        m.assignment_epochs[partition] = 0
    elif m.previous_epoch == 0 and not ablations.INHERITED_PARTITIONS_LACK_EPOCH:
        m.assignment_epochs[partition] = m.epoch


def delay_commits(s: State, partition: int) -> None:
    """Mark the commits in flight for a partition as late, because it has just been given to a member."""
    for m in range(MEMBERS):
        if s.commits[m].partition == partition:
            s.commits[m].is_late = True


# ---------------------------------------------------------------------------------------------------- committed offsets


def accepts_commit(epoch: int, member_epoch: int, is_assigned: bool, assignment_epoch: int) -> bool:
    """Whether a commit that names `epoch` is accepted for one partition (KIP-1251).

    An older epoch than the member's is fine if the member has had the partition ever since that epoch.
    """
    if epoch > member_epoch:
        return False
    if ablations.COMMIT_CHECKED_BY_EPOCH_ALONE and epoch == member_epoch:
        return True
    if ablations.COMMIT_NEEDS_CURRENT_EPOCH and epoch < member_epoch:
        return False
    return is_assigned and (assignment_epoch <= epoch or ablations.ASSIGNMENT_EPOCH_IGNORED)


def may_commit(s: State, member: int, epoch: int, partition: int) -> bool:
    """Whether the coordinator accepts a commit."""
    since = s.members[member].assignment_epochs[partition]
    return epoch != 0 and accepts_commit(epoch, s.members[member].epoch, state.is_assigned(s, member, partition), since)


@upholds("OFF-1")
@needs(state.COMMITS)
@action(member=MEMBER)
def coordinator_handle_commit(s: State, member: int) -> bool:
    """A commit arrives or is lost, so it is no longer in flight.

    This part of the spec has no offsets, so nothing else changes. The property `late_commits_are_refused` applies
    `may_commit` to each commit while it is in flight.
    """
    if s.commits[member].partition == NONE:
        return False
    s.commits[member].partition = NONE
    s.commits[member].epoch = 0
    s.commits[member].is_late = False
    return True
