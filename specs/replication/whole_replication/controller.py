"""The controller of `whole_replication`: elections of both kinds, fencing, registration, and AlterPartition.

The controller is a single process; the KRaft quorum is left out. Every change of the partition is one record of the
metadata log and takes the next partition epoch. A change of the leader also takes the next leader epoch.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False.

Source: KIP-966, KIP-903, KIP-841, KIP-497, KIP-106; ReplicationControlManager, PartitionChangeBuilder and
ClusterControlManager in org.apache.kafka.controller of Apache Kafka.
Left out: the last known ELR and unclean recovery (without a candidate the partition has no leader), controlled
shutdown, heartbeats (a broker may be fenced at any time), requests that add more than one member to the ISR.
"""

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import (
    NONE,
    Expect,
    Maybe,
    ablation,
    action,
    contains,
    count,
    insert,
    needs,
    remove,
    step_of,
)
from logproof.specs.replication.whole_replication import ablations, state
from logproof.specs.replication.whole_replication.roles import ESSENTIAL, OTHER_CHOICE, UNCLEAN
from logproof.specs.replication.whole_replication.state import (
    LOG_SIZE,
    MAX_FENCES,
    MAX_LEADER_EPOCH,
    REPLICA,
    REPLICAS,
    State,
)

ELR_KEPT_BY_UNCLEAN_ELECTION = ablation(
    "elr_kept_by_unclean_election",
    "An unclean election does not empty the ELR, although its members lack what the new leader acknowledges.",
    Expect("leader_completeness", 8, {}),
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
    unassigned = state.current(s).unassigned
    s.controller.partition_epoch = s.controller.partition_epoch + 1
    record = state.current(s)
    record.leader = leader
    record.leader_epoch = leader_epoch
    record.isr = isr
    record.unassigned = unassigned
    if count(isr) >= state.MIN_INSYNC_REPLICAS:
        s.has_had_too_few_replicas = False
        s.recent_lossy_restarts = 0


def isr_without(s: State, replica: int) -> int:
    """The ISR without a replica. It may be empty."""
    rest = remove(state.current(s).isr, replica)
    return state.current(s).isr if ablations.LAST_REPLICA_STANDING and rest == 0 else rest


def candidates(s: State, isr: int, fenced: int) -> int:
    """The replicas that can be elected cleanly now: the unfenced members of the ISR or, without any, of the ELR."""
    return s.controller.elr & ~fenced & ~state.current(s).unassigned if isr & ~fenced == 0 else isr & ~fenced


# ------------------------------------------------------------------------------------------------ elections and fencing


@upholds("REP-7", leader="REP-1", isr="REP-3", partition_epoch="REP-5")
@step_of("controller")
@ESSENTIAL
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
@step_of("controller")
@needs(MAX_FENCES)
@ESSENTIAL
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
        eligible = candidates(s, isr, fenced)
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


@upholds_as(controller_fence)
@step_of("controller")
@needs(state.RARE_CHOICES, MAX_FENCES, MAX_LEADER_EPOCH)
@OTHER_CHOICE
@action(replica=REPLICA)
def controller_fence_in_new_epoch(s: State, replica: int) -> bool:
    """A follower leaves the ISR since it is fenced, and the leader gets a new leader epoch, as before KAFKA-15021."""
    record = state.current(s)
    leader_epoch = record.leader_epoch + 1
    if state.RARE_CHOICES == 0 or record.leader == replica or not contains(record.isr, replica):
        return False
    if record.leader == NONE or s.fences >= MAX_FENCES or not can_change_partition(s, leader_epoch):
        return False
    change_partition(s, record.leader, leader_epoch, remove(record.isr, replica))
    s.controller.fenced = insert(s.controller.fenced, replica)
    s.fences = s.fences + 1
    return True


@upholds("REP-1", "REP-6.loss", isr="REP-3", leader_epoch="REP-7", partition_epoch="REP-5")
@step_of("controller")
@needs(MAX_FENCES)
@ESSENTIAL
@action(replica=REPLICA)
def controller_unfence(s: State, replica: int) -> bool:
    """A broker's heartbeats arrive again, from the same session or from a new one.

    The broker must catch up before it joins the ISR. But if there is no leader and this broker can be elected, it
    becomes leader immediately. While the response to a registration is in flight (stage ACCEPTED), the broker does not
    know its new broker epoch, so it can't send heartbeats.
    """
    if not contains(s.controller.fenced, replica) or s.registrations[replica].stage == state.ACCEPTED:
        return False
    fenced = remove(s.controller.fenced, replica)
    isr = state.current(s).isr
    if state.current(s).leader == NONE and contains(candidates(s, isr, fenced), replica):
        leader_epoch = state.current(s).leader_epoch + 1
        if not can_change_partition(s, leader_epoch):
            return False
        change_partition(s, replica, leader_epoch, insert(isr, replica))
    s.controller.fenced = fenced
    return True


@upholds("REP-9", leader_epoch="REP-7", partition_epoch="REP-5")
@step_of("controller")
@needs(MAX_FENCES, state.MAX_LOSSY_RESTARTS, state.MAX_PARTITION_EPOCH - 2)
@ESSENTIAL
@UNCLEAN
@action(leader=REPLICA)
def controller_elect_uncleanly(s: State, leader: int) -> bool:
    """The controller elects a replica that may lack acknowledged records, because no better one is alive.

    The periodic task of the controller does so, or an operator with kafka-leader-election.sh. The acknowledged records
    that the new leader lacks are lost, so they are taken out of `acknowledged`. In one case, all records count as lost:
      1. A reassignment removes the replica from a broker, and a second reassignment adds it again.
      2. That broker is elected before it has read either change. It still has its old log.
      3. It reads of the removal, and deletes that log.
    """
    fenced = s.controller.fenced
    leader_epoch = state.current(s).leader_epoch + 1
    if state.current(s).leader != NONE or leader_epoch == 0:
        return False
    if contains(fenced | state.current(s).unassigned, leader):
        return False
    if candidates(s, state.current(s).isr, fenced) != 0:
        return False
    if not can_change_partition(s, leader_epoch):
        return False
    elr = s.controller.elr
    change_partition(s, leader, leader_epoch, insert(state.current(s).isr, leader))  # the ISR was empty
    s.controller.elr = elr if ELR_KEPT_BY_UNCLEAN_ELECTION else 0
    log = s.replicas[leader]
    may_delete_log = any(
        log.partition_epoch <= change and contains(s.metadata[change].unassigned, leader)
        for change in range(state.MAX_PARTITION_EPOCH + 1)
    )
    for offset in range(LOG_SIZE):
        if may_delete_log or offset < log.log_start_offset or not state.holds(log, offset, s.acknowledged[offset]):
            s.acknowledged[offset] = NONE
    s.unclean_epoch = leader_epoch
    return True


# --------------------------------------------------------------------------------------------------------- registration


def register_cleanly(s: State, replica: int) -> bool:
    """Give a broker its next broker epoch, which tells this session from earlier ones.

    The controller does so only after it has fenced the last session. The broker stays fenced for now.
    """
    # This sum only serves the bound on clean restarts. Each restart, clean or lossy, raises a broker epoch by one.
    sessions = 0
    for r in range(REPLICAS):
        sessions += s.replicas[r].broker_epoch
    if not contains(s.controller.fenced, replica) or sessions - s.lossy_restarts >= state.MAX_CLEAN_RESTARTS:
        return False
    s.replicas[replica].broker_epoch = s.replicas[replica].broker_epoch + 1
    return True


def register_uncleanly(s: State, replica: int) -> bool:
    """As `register_cleanly`, for a broker that may have lost records. It leaves the ISR and the ELR."""
    if not contains(s.controller.fenced, replica) or s.lossy_restarts >= state.MAX_LOSSY_RESTARTS:
        return False
    was_eligible = contains(state.current(s).isr | s.controller.elr, replica)
    isr = isr_without(s, replica)
    if isr != state.current(s).isr or contains(s.controller.elr, replica):
        if not can_change_partition(s, 0):  # no new leader epoch is needed, and 0 is always within its bound
            return False
        change_partition(s, state.current(s).leader, state.current(s).leader_epoch, isr)
        s.controller.elr = remove(s.controller.elr, replica)
    s.replicas[replica].broker_epoch = s.replicas[replica].broker_epoch + 1
    s.lossy_restarts = s.lossy_restarts + 1
    if was_eligible:
        s.recent_lossy_restarts = s.recent_lossy_restarts + 1
    return True


@upholds("REP-1", isr="REP-3", elr="REP-6.loss")
@step_of("controller")
@needs(state.SLOW_RESTARTS, state.MAX_LOSSY_RESTARTS + state.MAX_CLEAN_RESTARTS, MAX_FENCES)
@action(replica=REPLICA)
def controller_register_broker(s: State, replica: int) -> bool:
    """The controller accepts the registration of a broker that has restarted, once its last session has ended."""
    registration = s.registrations[replica]
    if registration.stage != state.REQUEST:
        return False
    is_registered = register_uncleanly(s, replica) if registration.is_unclean else register_cleanly(s, replica)
    if not is_registered:
        return False
    registration.stage = state.ACCEPTED
    return True


# ------------------------------------------------------------------------------------------------------- AlterPartition


def is_eligible_isr(s: State, leader: int) -> bool:
    """Whether the members of a requested ISR are unfenced replicas, and a new one has not restarted since it fetched.

    After a restart it may have lost records that it had when it fetched.
    """
    request = s.requests[leader]
    if request.isr & state.current(s).unassigned != 0:
        return False
    if request.isr & s.controller.fenced != 0 and not ablations.FENCED_REPLICA_REJOINS_ISR:
        return False
    return ablations.STALE_BROKER_EPOCH_JOINS_ISR or all(
        s.replicas[r].broker_epoch == request.broker_epoch
        for r in range(REPLICAS)
        if contains(request.isr, r) and not contains(state.current(s).isr, r)
    )


@upholds("REP-5.isr", "REP-5.fenced", isr="REP-3", elr="REP-6.loss", leader_epoch="REP-7")
@step_of("controller")
@ESSENTIAL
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


@upholds_as(controller_alter_partition)
@step_of("controller")
@needs(state.RARE_CHOICES, MAX_LEADER_EPOCH)
@OTHER_CHOICE
@action(leader=REPLICA)
def controller_shrink_isr_in_new_epoch(s: State, leader: int) -> bool:
    """The controller accepts a smaller ISR, and gives the leader a new leader epoch, as before KAFKA-15021."""
    request = s.requests[leader]
    record = state.current(s)
    leader_epoch = record.leader_epoch + 1
    if state.RARE_CHOICES == 0 or request.stage != state.REQUEST or request.isr & record.isr != request.isr:
        return False
    if record.leader != leader or record.leader_epoch != request.leader_epoch:
        return False
    if request.partition_epoch != s.controller.partition_epoch or not can_change_partition(s, leader_epoch):
        return False
    change_partition(s, leader, leader_epoch, request.isr)
    request.stage = state.ACCEPTED
    return True


@upholds_as(controller_alter_partition)
@step_of("controller")
@needs(state.RARE_CHOICES)
@OTHER_CHOICE
@action(leader=REPLICA)
def controller_refuse_isr_change(s: State, leader: int) -> bool:
    """The controller refuses a request for any reason of its own, such as a follower that is about to shut down."""
    if state.RARE_CHOICES == 0 or s.requests[leader].stage != state.REQUEST:
        return False
    s.requests[leader].stage = state.REFUSED
    return True
