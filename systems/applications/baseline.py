"""Runs an application without faults, to learn its pace, its requests and, if need be, its outputs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise, takewhile
from typing import Final

from logproof.systems.applications.faults import COMMITS, Point
from logproof.systems.applications.ledger import Due, Violation
from logproof.systems.applications.trial import IDLE_SECONDS, Habits, Trial, TrialResult

ROUNDS_MAX: Final = 16
LATER_ROUNDS_SECONDS, LATER_ROUNDS_STARTUPS = 6.0, 5.0
"""Outputs that have to be learned are learned for the longer of these. No trial has more rounds than were learned."""
COMMIT_PATIENCES: Final = 3.0
"""With the patience itself, the first commit has 69 s by default. Kafka Connect commits every 60 s."""
LAST_COMMIT_SECONDS: Final = 6.0
"""So long after a commit that leaves something out, another one may come. Clients commit by themselves every 5 s."""
LEARNING_PATIENCES: Final = 10.0


@dataclass(slots=True)
class Baseline:
    """What a run without faults has shown."""

    outcome: TrialResult
    habits: Habits
    doubt: str = ""
    """Why no search can tell anything."""
    requests: Sequence[Point] = ()
    work_seconds: float = 0.0
    """From a fetch to its first output."""
    refusals: Sequence[str] = field(default_factory=tuple)

    @property
    def has_committed(self) -> bool:
        """Whether a commit of offsets was seen."""
        return any(point.api in ("OffsetCommit", "TxnOffsetCommit") for point in self.requests)


def first_habits(patience: float) -> Habits:
    """What is assumed of an application that has not run yet."""
    return Habits(idle=patience, commit=COMMIT_PATIENCES * patience)


async def run_baseline(trial: Trial, rounds: int | None = None) -> Baseline:
    """Run so many rounds, or as many as take little time."""
    task, traffic = trial.task, trial.traffic
    is_reading, startup = await trial.start(), trial.clock()
    if is_reading and not (doubt := doubt_before_input(trial)):
        await trial.begin(())
        await wait_for_outputs(trial)
    if not is_reading or not doubt:
        doubt = doubt_after_input(trial)
    if doubt:
        return Baseline(trial.outcome(None), trial.habits, doubt, refusals=tuple(traffic.refusals))
    commit = await wait_for_commit(trial) if not trial.ledger.missing else 0.0
    times = sorted(
        [trial.fed_at, *trial.output_times, *(at for at, it in traffic.requests if it.api in ("Fetch", "Produce"))]
    )
    idle = IDLE_SECONDS + 2 * max((later - earlier for earlier, later in pairwise(times)), default=0.0)
    if not trial.ledger.missing:
        trial.habits = Habits(idle, commit, startup)
    violation, work = await trial.finish(), work_seconds(trial)
    if task.promises != ("order",) and (doubt := doubt_about_fan_out(trial)):
        return Baseline(trial.outcome(None), trial.habits, doubt, refusals=tuple(traffic.refusals))
    baseline = Baseline(trial.outcome(violation), trial.habits, "", [it for _, it in traffic.requests], work)
    if violation is None:
        trial.habits = Habits(idle, commit, startup, written=frozenset(traffic.written))
        await run_later_rounds(trial, baseline, rounds)
    baseline.refusals = tuple(traffic.refusals)
    if task.expect != "input" and violation is None:
        baseline.outcome = replace(baseline.outcome, messages=len(baseline.habits.due[0]))
    return baseline


async def wait_for_outputs(trial: Trial) -> None:
    """Wait for the outputs of the first round. If they are not known, they end when all is committed and quiet."""
    ledger = trial.ledger
    if trial.task.expect == "input":
        await trial.wait(lambda: not ledger.missing or ledger.violation() is not None)
        return

    def is_done() -> bool:
        committed_at = max((at for at, it in trial.traffic.requests if it.api in COMMITS), default=trial.fed_at)
        quiet = 2 * IDLE_SECONDS + 1.2 * (committed_at - trial.fed_at) * trial.traffic.has_stages
        has_ended = trial.is_committed and bool(ledger.outputs) and trial.is_quiet(min(quiet, 2 * trial.habits.commit))
        return has_ended or trial.has_waited(trial.fed_at, 0, LEARNING_PATIENCES * trial.application.patience)

    await trial.wait(is_done)


async def wait_for_commit(trial: Trial) -> float:
    """Wait until all is committed, or no more will be. Returns how long the last commit took."""

    def commits() -> list[float]:
        return [at - trial.fed_at for at, point in trial.traffic.requests if point.api in COMMITS]

    def has_ended() -> bool:
        return bool(times := commits()) and trial.is_quiet(max(LAST_COMMIT_SECONDS, 1.2 * times[0]))

    await trial.wait(lambda: trial.is_committed or not trial.traffic.has_offsets or has_ended())
    return max((later - earlier for earlier, later in pairwise([0.0, *commits()])), default=0.0)


def work_seconds(trial: Trial) -> float:
    """From the first fetch of a round to its first output."""
    fetches = [at for at, point in trial.traffic.requests if point.api == "Fetch"]
    outputs = [*(at for at, point in trial.traffic.requests if point.api == "Produce"), *trial.output_times]
    return max(min(outputs) - fetches[0], 0.0) if fetches and outputs else 0.0


async def run_later_rounds(trial: Trial, baseline: Baseline, rounds: int | None) -> None:
    """See how many rounds a trial can have. One that drops what it has seen before can have only one."""
    task, ledger, began, commits_all = trial.task, trial.ledger, trial.clock(), trial.is_committed
    due, seconds = [ledger.as_due()], max(LATER_ROUNDS_SECONDS, LATER_ROUNDS_STARTUPS * trial.habits.startup)
    trial.habits = replace(trial.habits, awaits_commits=not task.is_numbered)
    while len(due) < (rounds or ROUNDS_MAX) and (commits_all or not trial.habits.awaits_commits):
        if rounds is None and len(due) > 1 and task.expect == "input":
            baseline.habits = replace(trial.habits, rounds=ROUNDS_MAX)  # further rounds would teach nothing
            return
        if rounds is None and len(due) > 1 and trial.clock() - began > seconds:
            break
        await trial.begin(())
        if task.expect != "input":
            await trial.wait(lambda: trial.is_idle)
        else:
            await trial.wait(lambda: not ledger.missing or (trial.is_idle and not task.is_numbered))
        if ledger.missing or ledger.violation():
            violation: Violation | None = await trial.finish() if task.is_numbered else None
            baseline.outcome = trial.outcome(violation) if violation else baseline.outcome
            break
        names, earlier = {it.name for it in ledger.as_due()}, {it.name for one in due for it in one}
        if task.expect == "baseline" and not names.isdisjoint(earlier):
            trial.habits = replace(trial.habits, awaits_commits=True)
        if not names or (trial.habits.awaits_commits and not commits_all):
            break
        due.append(ledger.as_due())
        baseline.work_seconds = min(baseline.work_seconds, work_seconds(trial))
    baseline.habits = replace(trial.habits, rounds=len(due), due=due if task.expect != "input" else ())


def doubt_before_input(trial: Trial) -> str:
    """Why the outputs can't be told from what was there before."""
    names = {it.name for it in trial.due_in(0)}
    old = [name for name, it in trial.ledger.outputs if not it.topic and name in names]
    right = "keep them in LOGPROOF_DIRECTORY, or remove them when that is new and use --jobs 1"
    return f"--effects prints {old[0][:60]} before there is any input; {right}" if old else ""


def doubt_after_input(trial: Trial) -> str:  # noqa: PLR0911 - one for each reason
    """Why the first round shows that no search can tell anything."""
    task, traffic, ledger = trial.task, trial.traffic, trial.ledger
    if not traffic.has_connected:
        right = "it must read KAFKA_BOOTSTRAP_SERVERS, or get {bootstrap} as an argument, or be served with --port"
        return f"the application never connected{', and ends at each start' * trial.fails_to_start}; {right}"
    if not any(point.api == "Fetch" for _, point in traffic.requests):
        others = f"; it reads {', '.join(sorted(found))}" if (found := traffic.fetched - {*task.inputs}) else ""
        return f"the application fetched no record of {', '.join(task.inputs)}{others}"
    if trial.effects_error:
        return f"the command of --effects fails: {trial.effects_error}"
    if not ledger.outputs:
        others = f"; it writes to {', '.join(sorted(traffic.written))}" if traffic.written - {*task.outputs} else ""
        hint = others or "; if it needs other payloads, give them with --records" * task.is_numbered
        return f"the application wrote nothing to {', '.join(task.outputs) or 'its effects'}{hint}"
    if ledger.due and len(ledger.missing) == len(ledger.due):
        right = "name a field that both have with --id, or use --expect baseline, or last-per-key for counts and sums"
        return f"no output matches an input: the first is {ledger.outputs[0][0][:60]}; {right}"
    first = trial.instances[0]
    if first.is_ready and (unread := sorted(trial.topics.ends.keys() - first.resumed.keys())):
        topic, index = unread[0]
        return f"the application never fetched {topic}-{index}; if it reads one partition, use --topic {topic}:1"
    return ""


def doubt_about_fan_out(trial: Trial) -> str:
    """Why outputs can't be compared with the input: of several for one message, each would hide the loss of another."""
    different = Counter(name for name, *_ in {(name, it.topic, repr(it.value)) for name, it in trial.ledger.outputs})
    name = next((it.name for it in trial.ledger.due if different[it.name] > 1), None)
    return "" if name is None else f"without faults, {name[:60]} has several outputs; use --expect baseline"


def agreed(one: Baseline, other: Baseline) -> Baseline:
    """The first of two baselines, with those rounds in which they have the same outputs."""

    def difference(pair: tuple[Sequence[Due], Sequence[Due]]) -> list[str]:
        first, second = (Counter(it.name for it in due) for due in pair)
        return sorted((first - second) + (second - first))

    pairs = list(zip(one.habits.due, other.habits.due, strict=False))
    if one.doubt or other.doubt or not pairs:
        return one if one.doubt or not other.doubt else other
    if names := difference(pairs[0]):
        right = "name a field that stays the same with --id, or use --expect last-per-key for counts and sums"
        return replace(one, doubt=f"two runs without faults have different outputs, such as {names[0][:80]}; {right}")
    due = [due for due, _ in takewhile(lambda pair: not difference(pair), pairs)]
    return replace(one, habits=replace(one.habits, rounds=len(due), due=due))


async def skips_old_records(trial: Trial) -> bool:
    """Whether an application whose group is new begins at the end of its input."""
    trial.injector.has_run_before = False
    await trial.topics.feed(trial.task.messages)
    await trial.wait(lambda: trial.instances[0].is_ready or trial.instances[0].exits > 0)
    return any(trial.instances[0].resumed.values())
