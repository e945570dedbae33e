"""Checks the sections of an inductive proof in several processes.

A process gets a function that builds the invariant, since terms of Z3 can't leave the process that created them. For
the same reason, it returns counterexamples as text. The results of Z3 depend on the terms that it has seen before. So
the sections are dealt to a fixed number of fresh processes, however many of these run at a time.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import NamedTuple

from logproof.checkers.host.clock import now
from logproof.checkers.host.worker_processes import process_pool, processors
from logproof.checkers.prove.induction.induction import Induction, Invariant
from logproof.checkers.prove.proof import NegativeControl, ProofResult
from logproof.checkers.results.verdict import VerdictName, worst

WORKERS_MAX = 2
SHARES = 2
"""The number of fresh processes to which the sections are dealt in turn."""
_is_alone = ContextVar("is_alone", default=False)
Build = Callable[[], Invariant]
"""Builds an invariant. It must be a function of a module, or a partial of one, so that other processes can import
it."""


@dataclass(frozen=True, slots=True)
class Task:
    """A section to check, or only the obligations in `goals` if there are any."""

    build: Build
    section: str
    goals: tuple[str, ...] = ()


class FailureSummary(NamedTuple):
    """An obligation that is not met, with its counterexample as text."""

    goal: str
    verdict: VerdictName
    text: str


@dataclass(frozen=True, slots=True)
class SectionSummary:
    """The result of a section as text."""

    section: str
    obligations: int
    paths: int
    failures: tuple[FailureSummary, ...]

    @property
    def verdict(self) -> VerdictName:
        """Violated if there is a counterexample to induction, else unknown if a result is missing, else holds."""
        return worst(failure.verdict for failure in self.failures)


def run_section(task: Task) -> SectionSummary:
    """Check one section."""
    return run_share([task])[0]


def run_share(tasks: Sequence[Task]) -> list[SectionSummary]:
    """Check sections one after the other. Those of one invariant share the terms of its conjuncts."""
    inductions = {build: Induction(build()) for build in dict.fromkeys(task.build for task in tasks)}
    sections = (inductions[task.build].section(task.section, task.goals) for task in tasks)
    return [
        SectionSummary(
            section.name,
            section.obligations,
            section.paths,
            tuple(FailureSummary(failure.goal, failure.verdict, str(failure)) for failure in section.failures),
        )
        for section in sections
    ]


@contextmanager
def in_this_process() -> Iterator[None]:
    """Within the block, start no processes. That is for a caller that gives each proof a fresh process itself."""
    token = _is_alone.set(True)
    try:
        yield
    finally:
        _is_alone.reset(token)


def run_sections(tasks: Sequence[Task]) -> list[SectionSummary]:
    """Check all sections, in up to WORKERS_MAX processes at a time. The results have the order of the tasks."""
    if _is_alone.get():
        return run_share(tasks)
    shares = [tasks[first::SHARES] for first in range(min(SHARES, len(tasks)))]
    with process_pool(min(WORKERS_MAX, processors()), tasks_each=1) as pool:
        summaries_by_share = list(pool.map(run_share, shares))
    return [summaries_by_share[index % SHARES][index // SHARES] for index in range(len(tasks))]


def verdict_of(summaries: Iterable[SectionSummary]) -> VerdictName:
    """The verdict on all sections together."""
    return worst(summary.verdict for summary in summaries)


def control_of(broken: str, summary: SectionSummary) -> NegativeControl:
    """The result of a negative control.

    Only a counterexample counts as a failure of the proof, not a missing result.
    """
    goals = [failure.goal for failure in summary.failures if failure.verdict == "violated"]
    return NegativeControl(broken, bool(goals), f"{summary.section}: {goals[0]}" if goals else "")


def prove_sections(tasks: Sequence[Task], controls: Mapping[str, Task], started: float) -> ProofResult:
    """Check the sections of a proof, and its negative controls, each by the name of what is broken."""
    summaries = run_sections([*tasks, *controls.values()])
    sections = summaries[: len(tasks)]
    control_summaries = zip(controls, summaries[len(tasks) :], strict=True)
    return ProofResult(
        verdict_of(sections),
        obligations=sum(section.obligations for section in sections),
        paths=sum(section.paths for section in sections),
        seconds=now() - started,
        controls=tuple(control_of(broken, summary) for broken, summary in control_summaries),
        detail="\n".join(failure.text for section in sections for failure in section.failures),
    )
