"""Reads the topics that a script, or a command in Compose, creates with kafka-topics."""

import re
from collections.abc import Iterator
from typing import Final

from logproof.checkers.host.files.properties import Property
from logproof.systems.audit.repository.declarations import DeclaredTopic
from logproof.systems.audit.settings.cluster import REPLICAS

COMMAND: Final = re.compile(r"kafka-topics(?:\\\n|\n(?=[ \t]*--)|[^\n;&|])*")
OPTION: Final = re.compile(r"--(topic|replication-factor|replica-assignment|config)[ =,]+([^\s\]]*[^\s,\]])")


def read_script(text: str, file: str, cluster: str | None = None) -> Iterator[DeclaredTopic]:
    """The topics of all commands with --create."""
    text = re.sub(r"(?m)^[ \t]*#.*|[\"']", "", text)
    for command in COMMAND.finditer(text):
        if "--create" not in command[0]:
            continue
        line = text.count("\n", 0, command.start()) + 1
        place = f"{file}, line {line}"
        topic = "(unnamed)"
        settings = {}
        for option, value in OPTION.findall(command[0]):
            if option == "topic":
                topic = value
            elif option == "config":
                name, _, assigned = value.partition("=")
                settings[name] = Property(name, assigned, place)
            elif option == "replica-assignment":
                first_replicas = value.partition(",")[0].split(":")  # as in 1:2:3,2:3:1
                settings[REPLICAS] = Property(f"--{option}", str(len(first_replicas)), place)
            else:
                settings[REPLICAS] = Property(f"--{option}", value, place)
        yield DeclaredTopic(topic, place, settings, cluster)
