"""`together`: several actions, guards and effects as one step.

Source: the conjunction of actions in TLA+. Here they run one after the other, and no state in between is visible.
"""

import inspect
from collections.abc import Sequence
from functools import reduce
from operator import or_
from types import FunctionType
from typing import Any, cast

from logproof.specs.language.arguments import show
from logproof.specs.language.constants import SpecError
from logproof.specs.language.fields import FieldType
from logproof.specs.language.generated import Function, define, name_for_calls, required_parameters, returns_a_value
from logproof.specs.language.operators import copy_of
from logproof.specs.language.traits import traits_of

NOT_OF_THE_TYPE = "name", "names", "path", "placement", "past"
BEFORE = "before"
"""A function whose first parameter has this name also gets the state before the whole step."""


def together(*steps: Function, name: str | None = None) -> Function:
    """One action that takes several steps in their order, and is disabled if any of them returns False.

    Each step is an action, or a function that adds a guard or an effect. It gets the state, and those parameters that
    it names. The action has the parameters that its steps declare with `@action`, and the name of the first such step.

        def drop_position(s: State, member: int) -> None: ...

        consumer_leave = together(group.consumer_leave, drop_position)

    A function that is written as `f(before, s, ...)` also gets a copy of the state from before the first step.
    """
    for step in steps:
        if not isinstance(step, FunctionType):
            raise SpecError(f"together(...) takes functions, not {show(step)}")
    if not steps:
        raise SpecError("together() takes the functions that make one step")
    named = next((step for step in steps if hasattr(step, "domains")), steps[0])
    joint = join(steps, name or named.__name__)
    vars(joint).update({key: value for key, value in vars(named).items() if key not in (*vars(joint), "__wrapped__")})
    return joint


def join(steps: Sequence[Function], name: str, *, is_initial: bool = False) -> Function:
    """The function that takes the steps. `initial` may return nothing to accept its parameters."""
    if not name.isidentifier():
        raise SpecError(f"together(..., name={name!r}): give the action a name that a function could have")
    domains = joint_domains(steps, name)
    state = "s" if "s" not in domains else "whole_state"
    callees: dict[str, object] = {}
    body = []
    for step in steps:
        callee = name_for_calls(step, [*callees, *domains, state, BEFORE])
        callees[callee] = step
        call = f"{callee}({', '.join(arguments_of(step, state, domains, name))})"
        if is_empty(step) or not returns_a_value(step):
            body.append(call)
        else:
            body += [f"if {call} == False:" if is_initial else f"if not {call}:", "    return False"]
    if any(map(takes_before, steps)):
        callees["copy_of"] = copy_of
        body.insert(0, f"{BEFORE} = copy_of({state})")
    joint = define(name, [state, *domains], [*body, "return True"], callees)
    joint.__doc__ = " ".join(filter(None, map(inspect.getdoc, steps))) or None
    joint.__annotations__ = {"return": "bool"}
    vars(joint).update(domains=domains, steps=tuple(steps), traits=reduce(or_, map(traits_of, steps)))
    return joint


def is_empty(function: Function) -> bool:
    """Whether a function is `lambda s: None`."""
    code = function.__code__
    empty = (lambda _: None).__code__
    return (code.co_name, code.co_code, code.co_consts) == (empty.co_name, empty.co_code, empty.co_consts)


def steps_of(action: Function) -> tuple[Function, ...]:
    """The functions that `together` has made an action of, or else the action itself."""
    return cast("tuple[Function, ...]", getattr(action, "steps", (action,)))


def takes_before(step: Function) -> bool:
    return required_parameters(step)[:1] == [BEFORE]


def arguments_of(step: Function, state: str, domains: dict[str, Any], joint: str) -> list[str]:
    states = [BEFORE, state] if takes_before(step) else [state]
    names = required_parameters(step)[len(states) :]
    for name in names:
        if name not in domains:
            raise SpecError(
                f"{joint}: {show(step)} takes {name}, but the steps declare {', '.join(domains) or 'no parameter'}: "
                f"use one of those names, or put @action({name}=...) over {show(step)}"
            )
    return [*states, *names]


def joint_domains(steps: Sequence[Function], joint: str) -> dict[str, Any]:
    """The parameters of all steps. Those of the same name are one, and so must have the same type."""
    domains: dict[str, Any] = {}
    for step in steps:
        for name, domain in getattr(step, "domains", {}).items():
            if describe(domains.setdefault(name, domain)) != describe(domain):
                raise SpecError(
                    f"{joint}: {name} is {describe(domain)} in {show(step)}, and {describe(domains[name])} in an "
                    "earlier step: give both the same type with Include(bounds=..., ids=...), or call one of the two "
                    "from a function of your own"
                )
    return domains


def describe(declared: object) -> str:
    """A declared type as text, in which a bound is its name."""
    if not isinstance(declared, FieldType):
        return show(declared)
    parts = (describe(value) for name, value in vars(declared).items() if name not in NOT_OF_THE_TYPE)
    return f"{type(declared).__name__}({', '.join(parts)})"
