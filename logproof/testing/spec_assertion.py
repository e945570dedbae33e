"""`assert_holds`: a test that fails if a spec does not hold, with the counterexample in its message."""

import shlex
from collections.abc import Iterable
from dataclasses import replace

from logproof.api import explore_instance, instance_of
from logproof.checkers.explore.options import Exploration, SearchOptions
from logproof.checkers.explore.selection import select
from logproof.checkers.host.load_spec import further_ablations
from logproof.checkers.results.verdict import Unknown, Violated
from logproof.reports.counterexample import draw
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED, Instance
from logproof.testing.message import message_look, subject_of


def assert_holds(
    spec: Spec | str,
    *,
    variant: str = FIXED,
    ablations: Iterable[str] = (),
    options: SearchOptions | None = None,
    **bounds: int,
) -> Exploration:
    """Assert that all properties of a spec hold in every reachable state, also its refinements and liveness.

    The arguments and the verdict are those of `explore`.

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
    options = options or SearchOptions()
    if options.symmetric is None and select(instance.spec, options.properties, liveness=options.liveness).liveness:
        options = replace(options, symmetric=False)  # a test mostly passes, and then one search is faster than two
    instance, result = explore_instance(instance, options, given=bounds)
    if isinstance(result.verdict, Violated):
        drawing = draw(instance, result.verdict, message_look())
        raise AssertionError(f"{result.verdict.broken} fails\n{drawing}\n{command_for(instance, spec)}")
    if isinstance(result.verdict, Unknown):
        raise AssertionError(f"{instance.spec.name}: no verdict: {result.verdict.reason}")
    return result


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
    return f"see whole states: {shlex.join([*words, '--verbose'])}"
