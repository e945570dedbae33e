"""Reads the settings of a broker from its container, in Compose or in Kubernetes.

Source: the manuals of the images of Apache, Confluent and Bitnami; the start script of confluent-local.
"""

import re
from dataclasses import dataclass
from typing import Final

from logproof.checkers.host.files.properties import Properties, Property
from logproof.systems.audit.repository.declarations import (
    BROKER_DEFAULTS,
    OFFSETS_REPLICAS,
    TRANSACTIONS_MIN_ISR,
    TRANSACTIONS_REPLICAS,
    from_environment,
)

IMAGE: Final = re.compile(r"(.*/)?(kafka|kafka-native|cp-kafka|cp-enterprise-kafka|cp-server|confluent-local)([:@].*)?")
BROKER_VARIABLE: Final = re.compile(r"KAFKA_(CFG_)?((NODE|BROKER)_ID|PROCESS_ROLES|(ADVERTISED_)?LISTENERS)")
TOOL: Final = re.compile(r"kafka-(topics|console|configs|acls)|connect-|zookeeper-server|\b(sleep|tail|cub) ")
SERVER: Final = re.compile(r"kafka-server-start|docker/run|run\.sh|start-kafka")
OVERRIDE: Final = re.compile(r"--override\s+[\"']?([\w.]+)=([^\s\"']+)")
EXPORT: Final = re.compile(r"\bexport +(KAFKA_\w+)=[\"']?([^\s\"';]*)")
NO_SETTINGS_PATH: Final = re.compile(
    r"(?:\.(?:jks|p12|pfx|pem|crt|cer|key|keytab|jar)|(?:trust|key)stores?|jaas\.conf(?:ig)?|krb5\.conf"
    r"|log4j2?\.\w+|/(?:certs?|certificates|ssl|tls))/?(?::[a-zA-Z,]+)?$"
)
"""The end of a mount that brings certificates, credentials or the configuration of logging, and no broker settings."""
FIRST_WITH_ELR: Final = (4, 1)
"""New clusters have eligible leader replicas from this version on."""
CONFLUENT_MAJOR_OFFSET: Final = 4
"""Confluent's 7 is Kafka 3, and its 8 is Kafka 4."""


@dataclass(frozen=True, slots=True)
class Container:
    """What a container runs, and with which environment."""

    image: str
    """It is empty if the image is built."""
    command_words: Properties
    variables: Properties
    place: str

    @property
    def command(self) -> str:
        return " ".join(word.value for word in self.command_words.values())

    @property
    def is_node(self) -> bool:
        """Whether it runs Kafka. Its image does not settle that: images of brokers also run tools."""
        if TOOL.search(self.command) and not SERVER.search(self.command):
            return False
        if any(map(BROKER_VARIABLE.fullmatch, self.variables)):
            return True
        has_settings = any(
            from_environment(self.variables, prefix).keys() & BROKER_DEFAULTS for prefix in ("KAFKA_", "KAFKA_CFG_")
        )
        if not self.image:
            return has_settings
        starts_server = not self.command or SERVER.search(self.command)
        return bool(IMAGE.fullmatch(self.image) and (has_settings or starts_server))

    @property
    def prefix(self) -> str:
        """The prefix of the variables that its image reads. The image ignores those with another prefix."""
        is_bitnami = "bitnami" in self.image
        if not re.search(r"bitnami|apache/|confluentinc/", self.image):
            is_bitnami = any(name.startswith("KAFKA_CFG_") for name in self.variables)
        return "KAFKA_CFG_" if is_bitnami else "KAFKA_"

    @property
    def has_elr(self) -> bool | None:
        """Whether a new cluster of this image has eligible leader replicas. None if its tag does not say that."""
        tag = re.search(r"(apache/|bitnami\w*/|confluentinc/)[\w-]+:(?:([0-9]+)\.([0-9]+)|(latest))", self.image)
        if tag is None:
            return None
        maker, major, minor, latest = tag.groups()
        offset = CONFLUENT_MAJOR_OFFSET if maker == "confluentinc/" else 0
        return bool(latest) or (int(major) - offset, int(minor)) >= FIRST_WITH_ELR

    def settings(self) -> dict[str, Property]:
        """The settings that its image, its variables and its command make."""
        variables = dict(self._defaults_of_image()) | dict(self.variables) | self._in_command(EXPORT)
        return from_environment(variables, self.prefix) | self._in_command(OVERRIDE)

    def _defaults_of_image(self) -> Properties:
        names = (
            (OFFSETS_REPLICAS, TRANSACTIONS_REPLICAS, TRANSACTIONS_MIN_ISR) if "confluent-local" in self.image else ()
        )
        variables = ("KAFKA_" + name.upper().replace(".", "_") for name in names)
        return {variable: Property(variable, "1", self.place) for variable in variables}

    def _in_command(self, pattern: re.Pattern[str]) -> dict[str, Property]:
        settings = {}
        for name, value in pattern.findall(self.command):
            place = next(word.place for word in self.command_words.values() if f"{name}=" in word.value)
            settings[name] = Property(name, value, place)
        return settings
