"""A Hypothesis state machine whose rules are the enabled actions of a spec."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, cast

from hypothesis import Phase, settings, strategies
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule

from logproof.api import instance_of
from logproof.specs.language import Spec
from logproof.specs.language.array_parameters import gather_arrays
from logproof.specs.language.instance import FIXED
from logproof.systems.in_step.program_in_step import Adapter, ProgramInStep, name_of
from logproof.systems.in_step.schedule import Move, Schedule
from logproof.testing.notes import note, note_missing

PHASES = [phase for phase in Phase if phase is not Phase.explain]
"""Hypothesis need not explain a failure by lines of code: the program explains it."""


class StateMachine(RuleBasedStateMachine):
    """A program of a class and a spec in step, whose steps Hypothesis chooses."""

    schedule: Schedule
    adapter: Adapter

    def __init__(self) -> None:
        super().__init__()
        self.program = ProgramInStep(self.schedule, self.adapter)
        if self.program.note:
            note(self.program.note)
        self.drawn: dict[str, int] = {}
        """The parameters that were drawn for the next step."""
        self.taken_actions = set[str]()

    def bindings(self, action: str) -> list[dict[str, int]]:
        """The parameters with which an action is on offer, as far as they agree with those drawn."""
        enabled = (self._binding(move) for move in self.program.offers.values() if move.method == action)
        return [binding for binding in enabled if self.drawn.items() <= binding.items()]

    def _binding(self, move: Move) -> dict[str, int]:
        gathered = gather_arrays(move.step.parameters)
        values: dict[str, Any] = {name: str(one) if isinstance(one, list) else one for name, one in gathered.items()}
        return {name: values[name] for name in self.schedule.parameters_of(move.method)}

    def take(self, action: str, parameters: dict[str, int]) -> None:
        """Take a step. Where the spec allows no further one, a new program begins."""
        __tracebackhide__ = True
        self.drawn = {}
        calls = (
            call
            for call, move in self.program.offers.items()
            if move.method == action and self._binding(move) == parameters
        )
        self.program.take(next(calls))
        if not self.program.steps[-1].was_refused:
            self.taken_actions.add(action)
        if not any(move.after is not None for move in self.program.offers.values()):
            self.program.end()
            self.program = ProgramInStep(self.schedule, self.adapter)

    def teardown(self) -> None:
        self.program.end()
        instance = self.schedule.instance
        expected = (action for action in self.program.actions if action not in self.schedule.impossible)
        never_taken = (action for action in expected if action not in self.taken_actions)
        note_missing(f"actions of {instance.spec.name} that no program has taken", never_taken)


def state_machine(
    spec: Spec | str, adapter: Adapter, *, ablations: Iterable[str] = (), **bounds: int
) -> type[StateMachine]:
    """A Hypothesis state machine that runs a class in step with a spec. The arguments are those of `assert_in_step`.

    Its `TestCase` is a test that pytest and unittest find:

        TestLog = logproof.state_machine(SPEC, Log, log_size=5).TestCase

    Hypothesis generates programs, shrinks one that fails, and retries it next time. Its settings are in
    `TestLog.settings`.
    """
    schedule = Schedule(instance_of(spec, FIXED, ablations, bounds), None)
    members: dict[str, Any] = {
        "schedule": schedule,
        "adapter": staticmethod(adapter),
        "__module__": __name__,
    }
    for action in schedule.all_actions:
        name = f"{action}_rule" if action in members else action
        members[name] = make_rule(action, schedule.parameters_of(action))
    machine = cast("type[StateMachine]", type(f"{name_of(adapter)}Machine", (StateMachine,), members))
    machine.TestCase.settings = settings(machine.TestCase.settings, phases=PHASES)
    return machine


def make_rule(action: str, parameters: tuple[str, ...]) -> Callable[..., None]:
    """The rule for an action. It can be chosen while the action is enabled."""

    def take(machine: StateMachine, **values: int) -> None:
        __tracebackhide__ = True
        machine.take(action, values)

    def is_enabled(machine: StateMachine) -> bool:
        return any(tuple(binding) == parameters for binding in machine.bindings(action))

    take.__name__ = action
    arguments: dict[str, Any] = {name: draw_parameter(action, name) for name in parameters}
    declare: Any = rule(**arguments)
    return cast("Callable[..., None]", precondition(is_enabled)(declare(take)))


@strategies.composite
def draw_parameter(draw: strategies.DrawFn, action: str, name: str) -> int:
    """Draw a parameter with which the action is enabled, given the parameters that were drawn before it."""
    machine: StateMachine = draw(strategies.runner())
    value = draw(strategies.sampled_from(sorted({binding[name] for binding in machine.bindings(action)})))
    machine.drawn[name] = value
    return value
