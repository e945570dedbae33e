"""Unclean leader elections: what they may lose, and what stays safe (unclean.leader.election.enable=true).

When no replica that has every acknowledged record can be elected, the controller elects any other one that is alive. It
becomes the only member of the ISR. The acknowledged records that it lacks are lost. This spec removes them from the
acknowledged ones at that moment, and then asks for everything that `specs.replication.whole_replication` guarantees:
nothing else is lost, and what is acknowledged from then on is as safe as ever.

One more thing is lost: a leader that has not heard of the election may go on and acknowledge records. It can do so only
while its own ISR allows it, and the new leader knows nothing of these records. So the acknowledgements of leaders from
before the last unclean election don't count.

Source: KIP-106, KIP-966; org.apache.kafka.controller.PartitionChangeBuilder and ReplicationControlManager.
Left out: the last known leader (see `administration`), the leader's recovery state, clean restarts, reassignments.
"""

from __future__ import annotations

from dataclasses import replace
from typing import cast

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import NONE, Ablation, Expect, Maybe, Variant, ablation, action, contains, insert
from logproof.specs.replication.small import messages as protocol
from logproof.specs.replication.whole_replication import controller, properties, state
from logproof.specs.replication.whole_replication.state import EPOCH, LOG_SIZE, REPLICA

ELR_KEPT_BY_UNCLEAN_ELECTION = ablation(
    "elr_kept_by_unclean_election",
    "An unclean election does not empty the ELR, although its members lack what the new leader acknowledges.",
    Expect("leader_completeness", 8, {}),
)


REPLACED = (
    protocol.leader_advance_high_watermark,
    controller.controller_readd_replica,
    controller.broker_restart,
)
"""The actions of the protocol that this spec replaces or leaves out."""
OUTDATED_LEADER_COUNTS = ablation(
    "outdated_leader_counts",
    "Records count as acknowledged if a leader does so that an unclean election has deposed: they may be lost.",
    Expect("leader_completeness", 8, {}),
)


class State(state.State):
    """The partition, and the leader epoch of the last unclean election."""

    unclean_epoch = Maybe(EPOCH)


@upholds("REP-9", leader_epoch="REP-7", partition_epoch="REP-5")
@action(leader=REPLICA)
def controller_elect_uncleanly(s: State, leader: int) -> bool:
    """The controller elects a replica that may lack acknowledged records, because no better one is alive.

    The periodic task of the controller does so, or an operator with kafka-leader-election.sh.
    """
    fenced = s.controller.fenced
    leader_epoch = state.current(s).leader_epoch + 1
    if state.current(s).leader != NONE or leader_epoch == 0 or contains(fenced, leader):
        return False
    if controller.candidates(state.current(s).isr, s.controller.elr, fenced) != 0:
        return False
    if not controller.can_change_partition(s, leader_epoch):
        return False
    elr = s.controller.elr
    controller.change_partition(s, leader, leader_epoch, insert(state.current(s).isr, leader))  # the ISR was empty
    s.controller.elr = elr if ELR_KEPT_BY_UNCLEAN_ELECTION else 0
    log = s.replicas[leader]
    for offset in range(LOG_SIZE):
        if offset < log.log_start_offset or not state.holds(log, offset, s.acknowledged[offset]):
            s.acknowledged[offset] = NONE
    s.unclean_epoch = leader_epoch
    return True


def is_outdated(s: State, leader: int) -> bool:
    """Whether a leader is from before the last unclean election."""
    return state.view(s, leader).leader_epoch < s.unclean_epoch


@upholds_as(protocol.leader_advance_high_watermark)
@action(leader=REPLICA)
def leader_advance_high_watermark(s: State, leader: int) -> bool:
    """As in the protocol. What a leader acknowledges after an unclean election has deposed it does not count."""
    offset = s.replicas[leader].high_watermark
    if offset >= LOG_SIZE:
        return False
    acknowledged = s.acknowledged[offset]
    if not protocol.leader_advance_high_watermark(s, leader):
        return False
    if is_outdated(s, leader) and not OUTDATED_LEADER_COUNTS:
        s.acknowledged[offset] = acknowledged
    return True


def leader_completeness(s: State) -> bool:
    """REP-9.rest: every replica that can be elected cleanly has every acknowledged record that was not lost."""
    return properties.leader_completeness(s)


def no_acknowledged_record_lost(s: State) -> bool:
    """REP-9.rest: an unclean election loses no record that the new leader has."""
    return properties.no_acknowledged_record_lost(s)


def acknowledged_records_are_final(before: State, after: State) -> bool:
    """REP-9.only: only an unclean election removes an acknowledged record, and never replaces it by another one."""
    return all(
        before.acknowledged[offset] == NONE
        or after.acknowledged[offset] == before.acknowledged[offset]
        or (after.acknowledged[offset] == NONE and after.unclean_epoch != before.unclean_epoch)
        for offset in range(LOG_SIZE)
    )


def acknowledged_record_is_lost(s: State) -> bool:
    """An unclean election has lost an acknowledged record: the high watermark of some replica is above it."""
    return (
        s.unclean_epoch != NONE
        and s.acknowledged[0] == NONE
        and any(s.replicas[r].high_watermark > 0 for r in range(state.REPLICAS))
    )


def keep(flag: Ablation) -> Variant:
    """An ablation of the protocol, which need not break anything here."""
    return Variant(flag.name, flag.doc, (cast("bool", flag),))


SPEC = replace(
    protocol.SPEC,
    name="unclean_election",
    doc="ISR replication with unclean leader elections: what they may lose, and what stays safe.",
    state=State,
    actions=(
        *(a for a in protocol.SPEC.actions if a not in REPLACED),
        controller_elect_uncleanly,
        leader_advance_high_watermark,
    ),
    invariants=(
        leader_completeness,
        no_acknowledged_record_lost,
        properties.log_matching,
        properties.epochs_never_decrease,
        properties.follower_prefix,
        properties.replication_quorum_covers_election_quorum,
        properties.isr_and_elr_are_valid,
        properties.isr_is_unfenced,
        properties.leader_is_in_isr,
        properties.one_leader_per_epoch,
    ),
    step_properties=(properties.high_watermark_never_regresses, acknowledged_records_are_final),
    reachable=(acknowledged_record_is_lost,),
    refines=(),
    variants=tuple(keep(flag) for flag in protocol.SPEC.ablations),
    vacuous_if_zero=tuple(
        (what, bound)
        for what, bound in protocol.SPEC.vacuous_if_zero
        if what not in (*REPLACED, *protocol.SPEC.reachable)
    ),
)
