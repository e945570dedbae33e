"""A class of the user's own in step with a spec: all short programs, and long ones that Hypothesis generates.

`checkers.refinement.adapter` says what such a class must have.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from logproof.api import instance_of
from logproof.checkers.environment.choices import Choices, EveryPath
from logproof.checkers.environment.recorded_files.calls import without_flushes
from logproof.checkers.refinement.adapter import Adapter, ProgramInStep, Schedule
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED

PROGRAMS_MAX = 100_000
"""The maximum number of programs of one length."""


@dataclass(frozen=True, slots=True)
class Programs:
    """What was tried: the number of programs, and how often each action was taken."""

    programs: int
    steps: Mapping[str, int]


def assert_in_step(
    spec: Spec | str,
    adapter: Adapter,
    *,
    length: int,
    actions: Collection[str] | None = None,
    ablations: Iterable[str] = (),
    **bounds: int,
) -> Programs:
    """Assert that a class does what a spec says, in every program of `length` steps and in all shorter ones.

    Meanwhile, flushes of files do nothing, because no power fails.

    Args:
        spec: A `Spec`, the name of one that comes with logproof, or "path/to/own_spec.py:SPEC".
        adapter: The class, with a method for each action and a method `state`.
        length: The number of steps.
        actions: The actions that the programs consist of. By default, all of the spec.
        ablations: The names of ablations, if the class has the same bugs.
        **bounds: Values of the spec's bounds.

    Raises:
        AssertionError: The class differs from the spec. The message has a shortest program that shows it. Or there is
            no verdict, because there are too many programs, or because none of them can take some action.
        UserError: The class lacks a method, or `state` returns something else than fields of the spec.

    """
    __tracebackhide__ = True
    schedule = Schedule(instance_of(spec, FIXED, ablations, bounds), actions)
    ProgramInStep(schedule, adapter).end()  # it is refused here if it lacks something

    # Short programs come first, so that a failure is shown by a shortest one.
    tried = Programs(programs=0, steps={})
    for steps in range(1, length + 1):
        tried = _try_programs(schedule, adapter, steps)

    impossible = schedule.instance.impossible
    never_taken = [name for name in schedule.actions if name not in tried.steps and name not in impossible]
    if never_taken:
        advice = "ask for longer ones, or name the other actions with actions=(...)"
        raise AssertionError(f"no verdict: no program of {length} steps takes {', '.join(never_taken)}; {advice}")
    return tried


def _try_programs(schedule: Schedule, adapter: Adapter, steps: int) -> Programs:
    """Run every program of this many steps. Raises the error of the first that fails, or that there are too many."""
    __tracebackhide__ = True
    action_counts: Counter[str] = Counter()

    def run_program(choices: Choices) -> Exception | None:
        __tracebackhide__ = True
        program = ProgramInStep(schedule, adapter)
        try:
            while len(program.steps) < steps and program.successors:
                step, state_after = choices.pick(program.successors, "step")
                program.take(step, state_after)
        except Exception as error:  # noqa: BLE001 - raised again below
            return error
        finally:
            program.end()
        action_counts.update(step.action for step in program.steps)
        return None

    paths = EveryPath(run_program, PROGRAMS_MAX)
    with without_flushes():
        first_error = next((path.result for path in paths if path.result is not None), None)
    if first_error is not None:
        raise first_error
    if not paths.complete:
        advice = "ask for shorter ones, smaller bounds or fewer actions"
        raise AssertionError(f"no verdict: there are more than {PROGRAMS_MAX:,} programs of {steps} steps; {advice}")
    return Programs(paths.runs, dict(action_counts))
