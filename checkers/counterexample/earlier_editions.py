"""Brings a counterexample of an earlier release into today's terms, by the `changes` that its spec declares.

The steps are renamed, and then taken again. That gives the values of later fields, later parameters and hidden steps.
What the file says about all other fields stays as it is, and replay checks it and the violation as for any other file.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from itertools import accumulate
from typing import Final, NamedTuple, TypeVar

from logproof.checkers.counterexample.faults import FAULT_ERRORS
from logproof.checkers.counterexample.file_format import Counterexample, RecordedStep, changes, fields_of
from logproof.checkers.host.load_spec import instantiate
from logproof.checkers.results.verdict import UserError
from logproof.specs.language import Record, Spec, SpecError
from logproof.specs.language.changes import ChangesSince
from logproof.specs.language.editions import Edition, current_bounds, editions_of
from logproof.specs.language.encoding import Words
from logproof.specs.language.instance import BoundAction, Instance

T = TypeVar("T")
STATES_MAX: Final = 10_000
"""The search for later parameters and hidden steps gives up after so many states."""


def names_in_steps(steps: tuple[RecordedStep, ...], spec: Spec) -> set[str]:
    """The actions and parameters of some steps, as `Edition.fits` takes them."""
    names = {step.action for step in steps}
    current_action = spec.all_changes.current_action
    return names | {f"{current_action(step.action)}.{name}" for step in steps for name in step.parameters}


def rename_fields(fields: Mapping[str, T], since: ChangesSince) -> dict[str, T]:
    """The fields that still have their meaning, under today's names."""
    paths = {path: since.current_path(path) for path in fields}
    return {new: fields[old] for old, new in paths.items() if new is not None and not since.is_later_field(new)}


def rename_step(step: RecordedStep, since: ChangesSince) -> RecordedStep:
    action = since.current_action(step.action)
    parameters = {since.current_parameter(action, name): value for name, value in step.parameters.items()}
    return RecordedStep(action, parameters, rename_fields(step.changed, since))


def from_earlier_release(counterexample: Counterexample, spec: Spec) -> Counterexample:
    """A counterexample for today's spec, or else for the edition that has its steps.

    A file that names anything later than a release is not of that release. If no edition has all steps, the result is
    the attempt that has come farthest, and replay says why it ends there.
    """
    names = names_in_steps(counterexample.steps, spec) | set(counterexample.bounds)
    today, *earlier = editions_of(spec)
    fitting = [edition for edition in earlier if edition.fits(names)]
    if not fitting:
        return counterexample
    attempts = []
    for written_for in fitting:
        for edition in (today, written_for):
            attempt = retake(counterexample, edition, written_for.changes)
            if attempt.is_complete:
                return attempt.counterexample
            attempts.append(attempt)
    return max(attempts, key=lambda attempt: attempt.matched).counterexample


class Attempt(NamedTuple):
    """A counterexample in today's terms, and how many of its recorded steps an edition has taken."""

    counterexample: Counterexample
    matched: int = -1
    is_complete: bool = False


def retake(old: Counterexample, edition: Edition, since: ChangesSince) -> Attempt:
    renamed = replace(
        old,
        initial=rename_fields(old.initial, since),
        steps=tuple(rename_step(step, since) for step in old.steps),
        release=edition.release,
    )
    try:
        known = {bound.name for bound in edition.spec.bounds}
        added = {name: value for name, value in since.added_bounds.items() if name in known}
        renamed = replace(renamed, bounds=added | current_bounds(edition.spec, old.bounds))
        if not known <= renamed.bounds.keys():
            return Attempt(renamed)  # the file is of a still earlier release, which lacked a bound
        instance = instantiate(edition.spec, renamed.bounds, renamed.variant, renamed.ablations)
        return Retaking(renamed, instance, since).best_attempt()
    except (UserError, SpecError):
        return Attempt(renamed)


class Reached(NamedTuple):
    """A state that the search has reached, with the way to it."""

    state: Record
    fields: Mapping[str, int]
    initial: Mapping[str, int]
    steps: tuple[RecordedStep, ...] = ()
    ends: tuple[int, ...] = (0,)
    """For each number of recorded steps that are matched, how many of `steps` that has taken."""

    @property
    def matched(self) -> int:
        return len(self.ends) - 1


class Retaking:
    """A breadth-first search for steps of an instance that agree with the recorded steps in all earlier fields."""

    def __init__(self, recorded: Counterexample, instance: Instance, since: ChangesSince) -> None:
        self.recorded = recorded
        self.instance = instance
        self.since = since
        self.steps = recorded.steps if recorded.fault is None else recorded.steps[:-1]
        self.default = fields_of(instance, instance.struct.default())
        initial = rename_fields(self.default, since) | dict(recorded.initial)
        effects = ({path: after for path, (_, after) in step.changed.items()} for step in self.steps)
        self.wanted = list(accumulate(effects, lambda fields, effect: fields | effect, initial=initial))
        """The earlier fields after each number of recorded steps."""

    def best_attempt(self) -> Attempt:
        pending = deque(self._initial_states())
        if not pending:
            return Attempt(self.recorded)
        best = pending[0]
        seen: set[tuple[int, Words]] = set()
        while pending and best.matched < len(self.steps) and len(seen) < STATES_MAX:
            for reached in self._successors(pending.popleft()):
                key = reached.matched, self.instance.encode(reached.state)
                if key not in seen:
                    seen.add(key)
                    pending.append(reached)
                    best = max(best, reached, key=lambda one: one.matched)
        loop = self.recorded.loop
        retaken = replace(
            self.recorded,
            initial=best.initial,
            steps=(*best.steps, *self.recorded.steps[best.matched :]),
            loop=loop if loop is None or loop > best.matched else best.ends[loop],
        )
        return Attempt(retaken, best.matched, is_complete=best.matched == len(self.steps))

    def _initial_states(self) -> Iterator[Reached]:
        for state in self.instance.initial_states():
            fields = fields_of(self.instance, state)
            if self.wanted[0].items() <= fields.items():
                yield Reached(state, fields, {path: new for path, (_, new) in changes(self.default, fields).items()})

    def _successors(self, reached: Reached) -> Iterator[Reached]:
        recorded = self.steps[reached.matched]
        open_parameters = self.since.added_parameters.get(recorded.action, ())
        for action in self.instance.actions:
            names = {name for name, _ in action.parameters}
            if action.name == recorded.action and names == {*recorded.parameters, *open_parameters}:
                for following in self._take(reached, action, recorded.parameters):
                    is_as_recorded = self.wanted[reached.matched + 1].items() <= following.fields.items()
                    if is_as_recorded and self._begins_as_recorded(recorded, reached.matched):
                        yield following._replace(ends=(*reached.ends, len(following.steps)))
            if action.name in self.since.hidden_actions:
                yield from self._take(reached, action, {})

    def _begins_as_recorded(self, step: RecordedStep, number: int) -> bool:
        return all(self.wanted[number].get(path) == before for path, (before, _) in step.changed.items())

    def _take(self, reached: Reached, action: BoundAction, given: Mapping[str, int]) -> Iterator[Reached]:
        """The steps of an action with some given parameters."""
        names = [name for name, _ in action.parameters]
        for binding in action.bindings():
            parameters = dict(zip(names, binding, strict=True))
            state = None
            if given.items() <= parameters.items():
                with suppress(*FAULT_ERRORS):
                    state = self.instance.fire(reached.state, action, binding)
            if state is not None:
                fields = fields_of(self.instance, state)
                step = RecordedStep(action.name, parameters, changes(reached.fields, fields))
                yield reached._replace(state=state, fields=fields, steps=(*reached.steps, step))
