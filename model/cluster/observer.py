"""What observers of a cluster are told: every change, right after it happened, in the order of the changes.

The cluster does not depend on observers. These ignore everything; others override what they want to know.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from logproof.model.group.observer import Observer as GroupObserver
from logproof.model.quorum.observer import Observer as QuorumObserver
from logproof.model.transactions.observer import Observer as TransactionObserver

if TYPE_CHECKING:
    from logproof.model.client.fetcher import Position
    from logproof.model.cluster.log import EncodedBatch
    from logproof.model.cluster.messages import FetchAnswer
    from logproof.model.cluster.partition import Partition
    from logproof.model.cluster.replica import Replica


class Observer:
    """The observer of the whole cluster, which also provides those of its parts."""

    def observe_quorum(self) -> QuorumObserver:
        """The observer of the controllers' quorum."""
        return QuorumObserver()

    def observe_group(self, group_id: str) -> GroupObserver:
        """The observer of a group. All its coordinators and members ask for it."""
        del group_id
        return GroupObserver()

    def observe_transactions(self) -> TransactionObserver:
        """The observer of all transaction coordinators, and of the applications that use them."""
        return TransactionObserver()

    def create_partition(self, partition: Partition) -> None:
        """A partition exists, and has no leader yet. Whoever wants to know its steps sets `partition.observer`."""

    def delete_partition(self, partition: Partition) -> None:
        """A partition is deleted. Brokers that have not read this go on with it."""

    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """A leader has appended a batch."""

    def commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """The high watermark of a leader has passed a batch, which that of an earlier leader may have passed, too."""

    def elect_uncleanly(self, partition: Partition) -> None:
        """A partition has a leader that may lack acknowledged records."""

    def clean(self, replica: Replica, before: Sequence[EncodedBatch], now: int) -> None:
        """Retention or compaction has gone over a log, which had these batches."""

    def reload_producers(self, replica: Replica) -> None:
        """A replica has restored what it knows of producers."""

    def hear_broker(self, controller: int, epoch: int, broker: int | None, now: int) -> None:
        """An active controller has got the heartbeat of a broker, or (None) is about to check the sessions."""

    def expire_session(self, controller: int, epoch: int, broker: int, now: int) -> None:
        """An active controller has found a broker silent for too long."""

    def truncate_position(self, position: Position) -> None:
        """A consumer has checked its position with a leader, and may have gone back."""


class PartitionObserver:
    """The observer of one partition. Each method is a step of `specs.kraft_replication`, and gets brokers' numbers."""

    def append(self, leader: int) -> None:
        """A leader has appended a batch with acks=all."""

    def append_with_acks_1(self, leader: int) -> None:
        """A leader has appended a batch whose producer does not wait for the ISR."""

    def advance_high_watermark(self, leader: int) -> None:
        """A leader's high watermark has passed one more batch."""

    def fetch(self, follower: int) -> None:
        """A follower has sent a fetch request."""

    def answer_fetch(self, leader: int, follower: int) -> None:
        """A leader has counted a fetch request, and has answered it or holds it back."""

    def answer_parked_fetch(self, leader: int, follower: int) -> None:
        """A leader has answered a fetch request that it had held back."""

    def take_response(self, follower: int, response: FetchAnswer) -> None:
        """A follower has adopted the response to its fetch."""

    def lose_fetch(self, follower: int) -> None:
        """A fetch request or its response is lost."""

    def read_metadata(self, number: int) -> None:
        """A broker has read records of the metadata log."""

    def shrink_isr(self, leader: int, follower: int) -> None:
        """A leader has requested an ISR without a follower."""

    def expand_isr(self, leader: int, follower: int) -> None:
        """A leader has requested an ISR with another follower."""

    def alter_partition(self, leader: int) -> None:
        """The controller has accepted or refused a leader's request."""

    def take_refusal(self, leader: int) -> None:
        """A leader has learnt that its request was refused."""

    def elect(self, leader: int) -> None:
        """The controller has elected a leader without a failure."""

    def elect_uncleanly(self, leader: int) -> None:
        """The controller has elected a leader that may lack acknowledged records."""

    def fence(self, number: int, successor: int | None) -> None:
        """The controller has fenced a broker. If that was the leader, it has elected the successor, if there is one."""

    def unfence(self, number: int) -> None:
        """The controller has unfenced a broker."""

    def restart(self, number: int) -> None:
        """A broker has restarted after a clean shutdown."""

    def restart_uncleanly(self, number: int) -> None:
        """A broker has restarted, and may have lost the end of its log."""

    def readd(self, number: int) -> None:
        """A follower was removed from the partition and added again, without data."""
