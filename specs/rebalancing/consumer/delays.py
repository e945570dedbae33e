"""Groups of KIP-848 whose coordinator may move a member towards its target in several steps, or not yet at all.

The reference does all that it can at each heartbeat. Another coordinator may hand out one partition at a time, revoke
in batches, or wait for a partition that the member has not named. This spec adds these choices to `consumer_group`, and
shows that they are safe. It judges the heartbeats of Apache Kafka's coordinator.

Source: KIP-848, which does not say at which heartbeat a member gets a partition.
Left out: time, and so liveness. The runs of Kafka's coordinator bound each delay by a session timeout.
"""

from __future__ import annotations

from dataclasses import replace

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import Bool, Expect, ablation, action, contains, is_subset
from logproof.specs.rebalancing.consumer import ablations, coordinator, epochs, properties, protocol, state
from logproof.specs.rebalancing.consumer.state import MEMBER, OWNED, PARTITIONS, State

OWNED_PARTITION_RELEASED = ablation(
    "owned_partition_released",
    "A coordinator that moves a member in steps frees a partition that the member's heartbeat still names.",
    Expect("one_owner", 16, ablations.WITHOUT_COMMITS),
)


@upholds("GRP-1.owner", "GRP-2.moved")
@action(member=MEMBER, assigned=OWNED, revoking=OWNED, advances=Bool())
def coordinator_move_in_part(s: State, member: int, assigned: int, revoking: int, advances: bool) -> bool:
    """A heartbeat arrives, and the member gets any assignment between its present one and its target."""
    if not is_accepted(s, member) or not may_revoke(s, member, assigned, revoking):
        return False
    m = s.members[member]
    new = assigned & ~m.assigned
    free = coordinator.free_partitions(s, member) & ~(m.pending_revocation & s.heartbeats[member].owned)
    if not is_subset(new, coordinator.wanted_of(s, member, free)):
        return False
    needs_epoch = new != 0 or m.epoch == 0
    if (advances and revoking != 0) or (needs_epoch and not advances):
        return False
    m.previous_epoch = m.epoch
    m.assigned = assigned
    m.pending_revocation = revoking
    if advances:
        m.epoch = s.epoch
        for p in range(PARTITIONS):
            coordinator.note_epoch(s, member, p, contains(new, p))
    respond(s, member)
    return True


@upholds("GRP-1.fenced")
@action(member=MEMBER)
def coordinator_put_off(s: State, member: int) -> bool:
    """A heartbeat arrives, and the member stays as it is. A member that joins needs an epoch to commit in."""
    if not is_accepted(s, member) or s.members[member].epoch == 0:
        return False
    respond(s, member)
    return True


def is_accepted(s: State, member: int) -> bool:
    request = s.heartbeats[member]
    if not request.is_sent or not contains(s.joined, member) or s.unassigned != 0:
        return False
    return not coordinator.is_fenced(s, member, request.epoch, request.owned)


def may_revoke(s: State, member: int, assigned: int, revoking: int) -> bool:
    """A member keeps what the target gives it. Any other partition is free only when its heartbeat does not name it."""
    m = s.members[member]
    lost = (m.assigned | m.pending_revocation) & ~assigned
    if not is_subset(coordinator.wanted_of(s, member, m.assigned), assigned) or not is_subset(revoking, lost):
        return False
    return is_subset(lost & s.heartbeats[member].owned, revoking) or OWNED_PARTITION_RELEASED


def respond(s: State, member: int) -> None:
    response = s.responses[member]
    response.kind = state.ASSIGNED
    response.epoch = s.members[member].epoch
    response.assigned = s.members[member].assigned
    request = s.heartbeats[member]
    request.is_sent = False
    request.epoch = 0
    request.owned = 0
    epochs.renumber(s, member)


SPEC = replace(
    protocol.SPEC,
    name="delayed_assignment",
    doc="Groups of KIP-848 whose coordinator hands partitions out and revokes them in any steps.",
    actions=(*protocol.SPEC.actions, coordinator_move_in_part, coordinator_put_off),
    step_properties=tuple(
        rule for rule in protocol.SPEC.step_properties if rule is not properties.members_wait_only_for_others
    ),
    liveness=(),
)
