"""A broker's replica of a partition. It leads or follows, according to the part of the metadata log that was read.

Every method is one event: it changes the replica's own state and returns what the replica sends. No method reads a
clock or draws a random number; where time matters, `now` is the time in ms by the broker's own clock.

Each flag in `switches` injects a known bug, so that tests can show that the checkers find it. All are normally False,
and a first reading can skip their branches.

Source: kafka.cluster.Partition, kafka.cluster.Replica, kafka.server.AbstractFetcherThread of Apache Kafka; KIP-101,
KIP-320, KIP-497, KIP-595, KIP-903.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from msgspec import Struct

from logproof.model.cluster.log import Log
from logproof.model.cluster.messages import (
    AlterPartitionRequest,
    AnyFetchResponse,
    DivergingResponse,
    FetchRequest,
    FetchResponse,
    OutOfRangeResponse,
    ParkedFetch,
)
from logproof.model.cluster.producer_state import ProducerStateManager
from logproof.model.cluster.settings import Settings
from logproof.model.declarations.hooks import Hooks
from logproof.model.declarations.interface import interface
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.metadata import PartitionState
from logproof.model.protocol import NO_EPOCH, PartitionId

__all__ = ["Replica", "ReplicaState"]


@dataclass(slots=True)
class FollowerState:
    """What a leader knows of a replica: the offset and the broker epoch of its last fetch in this leader epoch."""

    log_end_offset: int | None = None
    log_start_offset: int = 0
    broker_epoch: int = 0
    last_fetch_ms: int = 0
    last_fetch_leader_end: int = 0
    """The end of the leader's log when the replica fetched last."""
    last_caught_up_ms: int = 0
    """The last time at which the replica had everything that the leader had."""


class ReplicaObserver(Hooks):
    """Observes what replicas do to their logs by themselves. The base class does nothing."""

    def clean(self, replica: Replica, before: Sequence[EncodedBatch], now: int) -> None:
        """Retention or compaction has gone over a log, which had these batches."""

    def reload_producers(self, replica: Replica) -> None:
        """A replica has restored what it knows of producers."""


class Progress(Struct, frozen=True):
    """What judges see of a `FollowerState`."""

    log_end_offset: int | None
    log_start_offset: int
    broker_epoch: int
    last_caught_up_ms: int


class ReplicaState(Struct, frozen=True):
    """What judges see of a replica, besides its log."""

    known: PartitionState
    leads: bool
    follows: bool
    high_watermark: int
    epoch_start_offset: int
    broker_epoch: int
    pending: AlterPartitionRequest | None
    is_ahead_of_metadata: bool


@interface(
    parts="partition number settings log producers",
    queries="last_stable_offset progress_of accepts_acks_all next_high_watermark low_watermark is_caught_up",
    for_tools="high_watermark known leads",
)
class Replica:
    """One replica: its log, what it knows of producers and, as the leader, of its followers."""

    def __init__(
        self, partition: PartitionId, number: int, state: PartitionState, settings: Settings, observer: ReplicaObserver
    ) -> None:
        """Create the empty replica that the broker with this number is going to have."""
        self.partition = partition
        self.number = number
        self.observer = observer
        self.settings = settings
        self.switches = settings.switches
        self.known = state
        """The state of the partition, as far as the broker has read the metadata log."""
        self.broker_epoch = 0
        self.log = Log(settings.producer_switches)
        self.high_watermark = 0
        self.cleaned_offset = 0
        """The last stable offset at the last compaction since the broker has started."""
        self.epoch_start_offset = 0
        """If it leads: the end of its log when it became the leader."""
        self.leads = False
        """Whether the replica believes that it leads. This may be outdated."""
        self.follows = False
        """Whether the replica knows another leader. This may be outdated, too."""
        self.skips_lookup = False
        """Whether the next fetch omits its last epoch, so the leader can't look for a divergence. Only bugs set this.
        """
        self.followers: dict[int, FollowerState] = {}
        self.pending: AlterPartitionRequest | None = None
        """The requested change of the ISR, until the broker reads newer metadata."""
        self.has_forgotten_request = False
        """With `known_metadata_ends_request`: whether the leader acts as if nothing were pending."""
        self.is_ahead_of_metadata = False
        """Whether `state` is from a response of the controller, and the broker has yet to read it in the log."""
        self.watchers: dict[object, Callable[[], object]] = {}
        """What waits for the high watermark or for a change of the leader, and how it is notified."""
        self.forget_followers(now=0)

    def state(self) -> ReplicaState:
        return ReplicaState(
            known=self.known,
            leads=self.leads,
            follows=self.follows,
            high_watermark=self.high_watermark,
            epoch_start_offset=self.epoch_start_offset,
            broker_epoch=self.broker_epoch,
            pending=self.pending,
            is_ahead_of_metadata=self.is_ahead_of_metadata,
        )

    def progress_of(self, follower: int) -> Progress:
        """What the replica has noted of a follower, if anything."""
        noted = self.followers.get(follower) or FollowerState()
        return Progress(noted.log_end_offset, noted.log_start_offset, noted.broker_epoch, noted.last_caught_up_ms)

    # -- what it knows

    @property
    def producers(self) -> ProducerStateManager:
        """What the replica's log knows of producers."""
        return self.log.producers

    @property
    def last_stable_offset(self) -> int:
        """Where read_committed consumers must wait."""
        return self.log.last_stable_offset(self.high_watermark)

    def maximal_isr(self) -> frozenset[int]:
        """The ISR together with the requested one, which the controller may already have accepted (KIP-497)."""
        if self.pending is None or self.switches.high_watermark_over_current_isr:
            return self.known.isr
        if self.has_forgotten_request:  # Kafka still waits for a follower outside the ISR that has caught up
            now = max(follower.last_fetch_ms for follower in self.followers.values())
            lag_ms = self.settings.replica_lag_time_max_ms
            return self.known.isr | {one for one in self.pending.isr if self.is_caught_up(one, now, lag_ms)}
        return self.known.isr | self.pending.isr

    def forget_followers(self, now: int) -> None:
        """Discard everything known about followers. For now, all of them count as caught up."""
        self.followers = {replica: FollowerState(last_caught_up_ms=now) for replica in self.known.replicas}

    def wake(self) -> None:
        """Notify the watchers that the replica has changed."""
        for watcher in tuple(self.watchers.values()):
            watcher()

    # -- the log

    def truncate(self, end_offset: int) -> None:
        """Remove all batches that end after an offset."""
        if end_offset < self.log.end_offset:
            self.log.truncate(end_offset)
            self.high_watermark = min(self.high_watermark, self.log.end_offset)
            self.observer.reload_producers(self)

    def start_at(self, offset: int) -> None:
        """Remove all batches, and continue at an offset."""
        self.log.start_at(offset)
        self.high_watermark = offset
        self.cleaned_offset = 0

    def delete_before(self, offset: int) -> None:
        """Move the start of the log forward to an offset, which must not be beyond the high watermark."""
        if offset > self.log.start_offset:
            self.log.keep_producers(self.high_watermark)
            self.log.delete_before(offset)

    def low_watermark(self, fenced: frozenset[int]) -> int:
        """As a leader: the lowest offset at which the log of a live replica starts, as far as it has heard."""
        others = (
            self.followers[number] for number in self.known.replicas if number != self.number and number not in fenced
        )
        return min((self.log.start_offset, *(follower.log_start_offset for follower in others)))

    def clean(self, now: int, cleaned_elsewhere: int = 0) -> bool:
        """Apply retention and compaction. Returns False if there is nothing to remove.

        Only committed records are removed. A log on disk remembers a high watermark of its own for that, which must
        first be lowered if a follower's has fallen. The state of producers is saved first too, since removed batches
        can't restore it.

        `cleaned_elsewhere` is the offset up to which all replicas have compacted their logs. Tombstones at higher
        offsets stay, since another replica may still have the records that they delete.
        """
        topic = self.known.topic
        log = self.log
        high_watermark = self.high_watermark
        first_committed = log.batches[0].header if log.batches and log.ends[0] <= high_watermark else None
        has_expired_batch = (
            first_committed
            and topic.retention_ms is not None
            and now - first_committed.max_timestamp > topic.retention_ms
        )
        end = log.first_younger(topic.min_compaction_lag_ms, high_watermark, now)
        is_dirty = first_committed and topic.is_compacted and self.cleaned_offset < log.last_stable_offset(end)
        if not has_expired_batch and not is_dirty:
            return False
        before = log.batches
        log.lower_high_watermark(high_watermark)
        log.keep_producers(high_watermark)
        if topic.retention_ms is not None:
            limit = log.end_offset if self.switches.retention_beyond_high_watermark else high_watermark
            log.apply_retention(topic.retention_ms, limit, now)
        if is_dirty:
            # Without delete.retention.ms, tombstones and markers stay forever.
            removable_before = 0 if topic.delete_retention_ms is None else cleaned_elsewhere
            log.compact(end, now, topic.delete_retention_ms or 0, removable_before)
            self.cleaned_offset = log.last_stable_offset(end)
        self.observer.clean(self, before, now)
        return True

    # -- metadata

    def adopt(self, state: PartitionState) -> None:
        """Adopt a state of the partition."""
        self.known = state
        self.pending = None
        self.is_ahead_of_metadata = False
        self.leads = state.leader == self.number or (self.switches.former_leader_keeps_leading and self.leads)
        self.follows = state.leader is not None and not self.leads and self.number in state.replicas

    def read_metadata(self, state: PartitionState, now: int) -> None:
        """Learn of a later state of the partition. Those in between have no effect."""
        was_leader = self.leads
        old_leader = self.known.leader
        old_epoch = self.known.leader_epoch
        self.adopt(state)
        for broker in state.replicas:
            if broker not in self.followers:
                self.followers[broker] = FollowerState()
        if state.leader_epoch != old_epoch:
            self.skips_lookup = self.switches.no_truncation_for_same_leader and old_leader == state.leader
            if self.follows and self.switches.truncate_to_own_high_watermark:
                self.truncate(self.high_watermark)
            self.epoch_start_offset = self.log.end_offset if self.leads else 0
            kept_on_readd = self.switches.follower_state_kept_on_readd and state.leader_epoch == old_epoch + 1
            keeps_followers = kept_on_readd or self.switches.follower_state_kept_by_returning_leader
            if not (was_leader and self.leads and keeps_followers):
                self.forget_followers(now)

    def stop(self) -> None:
        """Do nothing more until the next start."""
        self.leads = False
        self.follows = False

    def start(self, state: PartitionState) -> None:
        """Start with what is left of the log, and with the newest metadata."""
        self.high_watermark = min(self.high_watermark, self.log.end_offset)
        self.adopt(state)
        self.epoch_start_offset = 0
        self.cleaned_offset = 0
        self.forget_followers(now=0)

    # -- as a leader

    def accepts_acks_all(self) -> bool:
        """Whether enough replicas are in sync for records with acks=all. Otherwise: NOT_ENOUGH_REPLICAS."""
        return len(self.known.isr) >= self.known.min_isr or self.switches.append_below_min_isr

    def next_high_watermark(self) -> int:
        """How far a leader's high watermark may rise now: as far as the maximal ISR allows."""
        if len(self.known.isr) < self.known.min_isr and not self.switches.high_watermark_below_min_isr:
            return self.high_watermark
        others = [self.followers[member].log_end_offset or 0 for member in self.maximal_isr() if member != self.number]
        if not others:
            return self.log.end_offset
        reached = max(others) if self.switches.high_watermark_is_furthest else min(others)
        return max(self.high_watermark, min(reached, self.log.end_offset))

    def handle_fetch(self, request: FetchRequest, now: int) -> AnyFetchResponse | ParkedFetch:
        """Note how far a follower has come, and respond to its fetch, or hold it back if there is nothing to send.

        The caller has checked the leader epoch. A fetch that is out of range or diverges says nothing about progress.
        """
        log = self.log
        if request.offset < log.start_offset or (request.offset > log.end_offset and request.last_epoch == NO_EPOCH):
            return OutOfRangeResponse(request, log.start_offset)
        if request.last_epoch != NO_EPOCH:
            epoch, end = log.end_of_epoch(request.last_epoch)
            if end < request.offset or (epoch < request.last_epoch and not self.switches.kip_101_lookup):
                if self.switches.diverging_fetch_counts:
                    self.followers[request.follower].log_end_offset = request.offset
                return DivergingResponse(request, epoch, end, self.high_watermark)
            if self.may_diverge_before_start(request) and not self.switches.removed_epoch_ends_at_log_start:
                return OutOfRangeResponse(request, log.start_offset)
        progress = self.followers[request.follower]
        offset = request.offset
        end = log.end_offset
        if self.switches.offset_kept_from_earlier_session and progress.broker_epoch != request.broker_epoch:
            offset = max(offset, progress.log_end_offset or 0)
        if offset >= end:
            progress.last_caught_up_ms = now
        # It now has all that the leader had at its previous fetch, so it was caught up as of then.
        elif offset >= progress.last_fetch_leader_end:
            progress.last_caught_up_ms = max(progress.last_caught_up_ms, progress.last_fetch_ms)
        progress.log_end_offset = offset
        progress.broker_epoch = request.broker_epoch
        progress.last_fetch_ms = now
        progress.last_fetch_leader_end = end
        progress.log_start_offset = request.log_start_offset
        if offset == end and self.settings.replica_fetch_wait_max_ms is not None:
            return ParkedFetch(request, self.number, now + self.settings.replica_fetch_wait_max_ms)
        return self.respond(request)

    def may_diverge_before_start(self, request: FetchRequest) -> bool:
        """Whether the leader has removed all records of a follower's last epoch, and so can't tell if it diverges.

        Such a follower must start over with an empty log. Otherwise this could happen:
          1. Broker 0 appends a batch at offset 4 that is never committed. Broker 1 is elected, and has another batch
             there.
          2. Retention moves the start of broker 1's log to 5. Broker 0 fetches from 5, and keeps its own batch.
          3. Broker 0 leads again. It takes the producer's retry of that batch for a duplicate, so the batch is lost.

        A member of the ISR is known to have the committed records, so it keeps its log and what it knows of producers.
        """
        return self.log.has_removed(request.last_epoch) and request.follower not in self.maximal_isr()

    def respond(self, request: FetchRequest) -> FetchResponse:
        """The response to a fetch whose progress `handle_fetch` has noted: as many batches as fit."""
        if self.switches.high_watermark_goes_back:
            self.high_watermark = min(self.high_watermark, request.offset)
        batches = self.log.serve(request.offset, self.settings.fetch_size)
        return FetchResponse(request, batches, self.high_watermark, self.log.start_offset)

    def is_caught_up(self, follower: int, now: int, lag_time_max_ms: int) -> bool:
        """Whether a follower has everything, or had everything not long ago."""
        progress = self.followers[follower]
        return progress.log_end_offset == self.log.end_offset or now - progress.last_caught_up_ms <= lag_time_max_ms

    def shrink_isr(self, follower: int) -> AlterPartitionRequest | None:
        """Request an ISR without a follower that lacks records. None if this is impossible."""
        if not self.leads or self.pending is not None or follower == self.number or follower not in self.known.isr:
            return None
        if self.followers[follower].log_end_offset == self.log.end_offset:
            return None
        return self.request_isr(self.known.isr - {follower}, new_member_epoch=0)

    def expand_isr(self, follower: int) -> AlterPartitionRequest | None:
        """Request an ISR with another follower. None if this is impossible.

        The follower must have reached the high watermark and the start of this leader epoch.
        """
        if not self.leads or self.pending is not None or follower in self.known.isr:
            return None
        progress = self.followers[follower]
        needed = max(self.high_watermark, self.epoch_start_offset)
        if self.switches.isr_join_at_lagging_high_watermark:
            needed = self.high_watermark
        if progress.log_end_offset is None or progress.log_end_offset < needed:
            return None
        return self.request_isr(self.known.isr | {follower}, progress.broker_epoch)

    def request_isr(self, isr: frozenset[int], new_member_epoch: int) -> AlterPartitionRequest:
        """Create the request for another ISR, based on the metadata that the broker has read."""
        epoch = self.known.leader_epoch
        self.has_forgotten_request = False
        self.pending = AlterPartitionRequest(self.number, isr, epoch, self.known.partition_epoch, new_member_epoch)
        return self.pending

    def give_up_isr_change(self) -> None:
        """Return to the known ISR, because the controller has refused the request."""
        self.pending = None

    # -- as a follower

    def fetch(self) -> FetchRequest:
        """Create a fetch request for what follows the end of the log."""
        log = self.log
        epoch = NO_EPOCH if self.skips_lookup or self.switches.divergence_never_checked else log.last_epoch
        return FetchRequest(
            follower=self.number,
            leader_epoch=self.known.leader_epoch,
            broker_epoch=self.broker_epoch,
            offset=log.end_offset,
            last_epoch=epoch,
            log_start_offset=log.start_offset,
        )

    def take_response(self, response: AnyFetchResponse) -> bool:
        """Append the fetched batches, truncate the log where it diverges, or begin where the leader's log starts.

        Returns False if the response is outdated.
        """
        request = response.request
        is_current = request.offset == self.log.end_offset and request.leader_epoch == self.known.leader_epoch
        if not self.follows or not (is_current or self.switches.stale_fetch_response):
            return False
        if isinstance(response, FetchResponse):
            self.take_batches(response)
        elif isinstance(response, DivergingResponse):
            self.resolve_divergence(response)
        else:
            self.start_at(response.log_start_offset)
        return True

    def take_batches(self, response: FetchResponse) -> None:
        """Append the fetched batches, and adopt the leader's offsets."""
        log = self.log
        for batch in response.batches:
            overlaps = batch.header.base_offset < log.end_offset
            if overlaps and not log.batches:  # after an unclean election, an empty log may start within a batch
                self.start_at(batch.header.base_offset)
            is_misplaced = batch.header.base_offset < log.end_offset  # only with `stale_fetch_response`
            log.append(batch.at(log.end_offset, batch.header.leader_epoch) if is_misplaced else batch)
        # A new leader's high watermark may be below what this replica has removed already.
        self.high_watermark = max(min(response.high_watermark, log.end_offset), log.start_offset)
        self.skips_lookup = self.switches.last_epoch_lost_after_empty_response and not response.batches
        self.delete_before(min(response.log_start_offset, self.high_watermark))

    def resolve_divergence(self, response: DivergingResponse) -> None:
        """Cut the log where the response says that it diverges. The next fetch may show an earlier divergence."""
        if self.switches.high_watermark_before_truncation:
            self.high_watermark = max(self.high_watermark, min(response.high_watermark, self.log.end_offset))
        if self.switches.undefined_epoch_uses_high_watermark and response.epoch < response.request.last_epoch:
            self.truncate(self.high_watermark)
            return
        if self.log.start_offset == self.log.end_offset <= response.end_offset:
            # Retention has emptied this log, and an unclean leader lacks its last epoch. Truncating an empty log would
            # keep that epoch, so each further fetch would diverge again. Starting over forgets the epoch.
            self.start_at(self.log.end_offset)
            return
        epoch, end = self.log.end_of_epoch(response.epoch)
        self.truncate(min(end, response.end_offset) if epoch == response.epoch else end)
        self.skips_lookup = self.switches.single_round_lookup
