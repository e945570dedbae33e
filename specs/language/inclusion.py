"""`Include`: a spec as a part of another one, with its functions rewritten for the whole state.

Source: INSTANCE in TLA+.
"""

from collections.abc import Mapping
from copy import copy
from dataclasses import KW_ONLY, dataclass, field, replace
from functools import cached_property
from typing import Any, cast

from logproof.specs.language.arguments import FUNCTION, TEXT, Kind, check_arguments, instance_of, show
from logproof.specs.language.constants import Expression, Operand, SpecError
from logproof.specs.language.elements import ElementOf, check_paths
from logproof.specs.language.fields import FieldType, Id, Nested, Record
from logproof.specs.language.generated import Function, define, name_for_calls, required_parameters, returns_a_value
from logproof.specs.language.nearest_names import hint_for
from logproof.specs.language.spec import Eventually, Refinement, Spec
from logproof.specs.language.substitution import Substitution


@dataclass(frozen=True, eq=False)
class Include:
    """A spec as a part of another. `compose` gives the whole the actions, properties, bounds and bugs of its parts.

        LOG = Include(log.SPEC, under="log", bounds={"log_size": MAX_OFFSET})

        class State(Record):
            log = Nested(LOG.state)

    `LOG[log.append]` or `LOG["append"]` is then that action for the whole state.
    """

    spec: Spec
    under: str | None = None
    """The field that has the state of this spec. Without it, the whole state is derived from `state`."""
    _: KW_ONLY
    prefix: str = ""
    """Goes before the names of its actions, properties and bugs, so that one spec can be included twice."""
    bounds: Mapping[str, Operand] = field(default_factory=dict)
    """What takes the place of some of its bounds: numbers, or arithmetic over the bounds of the whole."""
    ids: Mapping[Id, Id] = field(default_factory=dict)
    """The ids of the whole that take the place of some of its ids."""
    without: tuple[Function | Eventually | Refinement, ...] = ()
    """Actions that don't happen by themselves, and properties and refinements that the whole does not have."""

    def __post_init__(self) -> None:
        """Raise SpecError for an argument that does not fit the spec."""
        single = {"spec": instance_of(Spec, "a Spec"), "prefix": TEXT, "bounds": BOUNDS, "ids": IDS}
        if self.under is not None:
            single["under"] = Kind("the name of a field", lambda name: isinstance(name, str) and name.isidentifier())
        check_arguments(self, single, {"without": LEFT_OUT})
        known = [bound.name for bound in self.spec.bounds] if self.bounds else []
        for name in self.bounds:
            if name not in known:
                hint = hint_for(name, known, f"it has {', '.join(known) or 'none'}")
                raise SpecError(f"Include({self.name}): there is no bound {name!r}; {hint}")
        for part in self.without:
            if part not in (*self._declared_functions, *self.spec.liveness, *self.spec.refines):
                raise SpecError(f"Include({self.name}): without has {show(part)}, which is no part of that spec")

    @property
    def name(self) -> str:
        return getattr(self.spec, "name", "...")

    @property
    def _declared_functions(self) -> tuple[Function, ...]:
        spec = self.spec
        of_proofs: tuple[Function, ...] = *spec.auxiliary_invariants, *spec.lemmas, *spec.step_lemmas
        return *spec.actions, *spec.invariants, *spec.step_properties, *spec.reachable, *spec.constraints, *of_proofs

    @cached_property
    def substitute(self) -> Substitution:
        return Substitution(self.bounds, self.ids, self.prefix)

    @property
    def state(self) -> type[Any]:
        """The record class of this part, with the bounds and the ids of the whole."""
        return cast("type[Any]", self.substitute(self.spec.state))

    @cached_property
    def _lifted(self) -> dict[Function, Function]:
        return {}

    def __getitem__(self, function: Function | str) -> Function:
        """An action or a property of the part, or one of its other functions of a state, for the whole state."""
        if isinstance(function, str):
            by_name = {one.__name__: one for one in self._declared_functions}
            if function not in by_name:
                hint = hint_for(function, by_name, f"it has {', '.join(by_name)}")
                raise SpecError(f"{self.name} has no action or property {function!r}; {hint}")
            function = by_name[function]
        if function not in self._lifted:
            self._lifted[function] = self._lift(function)
        return self._lifted[function]

    def _lift(self, function: Function) -> Function:
        """Wrap a function of the part, so that it takes the state of the whole.

        With `under="log"` and `prefix="a_"`, `append(s, record)` becomes `a_append(s, record)`, which calls
        `append(s.log, record)`. The wrapper is generated as source text, since the compiler and the prover read source.
        """
        inner: Function = self.substitute(function)
        if self.under is None and inner is function:
            return function
        check_paths(function, self.spec.state)
        is_of_steps = function in (*self.spec.step_properties, *self.spec.step_lemmas)
        names = required_parameters(inner)
        states = names[: 2 if is_of_steps else 1]
        is_initial = function is self.spec.initial
        renamed = {name: self.prefix + name if is_initial else name for name in names[len(states) :]}
        path = "" if self.under is None else f".{self.under}"
        callee = name_for_calls(inner, names)
        call = f"{callee}({', '.join([*(state + path for state in states), *renamed.values()])})"
        is_effect = function.__code__.co_name != "<lambda>" and not returns_a_value(function)
        name = self.prefix + function.__name__.strip("<>").replace("lambda", "unnamed")
        lifted = define(name, [*states, *renamed.values()], [call if is_effect else f"return {call}"], {callee: inner})
        lifted.__doc__ = function.__doc__
        lifted.__annotations__ = {"return": "None" if is_effect else "bool"}
        vars(lifted).update({key: value for key, value in vars(inner).items() if key not in ("steps", "__wrapped__")})
        if hasattr(inner, "domains"):
            vars(lifted)["domains"] = {renamed[name]: self._domain(one) for name, one in inner.domains.items()}
        return lifted

    def refinement(self, of_part: Refinement) -> Refinement:
        """A refinement of the part as one of the whole. The upper spec follows the bounds that replace the part's."""
        mapping: Function = self.substitute(of_part.mapping)
        if self.under is not None:
            names = required_parameters(mapping)
            state, upper = names
            callee = name_for_calls(mapping, names)
            name = self.prefix + mapping.__name__.strip("<>").replace("lambda", "unnamed")
            mapping = define(name, names, [f"{callee}({state}.{self.under}, {upper})"], {callee: mapping})
            mapping.__doc__ = of_part.mapping.__doc__
        shared = {name: new for name, new in self.bounds.items() if name in of_part.shared_bounds(self.spec)}
        bounds = {**shared, **{name: self.substitute(value) for name, value in of_part.bounds.items()}}
        return Refinement(replace(of_part.upper, name=self.prefix + of_part.upper.name), mapping, bounds)

    def _domain(self, domain: FieldType[Any]) -> FieldType[Any]:
        """The path of an element begins at the whole state. Only the names of its fields matter."""
        if not isinstance(domain, ElementOf):
            return domain
        moved = copy(domain)
        moved.is_included = True
        if self.under is not None:
            own_field = Nested(self.state)
            own_field.name = self.under
            moved.path = own_field, *domain.path
        return moved

    def check_state(self, whole: type[Record], spec: str) -> None:
        """Raise SpecError unless the state of the whole has the state of this part."""
        if self.under is None:
            if not issubclass(whole, self.state):
                raise SpecError(
                    f"{spec} includes {self.name} without `under`, so {whole.__name__} must be derived from the "
                    "`state` of that Include"
                )
            return
        declared = whole.fields.get(self.under)
        if not isinstance(declared, Nested) or declared.record is not self.state:
            raise SpecError(
                f"{spec} includes {self.name} under {self.under!r}, so {whole.__name__} must have the field "
                f"{self.under} = Nested(PART.state), where PART is that Include"
            )


LEFT_OUT = Kind(
    "an action, a property or a refinement",
    lambda part: FUNCTION.fits(part) or isinstance(part, Eventually | Refinement),
)
BOUNDS = Kind(
    "a dict from the names of bounds to numbers or bounds",
    lambda bounds: isinstance(bounds, Mapping) and all(isinstance(new, int | Expression) for new in bounds.values()),
)
IDS = Kind(
    "a dict from ids to ids",
    lambda ids: isinstance(ids, Mapping) and all(isinstance(one, Id) for one in (*ids, *ids.values())),
)
