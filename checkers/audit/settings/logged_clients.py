"""Reads the producers in the log of a Java application, each of which prints "ProducerConfig values:" at its start.

Source: Apache Kafka's AbstractConfig.logAll and AppInfoParser.
"""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path
from shlex import quote
from typing import Final

from logproof.checkers.audit.settings.client_versions import java_library
from logproof.checkers.audit.settings.clients import ACKS, AUDITED, IDEMPOTENCE, IN_FLIGHT, RETRIES, Client, client_of
from logproof.checkers.audit.settings.properties import Property
from logproof.checkers.host.files.decompress import numbered_lines, read_chunks
from logproof.checkers.results.scope import Examined, NotExamined, Scope

HEADING: Final = re.compile(r"\b(\w+)Config values:")
SETTING: Final = re.compile(r"(?<![\w.])([a-z][a-z.]+) = ([^\s\"]*)")
VERSION: Final = re.compile(r"Kafka version ?: ([0-9]+\.[0-9]+\.[0-9]+)")
BYTES_MAX: Final = 1 << 30
Block = dict[str, Property]


def _read_blocks(path: Path) -> tuple[dict[int, Block], str | None]:
    """The settings of each producer by the line of its heading, and the library if the log has its version."""
    blocks: dict[int, Block] = {}
    block: Block | None = None
    library = None
    for number, data in numbered_lines(read_chunks(path, BYTES_MAX), str(path)):
        text = re.sub(r"\\[nrt]|#01[12]|\xa0", " ", data.decode("utf-8", "replace"))  # as JSON and syslog escape them
        heading = HEADING.search(text) if "Config values:" in text else None
        if heading and not text.startswith("# "):
            block = blocks.setdefault(number, {}) if heading[1] == "Producer" else None
        if version := VERSION.search(text):
            library = java_library(version[1])
        if block is not None:
            for name, value in SETTING.findall(text):
                block.setdefault(name, Property(name, value, f"{path}, line {number}"))
    return blocks, library


def read_logged(path: Path, named: str | None) -> tuple[list[Client], Scope] | None:
    """A client for each producer with settings of its own. None if the file is no such log. Raises UserError."""
    blocks, logged_library = _read_blocks(path)
    if not blocks:
        return None
    library = named or logged_library or "java-3"
    clients: dict[object, Client] = {}
    skipped = []
    for line, block in blocks.items():
        if missing := [name for name in (ACKS, IDEMPOTENCE, RETRIES, IN_FLIGHT) if name not in block]:
            skipped.append(NotExamined(f"{path}, line {line}", f"the producer's values lack {', '.join(missing)}"))
        settings = {name: setting for name, setting in block.items() if name in AUDITED and setting.value != "null"}
        values = {name: setting.value for name, setting in settings.items()}
        # 3.0.0 and 3.1.0 print a default of true that takes no effect (KAFKA-13598).
        if values.get(IDEMPOTENCE) == "true" and (values.get(ACKS) in ("0", "1") or values.get(RETRIES) == "0"):
            del settings[IDEMPOTENCE]
            if library == "java-2":  # it prints its default of acks, and then overrides that
                settings = {IDEMPOTENCE: block[IDEMPOTENCE]}
        elif values.get(IDEMPOTENCE) == "true" and library == "java-3.0.0":
            why = "this version prints true, but is idempotent only if the application sets that (KAFKA-13598)"
            skipped.append(NotExamined(block[IDEMPOTENCE].place, why))
        name = block["client.id"].value if "client.id" in block else ""
        producer_name = name or f"of line {line}"
        client = client_of(f"{path}, producer {producer_name}", library, settings, is_producer=True)
        if not (named or logged_library) and values.get(IDEMPOTENCE) == "true":
            option = f"--client java-3.0.0:{quote(str(path))}"
            note = f"{path} was assumed not to be of Kafka 3.0.0 or 3.1.0; if it is, use {option}."
            client = replace(client, notes=(note,))
        # Equal producers whose ids differ only in numbers, such as producer-1 and producer-2, count as one.
        clients.setdefault((client.producer, client.is_transactional, re.sub(r"[0-9]+", "", name)), client)
    return list(clients.values()), Scope((Examined(1, "file", "of clients"),), tuple(skipped))
