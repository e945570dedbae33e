"""Runs an application without faults, and then through every scenario, several at a time.

A violation is run again, and made as small as it repeats. One that does not repeat every time is still a violation, but
the search looks for a better one. That an application is stuck counts only if it repeats: the machine may be slow.
"""

from __future__ import annotations

import asyncio
import os
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Final

from logproof.checkers.conclusion import Conclusion, Examined, NotExamined, Scope
from logproof.checkers.quantity import quantity
from logproof.checkers.verdict import UserError, VerdictName
from logproof.systems.applications.application import Application, Task
from logproof.systems.applications.faults import Scenario, in_the_order_of, kind_of, plan, simpler
from logproof.systems.applications.process import require_program
from logproof.systems.applications.trial import Outcome, Pace, run_trial

REPEATS: Final = 4
JOBS_PER_CORE, JOBS_MAX = 4, 64


@dataclass(frozen=True, slots=True)
class SearchOptions:
    """How much is tried, and how."""

    jobs: int = field(default_factory=lambda: min(JOBS_PER_CORE * (os.cpu_count() or 1), JOBS_MAX // 2))
    is_thorough: bool = False
    scenarios: Sequence[Scenario] | None = None
    """Those to run in place of the planned ones."""
    progress: Callable[[str], None] = lambda _: None


@dataclass
class Search:
    """How far a search has come."""

    task: Task
    planned: int = 0
    ran: Counter[str] = field(default_factory=Counter)
    """The scenarios of each kind in which all faults have happened."""
    not_reached: Counter[str] = field(default_factory=Counter)
    """The scenarios of each kind that ended before the request of a fault came."""
    violation: Outcome | None = None
    repeats: int = 0
    """In how many of `REPEATS` further runs the violation came again."""
    doubt: str = ""
    """Why there is no verdict, unless there is a violation."""
    baseline: Outcome | None = None

    @property
    def unreached(self) -> int:
        """The number of all scenarios that were not reached."""
        return self.not_reached.total()

    @property
    def scope(self) -> Scope:
        """The scenarios that have run, and those that have not."""
        rule = "the requests differ from run to run, and other scenarios of this kind have run"
        skipped = [NotExamined("the application's promises", self.doubt)] if self.doubt else []
        skipped += (
            NotExamined(f"{kind} ({count})", "a fault's request never came", rule * (kind in self.ran))
            for kind, count in sorted(self.not_reached.items())
        )
        if left := self.planned - self.ran.total() - self.unreached:
            skipped.append(NotExamined(quantity(left, "scenario"), "the search ended before"))
        examined = (Examined(count, "scenario", f"of {kind}") for kind, count in sorted(self.ran.items()))
        return Scope(tuple(examined), tuple(skipped))

    @property
    def verdict(self) -> VerdictName:
        """It holds only if faults of each planned kind have happened, and nothing is in doubt."""
        return Conclusion(self.scope, is_violated=self.violation is not None).verdict


def search_application(application: Application, task: Task, options: SearchOptions) -> Search:
    """Search for a fault that makes an application break a promise. Raises UserError."""
    require_program(application.command)
    if not task.outputs and application.effects is None:
        raise UserError("name the topic that the application writes to, as in --output out")
    if not 1 <= options.jobs <= JOBS_MAX:
        raise UserError(f"jobs {options.jobs}: must be 1 to {JOBS_MAX}")
    if not 0 < application.patience < float("inf"):
        raise UserError(f"patience {application.patience}: must be a number of seconds above 0")
    return asyncio.run(Searcher(application, task, options).run())


def doubt_about(task: Task, baseline: Outcome) -> str:
    """Why a run without faults shows that no search can tell anything."""
    if not baseline.has_connected:
        return (
            "the application never connected; it must read KAFKA_BOOTSTRAP_SERVERS, or get {bootstrap} as an argument"
        )
    if not any(point.api == "Fetch" for _, point in baseline.requests):
        return f"the application fetched no record of {task.input}; a new group must read from the earliest offset"
    if not baseline.outputs:
        return f"the application wrote nothing to {', '.join(task.outputs) or 'its effects'}"
    if not any(baseline.outputs[message.identity] for message in task.messages):
        first, right = next(iter(baseline.outputs))[:60], "name a field that both have with --id"
        return f"no output is like an input: the first is {first}; {right}"
    return ""


class Searcher:
    """One search."""

    def __init__(self, application: Application, task: Task, options: SearchOptions) -> None:
        self.application, self.options, self.search, self.pace = application, options, Search(task), Pace()
        self.slots = asyncio.Semaphore(options.jobs)

    async def trial(self, scenario: Scenario) -> Outcome:
        """Run a scenario when there is room for it."""
        async with self.slots:
            return await run_trial(self.application, self.search.task, scenario, self.pace)

    async def run(self) -> Search:
        """Search."""
        search, options = self.search, self.options
        options.progress("a run without faults")
        baseline = search.baseline = await self.trial(())
        search.doubt, self.pace = doubt_about(search.task, baseline), baseline.pace
        if baseline.breach is not None and not search.doubt:
            await self.examine(baseline)
        if search.doubt or search.violation:
            return search
        requests = [point for _, point in baseline.requests]
        planned = options.scenarios or plan(requests, baseline.joins, is_thorough=options.is_thorough)
        left, search.planned = list(planned), len(planned)
        while left and (suspect := await self.find_suspect(left)):
            await self.examine(suspect)
            if search.repeats == REPEATS:
                break
        if not search.ran and not search.doubt:
            search.doubt = "the requests that the faults wait for never came"
        return search

    async def find_suspect(self, left: list[Scenario]) -> Outcome | None:
        """Run scenarios until one breaks a promise. Those that have ended are removed."""
        search, trials = self.search, [asyncio.ensure_future(self.trial(scenario)) for scenario in left]
        try:
            for done in asyncio.as_completed(trials):
                outcome = await done
                left.remove(outcome.scenario)
                if len(outcome.happened) == len(outcome.scenario):
                    search.ran[kind_of(outcome.scenario)] += 1
                else:
                    search.not_reached[kind_of(outcome.scenario)] += 1
                self.options.progress(f"{search.planned - len(left)} of {search.planned} scenarios")
                if outcome.breach is not None:
                    return outcome
            return None
        finally:
            for trial in reversed(trials):
                trial.cancel()
            await asyncio.gather(*trials, return_exceptions=True)

    async def repeats_of(self, scenario: Scenario, kind: str) -> list[Outcome]:
        """Those of several runs of a scenario that end with a kind of breach."""
        outcomes = await asyncio.gather(*(self.trial(scenario) for _ in range(REPEATS)))
        return [outcome for outcome in outcomes if outcome.breach is not None and outcome.breach.kind == kind]

    async def examine(self, suspect: Outcome) -> None:
        """Repeat a breach, leave out the faults that it does not need, and keep it if it is the best so far."""
        assert suspect.breach is not None
        search, kind = self.search, suspect.breach.kind
        self.options.progress(f"repeating and shortening a scenario in which messages are {kind}")
        scenario = tuple(fault for fault in suspect.scenario if fault in suspect.happened or fault.action == "hold")
        scenario = in_the_order_of([point for _, point in suspect.requests], scenario)
        again = await self.repeats_of(scenario, kind)
        while self.options.scenarios is None and (smaller := list(simpler(scenario))):
            tried = await asyncio.gather(*(self.repeats_of(one, kind) for one in smaller))
            if len(best := max(tried, key=len)) < REPEATS:
                break
            scenario, again = best[0].scenario, best
        if kind == "stuck" and not again:
            search.doubt = f"it was stuck once, but not again, after: {'; '.join(map(str, scenario)) or 'no fault'}"
        elif search.violation is None or len(again) > search.repeats:
            search.violation, search.repeats = again[0] if again else suspect, len(again)
