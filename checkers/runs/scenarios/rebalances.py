"""Questions of people who run consumer groups, each with a short course of events that answers it.

The groups have Apache Kafka's own timeouts, and a second of theirs is a second of simulated time. Nothing is drawn but
latencies of up to 10 ms, so that only the named events disturb the group.

Source: Apache Kafka's documentation of the consumer's settings and of group.consumer.heartbeat.interval.ms.
Left out: judges. They watch the random runs of the same code.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from string import ascii_uppercase
from typing import Final

from logproof.checkers.runs.judges.ledger import Ledger
from logproof.checkers.runs.scenarios.course import SECOND, Course, Happening, Settings
from logproof.checkers.runs.scenarios.readers import Readers
from logproof.checkers.runs.users import Nobody
from logproof.checkers.simulation.choices import choices_from_seed
from logproof.checkers.simulation.world.recipes import CALM
from logproof.checkers.simulation.world.world import World
from logproof.model.client.events import Close, KeepBusy
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.cluster.partition import batch_of
from logproof.model.cluster.settings import KAFKA
from logproof.model.cluster.settings import Settings as ClusterSettings
from logproof.model.deployment import Deployment, System
from logproof.model.events import CLIENT, NOBODY
from logproof.model.group.observer import Observer
from logproof.model.group.settings import Protocol
from logproof.model.protocol import OFFSETS_TOPIC, ProduceRequest, RequestId, Topic

START_MS: Final = 60 * SECOND
"""By then, the group is stable. The first event happens now."""
STORE: Final = 3
"""The broker that has the topic. Nothing happens to it."""
GOLDEN_RATIO: Final = 0.618
"""Its multiples spread the heartbeats of consumers evenly, as those of a group that has run for long."""
WRITING_MS: Final = 12 * SECOND
"""Records come from so long before the first event on, which is longer than the time between two commits."""
RECORD_INTERVAL_MS: Final = 200
"""Every partition gets a record so often. Applications poll as often."""
DEFAULTS: Final[Mapping[Protocol, Settings]] = {
    Protocol.EAGER: Settings(Protocol.EAGER, "range"),
    Protocol.COOPERATIVE: Settings(Protocol.COOPERATIVE, "cooperative-sticky"),
    Protocol.CONSUMER: Settings(Protocol.CONSUMER, "server-uniform", heartbeat_interval_ms=5 * SECOND),
}
"""Each protocol with the assignor that it uses by default, and the heartbeat interval that Apache Kafka gives it."""


@dataclass(frozen=True, slots=True)
class Scenario:
    """A question, its answer, and what happens."""

    question: str
    answer: str
    happenings: Callable[[int], Sequence[Happening]]
    """What happens to a group with so many consumers."""
    joining: int = 0
    """How many more consumers join later."""
    static_members: bool = False
    """Whether all consumers have a group.instance.id."""


def let_one_join(members: int) -> Sequence[Happening]:
    """One more consumer joins."""
    return (Happening(START_MS, f"consumer {name_of(CLIENT + members)} joins", "join", CLIENT + members),)


def pause_one(_members: int) -> Sequence[Happening]:
    """One consumer stands still for a minute."""
    return (Happening(START_MS, "consumer B pauses for a minute", "pause", CLIENT + 1, 60 * SECOND),)


def keep_one_busy(members: int) -> Sequence[Happening]:
    """An application takes a minute for its records, while another consumer joins."""
    text = "the application of consumer B needs a minute for its records"
    busy = Happening(START_MS, text, "keep_busy", CLIENT + 1, 60 * SECOND)
    return busy, *(replace(joins, at_ms=START_MS + 5 * SECOND) for joins in let_one_join(members))


def restart_all(members: int) -> Sequence[Happening]:
    """Each consumer restarts in turn, which takes 5 s."""
    return tuple(
        Happening(
            START_MS + 15 * SECOND * k, f"consumer {name_of(CLIENT + k)} restarts", "close", CLIENT + k, 5 * SECOND
        )
        for k in range(members)
    )


def lose_coordinator(_members: int) -> Sequence[Happening]:
    """The broker that coordinates the group dies. When its session ends after 9 s, another one takes its place."""
    return (Happening(START_MS, "the coordinator dies", "crash", 0, 60 * SECOND),)


SCENARIOS: Final[Mapping[str, Scenario]] = {
    "rebalance": Scenario(
        "What does it cost when a consumer joins my group?",
        "An eager group stops as a whole until all consumers have heard of it, which takes up to a "
        "heartbeat.interval.ms. In a cooperative group and with KIP-848, only the partitions that move stand still.",
        let_one_join,
        joining=1,
    ),
    "member-pauses": Scenario(
        "What happens to my group when a member pauses for a minute?",
        "Nobody reads its partitions until its session.timeout.ms is over. Then the others take them, and read again "
        "what it had not committed. When it comes back, there is another rebalance.",
        pause_one,
    ),
    "slow-member": Scenario(
        "What happens when one application is slow while another consumer joins?",
        "An eager group stands still until the slow application polls again, or until max.poll.interval.ms is over. "
        "In a cooperative group and with KIP-848, the others go on.",
        keep_one_busy,
        joining=1,
    ),
    "members-restart": Scenario(
        "What does a rolling restart of my consumers cost?",
        "Two rebalances for each consumer. An eager group moves all partitions each time.",
        restart_all,
    ),
    "static-members-restart": Scenario(
        "Does a group.instance.id make a rolling restart cheaper?",
        "Yes. No partition moves if each consumer is back within its session.timeout.ms. Nobody reads its partitions "
        "meanwhile.",
        restart_all,
        static_members=True,
    ),
    "coordinator-dies": Scenario(
        "Do my consumers stop when the group coordinator dies?",
        "No. They go on with their partitions, and find the new coordinator. Until then, nobody can commit or join.",
        lose_coordinator,
    ),
}
"""The recipes of `logproof simulate cluster --recipe` that are about consumer groups."""
COMPARISON: Final = "protocols"
"""One more recipe: it compares the protocols in all others."""
QUESTIONS: Final[Mapping[str, tuple[str, str]]] = {
    **{name: (scenario.question, scenario.answer) for name, scenario in SCENARIOS.items()},
    COMPARISON: (
        "Which protocol costs my groups the least?",
        "KIP-848 or the cooperative one. An eager group stops as a whole in each rebalance.",
    ),
}
"""The question and the answer of each recipe about consumer groups."""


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

    def __init__(self, create: Callable[[Ledger], Observer]) -> None:
        """Create the observer of the group."""
        super().__init__()
        self.group = create(self)

    def observe_group(self, _group_id: str) -> Observer:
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


def name_of(client: int) -> str:
    """The letters of a consumer: A to Z, then AA to AZ, and so on."""
    more, letter = divmod(client - CLIENT, len(ascii_uppercase))
    return (name_of(CLIENT + more - 1) if more else "") + ascii_uppercase[letter]
