"""The configuration of topics: what CreateTopics sets, DescribeConfigs and IncrementalAlterConfigs.

Source: TopicConfig and LogConfig of Apache Kafka, for names and defaults.
Left out: changes of the settings in `FIXED`; configurations of brokers and groups.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from logproof.model.protocol import AlterConfigsRequest, Topic
from logproof.systems.wire.apis.call import Call
from logproof.systems.wire.codec import ErrorCode, Fields

LONG_MAX: Final = str(2**63 - 1)
DEFAULTS: Final[Mapping[str, str]] = {
    "cleanup.policy": "delete",
    "compression.type": "producer",
    "delete.retention.ms": "86400000",
    "file.delete.delay.ms": "60000",
    "flush.messages": LONG_MAX,
    "flush.ms": LONG_MAX,
    "index.interval.bytes": "4096",
    "max.compaction.lag.ms": LONG_MAX,
    "max.message.bytes": "1048588",
    "message.timestamp.after.max.ms": "3600000",
    "message.timestamp.before.max.ms": LONG_MAX,
    "message.timestamp.type": "CreateTime",
    "min.cleanable.dirty.ratio": "0.5",
    "min.compaction.lag.ms": "0",
    "min.insync.replicas": "2",
    "preallocate": "false",
    "retention.bytes": "-1",
    "retention.ms": "604800000",
    "segment.bytes": "1073741824",
    "segment.index.bytes": "10485760",
    "segment.jitter.ms": "0",
    "segment.ms": "604800000",
    "unclean.leader.election.enable": "false",
}
COMPACTION_TIMES: Final = "min.compaction.lag.ms", "max.compaction.lag.ms", "segment.ms"
FIXED: Final = frozenset({"cleanup.policy", "min.insync.replicas", "retention.ms", "unclean.leader.election.enable"})
"""The settings of the brokers' own topics. Of the others, only a change of max.message.bytes has an effect."""
FORMS: Final[Mapping[str, str]] = {
    "cleanup.policy": r"(compact|delete)(, ?(compact|delete))?",
    "compression.type": "producer|uncompressed|gzip|snappy|lz4|zstd",
    "max.message.bytes": r"\d{1,10}",
    "message.timestamp.type": "CreateTime",
    "min.cleanable.dirty.ratio": r"0?\.\d+|[01](\.0*)?",
    "min.insync.replicas": r"[1-9]\d{0,8}",
    "preallocate": "(?i:true|false)",
    "unclean.leader.election.enable": "(?i:true|false)",
}
"""What the values look like that are not just whole numbers."""
TOPIC, BROKER = 2, 4
SET, DELETE = 0, 1
OF_THE_TOPIC, DEFAULT = 1, 5


def complaint_about(config: Mapping[str, str | None]) -> str | None:
    """What is wrong with a configuration."""
    for name, value in config.items():
        if name not in DEFAULTS:
            return f"Unknown topic config name: {name}"
        if not re.fullmatch(form := FORMS.get(name, r"-1|\d{1,19}"), value or "", re.ASCII):
            return f"Invalid value {value} for configuration {name}: here, it must match {form}"
    return None


def topic_of(name: str, partitions: int, replicas: int, config: Mapping[str, str]) -> Topic:
    """A topic as the controller creates it. Only a retention that was asked for removes records.

    Logs in memory have no segments. So compaction leaves alone what is younger than an active segment can be.
    """
    lag_ms, *rolls_ms = (int(config.get(it, DEFAULTS[it])) for it in COMPACTION_TIMES)
    policy, retention_ms = config.get("cleanup.policy", "delete"), int(config.get("retention.ms", -1))
    return Topic(
        name,
        partitions,
        replicas,
        max(min(int(config.get("min.insync.replicas", DEFAULTS["min.insync.replicas"])), replicas), 1),
        config.get("unclean.leader.election.enable", "").lower() == "true",
        retention_ms if retention_ms >= 0 and "delete" in policy else None,
        "compact" in policy,
        configs=tuple(config.items()),
        min_compaction_lag_ms=max(lag_ms, min(rolls_ms)) if "compact" in policy else 0,
    )


def entries_of(config: Mapping[str, str]) -> list[Fields]:
    """All settings of a topic."""
    return [
        {"name": name, "value": config.get(name, value), "config_source": OF_THE_TOPIC if name in config else DEFAULT}
        | {"documentation": None}
        for name, value in DEFAULTS.items()
    ]


def config_of(call: Call, resource: Fields) -> Mapping[str, str] | None:
    """What was set for the topic that a resource names, if there is one."""
    is_known = resource["resource_type"] == TOPIC and resource["resource_name"] in call.metadata.topics
    return call.metadata.configs.get(resource["resource_name"], {}) if is_known else None


async def describe_configs(call: Call) -> Fields:
    """Tell the settings of topics. A broker has none to tell."""
    results = list[Fields]()
    for resource in call.body["resources"]:
        config, wanted = config_of(call, resource), resource["configuration_keys"]
        entries = [it for it in (() if config is None else entries_of(config)) if not wanted or it["name"] in wanted]
        is_unknown = config is None and resource["resource_type"] == TOPIC
        error = ErrorCode.unknown_topic_or_partition if is_unknown else ErrorCode.none
        results.append(resource | {"error_code": error, "error_message": None, "configs": entries})
    return {"results": results}


async def alter_configs(call: Call) -> Fields:
    """Set or delete settings of topics."""
    outcomes = [(resource, *await alter(call, resource)) for resource in call.body["resources"]]
    return {"responses": [it | {"error_code": error, "error_message": text} for it, error, text in outcomes]}


async def alter(call: Call, resource: Fields) -> tuple[int, str | None]:
    """Change the settings of one topic, or say why not."""
    config, changes = config_of(call, resource), resource["configs"]
    if resource["resource_type"] != TOPIC or any(it["config_operation"] not in (SET, DELETE) for it in changes):
        return ErrorCode.invalid_request, "the reference cluster only sets and deletes settings of topics"
    if config is None:
        return ErrorCode.unknown_topic_or_partition, f"The topic '{resource['resource_name']}' does not exist."
    new = {it["name"]: it["value"] if it["config_operation"] == SET else DEFAULTS.get(it["name"]) for it in changes}
    fixed = [name for name, value in new.items() if name in FIXED and value != config.get(name, DEFAULTS[name])]
    complaint = complaint_about(new) or (fixed and f"the reference cluster can't change {fixed[0]} of a topic")
    if complaint:
        return ErrorCode.invalid_config, complaint
    if call.body["validate_only"]:
        return ErrorCode.none, None
    values = tuple((it["name"], it["value"] if it["config_operation"] == SET else None) for it in changes)
    return (await call.ask(AlterConfigsRequest(((resource["resource_name"], values),)))).errors[0], None
