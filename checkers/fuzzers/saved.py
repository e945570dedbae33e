"""Saves the choices of a failing run of any fuzzer, and reads them again."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from logproof.checkers.fuzzers.fuzzer import Fuzzer, Outcome
from logproof.checkers.fuzzers.runner import FailingRun, Script, choices_from_script, script_of
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.host.files.json_input import Node

FORMAT: Final = "logproof-choices"
VERSION: Final = 1
FIELDS: Final = "format", "version", "fuzzer", "options", "seed", "property", "violation", "story", "choices"


@dataclass(frozen=True, slots=True)
class SavedChoices:
    """A file that `save` has written. Whoever knows the fuzzer of that name builds it from `options`."""

    fuzzer: Node
    options: Node
    broken: str
    """The name of the property."""
    script: Script

    def replay(self, fuzzer: Fuzzer) -> Outcome:
        """Repeat the run. If the code under test has changed, it follows the choices as far as they fit."""
        return fuzzer.run(choices_from_script(self.script))


def save(fuzzer: Fuzzer, failure: FailingRun, path: Path) -> None:
    """Write the file completely or not at all. Raises UserError if it can't be written."""
    write_atomically(path, to_json(fuzzer, failure).encode())


def to_json(fuzzer: Fuzzer, failure: FailingRun) -> str:
    """The text of the file. It has the story too, which stays readable when the fuzzer has changed."""
    content = {
        "format": FORMAT,
        "version": VERSION,
        "fuzzer": fuzzer.name,
        "options": dict(fuzzer.options),
        "seed": failure.seed,
        "property": failure.violation.property,
        "violation": failure.violation.as_json(),
        "story": list(failure.outcome.story()),
        "choices": script_of(failure.record),
    }
    fields = ",\n".join(f"  {json.dumps(name)}: {json.dumps(value)}" for name, value in content.items())
    return f"{{\n{fields}\n}}\n"


def has_choices(node: Node) -> bool:
    """Whether a file claims to be of this format."""
    return isinstance(node.value, dict) and node.value.get("format") == FORMAT


def read_choices(node: Node) -> SavedChoices:
    """Read a saved run. Raises UserError, which shows the place, the value, and what is right."""
    version = node.mapping().get("version")
    if version is not None and version.integer() > VERSION:
        version.refuse(f"a newer logproof has written this file; this one reads versions up to {VERSION}")
    fields = node.fields(FIELDS)
    fields["format"].require(FORMAT)
    fields["version"].require(VERSION)
    script = {label: list(map(read_alternative, taken.items())) for label, taken in fields["choices"].mapping().items()}
    return SavedChoices(fields["fuzzer"], fields["options"], fields["property"].text(), script)


def read_alternative(node: Node) -> int:
    if node.integer() < 0:
        node.refuse("must be 0 or more")
    return node.integer()
