"""All that follows the reference cluster and its clients step by step, as one observer.

Compiled specs judge the journals of partitions, groups, producers and consumers. The rules of `services` judge each
response. `SpecJudge`s are added to a list, and whoever runs the cluster calls them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Sized

from logproof.checkers.refinement.clients.consumer_states import ConsumerStates
from logproof.checkers.refinement.clients.producer_states import ProducerStates
from logproof.checkers.refinement.cluster_states import PartitionStates
from logproof.checkers.refinement.groups.follower import PARTITIONS, GroupFollower
from logproof.checkers.refinement.services.logs import Complain, Logs
from logproof.checkers.refinement.services.rules import ServiceRules
from logproof.checkers.refinement.spec_judge import SpecJudge
from logproof.model.client.applications import Consumer, Sender
from logproof.model.cluster.observer import GroupObserver, Observer
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.deployment import Deployment, System
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import OFFSETS_TOPIC, GroupRequest, Request, RequestId, Response


class Followers(Observer):
    """Follows a deployment."""

    def __init__(
        self,
        system: System,
        events: Sized,
        judges: list[SpecJudge],
        complain: Complain,
        group_observers: Mapping[str, Sequence[GroupObserver]],
    ) -> None:
        """The deployment is about to be created. `group_observers` are told all that the spec of their group is."""
        self.events, self.judges, self.complain, self.logs = events, judges, complain, Logs()
        self.services, self.is_running = ServiceRules(self.logs, complain), False
        self.groups = {
            it.group_id: GroupFollower(it, events, group_observers.get(it.group_id, ()))
            for it in system.cluster.all_groups
        }
        self.shown: GroupFollower | None = None
        """The group without a journal whose request is being handled."""
        self.committed: dict[int, int] = {}
        """Up to where each partition of `__consumer_offsets` is committed."""

    def begin(self, system: Deployment) -> None:
        """The deployment has been created."""
        cluster = self.logs.cluster = system.cluster
        self.is_running = True
        self.services.topics.start()
        for partition in cluster.partitions.values():
            self.create_partition(partition)
        for client in system.clients.values():
            if isinstance(client, Sender) and client.producer.settings.enable_idempotence:
                self.judges.append(SpecJudge("producer", ProducerStates(client.producer, self.events)))
            elif isinstance(client, Consumer):
                client.fetcher.observer = positions = ConsumerStates(self.events)
                self.judges.append(SpecJudge("consumer", positions))
        for group in self.groups.values():
            group.begin(system)
            self.judges.append(SpecJudge("group", group.journal, 1))

    def observe_group(self, group_id: str) -> GroupObserver:
        """The spec of a group, and its other observers."""
        return self.groups[group_id].observers if group_id in self.groups else GroupObserver()

    # -- partitions

    def create_partition(self, partition: Partition) -> None:
        """Let another instance of the spec follow a new partition."""
        if not self.is_running:
            return
        journal = self.logs.journals[partition.id] = PartitionStates(partition, self.logs.cluster.metadata, self.events)
        self.judges.append(SpecJudge("cluster", journal))
        self.services.topics.create_partition(partition)
        for group in self.groups.values() if partition.id >= PARTITIONS else ():
            if partition.state.topic.name in group.settings.topics:
                group.end_journal("a group reads more partitions than a journal can have")

    def delete_partition(self, partition: Partition) -> None:
        """Groups may lose their log."""
        self.lose_records(partition)

    def elect_uncleanly(self, partition: Partition) -> None:
        """Groups may lose the end of their log."""
        self.lose_records(partition)

    def lose_records(self, partition: Partition) -> None:
        """A partition may have lost committed records."""
        for group in self.groups.values() if partition.state.topic.name == OFFSETS_TOPIC else ():
            group.end_journal("the log of a group was deleted, or had an unclean election")
            group.journal.undecided.clear()

    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """Tell the services."""
        self.services.append(partition, batch)

    def commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """Tell groups what counts of their own, when it is committed for the first time."""
        header = batch.header
        self.services.transactions.commit(partition, batch)
        if partition.state.topic.name == OFFSETS_TOPIC and header.next_offset > self.committed.get(partition.id, 0):
            self.committed[partition.id] = header.next_offset
            for name, group in self.groups.items():
                if partition is self.logs.cluster.offsets_partition(name):
                    group.journal.commit(header.leader_epoch, header.next_offset)

    def clean(self, replica: Replica, before: Sequence[EncodedBatch], now: int) -> None:
        """Tell the rules for records."""
        self.services.records.clean(replica, before, now)

    # -- requests

    def receive_request(self, broker: int, request_id: RequestId, request: Request, now: int) -> None:
        """Tell the services, and the spec of a group that has no journal any more."""
        self.services.receive_request(broker, request_id, request, now)
        if isinstance(request, GroupRequest) and (group := self.groups.get(request.group_id)) and group.journal_end:
            self.shown = group
            group.show(self.logs.cluster, broker, request)

    def finish_request(self, broker: int, request_id: RequestId) -> None:
        """The same."""
        del request_id
        self.services.finish_request()
        if (group := self.shown) is not None:
            self.shown = None
            group.show(self.logs.cluster, broker, None)
            for problem in group.coordinator_judge.wrong:
                self.complain("GRP-1", "coordinators_keep_to_the_spec", f"a step of a group coordinator: {problem}")

    def send_response(self, broker: int, request_id: RequestId, response: Response) -> None:
        """Tell the services."""
        self.services.send_response(broker, request_id, response)

    def hear_broker(self, controller: int, epoch: int, broker: int | None, now: int) -> None:
        """A controller is judged whenever it checks the sessions."""
        del epoch, now
        if broker is None:
            self.services.topics.check_controller(controller)
