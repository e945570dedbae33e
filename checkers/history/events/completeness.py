"""Which kinds of event a recording has completely.

A missing event shows nothing, unless the recording says that it has all of that kind. A consumer that goes back in its
log is wrong only if it did not seek, and one that gets no records only if it did not pause. So an event may have the
field `recorded_completely` with a list of kinds, and `--complete` declares kinds for all files.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, TypeGuard

from logproof.checkers.history.events.history import History, Json
from logproof.checkers.results.verdict import UserError
from logproof.specs.language.nearest_names import hint_for

DECLARATION: Final = "recorded_completely"
SENDS: Final = "sends"
SEEKS: Final = "seeks"
PAUSES: Final = "pauses"
REBALANCES: Final = "rebalances"
PROCESSING: Final = "processing"
EVENT_KINDS: Final = (SENDS, SEEKS, PAUSES, REBALANCES, PROCESSING)


def is_declaration(value: Json) -> TypeGuard[list[str]]:
    """Whether the field has the form of a declaration. With any other value, it is a field of the user's own."""
    return isinstance(value, list) and all(isinstance(kind, str) for kind in value)


def parse_kinds(texts: Iterable[str], place: str) -> frozenset[str]:
    """The kinds in some texts, each of which may have several with commas. Raises UserError for an unknown one."""
    kinds = [kind.strip() for text in texts for kind in text.split(",")]
    for kind in kinds:
        if kind not in EVENT_KINDS:
            hint = hint_for(kind, EVENT_KINDS, f"choose from {', '.join(EVENT_KINDS)}")
            raise UserError(f"{place}: {kind!r} is no kind of event; {hint}")
    return frozenset(kinds)


def declared_kinds(history: History) -> frozenset[str]:
    """The kinds that any event of a history declares."""
    values = (fields[DECLARATION] for fields in history.fields.values() if DECLARATION in fields)
    return parse_kinds((kind for value in values if is_declaration(value) for kind in value), history.source)


def declaration(*kinds: str) -> dict[str, Json]:
    """The field with which a recorder declares some kinds."""
    return {DECLARATION: list(kinds)}


def undeclared(kind: str, doubt: str) -> str:
    """The reason why a finding is only a note. It names the declaration that would make it a violation."""
    return f"without --complete {kind}: {doubt}"
