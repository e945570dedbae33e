"""The symbolic run held against the plain one: the same steps from given states, and the same predicates.

In every state, each action with each value of its parameters must be enabled on both sides or on neither, lead to the
same state, and meet a fault or leave a range on both or on neither; each invariant, and each property of the steps that
fire, must hold on both or on neither. This is what keeps the proofs honest: a proof is about the terms, and the terms
are only worth what they say of the plain functions.

Left out: which of several faults is met.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

import z3

from logproof.checkers.counterexample.faults import FAULT_ERRORS
from logproof.checkers.prove.induction.counterexample import is_met
from logproof.checkers.prove.symbolic.cells import Cell, as_declared
from logproof.checkers.prove.symbolic.instance import SymbolicInstance
from logproof.checkers.prove.symbolic.merging import matching_terms
from logproof.checkers.prove.symbolic.state import SymbolicRecord
from logproof.checkers.prove.symbolic.steps import SymbolicStep
from logproof.specs.language import Record
from logproof.specs.language.instance import BoundAction, Instance

Pairs = list[tuple[Any, Any]]


@dataclass(frozen=True, slots=True)
class Agreement:
    """How much was compared, and the first difference, if there is one."""

    states: int
    steps: int = 0
    fired: int = 0
    faults: int = 0
    """Steps that meet a fault or leave a range."""
    predicates: int = 0
    """Predicates evaluated, of states and of steps."""
    difference: str | None = None


def agreement(instance: Instance, states: Sequence[Record]) -> Agreement:
    """Compare in the given states of an instance."""
    comparison = _Comparison(SymbolicInstance(instance))
    found = Agreement(len(states))
    for state in states:
        for outcome in comparison.of_state(state):
            found = counted(found, outcome)
            if found.difference is not None:
                return found
    return found


@dataclass(frozen=True, slots=True)
class Outcome:
    """What plain Python makes of a step, how many predicates were compared, and how the terms differ."""

    step: str | None = None
    predicates: int = 0
    difference: str | None = None


def counted(found: Agreement, outcome: Outcome) -> Agreement:
    """With one outcome more."""
    return replace(
        found,
        steps=found.steps + (outcome.step is not None),
        fired=found.fired + (outcome.step == "fires"),
        faults=found.faults + (outcome.step == "fault"),
        predicates=found.predicates + outcome.predicates,
        difference=outcome.difference,
    )


class _Comparison:
    def __init__(self, symbolic: SymbolicInstance) -> None:
        self.symbolic = symbolic
        self.instance = instance = symbolic.instance
        self.state = self.symbolic.state()
        self.after = self.symbolic.state("'")
        self.steps = [self.symbolic.step(action, self.state) for action in instance.actions]
        self.results = [packed(self.result(step)) for step in self.steps]
        spec = instance.spec
        self.invariants = packed([self.symbolic.holds(p, self.state) for p in spec.invariants])
        self.relations = packed([self.symbolic.holds(p, self.state, self.after) for p in spec.step_properties])

    def result(self, step: SymbolicStep) -> list[z3.ExprRef]:
        """Whether a step is enabled, stays in range, meets each fault; then the terms of every cell after it."""
        cells = zip(self.state.cells, step.after, strict=True)
        after = [new for cell, value in cells for _, new in matching_terms(cell.value, value)]
        ranges = self.symbolic.ranges(self.state, step.after)
        return [step.enabled, ranges, z3.Or(*(z3.Not(f.denial) for f in step.faults)), *after]

    def of_state(self, state: Record) -> Iterator[Outcome]:
        """What is compared in one state."""
        pairs = pairs_of(self.state.record, state)
        yield self.compared(self.instance.spec.invariants, valued(self.invariants, pairs), state)
        relations = packed(valued(self.relations, pairs))
        for step, result in zip(self.steps, self.results, strict=True):
            terms = packed(valued(result, pairs))
            for binding in step.action.bindings():
                outcome, after = self.of_step(state, step, binding, terms)
                yield outcome
                if after is not None and outcome.difference is None:
                    found = valued(relations, pairs_of(self.after.record, after))
                    yield self.compared(self.instance.spec.step_properties, found, state, after)

    def compared(self, predicates: Sequence[Any], terms: Sequence[z3.ExprRef], *states: Record) -> Outcome:
        """How predicates of the given states differ from their terms, with values put in."""
        for predicate, term in zip(predicates, terms, strict=True):
            if z3.is_true(term) != is_met(self.instance, predicate, *states):
                shown = " then ".join(map(str, states))
                return Outcome(None, 0, f"{predicate.__name__}: {term} symbolically in {shown}")
        return Outcome(None, len(predicates))

    def of_step(
        self, state: Record, step: SymbolicStep, binding: tuple[int, ...], terms: z3.ExprRef
    ) -> tuple[Outcome, Record | None]:
        """How the terms of a step differ from what plain Python makes of it, and the state after it there."""
        scalars = dict(step.action.parameters)
        values = zip(step.parameters, binding, strict=True)
        pairs = [p for (name, place), value in values for p in matching_terms(place, as_declared(scalars[name], value))]
        enabled, ranges, fault, *mine = valued(terms, pairs)
        leaves = z3.is_true(enabled) and not z3.is_true(ranges)
        symbolic = "fault" if leaves or z3.is_true(fault) else "fires" if z3.is_true(enabled) else "disabled"
        outcome, after = fired_plainly(self.instance, step.action, state, binding)
        shown = f"{self.instance.step(step.action, binding)} in {state}"
        if symbolic != outcome:
            return Outcome(outcome, 0, f"{shown}: {symbolic} symbolically, {outcome} in plain Python"), None
        if after is None:
            return Outcome(outcome), None
        wanted = [new for _, new in pairs_of(self.state.record, after)]
        different = [(a, b) for a, b in zip(mine, wanted, strict=True) if not a.eq(z3.simplify(b))]
        if different:
            return Outcome(
                outcome, 0, f"{shown}: symbolically and in plain Python there are {different} after it"
            ), None
        return Outcome(outcome), after


def fired_plainly(
    instance: Instance, action: BoundAction, state: Record, binding: tuple[int, ...]
) -> tuple[str, Record | None]:
    """What an action does in plain Python, and the state after it."""
    try:
        after = instance.fire(state, action, binding)
    except FAULT_ERRORS:
        return "fault", None
    return "disabled" if after is None else "fires", after


def pairs_of(record: SymbolicRecord, state: Record) -> Pairs:
    """The constants of an unknown state, each with the value that a plain one has."""
    return [pair for cell, value in plain_cells(record, state) for pair in matching_terms(cell.value, value)]


def packed(terms: Sequence[z3.ExprRef]) -> z3.ExprRef:
    """Some terms as one, so that they are substituted in together."""
    return z3.Function("packed", *(t.sort() for t in terms), z3.BoolSort())(*terms) if terms else z3.BoolVal(val=True)


def valued(pack: z3.ExprRef, pairs: Pairs) -> list[z3.ExprRef]:
    """The terms that were packed, with values put in."""
    return list(z3.simplify(z3.substitute(pack, *pairs)).children())


def plain_cells(node: Any, plain: Any) -> Iterator[tuple[Cell, Any]]:
    """Each cell, in order of declaration, with the value that a plain state has there."""
    if isinstance(node, Cell):
        yield node, as_declared(node.scalar, plain)
    elif isinstance(node, SymbolicRecord):
        for name, inner in node.values.items():
            yield from plain_cells(inner, plain.values[name])
    else:
        for element, one in zip(node.elements, plain.values, strict=True):
            yield from plain_cells(element, one)
