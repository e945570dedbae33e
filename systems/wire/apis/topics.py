"""Metadata, DescribeCluster, and the requests that create, grow and delete topics.

Source: KafkaApis, ReplicationControlManager and AutoTopicCreationManager of Apache Kafka.
Left out: different replicas for the partitions of one topic, if the client places them.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from logproof.model.cluster.controller import TOPIC_NAME, Controller
from logproof.model.protocol import (
    NO_LEADER,
    OFFSETS_TOPIC,
    TRANSACTIONS_TOPIC,
    CreatePartitionsRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    Error,
    MetadataRequest,
    Topic,
    TopicMetadata,
)
from logproof.systems.wire.apis.call import Call, topic_id_of
from logproof.systems.wire.apis.configs import complaint_about, entries_of, topic_of
from logproof.systems.wire.codec import ErrorCode, Fields

CLUSTER_ID: Final = "bG9ncHJvb2YtY2x1c3RlcQ"
REPLICAS: Final = 3
PARTITIONS_MAX: Final = 1_000
"""So many partitions the cluster may have."""


async def metadata(call: Call) -> Fields:
    """Tell of brokers and topics. Topics that are missing are created, if the client allows that."""
    asked = call.body["topics"]
    wants_all = asked is None or (not asked and call.version == 0)
    if call.body.get("allow_auto_topic_creation", True):
        for name in [it["name"] for it in asked or () if it["name"] and it["name"] not in call.metadata.topics]:
            await create(call, topic_of(name, 1, REPLICAS, {}))
    response = await call.ask(MetadataRequest())
    known = {topic.name: described(topic, response.brokers) for topic in response.topics}
    topics = known.values() if wants_all else [known.get(call.topic_name(it)) or missing(it) for it in asked]
    return {
        "brokers": [call.address(broker) for broker in response.brokers],
        "cluster_id": CLUSTER_ID,
        "controller_id": call.broker,
        "topics": topics,
    }


def described(topic: TopicMetadata, brokers: tuple[int, ...]) -> Fields:
    """A topic in the response to Metadata."""
    partitions = [
        {
            "error_code": ErrorCode.leader_not_available if it.leader.broker == NO_LEADER else ErrorCode.none,
            "partition_index": index,
            "leader_id": it.leader.broker,
            "leader_epoch": it.leader.epoch,
            "replica_nodes": it.replicas,
            "isr_nodes": [broker for broker in it.replicas if broker in it.isr],
            "offline_replicas": [broker for broker in it.replicas if broker not in brokers],
        }
        for index, it in enumerate(topic.partitions)
    ]
    label = {"name": topic.name, "topic_id": topic_id_of([topic.topic_id])}
    return label | {"is_internal": is_internal(topic.name), "partitions": partitions}


def is_internal(name: str) -> bool:
    """Whether a topic belongs to the coordinators."""
    return name in (OFFSETS_TOPIC, TRANSACTIONS_TOPIC)


def missing(topic: Fields) -> Fields:
    """A topic that does not exist."""
    if topic.get("topic_id") is not None:
        return topic | {"error_code": Error.UNKNOWN_TOPIC_ID, "name": topic["name"] or ""}
    is_valid = TOPIC_NAME.fullmatch(topic["name"] or "")
    error = Error.UNKNOWN_TOPIC_OR_PARTITION if is_valid else Error.INVALID_TOPIC_EXCEPTION
    return {"error_code": error, "name": topic["name"] or ""}


async def describe_cluster(call: Call) -> Fields:
    """Tell of the brokers."""
    brokers = [call.address(broker) for broker in (await call.ask(MetadataRequest())).brokers]
    return {"cluster_id": CLUSTER_ID, "controller_id": call.broker, "brokers": brokers}


def has_room(call: Call, partitions: int) -> bool:
    """Whether the cluster may have so many more partitions."""
    return len(call.metadata.partitions) + partitions <= PARTITIONS_MAX


async def create(call: Call, topic: Topic) -> int:
    """Create a topic, or only see whether that would work. Returns the error code."""
    if not has_room(call, topic.partitions):
        return ErrorCode.policy_violation
    if call.body.get("validate_only"):
        decision = Controller(call.metadata).create_topic(topic)
        return decision if isinstance(decision, Error) else Error.NONE
    error: Error = (await call.ask(CreateTopicsRequest((topic,)))).errors[0]
    return error


async def create_topics(call: Call) -> Fields:
    """Create topics."""
    results = list[Fields]()
    for asked in call.body["topics"]:
        name, config = asked["name"], {it["name"]: it["value"] for it in asked["configs"]}
        placed = [tuple(it["broker_ids"]) for it in asked["assignments"]]
        partitions = len(placed) or (1 if asked["num_partitions"] == -1 else asked["num_partitions"])
        replicas = REPLICAS if asked["replication_factor"] == -1 else asked["replication_factor"]
        replicas = len(placed[0]) if placed else replicas
        if text := complaint_about(config):
            error: int = ErrorCode.invalid_config
        elif len(set(placed)) > 1:
            error, text = ErrorCode.invalid_replica_assignment, "here, all partitions must have the same replicas"
        else:
            topic = replace(topic_of(name, partitions, replicas, config), replicas=placed[0] if placed else ())
            error = await create(call, topic)
        result: Fields = {"name": name, "error_code": error, "error_message": text, "configs": None}
        if not error:
            result |= {"num_partitions": partitions, "replication_factor": replicas, "configs": entries_of(config)}
            result["topic_id"] = topic_id_of(ids) if (ids := call.metadata.topics.get(name)) else None
        results.append(result)
    return {"topics": results}


async def create_partitions(call: Call) -> Fields:
    """Let topics grow."""
    results = list[Fields]()
    for asked in call.body["topics"]:
        name, count = asked["name"], asked["count"]
        if not has_room(call, count - len(call.metadata.topics.get(name, ()))):
            error: int = ErrorCode.policy_violation
        elif asked["assignments"]:
            error = ErrorCode.invalid_replica_assignment
        elif call.body["validate_only"]:
            decision = Controller(call.metadata).create_partitions(name, count)
            error = decision if isinstance(decision, Error) else Error.NONE
        else:
            error = (await call.ask(CreatePartitionsRequest(((name, count),)))).errors[0]
        results.append({"name": name, "error_code": error})
    return {"results": results}


async def delete_topics(call: Call) -> Fields:
    """Delete topics."""
    results = list[Fields]()
    for asked in call.body.get("topics") or [{"name": name} for name in call.body.get("topic_names", ())]:
        name = call.topic_name(asked)
        error = (await call.ask(DeleteTopicsRequest((name,)))).errors[0] if name else Error.UNKNOWN_TOPIC_ID
        results.append(asked | {"name": name, "error_code": error})
    return {"responses": results}
