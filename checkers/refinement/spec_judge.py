"""A compiled spec as a judge of a simulated system: it reads the journal of what the system does, and explains.

Source: refinement checking by traces (Lamport).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_right
from collections.abc import Iterator, Sequence, Sized
from dataclasses import dataclass

from logproof.checkers.refinement.oracle import (
    FAULT,
    NOT_ALLOWED,
    UNTOLD_CHANGE,
    Array,
    JournalStep,
    Judgement,
    Oracle,
    WrongStep,
)
from logproof.checkers.verdict import Trace, TraceStep
from logproof.specs.language.schema import show_path


@dataclass(frozen=True, slots=True)
class Wrong:
    """What a judge found: after how many events, by which step of the spec, and what is wrong with it.

    If a system does not converge, these are the events before its faults ended.
    """

    judge: str
    events: int
    step: str
    problem: str
    missing: tuple[int, ...] = ()
    """The nodes without which a system does not converge."""


class Journal(ABC):
    """What a system does, in the state of its spec."""

    def __init__(self, oracle: Oracle, events: Sized = ()) -> None:
        """`events` are those of the run, which grow while it goes on."""
        self.oracle, self.events, self.initial = oracle, events, oracle.initial
        self.journal: list[int] = []
        self.step_ends: list[int] = []
        self.earlier: list[int] = []
        """For each step, where it ends in the journal, and how many events had ended before it."""
        self.stopped = ""
        """Why the system is not judged from the end of the journal on, if it is not."""

    def add(self, step: Sequence[int]) -> None:
        """Append a step."""
        self.journal += step
        self.step_ends.append(len(self.journal))
        self.earlier.append(len(self.events))

    def widen(self, wider: Oracle) -> None:
        """Go on with the same spec at larger bounds. No write may span two fields that move apart."""
        columns, journal = self.oracle.columns_in(wider), self.journal
        for start in (0, *self.step_ends[:-1]):
            at = start + 2 + len(wider.instance.actions[journal[start]].parameters)
            for _ in range(journal[at - 1]):
                journal[at] = columns[journal[at]]
                at += 2 + max(journal[at + 1], 0)
        self.initial, self.oracle = self.oracle.row_in(wider, self.initial), wider

    @abstractmethod
    def full_row(self, told: Array) -> Array | None:
        """The state or its beginning, read anew from the system; None if that is impossible now.

        It differs from the state `told` of the journal if a write was forgotten.
        """


class SpecJudge:
    """The journal of a system, and the spec that judges it."""

    def __init__(self, system: str, states: Journal, readings_once_in: int = 10) -> None:
        """Explanations call the system by this name. Its whole state is read once in so many judgements."""
        self.system, self.states, self.oracle = system, states, states.oracle
        self.judgement, self.judged = Judgement(self.oracle), 0
        self.judgement.expected.columns[:] = self.judgement.told.columns[:] = states.initial
        self.readings_once_in, self.judgements = readings_once_in, 0

    def find_wrong_step(self, *, is_last: bool = True) -> WrongStep | None:
        """The first step since the last judgement that the spec does not allow."""
        journal = self.states.journal
        if self.oracle is not self.states.oracle:
            self.oracle = self.states.oracle
            self.judgement.widen(self.oracle)
        found = self.judgement.judge(journal[self.judged :], self.judged)
        self.judged, self.judgements = len(journal), self.judgements + 1
        if found is None and (is_last or self.judgements % self.readings_once_in == 0) and self.has_untold_change():
            found = WrongStep(self.judged - 1, UNTOLD_CHANGE)
        return found

    def has_untold_change(self) -> bool:
        """Whether the system has another state than its journal tells."""
        row = None if self.states.stopped else self.states.full_row(self.judgement.told.columns)
        return row is not None and bool((row != self.judgement.told.columns[: len(row)]).any())

    def event_of(self, found: WrongStep) -> int:
        """The number of events up to the one with a wrong step. A change that was not told may be in the last one."""
        states = self.states
        if found.reason == UNTOLD_CHANGE:
            return len(states.events)
        return states.earlier[bisect_right(states.step_ends, found.position)] + 1

    def bucket_of(self, found: WrongStep) -> tuple[str, int, int]:
        """Who finds what with which action. Runs with the same bucket most likely show the same bug."""
        action = -1 if found.reason == UNTOLD_CHANGE else self.states.journal[found.position]
        return self.system, found.reason, action

    def describe(self, found: WrongStep) -> Wrong:
        """A wrong step in words, with what plain Python says of it."""
        event = self.event_of(found)
        if found.reason == UNTOLD_CHANGE:
            row = self.states.full_row(self.judgement.told.columns)
            assert row is not None
            problem = "; ".join(self.differences(self.judgement.told.columns, row))
            return Wrong("journal", event, "", f"the {self.system} did not tell of a change: {problem}")
        oracle = self.oracle
        step, row = self.step_at(found.position)
        if found.reason == NOT_ALLOWED:
            problem = "the spec does not allow this step here"
        elif found.reason == FAULT:
            problem = "the spec meets a fault"
        else:
            right = oracle.instance.fire(oracle.state(row), step.action, step.binding)
            assert right is not None
            step.apply(row)
            problem = f"the result differs: {'; '.join(self.differences(row, oracle.row_of(right)))}"
        return Wrong("spec", event, str(oracle.instance.step(step.action, step.binding)), problem)

    def step_at(self, position: int) -> tuple[JournalStep, Array]:
        """The step at a position of the journal, and the state before it."""
        row = self.states.initial.copy()
        for step in self.oracle.steps(self.states.journal):
            if step.position == position:
                return step, row
            step.apply(row)
        raise AssertionError("the oracle has judged a step that the journal has")

    def trace(self) -> Trace:
        """All that the system did, as a trace of the spec; its last step may be a wrong one."""
        oracle, row, steps = self.oracle, self.states.initial.copy(), list[TraceStep]()
        for step in oracle.steps(self.states.journal):
            step.apply(row)
            steps.append(TraceStep(oracle.instance.step(step.action, step.binding), oracle.state(row)))
        return Trace(oracle.state(self.states.initial), tuple(steps))

    def differences(self, row: Array, right: Array) -> Iterator[str]:
        """The fields of a row that are not as they should be."""
        leaves = self.oracle.instance.struct.leaves()
        for (path, shape), there, wanted in zip(leaves, row, right, strict=False):  # one may lack the history
            if there != wanted:
                yield f"{show_path(path)} is {shape.show(int(there))}, where {shape.show(int(wanted))} would be right"
