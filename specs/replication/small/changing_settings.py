"""Replication by messages while an operator changes min.insync.replicas, and switches the ELR off and on.

The actions are those of `messages` with its own min.insync.replicas fixed at 1, where that setting restricts nothing.
This module adds the two rules that depend on the setting: who is in the ELR, and when a high watermark may advance. A
leader goes by the value that it has read, which may be outdated. So a change takes a new partition epoch, and the
controller refuses a leader's AlterPartition request until that leader has read the change.

While the ELR is off, the last member of the ISR stays a candidate when it is fenced. Apache Kafka leaves it in the ISR.
Here it is the only member of the ELR.

Source: KIP-966; the findings `raised-min-isr` and `disabled-elr`; `administration` has the same rules without logs.
Left out: the election of the last member of the ISR after an unclean restart while the ELR is off, which can lose
records (the ablation `last_replica_standing`); the refusal of writes below min.insync.replicas, which safety does not
need; and what `messages` leaves out.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import wraps

from logproof.specs.language import NONE, Array, Bool, Expect, HistoryVariables, Int, ablation, action, count, remove
from logproof.specs.replication.small import messages as protocol
from logproof.specs.replication.whole_replication import broker as broker_steps
from logproof.specs.replication.whole_replication import controller, properties, state
from logproof.specs.replication.whole_replication import leader as leader_steps
from logproof.specs.replication.whole_replication import reassignment as reassignment_steps
from logproof.specs.replication.whole_replication.proof import acknowledged_records, history_variables
from logproof.specs.replication.whole_replication.proof.history_variables import CHANGES
from logproof.specs.replication.whole_replication.state import OFFSET, REPLICA, REPLICAS, current

MIN_ISR = Int(1, REPLICAS)
"""Apache Kafka limits the setting by the number of replicas."""
ONE_LEADER = {"max_leader_epoch": 0, "max_lossy_restarts": 0, "max_clean_restarts": 0, "max_reassignments": 0}

MIN_ISR_CHANGE_KEEPS_PARTITION_EPOCH = ablation(
    "min_isr_change_keeps_partition_epoch",
    "A leader that has not read a new min.insync.replicas can still shrink its ISR (Apache Kafka 4.4).",
    Expect("leader_completeness", 8, ONE_LEADER),
)
ELR_KEPT_WHEN_DISABLED = ablation(
    "elr_kept_when_disabled",
    "An ELR that is switched off is not kept up to date, and is still used for elections (Apache Kafka 4.4).",
    Expect("leader_completeness", 8, ONE_LEADER),
)


class State(state.State):
    """The partition and the controller's settings."""

    min_isr = MIN_ISR
    is_elr_off = Bool()
    known_min_isr = Array(MIN_ISR, CHANGES)
    """The value that a broker has when it knows a partition epoch."""


def apply_settings(s: State, partition_epoch: int, isr: int, elr: int) -> None:
    """Complete the controller's new record, if there is one. The arguments describe the partition before the step."""
    if s.controller.partition_epoch == partition_epoch:
        return
    s.known_min_isr[s.controller.partition_epoch] = s.min_isr
    if not s.is_elr_off:
        s.controller.elr = 0 if count(current(s).isr) >= s.min_isr else (isr | elr) & ~current(s).isr
    elif ELR_KEPT_WHEN_DISABLED:
        s.controller.elr = s.controller.elr | elr & ~current(s).isr


def with_settings(step: Callable[..., bool]) -> Callable[..., bool]:
    """An action of the controller that computes the ELR from the current settings."""

    @wraps(step)
    def take_step(s: State, *parameters: int) -> bool:
        partition_epoch = s.controller.partition_epoch
        isr = current(s).isr
        elr = s.controller.elr
        if not step(s, *parameters):
            return False
        apply_settings(s, partition_epoch, isr, elr)
        return True

    return take_step


alter_partition = with_settings(controller.controller_alter_partition)
readd_replica = with_settings(reassignment_steps.controller_readd_replica)
restart_uncleanly = with_settings(broker_steps.broker_restart_uncleanly)


@action(leader=REPLICA)
def controller_alter_partition(s: State, leader: int) -> bool:
    """The response tells the leader its new ISR and partition epoch, but no setting."""
    known = s.known_min_isr[s.controller.partition_epoch]
    if not alter_partition(s, leader):
        return False
    s.known_min_isr[s.controller.partition_epoch] = known
    return True


@action(replica=REPLICA)
def controller_readd_replica(s: State, replica: int) -> bool:
    """A replica that a reassignment removes leaves the ELR, since it deletes its log. The ISR may have any size."""
    if not readd_replica(s, replica):
        return False
    s.controller.elr = remove(s.controller.elr, replica)
    return True


@action(replica=REPLICA, kept=OFFSET)
def broker_restart_uncleanly(s: State, replica: int, kept: int) -> bool:
    """A replica that may have lost records is not in the ELR, whatever the settings are."""
    if not restart_uncleanly(s, replica, kept):
        return False
    s.controller.elr = remove(s.controller.elr, replica)
    return True


@action(leader=REPLICA)
def leader_advance_high_watermark(s: State, leader: int) -> bool:
    """The high watermark advances only if the ISR has as many members as the leader believes it needs."""
    min_isr = s.known_min_isr[s.replicas[leader].partition_epoch]
    return count(state.view(s, leader).isr) >= min_isr and leader_steps.leader_advance_high_watermark(s, leader)


@action(min_isr=MIN_ISR)
@with_settings
def change_min_isr(s: State, min_isr: int) -> bool:
    """The operator sets another value, at any time. The ELR is emptied only if the ISR is large enough for it."""
    if min_isr == s.min_isr or not controller.can_change_partition(s, 0):
        return False
    if not (MIN_ISR_CHANGE_KEEPS_PARTITION_EPOCH and min_isr > s.min_isr):
        controller.change_partition(s, current(s).leader, current(s).leader_epoch, current(s).isr)
    s.min_isr = min_isr
    return True


@action()
def disable_elr(s: State) -> bool:
    """The operator switches the ELR off, which empties it."""
    if s.is_elr_off:
        return False
    s.is_elr_off = True
    if not ELR_KEPT_WHEN_DISABLED:
        s.controller.elr = 0
    return True


@action()
def enable_elr(s: State) -> bool:
    """The operator switches the ELR on. Replicas that have left the ISR before do not enter it."""
    if not s.is_elr_off:
        return False
    s.is_elr_off = False
    return True


REPLACED: dict[Callable[..., bool], Callable[..., bool]] = {
    controller.controller_elect_leader: with_settings(controller.controller_elect_leader),
    controller.controller_fence: with_settings(controller.controller_fence),
    controller.controller_unfence: with_settings(controller.controller_unfence),
    reassignment_steps.controller_readd_replica: controller_readd_replica,
    controller.controller_alter_partition: controller_alter_partition,
    broker_steps.broker_restart_uncleanly: broker_restart_uncleanly,
    leader_steps.leader_advance_high_watermark: leader_advance_high_watermark,
}

# ------------------------------------------------------------------------------------------------------------ the proof


class StateWithHistory(State):
    """The history variables are those of the proof for fixed settings."""

    epoch_logs = history_variables.State.epoch_logs
    elected = history_variables.State.elected
    without_elr = history_variables.State.without_elr
    blocker = history_variables.State.blocker
    written_in = history_variables.State.written_in
    written_at = history_variables.State.written_at
    acknowledged_in = history_variables.State.acknowledged_in


def leaders_learn_the_setting(s: State) -> bool:
    """A leader that knows the current partition epoch has the controller's min.insync.replicas."""
    return s.known_min_isr[s.controller.partition_epoch] == s.min_isr


def large_isrs_have_no_elr(s: StateWithHistory) -> bool:
    """If a record of the metadata log lets its leader acknowledge, the ELR was empty at that record."""
    return all(
        s.without_elr[change] or count(s.metadata[change].isr) < s.known_min_isr[change]
        for change in range(CHANGES)
        if s.metadata[change].leader != NONE
    )


def isr_and_elr_are_valid(s: State) -> bool:
    """ISR and ELR have no common member."""
    return current(s).isr & s.controller.elr == 0


FOR_FIXED_SETTINGS = (
    properties.isr_and_elr_are_valid,
    properties.no_acknowledged_record_lost,
    properties.replication_quorum_covers_election_quorum,
    acknowledged_records.large_isrs_have_no_elr,
)
"""The predicates that speak of one value of min.insync.replicas."""
SHARED_CONJUNCTS = (*acknowledged_records.OF_ANY_ELECTIONS, *acknowledged_records.OF_CLEAN_ELECTIONS)
CONJUNCTS: tuple[Callable[..., bool], ...] = (
    state.are_elections_clean,
    leaders_learn_the_setting,
    large_isrs_have_no_elr,
    isr_and_elr_are_valid,
    *(conjunct for conjunct in SHARED_CONJUNCTS if conjunct not in FOR_FIXED_SETTINGS),
)
CONSEQUENCES = (
    *acknowledged_records.LEMMAS_OF_ANY_ELECTIONS,
    *acknowledged_records.LEMMAS_OF_CLEAN_ELECTIONS,
    properties.leader_completeness,
    properties.isr_has_what_leaders_expose,
    properties.exposed_records_are_acknowledged,
    properties.logs_agree_below_high_watermark,
    properties.follower_prefix,
)
STEP_LEMMAS = (*acknowledged_records.STEP_LEMMAS, properties.acknowledged_records_are_final)
UPDATES: dict[Callable[..., bool], Callable[..., None]] = {
    **{REPLACED.get(step, step): update for step, update in history_variables.UPDATES.items()},
    change_min_isr: history_variables.note_elr,
}

SPEC = replace(
    protocol.SPEC,
    name="replication_settings",
    doc="ISR replication by messages while min.insync.replicas changes, and the ELR is switched off and on.",
    state=State,
    actions=(*(REPLACED.get(step, step) for step in protocol.SPEC.actions), change_min_isr, disable_elr, enable_elr),
    invariants=tuple(invariant for invariant in protocol.SPEC.invariants if invariant not in FOR_FIXED_SETTINGS),
    history_variables=HistoryVariables(StateWithHistory, UPDATES),
)
