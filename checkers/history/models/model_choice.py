"""Which models the operations of a history belong to, and which of its functions they cover."""

from collections.abc import Collection, Iterator, Mapping, Sequence

import numpy as np
from numpy.typing import NDArray

from logproof.checkers.history.events.history import NONE, EventType, History, Kind
from logproof.checkers.history.linearizability.check import Linearizability, check_linearizability
from logproof.checkers.history.linearizability.models.catalogue import MODELS
from logproof.checkers.history.linearizability.models.own_model import OwnModel, functions_of, name_of
from logproof.checkers.history.logs.subscriptions import PROCESSED
from logproof.checkers.history.logs.topics import TOPIC_FUNCTIONS
from logproof.checkers.history.models.coverage import (
    KINDS_BY_OBJECT,
    OBSERVATIONS,
)
from logproof.checkers.results.verdict import UserError
lazy from logproof.checkers.history.linearizability.set_order import is_set

LOG = "log"
OFFSETS = "offsets"
NO_MODEL = "no model"
"""The name of the model if a history has no operation of any model."""
SILENT_MODEL = "the model "
UNDECIDED_MODEL = "the linearizability of the model "
"""With the name of a model, what was not examined if no operation shows anything, and if its search was cut off."""
MODEL_OF: Mapping[Kind, str] = {
    Kind.SEND: LOG,
    Kind.POLL: LOG,
    Kind.RECORD: LOG,
    Kind.END: LOG,
    Kind.ASSIGN: LOG,
    Kind.SUBSCRIBE: LOG,
    Kind.EXPECT: "cas-register",
    Kind.READ: "register",
    Kind.WRITE: "register",
    Kind.GET: "kv",
    Kind.PUT: "kv",
    Kind.APPEND: "kv",
    Kind.ACQUIRE: "mutex",
    Kind.RELEASE: "mutex",
    Kind.ENQUEUE: "queue",
    Kind.DEQUEUE: "queue",
    Kind.DRAIN: "queue",
    Kind.COMMIT: OFFSETS,
    Kind.FETCH: OFFSETS,
}
"""The model of each kind of micro-operation. The models of a history are ordered as here."""
LOG_FUNCTIONS = {"send", "poll", "txn", "assign", "subscribe", "seek", PROCESSED, *TOPIC_FUNCTIONS}
"""The functions that belong to the model of logs even if they have no micro-operations."""


def name_of_first(models: Sequence[str | OwnModel]) -> str:
    """The name of the first of some models."""
    return name_of(models[0]) if models else NO_MODEL


def has_observations(history: History) -> bool:
    """Whether the history has observations of brokers or groups, in which anomalies can be found."""
    return any(history.functions.find(name) != NONE for name in OBSERVATIONS)


def applicable_models(history: History) -> tuple[str, ...]:
    """The models that the operations of a history belong to; empty if no model covers any of them."""
    present = frozenset(np.unique(history.kind).tolist())
    models = dict.fromkeys(model for kind, model in MODEL_OF.items() if kind in present)
    if "cas-register" in models:
        models.pop("register", None)
    if Kind.ADD in present and not present & {Kind.WRITE, Kind.EXPECT}:
        models.pop("register", None)
        models |= dict.fromkeys(models_of_adds(history))
    if not models and has_observations(history):
        return (LOG,)
    return tuple(models)


def other_models(history: History, named: str, ignored: Collection[str]) -> Iterator[str]:
    """Yield the models of the objects that a named model is not about, unless all their functions are ignored."""
    taken = {kind for kinds in KINDS_BY_OBJECT if not kinds.isdisjoint(MODELS[named].kinds) for kind in kinds}
    for model in applicable_models(history):
        if taken.isdisjoint(MODELS[model].kinds) and not covered_functions(history, (model,)) <= {*ignored}:
            yield model


def models_of_adds(history: History) -> tuple[str, ...]:
    """The model that `add` belongs to: sets or counters, depending on what reads returned, or else registers."""
    ok = history.type[history.event] == EventType.OK
    values = [
        history.decode_value(code) for code in np.unique(history.value[ok & (history.kind == Kind.READ)]).tolist()
    ]
    added = [history.decode_value(code) for code in np.unique(history.value[history.kind == Kind.ADD]).tolist()]
    if all(type(value) is list and is_set(value) for value in values):
        return ("set",)
    counts = [value for value in values if value is not None]  # a counter that does not exist yet reads as nil
    return ("counter",) if counts and all(type(value) is int for value in counts + added) else ("register",)


def operation_starts(history: History) -> NDArray[np.intp]:
    """The events at which operations begin: invokes, and completions without an invoke that say what happened."""
    alone = np.flatnonzero((history.type == EventType.OK) & (history.partner == NONE))
    if len(alone):
        has_operation = np.zeros(len(history), bool)
        has_operation[history.event[history.kind != Kind.OBSERVE]] = True
        alone = alone[has_operation[alone]]
    return np.sort(np.concatenate([np.flatnonzero(history.type == EventType.INVOKE), alone]))


def covered_functions(history: History, models: Sequence[str | OwnModel]) -> set[str]:
    names = [str(name) for name in history.functions.names]
    functions = set[str]()
    for model in models:
        if not isinstance(model, str):
            functions.update(functions_of(model))
        else:
            rows = np.isin(history.kind, np.array(MODELS[model].kinds, np.int8))
            functions.update(names[code] for code in np.unique(history.function[history.event[rows]]))
        if model == LOG:
            functions |= LOG_FUNCTIONS
    return functions.intersection(names)


def count_uncovered_functions(
    history: History, operations: NDArray[np.intp], models: Sequence[str | OwnModel]
) -> dict[str, int]:
    """The functions that none of the models covers, with the number of their operations."""
    covered = covered_functions(history, models)
    counts = np.bincount(history.function[operations], minlength=len(history.functions.names))
    named = zip(map(str, history.functions.names), counts.tolist(), strict=True)
    return {name: count for name, count in named if count and name not in covered}


def require_operations(history: History, model: str | OwnModel) -> None:
    """Raise UserError if a model covers nothing in a history."""
    observed = model in (LOG, OFFSETS) and has_observations(history)
    if observed or covered_functions(history, (model,)):
        return
    model_of: dict[str, str] = {}
    for other in MODELS:
        for function in covered_functions(history, (other,)):
            model_of.setdefault(function, other)
    names = [str(history.functions.names[code]) for code in np.unique(history.function[operation_starts(history)])]
    present = ", ".join(f"{name} ({model_of.get(name, 'of no model')})" for name in names) or "no operations"
    name = name_of(model)
    raise UserError(f"{history.source}: the model {name} covers none of the operations of this history: {present}")


WEAKER: Mapping[str, tuple[str, ...]] = {
    "queue": ("unordered-queue", "at-least-once-queue"),
    "unordered-queue": ("at-least-once-queue",),
    "mutex": ("unowned-mutex",),
}
"""The weaker models of each model, the strongest first."""


def weaker_model(history: History, result: Linearizability, steps_max: int) -> str | None:
    """The strongest weaker model with which a violated history holds; None if there is none."""
    if result.verdict != "violated":
        return None
    for name in WEAKER.get(result.model, ()):
        if check_linearizability(history, name, steps_max=steps_max).verdict == "holds":
            return name
    return None
