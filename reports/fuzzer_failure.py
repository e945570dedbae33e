"""From the failing run of a fuzzer to what a user reads: it is shrunk, told as a story, and saved."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from shlex import quote
from typing import Final

from logproof.checkers.evidence.check import FailingSeed
from logproof.checkers.fuzzers import saved as saved_choices
from logproof.checkers.fuzzers.catalogue import FUZZERS
from logproof.checkers.fuzzers.fuzzer import Fuzzer, Outcome
from logproof.checkers.fuzzers.runner import FailingRun, run_seeds
from logproof.checkers.fuzzers.shrink import shrink as shrink_choices
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import Violation
from logproof.checkers.simulator.checks.brokers_alone import BROKER_CHECKS, CoordinatorSpecs
from logproof.checkers.simulator.reproduce import Failure
from logproof.checkers.simulator.saved import file as saved_events
from logproof.checkers.simulator.shrink import shrink as shrink_events
from logproof.checkers.simulator.story import build_story
from logproof.reports.run_story import describe_violation, story_lines

SHRINK_EVENTS: Final = 150_000
"""The budget for shrinking: how many events of the cluster all attempts together may take."""
EVENTS_OF_A_STEP: Final = 3
"""A step of a component takes about as long as this many events of the cluster."""
RUN_STEPS_MIN: Final = 50
"""A shorter run is charged to the budget as if it had this many steps."""
EVENTS_SHOWN: Final = 40
LINES_SHOWN: Final = 80


@dataclass(frozen=True, slots=True)
class FailureReport:
    """A shrunk run: its violation, its story, and the text of the file that repeats it."""

    violation: Violation
    story: list[str]
    file_text: str

    def lines(self) -> list[str]:
        """The violation and the story, for a terminal."""
        return [*describe_violation(self.violation), "", *self.story]

    def save(self, path: Path) -> str:
        """Returns the command that repeats the run. Raises UserError if the file can't be written."""
        write_atomically(path, self.file_text.encode())
        return f"logproof replay {quote(str(path))}"


def report_failure(fuzzer: Fuzzer, run: FailingRun, budget: int = SHRINK_EVENTS) -> FailureReport:
    """Shrink the events of a run if they alone show its violation, and otherwise its choices."""
    if (failure := run.outcome.failure) is not None:
        has_outside_client = CoordinatorSpecs in failure.simulation.scenario.checks
        checks = BROKER_CHECKS if has_outside_client else ()
        shrunk = shrink_events(failure.plan, run.violation, budget, checks=checks)
        if shrunk is not None:
            return report_events(shrunk)
    events_per_run = EVENTS_OF_A_STEP * max(run.outcome.size, RUN_STEPS_MIN)
    run = shrink_choices(fuzzer, run, budget // events_per_run)
    return FailureReport(run.violation, end_of_story(run.outcome), saved_choices.to_json(fuzzer, run))


def report_events(failure: Failure) -> FailureReport:
    story = build_story(failure)
    return FailureReport(story.violation, list(story_lines(story, EVENTS_SHOWN)), saved_events.to_json(failure))


def end_of_story(outcome: Outcome) -> list[str]:
    heading, *lines = map(printable, outcome.story())
    if len(lines) <= LINES_SHOWN:
        return [heading, *lines]
    return [heading, "     (`replay --verbose` shows the earlier ones, too)", *lines[-LINES_SHOWN:]]


def explain_seed(failing: FailingSeed, path: Path) -> tuple[list[str], str]:
    """The story of a seed that has failed in a check, and the command that repeats it: from a file, if it is saved."""
    fuzzer = FUZZERS[failing.fuzzer].with_bug()
    run = run_seeds(fuzzer, [failing.seed]).failure
    if run is None:
        return ["its seed does not fail again; has the code changed meanwhile?"], failing.command
    report = report_failure(fuzzer, run)
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        return report.lines(), report.save(path)
    except (OSError, UserError) as error:
        return [*report.lines(), f"not saved: {error}"], failing.command
