"""Notices what creates a broker, a topic or a producer in a form that no reader understands."""

import re
from collections.abc import Iterator
from typing import Final

from logproof.checkers.host.files.properties import Properties, Property
from logproof.systems.audit.repository.declarations import text_in

REPLICATION_SETTING: Final = re.compile(r"(?i)min[._-]?in[._-]?sync[._-]?replicas|unclean[._-]?leader")
REPLICATION_FACTOR: Final = re.compile(r"(?i)replication[._-]?factor")
TOPIC_SETTING: Final = re.compile(rf"{REPLICATION_SETTING.pattern}|replication[._-]?factor")
PRODUCER_SETTING: Final = re.compile(
    r"(?<![A-Za-z])(?:acks|ACKS)(?![A-Za-z]|_late|_on_fail|_LATE|_ON_FAIL)|Acks\b|(?i:enable[._-]?idempotence)"
)
OTHER_COMMAND: Final = re.compile(
    r"\b(?:rpk|kaf|kcl|confluent|ccloud|kafka|rhoas)\b[^\n;|&]{0,80}"
    r"\btopics? (?:create|alter-config|update|set-config)\b"
    r"|\bkafkactl\b[^\n;|&]{0,80}\b(?:create|alter) topic|\btopicctl\b[^\n]{0,80}\b(?:apply|create)\b"
    r"|\bkafka-configs\b(?:\\\n|[^\n;|&]){0,400}(?:min\.insync|unclean\.leader)|\bkafka-reassign-partitions\b"
    r"|\bkafka-leader-election\b(?:\\\n|[^\n;|&]){0,400}(?i:\bunclean\b)"
    r"|\b(?:kubectl|oc)\b[^\n;|&]{0,80}\b(?:patch|scale)\b[^\n;|&]{0,80}"
    r"(?<!-n)(?<!--namespace)\s(?i:kafka|kafkatopic|kafkanodepool|kt|knp)s?(?:\.kafka\.strimzi\.io)?[\s/]"
    r"(?:\\\n|[^\n;|&]){0,400}(?:replica|unclean|min\.isr|/config\b|--patch-file)"
    r"|\baws kafka (?:create-|update-(?:cluster-)?configuration)|\bavn service topic-(?:create|update)"
    r"|\bhelm (?:install|upgrade)\b[^\n]{0,200}/kafka(?![\w-])"
    r"|\b(?:docker|podman) run\b(?:\\\n|[^\n;|&]){0,2000}KAFKA_(?:CFG_)?(?:NODE_ID|BROKER_ID|PROCESS_ROLES)"
)
"""The commands that create or change topics or brokers, apart from `kafka-topics --create`."""
TOPICS_COMMAND: Final = re.compile(r"kafka-topics(?:\\\n|[^\n;|&]){0,400}--create")
TOPIC_API: Final = re.compile(
    r"\bNewTopic\(|\bTopicBuilder\.|\b[cC]reate_?[tT]opics?(?:Async)?\(|\bTopicSpecification\b"
    r"|\bCREATE (?:STREAM|TABLE)\b[^;]{0,2000}\bKAFKA_TOPIC"
    r"|\"\w*kafka_topic\"|AWS::MSK::|\baws[_-]msk\b|\baws\.msk\.|\bkind[\"']? *[:=] *[\"']?Kafka(?:Topic)?\b"
)
SHIPPER_OUTPUT: Final = re.compile(
    r"(?i:\[OUTPUT\][^\[]{0,2000}\bName\s+kafka\s)"  # Fluent Bit
    r"|@type\s+(?:kafka2|kafka_buffered|rdkafka2?)\b"  # Fluentd
    r"|\boutput\s*\{(?s:.{0,4000}?)\bkafka\s*\{"  # Logstash
    r"|\[\[outputs\.kafka\]\]"  # Telegraf
    r"|\[sinks\.[\w-]+\](?:(?!\n\[)[\s\S]){0,2000}\btype\s*=\s*\"kafka\""  # Vector
    r"|(?m:^[ \t]*output\.kafka:)"  # Beats
    r"|(?m:^(?P<indent>[ \t]*)exporters:[ \t]*\n(?:(?P=indent)[ \t].*\n|\n){0,200}?[ \t]+kafka(?:/[\w.-]+)?:)"
)
"""What makes a shipper of logs or metrics a producer. The last line is for the OpenTelemetry Collector."""
SHIPPER_SETTING: Final = re.compile(
    r"(?:^|\.)(?:(?:exporters|output)\.kafka[./=]|outputs\[[0-9]+\]\.name=kafka$|sinks\.[\w-]+\.type=kafka$)"
)
"""The same in YAML, as KEY=VALUE."""
CONNECT_WORKER: Final = re.compile(
    r"(?i)(?:offset|config|status)[._-]?storage[._-]?(?:topic|replication[._-]?factor)|\bconnect-(?:distributed|standalone)"
)
"""The settings and the commands of a worker of Kafka Connect, which keeps its offsets in topics of its own."""
CONNECT_IMAGE: Final = re.compile(
    r"(?:.*/)?(?:debezium/connect|cp-(?:kafka|server)-connect|kafka-connect)(?:-base)?(?:[:@].*)?"
)
KAFKA_MENTION: Final = re.compile(
    r"(?i)kafka|bootstrap[._-]?servers|mp\.messaging|kraft|process\.roles|broker\.id|\brpk\b|redpanda|msk\b|msk_|sarama"
    r"|topicctl|\bkaf topic|confluent|\bfaust\b|\bavn service topic|quixstreams|franz-go|\bbrod[.:]\w|/goka\b"
    r"|debezium/connect|offset[._-]?storage[._-]?topic"
)
TRAILING_COMMENT: Final = re.compile(r"(?m)[ \t](?:#|//)[ \t].*")
TOPIC_CONTEXT: Final = re.compile(r"(?i)kafka|topic|connect|schema.?registry|ksql|mirror|streams?\b|msk")
OTHER_SYSTEM: Final = re.compile(
    r"(?i)loki|mimir|tempo(?![a-z])|cortex|thanos|pyroscope|cassandra|scylla|hdfs|solr|ingester|keyspace|couchbase|vmselect"
)
DESCRIPTIVE_KEY: Final = re.compile(
    r"(?:.*\.)?(?:annotations|labels|matchLabels|selector)\..*|(?:.*\.)?(?:expr|query|description|summary|help|message"
    r"|pattern|alert|record|title|runbook_url)(?:\[[0-9]+\])?"
)
DASHBOARD: Final = re.compile(r"\"(?:panels|widgets)\"\s*:|(?m:^[\"' ]*(?:openapi|swagger)[\"']?\s*:)|\"\$schema\"")
"""These, and descriptions of an API or a format, configure nothing."""
OTHER_BROKER_IMAGE: Final = re.compile(
    r"(?:.*/)?(?:redpanda|automq|warpstream_agent|bufstream|fast-data-dev)(?:[:@].*)?"
)
BROKER_CHART: Final = re.compile(r"(?:.*/)?(?:kafka|cp-helm-charts|cp-kafka|redpanda)")
CHART_KEY: Final = re.compile(r"(?:.*\.)?chart|helmCharts\[[0-9]+\]\.name")
KAFKA_KIND: Final = re.compile(r"\w*Kafka(?:Topic|Cluster|Connect|MirrorMaker2?|Bridge|Sink|Channel)?|Redpanda|Connect")
RESOURCE_PART: Final = re.compile(r"\.(?=(?:metadata|spec)\.)")
RESOURCE_IN_TEXT: Final = re.compile(
    r"\bkind[\"']?\s*[:=]\s*[\"']?Kafka(?:Topic|NodePool)?\b|\bAWS::MSK::(?:(?:Serverless)?Cluster|Topic|Configuration)\b"
)
TOPIC_KEY: Final = re.compile(r"(?i).*(?:kafka.?topics?\b.*|topics?\b.*\.(?:replicas|replication))")


def unread_setting(document: Properties) -> Property | None:
    """The first setting of a document that may decide the verdict, or that declares a broker or a topic."""
    is_about_topics = any(TOPIC_CONTEXT.search(key) for key in document)
    for key, setting in document.items():
        if DESCRIPTIVE_KEY.fullmatch(key) or DASHBOARD.search(setting.value):
            continue
        text = f"{key}={setting.value}"
        if PRODUCER_SETTING.search(text) or REPLICATION_SETTING.search(text) or OTHER_COMMAND.search(setting.value):
            return setting
        is_connect = CONNECT_WORKER.search(text) or (key.endswith(".image") and CONNECT_IMAGE.fullmatch(setting.value))
        if is_connect or SHIPPER_SETTING.search(text) or SHIPPER_OUTPUT.search(setting.value):
            return setting
        if REPLICATION_FACTOR.search(text) and not OTHER_SYSTEM.search(key):
            parent, _, _ = key.rpartition(".")
            has_partitions = any(other.startswith(parent) and "partitions" in other.lower() for other in document)
            if TOPIC_CONTEXT.search(text) or has_partitions or (is_about_topics and not is_of_other_system(document)):
                return setting
        if TOPIC_KEY.fullmatch(key) and key.endswith(("replicas", "replication")):
            return setting
    return None


def is_of_other_system(document: Properties) -> bool:
    return any(OTHER_SYSTEM.search(f"{key}={setting.value}") for key, setting in document.items())


def is_kafka_resource(api_version: str, kind: str) -> bool:
    group, _, _ = api_version.rpartition("/")
    is_of_kafka = re.search(r"kafka|confluent|redpanda|strimzi|msk", group)
    is_general = kind in ("Topic", "Cluster", "ServerlessCluster", "Configuration", "KafkaNodePool")
    return bool(group and (KAFKA_KIND.fullmatch(kind) or (is_of_kafka and is_general)))


def unread_deployment(document: Properties) -> Iterator[Property]:
    """The settings by which a document deploys brokers or topics that are not read."""
    group, _, _ = text_in(document, "apiVersion").rpartition("/")
    # A resource may be wrapped in another one. Unlike a mere reference to a resource, it has metadata or a spec.
    wrappers = (key[: match.start() + 1] for key in document for match in RESOURCE_PART.finditer(key))
    for prefix in dict.fromkeys(("", *wrappers)):
        if is_kafka_resource(text_in(document, f"{prefix}apiVersion"), text_in(document, f"{prefix}kind")):
            yield document[f"{prefix}kind"]
    for key, setting in document.items():
        is_image = key.endswith(".image") and OTHER_BROKER_IMAGE.fullmatch(setting.value)
        is_chart = CHART_KEY.fullmatch(key) and BROKER_CHART.fullmatch(setting.value)
        is_embedded = not DESCRIPTIVE_KEY.fullmatch(key) and RESOURCE_IN_TEXT.search(setting.value)
        if is_image or is_chart or is_embedded or (group and re.search(r"(?i)kafka.?topics\[", key)):
            yield setting
