"""The finding `reused-topic-name`: committed offsets of a deleted topic apply to a new one of the same name.

Only the operations on the new topic are recorded. Nobody has committed an offset for it, so none should be returned.

Source: GroupCoordinatorService.handleTopicsDeletion and KafkaApis.fetchOffsetsForGroup of Apache Kafka.
"""

from __future__ import annotations

from dataclasses import replace

from logproof.systems.findings import coordinators
from logproof.systems.findings.stage import CLIENT, READ_SECONDS, UNNOTICED_CRASHES, NoVerdict, Reproduction, Stage
from logproof.systems.kafka_client import requests

OLD, NEW = 50, range(100)


def play(stage: Stage) -> None:
    """Play one round. In the control, the group's coordinator is up when the topic is deleted."""
    settings = replace(CLIENT, group=f"group-of-{stage.topic}")
    stage.create_topic((0, 1, 2))
    port = stage.brokers[0].port
    coordinator = stage.brokers[coordinators.retry(lambda: requests.find_coordinator(port, settings.group))]
    coordinators.retry(lambda: requests.commit_offsets(coordinator.port, settings.group, stage.topic, [OLD]))
    stage.tell(f"the group has committed offset {OLD}; broker {coordinator.number} coordinates it")

    if stage.is_control:
        stage.cluster.delete_topic(stage.topic, *stage.brokers)
        stage.tell("the topic is deleted")
    else:
        stage.crash_and_delete_topic(coordinator)
    stage.cluster.wait_until_up()
    coordinators.retry(lambda: stage.create_topic((0, 1, 2)))
    coordinators.retry(lambda: requests.find_coordinator(port, settings.group))
    stage.tell("all brokers are up, and the topic is made again under the same name")

    producer, consumer = stage.client(), stage.client(settings)
    if producer.send(stage.key, NEW).type != "ok":
        raise NoVerdict("the records of the new topic were not acknowledged")
    offset = consumer.fetch(stage.key)
    consumer.assign(stage.key)
    if not consumer.poll_until(stage.key, NEW.stop, READ_SECONDS):
        raise NoVerdict("the consumer has not come to the end of the log")
    stage.tell(f"of the new topic the group is told the committed offset {offset}, and begins there")
    stage.read_everything()


REPRODUCTION = Reproduction(play, settings=UNNOTICED_CRASHES)
