"""Names the fields of a history that no rule reads, and refuses one that contradicts the outcome of its call."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logproof.checkers.history.events.completeness import DECLARATION
from logproof.checkers.history.events.history import NONE, WITHOUT_RESULT, EventType, History, Kind
from logproof.checkers.history.formats.call_outcome import Statement, describe_contradiction
from logproof.checkers.history.formats.events import CHOICES, INTEGER_FIELDS, STRING_FIELDS
from logproof.checkers.history.formats.method_calls import CALL, RAW_VALUE
from logproof.checkers.history.formats.outcome_fields import meaning_of, outcome_in
from logproof.checkers.history.formats.skipped_lines import unread_field
from logproof.checkers.history.linearizability.models.own_model import OwnModel
from logproof.checkers.history.logs.producers import PRODUCER_NAME
from logproof.checkers.history.logs.subscriptions import SEEKS
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.verdict import UserError
from logproof.specs.language.instance import Instance

READ_FIELDS: Final = frozenset({
    *INTEGER_FIELDS, *STRING_FIELDS, *CHOICES, *SEEKS, CALL, DECLARATION, PRODUCER_NAME, RAW_VALUE, WITHOUT_RESULT,
    "cleanup_policy", "delivery", "final", "final?", "lost", "rebalance_log",
})  # fmt: skip


def unread_fields(history: History, model: str | OwnModel | None) -> Iterator[NotExamined]:
    """Raises UserError if a call of the type "ok" has a field such as `"success": false`."""
    names = set[str]().union(*history.fields.values()) - READ_FIELDS - fields_read_by(model)
    for name in sorted(names):
        if meaning_of(name) is not None:
            require_no_contradiction(history, name)
        yield unread_field(name, history.source)


def fields_read_by(model: str | OwnModel | None) -> set[str]:
    if isinstance(model, Instance):
        return {"key", *(name for action in model.actions for name, _ in action.parameters)}
    return {"key"} if isinstance(model, type) else set()


def require_no_contradiction(history: History, name: str) -> None:
    for event, fields in history.fields.items():
        if history.type[event] == EventType.OK and outcome_in(name, fields.get(name)) == "fail":
            is_call = history.partner[event] != NONE or (history.kind[history.rows_of(event)] != Kind.OBSERVE).any()
            if is_call:
                problem = describe_contradiction(Statement(name, fields[name], "fail"))
                raise UserError(f"{history.source}, index {history.index[event]}: {problem}")
