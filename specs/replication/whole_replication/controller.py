"""The controller of `whole_replication`: elections, fencing, registration, reassignment, AlterPartition.

The controller is a single process; the KRaft quorum is left out. Every change of the partition is one record of the
metadata log and takes the next partition epoch. A change of the leader also takes the next leader epoch.

Source: KIP-966, KIP-903, KIP-841, KIP-497; ReplicationControlManager, PartitionChangeBuilder and ClusterControlManager
in org.apache.kafka.controller of Apache Kafka.
Left out: the last known ELR and unclean recovery (without a candidate the partition has no leader), controlled
shutdown, heartbeats (a broker may be fenced at any time), requests that change more than one member of the ISR.
"""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import NONE, Maybe, action, contains, count, insert, remove
from logproof.specs.replication.whole_replication import ablations, state
from logproof.specs.replication.whole_replication.state import (
    MAX_FENCES,
    MAX_LEADER_EPOCH,
    OFFSET,
    REPLICA,
    REPLICAS,
    State,
)


def can_change_partition(s: State, leader_epoch: int) -> bool:
    """Whether the bounds allow one more record in the metadata log."""
    return s.controller.partition_epoch < state.MAX_PARTITION_EPOCH and leader_epoch <= MAX_LEADER_EPOCH


def change_partition(s: State, leader: int, leader_epoch: int, isr: int) -> None:
    """Append a record to the metadata log, and update the ELR.

    While the ISR is below min.insync.replicas, no record can be acknowledged. So a replica that leaves the ISR in that
    time keeps all acknowledged records, and joins the ELR. The ELR becomes empty when the ISR has min.insync.replicas
    members again.
    """
    elr = (s.controller.elr | state.current(s).isr) & ~isr
    s.controller.elr = 0 if count(isr) >= state.MIN_INSYNC_REPLICAS else elr
    s.controller.partition_epoch = s.controller.partition_epoch + 1
    record = state.current(s)
    record.leader = leader
    record.leader_epoch = leader_epoch
    record.isr = isr


def isr_without(s: State, replica: int) -> int:
    """The ISR without a replica. It may be empty."""
    rest = remove(state.current(s).isr, replica)
    return state.current(s).isr if ablations.LAST_REPLICA_STANDING and rest == 0 else rest


def candidates(isr: int, elr: int, fenced: int) -> int:
    """The replicas that can be elected cleanly now: the unfenced members of the ISR or, without any, of the ELR."""
    return elr & ~fenced if isr & ~fenced == 0 else isr & ~fenced


@upholds("REP-7", leader="REP-1", isr="REP-3", partition_epoch="REP-5")
@action(leader=REPLICA)
def controller_elect_leader(s: State, leader: int) -> bool:
    """The first election or a preferred one: another member of the ISR becomes leader, though no broker failed."""
    leader_epoch = state.current(s).leader_epoch + 1
    if state.current(s).leader == leader or not can_change_partition(s, leader_epoch):
        return False
    if not contains(state.current(s).isr & ~s.controller.fenced, leader):
        return False
    change_partition(s, leader, leader_epoch, state.current(s).isr)
    return True


@upholds("REP-1", "REP-5.fenced", isr="REP-3", elr="REP-6.loss", leader_epoch="REP-7", partition_epoch="REP-5")
@action(replica=REPLICA, successor=Maybe(REPLICA))
def controller_fence(s: State, replica: int, successor: int) -> bool:
    """A broker's heartbeats stop, because it is down, slow or cut off. It leaves the ISR, even as the last member.

    If the broker is the leader, an unfenced member of the ISR replaces it. If there is none, a member of the ELR
    becomes leader and joins the ISR. Without any candidate the partition has no leader. If another broker leads, the
    leader epoch stays the same (KAFKA-15021). No broker is fenced before the first election, which happens when the
    partition is created.
    """
    if contains(s.controller.fenced, replica) or s.fences >= MAX_FENCES or state.current(s).leader_epoch == NONE:
        return False
    fenced = insert(s.controller.fenced, replica)
    leader = state.current(s).leader
    leader_epoch = state.current(s).leader_epoch
    isr = isr_without(s, replica)
    if leader == replica:
        eligible = candidates(isr, s.controller.elr, fenced)
        if not contains(eligible, successor) and not (eligible == 0 and successor == NONE):
            return False
        leader = successor
        leader_epoch = leader_epoch + 1
        isr = isr if successor == NONE else insert(isr, successor)
    elif successor != NONE:
        return False
    if isr != state.current(s).isr or leader != state.current(s).leader:
        if not can_change_partition(s, leader_epoch):
            return False
        change_partition(s, leader, leader_epoch, isr)
    s.controller.fenced = fenced
    s.fences = s.fences + 1
    return True


@upholds("REP-1", "REP-6.loss", isr="REP-3", leader_epoch="REP-7", partition_epoch="REP-5")
@action(replica=REPLICA)
def controller_unfence(s: State, replica: int) -> bool:
    """A broker's heartbeats arrive again, from the same session or from a new one.

    The broker must catch up before it joins the ISR. But if there is no leader and this broker can be elected, it
    becomes leader immediately.
    """
    if not contains(s.controller.fenced, replica):
        return False
    fenced = remove(s.controller.fenced, replica)
    isr = state.current(s).isr
    if state.current(s).leader == NONE and contains(candidates(isr, s.controller.elr, fenced), replica):
        leader_epoch = state.current(s).leader_epoch + 1
        if not can_change_partition(s, leader_epoch):
            return False
        change_partition(s, replica, leader_epoch, insert(isr, replica))
    s.controller.fenced = fenced
    return True


@upholds("REP-1", leader_epoch="REP-7", partition_epoch="REP-5")
@action(replica=REPLICA)
def controller_readd_replica(s: State, replica: int) -> bool:
    """Two reassignments remove a follower and add it again. In between, the follower deletes its log.

    This happens only if the other members of the ISR are at least min.insync.replicas. Both changes are one record
    here, because a broker may read both at once. For such a leader the follower was never removed, and only the new
    leader epoch shows that something has changed. The replica itself knows immediately.
    """
    if (
        s.reassignments >= state.MAX_REASSIGNMENTS
        or state.current(s).leader == NONE
        or state.current(s).leader == replica
    ):
        return False
    leader_epoch = state.current(s).leader_epoch + 1
    isr = remove(state.current(s).isr, replica)
    if count(isr) < state.MIN_INSYNC_REPLICAS or not can_change_partition(s, leader_epoch):
        return False
    change_partition(s, state.current(s).leader, leader_epoch, isr)
    state.truncate(s.replicas[replica], 0)
    state.reset_broker(s, replica)
    s.reassignments = s.reassignments + 1
    return True


def register(s: State, replica: int) -> None:
    """A broker registers after a restart. Its new broker epoch distinguishes this session from earlier ones.

    It was fenced before, because the controller registers a broker only after it has fenced the last session, and it
    stays fenced for now. The end of the old session and the start of the new one are a single step, since a broker that
    is down behaves like a slow one.
    """
    s.replicas[replica].broker_epoch = s.replicas[replica].broker_epoch + 1
    state.reset_broker(s, replica)


@upholds("REP-1", followers="REP-3", high_watermark="REP-2", entries="REP-4", log_end_offset="REP-4")
@action(replica=REPLICA)
def broker_restart(s: State, replica: int) -> bool:
    """A clean restart: the broker flushed its log before, so the replica has lost nothing."""
    # Each restart raises a broker epoch by one, so their sum counts all restarts, clean or lossy.
    sessions = 0
    for r in range(REPLICAS):
        sessions += s.replicas[r].broker_epoch
    if not contains(s.controller.fenced, replica) or sessions - s.lossy_restarts >= state.MAX_CLEAN_RESTARTS:
        return False
    register(s, replica)
    return True


@upholds_as(broker_restart)
@action(replica=REPLICA, kept=OFFSET)
def broker_restart_uncleanly(s: State, replica: int, kept: int) -> bool:
    """The machine failed, and the log lost some, all or none of the records that were not flushed.

    The broker finds no marker of a clean shutdown, and reports this when it registers. The controller removes it from
    the ELR and the ISR. It must catch up with a leader first.
    """
    if not contains(s.controller.fenced, replica) or s.lossy_restarts >= state.MAX_LOSSY_RESTARTS:
        return False
    if kept > s.replicas[replica].log_end_offset:
        return False
    isr = isr_without(s, replica)
    if isr != state.current(s).isr or contains(s.controller.elr, replica):
        if not can_change_partition(s, 0):  # no new leader epoch is needed, and 0 is always within its bound
            return False
        change_partition(s, state.current(s).leader, state.current(s).leader_epoch, isr)
        s.controller.elr = remove(s.controller.elr, replica)
    state.truncate(s.replicas[replica], kept)
    register(s, replica)
    s.lossy_restarts = s.lossy_restarts + 1
    return True


def is_eligible_isr(s: State, leader: int) -> bool:
    """Whether the members of a requested ISR are unfenced, and a new member has not restarted since it fetched.

    After a restart it may have lost records that it had when it fetched.
    """
    request = s.requests[leader]
    if request.isr & s.controller.fenced != 0 and not ablations.FENCED_REPLICA_REJOINS_ISR:
        return False
    return ablations.STALE_BROKER_EPOCH_JOINS_ISR or all(
        s.replicas[r].broker_epoch == request.broker_epoch
        for r in range(REPLICAS)
        if contains(request.isr, r) and not contains(state.current(s).isr, r)
    )


@upholds("REP-5.isr", "REP-5.fenced", isr="REP-3", elr="REP-6.loss", leader_epoch="REP-7")
@action(leader=REPLICA)
def controller_alter_partition(s: State, leader: int) -> bool:
    """The controller accepts or refuses a leader's request to change the ISR.

    It considers only a request of the current leader, in the current leader epoch, that was made from the current state
    of the partition: the partition epoch makes the change a compare-and-set. A request that fails these checks has no
    effect, so it simply stays in flight. Its leader learns from the metadata log what it has missed.
    """
    request = s.requests[leader]
    if (
        request.stage != state.REQUEST
        or state.current(s).leader != leader
        or state.current(s).leader_epoch != request.leader_epoch
    ):
        return False
    if (
        request.partition_epoch != s.controller.partition_epoch
        and not ablations.ALTER_PARTITION_WITHOUT_PARTITION_EPOCH
    ):
        return False
    if not is_eligible_isr(s, leader):
        request.stage = state.REFUSED
        return True
    if not can_change_partition(s, request.leader_epoch):
        return False
    change_partition(s, leader, request.leader_epoch, request.isr)
    request.stage = state.ACCEPTED
    return True
