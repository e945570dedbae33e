"""An application with a member of a share group: it acquires records, processes them, and acknowledges them.

Source: KafkaShareConsumer and ShareConsumeRequestManager of Apache Kafka, with explicit acknowledgement; KIP-932.
Left out: heartbeats and assignments, since each member reads all partitions, one after the other.
"""

from functools import partial
from typing import Literal, NamedTuple

from logproof.model.client.applications import Applications
from logproof.model.client.fetcher import ConsumedRecord
from logproof.model.client.network_client import LONG_AGO, Exchange, NetworkClient, NetworkState
from logproof.model.events import NEVER
from logproof.model.log.records.batch import read_header, records
from logproof.model.protocol import (
    NO_LEADER,
    PartitionId,
    Response,
    ShareAcknowledgeRequest,
    ShareFetchRequest,
    ShareRequest,
    ShareResponse,
)
from logproof.model.share.settings import ShareSettings

__all__ = ["ShareConsumer", "Shared"]


class Shared(NamedTuple):
    """An entry in the report of what the members of share groups have done or learned about records."""

    what: Literal["acquired", "accepted", "confirmed"]
    request: ShareRequest
    response: ShareResponse
    records: tuple[ConsumedRecord, ...]
    reported_before: int
    """How many entries there were when the member sent the request."""


class ShareConsumerState(NetworkState, frozen=True):
    """What judges see of a member of a share group."""

    is_waiting: bool
    busy_end: int


class ShareConsumer(NetworkClient):
    """One member. It has at most one request about records under way."""

    def __init__(
        self, number: int, group_id: str, settings: ShareSettings, shared: Applications, reported: list[Shared]
    ) -> None:
        """All members of a system note what they see in `reported`."""
        self.group_id = group_id
        self.settings = settings
        self.reported = reported
        self.polls = number
        """Chooses the partition of the next fetch. Each member begins to count at its own number."""
        timeout_ms = 2 * settings.request_timeout_ms  # a leader may have to wait for a coordinator
        super().__init__(number, shared.brokers, shared.effects, timeout_ms, settings.metadata_max_age_ms)

    def state(self) -> ShareConsumerState:
        return ShareConsumerState(*self.network_state(), self.is_waiting, self.busy_end)

    def forget(self) -> None:
        """Begin as a new process, whose records stay locked for a while."""
        super().forget()
        self.acquired: Shared | None = None
        """The records that the application has, and has yet to acknowledge."""
        self.is_waiting = False
        """Whether a request about records is in flight."""
        self.gives_up = False
        """Whether the application has hung with its records, and so releases some of them."""
        self.busy_end = LONG_AGO

    def work(self, now: int) -> int:
        """Acknowledge the records that are processed, or fetch those of the next partition."""
        partitions = [partition for name in self.settings.topics for partition in self.metadata.topics.get(name, ())]
        if self.is_waiting or not partitions:
            return NEVER
        if now < self.busy_end:
            return self.busy_end
        if self.acquired is not None:
            self.acknowledge(self.acquired, now)
            return NEVER
        self.polls += 1
        partition: PartitionId = partitions[self.polls % len(partitions)]
        leader = self.metadata.leaders.get(partition)
        if leader is None or leader.broker == NO_LEADER:
            self.metadata.is_needed = True
            self.busy_end = now + self.settings.processing_ms
            return self.busy_end
        request = ShareFetchRequest(self.group_id, self.number, partition, self.settings.max_poll_records)
        self.send(leader.broker, request, accepted=(), now=now)
        return NEVER

    def acknowledge(self, acquired: Shared, now: int) -> None:
        """Accept all records, or only every second one if the application has given up."""
        accepted = acquired.records[1::2] if self.gives_up else acquired.records
        accepted_offsets = tuple(record.offset for record in accepted)
        acquired_offsets = [record.offset for record in acquired.records]
        released = tuple(offset for offset in acquired_offsets if offset not in accepted_offsets)
        gaps = tuple(offset for offset in acquired.response.acquired if offset not in acquired_offsets)
        partition = acquired.request.partition
        request = ShareAcknowledgeRequest(self.group_id, self.number, partition, accepted_offsets, released, gaps)
        self.acquired = None
        self.gives_up = False
        self.reported.append(acquired._replace(what="accepted", records=accepted))
        self.send(acquired.response.current_leader.broker, request, accepted, now)

    def send(self, broker: int, request: ShareRequest, accepted: tuple[ConsumedRecord, ...], now: int) -> None:
        """Send a request, and wait for it."""
        self.is_waiting = True
        done = partial(self.take_response, request, accepted, len(self.reported))
        self.send_request(Exchange(broker, request, done), now)

    def take_response(
        self,
        request: ShareRequest,
        accepted: tuple[ConsumedRecord, ...],
        reported_before: int,
        _id: int,
        response: Response | None,
        now: int,
    ) -> None:
        """Hand records to the application, or tell it that an acknowledgement counts. Nothing is asked twice."""
        self.is_waiting = False
        self.busy_end = max(self.busy_end, now + self.settings.processing_ms)
        if not isinstance(response, ShareResponse) or response.error:
            self.metadata.is_needed = True
        elif isinstance(request, ShareAcknowledgeRequest):
            self.reported.append(Shared("confirmed", request, response, accepted, reported_before))
        else:
            decoded = (
                record for data in response.batches if not read_header(data).is_control for record in records(data)
            )
            received = tuple(
                ConsumedRecord(record.offset, record.value, record.key)
                for record in decoded
                if record.offset in response.acquired
            )
            self.reported.append(Shared("acquired", request, response, received, reported_before))
            self.acquired = self.reported[-1] if response.acquired else None

    # -- events

    def keep_busy(self, duration_ms: int, now: int) -> bool:
        """Let the application hang. Afterwards it releases some of the records that it has."""
        self.busy_end = now + duration_ms
        self.gives_up = self.acquired is not None
        return self.run(now)

    def restart_client(self, now: int) -> bool:
        """Start as another process after a crash."""
        self.forget()
        return self.run(now)
