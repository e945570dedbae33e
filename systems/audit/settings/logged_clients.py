"""Reads the producers in the log of a Java application, each of which prints "ProducerConfig values:" at its start.

Source: Apache Kafka's AbstractConfig.logAll and AppInfoParser.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from shlex import quote
from typing import Final

from logproof.checkers.host.files.decompress import numbered_lines, read_chunks
from logproof.checkers.host.files.properties import Property
from logproof.checkers.results.scope import Examined, NotExamined, Scope
from logproof.systems.audit.settings.client_versions import java_library
from logproof.systems.audit.settings.clients import ACKS, AUDITED, IDEMPOTENCE, IN_FLIGHT, RETRIES, Client, client_of

HEADING: Final = re.compile(r"\b(\w+)Config values:")
SETTING: Final = re.compile(r"(?<![\w.])([a-z][a-z.]+) = ([^\s\"]*)")
VERSION: Final = re.compile(r"Kafka version ?: ([0-9]+\.[0-9]+\.[0-9]+)")
BYTES_MAX: Final = 1 << 30
Block = dict[str, Property]
"""The settings that one producer has printed."""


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
    is_library_assumed = not (named or logged_library)
    clients: dict[object, Client] = {}
    skipped: list[NotExamined] = []
    for line, block in blocks.items():
        skipped += _doubts_about(block, library, f"{path}, line {line}")
        client_id = _printed(block, "client.id")
        producer_name = client_id or f"of line {line}"
        settings = _effective_settings(block, library)
        client = client_of(f"{path}, producer {producer_name}", library, settings, is_producer=True)
        if is_library_assumed and _printed(block, IDEMPOTENCE) == "true":
            client = replace(client, notes=(_version_note(path),))
        # Equal producers whose ids differ only in numbers, such as producer-1 and producer-2, count as one.
        clients.setdefault((client.producer, client.is_transactional, re.sub(r"[0-9]+", "", client_id)), client)
    return list(clients.values()), Scope((Examined(1, "file", "of clients"),), tuple(skipped))


def _version_note(path: Path) -> str:
    """What is assumed of a log that has no version."""
    option = f"--client java-3.0.0:{quote(str(path))}"
    return f"{path} was assumed not to be of Kafka 3.0.0 or 3.1.0; if it is, use {option}."


def _printed(block: Block, name: str) -> str:
    """The value that a producer has printed for a setting; empty if there is none."""
    return block[name].value if name in block else ""


def _contradicts_idempotence(block: Block) -> bool:
    """Whether a producer prints a setting with which it can't be idempotent."""
    return _printed(block, ACKS) in ("0", "1") or _printed(block, RETRIES) == "0"


def _effective_settings(block: Block, library: str) -> Block:
    """The audited settings of a producer, without the printed defaults that take no effect."""
    settings = {name: setting for name, setting in block.items() if name in AUDITED and setting.value != "null"}
    if _printed(block, IDEMPOTENCE) == "true" and _contradicts_idempotence(block):
        if library == "java-2":  # it prints its default of acks, and then overrides that
            return {IDEMPOTENCE: block[IDEMPOTENCE]}
        del settings[IDEMPOTENCE]  # 3.0.0 and 3.1.0 print a default of true that takes no effect (KAFKA-13598)
    return settings


def _doubts_about(block: Block, library: str, place: str) -> Iterator[NotExamined]:
    """What the printed values of a producer leave open."""
    if missing := [name for name in (ACKS, IDEMPOTENCE, RETRIES, IN_FLIGHT) if name not in block]:
        yield NotExamined(place, f"the producer's values lack {', '.join(missing)}")
    if library == "java-3.0.0" and _printed(block, IDEMPOTENCE) == "true" and not _contradicts_idempotence(block):
        why = "this version prints true, but is idempotent only if the application sets that (KAFKA-13598)"
        yield NotExamined(block[IDEMPOTENCE].place, why)
