"""Any class in step with a spec: it takes the same steps, and after each of them its state must be that of the spec.

The class has a method for each action, with the action's parameters, and a method `state`, which returns the fields of
the spec's state that it can read:

    class Log:
        def __init__(self) -> None: ...
        def append(self, record: int) -> None: ...
        def state(self) -> dict[str, object]:
            return {"end": len(self.records)}

Records are dicts, arrays and sequences are lists, sets are sets, and a missing value is None. A dict may leave out
fields, and a list may leave out missing values at its end. A method `teardown`, if there is one, ends each program.
All methods, and the function that makes the object, may be `async def`. Each program has one event loop for them.

Source: Abadi and Lamport, The Existence of Refinement Mappings.
Left out: bags; steps that the class takes by itself, which `checkers.refinement.lockstep` has for the reference log.
"""

from __future__ import annotations

from asyncio import isfuture
from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from inspect import isasyncgenfunction, isawaitable, isgeneratorfunction
from typing import Any, NamedTuple

from logproof.checkers.host.awaiting import Awaiter
from logproof.checkers.results.verdict import UserError
from logproof.specs.language import NONE, Record
from logproof.specs.language.encoding import Words
from logproof.specs.language.instance import Instance, Step
from logproof.specs.language.schema import Scalar, Shape, Vector, struct_of

Adapter = Callable[[], Any]
"""Makes a new object in its initial state: usually the class."""
Successors = Sequence[tuple[Step, Record]]


class Difference(NamedTuple):
    """A field in which an object differs from the spec, with the value in the spec and that in the object."""

    field: str
    expected: object
    actual: object


class Schedule:
    """The steps that a spec allows in each state."""

    def __init__(self, instance: Instance, actions: Collection[str] | None = None) -> None:
        self.instance = instance
        all_actions = [action.name for action in instance.actions]
        for name in actions or ():
            if name not in all_actions:
                raise UserError(f"{instance.spec.name} has no action {name!r}; it has {', '.join(all_actions)}")
        self.actions = tuple(name for name in all_actions if actions is None or name in actions)
        if not self.actions:
            raise UserError(
                f"{instance.spec.name}: there is no action to take; the spec has {', '.join(all_actions) or 'none'}"
            )
        self._successors: dict[Words, Successors] = {}

    def successors(self, state: Record) -> Successors:
        """The enabled steps, each with the state after it."""
        key = self.instance.encode(state)
        if key not in self._successors:
            steps = self.instance.steps(state)
            self._successors[key] = [(step, after) for step, after in steps if step.action in self.actions]
        return self._successors[key]


class ProgramInStep:
    """A program that runs on a new object and on the spec at once."""

    def __init__(self, schedule: Schedule, adapter: Adapter) -> None:
        __tracebackhide__ = True
        self._schedule = schedule
        self._adapter = adapter
        self.steps: list[Step] = []
        self._awaiter = Awaiter()
        self._awaited: set[str] = set()
        """The methods whose results were awaited; "" stands for the adapter itself."""
        try:
            self.object = self._call("", adapter)
            self._begin()
        except BaseException:
            self._awaiter.close()
            raise

    def _begin(self) -> None:
        """Find the initial state in which the object is."""
        __tracebackhide__ = True
        schedule = self._schedule
        adapter = self._adapter
        missing = [name for name in (*schedule.actions, "state") if not callable(getattr(self.object, name, None))]
        if missing:
            raise UserError(
                f"{name_of(adapter)} lacks {', '.join(missing)}: it needs a method for each action, and state()"
            )
        states = list(schedule.instance.initial_states())
        differences = list(map(self._difference, states))
        if differences[0] is not None and None not in differences:
            raise AssertionError(self._message(differences[0]))
        self._enter(states[differences.index(None)])

    def _call(self, name: str, function: Callable[..., Any], /, **arguments: object) -> Any:
        """Call a method, and await its result if needed. A plain method may return anything, such as an iterator."""
        __tracebackhide__ = True
        call_text = f"{name_of(self._adapter)}{'.' if name else ''}{name}()"
        if isgeneratorfunction(function) or isasyncgenfunction(function):
            raise UserError(f"{call_text} is a generator, whose body never runs; write it without yield")
        result = function(**arguments)
        if isawaitable(result) and not isfuture(result):
            self._awaited.add(name)
            return self._awaiter.wait_for(result)
        return result

    def _enter(self, state: Record) -> None:
        """The spec is in a new state."""
        self.state = state
        self.successors = self._schedule.successors(state)
        """The steps that the spec allows now, each with the state after it."""

    def take(self, step: Step, after: Record) -> None:
        """Take a step. Raises AssertionError if the object is out of step.

        An exception of the object itself gets the program as a note.
        """
        __tracebackhide__ = True
        self.steps.append(step)
        try:
            self._call(step.action, getattr(self.object, step.action), **self._arguments(step))
            difference = self._difference(after)
        except Exception as error:
            error.add_note(self._program(last_line=""))
            raise
        if difference is not None:
            raise AssertionError(self._message(difference))
        self._enter(after)

    def end(self) -> None:
        with self._awaiter:
            if callable(teardown := getattr(self.object, "teardown", None)):
                self._call("teardown", teardown)

    def _arguments(self, step: Step) -> dict[str, object]:
        action = next(action for action in self._schedule.instance.actions if action.name == step.action)
        shapes = dict(action.parameters)
        numbers = {name: as_python(shapes[name], value) for name, value in step.parameters}
        return numbers | {name: as_python(shape, element) for name, shape, element in step.taken}

    def _difference(self, state: Record) -> Difference | None:
        """The first difference between the object and a state of the spec."""
        __tracebackhide__ = True
        actual = self._call("state", self.object.state)
        if not isinstance(actual, dict) or not actual:
            raise UserError(f"{name_of(self._adapter)}.state() returned {actual!r}, but must return a dict of fields")
        for name, value in actual.items():
            shape = struct_of(state).by_name.get(name)
            if shape is None:
                known = ", ".join(struct_of(state).by_name)
                raise UserError(f"{name_of(self._adapter)}.state() has {name!r}; the state of the spec has {known}")
            expected = project(as_python(shape, state.values[name]), value)
            if expected != value:
                return Difference(name, expected, value)
        return None

    def _message(self, difference: Difference) -> str:
        name, expected, actual = difference
        spec = self._schedule.instance.spec.name
        state = "(await system.state())" if "state" in self._awaited else "system.state()"
        when = f"after {self.steps[-1]}" if self.steps else "initially"
        return (
            f"{name_of(self._adapter)} is out of step with {spec}: {when}, {name} is {actual!r}, not {expected!r}\n"
            + self._program(f"    assert {state}[{name!r}] == {expected!r}")
        )

    def _program(self, last_line: str) -> str:
        """The program as a test that can be pasted. `last_line` may be empty."""
        await_prefix = defaultdict(str, dict.fromkeys(self._awaited, "await "))
        head = f"{'async ' if self._awaited else ''}def test_found_by_logproof():"
        lines = ["", head, f"    system = {await_prefix['']}{name_of(self._adapter)}()"]
        for step in self.steps:
            arguments = ", ".join(f"{name}={value!r}" for name, value in self._arguments(step).items())
            lines.append(f"    {await_prefix[step.action]}system.{step.action}({arguments})")
        if last_line:
            lines.append(last_line)
        return "\n".join([*lines, ""])


def name_of(adapter: Adapter) -> str:
    """The name of the class or function that makes objects."""
    return str(getattr(adapter, "__name__", None) or type(adapter).__name__)


def as_python(shape: Shape, value: Any) -> object:
    """A value of a spec as plain Python."""
    if isinstance(shape, Scalar):
        if shape.optional and value == NONE:
            return None
        if shape.element is not None:
            return {as_python(shape.element, member) for member in range(value.bit_length()) if (value >> member) & 1}
        return bool(value) if shape.kind == "bool" else int(value)
    if isinstance(shape, Vector):
        return [as_python(shape.element, element) for element in value.values]
    if shape.is_bag:
        raise UserError(f"{shape.name}: a bag has no order in which it could be compared; leave it out of state()")
    if shape.is_counted:
        elements = [as_python(shape.slots.element, element) for element in value.elements]
        return next(iter(elements), None) if shape.is_optional else elements
    return {name: as_python(inner, value.values[name]) for name, inner in shape.fields}


def project(expected: object, actual: object) -> object:
    """The expected value, without the fields and trailing Nones that the actual value leaves out."""
    if isinstance(expected, dict) and isinstance(actual, dict):
        if unknown := actual.keys() - expected.keys():
            raise UserError(f"state() has {sorted(unknown, key=str)} in a record that has {', '.join(expected)}")
        return {name: project(expected[name], value) for name, value in actual.items()}
    if isinstance(expected, list) and isinstance(actual, list | tuple):
        trimmed = expected
        while len(trimmed) > len(actual) and trimmed[-1] is None:
            trimmed = trimmed[:-1]
        projected = [project(one, other) for one, other in zip(trimmed, actual, strict=False)]
        return type(actual)(projected + trimmed[len(actual) :])
    return expected
