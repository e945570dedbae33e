"""The replication of one partition: what its replicas send each other and the controller, and what follows from it.

Messages are lost, delayed or reordered by the choice of events. As in Kafka, a replica has at most one pending request
of each kind. The methods that take `now` last are those of the `PartitionEvent`s.

Source: the path of a request through kafka.server.ReplicaFetcherThread, KafkaApis and AlterPartitionManager; the
scheduled tasks of ReplicaManager.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Final

from msgspec import Struct, structs

from logproof.model.cluster import events
from logproof.model.cluster.messages import (
    AlterPartitionRequest,
    AnyFetchResponse,
    FetchRequest,
    FetchResponse,
    ParkedFetch,
)
from logproof.model.cluster.partition_observer import PartitionObserver
from logproof.model.cluster.replica import Replica, ReplicaObserver
from logproof.model.cluster.settings import Settings
from logproof.model.declarations.interface import interface
from logproof.model.events import NEVER, Effect, Handlers, Message, Timer
from logproof.model.log.records.batch import Batch, encode, set_append_time
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.records.record import Record
from logproof.model.log.validation import RecordCheck
from logproof.model.metadata import PartitionState
from logproof.model.protocol import ACKS_ALL, NO_EPOCH, Error, PartitionId, Topic

__all__ = ["ALL", "FETCH_BATCHES_MAX", "Partition", "batch_of"]

ALL: Final = 1 << 60
"""A count or a time that stands for no limit."""
FETCH_BATCHES_MAX: Final = 20
"""How many batches of one partition fit the response to a simulated consumer, so that it needs many fetches."""


class LogObserver(ReplicaObserver):
    """Observes what happens to the logs of all partitions. The base class does nothing."""

    def empty_replica(self, replica: Replica) -> None:
        """A replica has been moved away from its broker, which has deleted its log."""

    def restart_with_shorter_log(self, partition: Partition, end_offset: int) -> None:
        """A broker has restarted with a shorter log than before, which ended at an offset."""

    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """A leader has appended a batch."""

    def commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """The high watermark of a leader has passed a batch, which that of an earlier leader may have passed, too."""

    def count_fetch(self, leader: Replica, request: FetchRequest, now: int) -> None:
        """A leader has learnt from a fetch how much of its log a follower has."""

    def check_isr(self, leader: Replica, now: int) -> None:
        """A leader without a pending request has looked for followers that lag."""


@interface(for_tools="check_records fetch_batches_max")
class ClusterContext:
    """What all partitions and brokers of a cluster share."""

    def __init__(self, settings: Settings, observer: LogObserver, effects: list[Effect]) -> None:
        self.settings = settings
        self.observer = observer
        self.effects = effects
        self.partitions: dict[PartitionId, Partition] = {}
        """The partitions that exist, or of which a broker still has a replica."""
        self.names: dict[PartitionId, tuple[str, int]] = {}
        """The topic and the index of each partition that there has been. Kafka's log has them with each offset."""
        self.controllers: list[int] = []
        """For each broker, the controller to which it sends its requests."""
        self.failed_brokers: list[int] = []
        """The brokers whose storage has failed in the current event."""
        self.values = 0
        """How many records were written by `Partition.produce`, which is the value of the next one."""
        self.fetch_batches_max = FETCH_BATCHES_MAX
        self.check_records: RecordCheck | None = None
        """If set, this checks the records of each producer's batch; see `check_producer_batch`."""

    def partitions_of(self, broker: int) -> list[Partition]:
        """The existing partitions that a broker is or was assigned to."""
        return [
            partition
            for partition in self.partitions.values()
            if broker in partition.replicas and not partition.is_deleted
        ]


@lru_cache(maxsize=1 << 12)
def batch_of(value: int) -> EncodedBatch:
    """A batch with one record."""
    return EncodedBatch.of(encode(Batch(0, [Record(0, 0, b"", b"%d" % value)])))


def stamped(batch: EncodedBatch, topic: Topic, now: int) -> EncodedBatch:
    """A batch with the timestamps that it gets in a topic."""
    return EncodedBatch.of(set_append_time(batch.data, now)) if topic.has_log_append_time else batch


class ReplicationState(Struct, frozen=True):
    """What judges see of a partition, besides its replicas and the messages between them."""

    newest: PartitionState
    is_deleted: bool
    committed_offset: int
    committed_epoch: int


@interface(
    parts="id settings observer replicas",
    queries="leader_in in_epoch history fetch_of request_of pending_request registration_of",
    operations="produce append delete_records take_refusal",
    setup="join_steps",
    for_tools="fetches is_deleted newest states",
)
class Partition:
    """The replicas of a partition, and what is under way between them."""

    def __init__(self, number: PartitionId, state: PartitionState, context: ClusterContext) -> None:
        """Create empty replicas. A broker has its own only when it has read of the partition."""
        self.id = number
        self.context = context
        self.settings = context.settings
        self.effects = context.effects
        self.observer = PartitionObserver()
        self.states = [state]
        """The committed states of the partition. The position of each is its partition epoch."""
        self.is_deleted = False
        self.replicas = {
            broker: Replica(number, broker, state, self.settings, context.observer) for broker in sorted(state.replicas)
        }
        """A replica that is moved away stays here. It is empty, and does nothing but learn of later states."""
        self.fetches: dict[int, FetchRequest | ParkedFetch | AnyFetchResponse | None] = dict.fromkeys(self.replicas)
        """For each follower, its pending fetch request, or the response to it."""
        self.requests: dict[int, tuple[AlterPartitionRequest, Error | None] | None] = dict.fromkeys(self.replicas)
        """For each leader, its last request to change the ISR, with the controller's response."""
        self.first_copies: dict[int, AlterPartitionRequest] = {}
        """With `refused_request_arrives_again`: for each leader, the last request that it has repeated."""
        self.attempts = dict.fromkeys(self.replicas, 0)
        """How often each leader's requests have reached a controller."""
        self.registrations: dict[int, bool] = {}
        """For each broker that has restarted and waits for its registration, whether it may have lost records."""
        self.parked_timers = set[int]()
        """The brokers at which a timer for `CheckParked` runs."""
        self.isr_timers = set[int]()
        """The brokers at which a timer for `CheckIsr` runs."""
        self.committed_offset = 0
        """The highest high watermark so far. No broker knows it; it is for observers."""
        self.committed_epoch = NO_EPOCH
        """The leader epoch of the batch before `committed_offset`."""

    def state(self) -> ReplicationState:
        return ReplicationState(
            newest=self.states[-1],
            is_deleted=self.is_deleted,
            committed_offset=self.committed_offset,
            committed_epoch=self.committed_epoch,
        )

    def in_epoch(self, partition_epoch: int) -> PartitionState:
        return self.states[partition_epoch]

    def history(self) -> tuple[PartitionState, ...]:
        """All committed states, from the first on."""
        return tuple(self.states)

    def fetch_of(self, follower: int) -> FetchRequest | ParkedFetch | AnyFetchResponse | None:
        return self.fetches.get(follower)

    def request_of(self, leader: int) -> tuple[AlterPartitionRequest, Error | None] | None:
        return self.requests.get(leader)

    def registration_of(self, broker: int) -> bool | None:
        """If a broker waits for its registration: whether it may have lost records."""
        return self.registrations.get(broker)

    @property
    def newest(self) -> PartitionState:
        """The newest committed state."""
        return self.states[-1]

    # -- records

    def produce(self, leader: int, acks: int = ACKS_ALL, now: int = 0) -> bool:
        """Write a record to a broker that believes that it is the leader. Nobody waits for a response."""
        replica = self.replicas[leader]
        if not replica.leads or (acks == ACKS_ALL and not replica.accepts_acks_all()):
            return False
        value = self.context.values
        self.context.values += 1
        self.append(replica, stamped(batch_of(value), replica.known.topic, now), acks)
        return True

    def append(self, leader: Replica, batch: EncodedBatch, acks: int) -> None:
        """Let a leader append a batch that it has accepted."""
        batch = batch.at(leader.log.end_offset, leader.known.leader_epoch)
        leader.log.append(batch)
        self.context.observer.append(self, batch)
        if acks == ACKS_ALL:
            self.observer.append(leader.number)
        else:
            self.observer.append_with_acks_1(leader.number)
        if not self.settings.one_step_per_event:
            self.advance_high_watermark(leader.number)
            self.complete_parked(leader.number)

    def join_steps(self) -> None:
        """From now on, let each event take all the steps that follow from it."""
        self.settings = replace(self.settings, one_step_per_event=False)

    def follow_up(self, leader: Replica) -> None:
        """Let a leader raise its high watermark after a change, unless that is an event of its own."""
        if leader.high_watermark < leader.log.end_offset and not self.settings.one_step_per_event:
            self.advance_high_watermark(leader.number)

    def advance_high_watermark(self, leader: int, count: int = ALL, _now: int = 0) -> bool:
        """Raise a leader's high watermark by up to `count` batches, which acknowledges them."""
        replica = self.replicas[leader]
        if not replica.leads or replica.log.failure is not None:
            return False
        limit = replica.next_high_watermark()
        if limit == replica.high_watermark:
            return False
        for batch in replica.log.read(replica.high_watermark, count, limit):
            end = batch.header.next_offset
            replica.high_watermark = end
            if end > self.committed_offset:
                self.committed_offset = end
                self.committed_epoch = batch.header.leader_epoch
            self.observer.advance_high_watermark(leader)
            self.context.observer.commit(self, batch)
        if replica.watchers:
            replica.wake()
        return True

    def clean(self, number: int, now: int) -> bool:
        """Let a replica apply retention and compaction. It knows at once how far the others have cleaned."""
        assigned = (
            replica
            for broker, replica in self.replicas.items()
            if broker in self.newest.replicas or broker in replica.known.replicas
        )
        has_cleaned = self.replicas[number].clean(now, min(replica.log.cleaned_offset for replica in assigned))
        if has_cleaned:
            self.observer.remove_records(number)
        return has_cleaned

    def delete_records(self, leader: int, offset: int) -> None:
        """Let a leader's log start at an offset up to its high watermark, and tell the followers that wait."""
        self.replicas[leader].delete_before(offset)
        self.observer.remove_records(leader)
        self.complete_parked(leader)

    # -- fetches

    def fetch(self, follower: int, _now: int = 0) -> bool:
        """Let a follower send a fetch request, unless one is pending."""
        replica = self.replicas[follower]
        leader = replica.known.leader
        if not replica.follows or leader is None or self.fetches[follower] is not None:
            return False
        self.fetches[follower] = replica.fetch()
        self.observer.fetch(follower)
        arrival = events.ServeFetch(self.id, follower)
        loss = events.LoseFetch(self.id, follower)
        self.effects.append(Message(follower, leader, arrival, loss))
        return True

    def serve_fetch(self, follower: int, now: int = 0) -> bool:
        """Deliver a fetch request to the leader. If the leader refuses it, the follower tries again later."""
        request = self.fetches[follower]
        if not isinstance(request, FetchRequest):
            return False
        leader = self.leader_in(request.leader_epoch)
        if leader is None or follower not in leader.known.replicas:
            return self.lose_fetch(follower)
        old_start_offset = leader.followers[follower].log_start_offset
        response = leader.handle_fetch(request, now)
        self.fetches[follower] = response
        self.observer.serve_fetch(leader.number, follower)
        if isinstance(response, FetchResponse | ParkedFetch):
            self.context.observer.count_fetch(leader, request, now)
        if not isinstance(response, ParkedFetch):
            self.send_response(leader.number, follower)
        elif leader.number not in self.parked_timers:
            self.parked_timers.add(leader.number)
            check = events.CheckParked(self.id, leader.number)
            self.effects.append(Timer(leader.number, response.deadline_ms - now, check))
        if follower not in leader.known.isr and not self.settings.one_step_per_event:
            self.expand_isr(leader.number, follower)
        self.follow_up(leader)
        if request.log_start_offset > old_start_offset:
            leader.wake()  # a DeleteRecords may wait for this follower
        return True

    def send_response(self, leader: int, follower: int) -> None:
        """Send the response to a fetch."""
        arrival = events.TakeResponse(self.id, follower)
        loss = events.LoseFetch(self.id, follower)
        self.effects.append(Message(leader, follower, arrival, loss))

    def complete_parked(self, leader: int, now: int = ALL) -> int:
        """Let a leader respond to the fetches that it holds back until `now`. Returns the next deadline."""
        next_ms = NEVER
        for follower, parked in self.fetches.items():
            if isinstance(parked, ParkedFetch) and parked.leader == leader:
                if parked.deadline_ms <= now:
                    self.complete_parked_fetch(follower)
                else:
                    next_ms = min(next_ms, parked.deadline_ms)
        return next_ms

    def complete_parked_fetch(self, follower: int, _now: int = 0) -> bool:
        """Let the leader respond to a fetch that it has held back. It refuses the fetch if it no longer leads."""
        parked = self.fetches[follower]
        if not isinstance(parked, ParkedFetch):
            return False
        leader = self.replicas[parked.leader]
        request = parked.request
        if not leader.leads or leader.known.leader_epoch != request.leader_epoch:
            return self.lose_fetch(follower)
        self.fetches[follower] = leader.respond(request)
        self.observer.complete_parked_fetch(leader.number, follower)
        self.send_response(leader.number, follower)
        return True

    def check_parked(self, leader: int, now: int = 0) -> bool:
        """Let a leader respond to the fetches that have waited for long."""
        next_ms = self.complete_parked(leader, now)
        if next_ms == NEVER:
            self.parked_timers.discard(leader)
        else:
            self.effects.append(Timer(leader, next_ms - now, events.CheckParked(self.id, leader)))
        return True

    def leader_in(self, leader_epoch: int) -> Replica | None:
        """The replica that believes that it leads in an epoch."""
        for replica in self.replicas.values():
            if replica.leads and replica.known.leader_epoch == leader_epoch:
                return replica
        if self.settings.switches.unfenced_fetch:
            return next((replica for replica in self.replicas.values() if replica.leads), None)
        return None

    def take_response(self, follower: int, _now: int = 0) -> bool:
        """Deliver the response to a fetch. An outdated response is lost."""
        response = self.fetches[follower]
        replica = self.replicas[follower]
        if not isinstance(response, AnyFetchResponse):
            return False
        if not replica.take_response(response):
            return self.lose_fetch(follower)
        self.fetches[follower] = None
        self.observer.take_response(follower, response)
        is_empty = isinstance(response, FetchResponse) and not response.batches
        waits = is_empty and self.settings.replica_fetch_wait_max_ms is None
        delay_ms = self.settings.replica_fetch_backoff_ms if waits else 0
        self.effects.append(Timer(follower, delay_ms, events.Fetch(self.id, follower)))
        if replica.watchers:
            replica.wake()
        return True

    def lose_fetch(self, follower: int, _now: int = 0) -> bool:
        """Lose a fetch request or its response, because the connection breaks."""
        if self.fetches[follower] is None:
            return False
        self.fetches[follower] = None
        self.observer.lose_fetch(follower)
        if self.replicas[follower].follows:
            again = events.Fetch(self.id, follower)
            self.effects.append(Timer(follower, self.settings.replica_fetch_backoff_ms, again))
        return True

    def end_parked_fetches(self, number: int) -> None:
        """End the fetches that wait at a former leader, and the one that a broker has sent to a former leader."""
        for follower, parked in self.fetches.items():
            if isinstance(parked, ParkedFetch) and number in (follower, parked.leader):
                self.lose_fetch(follower)

    # -- metadata

    def reassign(self, state: PartitionState, broker_epochs: Sequence[int]) -> None:
        """A state with other replicas, or with another min.insync.replicas, is committed."""
        for number in state.replicas:
            if number in self.replicas:
                continue
            replica = Replica(self.id, number, self.newest, self.settings, self.context.observer)
            replica.broker_epoch = broker_epochs[number]
            self.replicas[number] = replica
            self.fetches[number] = None
            self.requests[number] = None
            self.attempts[number] = 0
            self.observer.add_replica(number)
        self.states.append(state)
        self.observer.reassign()

    def empty(self, number: int) -> None:
        """Empty a replica that has learnt that it is moved away."""
        self.lose_fetch(number)
        self.replicas[number].start_at(0)
        self.observer.delete_replica(number)
        self.context.observer.empty_replica(self.replicas[number])

    def read_metadata(self, number: int, state: PartitionState, now: int) -> None:
        """Let a replica learn of a state of the partition, unless it knows it already."""
        replica = self.replicas[number]
        if state.partition_epoch == replica.known.partition_epoch:
            replica.known = state  # its topic may have another configuration
            if replica.is_ahead_of_metadata:
                replica.is_ahead_of_metadata = False  # its next request may be under way, and stays valid
                replica.has_forgotten_request = self.settings.scenario_switches.known_metadata_ends_request
                self.observer.read_known_metadata(number)
        if state.partition_epoch <= replica.known.partition_epoch:
            return
        leader_epoch = replica.known.leader_epoch
        replica.read_metadata(state, now)
        self.drop_response(number)
        self.observer.read_metadata(number)
        if state.leader_epoch != leader_epoch and not self.settings.one_step_per_event:
            self.end_parked_fetches(number)
        if replica.follows and self.fetches[number] is None:
            self.effects.append(Timer(number, 0, events.Fetch(self.id, number)))
        if replica.leads and number not in self.isr_timers:
            self.isr_timers.add(number)
            check = events.CheckIsr(self.id, number)
            self.effects.append(Timer(number, self.settings.replica_lag_time_max_ms // 2, check))
        self.follow_up(replica)
        replica.wake()

    def request_registration(self, number: int, *, is_unclean: bool) -> None:
        """A broker has restarted, and asks for its next session. It may repeat that."""
        if self.registrations.get(number) != is_unclean:
            self.registrations[number] = is_unclean
            self.observer.request_registration(number)

    def start_anew(self, number: int) -> None:
        """Start a replica with all metadata and the log that it has now, and without pending responses."""
        self.replicas[number].start(self.newest)
        self.drop_response(number)
        if not isinstance(self.fetches[number], FetchRequest):
            self.fetches[number] = None
        self.effects.append(Timer(number, 0, events.Fetch(self.id, number)))

    def drop_response(self, number: int) -> None:
        """Discard the controller's response to a replica that has read newer metadata."""
        exchange = self.requests[number]
        if exchange is None:
            return
        request, response = exchange
        epoch = self.replicas[number].known.partition_epoch
        if response in (Error.NONE, Error.INELIGIBLE_REPLICA) and request.partition_epoch != epoch:
            self.requests[number] = None

    # -- the ISR

    def check_isr(self, leader: int, now: int = 0) -> bool:
        """Let a leader remove a follower from the ISR that has not caught up for long. It checks this regularly."""
        replica = self.replicas[leader]
        lag_time_max_ms = self.settings.replica_lag_time_max_ms
        if not replica.leads:
            was_checking = leader in self.isr_timers
            self.isr_timers.discard(leader)
            return was_checking
        self.effects.append(Timer(leader, lag_time_max_ms // 2, events.CheckIsr(self.id, leader)))
        if replica.pending is None:
            for follower in sorted(replica.known.isr):
                if not replica.is_caught_up(follower, now, lag_time_max_ms) and self.shrink_isr(leader, follower):
                    break
            self.context.observer.check_isr(replica, now)
        return True

    def shrink_isr(self, leader: int, follower: int, _now: int = 0) -> bool:
        """Let a leader request an ISR without a follower."""
        request = self.replicas[leader].shrink_isr(follower)
        if request is None:
            return False
        self.requests[leader] = request, None
        self.observer.shrink_isr(leader, follower)
        return self.send_alter_partition(leader)

    def expand_isr(self, leader: int, follower: int, _now: int = 0) -> bool:
        """Let a leader request an ISR with another follower."""
        request = self.replicas[leader].expand_isr(follower)
        if request is None:
            return False
        self.requests[leader] = request, None
        self.observer.expand_isr(leader, follower)
        return self.send_alter_partition(leader)

    def pending_request(self, leader: int) -> AlterPartitionRequest | None:
        """The request of a leader that no controller has responded to yet."""
        request, response = self.requests[leader] or (None, None)
        return request if response is None else None

    def send_alter_partition(self, leader: int) -> bool:
        """Send a leader's request to the controller."""
        if self.pending_request(leader) is None:
            return False
        controller = self.context.controllers[leader]
        again = events.SendAlterPartition(self.id, leader)
        self.effects.append(Message(leader, controller, events.AlterPartition(self.id, leader, controller), again))
        return True

    def repeat_alter_partition(self, leader: int, _now: int = 0) -> bool:
        """Send a leader's request again, since it has no response."""
        request = self.pending_request(leader)
        if request is not None and self.settings.switches.refused_request_arrives_again:
            self.first_copies[leader] = request
        return self.send_alter_partition(leader)

    def accept(self, leader: int, controller: int) -> None:
        """The requested ISR is committed."""
        exchange = self.requests[leader]
        if exchange is not None:
            request, _ = exchange
            self.requests[leader] = request, Error.NONE
        self.observer.alter_partition(leader)
        if self.settings.takes_isr_from_response:
            self.effects.append(Message(controller, leader, events.TakeIsrChange(self.id, leader)))

    def take_isr_change(self, leader: int, now: int = 0) -> bool:
        """Deliver the response to an accepted request. The leader ignores one that is of another leader epoch."""
        replica = self.replicas[leader]
        if not replica.leads or replica.pending is None or self.requests[leader] != (replica.pending, Error.NONE):
            return False
        state = self.states[replica.pending.partition_epoch + 1]
        if state.leader_epoch != replica.known.leader_epoch:
            return False
        replica.read_metadata(structs.replace(state, topic=replica.known.topic), now)
        replica.is_ahead_of_metadata = True
        self.requests[leader] = None
        self.observer.take_isr_change(leader)
        self.follow_up(replica)
        replica.wake()
        return True

    def refuse(self, request: AlterPartitionRequest, error: Error, controller: int) -> None:
        """A controller has refused a request. One that is outdated stays as if it were still under way."""
        self.requests[request.leader] = request, error
        if error is Error.INELIGIBLE_REPLICA:
            self.observer.alter_partition(request.leader)
            delivery = events.TakeRefusal(self.id, request.leader)
            # The event for a lost message is the delivery too, so the refusal always arrives.
            self.effects.append(Message(controller, request.leader, delivery, delivery))

    def take_refusal(self, leader: int, _now: int = 0) -> bool:
        """Deliver the controller's refusal."""
        _, response = self.requests[leader] or (None, None)
        if response is not Error.INELIGIBLE_REPLICA:
            return False
        self.requests[leader] = None
        self.replicas[leader].give_up_isr_change()
        self.observer.take_refusal(leader)
        self.follow_up(self.replicas[leader])
        return True


PARTITION_HANDLERS: Final = Handlers[Partition]()
PARTITION_HANDLERS.on(events.Produce, lambda partition, e, now: partition.produce(e.leader, e.acks, now))
PARTITION_HANDLERS.on(
    events.AdvanceHighWatermark, lambda partition, e, now: partition.advance_high_watermark(e.leader, e.count, now)
)
PARTITION_HANDLERS.on(events.Fetch, lambda partition, e, now: partition.fetch(e.follower, now))
PARTITION_HANDLERS.on(events.ServeFetch, lambda partition, e, now: partition.serve_fetch(e.follower, now))
PARTITION_HANDLERS.on(events.CheckParked, lambda partition, e, now: partition.check_parked(e.leader, now))
PARTITION_HANDLERS.on(
    events.CompleteParkedFetch, lambda partition, e, now: partition.complete_parked_fetch(e.follower, now)
)
PARTITION_HANDLERS.on(events.TakeResponse, lambda partition, e, now: partition.take_response(e.follower, now))
PARTITION_HANDLERS.on(events.LoseFetch, lambda partition, e, now: partition.lose_fetch(e.follower, now))
PARTITION_HANDLERS.on(events.CheckIsr, lambda partition, e, now: partition.check_isr(e.leader, now))
PARTITION_HANDLERS.on(events.ShrinkIsr, lambda partition, e, now: partition.shrink_isr(e.leader, e.follower, now))
PARTITION_HANDLERS.on(events.ExpandIsr, lambda partition, e, now: partition.expand_isr(e.leader, e.follower, now))
PARTITION_HANDLERS.on(
    events.SendAlterPartition, lambda partition, e, now: partition.repeat_alter_partition(e.leader, now)
)
PARTITION_HANDLERS.on(events.TakeIsrChange, lambda partition, e, now: partition.take_isr_change(e.leader, now))
PARTITION_HANDLERS.on(events.TakeRefusal, lambda partition, e, now: partition.take_refusal(e.leader, now))
