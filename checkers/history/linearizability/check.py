"""Decides whether a recorded history is linearizable. If it is not, finds its longest linearizable prefix and a reason.

Each object (a key, a log, a queue) is checked on its own, because a history is linearizable exactly if it is
linearizable for every object (Herlihy and Wing's locality). `checkers.history.linearizability.partitions` chooses the
algorithm for each object. The limit of a search is a number of configurations, not a time, so that the verdict does not
depend on the machine. The explanation has a limit as well, and says when it was reached.

Source: Herlihy and Wing, Linearizability (1990); Horn and Kroening, Faster linearizability checking via
P-compositionality (2015).
Left out: atomic operations on several objects. Each of their micro-operations is checked as a call of its own.
"""

from collections.abc import Callable
from dataclasses import replace
from itertools import pairwise

import numpy as np

from logproof.checkers.history.events.history import History, Json, Kind
from logproof.checkers.history.linearizability.budget import Budget
from logproof.checkers.history.linearizability.calls import Calls
from logproof.checkers.history.linearizability.log_order import count_sends_without_offset
from logproof.checkers.history.linearizability.models.catalogue import MODELS, SETS, Model, require_model
from logproof.checkers.history.linearizability.models.drains import (
    Drain,
    find_drains,
    has_returned,
    is_undisturbed,
    replace_drains,
)
from logproof.checkers.history.linearizability.partitions import FirstViolation, PartitionChecker
from logproof.checkers.history.linearizability.prefix import find_violating_completion
from logproof.checkers.history.linearizability.result import Linearizability, NotLinearizable, PartitionResult
from logproof.checkers.results.verdict import UserError, VerdictName, worst
from logproof.specs.language import Spec
from logproof.specs.language.instance import Instance, at
lazy from logproof.checkers.history.linearizability.explanation import Explanation, explain
lazy from logproof.checkers.history.linearizability.models.custom_model import custom_model, has_evidence
lazy from logproof.checkers.history.linearizability.plain_class.check import check_class
lazy from logproof.checkers.history.linearizability.plain_class.model import ClassModel
lazy from logproof.checkers.history.linearizability.set_order import decode_sets

__all__ = [
    "Linearizability",
    "NotLinearizable",
    "PartitionResult",
    "check_linearizability",
    "model_names",
    "verdict_of",
]

LOG_MODEL = "log"
SET_MODEL = "set"
STEPS_MAX = 20_000_000
"""The default limit for the configurations that searches visit, for all objects together."""
EXPLANATION_STEPS_MAX = 1_000_000
"""The further configurations that may be visited to explain a violation. This takes a few seconds at most."""
UNKNOWN_ORDER = "a drain ran while others used the queue, and the history does not show when it took each value"


def model_names() -> tuple[str, ...]:
    """The names of the models that a history can be checked against."""
    return tuple(MODELS)


def check_linearizability(
    history: History, model: str | Spec | Instance | type, *, steps_max: int = STEPS_MAX
) -> Linearizability:
    """Check a history against a model. Micro-operations of other kinds are ignored.

    The model is one of `model_names()`, a plain class, or a sequential specification: see
    `checkers.history.linearizability.models.custom_model`. Raises UserError if the model does not exist, or if a value
    does not fit it.
    """
    if isinstance(model, str):
        require_model(model)
    if steps_max < 1:
        raise UserError(f"steps_max = {steps_max}: must be 1 at least")
    if isinstance(model, type):
        return check_class(history, ClassModel(model), steps_max)
    instance = at(model) if isinstance(model, Spec) else model
    if isinstance(instance, str):
        return _check_model(history, MODELS[instance], steps_max)
    return _check_spec(history, instance, steps_max)


def _check_spec(history: History, instance: Instance, steps_max: int) -> Linearizability:
    """Check a history against a spec. If the spec's actions allow an order, the violation names the properties."""
    result = _check_model(history, custom_model(instance), steps_max)
    if result.verdict == "holds":
        return replace(result, has_evidence=has_evidence(instance, history))
    spec = instance.spec
    failure = result.violation
    if failure is None or not (spec.invariants or spec.step_properties):
        return result

    def gets_farther_without(*left_out: object) -> bool:
        invariants = tuple(one for one in spec.invariants if one not in left_out)
        step_properties = tuple(one for one in spec.step_properties if one not in left_out)
        weaker = replace(
            spec, invariants=invariants, step_properties=step_properties, declared=spec.bounds + spec.ablations
        )
        other = _check_model(history, custom_model(Instance(weaker, instance.bounds, instance.variant)), steps_max)
        return other.violation is None or other.violation.failing_completion > failure.failing_completion

    properties = (*spec.invariants, *spec.step_properties)
    if not gets_farther_without(*properties):
        return result
    broken = [one for one in properties if gets_farther_without(one)] or properties
    sentence = (
        f"every order that the actions allow breaks the spec's property {' or '.join(one.__name__ for one in broken)}"
    )
    return replace(
        result, violation=replace(failure, unplaceable=tuple((event, sentence) for event, _ in failure.unplaceable))
    )


def _check_model(history: History, model: Model, steps_max: int) -> Linearizability:
    """Check every object, then explain the one that stops being linearizable first."""
    if Kind.DRAIN in model.kinds and (history.kind == Kind.DRAIN).any():
        return _check_with_drains(history, lambda drained: _check_model(drained, model, steps_max))
    calls = model.calls(history, model.kinds)
    if model.name == SET_MODEL:
        return _check_sets(history, calls.sort_by_object())
    objects = PartitionChecker(history, model, calls)
    objects.check(Budget(steps_max))
    verdicts = objects.verdict.tolist()
    verdict = worst(objects.verdict)
    sizes = np.diff(objects.bounds).tolist()
    steps = objects.steps.tolist()
    partitions = tuple(
        PartitionResult(
            key=objects.key(number),
            operations=size,
            algorithm=objects.algorithm[number],
            verdict=verdicts[number],
            steps=steps[number],
            reason=objects.reason[number],
        )
        for number, size in enumerate(sizes)
    )
    violation = None
    if verdict == "violated":
        violation = _explain_first_violation(objects, Budget(min(steps_max, EXPLANATION_STEPS_MAX)))
    return Linearizability(
        verdict=verdict,
        model=model.name,
        operations=len(calls),
        partitions=partitions,
        violation=violation,
        sends_without_offset=count_sends_without_offset(calls) if model.name == LOG_MODEL else 0,
    )


def verdict_of(history: History, model: str, *, steps_max: int = STEPS_MAX) -> VerdictName:
    """Only the verdict, without a search for the place and the reason of a violation."""
    if model == SET_MODEL:
        return check_linearizability(history, model).verdict
    objects = PartitionChecker(history, MODELS[model], MODELS[model].calls(history, MODELS[model].kinds))
    objects.check(Budget(steps_max))
    return worst(objects.verdict)


def _check_sets(history: History, calls: Calls) -> Linearizability:
    """Check every set by the order that its reads reveal."""
    sets = decode_sets(history, calls)
    bounds = calls.object_bounds()
    partitions = []
    violations = []
    for begin, end in pairwise(bounds.tolist()):
        own_calls = calls.select(np.arange(begin, end))
        holds = sets.is_linearizable(own_calls)
        key = history.decode_key(int(own_calls.key[0]))
        partitions.append(PartitionResult(key, len(own_calls), SETS, "holds" if holds else "violated"))
        if not holds:
            violations.append((find_violating_completion(own_calls, history, sets.is_linearizable), key, own_calls))
    violation = None
    if violations:
        event, key, own_calls = min(violations, key=lambda candidate: candidate[0])
        cut = own_calls.prefix_through(event, history)
        first = FirstViolation(number=0, event=event, algorithm=SETS)  # the description does not use the number
        violation = _describe_violation(key, first, cut, sets.explain(cut))
    return Linearizability("violated" if violations else "holds", SET_MODEL, len(calls), tuple(partitions), violation)


def _explain_first_violation(objects: PartitionChecker, budget: Budget) -> NotLinearizable:
    """Explain the object that stops being linearizable first."""
    first = objects.find_first_violation(budget)
    cut = objects.calls_of(first.number).prefix_through(first.event, objects.history)
    calls, why = explain(objects.model, cut, objects.history, first.algorithm, budget)
    return _describe_violation(objects.key(first.number), first, calls, why)


def _describe_violation(key: Json, first: FirstViolation, calls: Calls, why: Explanation) -> NotLinearizable:
    """The violation of an object, with events instead of positions."""
    core = np.unique(calls.event[why.core])
    return NotLinearizable(
        key=key,
        prefix_events=first.event,
        prefix_is_longest=first.is_exact,
        failing_completion=first.event,
        unplaceable=((int(calls.event[why.failing_call]), why.sentence),),
        core=tuple(core.tolist()),
        sources=tuple(np.setdiff1d(calls.event[why.sources], core).tolist()),
        is_minimal=why.is_minimal,
    )


def _check_with_drains(history: History, check: Callable[[History], Linearizability]) -> Linearizability:
    """Check queues, some of which are drained. `check` is called for histories without drains."""
    drains = list(find_drains(history))
    ordered = _check_with_dequeues(history, drains, check, in_order=True)
    returned = [drain for drain in drains if has_returned(history, drain)]
    if ordered.verdict == "holds" or all(is_undisturbed(history, drain) for drain in returned):
        return ordered
    unordered = _check_with_dequeues(history, drains, check, in_order=False)
    partitions = tuple(_combine_orders(*pair) for pair in zip(ordered.partitions, unordered.partitions, strict=True))
    verdict: VerdictName = "violated" if unordered.verdict == "violated" else "unknown"
    return replace(unordered, verdict=verdict, partitions=partitions)


def _combine_orders(ordered: PartitionResult, unordered: PartitionResult) -> PartitionResult:
    """A queue holds if its drains fit in their recorded order, and is violated only if they fit in no order."""
    if ordered.verdict == "holds":
        return ordered
    if unordered.verdict == "violated":
        return unordered
    return replace(unordered, verdict="unknown", reason=UNKNOWN_ORDER)


def _check_with_dequeues(
    history: History, drains: list[Drain], check: Callable[[History], Linearizability], *, in_order: bool
) -> Linearizability:
    """The result for the history with dequeues, with the events of the original history."""
    converted, source = replace_drains(history, drains, in_order=in_order)
    result = check(converted)
    failure = result.violation
    if failure is None:
        return result
    core = tuple(np.unique(source[list(failure.core)]).tolist())
    sources = np.setdiff1d(source[list(failure.sources)].astype(np.int64), core)
    return replace(
        result,
        violation=replace(
            failure,
            prefix_events=int(source[failure.prefix_events]),
            failing_completion=int(source[failure.failing_completion]),
            unplaceable=tuple((int(source[event]), sentence) for event, sentence in failure.unplaceable),
            core=core,
            sources=tuple(sources.tolist()),
        ),
    )
