"""Questions of people who run consumer groups, each with a short course of events that answers it.

The groups have Apache Kafka's own timeouts, and a second of theirs is a second of simulated time. Nothing is drawn but
latencies of up to 10 ms, so that only the named events disturb the group.

Source: Apache Kafka's documentation of the consumer's settings and of group.consumer.heartbeat.interval.ms.
Left out: judges. They watch the random runs of the same code.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from logproof.checkers.runs.judges.ledger import Ledger
from logproof.checkers.runs.scenarios.course import Course
from logproof.checkers.runs.scenarios.questions import SECOND, START_MS, Happening, Scenario, Settings
from logproof.checkers.runs.scenarios.readers import Readers
from logproof.checkers.runs.users import Nobody
from logproof.checkers.simulation.choices import choices_from_seed
from logproof.checkers.simulation.world.recipes import CALM
from logproof.checkers.simulation.world.world import World
from logproof.model.client.events import Close, KeepBusy
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.cluster.observer import GroupObserver
from logproof.model.cluster.partition import batch_of
from logproof.model.cluster.settings import KAFKA
from logproof.model.cluster.settings import Settings as ClusterSettings
from logproof.model.deployment import Deployment, System
from logproof.model.events import CLIENT, NOBODY
from logproof.model.protocol import OFFSETS_TOPIC, ProduceRequest, RequestId, Topic

STORE: Final = 3
"""The broker that has the topic. Nothing happens to it."""
GOLDEN_RATIO: Final = 0.618
"""Its multiples spread the heartbeats of consumers evenly, as those of a group that has run for long."""
WRITING_MS: Final = 12 * SECOND
"""Records come from so long before the first event on, which is longer than the time between two commits."""
RECORD_INTERVAL_MS: Final = 200
"""Every partition gets a record so often. Applications poll as often."""


def system_of(settings: Settings, brokers: ClusterSettings = KAFKA) -> System:
    """Three brokers with the log of a group, a fourth one with its topic, and its consumers."""
    topic = Topic("t", settings.partitions, 1, 1, replicas=(STORE,))
    log = Topic(OFFSETS_TOPIC, is_compacted=True, replicas=tuple(range(STORE)))
    consumer = ConsumerSettings("earliest", fetch_max_wait_ms=500, group_id=settings.group_id)
    instances = (number if settings.static_members else None for number in range(settings.members))
    cluster = replace(brokers, brokers=STORE + 1, topics=(topic,), groups=(settings,), offsets_topic=log)
    return System(cluster, (), tuple(replace(consumer, group_instance_id=instance) for instance in instances))


class OneGroup(Ledger):
    """Watches a cluster with one group."""

    def __init__(self, create: Callable[[Ledger], GroupObserver]) -> None:
        """Create the observer of the group."""
        super().__init__()
        self.group = create(self)

    def observe_group(self, _group_id: str) -> GroupObserver:
        """The observer of the group."""
        return self.group


def write(world: World, system: Deployment, partitions: Iterable[int]) -> None:
    """Let a producer that waits for no answer append a record to some partitions."""
    request = ProduceRequest(0, 0, tuple((partition, batch_of(0).data) for partition in partitions))
    system.cluster.handle(STORE, RequestId(NOBODY, 0), request, world.now)
    system.send_answers()
    world.schedule_effects()


class PlannedWorld(World):
    """A world in which nothing goes wrong but what is planned, and in which all partitions get records."""

    def __init__(self, settings: Settings, starts: Mapping[int, int]) -> None:
        """Begin at time 0. `starts` has the time at which each consumer starts."""
        self.readers = Readers(settings.partitions, settings.processing_ms, lambda: self.now)
        self.group = Deployment(system_of(settings), OneGroup(lambda _: self.readers))
        super().__init__(self.group, Nobody(), replace(CALM, timeout_ms=SECOND), choices_from_seed(0))
        for client, at_ms in starts.items():
            self.crash_node(client, max(at_ms, 1))

    def write(self) -> None:
        """Append a record to each partition, again and again."""
        write(self, self.group, range(len(self.readers.partitions)))
        self.after(RECORD_INTERVAL_MS, self.write)

    def let_happen(self, happening: Happening) -> None:
        """Disturb the group."""
        kind, node, duration_ms = happening.kind, happening.node, happening.duration_ms
        if kind == "pause":
            self.pause_node(node, duration_ms)
        elif kind == "crash":
            self.crash_node(node, duration_ms)
        elif kind != "join":
            self.perform((Close if kind == "close" else KeepBusy)(node, duration_ms))


def play(scenario: Scenario, settings: Settings) -> Course:
    """Let a group go through a scenario. `settings.members` are there from the beginning."""
    happenings = scenario.happenings(settings.members)
    settings = replace(
        settings,
        members=settings.members + scenario.joining,
        static_members=scenario.static_members,
        processing_ms=RECORD_INTERVAL_MS,
    )
    starts = {CLIENT + k: round(GOLDEN_RATIO * k % 1 * settings.heartbeat_interval_ms) for k in range(settings.members)}
    starts |= {happening.node: happening.at_ms for happening in happenings if happening.kind == "join"}
    world = PlannedWorld(settings, starts)
    world.after(START_MS - WRITING_MS, world.write)
    for happening in happenings:
        world.after(happening.at_ms, partial(world.let_happen, happening))
    end_ms = max(happening.at_ms + happening.duration_ms for happening in happenings) + 40 * SECOND
    while world.now < end_ms:
        world.run(len(world.plan) + 100)
    return Course(settings, happenings, world.readers, end_ms)
