"""Finds the outgoing channels in the code of a Quarkus application, which its settings need not name.

Source: Quarkus's guide to Kafka, "Connector auto-attachment".
"""

import re
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.properties import read_text

ANNOTATION: Final = re.compile(r"@(Outgoing|Incoming|Channel)\(([^)]*)\)(?=([^;]{0,200}))")


def outgoing_channels(settings_file: Path) -> list[str] | None:
    """The channels that the code writes and does not read. None without the code, or if a name is no literal."""
    main = settings_file.absolute().parent.parent  # src/main, for a file in src/main/resources
    sources = [*main.glob("java/**/*.java"), *main.glob("kotlin/**/*.kt")]
    written = set[str]()
    read = set[str]()
    for path in sources:
        for kind, argument, declaration in ANNOTATION.findall(read_text(path)):
            is_emitter = kind == "Channel" and re.search(r"Emitter|Kafka(Transactions|Request)", declaration)
            is_written = kind == "Outgoing" or is_emitter
            if name := re.search(r'"(.+)"', argument):
                channels = written if is_written else read
                channels.add(name[1])
            elif is_written:
                return None
    return sorted(written - read) if sources else None
