"""Random runs with transactions: producers write inputs, and processors turn each into an output exactly once.

Besides the faults of all runs, processors crash, hang, abort, and are replaced while they go on. Requests that their
senders have given up arrive late. Epochs run out and transactional ids expire within a run.

Source: swarm testing (Groce and others, 2012).
Left out: retention, compaction and unclean elections, and topics that change.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from logproof.checkers.runs.cluster import ClusterRun
from logproof.checkers.runs.judged_run import Result, live
from logproof.checkers.runs.judges.convergence import IDLE, excuse_for, is_idle
from logproof.checkers.runs.known_switches import version_for
from logproof.checkers.runs.random_runs import Order, draw_cluster, draw_group, draw_producer, topic_of
from logproof.checkers.runs.users import ClusterUsers
from logproof.checkers.simulation.choices import Choices, choices_from_seed
from logproof.checkers.simulation.world.faults import Faults, draw_faults
from logproof.checkers.simulation.world.world import World
from logproof.model.client import events
from logproof.model.client.transactional_producer import Phase
from logproof.model.cluster.events import Elect, ReadMetadata
from logproof.model.deployment import Deployment, System
from logproof.model.events import CLIENT, NEVER, Event
from logproof.model.protocol import (
    ACKS_ALL,
    OFFSETS_TOPIC,
    OUTPUT_TOPIC,
    TRANSACTIONS_TOPIC,
    AddPartitionsToTxnRequest,
    EndTxnRequest,
    InitTransactionsRequest,
    Request,
    TransactionalProduceRequest,
    TxnOffsetCommitRequest,
    WriteTxnMarkerRequest,
)
from logproof.model.transactions.settings import TransactionSettings

LATE = (
    TransactionalProduceRequest,
    TxnOffsetCommitRequest,
    EndTxnRequest,
    WriteTxnMarkerRequest,
    InitTransactionsRequest,
)
"""The requests that are worth delivering long after they were lost."""
PRESETS = {"transactions": None, "transactions=1": 1, "transactions=2": 2}
"""The version of transactions in each way to draw these runs; None if it is drawn, too."""
EVENTS_FACTOR = 3
"""A transaction takes some hundred events, so these runs have so many times as many as others."""


def draw_system(seed: int, choices: Choices, order: Order) -> System:
    """A cluster with one producer, and two transactional ids with two processors each."""
    bugs, shape = order.bugs, order.shape
    brokers = shape.brokers or choices.pick((3, 3, 3, 2, 4), "brokers")
    replicas, partitions = min(brokers, 3), shape.partitions or 2
    group = replace(
        draw_group(choices, "processors", ("t",), bugs),
        enable_auto_commit=False,
        offsets_check_interval_ms=NEVER,
        offsets_retention_ms=NEVER,
        offsets_retention_check_interval_ms=NEVER // 2,
        processing_ms=choices.between(30, 60, "time between polls in ms"),
        max_poll_interval_ms=choices.pick((200, 400, 2000), "poll interval in ms"),
    )
    transactions = TransactionSettings(
        version=PRESETS[order.preset] or version_for(bugs) or choices.between(1, 2, "version of transactions"),
        topic=topic_of(TRANSACTIONS_TOPIC, choices.between(1, 2, "partitions of the transaction log"), replicas),
        output_topic=topic_of(OUTPUT_TOPIC, partitions, replicas),
        group=group,
        transaction_timeout_ms=choices.pick((400, 800, 2500), "transaction timeout in ms"),
        transactional_id_expiration_ms=choices.pick((NEVER // 2, 500), "expiration of transactional ids in ms"),
        request_timeout_ms=choices.between(60, 200, "request timeout in ms"),
        retry_backoff_ms=10,
        max_epoch=choices.pick((32_767, 3, 5), "last producer epoch"),
        switches=bugs.transactions,
    )
    cluster, offsets = draw_cluster(seed, choices, bugs, brokers, 3), topic_of(OFFSETS_TOPIC, 1, replicas)
    cluster = replace(
        cluster,
        quorum=cluster.quorum if choices.happens("a quorum of controllers", once_in=4) else None,
        topics=transactions.topics_beside(topic_of("t", partitions, replicas), offsets),
        offsets_topic=offsets,
        transactions=transactions,
    )
    return System(cluster, (draw_producer(choices, bugs, ACKS_ALL),), processors=("a", "b", "a", "b"))


class TransactionUsers:
    """The users of any cluster, and what happens to processors. See `world.Inhabitants`."""

    def __init__(self, system: Deployment, choices: Choices) -> None:
        """Draw how often things happen."""
        self.system, self.choices, self.others = system, choices, ClusterUsers(system, choices)
        numbers = [processor.number for processor in system.processors]
        self.nodes: Sequence[int] = (*self.others.nodes, *numbers)
        self.mortals: Sequence[int] = (*self.others.mortals, *numbers[:2])
        self.request_interval_ms = choices.between(5, 20, "request interval in ms")
        if choices.flag("only clean restarts") or len(system.cluster.brokers) < 3:
            self.others.loses_records = self.others.loses_disks = False
        self.once_in = {
            disturb: choices.pick((often, 4 * often, 1000), "requests from one disturbance to the next")
            for disturb, often in (
                (self.deliver_late, 2),
                (self.abort, 10),
                (self.stall, 8),
                (self.take_over, 80),
                (self.replace_coordinator, 15),
            )
        }

    def next_request(self) -> Event | None:
        """Disturb a processor, or do what other users do. Inputs are few, so that transactions are small."""
        for disturb, once_in in self.once_in.items():
            if self.choices.happens("disturbance", once_in=once_in) and (event := disturb()):
                return event
        event = self.others.next_request()
        return (
            events.Send(event.client, 1 + event.count % 2, "t", event.key) if isinstance(event, events.Send) else event
        )

    def deliver_late(self) -> Event | None:
        """Let a request arrive that was given up, most often when it can do harm to the next transaction."""
        phases = {it.number: it.producer.phase for it in self.system.processors if it.is_running}
        is_any_time = self.choices.happens("a late request at any time", once_in=30)

        def is_harmful(sender: int, request: Request) -> bool:
            if isinstance(request, EndTxnRequest):
                return phases.get(sender) is Phase.WRITING
            if isinstance(request, WriteTxnMarkerRequest):
                own = (it.producer for it in self.system.processors if it.producer.producer == request.producer)
                has_records = Phase.STAGING, Phase.ENDING
                return any(it.phase in has_records and it.transaction.commits != request.committed for it in own)
            return phases.get(sender) is Phase.STAGING or isinstance(request, TransactionalProduceRequest)

        late = [
            events.HandleRequest(client.number, number, exchange.broker)
            for client in self.system.clients.values()
            for number, exchange in client.exchanges.items()
            if exchange.done is None and isinstance(exchange.request, LATE)
            if is_any_time or is_harmful(client.number, exchange.request)
        ]
        return self.choices.pick(late, "late request") if late else None

    def replace_coordinator(self) -> Event | None:
        """Elect another coordinator while a processor writes."""
        cluster = self.system.cluster
        partition = cluster.partitions[self.choices.pick(cluster.metadata.topics[TRANSACTIONS_TOPIC], "partition")]
        others = sorted(partition.state.isr - {partition.state.leader})
        is_due = others and any(it.producer.phase is Phase.WRITING for it in self.system.processors)
        return Elect(partition.id, self.choices.pick(others, "leader")) if is_due else None

    def abort(self) -> Event | None:
        """Let a processor abort."""
        busy = [it.number for it in self.system.processors if it.producer.phase in (Phase.WRITING, Phase.STAGING)]
        return events.AbortTransaction(self.choices.pick(busy, "processor")) if busy else None

    def stall(self) -> Event | None:
        """Let a processor hang within a transaction."""
        phase = self.choices.pick((Phase.WRITING, Phase.STAGING, Phase.ENDING), "phase")
        busy = [it.number for it in self.system.processors if it.producer.phase is phase]
        duration_ms = self.choices.between(200, 1200, "time in ms")
        return events.KeepBusy(self.choices.pick(busy, "processor"), duration_ms) if busy else None

    def take_over(self) -> Event | None:
        """Replace a processor."""
        idle = [it.number for it in self.system.processors if not it.is_running]
        return events.TakeOver(self.choices.pick(idle, "processor")) if idle else None

    def restart(self, node: int) -> Event:
        """Restart a node."""
        return self.others.restart(node)


class Mischief:
    """A run as its world sees it, with the delays that transactions must survive.

    Some requests are lost, some verifications are slow, and some coordinators hear late that they are replaced.
    """

    def __init__(self, run: ClusterRun, choices: Choices) -> None:
        """Draw how often."""
        self.run, self.choices, self.effects = run, choices, run.effects
        self.once_in: dict[type, int] = {
            kind: choices.pick((3, 10, 1000), "cases from one mishap to the next")
            for kind in (*LATE, AddPartitionsToTxnRequest, Elect)
        }
        self.world: World | None = None
        self.held: dict[tuple[int, int | None], int] = {}
        """Until when a broker hears nothing of one of its requests, or (None) reads no metadata."""

    def perform(self, event: Event, now: int = 0) -> bool:
        """Carry out an event, unless it is lost or put off."""
        world = self.world
        if world is None or world.is_calm:
            return self.run.perform(event, now)
        until_ms = 0
        if isinstance(event, events.TakeAnswer | events.GiveUp):
            until_ms = self.held.get((event.client, event.correlation_id), 0)
        elif isinstance(event, ReadMetadata):
            until_ms = self.held.get((event.broker, None), 0)
        elif isinstance(event, Elect) and self.choices.happens("mishap", once_in=self.once_in[Elect]):
            leader = self.run.cluster.partitions[event.partition].state.leader
            self.held[leader or 0, None] = world.now + self.choices.between(500, 2000, "time without metadata in ms")
        elif isinstance(event, events.HandleRequest) and self.loses(event, world.now):
            return False
        if world.now < until_ms:
            world.after(until_ms - world.now, partial(world.perform, event))
            return False
        return self.run.perform(event, now)

    def loses(self, event: events.HandleRequest, now: int) -> bool:
        """Whether a request is lost. That of a verification is not, but its answer may be slow."""
        exchange = self.run.system.clients[event.client].exchanges.get(event.correlation_id)
        if exchange is None or exchange.done is None or type(exchange.request) not in self.once_in:
            return False
        is_hit = self.choices.happens("mishap", once_in=self.once_in[type(exchange.request)])
        if is_hit and event.client < CLIENT and isinstance(exchange.request, AddPartitionsToTxnRequest):
            self.held[event.client, event.correlation_id] = now + self.choices.between(100, 600, "delay in ms")
        return is_hit and isinstance(exchange.request, LATE)


def draw_hardship(choices: Choices) -> Faults:
    """The faults of any run. In most runs they are rarer, since a transaction needs many nodes at once."""
    faults, factor = draw_faults(choices), choices.pick((1, 3, 6), "times as long between faults")
    return replace(
        faults,
        partition_interval_ms=factor * faults.partition_interval_ms,
        pause_interval_ms=factor * faults.pause_interval_ms,
        crash_interval_ms=factor * faults.crash_interval_ms,
        jump_interval_ms=factor * faults.jump_interval_ms,
    )


def simulate(seed: int, order: Order, *, has_specs: bool = True) -> Result:
    """The run of a seed: events under faults, and then healing."""
    choices = choices_from_seed(seed)
    run = ClusterRun(draw_system(seed, choices, order), has_specs=has_specs)
    users, drawn = TransactionUsers(run.system, choices), draw_hardship(choices)
    run.faults = order.faults or drawn
    users.others.follow(run.faults)
    mischief = Mischief(run, choices)
    world = mischief.world = World(mischief, users, run.faults, choices)
    wrong = live(run, world, EVENTS_FACTOR * order.events, lambda: bool(excuse_for(run.cluster)))
    if wrong is not None or is_idle(run.cluster):
        return run.result(wrong, "" if wrong else IDLE)
    return run.result(*run.finish(world))
