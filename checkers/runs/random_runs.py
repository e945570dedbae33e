"""Random runs of the reference cluster: a seed draws the system, its users and its faults. Afterwards it is healed.

There is one kind of system, and three ways to draw it:

- `cluster` has producers and consumers. In half of the runs there is one partition. The others have topics of all
  kinds, which may change, and groups. In some runs, producers are not idempotent, or elections are unclean.
- `replication` has one partition and no clients, so that few events show a bug of the brokers or the controllers.
- `groups` has one group, which reads from a broker without faults. So most events are about the group and its log.

Time limits are shorter than in Kafka, so that more happens.

Source: swarm testing (Groce and others, 2012); the configuration of Apache Kafka.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final, NamedTuple

from logproof.checkers.runs import quorum
from logproof.checkers.runs.cluster import ClusterRun
from logproof.checkers.runs.disks import draw_storage
from logproof.checkers.runs.judged_run import Result, live
from logproof.checkers.runs.judges.convergence import IDLE, draw_missing, excuse_for, is_idle
from logproof.checkers.runs.known_switches import NO_BUGS, Bugs
from logproof.checkers.runs.users import ClusterUsers
from logproof.checkers.simulation.choices import Choices, choices_from_seed
from logproof.checkers.simulation.world.faults import EVENTS, Faults, draw_faults
from logproof.checkers.simulation.world.links import NO_LINKS
from logproof.checkers.simulation.world.world import World
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.settings import Settings, one_partition
from logproof.model.deployment import System
from logproof.model.events import NEVER
from logproof.model.group.assignors.catalogue import assignors_of
from logproof.model.group.settings import Protocol
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.protocol import ACKS_ALL, OFFSETS_TOPIC, Topic
from logproof.model.quorum.node import Settings as QuorumSettings

FETCH_SIZE: Final = 8
"""So many batches fit a fetch response."""
QUORUM_SEEDS: Final = 1 << 65
LEAST_WAIT_MS: Final = 25
"""Controllers hold fetches back for at least so long, so that brokers do most of what happens in a run."""
MANY: Final = 60
"""More members than any group here has."""


class Shape(NamedTuple):
    """The size of a system. What is None is drawn. `partitions` are those of each topic."""

    topics: int | None = None
    partitions: int | None = None
    groups: int | None = None
    brokers: int | None = None


@dataclass(frozen=True, slots=True)
class Order:
    """What is asked of the run of each seed. `faults` replace those that the seed draws."""

    preset: str = "cluster"
    bugs: Bugs = NO_BUGS
    events: int = EVENTS
    faults: Faults | None = None
    shape: Shape = field(default_factory=Shape)


# ----------------------------------------------------------------------------------------------------------- the system


def draw_quorum(seed: int, bugs: Bugs = NO_BUGS) -> QuorumSettings | None:
    """The controllers of a run: a single one (None) in every fourth run, else three. A single one has no bugs.

    These choices are apart from all others, so a seed has the same brokers, users and faults with both.
    """
    choices = choices_from_seed(QUORUM_SEEDS + seed)
    if choices.happens("a single controller", once_in=4) and bugs.quorum == NO_BUGS.quorum:
        return None
    settings = replace(quorum.draw_settings(choices, bugs.quorum), nodes=3, voters=3)
    return replace(settings, fetch_wait_max_ms=max(settings.fetch_timeout_ms // 4, LEAST_WAIT_MS))


def topic_of(name: str, partitions: int, replicas: int) -> Topic:
    """A topic. Its min.insync.replicas is not drawn, since each pair of numbers takes a spec that must be compiled."""
    return Topic(name, partitions, replicas, (replicas + 1) // 2)


def draw_cluster(seed: int, choices: Choices, bugs: Bugs, brokers: int, patience: int = 1) -> Settings:
    """A cluster with one partition. With more patience, its brokers talk less."""
    session_timeout_ms = patience * choices.between(50, 300, "session timeout in ms")
    return Settings(
        brokers,
        one_partition(brokers, (brokers + 1) // 2),
        disk=draw_storage(seed),
        quorum=draw_quorum(seed, bugs),
        seed=seed % QUORUM_SEEDS,
        replica_fetch_wait_max_ms=patience * choices.between(20, 200, "fetch wait in ms"),
        fetch_size=FETCH_SIZE,
        replica_lag_time_max_ms=patience * choices.between(20, 200, "replica lag in ms"),
        broker_session_timeout_ms=session_timeout_ms,
        broker_heartbeat_interval_ms=session_timeout_ms // 2,
        load_batches=choices.pick((1, 3, 50), "batches read at a time"),
        switches=bugs.cluster,
        producer_switches=bugs.state,
    )


def draw_topic(choices: Choices, name: str, partitions: int, brokers: int) -> Topic:
    """A topic that keeps its records, removes old or replaced ones, or may lose some."""
    topic = topic_of(name, partitions, choices.between(min(2, brokers), min(3, brokers), "replication factor"))
    kind = choices.pick(("whole", "whole", "whole", "retention", "compaction", "unclean"), "kind of topic")
    retention_ms = choices.between(20, 400, "retention in ms") if kind == "retention" else None
    return replace(
        topic,
        retention_ms=retention_ms,
        is_compacted=kind == "compaction",
        unclean_leader_election_enable=kind == "unclean",
    )


def draw_producer(choices: Choices, bugs: Bugs, acks: int | None = None) -> ProducerSettings:
    """The configuration of all producers of a run. In most runs, they are as careful as they can be."""
    is_weak = choices.happens("weaker producers", once_in=8) if acks is None else acks != ACKS_ALL
    timeout_ms, linger_ms = (
        choices.pick((50, 150, 400, 1000), "request timeout in ms"),
        choices.between(0, 10, "linger"),
    )
    return ProducerSettings(
        acks=acks if acks is not None else choices.pick((ACKS_ALL, 1, 0), "acks") if is_weak else ACKS_ALL,
        enable_idempotence=not is_weak,
        batch_size=choices.pick((1, 1, 100, 300), "batch size"),
        linger_ms=linger_ms,
        buffer_memory=choices.pick((4000, 1000, 400), "buffer memory"),
        max_block_ms=choices.between(50, 1000, "longest block in ms"),
        max_in_flight_requests=choices.pick((5, 5, 5, 2, 1), "requests in flight"),
        request_timeout_ms=timeout_ms,
        delivery_timeout_ms=timeout_ms * choices.between(1, 8, "request timeouts until delivery") + linger_ms,
        retry_backoff_ms=choices.between(1, 20, "backoff in ms"),
        retry_backoff_max_ms=100,
        metadata_max_age_ms=choices.between(50, 1000, "age of metadata in ms"),
        switches=bugs.producer,
    )


def draw_clients(choices: Choices, cluster: Settings, bugs: Bugs, acks: int | None = None) -> System:
    """A cluster with producers, and with consumers that read all topics."""
    producer = draw_producer(choices, bugs, acks)
    consumers = [
        ConsumerSettings(
            "earliest",
            client_rack=choices.choose(cluster.brokers, "rack") if choices.flag("reads from followers") else None,
            request_timeout_ms=producer.request_timeout_ms,
            retry_backoff_ms=producer.retry_backoff_ms,
            metadata_max_age_ms=producer.metadata_max_age_ms,
            topics=tuple(topic.name for topic in cluster.topics),
            switches=bugs.consumer,
        )
        for _ in range(choices.between(1, 2, "consumers"))
    ]
    return System(cluster, (producer,) * choices.between(1, 3, "producers"), tuple(consumers))


def draw_group(choices: Choices, group_id: str, topics: tuple[str, ...], bugs: Bugs) -> GroupSettings:
    """The protocol and the time limits of a group."""
    protocol = choices.pick((*Protocol, Protocol.CONSUMER), "protocol")
    heartbeat_interval_ms = choices.between(20, 60, "heartbeat interval in ms")
    return GroupSettings(
        protocol,
        choices.pick(assignors_of(protocol), "assignor"),
        group_id,
        topics,
        group_max_size=MANY,
        session_timeout_ms=heartbeat_interval_ms * choices.between(3, 10, "heartbeats in a session timeout"),
        heartbeat_interval_ms=heartbeat_interval_ms,
        processing_ms=choices.between(10, 40, "time between polls in ms"),
        max_poll_interval_ms=choices.between(100, 1000, "poll interval in ms"),
        commits_old_positions=choices.flag("old positions are committed again"),
        auto_commit_interval_ms=choices.between(20, 200, "commit interval in ms"),
        offsets_check_interval_ms=choices.pick((NEVER, 100, 20), "interval between questions for all offsets in ms"),
        request_timeout_ms=choices.between(20, 200, "request timeout in ms"),
        retry_backoff_ms=10,
        max_poll_records=choices.between(1, 20, "records of a poll"),
        group_initial_rebalance_delay_ms=choices.choose(50, "delay of the first rebalance in ms"),
        offsets_retention_ms=choices.between(200, 2000, "retention of offsets in ms"),
        offsets_retention_check_interval_ms=100,
        switches=bugs.group,
    )


def add_group(choices: Choices, system: System, bugs: Bugs, members_max: int) -> System:
    """The same system with another group, which reads all topics. Only large groups may be full."""
    cluster = system.cluster
    name = f"g{len(cluster.groups) + 1}" if cluster.groups else "g"
    group, members = (
        draw_group(choices, name, tuple(t.name for t in cluster.topics), bugs),
        choices.between(2, members_max, "members"),
    )
    is_modern, is_static = group.protocol is Protocol.CONSUMER, choices.flag("static members")
    least = int(is_modern and choices.flag("two consumers with the same instance id"))
    if members_max > 3 and choices.flag("no room for more members"):
        group = replace(group, group_max_size=members if is_modern else max(2, members - 1))
    consumer = ConsumerSettings(
        "earliest", None, group.request_timeout_ms, 10, 1000, 300, group_id=name, switches=bugs.consumer
    )
    consumers = (replace(consumer, group_instance_id=max(n, least) if is_static else None) for n in range(members))
    return replace(
        system, cluster=replace(cluster, groups=(*cluster.groups, group)), consumers=(*system.consumers, *consumers)
    )


def draw_system(seed: int, choices: Choices, order: Order) -> System:
    """The system of a run."""
    bugs, shape = order.bugs, order.shape
    brokers = shape.brokers or choices.between(2, 4, "brokers")
    if order.preset == "groups":
        cluster, count = draw_cluster(seed, choices, bugs, brokers, 2), shape.topics or choices.between(1, 2, "topics")
        topics = (
            replace(topic_of(name, shape.partitions or max(4 // count, 1), 1), replicas=(brokers,))
            for name in names_of(count)
        )
        log = replace(topic_of(OFFSETS_TOPIC, 1, brokers), is_compacted=True, replicas=tuple(range(brokers)))
        controllers = cluster.quorum if choices.happens("a quorum of controllers", once_in=6) else None
        system = System(
            replace(cluster, brokers=brokers + 1, topics=tuple(topics), offsets_topic=log, quorum=controllers)
        )
        return add_groups(choices, system, bugs, 1 if shape.groups is None else shape.groups, 5)
    is_large = any(shape[:3]) or (order.preset == "cluster" and choices.flag("several partitions"))
    if not is_large:
        is_unclean = choices.happens("unclean elections", once_in=6 if order.preset == "cluster" else 2)
        if order.preset == "cluster" and shape.brokers is None and choices.happens("one broker", once_in=8):
            brokers = 1
        topic = one_partition(brokers, (brokers + 1) // 2, is_unclean=is_unclean)
        cluster = replace(draw_cluster(seed, choices, bugs, brokers), topics=topic)
        return draw_clients(choices, cluster, bugs) if order.preset == "cluster" else System(cluster)
    count = shape.topics or choices.between(1, 2, "topics")
    cluster = replace(
        draw_cluster(seed, choices, bugs, brokers, 2),
        topics=tuple(
            draw_topic(choices, name, shape.partitions or max(4 // count, 1), brokers) for name in names_of(count)
        ),
        offsets_topic=replace(topic_of(OFFSETS_TOPIC, 2, min(brokers, 3)), is_compacted=True),
        log_cleanup_interval_ms=choices.between(50, 500, "cleanup interval in ms"),
    )
    system = draw_clients(choices, cluster, bugs) if order.preset == "cluster" else System(cluster)
    return add_groups(choices, system, bugs, choices.choose(3, "groups") if shape.groups is None else shape.groups, 3)


def add_groups(choices: Choices, system: System, bugs: Bugs, count: int, members_max: int) -> System:
    """The same system with groups. In some runs, their requests arrive after they were given up."""
    for _ in range(count):
        system = add_group(choices, system, bugs, members_max)
    return replace(system, delivers_abandoned=bool(count) and choices.happens("abandoned requests", once_in=6))


def names_of(count: int, first: str = "t") -> list[str]:
    """The names of topics or groups."""
    return [first, *(f"{first}{number}" for number in range(2, count + 1))]


# --------------------------------------------------------------------------------------------------------------- a run


def draw_hardship(choices: Choices, users: ClusterUsers, preset: str) -> Faults:
    """The faults of a run. Some runs aim at what only a sequence of faults shows."""
    faults, system = draw_faults(choices), users.system
    if (
        system.clients
        and len(system.cluster.partitions) > 1
        and choices.happens("topics change", once_in=3 if preset == "cluster" else 10)
    ):
        users.change_topics()
    if users.members is not None and choices.happens("the logs of groups are deleted", once_in=12):
        users.operations.append(users.delete_group_logs)
    if not system.senders:
        return faults
    if any(topic.unclean_leader_election_enable for topic in users.settings.topics) and not choices.happens(
        "logs stay whole", once_in=4
    ):
        users.loses_records = users.loses_disks = True
        users.mortals, users.nodes = users.brokers, [it.number for it in system.consumers]
        crashes = replace(
            faults, crash_interval_ms=choices.between(50, 200, "crash interval in ms"), power_failures=True
        )
        return replace(crashes, downtime_ms_max=50, pause_interval_ms=200, pause_ms_max=600)
    if not choices.happens("restarts while clients pause", once_in=3):
        return faults
    users.nodes, users.loses_records = [it.number for it in (*system.senders, *system.consumers)], False
    return replace(
        faults,
        pause_interval_ms=choices.between(20, 200, "pause interval in ms"),
        pause_ms_max=choices.between(300, 2000, "longest pause in ms"),
        crash_interval_ms=choices.between(50, 300, "crash interval in ms"),
        downtime_ms_max=50,
    )


def cut_responses(world: World, users: ClusterUsers) -> None:
    """Let the responses of a broker to clients get lost for a while. Requests still reach the broker."""

    def restore() -> None:
        world.cut = world.cut if world.is_calm else NO_LINKS

    if not world.is_calm and not world.cut:
        broker = users.choices.pick(users.brokers, "broker that can't answer clients")
        world.cut = frozenset((broker, client) for client in users.system.clients)
        world.after(users.choices.between(100, 2000, "time without answers in ms"), restore)


def simulate(seed: int, order: Order = Order(), *, has_specs: bool = True) -> Result:
    """The run of a seed: events under faults, and then healing. It ends at the first thing that is wrong.

    It also ends when a partition is offline for good.
    """
    if order.preset == "controllers":
        return quorum.simulate(seed, order.bugs.quorum, order.events)
    choices = choices_from_seed(seed)
    run = ClusterRun(draw_system(seed, choices, order), has_specs=has_specs)
    users = ClusterUsers(run.system, choices, len(run.cluster.brokers) - (order.preset == "groups"))
    drawn = draw_hardship(choices, users, order.preset)
    run.faults = order.faults or drawn
    users.follow(run.faults)
    world = World(run, users, run.faults, choices)
    if run.system.senders and choices.happens("brokers that can't answer clients", once_in=3) and order.faults is None:
        world.repeat(choices.between(50, 1000, "time between two cuts in ms"), partial(cut_responses, world, users))
    wrong = live(run, world, order.events, lambda: bool(excuse_for(run.cluster)))
    if wrong is not None or is_idle(run.cluster):
        wrong = wrong or run.judge()
        return run.result(wrong, "" if wrong else IDLE)
    has_majority_first = not run.system.clients or choices.happens("a majority converges first", once_in=4)
    missing = draw_missing(run.settings.cluster, len(users.brokers), choices) if has_majority_first else ()
    return run.result(*run.finish(world, missing))
