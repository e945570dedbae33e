"""Each scene of the core without faults, in a cluster of another size or shape.

A scene has one topic with at most three replicas, and all of its members read that topic. A bug that needs a fourth
follower or a second topic passes it under any faults. Here the same script runs on a resized system.

The script may then wait for something that can't happen, such as an election among one replica. That only ends its
steps early. The run is healed, and the specs and the checkers of histories judge it all the same.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.reference.cluster.fuzzers.applications import CHECKS
from logproof.checkers.reference.scenes.catalogue import SCENES
from logproof.checkers.reference.scenes.scene import Scene
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.clusters import MissingPart
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster
from logproof.checkers.simulator.scripted.under_faults import RunUnderFaults
from logproof.model.deployment import System
from logproof.model.protocol import Topic

SECOND_TOPIC: Final = "payments"


def with_each_topic(system: System, change: Callable[[Topic], Topic]) -> System:
    cluster = system.cluster
    if cluster.transactions is not None:
        return system  # its settings have further copies of the topics
    topics = tuple(map(change, cluster.topics))
    return replace(system, cluster=replace(cluster, topics=topics, offsets_topic=change(cluster.offsets_topic)))


def with_five_replicas(system: System) -> System:
    """The further replicas come last, so the same broker leads first."""

    def grow(topic: Topic) -> Topic:
        replicas = tuple(dict.fromkeys((*topic.replicas, *range(5))))
        return replace(topic, replication_factor=len(replicas), replicas=replicas)

    return with_each_topic(replace(system, cluster=replace(system.cluster, brokers=5)), grow)


def with_one_replica(system: System) -> System:
    def shrink(topic: Topic) -> Topic:
        return replace(topic, replication_factor=1, min_insync_replicas=1, replicas=topic.replicas[:1])

    return with_each_topic(system, shrink)


def with_two_topics(system: System) -> System:
    """The second topic has three partitions, and each consumer and group reads it too."""
    cluster = system.cluster
    first, *others = cluster.topics
    topics = first, replace(first, name=SECOND_TOPIC, partitions=3), *others
    groups = tuple(replace(group, topics=(*group.topics, SECOND_TOPIC)) for group in cluster.groups)
    consumers = tuple(replace(consumer, topics=(*consumer.topics, SECOND_TOPIC)) for consumer in system.consumers)
    return replace(system, cluster=replace(cluster, topics=topics, groups=groups), consumers=consumers)


def with_unequal_subscriptions(system: System) -> System:
    """Of two topics, the first member reads only one. It is the one that leaves, so the other topic keeps a reader."""
    system = with_two_topics(system)
    readers = [consumer for consumer in system.consumers if consumer.group_id is None]
    members = [consumer for consumer in system.consumers if consumer.group_id is not None]
    narrow = [replace(member, subscription=member.topics[:1]) for member in members[:1]]
    return replace(system, consumers=(*readers, *narrow, *members[1:]))


SIZES: Final[Mapping[str, Callable[[System], System]]] = {
    "five replicas": with_five_replicas,
    "two topics": with_two_topics,
    "one replica": with_one_replica,
    "unequal subscriptions": with_unequal_subscriptions,
}


@dataclass
class ResizedRun(RunUnderFaults):
    """A run of a scene whose system is resized before it starts."""

    size: str = ""

    def create(self, system: System, seed: int) -> ScriptedCluster:
        cluster = super().create(SIZES[self.size](system), seed)
        cluster.note(f"the scene runs with {self.size}")
        return cluster


def scene_and_size(seed: int) -> tuple[Scene, str]:
    """Consecutive seeds take the scenes in turn. Each pass over the scenes gives each of them its next size."""
    passes, index = divmod(seed, len(SCENES))
    return list(SCENES.values())[index], list(SIZES)[(index + passes) % len(SIZES)]


def run_resized_scene(choices: Choices, bug: str | None) -> Outcome:
    scene, size = scene_and_size(choices.seed())
    run = ResizedRun(bug=bug, apis=scene.apis, checks=CHECKS, wait_ms=scene.wait_ms, allowed=scene.allowed, size=size)
    try:
        return scene.play_run(run, is_judged=True, may_end_early=True).outcome
    except MissingPart as error:
        return Outcome(not_examined=(NotExamined(f"the scene {scene.name}", str(error), "it can't matter"),))
