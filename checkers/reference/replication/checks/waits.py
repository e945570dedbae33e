"""How long brokers wait. The specs have no time: they let a leader drop a follower, or respond, at any step.

A timeout hides a wake-up that was missed, since all goes on in the end. So whenever a heartbeat of a broker arrives,
nothing may wait there that is due. Each rule compares readings of one broker's clock.

Source: replica.lag.time.max.ms (KIP-16); DelayedProduce and DelayedFetch of Apache Kafka.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final, NamedTuple

from logproof.checkers.results.conventions import SLACK
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.time_bounds import longest_ms
from logproof.checkers.results.violation import Place, Property, Violation
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model import protocol
from logproof.model.cluster import events
from logproof.model.cluster.messages import FetchRequest, ParkedFetch
from logproof.model.cluster.replica import Replica
from logproof.model.declarations.hooks import listener
from logproof.model.events import NEVER, Event
from logproof.model.protocol import Error, Request, RequestId, Response

FOLLOWERS_GET_THEIR_TIME = rule_of(
    "REP-8", "a follower leaves the ISR if and only if it lags for long", supports="replica.lag.time.max.ms"
)
REGULAR_WORK_GOES_ON = rule_of(
    "REP-8", "a node has a timer for its regular work", "convergence", supports="REP-8.writes"
)
NOTHING_DUE_WAITS = rule_of("QUE-2", "a broker commits and responds as soon as it can", supports="QUE-2.latency")
REQUESTS_GET_THEIR_TIME = rule_of(
    "QUE-2", "a broker gives a request up only when its time is over", supports="QUE-2.latency"
)
name_rules(globals())


LONG_AGO: Final = -NEVER
MAY_WAIT: Final = protocol.FetchRequest, protocol.ProduceRequest, protocol.DeleteRecordsRequest


class LastFetch(NamedTuple):
    """What a leader has heard of a follower."""

    fetched_ms: int = LONG_AGO
    offset: int = 0
    leader_end: int = NEVER
    caught_up_ms: int = LONG_AGO
    """The last time at which the leader had nothing that the follower lacks now."""


class Waits(Check):
    """Watches the leaders' timers, and the requests that brokers hold back."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.fetches: dict[tuple[int, int], tuple[int, LastFetch]] = {}
        """For each partition and follower, the leader epoch of its last fetch, and the fetch."""
        self.calls: dict[tuple[int, RequestId], tuple[Request, int]] = {}
        """The requests without a response, and when they have arrived."""

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        """The check does not apply to a cluster in which each step of a spec needs an event."""
        return run.has_cluster and not run.system.cluster.one_step_per_event

    def report(self, rule: Property, replica: Replica, problem: str) -> None:
        """Note that a replica breaks a rule."""
        place = replace(self.run.log_tracker.places[replica.partition], member=f"broker {replica.number}")
        self.run.report(rule.violated(problem, place))

    def pending(self, stalled: Collection[int]) -> Violation | None:
        """Nothing else shows a timer that has stopped, until the fault comes that it is there for."""
        del stalled
        cluster = self.run.cluster
        timers = self.run.scheduler.timers()
        regular_work: list[Event] = [
            kind(broker.number) for broker in cluster.brokers for kind in (events.SendHeartbeat, events.CheckLogs)
        ]
        leaders = (
            replica for broker in cluster.brokers for replica in broker.replicas.values() if replica.state().leads
        )
        regular_work += [events.CheckIsr(leader.partition, leader.number) for leader in leaders]
        newest = cluster.controllers.state().newest
        if (active := cluster.controllers.active(newest)) is not None:
            regular_work.append(events.CheckSessions(newest, active.state().epoch))
        REGULAR_WORK_GOES_ON.count(len(regular_work))
        for event in regular_work:
            if event not in timers:
                return REGULAR_WORK_GOES_ON.violated(f"no timer runs for {event}")
        return None

    # -- followers

    def last_fetch(self, leader: Replica, leader_epoch: int, follower: int) -> LastFetch | None:
        """The follower's last fetch in the leader's epoch."""
        epoch, fetch = self.fetches.get((leader.partition, follower), (None, None))
        return fetch if epoch == leader_epoch else None

    @listener
    def count_fetch(self, leader: Replica, request: FetchRequest, now: int) -> None:
        """A follower is caught up when it has all, and was so at its last fetch if it has all that there was then."""
        epoch = leader.state().known.leader_epoch
        last = self.last_fetch(leader, epoch, request.follower) or LastFetch()
        end = leader.log.state().end_offset
        caught_up_ms = last.caught_up_ms
        if request.offset >= end:
            caught_up_ms = now
        elif request.offset >= last.leader_end:
            caught_up_ms = max(caught_up_ms, last.fetched_ms)
        fetch = LastFetch(now, request.offset, end, caught_up_ms)
        self.fetches[leader.partition, request.follower] = epoch, fetch

    @listener
    def check_isr(self, leader: Replica, now: int) -> None:
        """A leader asks for one removal at a time. After its clock was set back, it may keep a follower for longer."""
        lag_ms = leader.settings.replica_lag_time_max_ms
        state = leader.state()
        pending = state.pending
        end = leader.log.state().end_offset
        for follower in state.known.isr:
            if (last := self.last_fetch(leader, state.known.leader_epoch, follower)) is None:
                continue
            if (
                pending is not None
                and follower not in pending.isr
                and (rule := FOLLOWERS_GET_THEIR_TIME.fails_if(now - last.caught_up_ms <= lag_ms))
            ):
                self.report(
                    rule,
                    leader,
                    f"it drops broker {follower} after {now - last.caught_up_ms} of {lag_ms} ms",
                )
            is_silent = last.offset < end and now - last.fetched_ms > longest_ms(lag_ms)
            if (
                pending is None
                and is_silent
                and (
                    rule := FOLLOWERS_GET_THEIR_TIME.fails_if(
                        leader.progress_of(follower).last_caught_up_ms <= last.fetched_ms
                    )
                )
            ):
                self.report(
                    rule,
                    leader,
                    f"it keeps broker {follower}, which has not fetched for {now - last.fetched_ms} ms",
                )

    # -- what is held back

    @listener
    def receive_request(self, broker: int, request_id: RequestId, request: Request, now: int) -> None:
        """Note a request that may wait."""
        gets_no_response = isinstance(request, protocol.ProduceRequest) and request.acks == 0
        if type(request) in MAY_WAIT and not gets_no_response:
            self.calls[broker, request_id] = request, now

    @listener
    def send_response(self, broker: int, request_id: RequestId, response: Response) -> None:
        """A response without news must have waited for its time."""
        request, arrived_ms = self.calls.pop((broker, request_id), (None, 0))
        if isinstance(request, protocol.ProduceRequest | protocol.DeleteRecordsRequest) and isinstance(
            response, protocol.ProduceResponse | protocol.OffsetsResponse
        ):
            is_idle = any(part.error is Error.REQUEST_TIMED_OUT for part in response.partitions)
            limit_ms = request.timeout_ms
        elif isinstance(request, protocol.FetchRequest) and isinstance(response, protocol.FetchResponse):
            replicas = self.run.cluster.brokers[broker].replicas
            parts = zip(request.partitions, response.partitions, strict=True)
            is_idle = all(is_at_the_end(replicas, request, part, result) for part, result in parts)
            # The setting is a maximum, but a consumer must not spin unless it asks for that.
            limit_ms = request.max_wait_ms // SLACK if request.min_bytes else 0
        else:
            return
        waited_ms = self.run.now + self.run.scheduler.clocks.get(broker, 0) - arrived_ms
        if is_idle and (rule := REQUESTS_GET_THEIR_TIME.fails_if(limit_ms > 0 and waited_ms < limit_ms)):
            problem = f"it responds without news after {waited_ms} of {limit_ms} ms"
            self.run.report(rule.violated(problem, Place(member=f"broker {broker}")))

    @listener
    def hear_broker(self, controller: int, epoch: int, broker: int | None, now: int) -> None:
        """Look for what waits at the broker, although it is due."""
        del controller, epoch, now
        if broker is not None:
            self.check_leaders(broker)
            self.check_parked_requests(broker)

    def check_leaders(self, broker: int) -> None:
        """A leader has committed what its ISR has, and holds back only the fetches of followers that have all."""
        for replica in self.run.cluster.brokers[broker].replicas.values():
            if not (state := replica.state()).leads:
                continue
            if rule := NOTHING_DUE_WAITS.fails_if(
                replica.log.read(state.high_watermark, 1, replica.next_high_watermark())
            ):
                self.report(rule, replica, f"the ISR has offset {state.high_watermark}, which is not committed")
            partition = self.run.cluster.partitions[replica.partition]
            end = replica.log.state().end_offset
            for follower in partition.replicas:
                fetch = partition.fetch_of(follower)
                if (
                    isinstance(fetch, ParkedFetch)
                    and fetch.leader == broker
                    and (rule := NOTHING_DUE_WAITS.fails_if(fetch.request.offset < end))
                ):
                    self.report(rule, replica, f"it has records for the fetch of broker {follower}")

    def check_parked_requests(self, broker: int) -> None:
        """The requests of clients wait only for what has not happened yet."""
        for request_id, parked in self.run.cluster.brokers[broker].records.parked.items():
            request, _ = self.calls.get((broker, request_id), (None, 0))
            replicas = parked.replicas
            if isinstance(request, protocol.FetchRequest):
                if request.min_bytes > 1:  # it may wait although there are records
                    continue
                for replica, part in zip(replicas, request.partitions, strict=True):
                    if rule := NOTHING_DUE_WAITS.fails_if(
                        has_news(replica, part, is_read_committed=request.is_read_committed)
                    ):
                        self.report(rule, replica, f"it has news for the fetch of client {request_id.client}")
            elif isinstance(request, protocol.DeleteRecordsRequest):
                is_decided = all(
                    not replica.state().leads or replica.low_watermark(frozenset()) == replica.log.state().start_offset
                    for replica in replicas
                )
                if rule := NOTHING_DUE_WAITS.fails_if(is_decided):
                    self.report(
                        rule,
                        replicas[0],
                        f"it knows the outcome of the deletion of client {request_id.client}",
                    )
            elif rule := NOTHING_DUE_WAITS.fails_if(not any(map(has_uncommitted, replicas))):
                self.report(rule, replicas[0], f"it knows the outcome of the write of client {request_id.client}")


def is_at_the_end(
    replicas: Mapping[int, Replica],
    request: protocol.FetchRequest,
    part: protocol.FetchPartition,
    result: protocol.Fetched,
) -> bool:
    """Whether a consumer learns nothing of a partition."""
    if result.error or result.preferred_read_replica is not None:
        return False
    end = replicas[part.partition].last_stable_offset if request.is_read_committed else result.high_watermark
    return part.fetch_offset >= end


def has_uncommitted(replica: Replica) -> bool:
    state = replica.state()
    return state.leads and state.high_watermark != replica.log.state().end_offset


def has_news(replica: Replica, part: protocol.FetchPartition, *, is_read_committed: bool) -> bool:
    """Whether a fetch would get records, or learn of another leader. Retention and compaction wake no fetch."""
    state = replica.state()
    if not (state.leads or state.follows):
        return True
    if part.current_leader_epoch not in (protocol.NO_EPOCH, state.known.leader_epoch):
        return True
    if is_read_committed:
        return part.fetch_offset < replica.last_stable_offset and not state.known.topic.removes_records
    return part.fetch_offset < state.high_watermark
