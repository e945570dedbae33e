"""How a member of a KIP-848 group gets from the partitions that it has to those that it should have.

It has to give up what goes to others first, and stays in its epoch meanwhile. Then it gets what is free, and advances
to the epoch of the target.

Source: CurrentAssignmentBuilder of Apache Kafka.
Left out: changed subscriptions.
"""

from dataclasses import dataclass, field

from logproof.model.declarations.interface import interface
from logproof.model.events import NEVER
from logproof.model.group.partitions import PartitionSet, partitions_of

__all__ = ["Member"]


@interface(for_tools="assigned epoch instance pending_revocation rebalance_timeout_ms since topics")
@dataclass(slots=True)
class Member:
    """A member as its coordinator knows it."""

    instance: int | None
    epoch: int = 0
    previous_epoch: int = 0
    assigned: PartitionSet = 0
    pending_revocation: PartitionSet = 0
    """The partitions that it has to give up before it gets others."""
    since: dict[int, int] = field(default_factory=dict)
    """For each of its partitions, the epoch in which it got that one: its assignment epoch (KIP-1251)."""
    session_end: int = NEVER
    revocation_end: int = NEVER
    """Until when it must have given up the partitions that go to others."""
    topics: tuple[str, ...] | None = None
    """The member's subscription. None stands for the topics of the group's settings."""
    rebalance_timeout_ms: int | None = None


def next_assignment(
    member: Member, target: PartitionSet, target_epoch: int, owned: PartitionSet, others: PartitionSet
) -> bool:
    """Move a member one step towards its target. Returns False if nothing changes.

    The member says what it owns. `others` has the partitions of all other members.
    """
    if member.pending_revocation & owned:
        return False
    if not member.pending_revocation and member.epoch == target_epoch and member.assigned == target:
        return False
    before = member.epoch, member.previous_epoch, member.assigned, member.pending_revocation
    kept = member.assigned & target
    member.previous_epoch = member.epoch
    member.pending_revocation = member.assigned & ~kept & owned
    member.assigned = kept
    if not member.pending_revocation:
        new = target & ~kept & ~others
        member.epoch = target_epoch
        member.assigned = kept | new
        member.since = {
            partition: member.since[partition] if (kept >> partition) & 1 else target_epoch
            for partition in partitions_of(member.assigned)
        }
    return before != (member.epoch, member.previous_epoch, member.assigned, member.pending_revocation)
