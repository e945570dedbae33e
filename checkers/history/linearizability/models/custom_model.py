"""Checks histories against the user's own sequential specification: a `Spec` whose actions are the operations.

An operation is a call of the action that has the same name as its function (f). Other operations are ignored, or, if
they may matter, only the history before the first of them is checked (`history.models.coverage`). The arguments of
the action depend on the names of its parameters:
- `value`: the value of the operation's first row, or of the write of a compare-and-set. `expected`: the value that a
  compare-and-set expects. `offset` or `version`: the offset of the row. `key` and `process`: their numbers, from 0 in
  the order in which they occur. Any other name: the field of that name in the completion or the invocation, an integer.
- An integer is passed as it is. Other values are numbered from 0 in the order in which they occur, and null is NONE.
- If the outcome of an operation is unknown, a parameter without a value takes every value of its domain.
- A parameter with another name that no event of the function has is a hidden choice, and takes every value, too. But
  the function's recorded values must have their parameter `value`, and no field may look like a misspelling of it. An
  optional parameter is no choice: it is NONE.

The result of an operation is a parameter, too: `read(s, value)` returns False if `value` can't be read in the state
`s`.

An order of the operations counts only if the spec's invariants and step properties hold throughout.

Each key is an object of its own, which starts in the initial state, unless an action has a parameter `key`.
"""

import itertools
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache, lru_cache, partial
from math import prod

import numpy as np

from logproof.checkers.history.events.history import INTERNED, NIL, NONE, EventType, History, Kind
from logproof.checkers.history.linearizability.calls import Calls, operations_of
from logproof.checkers.history.linearizability.models.catalogue import Model
from logproof.checkers.history.linearizability.models.encoders import Encoding, encode_effects
from logproof.checkers.history.linearizability.models.guards import has_guard
from logproof.checkers.history.linearizability.wing_gong_lowe.encoding import Effects
from logproof.checkers.history.linearizability.wing_gong_lowe.kernel import NOTHING
from logproof.checkers.history.linearizability.wing_gong_lowe.preparation import OPEN
from logproof.checkers.history.linearizability.wing_gong_lowe.transition import stepper
from logproof.checkers.results.verdict import UserError
from logproof.specs.language.encoding import Words
from logproof.specs.language.instance import FAULT_ERRORS, Instance
from logproof.specs.language.nearest_names import nearest_names
from logproof.specs.language.schema import Scalar

ALTERNATIVES_MAX = 4096
"""The largest number of combinations of arguments that are tried for an operation."""


HIDDEN_ADVICE = (
    ". To be a hidden choice, it must be like no field of any event of this function, and the action must take the "
    "recorded value as `value`"
)
RECORDED_PARAMETERS = ("process", "key", "value", "expected", "offset", "version")


def hidden_choices(instance: Instance, history: History) -> list[tuple[str, str]]:
    """Each action of a history with a parameter that the spec may choose freely."""
    choices: list[tuple[str, str]] = []
    for action in instance.actions:
        names = [name for name, _ in action.parameters]
        candidates = [
            name for name, scalar in action.parameters if name not in RECORDED_PARAMETERS and not scalar.optional
        ]
        is_of_action = history.function == history.functions.find(action.name)
        if not candidates or not is_of_action.any():
            continue
        has_values = np.any(history.value[is_of_action[history.event]] != NIL)
        if has_values and "value" not in names:
            continue
        fields = {name for event, named in history.fields.items() if is_of_action[event] for name in named}
        others = sorted(fields.difference(names))
        free = (name for name in candidates if name not in fields and not nearest_names(name, others))
        choices += ((action.name, name) for name in free)
    return choices


def custom_model(instance: Instance) -> Model:
    """The model that a specification describes."""
    actions = {action.name: action for action in instance.actions}
    for state in instance.initial_states():
        for invariant in instance.spec.invariants:
            if not instance.predicate(invariant)(state):
                raise UserError(
                    f"{instance.spec.name}: its invariant {invariant.__name__} is false in the initial state"
                )
    keyed = any(name == "key" for action in actions.values() for name, _ in action.parameters)

    def calls(history: History, _kinds: tuple[Kind, ...]) -> Calls:
        return custom_calls(history, frozenset(actions), one_object=keyed)

    hidden_in = lru_cache(maxsize=1)(partial(hidden_choices, instance))

    def encode(calls: Calls, history: History) -> Encoding:
        return _Encoder(instance, history, hidden_in(history)).encoding(calls)

    return Model(instance.spec.name, instance.spec.doc, kinds=(), encode=encode, calls=calls, sources_suffice=False)


def has_evidence(instance: Instance, history: History) -> bool:
    """Whether the spec could have refused some successful call because of what calls have stored.

    Such a call is impossible in the initial state. Or it has a guard, and it or an earlier call changes that state.
    """
    actions = instance.actions
    names = {action.name for action in actions}
    is_keyed = any(name == "key" for action in actions for name, _ in action.parameters)
    has_properties = bool(instance.spec.invariants or instance.spec.step_properties)
    encoder = _Encoder(instance, history, hidden_choices(instance, history))
    start = next(instance.initial_states())

    @cache
    def successors(rows: tuple[tuple[int, ...], ...]) -> set[Words]:
        states = set[Words]()
        for number, *binding in rows:
            with suppress(*FAULT_ERRORS):  # the spec need not work in an order that the history does not have
                if (state := instance.fire(start, actions[number], tuple(binding))) is not None:
                    states.add(instance.encode(state))
        return states

    changed = set[int]()
    operations = operations_of(history)
    for event, complete in zip(map(int, operations.event), map(int, operations.complete), strict=True):
        if complete == OPEN or history.function_name(event) not in names:
            continue
        rows = tuple(encoder.alternatives(event, complete))
        key = NONE if is_keyed else key_of(history, event)
        changes = bool(successors(rows) - {instance.encode(start)})
        may_be_refused = has_guard(actions[rows[0][0]].source) or (has_properties and changes)
        if not successors(rows) or (may_be_refused and (changes or key in changed)):
            return True
        if changes:
            changed.add(key)
    return False


def custom_calls(history: History, functions: frozenset[str], *, one_object: bool) -> Calls:
    """The operations with certain functions, each as one call."""
    known = [number for number, name in enumerate(history.functions.names) if name in functions]
    operations = operations_of(history)
    wanted = np.isin(history.function[operations.event], known)
    event = operations.event[wanted]
    key = np.array([key_of(history, invocation) for invocation in event.tolist()], np.int32)
    nothing = np.full(len(event), NIL)
    return Calls(
        object=np.zeros(len(event), np.int64) if one_object else key.astype(np.int64),
        event=event,
        invoke=operations.invoke[wanted],
        complete=operations.complete[wanted],
        kind=np.full(len(event), Kind.OBSERVE, np.int8),
        key=np.full(len(event), NONE, np.int32) if one_object else key,
        offset=nothing,
        value=nothing,
        expected=nothing,
        compares=np.zeros(len(event), bool),
    )


def key_of(history: History, event: int) -> int:
    """The code of an event's key. If the format does not know the function, the key is in the field `key`."""
    rows = history.rows_of(event)
    code = int(history.key[rows[0]]) if len(rows) else NONE
    name = history.fields.get(event, {}).get("key")
    return history.keys.code(name) if code == NONE and name is not None else code


@dataclass(frozen=True, eq=False)
class _Encoder:
    """Encodes calls for a specification."""

    instance: Instance
    history: History
    hidden: Collection[tuple[str, str]]

    def encoding(self, calls: Calls) -> Encoding:
        """The encoded calls. States are described as the specification prints them."""
        effects: dict[tuple[tuple[int, ...], ...], int] = {}
        ends_of_calls = zip(calls.event.tolist(), calls.complete.tolist(), strict=True)
        effect = [
            effects.setdefault(tuple(self.alternatives(event, end)), len(effects)) for event, end in ends_of_calls
        ]
        # A row is the number of an action and its arguments, padded with zeros.
        width = 1 + max(1, *(len(action.parameters) for action in self.instance.actions))
        rows = [row + (0,) * (width - len(row)) for alternatives in effects for row in alternatives]
        ends = np.cumsum([len(alternatives) for alternatives in effects], dtype=np.int64)
        nothing = np.full(len(rows), NOTHING)
        table = Effects(
            first=np.concatenate([[0], ends[:-1]]).astype(np.int64),
            end=ends,
            alternatives=np.array(rows, np.int64).reshape(len(rows), width),
            requires=nothing,
            produces=nothing,
        )
        encoded = encode_effects(stepper(self.instance, is_users=True), calls, table, np.array(effect, np.int64))
        return Encoding(replace(encoded, deterministic=False), lambda state: f"the state is {state!r}")

    def alternatives(self, event: int, complete: int) -> Iterator[tuple[int, ...]]:
        """The action of an operation with each combination of its possible arguments.

        If there are too many for an operation that completes after the events under consideration, the arguments of its
        completion are used.
        """
        name = self.history.function_name(event)
        number, action = next(
            (number, action) for number, action in enumerate(self.instance.actions) if action.name == name
        )
        choices = [self._choices(event, complete, parameter, scalar) for parameter, scalar in action.parameters]
        count = prod(len(choice) for choice in choices)
        partner = int(self.history.partner[event])
        completes_later = complete == OPEN and partner != NONE and self.history.type[partner] == EventType.OK
        if count > ALTERNATIVES_MAX and completes_later:
            return self.alternatives(event, partner)
        if count > ALTERNATIVES_MAX:
            raise self._error(
                event, f"its parameters may have {count} combinations of values; at most {ALTERNATIVES_MAX} are tried"
            )
        return ((number, *values) for values in itertools.product(*choices))

    def _choices(self, event: int, complete: int, parameter: str, scalar: Scalar) -> Sequence[int]:
        """The possible values of a parameter, given the event that began an operation and the one that completed it."""
        if (self.history.function_name(event), parameter) in self.hidden:
            return scalar.values
        completed = complete != OPEN
        given = self._parameter_value(complete, parameter) if completed else None
        if given is None:
            given = self._parameter_value(event, parameter)
        if given is None and not completed:
            return scalar.values
        value = NONE if given is None else given
        if not scalar.allows(value) or (given is None and not scalar.optional):
            shown = "null" if given is None else value
            requirement = scalar.range_text + (", or null" if scalar.optional else "")
            advice = HIDDEN_ADVICE if given is None and parameter not in RECORDED_PARAMETERS else ""
            raise self._error(event, f"{parameter} = {shown}: must be an integer {requirement}{advice}")
        return (value,)

    def _parameter_value(self, event: int, parameter: str) -> int | None:
        """The value of a parameter in an event; None if it has none."""
        history = self.history
        rows = history.rows_of(event)
        kinds = history.kind[rows.start : rows.stop]
        compares = len(rows) > 1 and kinds[0] == Kind.EXPECT
        main_row = rows.start + 1 if compares else rows.start  # the write of a compare-and-set is its second row
        match parameter:
            case "process":
                return int(history.process[event])
            case "key":
                return key_of(history, event)
            case "expected" if compares:
                return self._decode_number(int(history.value[rows[0]]))
            case "value" if len(rows):
                return self._decode_number(int(history.value[main_row]))
            case "offset" | "version" if len(rows):
                offset = int(history.offset[main_row])
                return None if offset == NIL else offset
        field = history.fields.get(event, {}).get(parameter)
        return field if type(field) is int else None

    def _decode_number(self, code: int) -> int | None:
        """A value as the specification has it."""
        if code == NIL:
            return None
        return code - INTERNED if code >= INTERNED else code

    def _error(self, event: int, why: str) -> UserError:
        """The error for an operation that does not fit the specification."""
        history = self.history
        name = history.function_name(event)
        verb = "invoked" if history.type[event] == EventType.INVOKE else "completed"
        return UserError(f"{history.source}: the operation {name!r} {verb} at index {history.index[event]}: {why}")
