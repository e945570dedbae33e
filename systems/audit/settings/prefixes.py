"""The programs that pass the settings under some prefixes to Java's producer, with their own defaults."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from logproof.checkers.host.files.properties import Properties, Property, below
from logproof.systems.audit.settings.clients import ACKS, AUDITED, IDEMPOTENCE, IN_FLIGHT, RETRIES, TRANSACTIONAL_ID

CLOUD_STREAM = "Spring Cloud Stream"
MIRROR_MAKER = "MirrorMaker 2"
BINDER: Final = "spring.cloud.stream.kafka.binder."
TRANSACTION_PREFIX: Final = f"{BINDER}transaction.transactionidprefix"
CONNECT_DEFAULTS: Final = {IDEMPOTENCE: "false", ACKS: "all", IN_FLIGHT: "1"}


@dataclass(frozen=True, slots=True)
class Program:
    """How a program configures its producers."""

    source: str
    marks: str
    """A pattern for the names that give its file away."""
    prefixes: tuple[str, ...]
    """The prefixes that apply to all producers of the framework, the weakest first."""
    own_prefix: str = "(?!)"
    """A pattern for the prefixes of single producers. The default matches nothing."""
    defaults: Mapping[str, str] = field(default_factory=dict)
    aliases: Mapping[str, str] = field(default_factory=dict)
    """The framework's own names for settings of the producer, the weakest first. Prefixes override them."""
    stronger_aliases: Mapping[str, str] = field(default_factory=dict)
    """Such names that override the first prefix. The other prefixes override them."""
    library: str = "java"


PROGRAMS: Final[Mapping[str, Program]] = {
    CLOUD_STREAM: Program(
        source="KafkaMessageChannelBinder.getProducerFactory, KafkaBinderConfigurationProperties",
        marks=r"spring\.cloud\.stream\..*",
        prefixes=(
            "spring.kafka.properties.",
            "spring.kafka.producer.properties.",
            f"{BINDER}configuration.",
            f"{BINDER}producerproperties.",
            "spring.cloud.stream.kafka.default.producer.configuration.",
        ),
        own_prefix=r"spring\.cloud\.stream\.kafka\.(bindings\.[^.]+|binder\.transaction)\.producer\.configuration\.",
        defaults={ACKS: "1"},
        aliases={
            f"{BINDER}requiredacks": ACKS,
            TRANSACTION_PREFIX: TRANSACTIONAL_ID,
        },
        stronger_aliases={"spring.kafka.producer.acks": ACKS, "spring.kafka.producer.retries": RETRIES},
    ),
    "Debezium Server": Program(
        source="KafkaChangeConsumer", marks=r"debezium\.sink\.kafka\..*", prefixes=("debezium.sink.kafka.producer.",)
    ),
    "Micronaut": Program(
        source="DefaultKafkaProducerConfiguration, KafkaProducerConfiguration",
        marks=r"micronaut\..*|kafka\.producers\..*",
        prefixes=("kafka.",),
        own_prefix=r"kafka\.producers\.[^.]+\.",
    ),
    "Maxwell": Program(
        source="MaxwellConfig; bin/maxwell, which chooses the client 2.7.0",
        marks=r"producer|kafka_topic|kafka_version|producer_partition_by",
        prefixes=("kafka.",),
        library="java-2",
    ),
    MIRROR_MAKER: Program(
        source="MirrorMakerConfig.workerConfig, Worker.baseProducerConfigs",
        marks=r"clusters|[\w-]+->[\w.-]+",
        prefixes=(),
        own_prefix=r"[\w-]+\.producer\.|[\w-]+->[\w-]+\.producer\.override\.",
        defaults=CONNECT_DEFAULTS,
    ),
}


def _layers(program: Program, settings: Properties) -> Iterator[tuple[str, ...]]:
    """The prefixes of each producer, the weakest first."""
    if program is PROGRAMS[MIRROR_MAKER]:
        matches = (re.fullmatch(r"(?P<name>[\w-]+->(?P<target>[\w-]+))\.enabled", name) for name in settings)
        flows = [flow for flow in matches if flow and settings[flow[0]].value.lower() == "true"]
        if flows:
            yield from ((f"{flow['target']}.producer.", f"{flow['name']}.producer.override.") for flow in flows)
            return
    if TRANSACTION_PREFIX in settings:  # then all bindings share one producer
        yield (*program.prefixes, f"{BINDER}transaction.producer.configuration.")
        return
    producer_prefixes = dict.fromkeys(match[0] for name in settings if (match := re.match(program.own_prefix, name)))

    # A producer with only the common prefixes exists, unless all outputs or the default producer have their own.
    bindings = {match[1] for name in settings if (match := re.search(r"\.bindings\.([^.]+)\.", name))}
    outputs = {name for name in bindings if not re.search(r"in[0-9]+$|input", name)}
    has_all_outputs = bool(outputs) and all(
        any(f".{name}." in prefix for prefix in producer_prefixes) for name in outputs
    )
    if not has_all_outputs and "kafka.producers.default." not in producer_prefixes:
        yield program.prefixes or ("TARGET.producer.",)
    yield from ((*program.prefixes, prefix) for prefix in producer_prefixes)


def producers_of(name: str, program: Program, settings: Properties) -> Iterator[tuple[str, Properties]]:
    """The strongest prefix of each producer, and its settings by Java's names."""
    for prefixes in _layers(program, settings):
        producer_settings = {
            key: Property(key, value, f"the default of {name}") for key, value in program.defaults.items()
        }
        producer_settings |= {java: settings[alias] for alias, java in program.aliases.items() if alias in settings}
        for prefix in prefixes:
            producer_settings |= {key: setting for key, setting in below(settings, prefix).items() if key in AUDITED}
            if prefix == prefixes[0]:
                aliases = program.stronger_aliases.items()
                producer_settings |= {java: settings[alias] for alias, java in aliases if alias in settings}
        support = settings.get(prefixes[0].removesuffix("producer.") + "exactly.once.source.support")
        if support is not None and support.value.lower() == "enabled":
            producer_settings |= {key: Property(key, "true", support.place) for key in (IDEMPOTENCE, TRANSACTIONAL_ID)}
        yield prefixes[-1], producer_settings


def understood_by(program: Program) -> re.Pattern[str]:
    """The names of settings whose effect on the producers is known."""
    prefixes = "|".join((*map(re.escape, program.prefixes), program.own_prefix))
    audited = "|".join(map(re.escape, AUDITED))
    aliases = map(re.escape, (*program.aliases, *program.stronger_aliases))
    return re.compile("|".join((f"({prefixes})({audited})", *aliases)))
