"""Checks refinement step by step in plain Python. Tests compare the compiled check with this module.

A mapped step must be a step of the upper spec, and must also have that spec's invariants and step properties. Otherwise
a spec could refine a promise that breaks itself.

Source: Abadi and Lamport, The Existence of Refinement Mappings.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property

from logproof.checkers.counterexample.faults import FAULT_ERRORS, message_of
from logproof.specs.language import Record, Refinement
from logproof.specs.language.encoding import Words
from logproof.specs.language.instance import FIXED, Instance, Step, at


@dataclass(frozen=True, slots=True)
class RefinedStep:
    """A step of the lower spec, mapped to the upper spec.

    `before` or `after` is None if the mapping met a fault, and `step` is None for a stutter.
    """

    before: Record | None
    after: Record | None
    step: Step | None
    allowed: bool
    fault: str = ""
    broken: str = ""
    """The property of the upper spec that the mapped step violates, although that spec can take the step."""

    def __str__(self) -> str:
        if self.fault:
            return f"the mapping fails: {self.fault}"
        if self.broken:
            return f"the mapped step {self.step} violates {self.broken}, from {self.before} to {self.after}"
        without_step = "by a stutter" if self.allowed else "by no step"
        how = f"by {self.step}" if self.step else without_step
        return f"from {self.before} to {self.after} {how}"


def upper_instance(lower: Instance, refinement: Refinement) -> Instance:
    """The upper spec with the bounds that follow from the lower one's. Raises SpecError if they are out of range."""
    return at(refinement.upper, FIXED, **refinement.upper_bounds(lower.spec, lower.bounds))


class RefinementCheck:
    """Checks one refinement of an instance."""

    def __init__(self, lower: Instance, refinement: Refinement) -> None:
        """Raises SpecError if the bounds of the upper spec are out of range."""
        self.upper = upper_instance(lower, refinement)
        self._mapping = lower.rebind(refinement.mapping)

    def map_state(self, state: Record) -> Record:
        """Map a state to the upper spec. Raises one of FAULT_ERRORS if the mapping fails or leaves a declared range."""
        upper = self.upper.struct.default()
        self._mapping(state, upper)
        return self.upper.packing.decode(self.upper.packing.encode(upper))

    def allows_initial(self, state: Record) -> bool:
        """Whether an initial state is mapped to an initial state that has the invariants of the upper spec."""
        try:
            mapped = self.map_state(state)
        except FAULT_ERRORS:
            return False
        return self.upper.encode(mapped) in self.initial and not self.broken_property(mapped)

    def broken_property(self, *states: Record) -> str:
        """The first property of the upper spec that a mapped state or step violates, or that fails on it."""
        spec = self.upper.spec
        cases: list[tuple[Callable[..., bool], tuple[Record, ...]]] = [(one, states[-1:]) for one in spec.invariants]
        cases += ((one, states) for one in spec.step_properties if len(states) > 1)
        for function, arguments in cases:
            with suppress(*FAULT_ERRORS):
                if self.upper.predicate(function)(*arguments):
                    continue
            return f"{function.__name__} of {spec.name}"
        return ""

    @cached_property
    def initial(self) -> frozenset[Words]:
        """The packed initial states of the upper spec."""
        return frozenset(self.upper.encode(state) for state in self.upper.initial_states())

    def check_step(self, before: Record, after: Record) -> RefinedStep:
        """Map a step to the upper spec, and decide whether it is allowed there."""
        upper_before: Record | None = None
        try:
            upper_before = self.map_state(before)
            upper_after = self.map_state(after)
        except FAULT_ERRORS as error:
            return RefinedStep(upper_before, after=None, step=None, allowed=False, fault=message_of(error))
        if upper_before == upper_after:
            return RefinedStep(upper_before, upper_after, step=None, allowed=True)
        step = self._step_between(upper_before, upper_after)
        broken = "" if step is None else self.broken_property(upper_before, upper_after)
        return RefinedStep(upper_before, upper_after, step, allowed=step is not None and not broken, broken=broken)

    def _step_between(self, before: Record, after: Record) -> Step | None:
        for action in self.upper.actions:
            for binding in action.bindings():
                try:
                    reached = self.upper.fire(before, action, binding)
                except FAULT_ERRORS:
                    continue
                if reached == after:
                    return self.upper.step(action, binding)
        return None
