"""From a failing run of any subject to what a user reads: the run is shrunk, told as a story, and saved."""

from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from pathlib import Path
from shlex import quote
from typing import Final

from logproof.checkers.host.files.outputs import RUN, write_output
from logproof.checkers.results.violation import Violation
from logproof.checkers.search.choice_case import ChoiceCase
from logproof.checkers.search.seeds import FailingRun
from logproof.checkers.search.shrinking import SavableCase, shrink_case
from logproof.checkers.search.story import describe_violation
from logproof.checkers.search.subject import Subject
from logproof.checkers.search.watched_calls import LastCall, find_changed_calls

SHRINK_EVENTS: Final = 150_000
"""The budget for shrinking: how many events of the cluster all attempts together may take."""
LONG_RUN_FACTOR: Final = 10
"""While a run is too long to be read, shrinking may take this many times its budget."""
EVENTS_OF_A_STEP: Final = 3
"""A step of a component takes about as long as this many events of the cluster."""


@dataclass(frozen=True, slots=True)
class FailureReport:
    """A shrunk run: its violation, its story, and the text of the file that repeats it."""

    violation: Violation
    story: list[str]
    file_text: str
    changed_calls: tuple[LastCall, ...] = ()
    narrate: Callable[[], object] | None = field(default=None, compare=False)

    def lines(self) -> list[str]:
        """The violation and the story, for a terminal."""
        return [*describe_violation(self.violation), "", *self.story]

    def save(self, path: Path) -> str:
        """Returns the command that repeats the run. Raises UserError if the file can't be written."""
        write_output(path, RUN, self.file_text.encode())
        return f"logproof replay {quote(str(path))}"


def case_of(subject: Subject, run: FailingRun) -> SavableCase:
    """The subject's own case if that alone shows the violation, and otherwise the choices of the run."""
    own_case = run.outcome.case
    played = own_case.play() if isinstance(own_case, SavableCase) else None
    return ChoiceCase(subject, run, EVENTS_OF_A_STEP) if played is None else played


def report_failure(
    subject: Subject, run: FailingRun, budget: int | None = None, changed: Collection[str] = ()
) -> FailureReport:
    """Shrink a failing run, and tell it. The story begins with those of the `changed` functions that it runs.

    Without a `budget`, a long run gets a larger one than a short run.
    """
    case = case_of(subject, run)
    if budget is None:
        shrunk = shrink_case(case, SHRINK_EVENTS, budget_if_too_long=LONG_RUN_FACTOR * SHRINK_EVENTS)
    else:
        shrunk = shrink_case(case, budget)
    violation, story = shrunk.tell()
    calls = find_changed_calls(shrunk, changed)
    return FailureReport(violation, [*map(str, calls), *story], shrunk.to_json(), calls, shrunk.narrate)
