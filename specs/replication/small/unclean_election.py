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

from dataclasses import replace
from typing import cast

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import NONE, Ablation, Variant
from logproof.specs.language.redeclare import for_clauses
from logproof.specs.replication.small import messages
from logproof.specs.replication.whole_replication import (
    broker,
    conditional_properties,
    controller,
    properties,
    reassignment,
    state,
)
from logproof.specs.replication.whole_replication.state import State

leader_completeness = for_clauses("REP-9.rest", properties.leader_completeness)
no_acknowledged_record_lost = for_clauses("REP-9.rest", properties.no_acknowledged_record_lost)
acknowledged_records_are_final = for_clauses("REP-9.only", conditional_properties.acknowledged_records_are_final)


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
    messages.SPEC,
    name="unclean_election",
    doc="ISR replication with unclean leader elections: what they may lose, and what stays safe.",
    actions=(
        *(a for a in messages.SPEC.actions if a not in (reassignment.controller_readd_replica, broker.broker_restart)),
        controller.controller_elect_uncleanly,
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
    variants=tuple(keep(flag) for flag in messages.SPEC.ablations if flag.name != "outdated_leader_counts"),
)
LISTING = Listing()
