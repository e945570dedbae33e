"""`assert_holds`: a test that fails if a spec does not hold, with the counterexample in its message."""

from __future__ import annotations

import ast
import inspect
import shlex
from collections.abc import Iterable, Mapping
from dataclasses import replace
from types import FunctionType

from logproof.api import instance_of
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.liveness.liveness import check_liveness
from logproof.checkers.explore.options import Exploration, SearchOptions
from logproof.checkers.host.load_spec import further_ablations
from logproof.checkers.prove.locality import require_locality
from logproof.checkers.results.verdict import Unknown, Violated, worst_verdict
from logproof.reports.counterexample import draw
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED, Instance
from logproof.specs.language.rebinding import is_from_python
from logproof.specs.language.used_constants import values_read
from logproof.testing.message import message_look, subject_of

LANGUAGE = Spec.__module__.rpartition(".")[0]


def assert_holds(
    spec: Spec | str,
    *,
    variant: str = FIXED,
    ablations: Iterable[str] = (),
    options: SearchOptions | None = None,
    **bounds: int,
) -> Exploration:
    """Assert that all properties of a spec hold in every reachable state, also its refinements and liveness.

    The arguments are those of `explore`. `SearchOptions(properties=...)` selects some invariants, step properties and
    refinements; then liveness is not checked.

    Returns:
        The exploration, with exact counts.

    Raises:
        AssertionError: A property fails, and the message shows a shortest counterexample. Or there is no verdict,
            because a limit was reached, or because some action or `reachable` predicate was never possible, or because
            there is neither a property nor an `assert`.
        UserError: As for `explore`.

    Example:
        >>> import logproof
        >>> logproof.assert_holds("log_order", log_size=2, max_records=2).distinct_states
        8

    """
    __tracebackhide__ = True
    instance = instance_of(spec, variant, ablations, bounds)
    require_locality(instance.spec)
    result = explore_everything(instance, options or SearchOptions())
    if isinstance(result.verdict, Violated):
        drawing = draw(instance, result.verdict, message_look())
        raise AssertionError(f"{result.verdict.broken} fails\n{drawing}\n{command_for(instance, spec)}")
    if isinstance(result.verdict, Unknown):
        raise AssertionError(f"{instance.spec.name}: no verdict: {result.verdict.reason}")
    checks_deadlock = options is not None and options.deadlock
    if not (result.properties or result.reached or checks_deadlock or has_assertion(instance)):
        problem = (
            "the spec has no property" if options is None or options.properties is None else "no property is selected"
        )
        advice = "name one in Spec(..., invariants=(...)), or assert in an action what must never happen"
        raise AssertionError(f"{instance.spec.name}: no verdict: {problem}, and no action has an assert; {advice}")
    return result


def has_assertion(instance: Instance) -> bool:
    """Whether `initial`, an action, or a function that they call has an `assert`. The language's own don't count."""
    spec = instance.spec
    variant = instance.variant
    pending: list[object] = [spec.initial, *spec.actions, *variant.adds, *(new for _, new in variant.replaces)]
    seen = set()
    while pending:
        part = pending.pop()
        if isinstance(part, tuple | Mapping):
            pending += part.values() if isinstance(part, Mapping) else part
        elif isinstance(part, FunctionType) and part not in seen and not is_from_python(part):
            seen.add(part)
            if part.__module__.startswith(LANGUAGE):
                continue
            if any(isinstance(node, ast.Assert) for node in syntax_of(part)):
                return True
            pending += values_read(part)
    return False


def syntax_of(function: FunctionType) -> Iterable[ast.AST]:
    """The nodes of a function's source. A lambda has no statements, so it has none."""
    if function.__code__.co_name == "<lambda>":
        return ()
    source = inspect.getsource(function.__code__)
    if source[0].isspace():  # indented code parses only within a block
        source = f"if True:\n{source}"
    return ast.walk(ast.parse(source))


def explore_everything(instance: Instance, options: SearchOptions) -> Exploration:
    """Check all properties, unless the options select some."""
    if options.properties is not None:
        return explore(instance, options)
    spec = instance.spec
    names = [predicate.__name__ for predicate in (*spec.invariants, *spec.step_properties)]
    names += [refinement.name for refinement in spec.refines]
    options = replace(options, properties=tuple(names))
    if not spec.liveness:
        return explore(instance, options)
    liveness = check_liveness(instance, None, options)
    return replace(
        liveness.exploration,
        verdict=worst_verdict((liveness.exploration.verdict, *liveness.verdicts.values())),
        properties=(*liveness.exploration.properties, *liveness.verdicts),
    )


def command_for(instance: Instance, spec: Spec | str) -> str:
    """The command that finds the same counterexample again and shows whole states; empty if no file has the spec."""
    subject = spec if isinstance(spec, str) else subject_of(spec)
    if subject is None:
        return ""
    words = ["logproof", "explore", subject]
    if instance.variant.name != FIXED:
        words += ["--bug", instance.variant.name]
    words += [word for name in further_ablations(instance) for word in ("--bug", name)]
    words += [word for name, value in instance.bounds.items() for word in ("--set", f"{name}={value}")]
    if instance.spec.refines:
        words.append("--refine")
    if instance.spec.liveness:
        words.append("--liveness")
    return f"see whole states: {shlex.join([*words, '--verbose'])}"
