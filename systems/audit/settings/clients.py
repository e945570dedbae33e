"""What a client does with the settings of its file, and with the defaults of its library.

Source: ProducerConfig of Apache Kafka 4.4.0, 3.9.0, 3.1.0, 3.0.0 and 2.8.2; the table of properties of librdkafka 2.16;
KafkaProducer of kafka-python 3.0, 2.3 and 2.1; AIOKafkaProducer and Sender of aiokafka 0.15; NewConfig of
Sarama, Writer of kafka-go, and defaultCfg of franz-go, whose settings are written with Java's names here.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, Literal

from logproof.checkers.host.files.properties import Properties, Property
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.settings.setups import Acks, Producer

ACKS = "acks"
IDEMPOTENCE = "enable.idempotence"
RETRIES = "retries"
IN_FLIGHT = "max.in.flight.requests.per.connection"
TRANSACTIONAL_ID = "transactional.id"
AUDITED = ACKS, IDEMPOTENCE, RETRIES, IN_FLIGHT, TRANSACTIONAL_ID
"""The settings that decide the assessments, by Java's names."""
IN_FLIGHT_MAX: Final = 5
"""The most requests in flight that idempotence allows."""


@dataclass(frozen=True, slots=True)
class Library:
    """The defaults of a client library."""

    acks: Acks
    is_idempotent: bool
    names: Mapping[str, str]
    """Java's name for each of its settings that is checked."""
    pipelines: Literal["always", "never", "unless limited"] = "unless limited"
    """librdkafka prepares the next request before it has the response, so this overtakes a retry even with a limit."""
    retries: Literal["always", "by default", "if asked"] = "by default"
    """librdkafka does not count a retry after NOT_LEADER_OR_FOLLOWER, though the batch may have been written."""
    gives_up_idempotence: bool = True
    """Whether the library turns its default idempotence off if too many requests may be in flight."""
    in_flight: int = IN_FLIGHT_MAX
    """The library's default limit on requests in flight without idempotence; 5 stands for any higher one, too."""


JAVA_NAMES: Final = {name: name for name in AUDITED}
PYTHON_NAMES: Final = {name.replace(".", "_"): name for name in AUDITED}
ALIASES: Final = {"request.required.acks": ACKS, "message.send.max.retries": RETRIES, "max.in.flight": IN_FLIGHT}
AIOKAFKA_NAMES: Final = {name: java for name, java in PYTHON_NAMES.items() if java not in (RETRIES, IN_FLIGHT)}
OLD_PYTHON_NAMES: Final = {name: java for name, java in PYTHON_NAMES.items() if java in (ACKS, RETRIES, IN_FLIGHT)}
LIBRARIES: Final[Mapping[str, Library]] = {
    "java": Library("all", is_idempotent=True, names=JAVA_NAMES, gives_up_idempotence=False),
    "java-3": Library("all", is_idempotent=True, names=JAVA_NAMES),
    "java-3.0.0": Library("all", is_idempotent=False, names=JAVA_NAMES),
    "java-2": Library("1", is_idempotent=False, names=JAVA_NAMES),
    "librdkafka": Library("all", is_idempotent=False, names=JAVA_NAMES | ALIASES, pipelines="always", retries="always"),
    "kafka-python": Library("all", is_idempotent=True, names=PYTHON_NAMES),
    "kafka-python-2": Library("1", is_idempotent=False, names=PYTHON_NAMES),
    "kafka-python-2.1": Library("1", is_idempotent=False, names=OLD_PYTHON_NAMES, retries="if asked"),
    "aiokafka": Library("1", is_idempotent=False, names=AIOKAFKA_NAMES, pipelines="never"),
    "sarama": Library("1", is_idempotent=False, names=JAVA_NAMES),
    "kafka-go": Library("0", is_idempotent=False, names={ACKS: ACKS, RETRIES: RETRIES}, pipelines="never"),
    "franz-go": Library("all", is_idempotent=True, names=JAVA_NAMES, in_flight=1),
}
OTHER_NAMES: Final = {
    "confluent-kafka": "librdkafka", "kcat": "librdkafka", "java-4": "java", "java-3.1.0": "java-3.0.0",
    "kafka-python-2.0": "kafka-python-2.1", "kafka-python-1": "kafka-python-2.1",
}  # fmt: skip

CONSUMER_SETTING: Final = re.compile(r"group\.(id|protocol|instance\.id)|(key|value)\.deserializer|auto\.offset\.reset")
PRODUCER_SETTING: Final = re.compile(
    r".*[._]serializer|linger[._]ms|batch[._]size|compression[._]type|buffer[._]memory"
)
LOOKS_AUDITED: Final = re.compile(
    r"(^|\.)(acks|idempoten(ce|t)|max\.in\.flight|transaction(al)?\.id)(\.|$)|(^|producer\.|kafka\.|send\.max\.)retries$"
)
VALUES: Final[Mapping[str, Mapping[str, Acks | bool]]] = {
    ACKS: {"0": "0", "1": "1", "-1": "all", "all": "all"},
    IDEMPOTENCE: {"true": True, "false": False, "1": True, "0": False},
}


@dataclass(frozen=True, slots=True)
class Client:
    """An application's client, as far as its settings show."""

    name: str
    library: str
    is_library_assumed: bool
    producer: Producer | None
    """None for a consumer."""
    is_transactional: bool = False
    in_flight: int = IN_FLIGHT_MAX
    properties: Properties = field(default_factory=dict, repr=False)
    framework: str = ""
    prefix: str = ""
    """What stands before the names of its library in the file of its framework."""
    has_no_retries: bool = False
    """Whether the client has retries=0, with which it can't be idempotent."""
    resends: bool = False
    """Whether the client's framework sends a failed record again, which acts like a retry without idempotence."""
    notes: tuple[str, ...] = ()
    """What was assumed of it, each with the option or setting that settles it."""
    file: str = ""

    def value(self, name: str) -> str:
        """A setting by Java's name, in lower case. Empty if the file lacks it."""
        setting = self.properties.get(name) or self.properties.get(name.replace(".", "_"))
        return "" if setting is None else setting.value.lower()

    def own_name(self, name: str) -> str:
        """What the client's library or its framework calls a setting of producers."""
        own_names = (own for own, java in LIBRARIES[self.library].names.items() if java == name)
        return self.prefix + next(own_names, name)


def client_of(name: str, library: str | None, properties: Properties, *, is_producer: bool | None = None) -> Client:
    """A client with these settings. Java's is assumed if the library is not known. Raises UserError."""
    is_assumed = library is None
    library = library or "java"
    given = audited_settings(properties, library)
    is_consumer = any(CONSUMER_SETTING.fullmatch(key.replace("_", ".")) for key in properties)
    if is_producer is None:
        is_producer = not is_consumer or bool(given) or any(map(PRODUCER_SETTING.fullmatch, properties))
    if not is_producer:
        return Client(name, library, is_assumed, producer=None, properties=properties)
    in_flight = count_of(given.get(IN_FLIGHT), least=1, default=IN_FLIGHT_MAX)
    producer = producer_of(given, LIBRARIES[library], in_flight)
    return Client(
        name,
        library,
        is_assumed,
        producer,
        is_transactional=TRANSACTIONAL_ID in given,
        in_flight=in_flight,
        properties=properties,
        has_no_retries=not retries_of(given, LIBRARIES[library]),
    )


def looks_audited(name: str) -> bool:
    """Whether a name has the words of a setting that decides the assessments, however they are joined."""
    words = re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+", name)
    return bool(LOOKS_AUDITED.search(".".join(words).lower()))


def retries_of(given: Properties, library: Library) -> int:
    """How often the client sends a batch again; 1 stands for any default above 0."""
    return count_of(given.get(RETRIES), least=0, default=0 if library.retries == "if asked" else 1)


def audited_settings(properties: Properties, library: str) -> Properties:
    """The settings that decide the assessments, by Java's names.

    One that only looks like them is refused, not ignored.
    """
    names = LIBRARIES[library].names
    for key, given_setting in properties.items():
        if key not in names and looks_audited(key):
            shown = key if re.fullmatch(r"[\w.\"'{-]{1,100}", key) else "this"
            raise UserError(
                f"{given_setting.place}: {shown} is not a setting of {library}; its names are {', '.join(names)}"
            )
    return {
        names[key]: setting
        for key, setting in properties.items()
        if key in names and (setting.value or "transaction" not in key)  # an empty transactional id counts as unset
    }


def producer_of(given: Properties, library: Library, in_flight: int) -> Producer:
    """What a library makes of settings. A conflict switches idempotence off, unless that was asked for."""
    acks = choice_of(given.get(ACKS), ACKS)
    idempotence = choice_of(given.get(IDEMPOTENCE), IDEMPOTENCE)
    does_retry = retries_of(given, library) > 0
    conflicts = {ACKS: acks in ("0", "1"), RETRIES: not does_retry, IN_FLIGHT: in_flight > IN_FLIGHT_MAX}
    needs_idempotence = idempotence is True or TRANSACTIONAL_ID in given
    for name, is_conflict in (conflicts | {IDEMPOTENCE: idempotence is False}).items():
        if needs_idempotence and is_conflict:
            given[name].refuse("a producer with idempotence or transactions does not start with this")
    if conflicts[IN_FLIGHT] and idempotence is None and not library.gives_up_idempotence:
        given[IN_FLIGHT].refuse(
            "the producer of Kafka 4 does not start with this; for Kafka 3, use --client java-3:FILE"
        )
    is_idempotent_by_default = library.is_idempotent and idempotence is None and not any(conflicts.values())
    is_idempotent = needs_idempotence or is_idempotent_by_default
    if not is_idempotent and IN_FLIGHT not in given:
        in_flight = library.in_flight
    is_pipelined = library.pipelines == "always" or (library.pipelines != "never" and in_flight > 1)
    default_acks: Acks = "all" if is_idempotent else library.acks
    return Producer(
        acks=acks if isinstance(acks, str) else default_acks,
        is_idempotent=is_idempotent,
        does_retry=does_retry or library.retries == "always",
        is_pipelined=is_pipelined,
    )


def choice_of(setting: Property | None, name: str) -> Acks | bool | None:
    """The value of acks or enable.idempotence, or None if it is not set. Raises UserError for any not in `VALUES`."""
    if setting is not None and setting.value.lower() not in VALUES[name]:
        setting.refuse("must be all, -1, 0 or 1" if name == ACKS else "must be true or false")
    return None if setting is None else VALUES[name][setting.value.lower()]


def count_of(setting: Property | None, *, least: int, default: int) -> int:
    """The value of a setting that is a number."""
    if setting is not None and not (re.fullmatch(r"\d{1,19}", setting.value) and int(setting.value) >= least):
        setting.refuse(f"must be a whole number, {least} or more")
    return default if setting is None else int(setting.value)
