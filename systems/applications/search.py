"""Runs an application without faults, and then through every scenario, in several trials at a time.

Most faults don't end the process, so a trial has many rounds. The scenario of a round that fails is run again alone,
and made as small as it repeats. A violation that does not repeat every time is still one, but the search looks for a
better one. That an application is stuck counts only if it repeats: the machine may be slow.
"""

import asyncio
import os
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

import psutil

from logproof.checkers.host.resources import fitting_in_memory, processors
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import Conclusion, Examined, NotExamined, Scope
from logproof.checkers.results.verdict import UserError, VerdictName
from logproof.systems.applications.aim import Miss, describe_miss, has_struck, next_attempt
from logproof.systems.applications.application import Application, Task
from logproof.systems.applications.baseline import (
    LATEST_OFFSET_NOTE,
    NO_LATER_MESSAGE,
    Baseline,
    agreed,
    first_habits,
    run_baseline,
    skips_old_records,
)
from logproof.systems.applications.causes import cause_of
from logproof.systems.applications.faults import (
    ADD_PARTITION,
    FaultSequence,
    Script,
    in_the_order_of,
    is_orderly,
    kind_of,
    simpler,
)
from logproof.systems.applications.ledger import BrokenPromise
from logproof.systems.applications.payloads import with_registry
from logproof.systems.applications.process import require_program
from logproof.systems.applications.setup_mistakes import doubt_before_input
from logproof.systems.applications.trial import NO_FAULTS, Trial, TrialResult, open_trial

REPEATS: Final = 4
EXAMINED_MAX: Final = 3
"""How many violations are repeated in search of one that repeats every time."""
JOBS_PER_CORE = 6
JOBS_MAX = 64
SAMPLE_SECONDS: Final = 0.25
"""How often the memory of the first runs is measured."""
LIGHT_SECONDS: Final = 1.0
"""An application whose run without faults takes less of the CPU gets twice as many jobs, since it mostly waits."""
NO_KILL_BETWEEN_WRITES: Final = NotExamined(
    "a kill between two local writes",
    "no kill was aimed there",
    "only --simulate sees local writes: commits in SQLite, and files that are opened for writing or renamed",
    hides="a message that is marked as done before its effect is stored",
)
NO_DATABASE_FAULTS: Final = NotExamined(
    "faults of the database",
    "its writes were never delayed or refused",
    "--effects only reads it",
    hides="a commit that overtakes a slow write, or that follows a failed one",
)
NO_ORDERLY_CHANGE: Final = NotExamined("repeats without a failure", "each run with faults also had a failure")


@dataclass(frozen=True, slots=True)
class SearchOptions:
    """How much is tried, and how."""

    jobs: int | None = None
    is_thorough: bool = False
    script: Script | None = None
    """What to run in place of the planned scenarios."""
    budget: float | None = None
    keeps_going: bool = False
    keep: Path | None = None
    progress: Callable[[Search, str], None] = lambda _search, _text: None
    """Called after each scenario, and as soon as there is a violation, or a better one."""


@dataclass(slots=True)
class FoundViolation:
    """A violation, and in how many of some further runs it came again."""

    outcome: TrialResult
    repeats: int = 0
    runs: int = 0
    seed: int | None = None
    """The seed that has found it, if it was simulated."""
    saved_run: str = ""
    """The text of the file that repeats it, if it was simulated."""


@dataclass
class Search:
    """How far a search has come."""

    task: Task
    planned: int = 0
    left: list[Script] = field(default_factory=list)
    """The scenarios that have not ended."""
    ran: Counter[str] = field(default_factory=Counter)
    """The scenarios of each kind in which all faults have happened."""
    not_reached: Counter[str] = field(default_factory=Counter)
    """The scenarios of each kind that ended before the request of a fault came."""
    faults: Counter[str] = field(default_factory=Counter)
    """How many faults each kind of request has got."""
    findings: list[FoundViolation] = field(default_factory=list)
    """One for each cause, the best first."""
    doubt: str = ""
    """Why there is no verdict, unless there is a violation."""
    skipped: list[NotExamined] = field(default_factory=list)
    ended_by: str = "the search ended before"
    notes: dict[str, None] = field(default_factory=dict)
    baseline: Baseline | None = None
    simulated_runs: int = 0
    has_orderly_change: bool = False
    has_own_script: bool = False
    """Whether the user has given the faults."""

    @property
    def failure(self) -> TrialResult | None:
        """The trial of the best finding."""
        return self.findings[0].outcome if self.findings else None

    @property
    def violation(self) -> BrokenPromise | None:
        """The violation of the best finding."""
        return self.failure.violation if self.failure else None

    @property
    def has_effects(self) -> bool:
        return self.baseline is not None and self.baseline.has_effects

    @property
    def unreached(self) -> int:
        """The number of all scenarios that were not reached."""
        return self.not_reached.total()

    @property
    def scope(self) -> Scope:
        """The scenarios that have run, the requests that have got their faults, and what was not tried."""
        rule = "the requests differ from run to run, and other scenarios of this kind have run"
        skipped = [NotExamined("the application's promises", self.doubt)] if self.doubt else []
        skipped += (
            NotExamined(f"{kind} ({count})", "a fault's request never came", rule if kind in self.ran else "")
            for kind, count in sorted(self.not_reached.items())
        )
        unfinished_kinds = Counter(kind_of(script.rounds[-1]) for script in list(self.left))
        skipped += (NotExamined(f"{kind} ({count})", self.ended_by) for kind, count in unfinished_kinds.items())
        if self.planned > 1 and not unfinished_kinds and self.baseline is not None:
            apis = sorted({point.api for point in self.baseline.requests} - self.faults.keys())
            skipped += (NotExamined(api, "no such request got a fault") for api in apis)
        if self.task.may_repeat_only_after_failure and not self.has_orderly_change and not self.has_own_script:
            skipped.append(NO_ORDERLY_CHANGE)
        if self.has_effects:
            skipped.append(NO_DATABASE_FAULTS)
        if self.has_effects and not self.ran["kill at write"]:
            skipped.append(NO_KILL_BETWEEN_WRITES)
        examined = [Examined(self.simulated_runs, "run", "in virtual time")] if self.simulated_runs else []
        examined += (Examined(count, "scenario", f"of {kind}") for kind, count in sorted(self.ran.items()))
        examined += (Examined(count, "fault", f"at {api}") for api, count in sorted(self.faults.items()))
        return Scope(tuple(examined), (*skipped, *self.skipped))

    @property
    def verdict(self) -> VerdictName:
        """The promise holds only if faults of each planned kind have happened, and nothing is in doubt."""
        return Conclusion(self.scope, is_violated=bool(self.findings)).verdict


def search_application(application: Application, task: Task, options: SearchOptions) -> Search:
    """Search for a fault that makes an application break a promise. Raises UserError."""
    prepare_search(application, task, options)
    if options.script and any(fault.action == "kill at write" for faults in options.script.rounds for fault in faults):
        raise UserError("this scenario has a kill before a local write, which needs --simulate")
    if application.port and options.script and "two instances" in map(kind_of, options.script.rounds):
        raise UserError(f"port {application.port}: this scenario has two instances, which need two addresses")
    default_jobs = 1 if application.port else min(JOBS_PER_CORE * processors(), JOBS_MAX // 2)
    jobs = default_jobs if options.jobs is None else options.jobs
    if not 1 <= jobs <= JOBS_MAX:
        raise UserError(f"jobs {jobs}: must be 1 to {JOBS_MAX}")
    if application.port and jobs > 1:
        raise UserError(f"jobs {jobs}: must be 1 with a fixed port, which only one cluster can have")
    with with_registry(application, task) as served:
        return asyncio.run(Searcher(served, task, options, jobs).run())


def prepare_search(application: Application, task: Task, options: SearchOptions) -> None:
    """Validate the arguments, and create the directory of --keep. Raises UserError."""
    require_one_input(application, task)
    require_program(application.command)
    if not task.outputs and application.effects is None:
        raise UserError("name the topic that the application writes to, as in --output out, or use --effects")
    for name, seconds in (("patience", application.patience), ("budget", options.budget)):
        if seconds is not None and not 0 < seconds < float("inf"):
            raise UserError(f"{name} {seconds}: must be a number of seconds above 0")
    try:
        if options.keep is not None:
            options.keep.mkdir(exist_ok=True)
    except OSError as error:
        raise UserError(f"{options.keep}: can't be made as a directory: {error.strerror}") from error


def require_one_input(application: Application, task: Task) -> None:
    """Raise UserError unless the messages come either from topics or from a command."""
    if application.feed is None:
        if task.is_fed:
            raise UserError("name the topic that the application reads, as in --input in, or use --feed")
    elif not application.feed.strip():
        raise UserError("--feed is empty: give a command that hands its standard input to the application")
    elif not task.is_fed:
        raise UserError(f"--feed does not go with the input {task.inputs[0]!r}; create other topics with --topic")
    elif task.expect == "last-per-key":
        raise UserError("--feed does not go with --expect last-per-key: a record that is offered again may count twice")


async def all_of[T](jobs: Iterable[Awaitable[T]], until: Callable[[], bool] = lambda: False) -> list[T]:
    """The results of some jobs. When one fails, or `until` is true after one, the others are cancelled."""
    tasks = [asyncio.ensure_future(job) for job in jobs]
    try:
        for done in asyncio.as_completed(tasks):
            await done
            if until():
                return []
        return [task.result() for task in tasks]
    finally:
        for task in reversed(tasks):
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


def children_cpu_seconds() -> float:
    """The CPU time of all child processes that have ended."""
    times = os.times()
    return times.children_user + times.children_system


def children_bytes() -> int:
    """The memory of all processes below this one."""
    total = 0
    for child in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):  # it has ended meanwhile
            total += child.memory_info().rss
    return total


async def peak_bytes_during(work: Awaitable[object]) -> int:
    """The most memory that the processes have taken which some work starts."""
    samples = [children_bytes()]

    async def sample() -> None:
        while True:
            await asyncio.sleep(SAMPLE_SECONDS)
            samples.append(children_bytes())

    sampler = asyncio.create_task(sample())
    try:
        await work
    finally:
        sampler.cancel()
    return max(samples) - samples[0]


class Searcher:
    """One search."""

    def __init__(self, application: Application, task: Task, options: SearchOptions, jobs: int) -> None:
        self.application = application
        self.options = options
        self.jobs = jobs
        self.search = Search(task, has_own_script=options.script is not None)
        self.misses: dict[Script, list[Miss]] = {}
        """How the earlier attempts at a scenario have missed."""
        self.habits = first_habits(application.patience)
        self.slots = asyncio.Semaphore(jobs)
        self.waiting: list[Script] = []
        """The scenarios that no trial has taken yet."""
        self.suspects: list[TrialResult] = []
        """The violations that are still to be repeated and made smaller."""

    def report(self, text: str) -> None:
        """Show the progress."""
        self.options.progress(self.search, text)

    @asynccontextmanager
    async def trial(self, script: Script = NO_FAULTS) -> AsyncIterator[Trial]:
        """A trial, when there is room for it."""
        task = self.search.task
        habits = self.habits
        keep = self.options.keep
        async with self.slots, open_trial(self.application, task, habits, script=script, keep=keep) as trial:
            try:
                yield trial
            finally:
                self.search.notes |= trial.notes

    async def run(self) -> Search:
        """Search. What was found stays, whatever ends the search."""
        search = self.search
        try:
            async with asyncio.timeout(self.options.budget):
                await self.learn()
                await self.try_all()
        except TimeoutError:
            search.ended_by = f"the budget of {self.options.budget:g} s was used up"
            if not search.doubt and not search.planned:
                search.doubt = f"{search.ended_by} in the run without faults"
        except (OSError, UserError) as error:
            if isinstance(error, UserError) and not search.findings:
                raise
            search.doubt = f"the search could not go on: {error}"
        return search

    async def learn(self) -> None:
        """Run without faults, and plan."""
        search = self.search
        script = self.options.script
        baseline = await self.run_without_faults()
        if self.lacks_a_last_round(baseline) and len(search.task.messages) > 1:
            # Copies would show nothing: a service may accept and drop them after its producer has stopped.
            search.task = replace(search.task, spares_a_message=True)
            baseline = await self.run_without_faults()
        if self.lacks_a_last_round(baseline):
            search.skipped.append(NO_LATER_MESSAGE)
        search.baseline = baseline
        search.doubt = baseline.doubt
        self.habits = baseline.habits
        search.notes |= {f"without a fault, the brokers refused {refusal}": None for refusal in baseline.refusals}
        if baseline.outcome.violation is not None:
            self.suspect(baseline.outcome)
        elif not baseline.doubt:
            search.left = [script] if script else self.plan(baseline)
            search.planned = len(search.left)

    def lacks_a_last_round(self, baseline: Baseline) -> bool:
        """Whether nothing would show that the faults have stopped an application of --feed."""
        has_passed = not baseline.doubt and baseline.outcome.violation is None
        return self.search.task.is_fed and has_passed and baseline.habits.rounds == 1

    async def run_without_faults(self) -> Baseline:
        """Learn the habits of the application. The first time, this also decides how many trials run at once."""
        search = self.search
        script = self.options.script
        self.report("a run without faults")

        baselines = list[Baseline]()

        async def baseline() -> None:
            fault_free = Script((), script.transaction_version) if script else NO_FAULTS
            rounds = len(script.rounds) + 1 if script else None
            async with self.trial(fault_free) as trial:
                baselines.append(await run_baseline(trial, rounds))

        async def probe() -> None:
            async with self.trial() as trial:
                if await skips_old_records(trial):
                    search.notes[LATEST_OFFSET_NOTE] = None

        runs = [baseline()]
        if search.task.expect != "input":
            runs.append(baseline())
        if not script and not search.task.is_fed:
            runs.append(probe())
        cpu_seconds_before = children_cpu_seconds()
        peak_bytes = await peak_bytes_during(all_of(runs, until=lambda: any(result.doubt for result in baselines)))
        is_light = children_cpu_seconds() - cpu_seconds_before < LIGHT_SECONDS * len(runs)
        may_choose_jobs = self.options.jobs is None and not self.application.port
        is_first_time = not search.task.spares_a_message  # `learn` sets that for its second call
        if may_choose_jobs and is_first_time:
            bytes_each = 2 * peak_bytes // len(runs)  # a scenario may have two instances
            self.jobs = fitting_in_memory(2 * self.jobs if is_light else self.jobs, bytes_each)
            self.slots = asyncio.Semaphore(self.jobs)
        return agreed(baselines[0], baselines[-1])

    def plan(self, baseline: Baseline) -> list[Script]:
        """The scenarios for what the application does."""
        planner = baseline.planner(is_thorough=self.options.is_thorough)
        self.search.skipped += baseline.not_planned
        scripts = planner.plan()
        if baseline.takes_new_partition:
            scripts.append(ADD_PARTITION)
        if self.search.task.may_repeat_only_after_failure:
            scripts.sort(key=lambda script: not is_orderly(script.rounds[0]))
        if not self.application.port and self.application.feed is None:
            return scripts
        return [script for script in scripts if kind_of(script.rounds[0]) != "two instances"]

    async def try_all(self) -> None:
        """Run the scenarios that are left, and examine what fails."""
        search = self.search
        examined = 0
        while True:
            while self.suspects:
                suspect = self.suspects.pop(0)
                is_settled = any(finding.repeats == REPEATS for finding in search.findings)
                if suspect.symptom is None or not is_settled or self.options.keeps_going:  # being stuck takes long
                    await self.examine(suspect)
                    examined += 1
            is_enough = examined >= EXAMINED_MAX or any(finding.repeats == finding.runs for finding in search.findings)
            if search.findings and is_enough and not self.options.keeps_going:
                return
            if not search.left or search.doubt:
                break
            self.waiting = list(search.left)
            workers = (self.work() for _ in range(min(self.jobs, len(self.waiting))))
            await all_of(workers, until=self.must_stop_trials)
        if search.planned and not search.ran and not search.doubt:
            search.doubt = "the requests that the faults wait for never came"

    def must_stop_trials(self) -> bool:
        """Whether there is a doubt, or a violation that is to be examined before other scenarios run."""
        must_examine = bool(self.suspects) and not self.options.keeps_going
        return bool(self.search.doubt) or must_examine

    async def work(self) -> None:
        """Run trials until no scenario waits, or one has failed."""
        while self.waiting and not self.must_stop_trials():
            script = self.waiting.pop(0)
            async with self.trial(script) as trial:
                await self.play_rounds(trial, script)

    async def play_rounds(self, trial: Trial, script: Script | None) -> None:
        """Play scenarios in one trial. A last round without faults shows that the application still works."""
        search = self.search
        violation = None
        await trial.start()
        search.doubt = search.doubt or doubt_before_input(trial)
        while script is not None and not search.doubt:
            for scenario in script.rounds:
                violation = violation or await trial.play(scenario)
            has_only_earlier_faults = not trial.injector.happened and any(trial.rounds[:-1])
            if violation is not None and has_only_earlier_faults and not self.options.script:
                self.waiting.insert(0, script)  # its own faults are still untried
                break
            self.count(script, trial, violation)
            has_room = len(trial.rounds) + 1 < self.habits.rounds and kind_of(trial.rounds[-1]) != "aborted input"
            alike: Iterator[Script] = filter(script.shares_cluster_with, self.waiting)
            if search.task.may_repeat_only_after_failure:  # a failure excuses all later repeats in its trial
                alike = (one for one in alike if is_orderly(one.rounds[-1]) != trial.ledger.has_seen_failure)
            script = next(alike, None) if has_room and violation is None else None
            if script is not None:
                self.waiting.remove(script)
        if violation is None and len(trial.rounds) < self.habits.rounds and not search.doubt:
            violation = await trial.play(scenario=())
        if violation is not None:
            self.suspect(trial.outcome(violation))

    def count(self, script: Script, trial: Trial, violation: BrokenPromise | None) -> None:
        """Account for a scenario that has ended. If a fault has missed its place, the scenario is tried again."""
        search = self.search
        kind = kind_of(script.rounds[-1])
        search.left.remove(script)
        search.has_orderly_change |= trial.has_orderly_change
        miss = trial.injector.miss
        misses = self.misses.pop(script, [])
        if miss is not None and violation is None:
            misses.append(miss)
            if retry := next_attempt(script, misses):
                self.misses[retry] = misses
                search.left.append(retry)
                self.waiting.append(retry)
                return
        if miss == "not reached":
            search.not_reached[kind] += 1
        elif miss is None or violation is not None or has_struck(misses):
            search.ran[kind] += 1
        elif (missed := describe_miss(script)) not in search.skipped:
            search.skipped.append(missed)
        search.faults.update(fault.at.api for fault in trial.injector.happened)
        self.report(f"{search.planned - len(search.left)} of {search.planned} scenarios")

    def suspect(self, outcome: TrialResult) -> None:
        """Keep a violation at once, unless the application is only stuck, and have it examined."""
        assert outcome.violation is not None
        is_known = any(self.cause(suspect) == self.cause(outcome) for suspect in self.suspects)
        if not is_known:
            self.suspects.append(outcome)
        if outcome.violation.kind != "stuck":
            self.keep(FoundViolation(outcome))

    def cause(self, outcome: TrialResult) -> tuple[str, str]:
        """What distinguishes one finding from another."""
        assert outcome.violation is not None
        return outcome.violation.kind, cause_of(self.search.task, outcome).name

    def keep(self, finding: FoundViolation) -> None:
        """Keep the best finding of each cause."""
        ranked = sorted([*self.search.findings, finding], key=lambda candidate: (-candidate.repeats, -candidate.runs))
        # In reverse, so that the best finding of a cause overwrites the others.
        best = {self.cause(candidate.outcome): candidate for candidate in reversed(ranked)}
        self.search.findings = [candidate for candidate in ranked if best[self.cause(candidate.outcome)] is candidate]
        assert finding.outcome.violation is not None
        self.report(f"repeating and shortening a scenario in which messages are {finding.outcome.violation.kind}")

    async def repeats_of(self, script: Script, kind: str) -> list[TrialResult]:
        """Run a script several times, and return the results with a kind of violation."""

        async def run() -> TrialResult:
            async with self.trial(script) as trial:
                await trial.start()
                rounds = list(script.rounds)
                if len(rounds) < self.habits.rounds:
                    rounds.append(())  # a last round without faults shows whether the application still works
                for scenario in rounds:
                    if violation := await trial.play(scenario):
                        break
                return trial.outcome(violation)

        outcomes = await all_of(run() for _ in range(REPEATS))
        return [outcome for outcome in outcomes if outcome.violation is not None and outcome.violation.kind == kind]

    async def reproduce(self, suspect: TrialResult, scenario: FaultSequence, kind: str) -> list[TrialResult]:
        """The repeats of a violation: with its scenario alone if that will do, or else with more of its rounds."""
        script = suspect.script
        alone = self.options.script or script._replace(rounds=(in_the_order_of(suspect.requests, scenario),))
        failures = await self.repeats_of(alone, kind)
        if len(script.rounds) > len(alone.rounds):  # it may need later messages, earlier ones, or earlier faults
            fault_free_rounds = ((),) * (len(script.rounds) - 1)
            without_faults = (*fault_free_rounds, ())
            with_last_faults = (*fault_free_rounds, scenario)
            for rounds in dict.fromkeys((without_faults, with_last_faults, script.rounds)):
                failures = failures or await self.repeats_of(script._replace(rounds=rounds), kind)
        return failures

    async def simplify(self, failures: list[TrialResult], kind: str) -> list[TrialResult]:
        """The repeats of the simplest script that fails every time, or else the given ones. A user's script stays."""
        while failures and not self.options.script:
            candidates = list(simpler(failures[0].script))
            if not candidates:
                break
            attempts = await all_of(self.repeats_of(candidate, kind) for candidate in candidates)
            best = max(attempts, key=len)
            if len(best) < REPEATS:
                break
            failures = best
        return failures

    async def examine(self, suspect: TrialResult) -> None:
        """Repeat a violation, and leave out the rounds and the faults that it does not need."""
        assert suspect.violation is not None
        kind = suspect.violation.kind
        script = suspect.script
        scenario = tuple(
            fault for fault in script.rounds[-1] if fault in suspect.happened or fault.action == "delay request"
        )
        failures = await self.reproduce(suspect, scenario, kind)
        failures = await self.simplify(failures, kind)

        is_stuck_without_fault = kind == "stuck" and failures and not failures[0].happened
        if is_stuck_without_fault and self.search.planned and len(script.rounds) == 1:
            advice = "if it has a fixed port, or files outside LOGPROOF_DIRECTORY, use --jobs 1"
            _, _, last_line = failures[0].printed.rpartition("\n")
            detail = f" ({last_line})" if last_line else ""
            self.search.doubt = f"it worked at first, but not in later trials{detail}; {advice}"
        elif failures or kind != "stuck":
            self.search.findings = [finding for finding in self.search.findings if finding.outcome is not suspect]
            self.keep(FoundViolation(failures[0] if failures else suspect, len(failures), REPEATS))
        elif self.search.planned:
            faults = "; ".join(map(str, scenario)) or "no fault"
            note = f"it was slow once, but not in {quantity(REPEATS, 'further run')}, after: {faults}"
            self.search.notes[note] = None
        else:
            self.search.doubt = "it was stuck once without a fault, but not again; raise --patience"
