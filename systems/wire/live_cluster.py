"""The reference cluster in real time, on an event loop, with the specs as its checkers.

Messages between nodes arrive at once, unless `delays_on_link` says otherwise. So a request is replicated and served
before `send_request` returns, unless a fault is in its way. The controller fences a broker as soon as it is killed or
cut off, so that tests don't wait for its session.

The timers of a partition whose replicas have nothing to do sleep until it changes, so that an idle one costs nothing.
"""

import asyncio
from collections import Counter, deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Any, Final

from logproof.checkers.host.clock import epoch_ms
from logproof.checkers.results.verdict import UserError
from logproof.model.cluster import events
from logproof.model.cluster.messages import ParkedFetch
from logproof.model.cluster.observer import Observer
from logproof.model.cluster.producer_state import ProducerStateSwitches
from logproof.model.cluster.settings import KAFKA, Settings
from logproof.model.deployment import OUTSIDE, Deployment, System
from logproof.model.events import NEVER, Event, Message, Timer
from logproof.model.group.settings import Protocol
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.protocol import (
    NO_PRODUCER,
    OFFSETS_TOPIC,
    TRANSACTIONS_TOPIC,
    GroupRequest,
    InitTransactionsRequest,
    PartitionId,
    Request,
    RequestId,
    Topic,
)
from logproof.model.transactions.settings import TransactionSettings
from logproof.systems.event_loop.loop import VirtualLoop
from logproof.systems.event_loop.world import EPOCH_SECONDS
from logproof.systems.wire.cleanup import compactions, start_offsets, unread_deletions
from logproof.systems.wire.differences import Differences
from logproof.systems.wire.live_checkers import LiveCheckers
from logproof.systems.wire.record_check import check_records_quickly
from logproof.systems.wire.settings import BrokerSettings

GROUPS: Final = GroupSettings(Protocol.COOPERATIVE, group_id="", topics=())
"""To the coordinator, a classic group is cooperative: it rebalances whenever a member says something new."""
COMPACTED: Final = (("cleanup.policy", "compact"),)
TRANSACTION_LOG_CONFIGS: Final = *COMPACTED, ("min.insync.replicas", "2"), ("unclean.leader.election.enable", "false")
"""The log of transactions has these settings of its own. That of groups takes those of the brokers."""
SETTINGS: Final = replace(
    KAFKA,
    topics=(),
    offsets_topic=Topic(OFFSETS_TOPIC, is_compacted=True, configs=COMPACTED),
    group_defaults=GROUPS,
    replica_fetch_backoff_ms=10,
    replica_fetch_wait_max_ms=1_000,
    fetch_size=64,
    producer_switches=ProducerStateSwitches(any_first_sequence=True),  # as in Apache Kafka 4.4
    load_batches=1_000,
)
FETCH_BATCHES_MAX: Final = 20_000
"""More than fit the 1 MiB that consumers usually ask of a partition."""
LOSS_SECONDS: Final = 0.2
"""The time after which a node notices that a message is lost."""
CHECK_INTERVAL_SECONDS: Final = 1.0
COMPACTION_SECONDS: Final = 30.0
"""Apache Kafka's cleaner does not wait for the check of retention, either."""
ROUTINE: Final = events.SendHeartbeat, events.CheckSessions, events.CheckLogs
"""The events of an idle cluster. If they change a partition, others follow."""
MAY_SLEEP: Final = events.CheckParked, events.CheckIsr
"""The events whose timers sleep while their partition is at rest."""


def settings_of_model(transaction_version: int, given: BrokerSettings) -> Settings:
    """The settings that the brokers of the model read themselves."""
    number = given.number
    log = Topic(TRANSACTIONS_TOPIC, is_compacted=True, configs=TRANSACTION_LOG_CONFIGS)
    offsets = replace(
        SETTINGS.offsets_topic,
        partitions=number("offsets.topic.num.partitions"),
        min_insync_replicas=number("min.insync.replicas"),
        unclean_leader_election_enable=given.is_on("unclean.leader.election.enable"),
    )
    groups = replace(SETTINGS.group_defaults, **given.fields_of(GroupSettings))
    transactions = TransactionSettings(transaction_version, log, group=groups, **given.fields_of(TransactionSettings))
    return replace(
        SETTINGS, group_defaults=groups, offsets_topic=offsets, transactions=transactions, **given.fields_of(Settings)
    )


class LiveCluster:
    """Three brokers and a controller. It must be created and used on a running event loop.

    The checkers take seconds to compile, and some of the time of each request. They can be left out.
    """

    def __init__(self, transaction_version: int, settings: BrokerSettings, *, is_checked: bool = True) -> None:
        self._is_checked = is_checked
        self.settings = settings
        self.loop = asyncio.get_running_loop()
        self.transaction_version = transaction_version
        system = System(settings_of_model(transaction_version, settings))
        assert system.cluster.transactions is not None
        self.transactions = system.cluster.transactions
        self.checkers = LiveCheckers(self.transactions)
        self._nodes = Deployment(system, self.checkers if is_checked else Observer())
        self.model = self._nodes.cluster
        self.checkers.cluster = self.model
        self.model.context.check_records = check_records_quickly
        self.model.context.fetch_batches_max = FETCH_BATCHES_MAX
        self.brokers = range(SETTINGS.brokers)
        self.down = set[int]()
        """The brokers that are killed."""
        self.cut = set[int]()  # the brokers that are cut off from the other nodes
        self.delays_on_link: Callable[[], Sequence[float]] | None = None
        """Draws how a message between two nodes is delivered: the seconds after which each of its copies arrives.

        So a message can be late, lost or repeated, as in the simulator.
        """
        self.on_kill: list[Callable[[int], None]] = []
        self.warn: Callable[[str], None] = lambda _: None
        """A callback for each setting that has no effect, and for unread records that retention deletes."""
        self.differences = Differences()
        self.failure: BaseException | None = None
        """The first exception of the brokers' own code."""
        is_simulated = isinstance(self.loop, VirtualLoop)
        self._zero_ms = 1000 * EPOCH_SECONDS if is_simulated else epoch_ms() - round(self.loop.time() * 1000)
        """The time since 1970 at which the clock of the event loop has shown 0."""
        self._request_numbers = count()
        self._lives = Counter[int]()
        """How often each broker was killed. A timer of an earlier life has no effect."""
        self._waiting: dict[RequestId, asyncio.Future[Any]] = {}
        self._arrivals = deque[Message]()
        self._asleep: dict[PartitionId, list[tuple[Timer, int]]] = {}
        """The timers of partitions at rest, each with the life of its broker."""
        self._is_closed = False
        self._has_news = False
        """Whether more than routine has happened since the last check."""
        self._settle()
        self._check_regularly()
        self.loop.call_later(COMPACTION_SECONDS, self._compact_regularly)

    @property
    def now(self) -> int:
        """The time in ms, as the timestamps of records have it."""
        return self._zero_ms + round(self.loop.time() * 1000)

    @property
    def running(self) -> int:
        """A broker that serves, if there is one. Raises UserError otherwise."""
        for broker in self.brokers:
            if broker not in self.down | self.cut:
                return broker
        raise UserError("all brokers are killed or cut off; restart or reconnect one first")

    def send_request(self, broker: int, request: Request) -> asyncio.Future[Any]:
        """Take a request to a broker. Cancel the future if no response is to come."""
        request_id = RequestId(OUTSIDE, next(self._request_numbers))
        self._has_news = True
        response = self.loop.create_future()
        self._waiting[request_id] = response
        if broker not in self.down:
            self._handle(broker, request_id, request)
        self._settle()
        if not response.done():
            # The callback gets the future, which `pop` takes as its default.
            response.add_done_callback(partial(self._waiting.pop, request_id))
        return response

    def _handle(self, broker: int, request_id: RequestId, request: Request) -> None:
        if self._is_checked and isinstance(request, GroupRequest):
            self.checkers.show_group(broker, request, is_handled=False)
            self.model.handle(broker, request_id, request, self.now)
            self.checkers.show_group(broker, request, is_handled=True)
        else:
            self.model.handle(broker, request_id, request, self.now)
        self._nodes.send_responses()

    def perform(self, event: Event) -> bool:
        """Carry out an event, and all that follows at once. Returns False if it is impossible now."""
        is_possible = self._nodes.perform(event, self.now)
        if not isinstance(event, ROUTINE):
            self._has_news = True
        self._settle()
        return is_possible

    def ignore(self, owner: str, settings: Mapping[str, str | None]) -> None:
        """Note settings that have no effect, and warn of them. None stands for a secret value."""
        for name, value in settings.items():
            text = f"{owner}: {name if value is None else f'{name}={value}'} has no effect here"
            self.differences.settings[text] = name
            self.warn(text)

    def close(self) -> None:
        """Stop all timers. Raises an exception of the brokers, or AssertionError if they have broken their spec."""
        self._is_closed = True
        if self.failure is not None:
            raise self.failure
        self.checkers.check(is_last=True)
        assert not self.checkers.wrong, f"the reference cluster has broken its spec: {self.checkers.wrong[0]}"

    # -- faults

    def kill(self, broker: int) -> None:
        """Stop a broker. Its connections close, and its log stays."""
        self.down.add(broker)
        self._lives[broker] += 1
        for notify in self.on_kill:
            notify(broker)
        self._wake(*self._asleep)
        self.perform(events.Fence(broker))

    def restart(self, broker: int) -> None:
        """Start a broker that was killed."""
        if broker in self.down:
            self.down.remove(broker)
            self.perform(events.Restart(broker))

    def cut_off(self, broker: int) -> None:
        """Cut a broker off from the other nodes. Clients still reach it, and it does not learn that it is deposed."""
        self.cut.add(broker)
        self._wake(*self._asleep)
        self.perform(events.Fence(broker))

    def reconnect(self, broker: int) -> None:
        """End a cut."""
        self.cut.discard(broker)
        if broker not in self.down:
            self.perform(events.Unfence(broker))

    def abort(self, transactional_id: str) -> None:
        """Abort the open transaction of a producer, and fence it, as if its time were up."""
        metadata = self.model.metadata
        leader = metadata.partitions[metadata.topics[TRANSACTIONS_TOPIC][0]].leader
        broker = leader or 0  # without a leader, any broker will do
        self.send_request(broker, InitTransactionsRequest(transactional_id, NO_PRODUCER)).cancel()

    def move_leader(self, partition: PartitionId) -> int | None:
        """Let the next replica that is in sync lead. Returns it, or None if there is none."""
        state = self.model.metadata.partitions[partition]
        first = state.replicas.index(state.leader) + 1 if state.leader is not None else 0
        candidates = (*state.replicas[first:], *state.replicas[:first])
        for broker in candidates:
            if self.perform(events.Elect(partition, broker)):
                return broker
        return None

    # -- time

    def _settle(self) -> None:
        """Deliver messages until none is on its way, start the timers, and hand out the responses."""
        nodes = self._nodes
        now = self.now
        while nodes.effects or self._arrivals:
            for effect in nodes.effects:
                if isinstance(effect, Message):
                    self._send(effect)
                elif isinstance(effect.event, events.Fetch):
                    self._fetch(effect, effect.event.partition)
                else:
                    self._start_timer(effect, self._lives[effect.node])
            nodes.effects.clear()
            if self._arrivals:
                self._deliver(self._arrivals.popleft(), now)
        for response in nodes.responses:
            future = self._waiting.pop(response.request_id, None)
            if future is not None and not future.done() and response.broker not in self.down:
                future.set_result(response.response)
        nodes.responses.clear()
        if self._is_checked:
            self.checkers.renew()

    def _send(self, message: Message) -> None:
        if self.delays_on_link is None or message.sender == message.receiver:
            self._arrivals.append(message)
            return
        delays = self.delays_on_link()
        if not delays:
            self._notice_loss(message)
        for copy, seconds in enumerate(delays):
            # Only one copy can be missed.
            sent = Message(message.sender, message.receiver, message.delivery) if copy else message
            if seconds:
                self.loop.call_later(seconds, self._arrive_late, sent)
            else:
                self._arrivals.append(sent)

    def _arrive_late(self, message: Message) -> None:
        if self._is_connected(message):
            self._perform_late(message.delivery)
        else:
            self._notice_loss(message)

    def _fetch(self, timer: Timer, partition: PartitionId) -> None:
        """A follower fetches again after each change of its partition. It need not wait for the event loop."""
        self._wake(partition)
        if timer.delay_ms:
            self._start_timer(timer, self._lives[timer.node])
        else:
            self._arrivals.append(Message(timer.node, timer.node, timer.event))

    def _deliver(self, message: Message, now: int) -> None:
        if self._is_connected(message):
            self._nodes.perform(message.delivery, now)
        else:
            self._notice_loss(message)

    def _is_connected(self, message: Message) -> bool:
        ends = message.sender, message.receiver
        has_link = self.cut.isdisjoint(ends) or message.sender == message.receiver
        return has_link and self.down.isdisjoint(ends)

    def _notice_loss(self, message: Message) -> None:
        if message.loss is not None:
            self.loop.call_later(LOSS_SECONDS, self._perform_late, message.loss)

    def _start_timer(self, timer: Timer, life: int) -> None:
        if timer.delay_ms < NEVER // 2:  # NEVER less the current time also means never
            seconds = timer.delay_ms / 1000
            if seconds > 0:
                seconds += 0.001  # or the rounded clock could show an earlier time
            self.loop.call_later(seconds, self._end_timer, timer, life)

    def _end_timer(self, timer: Timer, life: int) -> None:
        if timer.node not in self.down and life == self._lives[timer.node]:
            if not (isinstance(timer.event, MAY_SLEEP) and self._is_at_rest(timer.event.partition)):
                self._perform_late(timer.event)
            elif timer.event.partition in self.model.partitions:
                self._asleep.setdefault(timer.event.partition, []).append((timer, life))

    def _perform_late(self, event: Event) -> None:
        try:
            if self._is_closed:
                return
            if isinstance(event, events.CheckLogs):
                self._check_logs(event)
            else:
                self.perform(event)
        except Exception as error:  # noqa: BLE001 - `close` raises it
            self.failure = self.failure or error

    def _check_logs(self, event: events.CheckLogs) -> None:
        before = start_offsets(self.model, event.broker)
        self.perform(event)
        for text in unread_deletions(self.model, event.broker, before):
            self.warn(text)

    def _compact_regularly(self) -> None:
        if not self._is_closed:
            for broker in sorted(set(self.brokers) - self.down):
                for event in compactions(self.model, broker):
                    self._perform_late(event)
            self.loop.call_later(COMPACTION_SECONDS, self._compact_regularly)

    def _is_at_rest(self, partition_id: PartitionId) -> bool:
        """Whether all replicas are in sync and reachable, know that all is committed, and wait for the leader."""
        if (partition := self.model.partitions.get(partition_id)) is None:
            return True
        state = partition.newest
        replicas = [partition.replicas[broker] for broker in partition.newest.replicas]
        # There is a single mark if all logs start and end alike, and each high watermark is at the end.
        marks = {
            (replica.log.start_offset, offset)
            for replica in replicas
            for offset in (replica.high_watermark, replica.log.end_offset)
        }
        are_fetches_parked = all(
            broker == state.leader or isinstance(partition.fetches[broker], ParkedFetch) for broker in state.replicas
        )
        return are_fetches_parked and len(marks) == 1 and state.isr - self.down - self.cut == set(state.replicas)

    def _wake(self, *partitions: PartitionId) -> None:
        for partition in partitions:
            for timer, life in self._asleep.pop(partition, ()):
                self._start_timer(timer, life)

    def _check_regularly(self) -> None:
        if not self._is_closed:
            if self._has_news:
                self._has_news = False
                self.checkers.check()
            if len(self._asleep) > len(self.model.partitions):  # some were deleted
                self._asleep = {
                    partition: timers
                    for partition, timers in self._asleep.items()
                    if partition in self.model.partitions
                }
            self.loop.call_later(CHECK_INTERVAL_SECONDS, self._check_regularly)
