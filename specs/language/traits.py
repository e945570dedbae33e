"""What an action declares about itself: the bounds that it needs, its node, and its roles.

    @needs(MAX_FAULTS)
    @step_of("coordinator")
    @action()
    def coordinator_fail_over(s: State) -> bool: ...

Each spec that lists the action gets these declarations. So does a step that `together` makes of it.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from typing import Final

from logproof.specs.language.arguments import TEXT, show
from logproof.specs.language.constants import Expression, Operand, SpecError

ENVIRONMENT: Final = "environment"
"""In `step_of`, this name says that no node takes the action."""


@dataclass(frozen=True, slots=True, eq=False)
class Role:
    """A kind of action that other specs or journals treat alike. It decorates each such action.

    `REMOVAL = Role("removes the offset")` allows `@REMOVAL`, and then `REMOVAL.among(SPEC.actions)`.
    """

    doc: str

    def __call__[F: Callable[..., object]](self, function: F) -> F:
        return with_traits(function, Traits(roles=(self,)))

    def among[F: Callable[..., object]](self, actions: Iterable[F]) -> tuple[F, ...]:
        """The actions that have this role, in their order."""
        return tuple(action for action in actions if self in traits_of(action).roles)


@dataclass(frozen=True, slots=True, eq=False)
class Traits:
    """The declarations of one function. `a | b` has those of both, but only the first that is given of the nodes."""

    needs: tuple[Operand, ...] = ()
    roles: tuple[Role, ...] = ()
    nodes: tuple[str, ...] = ()
    why_not_local: str = ""

    def __or__(self, other: Traits) -> Traits:
        return Traits(
            self.needs + other.needs,
            self.roles + other.roles,
            self.nodes or other.nodes,
            self.why_not_local or other.why_not_local,
        )

    def with_bounds(self, substitute: Callable[[Operand], Operand]) -> Traits:
        return replace(self, needs=tuple(map(substitute, self.needs)))


NO_TRAITS: Final = Traits()


def traits_of(function: Callable[..., object]) -> Traits:
    return getattr(function, "traits", NO_TRAITS)


def with_traits[F: Callable[..., object]](function: F, traits: Traits) -> F:
    vars(function)["traits"] = traits | traits_of(function)
    return function


def needs[F: Callable[..., object]](*bounds: Operand) -> Callable[[F], F]:
    """Declare that an action or a `reachable` predicate is impossible while one of some bounds is 0.

    Arithmetic over bounds is allowed, as in `@needs(MAX_FAULTS, MEMBERS - 1)`.
    """
    if not bounds or not all(isinstance(one, Expression) for one in bounds):
        raise SpecError(f"@needs({', '.join(map(show, bounds))}): give it bounds, as in @needs(MAX_FAULTS)")
    return lambda function: with_traits(function, Traits(needs=bounds))


def step_of[F: Callable[..., object]](*nodes: str) -> Callable[[F], F]:
    """Name the node that takes an action, the nodes of a joint step, or "environment"."""
    if not nodes or not all(isinstance(node, str) for node in nodes) or (ENVIRONMENT in nodes and len(nodes) > 1):
        given = ", ".join(map(show, nodes))
        raise SpecError(f'@step_of({given}): give it the names of nodes, as in @step_of("client"), or "{ENVIRONMENT}"')
    return lambda function: with_traits(function, Traits(nodes=nodes))


def not_local[F: Callable[..., object]](reason: str) -> Callable[[F], F]:
    """Say why an action uses more than its node can know. On a part of a joint step, this counts for the step."""
    if not reason or not TEXT.fits(reason):
        raise SpecError(f'@not_local({show(reason)}): give it the reason, as in @not_local("a request is no message")')
    return lambda function: with_traits(function, Traits(why_not_local=reason))


def needed_bounds[F: Callable[..., object]](
    given: Iterable[tuple[F, Operand]], functions: Iterable[F]
) -> tuple[tuple[F, Operand], ...]:
    """The pairs of `vacuous_if_zero`, and those that some functions declare. Each is there once."""
    declared = ((function, bound) for function in functions for bound in traits_of(function).needs)
    return tuple({(id(function), id(bound)): (function, bound) for function, bound in (*given, *declared)}.values())
