"""Runs checks in other processes, and yields each result as soon as it is there.

A check that raises an error has the verdict unknown, and so have the checks of a process that dies, for example because
memory has run out, and those that are not done when the time is up. The other checks are run all the same,
unless the error is a name that the model no longer has.
"""

import gc
import traceback
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from dataclasses import dataclass
from functools import cached_property, partial
from math import inf
from typing import Final, NamedTuple

from logproof.checkers.host.cache_key.code import installed_versions
from logproof.checkers.host.cache_key.used_modules import RECORD
from logproof.checkers.host.clock import now, process_seconds
from logproof.checkers.host.resources import default_processes
from logproof.checkers.host.watched_reads import READS
from logproof.checkers.host.worker_processes import FamilyTask, open_executor, prepare_processes
from logproof.checkers.results.verdict import UserError
from logproof.checkers.verify.check import EFFORTS, CheckOutcome, Evidence, GuaranteeCheck, Stage, simulated
from logproof.checkers.verify.results.costs import expected_seconds
from logproof.checkers.verify.results.divided import GroupOutcome, submit_in_parts
from logproof.checkers.verify.results.gone_names import describe_gone_name, is_about_gone_name
from logproof.checkers.verify.results.kept_results import Change, KeptResults, used_code

Group = list[GuaranteeCheck]
STOPPED: Final = "not run, since -x stops at the first violation"


@dataclass(frozen=True)
class Result:
    """What came out of a check."""

    check: GuaranteeCheck
    outcome: CheckOutcome
    seconds: float = 0.0
    """The CPU time of the check; nothing if its result was kept from an earlier run."""
    is_kept: bool = False

    @cached_property
    def cases(self) -> dict[Evidence, int]:
        """How often the check's runs have examined each property."""
        return {
            simulated(examination.clause, examination.property): examination.cases
            for examination in self.outcome.examined
        }

    @cached_property
    def evidence(self) -> dict[Evidence, None]:
        """What the check declares, and what its runs have examined, as an ordered set."""
        if self.outcome.violated is not None and self.outcome.caught is not None:
            return {simulated(*self.outcome.violated): None}
        return dict.fromkeys((*self.check.evidence, *self.cases))

    @property
    def undecided(self) -> frozenset[str]:
        """The guarantees whose runs are unfinished, if the check has a problem."""
        return self.check.may_examine.intersection(self.outcome.undecided or self.check.may_examine)

    def concerns(self, guarantee: str) -> bool:
        """Whether the check is evidence for a guarantee, has found it broken, or has ended before it could tell."""
        if self.outcome.problem is not None and guarantee in (self.outcome.breaks, *self.undecided):
            return True
        return guarantee in self._supported

    @cached_property
    def _supported(self) -> frozenset[str]:
        return frozenset(evidence.guarantee for evidence in self.evidence)


@dataclass(frozen=True, slots=True)
class Resources:
    """What the checks may use."""

    workers: int | None = None
    """The number of processes; one for each processor if it isn't given."""
    executor: str | None = None
    """The address of a Dask cluster that runs the checks instead."""
    seconds_max: float | None = None
    stops_at_violation: bool = False
    started: float | None = None
    """When `seconds_max` began, if that was before the checks."""
    preloaded: str | None = None
    """A module that is imported once for all workers of this machine."""


UNLIMITED = Resources()


@dataclass(frozen=True, slots=True)
class FollowUp:
    """Checks that are made from the results of others. They start early, or they would run alone at the end."""

    needs: frozenset[str]
    """The names of those other checks."""
    checks: Callable[[Sequence[Result]], Sequence[GuaranteeCheck]]


class Backlog:
    """The groups that have not started."""

    def __init__(self, kept: KeptResults | None, follow_ups: Sequence[FollowUp]) -> None:
        self.groups = list[Group]()
        self._kept = kept
        self._needed = [(follow_up, list[Result]()) for follow_up in follow_ups]

    def add(self, checks: Sequence[GuaranteeCheck]) -> Iterator[Result]:
        """Put some checks in front, except those whose results were kept. Yields these results."""
        waiting = list[GuaranteeCheck]()
        for check in checks:
            outcome = self._kept.find(check) if self._kept else None
            if outcome is None:
                waiting.append(check)
            else:
                yield from self.finish([Result(check, outcome, is_kept=True)])
        self.groups[:0] = groups_of(waiting, self._kept)

    def finish(self, results: Iterable[Result]) -> Iterator[Result]:
        """Pass results on, and add each follow-up when it has all that it needs."""
        for result in results:
            yield result
            for follow_up, needed in self._needed:
                if result.check.name in follow_up.needs:
                    needed.append(result)
                    if len(needed) == len(follow_up.needs):
                        yield from self.add(follow_up.checks(needed))


def run_checks(
    checks: Sequence[GuaranteeCheck],
    resources: Resources = UNLIMITED,
    kept: KeptResults | None = None,
    *follow_ups: FollowUp,
) -> Iterator[Result]:
    """The results of all checks, as they come. Those that were kept come first.

    Raises UserError if the workers of a Dask cluster have other code, or if none is left.
    """
    started = now() if resources.started is None else resources.started
    backlog = Backlog(kept, follow_ups)
    yield from backlog.add(checks)
    if not backlog.groups:
        return
    if resources.preloaded is not None and resources.executor is None:
        prepare_processes(resources.preloaded)
    workers = resources.workers or default_processes()
    submitted_max = 2 * workers if resources.executor is None else inf  # so that no worker waits for this process
    running: dict[Future[GroupOutcome], Group] = {}
    processes_each = workers // max(1, sum(map(is_divisible, backlog.groups)))
    reason = ""
    with open_executor(resources.executor, workers) as executor:
        while (running or backlog.groups) and not reason:
            while backlog.groups and len(running) < submitted_max:
                group = backlog.groups.pop(0)
                if processes_each > 1 and is_divisible(group):
                    future = submit_in_parts(executor, group[0], processes_each)
                else:
                    future = executor.submit(task_of(group, stops_at_violation=resources.stops_at_violation))
                running[future] = group
            timeout = None if resources.seconds_max is None else max(0.0, started + resources.seconds_max - now())
            done = wait(running, timeout, FIRST_COMPLETED).done
            results = [result for future in done for result in results_of(running.pop(future), future, kept)]
            yield from backlog.finish(results)
            if not done:
                reason = f"not done within {resources.seconds_max:g} s"
            else:
                outcomes = [result.outcome for result in results]
                reason = reason_to_stop(outcomes, stops_at_violation=resources.stops_at_violation)
    for group in (*running.values(), *backlog.groups):
        yield from without_verdict(group, reason)


def reason_to_stop(outcomes: Sequence[CheckOutcome], *, stops_at_violation: bool) -> str:
    """Why no further check is run after these. It is empty if they are run."""
    if stops_at_violation and any(outcome.is_violation for outcome in outcomes):
        return STOPPED
    return next((str(outcome.problem) for outcome in outcomes if is_about_gone_name(outcome.problem)), "")


def is_divisible(group: Group) -> bool:
    """Whether a group is one long check that several processes can share. Each part repeats some of the work."""
    return len(group) == 1 and group[0].is_long and group[0].division is not None


class Rank(NamedTuple):
    """The order in which groups start, by the first field that differs. False and small numbers come first."""

    is_calm: bool
    """False if it has failed, has used a function that has changed since, or drives an edited file."""
    has_further_pairs: bool
    is_proof: bool
    is_unchanged: bool
    effort: int
    stage: Stage
    seconds_of_area: float
    """Within a stage, searches come first. The area whose searches are the shortest gives the first verdicts."""
    has_no_runs: bool
    """Runs of the reference show most edits of it within seconds."""
    is_short: bool
    """A long check starts before the others of its kind, so that it does not run alone at the end."""
    seconds: float
    """Negative for proofs. They come last, so the longest must start first."""


def groups_of(checks: Sequence[GuaranteeCheck], kept: KeptResults | None) -> list[Group]:
    """The checks that share a process. What has changed comes first, then what is cheap, to show failures early.

    The proofs and all pairs of faults come last. They take most of the time, and an edit seldom fails only them.
    """
    groups: dict[str, Group] = {}
    for check in checks:
        groups.setdefault(check.group, []).append(check)

    def seconds_of(check: GuaranteeCheck) -> float:
        return (kept.seconds(check.name) if kept else 0.0) or expected_seconds(check.name)

    seconds_by_area = defaultdict[str, float](float)
    for group in groups.values():
        for area in searched_areas(group):
            seconds_by_area[area] += sum(map(seconds_of, group))

    def rank(group: Group) -> Rank:
        change = Change.NONE if kept is None else min(map(kept.change_of, group))
        is_proof = any(evidence.kind == "P" for evidence in group[0].evidence)
        seconds = sum(map(seconds_of, group))
        return Rank(
            is_calm=change is not Change.OWN_FUNCTION and not any(check.is_urgent for check in group),
            has_further_pairs=group[0].pairs != "some",
            is_unchanged=change is Change.NONE,
            effort=min(EFFORTS.index(check.effort) for check in group),
            stage=min(check.stage for check in group),
            seconds_of_area=min((seconds_by_area[area] for area in searched_areas(group)), default=inf),
            has_no_runs=not group[0].may_examine,
            is_short=not group[0].is_long,
            is_proof=is_proof,
            seconds=-seconds if is_proof else seconds,
        )

    return sorted(groups.values(), key=rank)


def searched_areas(group: Group) -> set[str]:
    """The areas, such as REP, for which a group explores a spec."""
    return {piece.clause.partition("-")[0] for check in group for piece in check.evidence if piece.kind == "E"}


def task_of(group: Group, *, stops_at_violation: bool = False) -> FamilyTask[GroupOutcome]:
    """The task that runs a group."""
    families = {check.family for check in group}
    family = families.pop() if len(families) == 1 else None
    runs = [check.run for check in group]
    roots = tuple({root: None for check in group for root in check.roots})
    return FamilyTask(family, partial(run_group, runs, roots, stops_at_violation=stops_at_violation))


def results_of(group: Group, future: Future[GroupOutcome], kept: KeptResults | None) -> Iterator[Result]:
    """The results of a group whose process has ended."""
    error = future.exception()
    if isinstance(error, UserError):  # of the executor, so the other checks would fare no better
        raise error
    if error is not None:
        if kept:
            kept.forget(*(check.name for check in group))
        yield from without_verdict(group, f"{type(error).__name__}: {error}")
        return
    outcomes, installed, used = future.result()
    results = [Result(check, *outcome) for check, outcome in zip(group, outcomes, strict=False)]
    if kept and installed == kept.installed:
        kept.keep([(result.check, result.outcome, result.seconds) for result in results], used)
    elif kept:  # a worker of Dask has other libraries
        kept.forget(*(result.check.name for result in results if result.outcome.problem is not None))
    yield from results
    reason = reason_to_stop([result.outcome for result in results[-1:]], stops_at_violation=True)
    yield from without_verdict(group[len(results) :], reason or STOPPED)


def without_verdict(group: Group, reason: str) -> Iterator[Result]:
    """The results of checks that were not finished."""
    return (Result(check, CheckOutcome("unknown", "", reason)) for check in group)


# -------------------------------------------------------------------------------------- in the process of the checks


def run_group(
    runs: Sequence[Callable[[], CheckOutcome]], roots: tuple[str, ...], *, stops_at_violation: bool
) -> GroupOutcome:
    """Run some checks, one after the other."""
    gc.collect()  # what an earlier group has left
    gc.freeze()  # modules and machine code stay, so the collector need not look at them again
    RECORD.has_run_checks = True
    READS.include_children()
    outcomes = []
    for run in runs:
        outcome, seconds = run_one(run)
        outcomes.append((outcome, seconds))
        if reason_to_stop([outcome], stops_at_violation=stops_at_violation):
            break
    with READS.paused():
        return outcomes, installed_versions(), used_code(roots)


def run_one(run: Callable[[], CheckOutcome]) -> tuple[CheckOutcome, float]:
    """Run a check. If that raises an error, the verdict is unknown."""
    started = process_seconds()
    try:
        outcome = run()
    except (Exception, SystemExit) as error:  # noqa: BLE001 - whatever it is, it is no verdict, and the other checks go on
        frame = traceback.extract_tb(error.__traceback__)[-1]
        text = ", ".join((str(error), *getattr(error, "__notes__", ())))
        problem = f"{type(error).__name__}: {text} ({frame.filename}, line {frame.lineno})"
        outcome = CheckOutcome("unknown", "", describe_gone_name(error) or f"internal error: {problem}")
    return outcome, process_seconds() - started
