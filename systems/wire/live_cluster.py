"""The reference cluster in real time, on an event loop, with the specs as its judges.

Messages between nodes arrive at once. So a request is replicated and answered before `ask` returns, unless a fault is
in its way. The controller fences a broker as soon as it is killed or cut off, so that tests don't wait for its session.
"""

from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Any, Final

from logproof.checkers.clock import epoch_ms
from logproof.checkers.verdict import UserError
from logproof.model.cluster import events
from logproof.model.cluster.observer import Observer
from logproof.model.cluster.producer_state import ProducerStateSwitches
from logproof.model.cluster.settings import KAFKA
from logproof.model.deployment import OUTSIDE, Deployment, System
from logproof.model.events import NEVER, Event, Message
from logproof.model.group.settings import Protocol
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.protocol import (
    NO_EPOCH,
    NO_PRODUCER_ID,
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
from logproof.systems.wire.judges import Judges

GROUPS: Final = GroupSettings(Protocol.COOPERATIVE, group_id="", topics=(), group_initial_rebalance_delay_ms=0)
"""To the coordinator, a classic group is cooperative: it rebalances whenever a member says something new."""
COMPACTED: Final = (("cleanup.policy", "compact"),)
SETTINGS: Final = replace(
    KAFKA,
    topics=(),
    offsets_topic=Topic(OFFSETS_TOPIC, is_compacted=True, configs=COMPACTED),
    group_defaults=GROUPS,
    replica_fetch_backoff_ms=10,
    replica_fetch_wait_max_ms=1_000,
    fetch_size=8,
    producer_switches=ProducerStateSwitches(any_first_sequence=True),  # as in Apache Kafka 4.4
    load_batches=1_000,
    log_cleanup_interval_ms=30_000,
)
LOSS_SECONDS: Final = 0.2
"""After so long, a node notices that a message is lost."""
JUDGEMENT_SECONDS: Final = 1.0


class LiveCluster:
    """Three brokers and a controller. It must be created and used on a running event loop.

    The judges take seconds to compile, and some of the time of each request. They can be left out.
    """

    def __init__(self, transaction_version: int = 1, *, is_judged: bool = True) -> None:
        self._is_judged = is_judged
        self.loop, self.transaction_version = asyncio.get_running_loop(), transaction_version
        log = Topic(TRANSACTIONS_TOPIC, is_compacted=True, configs=COMPACTED)
        self.transactions = TransactionSettings(transaction_version, log, group=GROUPS)
        self.judges = Judges(self.transactions)
        system = System(replace(SETTINGS, transactions=self.transactions))
        self._nodes = Deployment(system, self.judges if is_judged else Observer())
        self.model = self.judges.cluster = self._nodes.cluster
        self.brokers = range(SETTINGS.brokers)
        self.down, self.cut = set[int](), set[int]()
        self.on_kill: list[Callable[[int], None]] = []
        self.failure: BaseException | None = None
        """The first exception of the brokers' own code."""
        self._zero_ms = epoch_ms() - round(self.loop.time() * 1000)
        self._numbers, self._lives = count(), Counter[int]()
        self._waiting: dict[RequestId, asyncio.Future[Any]] = {}
        self._arrivals = deque[Message]()
        self._is_closed = False
        self._settle()
        self._judge_regularly()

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

    def ask(self, broker: int, request: Request) -> asyncio.Future[Any]:
        """Take a request to a broker. Cancel the future if no response is to come."""
        request_id, answer = RequestId(OUTSIDE, next(self._numbers)), self.loop.create_future()
        self._waiting[request_id] = answer
        answer.add_done_callback(lambda _: self._waiting.pop(request_id, None))
        if broker not in self.down:
            if self._is_judged and isinstance(request, GroupRequest):
                self.judges.show_group(broker, request, is_handled=False)
            self.model.handle(broker, request_id, request, self.now)
            if self._is_judged and isinstance(request, GroupRequest):
                self.judges.show_group(broker, request, is_handled=True)
            self._nodes.send_answers()
            self._settle()
        return answer

    def perform(self, event: Event) -> bool:
        """Carry out an event, and all that follows at once. Returns False if it is impossible now."""
        is_possible = self._nodes.perform(event, self.now)
        self._settle()
        return is_possible

    def close(self) -> None:
        """Stop all timers. Raises an exception of the brokers, or AssertionError if they have broken their spec."""
        self._is_closed = True
        if self.failure is not None:
            raise self.failure
        self.judges.judge(is_last=True)
        assert not self.judges.wrong, f"the reference cluster has broken its spec: {self.judges.wrong[0]}"

    # -- faults

    def kill(self, broker: int) -> None:
        """Stop a broker. Its connections close, and its log stays."""
        self.down.add(broker)
        self._lives[broker] += 1
        for tell in self.on_kill:
            tell(broker)
        self.perform(events.Fence(broker))

    def restart(self, broker: int) -> None:
        """Start a broker that was killed."""
        if broker in self.down:
            self.down.remove(broker)
            self.perform(events.Restart(broker))

    def cut_off(self, broker: int) -> None:
        """Cut a broker off from the other nodes. Clients still reach it, and it does not learn that it is deposed."""
        self.cut.add(broker)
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
        self.ask(leader or 0, InitTransactionsRequest(transactional_id, (NO_PRODUCER_ID, NO_EPOCH))).cancel()

    def move_leader(self, partition: PartitionId) -> int | None:
        """Let the next replica that is in sync lead. Returns it, or None if there is none."""
        state = self.model.metadata.partitions[partition]
        first = state.replicas.index(state.leader) + 1 if state.leader is not None else 0
        others = (*state.replicas[first:], *state.replicas[:first])
        return next((broker for broker in others if self.perform(events.Elect(partition, broker))), None)

    # -- time

    def _settle(self) -> None:
        """Deliver messages until none is on its way, start the timers, and hand out the responses."""
        model = self._nodes
        while model.effects or self._arrivals:
            for effect in model.effects:
                if isinstance(effect, Message):
                    self._arrivals.append(effect)
                elif effect.delay_ms < NEVER // 2:
                    end = partial(self._end_timer, effect.event, effect.node, self._lives[effect.node])
                    self.loop.call_later(effect.delay_ms / 1000 + 0.001 * (effect.delay_ms > 0), end)
            model.effects.clear()
            if self._arrivals:
                self._deliver(self._arrivals.popleft())
        for answer in model.answers:
            future = self._waiting.get(answer.request_id)
            if future is not None and not future.done() and answer.broker not in self.down:
                future.set_result(answer.response)
        model.answers.clear()

    def _deliver(self, message: Message) -> None:
        ends = {message.sender, message.receiver}
        if ends.isdisjoint(self.down) and (ends.isdisjoint(self.cut) or len(ends) == 1):
            self._nodes.perform(message.delivery, self.now)
        elif message.loss is not None:
            self.loop.call_later(LOSS_SECONDS, self._end_timer, message.loss)

    def _end_timer(self, event: Event, node: int | None = None, life: int = 0) -> None:
        if not self._is_closed and (node is None or (node not in self.down and life == self._lives[node])):
            try:
                self.perform(event)
            except Exception as error:  # noqa: BLE001 - `close` raises it
                self.failure = self.failure or error

    def _judge_regularly(self) -> None:
        if not self._is_closed:
            self.judges.judge()
            self.loop.call_later(JUDGEMENT_SECONDS, self._judge_regularly)
