"""Runs single trials of an application in virtual time: without faults, or by a schedule."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Final

from logproof.checkers.host.masking import note_secrets
from logproof.systems.applications.application import Application, Task
from logproof.systems.applications.baseline import Baseline, agreed, first_habits, run_baseline, skips_old_records
from logproof.systems.applications.faults import LOCAL_WRITE, FaultSequence, Script
from logproof.systems.applications.patience import Habits
from logproof.systems.applications.setup_mistakes import doubt_before_input
from logproof.systems.applications.simulated.java_launcher import JavaLauncher
from logproof.systems.applications.simulated.launcher import Launcher, PythonLauncher
from logproof.systems.applications.simulated.runtime import VirtualTime
from logproof.systems.applications.simulated.schedules import Schedule
from logproof.systems.applications.trial import NO_FAULTS, Trial, TrialResult, open_trial
from logproof.systems.event_loop.trace import TraceLine, first_difference
from logproof.systems.event_loop.world import NoVerdict
from logproof.systems.jvm.command import is_java

TIMEOUTS_SECONDS: Final = 135.0
"""This is added to the patience. It outlasts the timeouts of a session, a request and a transaction in a row."""


@dataclass(frozen=True, slots=True)
class Run:
    """What came of a schedule. `happened` has the faults of each round that was played."""

    schedule: Schedule
    result: TrialResult
    happened: Sequence[FaultSequence]
    notes: Collection[str]
    steps: Sequence[TraceLine]


def launcher_for(application: Application) -> Launcher:
    """Raises UserError if the command can't be simulated."""
    note_secrets(application.command, application.environment)
    return JavaLauncher(application.command) if is_java(application.command) else PythonLauncher(application)


class Trials:
    """Runs schedules. The methods raise NoVerdict if the application leaves the simulation."""

    def __init__(self, application: Application, task: Task, keep: Path | None) -> None:
        self._application = application
        self._task = task
        self._keep = keep
        self._habits = first_habits(application.patience)
        self._launcher = launcher_for(application)
        self._modules: Sequence[str] = ()

    def copier(self) -> Callable[[], Trials]:
        """A function that creates these trials in another process, with what they have learnt."""
        return partial(self._copy, self._application, self._task, self._keep, self._habits, self._modules)

    @classmethod
    def _copy(
        cls, application: Application, task: Task, keep: Path | None, habits: Habits, modules: Sequence[str]
    ) -> Trials:
        trials = cls(application, task, keep)
        trials._habits = habits
        trials._launcher.preload(modules)
        return trials

    def close(self) -> None:
        self._launcher.close()

    def learn(self, rounds: int) -> Baseline:
        """Run without faults. A first start shows which libraries all later processes can share."""
        first_start = VirtualTime(self._launcher, seed=0)
        self._run(first_start, Trial.start)
        self._modules = first_start.modules
        self._launcher.preload(self._modules)
        play = partial(baseline_with_places, rounds=rounds)
        runtime = VirtualTime(self._launcher, seed=0)
        baseline = self._run(runtime, play)
        baseline.has_local_writes = runtime.has_local_writes
        baseline.sees_file_changes = isinstance(self._launcher, JavaLauncher)
        if self._task.expect != "input":  # outputs must not depend on the time, or on random numbers
            baseline = agreed(baseline, self._run(VirtualTime(self._launcher, seed=1), play))
        if baseline.outcome.violation is None:
            self._habits = baseline.habits
        else:
            self._habits = replace(baseline.habits, rounds=len(baseline.outcome.script.rounds))
        return baseline

    def begins_at_latest_offset(self) -> bool:
        return self._run(VirtualTime(self._launcher, seed=0), skips_old_records)

    def play(self, schedule: Schedule, *, is_patient: bool = True, is_debugged: bool = False) -> Run:
        """Play a schedule. A last round without faults shows that the application still works."""
        runtime = VirtualTime(self._launcher, schedule.timing, is_debugged=is_debugged)
        rounds = list(schedule.script.rounds)
        if len(rounds) < self._habits.rounds:
            rounds.append(())

        async def play_rounds(trial: Trial) -> Run:
            if is_patient:
                trial.patience.extra_seconds = TIMEOUTS_SECONDS
            await trial.start()
            if doubt := doubt_before_input(trial):
                raise NoVerdict(doubt)
            happened = []
            for scenario in rounds:
                violation = await trial.play(scenario)
                happened.append(tuple(trial.injector.happened))
                if violation is not None:
                    break
            steps = [
                *runtime.trace,
                *(TraceLine(event.seconds + trial.traffic.origin, event.text) for event in trial.traffic.events),
            ]
            steps.sort(key=lambda step: step.seconds)
            steps.append(TraceLine(runtime.world.now, f"the run ends with {violation or 'no violation'}"))
            return Run(schedule, whole_story(trial, trial.outcome(violation), happened), happened, trial.notes, steps)

        return self._run(runtime, play_rounds, schedule.script)

    def difference_from(self, run: Run) -> str:
        """Play a schedule again. The result is empty if all steps are the same."""
        return first_difference(run.steps, self.play(run.schedule).steps)

    def _run[T](self, runtime: VirtualTime, play: Callable[[Trial], Awaitable[T]], script: Script = NO_FAULTS) -> T:
        async def run_trial() -> T:
            async with open_trial(
                self._application, self._task, self._habits, script=script, keep=self._keep, runtime=runtime
            ) as trial:
                return await play(trial)

        if isinstance(self._launcher, JavaLauncher):
            self._launcher.counts_file_changes = LOCAL_WRITE not in script.counted_writes
        return runtime.run(run_trial())


async def baseline_with_places(trial: Trial, rounds: int) -> Baseline:
    """Run without faults. If nothing is written, report where the application waits, since it may be deadlocked."""
    baseline = await run_baseline(trial, rounds)
    process = trial.instances[0].process
    if baseline.doubt and not trial.ledger.outputs and process is not None:
        baseline.doubt = "; ".join([baseline.doubt, *trial.runtime.places(process)])
    return baseline


def whole_story(trial: Trial, result: TrialResult, happened: Sequence[FaultSequence]) -> TrialResult:
    """The result with the faults and events of all rounds, since all of them matter after shrinking."""
    faults = tuple(fault for scenario in happened for fault in scenario)
    return replace(result, happened=faults, events=list(trial.traffic.events))
