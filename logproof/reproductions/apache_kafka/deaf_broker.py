"""The finding `deaf-broker`: after the deletion of a topic, a broker learns of no election for five seconds.

The history describes the leader of a partition as a register, which an election writes and each broker reads. How fast
brokers learn of elections depends on the machine. So an election is regarded as done when the broker has had three
times as long as it needed in the same round, after deletions of topics without committed offsets.

Source: GroupCoordinatorService.handleTopicsDeletion of Apache Kafka.
"""

from __future__ import annotations

from logproof.checkers.host.clock import now
from logproof.reproductions.apache_kafka import coordinators
from logproof.reproductions.apache_kafka.reproduction import KafkaReproduction
from logproof.reproductions.apache_kafka.stage import Stage
from logproof.reproductions.rounds import wait_until
from logproof.systems.brokers.kafka_cluster import Broker
from logproof.systems.kafka_client import requests

OFFSETS = "__consumer_offsets"
ORDINARY = 3
"""So many deletions show what is ordinary."""
PATIENCE = 3
ORDINARY_SECONDS_MIN = 0.2
"""Shorter delays are regarded as this long, so that no short interruption of a process looks like a fault."""


def play(stage: Stage) -> None:
    """Play one round. In the control, the last deleted topic has no committed offsets either."""
    zero, one, two = stage.brokers
    register = f"leader of {stage.key}"
    *ordinary_topics, last = prepare(stage)
    ordinary = max(ORDINARY_SECONDS_MIN, *(measure_delay(stage, name) for name in ordinary_topics))
    elect(stage, 0)
    wait_for_leader(stage, 0, zero)
    stage.write("controller", register, 0)
    stage.report(f"after the deletion of a topic, broker 0 learns of an election within {ordinary:.2f} s")

    one.kill()
    stage.cluster.delete_topic(last, zero)
    has = "no" if stage.is_control else "a"
    stage.report(f"broker 1 crashes, and a topic is deleted for which a group has {has} committed offset")
    begin = now()

    def elect_and_wait() -> None:
        elect(stage, 2)
        wait_for_leader(stage, 2, two)
        wait_until(lambda: find_leader(stage, zero) == 2, PATIENCE * ordinary - (now() - begin))

    stage.write("controller", register, 2, elect_and_wait)
    for broker in (two, zero):
        stage.read(f"broker {broker.number}", register, lambda broker=broker: find_leader(stage, broker))  # type: ignore[misc]
    wait_for_leader(stage, 2, zero)
    delay = now() - begin
    stage.read("broker 0", register, lambda: find_leader(stage, zero))
    stage.report(
        f"broker 2 is elected; broker 0 learns of it after {delay:.2f} s, {delay / ordinary:.1f} times as much"
    )


def prepare(stage: Stage) -> list[str]:
    """Make broker 0 the coordinator, and create topics to be deleted. Returns their names.

    Unless this is the control, a group has a committed offset for the last one.
    """
    zero, _, two = stage.brokers
    group = f"group-of-{stage.topic}"
    names = [f"{stage.topic}-old-{number}" for number in range(ORDINARY + 1)]
    for name in (stage.topic, *names):
        stage.create_topic((0, 2), name=name)
    coordinators.retry(lambda: requests.find_coordinator(two.port, group))
    stage.cluster.wait_for_isr((OFFSETS, 0), 3, two)
    stage.cluster.move_leadership((OFFSETS, 0), (0, 1, 2), two)
    coordinators.retry(lambda: requests.commit_offsets(zero.port, group, stage.topic, [1]))
    if not stage.is_control:
        requests.commit_offsets(zero.port, group, names[-1], [1])
    return names


def measure_delay(stage: Stage, topic: str) -> float:
    """Delete a topic, elect another leader, and return the number of seconds until broker 0 has learned of it."""
    zero = stage.brokers[0]
    stage.cluster.delete_topic(topic, zero)
    begin = now()
    leader = 2 - find_leader(stage, zero)
    elect(stage, leader)
    wait_for_leader(stage, leader, zero)
    return now() - begin


def elect(stage: Stage, leader: int) -> None:
    """Make broker 0 or 2 the leader."""
    stage.cluster.move_leadership((stage.topic, 0), (leader, 2 - leader), stage.brokers[2])


def find_leader(stage: Stage, broker: Broker) -> int:
    """The leader, as far as a broker knows."""
    return requests.describe_topic(broker.port, stage.topic)[1][0].leader


def wait_for_leader(stage: Stage, leader: int, broker: Broker) -> None:
    """Wait until a broker knows that another one leads."""
    what = f"the election of broker {leader}"
    stage.cluster.wait_for_metadata(stage.topic, lambda found: found[0].leader == leader, broker, what)


REPRODUCTION = KafkaReproduction(play, settings={"offsets.topic.num.partitions": "1"})
