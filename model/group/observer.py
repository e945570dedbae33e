"""What an observer of a group is told: every change, right after it happened, in the order of the changes.

The group does not depend on observers.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from logproof.model.client.fetcher import Records
    from logproof.model.client.group_member import GroupMember
    from logproof.model.group.coordinator.consumer_group import ConsumerGroup
    from logproof.model.group.coordinator.generations import Asked, Generations
    from logproof.model.group.partitions import PartitionSet
    from logproof.model.protocol import Error, Request, RequestId, Response


class Observer:
    """An observer that ignores everything. Others override what they want to know."""

    # -- the coordinator of a KIP-848 group

    def add_member(self, group: ConsumerGroup, member: int) -> None:
        """A member has joined, which began a new epoch."""

    def assign(self, group: ConsumerGroup) -> None:
        """The assignor has run."""

    def fence(self, group: ConsumerGroup, member: int) -> None:
        """A member has left, or its session or its rebalance has timed out, which began a new epoch."""

    def handle_heartbeat(self, group: ConsumerGroup, member: int, error: Error) -> None:
        """A heartbeat was carried out or refused."""

    def release_member(self, group: ConsumerGroup, member: int) -> None:
        """A static member has left for a while."""

    def return_member(self, group: ConsumerGroup, old: int, new: int) -> None:
        """A static member is back under another member id."""

    # -- the coordinator of a classic group. `asked` has the members whose requests are answered, with these requests

    def handle_join(self, group: Generations, member: int) -> None:
        """A member waits for the next generation."""

    def answer_join(self, group: Generations, member: int, asked: RequestId) -> None:
        """A member was told the present generation again."""

    def replace_member(self, group: Generations, old: int, new: int, asked: RequestId | None) -> None:
        """A static member has another member id. If a request is given, it gets the old assignment."""

    def complete_join(self, group: Generations, asked: Asked) -> None:
        """The next generation has begun."""

    def assign_partitions(self, group: Generations) -> None:
        """The leader has assigned the partitions."""

    def handle_sync(self, group: Generations, member: int, asked: Asked) -> None:
        """A member has asked for its assignment. It gets it if the leader has assigned the partitions."""

    def expel(self, group: Generations, member: int) -> None:
        """A member is gone. The others rebalance."""

    def fail_over(self, group: Generations) -> None:
        """A new coordinator has read the log."""

    # -- the log of the group

    def append(self, epoch: int, end_offset: int) -> None:
        """What the coordinator of an epoch has done last counts when its log is committed up to an offset."""

    def undo(self) -> None:
        """What the coordinator has done last has not happened, because its log has refused it."""

    def commit(self, leader_epoch: int, end_offset: int) -> None:
        """The next batch of the log is committed. A leader of this epoch has written it."""

    def accept_commit(self, request_id: RequestId) -> None:
        """The present coordinator has accepted a commit of offsets. It counts when it is in the log."""

    def expire(self, before_ms: int) -> None:
        """The coordinator has removed the offsets that were committed before a time."""

    def delete_offsets(self) -> None:
        """An operator has deleted offsets."""

    # -- applications and their consumers

    def start(self, consumer: GroupMember) -> None:
        """The process of a consumer has begun."""

    def poll(self, consumer: GroupMember, records: list[Records]) -> None:
        """An application has received records, and has processed those of its last poll."""

    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer owns more partitions."""

    def hand_over(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer is about to give up partitions, whose offsets it has tried to commit."""

    def revoke(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer owns some partitions no longer."""

    def lose(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer has heard that others may own its partitions."""

    def join(self, consumer: GroupMember) -> None:
        """A consumer of a classic group begins to join."""

    def take_generation(self, consumer: GroupMember) -> None:
        """A consumer of a classic group is in a new generation."""

    def lose_membership(self, consumer: GroupMember) -> None:
        """A consumer of a classic group has heard that it is not in the present generation."""

    def leave(self, consumer: GroupMember) -> None:
        """A consumer has left the group, or its process has ended."""

    def send(self, consumer: GroupMember, number: int, request: Request) -> None:
        """A consumer has sent a request."""

    def receive(self, consumer: GroupMember, number: int, request: Request, response: Response | None) -> None:
        """A consumer has dealt with a response, or has given up waiting for it."""

    def ask_former_coordinator(self, request_id: RequestId) -> None:
        """A request has reached a coordinator that has been replaced, and does not know it.

        It can't commit anything, but it answers whoever asks for offsets.
        """

    def ask_in_vain(self, request: Request) -> None:
        """A request that its consumer has given up is about to reach a coordinator. It is no commit."""

    def stop(self, consumer: GroupMember) -> None:
        """The process of a consumer has ended."""


class Audience(Observer):
    """Several observers, each of which is told only what it wants to know."""

    def __init__(self, *observers: Observer) -> None:
        """They are told in this order."""
        self._lists = list[list[Callable[..., None]]]()
        for name in vars(Observer):
            if not name.startswith("_"):
                usual = getattr(Observer, name)
                self._lists.append([getattr(o, name) for o in observers if getattr(type(o), name) is not usual])
                if self._lists[-1]:
                    setattr(self, name, partial(tell, self._lists[-1]))

    def dismiss(self, observer: Observer) -> None:
        """Tell an observer nothing more, not even what the ones before it are being told."""
        for listeners in self._lists:
            listeners[:] = [ignore if getattr(it, "__self__", None) is observer else it for it in listeners]


def ignore(*_news: Any) -> None:
    """Do nothing."""


def tell(listeners: list[Callable[..., None]], *news: Any) -> None:
    """Tell all listeners the same."""
    for listener in listeners:
        listener(*news)
