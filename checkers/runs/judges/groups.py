"""The judges of one consumer group: the spec of its protocol, for as long as that can follow, and its history."""

from __future__ import annotations

from collections.abc import Sized
from typing import Final

from logproof.checkers.refinement.groups.classic_oracle import GENERATIONS, INSTANCES, classic_oracle
from logproof.checkers.refinement.groups.classic_states import ClassicGroupStates
from logproof.checkers.refinement.groups.consumer_oracle import MEMBERS, consumer_oracle
from logproof.checkers.refinement.groups.consumer_states import ConsumerGroupStates
from logproof.checkers.refinement.groups.group_states import GroupStates
from logproof.checkers.refinement.groups.observer_list import ObserverList
from logproof.checkers.runs.judges.group_history import HistoryWriter
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.deployment import System
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import Request

PARTITIONS_MAX: Final = 16
"""So many partitions the specs of groups can have."""


def states_of(system: System, group: Settings, events: Sized) -> GroupStates | None:
    """What tells the spec of each step. None unless the group reads the first few partitions of the cluster."""
    first = system.cluster.topics[: len(group.topics)]
    count, members = (
        sum(topic.partitions for topic in first),
        [c for c in system.consumers if c.group_id == group.group_id],
    )
    has_room = 0 < count <= PARTITIONS_MAX and all((c.group_instance_id or 0) < INSTANCES for c in members)
    if not has_room or {topic.name for topic in first} != set(group.topics):
        return None
    if group.protocol is Protocol.CONSUMER:
        return ConsumerGroupStates(consumer_oracle(min(group.group_max_size, MEMBERS), count), events)
    return ClassicGroupStates(classic_oracle(count, is_cooperative=group.protocol is Protocol.COOPERATIVE), events)


class GroupJudges(GroupObserver):
    """Those who watch a group. This observer comes first, and dismisses the spec where that can't follow."""

    def __init__(self, settings: Settings, states: GroupStates | None, history: HistoryWriter) -> None:
        """Nothing has happened yet."""
        self.settings, self.states, self.history = settings, states, history
        self.audience = ObserverList(self, history) if states is None else ObserverList(self, states, history)

    def dismiss(self, reason: str) -> None:
        """Let the spec judge nothing more."""
        if self.states is not None and not self.states.stopped:
            self.states.stopped = reason
            self.audience.dismiss(self.states)

    def start(self, consumer: GroupMember) -> None:
        """A consumer may be about to use another member id."""
        is_old = self.states is not None and len(self.states.step_ends) > 2 * GENERATIONS
        if consumer.spare_ids[0] >= MEMBERS or is_old:
            self.dismiss("a group has had more members or generations than the spec")

    def join(self, consumer: GroupMember) -> None:
        """The same."""
        self.start(consumer)

    def ask_in_vain(self, _request: Request) -> None:
        """The specs have no such requests."""
        self.dismiss("a request about membership has arrived after it was given up")
