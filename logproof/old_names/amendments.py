"""What earlier releases had in modules that still exist: renamed names, arguments of `Spec`, and methods of clients."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache, partial, wraps
from importlib import import_module
from types import ModuleType
from typing import TYPE_CHECKING, Any, Final, TypeVar

from logproof.old_names.moved_names import MOVED_NAMES
from logproof.old_names.tables import MEMBERS, NAMES, pairs

if TYPE_CHECKING:
    import ast

    from logproof.specs.language import BagOf, Record

Message = TypeVar("Message", bound="Record")
REQUIRED_ARGUMENTS: Final = 5
"""The arguments of `Spec` from `name` to `actions`, which have kept their positions."""
SPEC_ARGUMENTS: Final = (
    "bounds", "invariants", "step_properties", "reachable", "liveness", "refines", "ablations", "variants", "needs",
    "columns",
)  # fmt: skip
"""The arguments of `Spec` after `actions`, in their old order."""


def add_old_names(module: ModuleType) -> None:
    for old, new in pairs(NAMES[module.__name__.removeprefix("logproof.")]).items():
        setattr(module, old, getattr(module, new))


def add_moved_names(module: ModuleType) -> None:
    """Let a module find, at their first use, the names that it has passed on to other modules."""
    successors = MOVED_NAMES[module.__name__.removeprefix("logproof.")]
    places = {name: successor for successor, names in successors.items() for name in names.split()}

    def find_moved_name(name: str) -> object:
        if name not in places:
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"logproof.{places[name]}"), name)

    vars(module)["__getattr__"] = find_moved_name


def add_old_simulation_members(module: Any) -> None:
    module.Simulation.judges = module.Simulation.spec_checkers
    module.Simulation.judge_of = module.Simulation.spec_checker_of


def accept_old_methods(module: Any) -> None:
    """Let a user's client have a method under its old name, unless it has one under the new name too."""
    look_up = module.CustomClient.__getattr__

    def look_up_old_name(self: Any, name: str) -> Any:
        for old, new in pairs(MEMBERS["systems.system:Client"]).items():
            if new == name and has_own_method(self._client, old) and not has_own_method(self._client, new):
                return getattr(self._client, old)
        return look_up(self, name)

    module.CustomClient.__getattr__ = look_up_old_name


def has_own_method(client: object, name: str) -> bool:
    """Whether a client has a method that it has not inherited or borrowed from logproof."""
    method = getattr(client, name, None)
    return callable(method) and not str(getattr(method, "__module__", "")).startswith("logproof.")


def take_old_arguments(module: Any) -> None:
    """Let `Spec` take `bounds`, `ablations` and `needs`, by name or at their old positions."""
    initialize = module.Spec.__init__

    @wraps(initialize)
    def initialize_with_old_arguments(self: object, *arguments: Any, **named: Any) -> None:
        later = arguments[REQUIRED_ARGUMENTS:]
        if is_old_order(later, named):
            arguments = arguments[:REQUIRED_ARGUMENTS]
            named = dict(**dict(zip(SPEC_ARGUMENTS, later, strict=False)), **named)
        if "needs" in named:
            named["vacuous_if_zero"] = named.pop("needs")
        if "bounds" in named or "ablations" in named:
            named["declared"] = (*named.get("declared", ()), *named.pop("bounds", ()), *named.pop("ablations", ()))
        initialize(self, *arguments, **named)

    module.Spec.__init__ = initialize_with_old_arguments


def is_old_order(later: Sequence[Any], named: Mapping[str, object]) -> bool:
    """Whether the positional arguments after `actions` begin with the bounds. The first that is not empty decides."""
    for name, value in zip(SPEC_ARGUMENTS, later, strict=False):
        if value:
            return name in arguments_that_fit(value[0] if isinstance(value, Sequence) else None)
    return bool(later) and named.keys().isdisjoint(SPEC_ARGUMENTS[: len(later)])


def arguments_that_fit(element: Any) -> Iterable[str]:
    """The arguments of `Spec` that can have such an element."""
    from inspect import signature  # noqa: PLC0415 - `import logproof` takes no time

    if not callable(element):
        argument_by_type = {
            "Bound": "bounds",
            "Eventually": "liveness",
            "Refinement": "refines",
            "Ablation": "ablations",
            "Variant": "variants",
            "tuple": "needs",
            "str": "columns",
        }
        return [argument_by_type.get(type(element).__name__, "")]
    parameters = signature(element).parameters.values()
    states = [
        parameter
        for parameter in parameters
        if parameter.default is parameter.empty and parameter.name not in getattr(element, "domains", ())
    ]
    # A step property takes the states before and after a step, and the others take one state.
    return ["step_properties"] if len(states) == 2 else ["invariants", "reachable"]


AMENDMENTS: Final[Mapping[str, Callable[[ModuleType], None]]] = {
    "logproof.checkers.history.consistency.violations": add_old_names,
    **{f"logproof.{name}": add_moved_names for name in MOVED_NAMES},
    "logproof.checkers.search.subject": add_old_names,
    "logproof.checkers.simulator.simulation": add_old_simulation_members,
    "logproof.specs.language": add_old_names,
    "logproof.specs.language.spec": take_old_arguments,
    "logproof.specs.replication.small.isr.properties": add_old_names,
    "logproof.systems.custom_system": accept_old_methods,
    "logproof.systems.system": add_old_names,
}
"""What is done to a module of today when it has been loaded."""


def is_full(bag: BagOf[Message]) -> bool:
    """Whether a bag can take no more. Its last item is a blank one, with which `take` clears a place."""
    return bag.count == len(bag.items) - 1


def add(bag: BagOf[Message]) -> Message:
    """A new message in a bag that is not full, with default values. The caller fills it in."""
    assert bag.count < len(bag.items) - 1
    message: Message = bag.items[bag.count]
    bag.count = bag.count + 1
    return message


def take(bag: BagOf[Message], index: int) -> None:
    """Remove a message. The last one moves into its place, whereas today's `take` moves up all that follow."""
    assert index < bag.count
    bag.count = bag.count - 1
    bag.items[index] = bag.items[bag.count]
    bag.items[bag.count] = bag.items[len(bag.items) - 1]


BAG_OPERATORS: Final[Mapping[str, Callable[..., object]]] = {"is_full": is_full, "add": add, "take": take}
"""What `specs.language` has in place of today's operators on sequences and bags."""


@cache
def declare_bag_operators() -> None:
    """Let the check of symmetry treat the old operators like today's, which it knows by their meaning."""
    from logproof.checkers.explore.symmetry.typed_walk import PRIMITIVES  # noqa: PLC0415 - only for specs of 0.1

    def follow(name: str, checker: Any, call: ast.Call) -> Any:
        named = {keyword.arg: keyword.value for keyword in call.keywords}
        parameters = ("bag", "index") if name == "take" else ("bag",)
        # Today's operators have other names for their parameters, so the arguments are passed by position.
        if named and named.keys() == set(parameters[len(call.args) :]):
            call.args = [*call.args, *(named[keyword] for keyword in sorted(map(str, named)))]
            call.keywords = []
        return PRIMITIVES[getattr(import_module("logproof.specs.language"), name)](checker, call)

    PRIMITIVES.update({operator: partial(follow, name) for name, operator in BAG_OPERATORS.items()})
