"""Turns the files of frameworks into the settings that they hand to Java's client, with their own defaults.

Source: Spring Boot's KafkaProperties; KafkaConnector and ReactiveKafkaProducer of SmallRye Reactive Messaging, and
Quarkus's KafkaRuntimeConfigProducer; Worker.baseProducerConfigs and StreamsConfig of Apache Kafka.
Left out: what the code of an application or the settings of a connector override.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.host.files.properties import Properties, Property, below
from logproof.checkers.results.scope import NotExamined
from logproof.systems.audit.settings.clients import (
    ACKS,
    AUDITED,
    IDEMPOTENCE,
    RETRIES,
    TRANSACTIONAL_ID,
    looks_audited,
)
from logproof.systems.audit.settings.file_kinds import CONNECT, QUARKUS, SPRING, STREAMS, read_documents
from logproof.systems.audit.settings.prefixes import (
    CLOUD_STREAM,
    CONNECT_DEFAULTS,
    Program,
    producers_of,
    understood_by,
)
from logproof.systems.audit.settings.profiles import quarkus_profiles, resolve, spring_profiles
from logproof.systems.audit.settings.quarkus_channels import outgoing_channels

CHANNEL: Final = re.compile(r"mp\.messaging\.(?P<direction>outgoing|incoming)\.(?P<rest>.+)")
CONNECTOR: Final = "smallrye-kafka"
ATTACHMENT: Final = "quarkus.messaging.auto-connector-attachment"
UNNAMED: Final = "(not named in the file)"
SPRING_NAMES: Final = {"acks": ACKS, "retries": RETRIES, "transactionidprefix": TRANSACTIONAL_ID}
CONSUMER_SETTINGS: Final = ("group.id", "group.protocol", "group.instance.id", "partition.assignment.strategy")
EXTERNAL_SETTINGS_KEY: Final = re.compile(
    r"spring\.config\.import|spring\.cloud\.config\.uri|(quarkus|smallrye)\.config\.locations"
    r"|mp\.messaging\..*\.kafka-configuration"
)


class Settings(NamedTuple):
    """What one client gets, by Java's names. `prefix` is what stands before such a name in the file."""

    role: str
    properties: Properties
    prefix: str = ""
    is_producer: bool = True
    profile: str = ""
    notes: tuple[str, ...] = ()


def defaults(framework: str, values: Mapping[str, str]) -> dict[str, Property]:
    """Settings that a framework makes itself."""
    return {name: Property(name, value, f"the default of {framework}") for name, value in values.items()}


def streams_clients(settings: Properties, prefix: str = "") -> Iterator[Settings]:
    """The producer of Kafka Streams.

    With exactly-once, Streams uses transactions, and ignores what contradicts that.
    """
    producer_settings = {name: setting for name, setting in settings.items() if name in AUDITED}
    producer_settings |= below(settings, "producer.")
    if "processing.guarantee" in settings:
        guarantee = settings["processing.guarantee"]
        if not re.fullmatch(r"at_least_once|exactly_once(_v2|_beta)?", guarantee.value):
            guarantee.refuse("must be at_least_once or exactly_once_v2")
        if guarantee.value != "at_least_once":
            producer_settings |= defaults(STREAMS, {IDEMPOTENCE: "true", TRANSACTIONAL_ID: "its own"})
    role = "its streams" if prefix else ""
    yield Settings(role, producer_settings | defaults(STREAMS, {"group.id": "its own"}), f"{prefix}producer.")


def connect_clients(settings: Properties) -> Iterator[Settings]:
    """The producers of source tasks. Settings without the prefix `producer.` don't reach them."""
    producer_settings = defaults(CONNECT, CONNECT_DEFAULTS) | below(settings, "producer.")
    support = settings.get("exactly.once.source.support")
    if support is not None and support.value.lower() == "enabled":
        producer_settings |= defaults(CONNECT, {IDEMPOTENCE: "true", TRANSACTIONAL_ID: "its own"})
    yield Settings("", producer_settings, "producer.")


def spring_clients(settings: Properties) -> Iterator[Settings]:
    """The producer, which Spring always makes; the consumer; and the streams, if the file has any."""
    kafka = {name: setting for name, setting in below(settings, "spring.kafka.").items() if setting.value}
    common = below(kafka, "properties.")
    named = {java: kafka[f"producer.{name}"] for name, java in SPRING_NAMES.items() if f"producer.{name}" in kafka}
    yield Settings("", common | named | below(kafka, "producer.properties."), "spring.kafka.producer.properties.")
    if consumer := below(kafka, "consumer."):
        names = {"groupid": "group.id", "enableautocommit": "enable.auto.commit"}
        own = {name: consumer[key] for key, name in names.items() if key in consumer}
        yield Settings("its consumer", common | own | below(consumer, "properties."), is_producer=False)
    if below(kafka, "streams."):
        yield from streams_clients(common | below(kafka, "streams.properties."), "spring.kafka.streams.properties.")


def quarkus_clients(settings: Properties, path: Path) -> Iterator[Settings]:
    """The clients of the channels, and the streams."""
    yield from channel_clients(settings, path)
    if streams := below(settings, "quarkus.kafka-streams.") | below(settings, "kafka-streams."):
        yield from streams_clients(below(settings, "kafka.") | streams, "kafka-streams.")


def channel_clients(settings: Properties, path: Path) -> Iterator[Settings]:
    """Each channel of Kafka's connector, which sends with acks=1 unless it has transactions."""
    connector_prefix = f"mp.messaging.connector.{CONNECTOR}."
    shared = {name.lower().replace("-", "."): setting for name, setting in below(settings, "kafka.").items()}
    shared |= below(settings, connector_prefix)

    attached, notes = attached_channels(settings, path)
    channels = [*channels_in(settings), *(("outgoing", name) for name in attached)]
    for direction, channel in dict.fromkeys(channels):
        prefix = connector_prefix if channel == UNNAMED else f"mp.messaging.{direction}.{channel}."
        channel_settings = {
            name: setting for name, setting in (shared | below(settings, prefix)).items() if setting.value
        }
        if uses_kafka(channel_settings):
            acks = "all" if TRANSACTIONAL_ID in channel_settings else "1"
            properties = defaults(QUARKUS, {ACKS: acks, "group.id": "its own"}) | channel_settings
            yield Settings(f"channel {channel}", properties, prefix, is_producer=direction == "outgoing", notes=notes)


def uses_kafka(channel_settings: Properties) -> bool:
    """Whether a channel is enabled, and has no other connector than Kafka's."""
    is_off = "enabled" in channel_settings and channel_settings["enabled"].value.lower() == "false"
    is_kafka = "connector" not in channel_settings or CONNECTOR in channel_settings["connector"].value
    return is_kafka and not is_off


def attached_channels(settings: Properties, path: Path) -> tuple[list[str], tuple[str, ...]]:
    """The outgoing channels that Quarkus attaches to Kafka by itself, and what was assumed to find them."""
    if any(
        name.endswith(".auto-connector-attachment") and setting.value == "false" for name, setting in settings.items()
    ):
        return [], ()
    if (in_code := outgoing_channels(path)) is not None:
        return in_code, ()
    channels = channels_in(settings)
    has_outgoing = any(direction == "outgoing" for direction, _ in channels)
    has_only_streams = not channels and any("kafka-streams." in name for name in settings)
    unnamed = [] if has_outgoing or has_only_streams else [UNNAMED]
    note = (
        f"Quarkus also attaches outgoing channels that {path} does not name, with acks=1 by default. It was assumed "
        f"that there {'is one' if unnamed else 'are none'}: audit the file beside its code, or set {ATTACHMENT}=false."
    )
    return unnamed, (note,)


def channels_in(settings: Properties) -> list[tuple[str, str]]:
    """The direction and the name of each channel. A name may have dots if it was quoted, or has a connector."""
    rests = [(match["direction"], match["rest"]) for name in settings if (match := CHANNEL.fullmatch(name))]
    with_connector = [
        (direction, rest.removesuffix(".connector")) for direction, rest in rests if rest.endswith(".connector")
    ]
    without_connector = [
        (direction, rest.partition(".")[0])
        for direction, rest in rests
        if not any(direction == way and rest.startswith(f"{channel}.") for way, channel in with_connector)
    ]
    return list(dict.fromkeys(with_connector + without_connector))


def read_framework(path: Path, kind: str, program: Program | None = None) -> tuple[list[Settings], list[NotExamined]]:
    """The clients of a framework's file under each profile, and what was not examined. Raises UserError."""
    rule = "the audit is of what the files say"
    skipped = [NotExamined(f"what overrides {path}", "code, the environment and arguments are not read", rule)]
    profiles, skipped_profiles = deployed_profiles(path, kind)
    skipped += skipped_profiles
    clients = []
    for profile, settings in profiles.items():
        shown_profile = profile if len(profiles) > 1 else ""
        clients += [
            client._replace(profile=shown_profile, properties=relevant_settings(client))
            for client in clients_in(settings, path, kind, program)
        ]
        understood = understood_by(program) if program else UNDERSTOOD[kind]
        skipped += not_understood(kind, settings, understood)
    return clients, skipped


def deployed_profiles(path: Path, kind: str) -> tuple[dict[str, Properties], list[NotExamined]]:
    """The settings under each profile that may be deployed, and the other profiles. Without any, the name is ""."""
    documents = read_documents(path)
    if kind in (SPRING, CLOUD_STREAM, "Micronaut"):
        return dict(spring_profiles(path)), []
    if kind in (QUARKUS, "Debezium Server"):
        profiles = quarkus_profiles(path)
        skipped = []
        for name in ("dev", "test"):
            if name in profiles:
                del profiles[name]
                reason = "Quarkus has it for development"
                why_harmless = "an application is deployed without it"
                skipped.append(NotExamined(f"the profile {name} of {path}", reason, why_harmless))
        return profiles, skipped
    return {"": {name: setting for document in documents for name, setting in document.items()}}, []


def clients_in(settings: Properties, path: Path, kind: str, program: Program | None) -> Iterator[Settings]:
    """The clients under one profile."""
    if program is not None:
        for prefix, producer_settings in producers_of(kind, program, resolve(settings)):
            role = "" if prefix in program.prefixes else f"{prefix}*"
            yield Settings(role, producer_settings, prefix)
    elif kind == QUARKUS:
        yield from quarkus_clients(settings, path)
    else:
        yield from READERS[kind](settings)


def relevant_settings(client: Settings) -> Properties:
    """The settings that decide assessments or select findings."""
    names = (*AUDITED, *CONSUMER_SETTINGS) if client.is_producer else CONSUMER_SETTINGS
    return {name: setting for name, setting in client.properties.items() if name in names}


def not_understood(kind: str, settings: Properties, understood: re.Pattern[str]) -> Iterator[NotExamined]:
    """The settings that may decide the assessments, but not in a way that is known."""
    for name, setting in settings.items():
        if EXTERNAL_SETTINGS_KEY.fullmatch(name):
            yield NotExamined(setting.place, "it takes further settings from elsewhere")
        elif name.lower().endswith(".waitforwritecompletion") and setting.value.lower() == "false":
            yield NotExamined(setting.place, "the channel acknowledges messages before Kafka has responded")
        elif looks_audited(setting.name) and not understood.fullmatch(name):
            yield NotExamined(setting.place, f"it looks like a setting of producers, but {kind} does not pass it on")


READERS: Final[Mapping[str, Callable[[Properties], Iterator[Settings]]]] = {
    SPRING: spring_clients,
    CONNECT: connect_clients,
    STREAMS: streams_clients,
}
ANY_AUDITED: Final = "|".join(map(re.escape, AUDITED))
UNDERSTOOD: Final = {
    SPRING: re.compile(
        rf"spring\.kafka\.(producer\.({'|'.join(SPRING_NAMES)})|(\w+\.)?properties\.(producer\.)?({ANY_AUDITED})|(consumer|admin|template)\..*)"
    ),
    QUARKUS: re.compile(
        rf"(mp\.messaging\..*|kafka|kafka-streams(\.producer)?)\.({ANY_AUDITED})|mp\.messaging\.incoming\..*"
    ),
    CONNECT: re.compile(rf"(producer\.)?({ANY_AUDITED})|(consumer|admin)\..*"),
    STREAMS: re.compile(rf"(producer\.)?({ANY_AUDITED})|(\w+\.)?(consumer|admin)\..*"),
}
"""The names of each framework that look as if they were checked, and whose effect is known."""
