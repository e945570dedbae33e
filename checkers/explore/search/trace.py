"""Reconstructs the trace of a violation from the packed states that the search has stored.

The search does not store which steps it took. So each step is found again in plain Python: it is the first one whose
result has the same canonical form as the next packed state. Therefore a trace that was found under symmetry is a trace
of the original spec.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial

import numpy as np

from logproof.checkers.compiler.specs import successors
from logproof.checkers.compiler.translation.purity import Effects
from logproof.checkers.counterexample.faults import FAULT_ERRORS, verdict_on_fault
from logproof.checkers.counterexample.refinement import RefinementCheck
from logproof.checkers.explore.search.batch import FAULT
from logproof.checkers.explore.search.breadth_first import Search, ViolatingState
from logproof.checkers.explore.search.initial_states import initial_rows
from logproof.checkers.explore.search.state_store import NO_PARENT, Store
from logproof.checkers.results.verdict import Trace, TraceStep, Unknown, Violated
from logproof.specs.language import Predicate, Record, SpecError
from logproof.specs.language.encoding import Words
from logproof.specs.language.faults import full_container
from logproof.specs.language.instance import BoundAction, Instance
lazy from logproof.checkers.compiler.translation.overflow import overflow_place

Canonical = Callable[[Words], Words]
Choice = tuple[BoundAction, tuple[int, ...]]


class EnginesDisagree(Exception):
    """Plain Python does not find what compiled code has found. That is an error in logproof, and no verdict."""

    def __init__(self, finding: str) -> None:
        super().__init__(
            f"the two engines of logproof disagree: compiled code finds {finding}, but plain Python does not; "
            "please report this with the spec"
        )


def confirm[T](candidates: Iterable[T], finding: str) -> T:
    """The first of what plain Python finds. Raises EnginesDisagree if there is none."""
    for first in candidates:
        return first
    raise EnginesDisagree(finding)


def parent_chain(store: Store, number: int) -> list[Words]:
    """The packed states from an initial state to a given one, by their parents."""
    words: list[Words] = []
    while number != NO_PARENT:
        words.append(store.state(number))
        number = store.parent(number)
    return words[::-1]


def retrace(instance: Instance, words: list[Words], canonical: Canonical, effects: Effects) -> Trace:
    """A trace whose states have the given canonical forms."""
    initial = initial_of_form(instance, words[0], canonical)
    state = initial
    steps = []
    for wanted in words[1:]:
        likely = (choice for choice, packed in packed_steps(instance, state, effects) if canonical(packed) == wanted)
        taken = ((instance.step(*choice), instance.fire(state, *choice)) for choice in likely)
        fitting = (
            (transition, successor)
            for transition, successor in taken
            if successor is not None and canonical(instance.encode(successor)) == wanted
        )
        step, state = confirm(fitting, f"a step from {state} to {instance.packing.decode(wanted)}")
        steps.append(TraceStep(step, state))
    return Trace(initial, tuple(steps))


def packed_steps(instance: Instance, state: Record, effects: Effects) -> Iterator[tuple[Choice, Words]]:
    """Like `Instance.steps`, with packed results. The attempts of an action share a copy until one may have written."""
    copy = instance.struct.copy(state)
    for action in instance.actions:
        is_clean = effects.clean(action.source)  # it writes nothing if it is not enabled
        for binding in action.bindings():
            is_taken = action.function(copy, *binding)
            if is_taken:
                yield (action, binding), instance.encode(copy)
            if is_taken or not is_clean:
                copy = instance.struct.copy(state)


def initial_of_form(instance: Instance, form: Words, canonical: Canonical) -> Record:
    """An initial state with a given canonical form. It is usually the canonical form itself."""
    if any((rows == np.array(form, np.uint64)).all(axis=1).any() for rows in initial_rows(instance)):
        return instance.packing.decode(form)
    initial_states = (tuple(int(word) for word in row) for rows in initial_rows(instance) for row in rows)
    fitting = (words for words in initial_states if canonical(words) == form)
    return instance.packing.decode(confirm(fitting, f"the initial state {instance.packing.decode(form)}"))


def violation(search: Search, broken: ViolatingState, words: list[Words], canonical: Canonical) -> Violated | Unknown:
    """The counterexample of a violation: the trace to its state, and the violating step if there is one."""
    spec = search.instance.spec
    instance = search.instance
    trace = retrace(instance, words, canonical, search.compiled.generator.effects)
    if broken.reason == successors.BROKEN_INVARIANT:
        invariant = spec.invariants[broken.which]
        # The trace may end in a renaming of the state, where `all` meets a fault before the element that is false.
        if error := caught_fault(partial(instance.predicate(invariant), trace.states[-1])):
            return verdict_on_fault(error, trace, invariant.__name__)
        return property_violation(instance, invariant.__name__, trace)
    if broken.reason == successors.DEADLOCK:
        if any(instance.steps(trace.states[-1])):
            raise EnginesDisagree(f"a deadlock at {trace.states[-1]}")
        return Violated("deadlock", trace, "no action is enabled")
    if broken.reason != FAULT:
        with suppress(*FAULT_ERRORS):  # as for an invariant
            return step_violation(instance, broken, trace)
    return fault_violation(instance, trace, search.properties.names)


def step_violation(instance: Instance, broken: ViolatingState, trace: Trace) -> Violated:
    """The step after a trace that breaks a step property or a refinement."""
    spec = instance.spec
    before = trace.states[-1]
    if broken.reason == successors.BROKEN_STEP:
        step_property = instance.predicate(spec.step_properties[broken.which])
        name = spec.step_properties[broken.which].__name__
        breaking = (
            (transition, successor)
            for transition, successor in instance.steps(before)
            if not step_property(before, successor)
        )
        step, after = confirm(breaking, f"a step from {before} that breaks {name}")
        return property_violation(instance, name, trace.extend(step, after))
    refinement = spec.refines[broken.which]
    check = RefinementCheck(instance, refinement)
    breaking = (
        (transition, successor)
        for transition, successor in instance.steps(before)
        if not check.check_step(before, successor).allowed
    )
    step, after = confirm(breaking, f"a step from {before} that breaks `{refinement.name}`")
    return Violated(refinement.name, trace.extend(step, after), str(check.check_step(before, after)))


def property_violation(instance: Instance, name: str, trace: Trace) -> Violated:
    """The violation of an invariant or step property at the end of a trace, with the parameters for which it fails."""
    properties: tuple[Callable[..., bool], ...] = (*instance.spec.invariants, *instance.spec.step_properties)
    named = next(predicate for predicate in properties if predicate.__name__ == name)
    last_states = trace.states[-1:] if named in instance.spec.invariants else trace.states[-2:]
    if instance.predicate(named)(*last_states):
        raise EnginesDisagree(f"that {name} is false of {' and '.join(map(str, last_states))}")
    return Violated(name, trace, instance.predicate(named).failing(*last_states))


def fault_violation(instance: Instance, trace: Trace, checked: tuple[str, ...] | None = None) -> Violated | Unknown:
    """Find the fault at which compiled code has stopped, in plain Python.

    `checked` has the names of the properties that were checked (None: all). The verdict is unknown if all that is
    wrong is a container without room.
    """
    before = trace.states[-1]
    invariants = [
        predicate for predicate in instance.spec.invariants if checked is None or predicate.__name__ in checked
    ]
    unknown = None
    for verdict in faults_after(instance, trace, invariants):
        if isinstance(verdict, Violated):
            return verdict
        unknown = verdict if unknown is None else unknown
    if unknown is not None:
        return unknown
    if (mapping_verdict := mapping_violation(instance, trace)) is not None:
        return mapping_verdict
    for step_property in instance.spec.step_properties:
        for step, after in instance.steps(before):
            if step_property.__name__ in (checked or ()) and not instance.predicate(step_property)(before, after):
                return property_violation(instance, step_property.__name__, trace.extend(step, after))
    place = overflow_place(instance, before)
    if not place:
        raise EnginesDisagree(f"a fault at {before}")
    raise SpecError(f"{place}, where plain Python would go on: keep numbers smaller; it happens at {before!r}")


def faults_after(instance: Instance, trace: Trace, invariants: list[Predicate]) -> Iterator[Violated | Unknown]:
    """The verdict on each fault of a predicate or a step in the last state of a trace."""
    before = trace.states[-1]
    for predicate in (*invariants, *instance.spec.constraints, *instance.spec.reachable):
        if error := caught_fault(partial(instance.predicate(predicate), before)):
            yield verdict_on_fault(error, trace, predicate.__name__)
        elif predicate in invariants and not instance.predicate(predicate)(before):
            yield property_violation(instance, predicate.__name__, trace)  # compiled code has stopped before it
    for action in instance.actions:
        for binding in action.bindings():
            if error := caught_fault(partial(take_and_check, instance, before, action, binding)):
                yield verdict_on_fault(error, trace, instance.step(action, binding))


def mapping_violation(instance: Instance, trace: Trace) -> Violated | Unknown | None:
    """A step after the trace whose mapping, or a property of the upper spec, meets a fault."""
    before = trace.states[-1]
    for refinement in instance.spec.refines:
        check = RefinementCheck(instance, refinement)
        for step, after in instance.steps(before):
            error = caught_fault(partial(check.map_state, after))
            if error is not None and full_container(error):
                return verdict_on_fault(error, trace, step)
            result = check.check_step(before, after)
            if not result.allowed:
                return Violated(refinement.name, trace.extend(step, after), str(result))
        error = caught_fault(partial(take_upper_steps, check, before))
        if error is not None and full_container(error):
            return verdict_on_fault(error, trace, refinement.name)
    return None


def take_upper_steps(check: RefinementCheck, state: Record) -> None:
    """Take every step of an upper spec from the image of a state."""
    list(check.upper.steps(check.map_state(state)))


def take_and_check(instance: Instance, before: Record, action: BoundAction, binding: tuple[int, ...]) -> None:
    """Take a step, and evaluate all step properties."""
    after = instance.fire(before, action, binding)
    if after is None:
        return
    for step_property in instance.spec.step_properties:
        instance.predicate(step_property)(before, after)


def caught_fault(call: Callable[[], object]) -> Exception | None:
    """The fault that a call meets, or None."""
    try:
        call()
    except FAULT_ERRORS as error:
        return error
    return None
