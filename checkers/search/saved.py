"""Saves the choices of a failing run of any subject, and reads them again.

Version 1 had no `fuzzer_version`. Version 2 did not say which logproof has written it.
"""

import json
from functools import partial
from operator import eq
from pathlib import Path
from typing import Annotated, Any, Final, Literal

import msgspec

from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.host.files.format_versions import WRITER, describe_other_release, header, read_versioned
from logproof.checkers.host.files.json_input import MAX_INTEGER, JsonFile, Text
from logproof.checkers.results.printable import printable
from logproof.checkers.search.one_property import looking_for
from logproof.checkers.search.scripts import choices_from_script, script_of
from logproof.checkers.search.seeds import FailingRun
from logproof.checkers.search.subject import Outcome, Subject

FORMAT: Final = "logproof-choices"
VERSION: Final = 3
Alternative = Annotated[int, msgspec.Meta(ge=0, le=MAX_INTEGER, description="an integer of at most 64 bits, 0 or more")]


class StoredChoices(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The fields of a file."""

    format: Literal["logproof-choices"]
    version: int
    logproof: str = ""
    fuzzer: Text
    fuzzer_version: Text = ""
    options: dict[str, Any]
    seed: int
    broken: Text = msgspec.field(name="property")
    violation: Any
    story: tuple[Text, ...]
    script: dict[str, list[Alternative]] = msgspec.field(name="choices")


class SavedChoices(StoredChoices, frozen=True):
    """A file that `save` has written. Whoever knows the fuzzer of that name builds it from `options`."""

    file: JsonFile

    def read_option(self, name: str, kind: Any = Text) -> Any:
        """One of the `options`. Raises UserError unless it is there, and of that type."""
        if name not in self.options:
            self.file.refuse(f"Object missing required field `{name}`", "options")
        return self.file.read(kind, "options", name)

    def explain_pass(self, subject: Subject) -> str:
        """Why the run has no violation now."""
        if not self.fuzzer_version:
            return "the file does not say which version of the fuzzer has written it, so the fuzzer may have changed"
        if self.fuzzer_version != subject.version():
            changed = f"the fuzzer {subject.name} has changed, or other code in checkers/ or specs/"
            return f"{changed}; so this may be another run: search again"
        if reason := describe_other_release(self.logproof):
            return reason
        if bug := self.options.get("bug"):
            return f"{printable(bug)} is still injected, so the run no longer reaches that bug: search again"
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


def has_choices(file: JsonFile) -> bool:
    """Whether a file claims to be of this format."""
    return isinstance(file.content, dict) and file.content.get("format") == FORMAT


def read_choices(file: JsonFile, fuzzer: str | None = None) -> SavedChoices:
    """Read a saved run, which must be of `fuzzer` if that is given. Raises UserError."""
    stored = read_versioned(file, StoredChoices, VERSION, added={"fuzzer_version": 2, WRITER: 3})
    if fuzzer not in (None, stored.fuzzer):
        file.refuse(f'must be "{fuzzer}"', "fuzzer")
    return SavedChoices(file, **msgspec.structs.asdict(stored))
