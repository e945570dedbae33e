"""What a spec says of some lines, by a search for a behaviour that matches them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace

from logproof.checkers.results.verdict import UserError
from logproof.specs.language import Spec
from logproof.specs.language.editions import Edition, editions_of
from logproof.specs.language.instance import Instance
from logproof.specs.language.properties import properties
from logproof.systems.traces.explanation import explain_run
from logproof.systems.traces.fitting import Fitter, Question
from logproof.systems.traces.lines import Line
from logproof.systems.traces.results import SpecResult, TraceOptions


def action_names(instance: Instance) -> list[str]:
    return [action.__name__ for action in instance.declared_actions]


def all_action_names(instance: Instance) -> list[str]:
    """Today's actions, and those that only earlier releases had."""
    return [*action_names(instance), *(action.__name__ for action in instance.spec.all_changes.all_removed_actions)]


def question_for(instance: Instance, lines: Sequence[Line], options: TraceOptions) -> Question:
    given = {name: value for name, value in options.bounds.items() if name in instance.bounds}
    hidden = tuple(name for name in action_names(instance) if name in options.hidden)
    return Question(instance.spec, instance.variant, lines, given=given, hidden=hidden, tries_max=options.tries_max)


def search_editions(
    instance: Instance, options: TraceOptions, written_names: Collection[str], lines: Sequence[Line]
) -> SpecResult:
    """What a spec says of some lines. If they don't hold, but may be of an earlier release, its edition is asked, too.

    If they hold in no edition, the result is that of the edition which has matched most lines. Of several such
    editions, today's is taken unless the trace has a name that is no longer in use.
    """
    names = set(written_names)
    today, *earlier = editions_of(instance.spec)
    editions = [edition for edition in earlier if edition.fits(names) and edition.changes.changes_steps]
    has_removed_action = not today.fits({line.action for line in lines} | set(options.hidden))
    if has_removed_action and not editions:
        raise UserError(mixture_of_releases(instance.spec, names))
    results = []
    for edition in editions if has_removed_action else (today, *editions):
        results.append(search_edition(edition, instance, options, lines))
        if results[-1].verdict == "holds":
            return results[-1]
    if not instance.spec.all_changes.earlier_names().isdisjoint(names):
        results.reverse()
    return max(results, key=lambda result: result.steps)


def mixture_of_releases(spec: Spec, names: Collection[str]) -> str:
    removed = sorted(action.__name__ for action in spec.all_changes.all_removed_actions if action.__name__ in names)
    later = sorted(spec.all_changes.later_names().intersection(names))
    return f"{spec.name} no longer has {', '.join(removed)}, and no earlier release has that with {', '.join(later)}"


def search_edition(edition: Edition, instance: Instance, options: TraceOptions, lines: Sequence[Line]) -> SpecResult:
    if not edition.release:
        return search_result(question_for(instance, lines, options))
    changes = edition.changes
    bounds = {bound.name: bound.default for bound in edition.spec.bounds}
    earlier = Instance(edition.spec, bounds, edition.variant(instance.variant))
    given = {**changes.added_bounds, **options.bounds}
    options = replace(options, bounds=given, hidden=(*options.hidden, *changes.hidden_actions))
    result = search_result(question_for(earlier, lines, options))
    remark = f"the trace has no name of a later release, and was checked with the actions of release {edition.release}"
    return replace(result, remarks=(*result.remarks, remark))


def blank_result(spec: Spec) -> SpecResult:
    """The result before the first line."""
    kinds = {name: promise.kind for name, promise in properties(spec).items()}
    return SpecResult(
        spec.name,
        "holds",
        properties=tuple(name for name, kind in kinds.items() if kind in ("invariant", "step")),
        unchecked_properties=tuple(name for name, kind in kinds.items() if kind not in ("invariant", "step")),
        changes=spec.all_changes,
    )


def search_result(question: Question) -> SpecResult:
    run = Fitter(question).best_run()
    actions = run.search.machine.actions
    matched = run.search.steps[1 : run.outcome.matched]
    counts = Counter(step.action for step in matched)
    guessed = Counter(
        f"{step.action}.{name}"
        for step in matched
        if not step.is_complete
        for name in actions[step.action].parameters
        if name not in step.line.names
    )
    result = replace(
        blank_result(question.spec),
        bounds=run.fit.bounds,
        actions={name: counts[name] for name in actions},
        hidden={name: run.outcome.hidden[name] for name in question.hidden},
        incomplete_steps=sum(not step.is_complete and not step.arguments for step in matched),
        guessed_parameters=dict(guessed),
        compared_fields=sum(len(step.expected) for step in run.search.steps[: run.outcome.matched]),
    )
    if run.outcome.end == "matched":
        return result
    mismatch = explain_run(question.spec, run)
    mismatch = replace(mismatch, places=(mismatch.line.place,))
    result = replace(result, verdict="violated", mismatch=mismatch, violations=(mismatch,))
    return result.without_verdict(run.doubt) if run.doubt else result
