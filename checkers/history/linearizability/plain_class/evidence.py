"""Decides whether the results of a history say anything about a class, or would be the same if nothing were stored."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import islice
from typing import Final

from logproof.checkers.history.linearizability.plain_class.model import ClassModel, matches
from logproof.checkers.history.linearizability.plain_class.operations import Operation
from logproof.checkers.history.linearizability.plain_class.search import call
from logproof.checkers.history.linearizability.plain_class.states import fingerprint
from logproof.checkers.history.linearizability.wing_gong_lowe.preparation import OPEN

PAIRED_CALLS_MAX: Final = 100
"""So many different calls of an object are tried before each other."""


def has_evidence(model: ClassModel, operations: Sequence[Operation]) -> bool:
    """Whether the result of some call on one object depends on the state.

    That is so if a new object returns something else, or if the call reports that it has changed a new object. It is
    also so if the result would be wrong directly after an earlier call, as for a read after a write and a delete.
    """
    completed = [operation for operation in operations if operation.complete != OPEN]
    checked = [operation for operation in completed if operation.results]
    if any(not fits_after(model, (), one) or reports_a_change(model, one) for one in checked):
        return True
    earliest = distinct(completed)
    return any(
        not fits_after(model, (earlier,), one)
        for one in distinct(reversed(checked))
        for earlier in (one, *(other for other in earliest if other.invoke < one.complete))
    )


def distinct(operations: Iterable[Operation]) -> list[Operation]:
    """The first of each set of calls with the same function and arguments."""
    first: dict[str, Operation] = {}
    for operation in operations:
        first.setdefault(repr((operation.function, operation.arguments, operation.keywords)), operation)
    return list(islice(first.values(), PAIRED_CALLS_MAX))


def fits_after(model: ClassModel, earlier: Sequence[Operation], operation: Operation) -> bool:
    """Whether a new object returns the recorded result after some calls."""
    state = model.initial()
    with suppress(Exception):  # the class need not work in an order that the history does not have
        for one in earlier:
            result = call(state, one)
            any(matches(result, recorded) for recorded in one.results)  # an AnyResult may remember it
        result = call(state, operation)
        return any(matches(result, recorded) for recorded in operation.results)
    return False


def reports_a_change(model: ClassModel, operation: Operation) -> bool:
    """An empty result reports nothing: a mere look into a `defaultdict` changes it too."""
    if not any(operation.results):
        return False
    state = model.initial()
    before = fingerprint(state)
    call(state, operation)
    return fingerprint(state) != before
