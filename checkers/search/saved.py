"""Saves the choices of a failing run of any subject, and reads them again.

Version 1 had no `fuzzer_version`. Version 2 did not say which logproof has written it.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from functools import partial
from operator import eq
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.host.files.format_versions import WRITER, format_version, header
from logproof.checkers.host.files.json_input import Node
from logproof.checkers.search.one_property import looking_for
from logproof.checkers.search.scripts import Script, choices_from_script, script_of
from logproof.checkers.search.seeds import FailingRun
from logproof.checkers.search.subject import Outcome, Subject

FORMAT: Final = "logproof-choices"
VERSION: Final = 3
COMMON_FIELDS: Final = "format", "version", "fuzzer", "options", "seed", "property", "violation", "story", "choices"
FIELDS: Final = {1: COMMON_FIELDS, 2: (*COMMON_FIELDS, "fuzzer_version"), 3: (*COMMON_FIELDS, "fuzzer_version", WRITER)}


@dataclass(frozen=True, slots=True)
class SavedChoices:
    """A file that `save` has written. Whoever knows the fuzzer of that name builds it from `options`."""

    fuzzer: Node
    options: Node
    broken: str
    """The name of the property."""
    script: Script
    story: tuple[str, ...]
    fuzzer_version: str
    """Empty if the file does not say."""

    def explain_pass(self, subject: Subject) -> str:
        """Why the run has no violation now."""
        if not self.fuzzer_version:
            return "the file does not say which version of the fuzzer has written it, so the fuzzer may have changed"
        if self.fuzzer_version != subject.version():
            changed = f"the fuzzer {subject.name} has changed, or other code in checkers/ or specs/"
            return f"{changed}; so this may be another run: search again"
        return "the fuzzer is the same, so the violation is gone from this run"

    def replay(self, fuzzer: Subject) -> Outcome:
        """Repeat the run. If the code under test has changed, it follows the choices as far as they fit.

        Of several violations, the outcome has that of the saved property, also if another rule would end the run first.
        """
        outcome = fuzzer.run(choices_from_script(self.script))
        for one in outcome, *outcome.further:
            if one.violation is None or one.violation.property == self.broken:
                return one
        longer = looking_for(partial(eq, self.broken), fuzzer).run(choices_from_script(self.script))
        return longer if longer.violation and longer.violation.property == self.broken else outcome


def save(fuzzer: Subject, failure: FailingRun, path: Path) -> None:
    """Write the file completely or not at all. Raises UserError if it can't be written."""
    write_atomically(path, to_json(fuzzer, failure).encode())


def to_json(fuzzer: Subject, failure: FailingRun) -> str:
    """The text of the file. It has the story too, which stays readable when the fuzzer has changed."""
    content = header(FORMAT, VERSION) | {
        "fuzzer": fuzzer.name,
        "fuzzer_version": fuzzer.version(),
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
    fields = node.fields(FIELDS[format_version(node, VERSION)])
    fields["format"].require(FORMAT)
    script = {label: list(map(read_alternative, taken.items())) for label, taken in fields["choices"].mapping().items()}
    return SavedChoices(
        fuzzer=fields["fuzzer"],
        options=fields["options"],
        broken=fields["property"].text(),
        script=script,
        story=tuple(line.text() for line in fields["story"].items()),
        fuzzer_version=fields["fuzzer_version"].text() if "fuzzer_version" in fields else "",
    )


def read_alternative(node: Node) -> int:
    if node.integer() < 0:
        node.refuse("must be 0 or more")
    return node.integer()
