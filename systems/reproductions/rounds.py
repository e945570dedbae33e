"""Reproduces a finding on unmodified software: starts the software once, and plays the steps in several rounds."""

import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, Protocol

from logproof.checkers.history.anomalies.catalogue import EXPLANATIONS
from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.events.history import History
from logproof.checkers.host.clock import now, sleep
from logproof.checkers.host.files.outputs import HISTORY, check_output
from logproof.reports.history_verdict.explanation import explanation
from logproof.systems.brokers.kafka_cluster import SETTINGS
from logproof.systems.system import OutcomeUnknown, Refused

Case = Literal["bug", "control", "remedy"]
"""How a round is played: as it is, without the step that triggers the bug, or with the remedy of the finding's page."""
POLL_SECONDS = 0.02


class NoVerdict(Exception):
    """The round did not follow its steps, so it shows nothing."""


@dataclass(frozen=True, slots=True)
class Request:
    """The version of Apache Kafka, the case of each round, and the file for the histories."""

    version: str
    cases: Sequence[Case]
    out: Path | None = None


@dataclass(frozen=True, slots=True)
class Round:
    """A round that is to be played."""

    case: Case
    directory: Path
    """New for each round. Its name also serves as the name of topics and groups."""
    history_path: Path
    report: Callable[[str], None]


@dataclass(frozen=True, slots=True)
class RoundResult:
    """What a round has shown."""

    was_seen: bool = False
    """Whether it has a violation that the finding causes."""
    is_clean: bool = False
    """Whether it has no violation, except for those that a remedy is known to leave."""
    lines: Sequence[str] = ()
    problem: str | None = None
    """Why it has no verdict."""


class Reproduction(Protocol):
    """How a finding is shown."""

    @property
    def has_remedy(self) -> bool:
        """Whether it can be played with the remedy of its page."""

    def describe(self, version: str) -> str:
        """The software under test. May raise UserError if that is not installed."""

    def start(self, version: str) -> AbstractContextManager[Callable[[Round], RoundResult]]:
        """Start what the rounds share, and give the function that plays one. Raises UserError."""


def reproduce(reproduction: Reproduction, request: Request, report: Callable[[str], None]) -> Iterator[RoundResult]:
    """Play the rounds, and yield their results. Raises UserError if the software can't be started."""
    if request.out is not None:
        for number in range(1, len(request.cases) + 1):
            check_output(history_path(request, number), HISTORY)
    with tempfile.TemporaryDirectory() as parent, reproduction.start(request.version) as play:
        for number, case in enumerate(request.cases, start=1):
            directory = Path(parent, f"t{number}")
            directory.mkdir()
            path = directory / "history.jsonl" if request.out is None else history_path(request, number)
            try:
                result = play(Round(case, directory, path, report))
            except (NoVerdict, Refused, OutcomeUnknown, OSError) as error:
                result = RoundResult(problem=f"{type(error).__name__}: {error}")
            yield result


def history_path(request: Request, number: int) -> Path:
    """The file for the history of a round. If there are several rounds, its name has the number of the round."""
    assert request.out is not None
    stem, dot, rest = request.out.name.partition(".")
    return request.out if len(request.cases) == 1 else request.out.with_name(f"{stem}-{number}{dot}{rest}")


def result_of_history(history: History, result: CheckResult, *, was_seen: bool, is_clean: bool) -> RoundResult:
    """The result of a round, with what the checkers have found in its history."""
    lines = [f"{'SEEN' if was_seen else 'not seen'}; verdict of the history: {result.verdict}"]
    if is_clean and result.forbidden:
        lines.append("the remedy has prevented the bug; only this remains:")
    lines += (f"{name}: {EXPLANATIONS[name]}" for name in result.forbidden)
    for model in result.linearizabilities:
        if model.verdict == "violated" and not result.forbidden:
            lines += "\n".join(explanation(history, model, everything=False)).strip().splitlines()
    return RoundResult(was_seen, is_clean, lines)


def describe_cluster(version: str, settings: Mapping[str, str], brokers: int = 3) -> str:
    """A cluster of Apache Kafka with additional settings, on two lines."""
    changed = ", ".join(f"{name}={value}" for name, value in {**SETTINGS, **settings}.items())
    nodes = "one controller and " + {1: "one broker", 3: "three brokers"}.get(brokers, f"{brokers} brokers")
    return f"Apache Kafka {version}, {nodes}\nsettings that are not Kafka's defaults: {changed}"


def wait_until(is_reached: Callable[[], object], seconds: float) -> bool:
    """Wait until a condition holds. Returns whether it did within `seconds`."""
    deadline = now() + seconds
    while not (reached := is_reached()) and now() < deadline:
        sleep(POLL_SECONDS)
    return bool(reached)
