"""Logs the steps of a consumer group. Its coordinator logs a decision when it learns that it is committed."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Sequence
from functools import partial

from logproof.model.client.fetcher import Records
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.group.coordinator.records import Kind, Record
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.protocol import Error, OffsetCommitRequest, OffsetFetchResponse, Request, RequestId, Response
from tests.systems.traces.contract_trace.clients import ClientSteps
from tests.systems.traces.contract_trace.steps import Steps


def member_name(member_id: int, instance: int | None) -> str:
    """A static member keeps its place under a new member id, so it goes by its instance id."""
    return f"member-{member_id}" if instance is None else f"instance-{instance}"


class GroupSteps(GroupObserver):
    """One group."""

    def __init__(self, steps: Steps, clients: ClientSteps, group: str) -> None:
        self._steps = steps
        self._clients = clients
        self._group = group
        self._log = partial(steps.log_group, group)
        self.requests: dict[RequestId, OffsetCommitRequest] = {}
        """The commits that have reached a coordinator, and are not logged yet."""
        self.committed = deque[tuple[int, int, Sequence[Record]]]()
        """The epoch, the end and the records of each committed batch that no coordinator has applied yet."""
        self._accepted: RequestId | None = None
        self._written: dict[tuple[int, int], RequestId] = {}
        """The commit in a batch of the coordinator's log, by the batch's epoch and end."""
        self._is_expiring = False
        self._expiries = set[tuple[int, int]]()
        self._without_position = set[tuple[int, int]]()
        """The pairs of a client and a partition that it has yet to begin reading."""
        self._to_former_coordinator = set[RequestId]()
        self._members: dict[int, str] = {}
        self._names: dict[int, str] = {}
        """The name under which each client has last taken partitions."""
        self._polled: dict[int, list[Records]] = {}
        consumers = [consumer for consumer in steps.run.system.consumers if consumer.group_id == group]
        self._reads_everything = all(consumer.auto_offset_reset == "earliest" for consumer in consumers)

    def names_of(self, partitions: PartitionSet) -> list[str]:
        return [self._name_of(partition) for partition in partitions_of(partitions)]

    def _name_of(self, partition: int) -> str:
        return str(self._steps.run.log_tracker.places[partition])

    # -- the coordinator

    def accept_commit(self, request_id: RequestId) -> None:
        self._accepted = request_id

    def expire(self, _before_ms: int, _partitions: Collection[int]) -> None:
        self._is_expiring = True

    def undo(self) -> None:
        self._accepted = None
        self._is_expiring = False

    def append(self, epoch: int, end_offset: int) -> None:
        if self._accepted is not None:
            self._written[epoch, end_offset] = self._accepted
        if self._is_expiring:
            self._expiries.add((epoch, end_offset))
        self.undo()

    def reach_former_coordinator(self, request_id: RequestId) -> None:
        self._to_former_coordinator.add(request_id)

    def remove_group(self) -> None:
        self._steps.ended.setdefault(self._group, "the group was removed")

    def log_response(self, request_id: RequestId, response: Response) -> None:
        self.log_changes()
        if response.error is not Error.NONE:
            return
        self._log_commit(request_id)
        if isinstance(response, OffsetFetchResponse) and request_id not in self._to_former_coordinator:
            for partition, offset, _ in response.offsets:
                self._log("fetch_offset", partition=self._name_of(partition), offset=offset)

    def _log_commit(self, request_id: RequestId) -> None:
        request = self.requests.pop(request_id, None)
        if request is not None:
            member = member_name(request.member_id, request.instance_id)
            for partition, offset, _ in request.offsets:
                name = self._name_of(partition)
                self._log("commit", member=member, generation=request.generation, partition=name, offset=offset)

    def log_changes(self) -> None:
        if not self.committed:
            return
        for broker in self._steps.run.cluster.brokers:
            coordinator = broker.groups.coordinator_of(self._group)
            while coordinator and self.committed and self.committed[0][1] <= coordinator.high_watermark:
                self._log_batch(*self.committed.popleft())

    def _log_batch(self, epoch: int, end_offset: int, records: Sequence[Record]) -> None:
        if (epoch, end_offset) in self._written:
            self._log_commit(self._written.pop((epoch, end_offset)))
        self._log_members(records)
        for (kind, item), value in records:
            if kind is Kind.OFFSET and value is None:
                has_expired = (epoch, end_offset) in self._expiries and item not in self._steps.run.log_tracker.deleted
                self._log("reset_offset", partition=self._name_of(item), offset=None, expired=has_expired)

    def _log_members(self, records: Sequence[Record]) -> None:
        before = set(self._members.values())
        assignments = []
        for (kind, item), value in records:
            if kind is Kind.CLASSIC_GROUP and value is not None:
                self._members = {member.member: member_name(member.member, member.instance) for member in value.members}
                assignments += [(member.member, value.generation, member.assignment) for member in value.members]
            elif kind is Kind.GENERATION and value is not None:
                self._log("begin_generation", generation=value)
            elif kind is Kind.MEMBER:
                self._members.pop(item, None)
                self._members |= {} if value is None else {item: member_name(item, value.instance)}
            elif kind is Kind.CURRENT and value is not None and value.epoch > 0:
                assignments.append((item, value.epoch, value.assigned))
        for name in sorted(before.difference(self._members.values())):
            self._log("expel", member=name)
        for member, generation, partitions in assignments:
            name = self._members.get(member, member_name(member, None))
            self._log("assign", member=name, generation=generation, partitions=self.names_of(partitions))

    # -- the members

    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        name = member_name(consumer.member_id, consumer.instance)
        self._names[consumer.client] = name
        owned = self.names_of(consumer.owned & ~consumer.revoking)
        self._log("take_assignment", member=name, generation=consumer.generation, partitions=owned)
        for partition in partitions_of(partitions):
            self._steps.log_partition(partition, "seek", consumer=consumer.client)
            self._without_position.add((consumer.client, partition))

    def receive(self, consumer: GroupMember, number: int, _request: Request, _response: Response | None) -> None:
        client = consumer.client
        for partition, position in consumer.positions.items():
            if (client, partition) in self._without_position and (client, number) not in self._to_former_coordinator:
                self._log(
                    "resume", member=self._names[client], partition=self._name_of(partition), offset=position.offset
                )
            self._without_position.discard((client, partition))

    def revoke(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        self._log("revoke", member=self._names[consumer.client], partitions=self.names_of(partitions))

    lose = revoke

    def stop(self, consumer: GroupMember) -> None:
        self._polled.pop(consumer.client, None)
        if consumer.owned:
            self._log("stop", member=self._names[consumer.client])

    def poll(self, consumer: GroupMember, records: list[Records]) -> None:
        """The application has processed the records of its last poll."""
        for partition, processed in self._polled.get(consumer.client, ()):
            log_tracker = self._steps.run.log_tracker
            if self._reads_everything and partition in log_tracker.exact and not log_tracker.removes_records(partition):
                for record in processed:
                    self._log("process", partition=self._name_of(partition), offset=record.offset)
        self._polled[consumer.client] = records
        for partition, read in records:
            self._clients.log_reads(consumer.client, partition, read)
