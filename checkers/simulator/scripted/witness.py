"""Notes what a test may ask for later: the responses of brokers, and the partitions that members give up."""

from __future__ import annotations

from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.checkers.simulator.scripted.views import Revocation
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.protocol import RequestId, Response


class Witness(Check):
    """It watches a run as the checks do, but judges nothing."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.responses: dict[RequestId, Response] = {}
        """Also those for which nobody waits any more."""
        self.revocations: list[Revocation] = []

    def send_response(self, _broker: int, request_id: RequestId, response: Response) -> None:
        self.responses[request_id] = response

    def observe_group(self, _group_id: str) -> GroupObserver:
        return GroupWitness(self)


class GroupWitness(GroupObserver):
    """Notes the revocations of a group."""

    def __init__(self, witness: Witness) -> None:
        self.witness = witness

    def revoke(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        names = self.witness.run.ledger.keys
        self.witness.revocations += (Revocation(consumer.client, names[one]) for one in partitions_of(partitions))

    def lose(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        self.revoke(consumer, partitions)
