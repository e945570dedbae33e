"""The values of parameters in compiled code: loops over all of them, and how many there may be."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import prod

from logproof.checkers.explore.translation.syntax import FLAGS
from logproof.specs.language import Spec, SpecError
from logproof.specs.language.instance import BoundAction
from logproof.specs.language.predicates import Parameters

STEPS_MAX = 1 << 20
"""The steps that a state may have: each has room in the buffers of a search."""


@dataclass(frozen=True, slots=True)
class BindingLoops:
    """Loops over all bindings of some parameters: their lines, the indent inside, the arguments of a call there."""

    lines: tuple[str, ...]
    inside: str
    arguments: str


def binding_loops(parameters: Parameters, indent: str) -> BindingLoops:
    """A loop for each parameter, the last innermost, as `specs.language.predicates.bindings` counts."""
    lines = []
    for parameter, scalar in parameters:
        lines.append(f"{indent}for p_{parameter} in range({scalar.low}, {scalar.high + 1}):")
        indent += "    "
    return BindingLoops(tuple(lines), indent, "".join(f"p_{parameter}, " for parameter, _ in parameters))


def for_each_text(predicate: str, states: int, parameters: Parameters) -> str:
    """The source of a function `{name}`: whether a predicate over so many states holds for all its parameters."""
    given = "".join(f"s{k}, " for k in range(states))
    loops = binding_loops(parameters, "    ")
    return "\n".join(
        [
            f"def {{name}}({given}{FLAGS}):",
            *loops.lines,
            f"{loops.inside}if not {predicate}({given}{loops.arguments}{FLAGS}):",
            f"{loops.inside}    return False",
            "    return True",
        ]
    )


def binding_count(action: BoundAction) -> int:
    """How many bindings an action has."""
    return prod(s.high - s.low + 1 for _, s in action.parameters)


def refuse_too_many_steps(spec: Spec, actions: Sequence[BoundAction]) -> None:
    """Raise SpecError where a state may have more steps than there is room for."""
    counts = {action.name: binding_count(action) for action in actions}
    if sum(counts.values()) > STEPS_MAX:
        most = max(counts, key=lambda name: counts[name])
        raise SpecError(
            f"{spec.name}: {most} can be taken with {counts[most]:,} values of its parameters at these bounds; "
            f"a state may have {STEPS_MAX:,} steps at most: give the parameters smaller ranges"
        )
