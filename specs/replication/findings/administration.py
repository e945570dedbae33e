"""The eligible leader replicas (ELR) of a partition while an operator moves it, configures it, and deletes it.

What is modelled: the controller's record of one partition, and which replicas are complete, that is, have all
acknowledged records. A replica that leaves an ISR of at most min.insync.replicas members enters the ELR, since nothing
is acknowledged below that size. The controller elects from the ISR or, if that is empty, from the ELR. The leader may
not have read the latest min.insync.replicas yet.

The shortest way to go wrong: a replica in the ELR is removed from the partition, and deletes its log. It stays in the
ELR, is added again, and is elected before it has copied a record.

Source: KIP-966, KIP-455; PartitionChangeBuilder and ReplicationControlManager of Apache Kafka 4.4.0.
Left out: logs and epochs (see `messages`); unclean elections (see `unclean_election`); which brokers are up, since any
candidate may be elected at any time; crashes while the ELR is off; switching the ELR on.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    NONE,
    Bool,
    Expect,
    Int,
    Maybe,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    count,
    insert,
    remove,
)

BROKERS = bound("brokers", 3, low=2, high=4, doc="brokers; the first two are the replicas at the start")

BROKER = Int(0, BROKERS - 1)
BROKER_SET = SetOf(BROKER)
MIN_ISR_MAX = 2
SIZE = Int(1, MIN_ISR_MAX)

REMOVED_REPLICA_STAYS_IN_ELR = ablation(
    "removed_replica_stays_in_elr",
    "A replica that a reassignment removes stays in the ELR, although it deletes its log (Apache Kafka 4.4).",
    Expect("leader_is_complete", 7, {"brokers": 3}),
)
MIN_ISR_CHANGE_KEEPS_PARTITION_EPOCH = ablation(
    "min_isr_change_keeps_partition_epoch",
    "A leader that has not read a new min.insync.replicas can still shrink its ISR (Apache Kafka 4.4).",
    Expect("leader_is_complete", 7, {"brokers": 2}),
)
ELR_KEPT_WHEN_DISABLED = ablation(
    "elr_kept_when_disabled",
    "An ELR that is switched off is not kept up to date, and is still used for elections (Apache Kafka 4.4).",
    Expect("leader_is_complete", 7, {"brokers": 2}),
)
LAST_KNOWN_LEADER_IS_ELECTED = ablation(
    "last_known_leader_is_elected",
    "Without candidates, the last leader is elected, although unclean elections are off (Apache Kafka 4.4).",
    Expect("election_loses_nothing_that_is_left", 3, {"brokers": 2}),
)
MIN_ISR_CHANGE_CLEARS_ELR = ablation(
    "min_isr_change_clears_elr",
    "A change of min.insync.replicas empties the ELR, even if the ISR is empty (Apache Kafka 4.4).",
    Expect("few_crashes_leave_a_candidate", 3, {"brokers": 2}),
)
MIN_ISR_OF_FIRST_PARTITION = ablation(
    "min_isr_of_first_partition",
    "The controller limits min.insync.replicas by the size of partition 0, here one replica (Apache Kafka 4.4).",
    Expect("few_crashes_leave_a_candidate", 2, {"brokers": 2}),
)
REASSIGNMENT_KEEPS_OLD_LISTS = ablation(
    "reassignment_keeps_old_lists",
    "A second reassignment that adds no replica, or removes none, keeps that list of the first (Apache Kafka 4.4).",
    Expect("reassignment_reaches_its_target", 3, {"brokers": 2}),
)
ELR_INDEX_IS_STALE = ablation(
    "elr_index_is_stale",
    "Replicas that a change of min.insync.replicas takes out of the ELR stay in its index (Apache Kafka 4.4).",
    Expect("indexes_forget_a_deleted_partition", 3, {"brokers": 2}),
)
DIRECTORY_INDEX_IS_STALE = ablation(
    "directory_index_is_stale",
    "A deleted partition whose ISR was empty stays in the index of the log directories (Apache Kafka 4.4).",
    Expect("indexes_forget_a_deleted_partition", 3, {"brokers": 2}),
)


class State(Record):
    """The partition, the settings, the controller's indexes, and what was promised."""

    replicas = BROKER_SET
    """Empty after the deletion."""
    adding = BROKER_SET
    removing = BROKER_SET
    isr = BROKER_SET
    elr = BROKER_SET
    leader = Maybe(BROKER)
    last_leader = Maybe(BROKER)
    """Known only while there is no leader."""
    min_isr = SIZE
    is_leader_behind = Bool()
    """Whether the leader still has the other value of min.insync.replicas."""
    has_elr = Bool()
    elr_index = BROKER_SET
    """The brokers for which the controller has noted that they are in the ELR."""
    is_in_directory_index = Bool()
    complete = BROKER_SET
    target = BROKER_SET
    """What the last reassignment has asked for. Empty if there was none, or it was cancelled."""
    promised_copies = Int(0, MIN_ISR_MAX)
    """The size that the ISR last had to have, less the crashes and removals since."""


def initial(s: State) -> None:
    """Two replicas are in sync, and both must acknowledge."""
    s.replicas = insert(insert(0, 0), 1)
    s.isr = s.replicas
    s.complete = s.replicas
    s.leader = 0
    s.min_isr = MIN_ISR_MAX
    s.promised_copies = MIN_ISR_MAX
    s.has_elr = True
    s.is_in_directory_index = True


# ------------------------------------------------------------------------------------------------------- the controller


def required_isr(s: State) -> int:
    return min(s.min_isr, count(s.replicas))


def is_isr_enough(s: State) -> bool:
    """Whether the controller believes that the leader may acknowledge."""
    if MIN_ISR_OF_FIRST_PARTITION:
        return s.isr != 0
    return count(s.isr) >= required_isr(s)


def write_elr(s: State, elr: int) -> None:
    s.elr_index = s.elr_index & ~s.elr | elr
    s.elr = elr


def write_isr(s: State, isr: int) -> None:
    """Change the ISR and the ELR. The leader reads all earlier changes before this one."""
    candidates = s.isr | s.elr
    s.isr = isr
    s.is_leader_behind = False
    if s.has_elr:
        write_elr(s, 0 if is_isr_enough(s) else candidates & ~isr)
        if count(isr) >= required_isr(s):
            s.promised_copies = required_isr(s)
    if s.leader != NONE and not contains(isr, s.leader):
        s.last_leader = s.leader
        s.leader = NONE


@action(replica=BROKER)
def fence(s: State, replica: int) -> bool:
    """A member of the ISR stops cleanly, or its session ends. Without an ELR, the last member stays in the ISR."""
    if not contains(s.isr, replica):
        return False
    if count(s.isr) == 1 and not s.has_elr and s.elr == 0:
        return False
    write_isr(s, remove(s.isr, replica))
    return True


@action(replica=BROKER, loses_records=Bool())
def crash(s: State, replica: int, loses_records: bool) -> bool:
    """A candidate stops uncleanly and registers again. It may have lost records, so it is no candidate any more."""
    if not s.has_elr or not contains(s.isr | s.elr, replica):
        return False
    s.promised_copies = max(s.promised_copies - 1, 0)
    is_behind = s.is_leader_behind and not contains(s.isr, replica)
    write_isr(s, remove(s.isr, replica))
    write_elr(s, remove(s.elr, replica))
    s.is_leader_behind = is_behind
    if loses_records:
        s.complete = remove(s.complete, replica)
    return True


@action(replica=BROKER)
def elect(s: State, replica: int) -> bool:
    """A member of the ISR becomes the leader. If the ISR is empty, a member of the ELR does."""
    if s.leader != NONE or not contains(s.replicas, replica):
        return False
    candidates = s.isr if s.isr != 0 else s.elr
    is_last_known = LAST_KNOWN_LEADER_IS_ELECTED and candidates == 0 and replica == s.last_leader
    if not contains(candidates, replica) and not is_last_known:
        return False
    s.leader = replica
    s.last_leader = NONE
    write_isr(s, insert(s.isr, replica))
    return True


def drop_replicas(s: State, dropped: int) -> None:
    """End a reassignment. The replicas that it removes delete their logs."""
    s.replicas = s.replicas & ~dropped
    s.complete = s.complete & ~dropped
    s.adding = 0
    s.removing = 0
    write_isr(s, s.isr & ~dropped)
    if not REMOVED_REPLICA_STAYS_IN_ELR:
        write_elr(s, s.elr & ~dropped)
    s.promised_copies = min(s.promised_copies, count(s.isr | s.elr))


@action()
def complete_reassignment(s: State) -> bool:
    """The new replicas are in sync, so the old ones are removed."""
    if s.adding | s.removing == 0 or s.adding & ~s.isr != 0 or s.isr & ~s.removing == 0:
        return False
    drop_replicas(s, s.removing)
    return True


# ----------------------------------------------------------------------------------------------------------- the leader


@action()
def acknowledge(s: State) -> bool:
    """The ISR has copied a new record, and has as many members as the leader believes it needs."""
    min_isr = MIN_ISR_MAX + 1 - s.min_isr if s.is_leader_behind else s.min_isr
    if s.leader == NONE or count(s.isr) < min(min_isr, count(s.replicas)) or s.complete & ~s.isr == 0:
        return False
    s.complete = s.complete & s.isr
    return True


@action(follower=BROKER)
def shrink_isr(s: State, follower: int) -> bool:
    """The leader removes a follower that lags. A new setting gives a new partition epoch, which it must know."""
    if s.leader in (NONE, follower) or not contains(s.isr, follower):
        return False
    is_behind = s.is_leader_behind
    if is_behind and not MIN_ISR_CHANGE_KEEPS_PARTITION_EPOCH:
        return False
    write_isr(s, remove(s.isr, follower))
    s.is_leader_behind = is_behind  # the response has only the ISR
    return True


@action(follower=BROKER)
def expand_isr(s: State, follower: int) -> bool:
    """A follower has copied the leader's log, and joins the ISR."""
    if s.leader == NONE or not contains(s.replicas & ~s.isr, follower):
        return False
    s.complete = insert(s.complete, follower)
    write_isr(s, insert(s.isr, follower))
    return True


@action()
def read_metadata(s: State) -> bool:
    """The leader reads the new min.insync.replicas."""
    if not s.is_leader_behind:
        return False
    s.is_leader_behind = False
    return True


# --------------------------------------------------------------------------------------------------------- the operator


@action(target=BROKER_SET)
def reassign(s: State, target: int) -> bool:
    """The operator asks for other replicas. That replaces a reassignment that is running."""
    if s.replicas == 0 or target in (0, s.replicas & ~s.removing):
        return False
    added = target & ~s.replicas
    removed = s.replicas & ~target
    if not REASSIGNMENT_KEEPS_OLD_LISTS:
        s.adding = s.adding & target | added
        s.removing = removed
    else:
        s.adding = added if added != 0 else s.adding
        s.removing = removed if removed != 0 else s.removing
    s.replicas = s.replicas | target
    s.target = target
    return True


@action()
def cancel_reassignment(s: State) -> bool:
    """The replicas that were being added are removed. That is refused if no member of the ISR would be left."""
    if s.adding | s.removing == 0 or s.isr & ~s.adding == 0:
        return False
    s.target = 0
    drop_replicas(s, s.adding)
    return True


@action()
def change_min_isr(s: State) -> bool:
    """The operator sets the other value, after the leader has read the last. An ISR that is enough needs no ELR."""
    if s.replicas == 0 or s.is_leader_behind:
        return False
    s.min_isr = MIN_ISR_MAX + 1 - s.min_isr
    s.is_leader_behind = s.leader != NONE
    s.promised_copies = min(s.promised_copies, s.min_isr)
    if s.has_elr and (is_isr_enough(s) or MIN_ISR_CHANGE_CLEARS_ELR):
        if ELR_INDEX_IS_STALE:
            s.elr = 0
        else:
            write_elr(s, 0)
    return True


@action()
def disable_elr(s: State) -> bool:
    """The operator switches the ELR off while the ISR has a member."""
    if not s.has_elr or s.isr == 0:
        return False
    s.has_elr = False
    s.promised_copies = min(s.promised_copies, 1)
    if not ELR_KEPT_WHEN_DISABLED:
        write_elr(s, 0)
    return True


@action()
def delete_topic(s: State) -> bool:
    """The partition is deleted, and the controller takes it out of its indexes."""
    if s.replicas == 0:
        return False
    s.is_in_directory_index = DIRECTORY_INDEX_IS_STALE and s.isr == 0
    write_elr(s, 0)
    s.isr = 0
    s.target = 0
    s.leader = NONE
    s.last_leader = NONE
    drop_replicas(s, s.replicas)
    return True


# ------------------------------------------------------------------------------------------------------- the properties


def leader_is_complete(s: State) -> bool:
    """REP-1: the leader has all acknowledged records.

    Harm: A record was acknowledged, but a leader does not have it, so the record is lost.
    """
    return s.leader == NONE or contains(s.complete, s.leader)


def election_loses_nothing_that_is_left(s: State) -> bool:
    """REP-9.only: without an unclean election, no leader lacks acknowledged records that another replica still has.

    Harm: A leader lacks acknowledged records that another replica still has.
    """
    return s.complete == 0 or leader_is_complete(s)


def few_crashes_leave_a_candidate(s: State) -> bool:
    """REP-6.loss: after fewer crashes than min.insync.replicas, some replica can still be elected.

    Harm: Fewer brokers than min.insync.replicas have crashed, but no replica can be elected.
    """
    return s.promised_copies == 0 or s.isr | s.elr != 0


def reassignment_reaches_its_target(s: State) -> bool:
    """REP-8: a reassignment that has ended, and was not cancelled, has given the replicas that it asked for.

    Harm: A reassignment has ended with other replicas than the operator asked for.
    """
    return s.target == 0 or s.adding | s.removing != 0 or s.replicas == s.target


def indexes_forget_a_deleted_partition(s: State) -> bool:
    """REP-8: no index names a deleted partition. The controller would throw at a crash, or at a failed disk.

    Harm: The controller still lists a deleted partition for a broker.
    """
    return s.replicas != 0 or (s.elr_index == 0 and not s.is_in_directory_index)


def only_the_elr_is_left(s: State) -> bool:
    """The ISR is empty, and the ELR has two members."""
    return s.isr == 0 and count(s.elr) > 1


SPEC = Spec(
    name="administration",
    doc="The eligible leader replicas of a partition while an operator moves it, configures it, and deletes it.",
    state=State,
    initial=initial,
    actions=(
        fence,
        crash,
        elect,
        complete_reassignment,
        acknowledge,
        shrink_isr,
        expand_isr,
        read_metadata,
        reassign,
        cancel_reassignment,
        change_min_isr,
        disable_elr,
        delete_topic,
    ),
    invariants=(
        leader_is_complete,
        election_loses_nothing_that_is_left,
        few_crashes_leave_a_candidate,
        reassignment_reaches_its_target,
        indexes_forget_a_deleted_partition,
    ),
    reachable=(only_the_elr_is_left,),
)
LISTING = Listing()
