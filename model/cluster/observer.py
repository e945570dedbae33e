"""The observer of a cluster sees every change, right after it happened, in the order of the changes.

The cluster does not depend on observers. These ignore everything; others override what they want to know.
"""

from logproof.model.client.fetcher import Position, PositionObserver
from logproof.model.client.group_member import MemberObserver
from logproof.model.client.processor import ProcessorObserver
from logproof.model.client.producer_batch import Delivery
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.partition import LogObserver, Partition
from logproof.model.group.coordinator.coordinator import GroupCoordinatorObserver
from logproof.model.protocol import Request, RequestId, Response
from logproof.model.quorum.observer import Observer as QuorumObserver
from logproof.model.share.share_partition import ShareObserver
from logproof.model.transactions.observer import TransactionCoordinatorObserver

__all__ = ["GroupObserver", "Observer", "TransactionObserver"]


class GroupObserver(GroupCoordinatorObserver, MemberObserver):
    """The observer of a group: of all its coordinators and members."""


class TransactionObserver(TransactionCoordinatorObserver, ProcessorObserver):
    """The observer of all transaction coordinators, and of the applications that use them."""


class Observer(LogObserver):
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

    def observe_share(self, group_id: str, partition: int) -> ShareObserver:
        """The observer of a share group in a partition. All its leaders ask for it."""
        del group_id, partition
        return ShareObserver()

    def observe_positions(self, client: int) -> PositionObserver:
        """The observer of a consumer's positions. Each process of the consumer asks for it."""
        del client
        return PositionObserver()

    def create_partition(self, partition: Partition) -> None:
        """A partition exists, and has no leader yet. Whoever wants to know its steps sets `partition.observer`."""

    def delete_partition(self, partition: Partition) -> None:
        """A partition is deleted. Brokers that have not read this go on with it."""

    def elect_uncleanly(self, partition: Partition) -> None:
        """A partition has a leader that may lack acknowledged records."""

    def receive_request(self, broker: int, request_id: RequestId, request: Request, now: int) -> None:
        """A broker is about to handle a request."""

    def finish_request(self, broker: int, request_id: RequestId) -> None:
        """A broker has handled a request. The response may come later."""

    def send_response(self, broker: int, request_id: RequestId, response: Response) -> None:
        """A response leaves a broker."""

    def hear_broker(self, controller: int, epoch: int, broker: int | None, now: int) -> None:
        """An active controller has got the heartbeat of a broker, or (None) is about to check the sessions."""

    def expire_session(self, controller: int, epoch: int, broker: int, now: int) -> None:
        """An active controller has found a broker silent for too long."""

    def learn_outcome(self, client: int, settings: ProducerSettings, delivery: Delivery) -> None:
        """An application has learnt from its producer what has become of some records."""

    def truncate_position(self, position: Position) -> None:
        """A consumer has checked its position with a leader, and may have gone back."""
