"""The partitions that a classic group may leave without an owner, because a static member has restarted.

When a cooperative group moves a partition, its old owner must join again after giving it up. So must a leader that
hears of new partitions. If that is a static member which restarts instead, the new process gets the old assignment
without a rebalance, and knows nothing of the partition. This is how Apache Kafka 4.4 works.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from logproof.model.client.classic_member import ClassicMember
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver, Observer
from logproof.model.group.assignors.by_sets import all_of
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.partitions import PartitionSet
from logproof.model.protocol import JoinGroupResponse, Request, Response

ORPHANED: Final = "a static member has restarted before it could join again, so nobody gets a partition"


class RejoinDuties(GroupObserver):
    """Notes which partitions get an owner only if a certain member of a group joins again."""

    def __init__(self) -> None:
        self.duties = defaultdict[tuple[int, int], PartitionSet](int)
        """For a generation and a member id, the partitions for which the member must join again if nobody has them."""
        self.stopped = set[int]()
        """The member ids whose processes have ended."""

    def receive(self, consumer: GroupMember, _number: int, _request: Request, response: Response | None) -> None:
        """A leader may have assigned the partitions that it knows, and held back those that members still own."""
        if not isinstance(response, JoinGroupResponse) or not isinstance(consumer, ClassicMember):
            return
        known = consumer.assigned_topics
        if response.members is None or known is None or known.generation != response.generation:
            return
        self.duties[response.generation, response.member_id] |= ~all_of(known.topics)
        if consumer.is_cooperative:
            for member in response.members:
                self.duties[response.generation, member.member] |= member.owned

    def stop(self, consumer: GroupMember) -> None:
        self.stopped.add(consumer.member_id)

    def forgotten_in(self, group: ClassicGroup) -> PartitionSet:
        """The duties of the members that have ended, and whose successors have come without a new generation."""
        forgotten = 0
        for member_id in self.stopped.difference(group.members):
            forgotten |= self.duties.get((group.generation, member_id), 0)
        return forgotten


class Orphans(Observer):
    """Has the `RejoinDuties` of each group."""

    def __init__(self) -> None:
        self.groups = defaultdict[str, RejoinDuties](RejoinDuties)

    def observe_group(self, group_id: str) -> GroupObserver:
        return self.groups[group_id]
