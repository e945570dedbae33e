"""Plays the scripts that a broker can play, and says for each guarantee what is known."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final, Literal, NamedTuple

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.host.clock import now
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.violation import Violation
from logproof.systems.blackbox.aspects import untried_aspects
from logproof.systems.blackbox.expected import NOT_CHECKED, Entry, Expected, missing_entries
from logproof.systems.blackbox.oracle import PROPERTIES, VISIBLE
from logproof.systems.blackbox.real_client import real_client_obstacle
from logproof.systems.blackbox.runner import Played, Runner, size_of
from logproof.systems.blackbox.scripts import (
    MORE_SEQUENCES,
    SEQUENCES,
    has_race,
    has_real_client,
    is_long,
    lacking,
    random_script,
    written_scripts,
)
from logproof.systems.blackbox.stage import CLEANUPS
from logproof.systems.blackbox.steps import LAGS, REPLICA_CUTS, Script, Step, faults_of, needs_cluster

Status = Literal["holds", "violated", "not supported", "not checked", "differs"]
RANDOM_SCRIPTS: Final = {"quick": 0, "default": 24, "deep": 100}
"""For each sequence of faults, and for none."""
SHRINK_PATIENCES: Final = 2
SHRINK_SETTLE: Final = 0.15
"""While shrinking, a broker gets only this part of the patience for what it does late. The result gets all of it."""
REPEATS: Final = 3
NOT_REPEATED: Final = -1
TIMEOUT_PROPERTIES: Final = "never_stable", "never_loaded", "never_expired", "live_member_expired"
"""The properties whose violations show only after a timeout."""
PLAIN_FORMS: Final = {
    **dict.fromkeys(("lost_in_restart", "lost_in_failover", "lost_in_compaction", "lost_in_retention"), "lost_write"),
    "read_then_lost": "lost_write",
    "offset_lost": "wrong_offset",
}
"""The properties that blame a fault or a cleanup, each with the one that is violated without it."""


class Failure(NamedTuple):
    """A violation with its shortest script, and how many repetitions of that have shown it again."""

    violation: Violation
    script: Script
    story: Sequence[str]
    repeated: int
    """NOT_REPEATED if the script was not played again."""


@dataclass(frozen=True, slots=True)
class Verdict:
    """What is known of a guarantee."""

    guarantee: str
    status: Status
    reason: str
    failures: tuple[Failure, ...] = ()
    is_skipped: bool = False
    """Whether the guarantee was not checked because of the user's options, a missing feature, or another violation."""
    entries: tuple[Entry, ...] = ()
    """An entry for each script that has violated the guarantee, or is stuck."""
    passed: tuple[Script, ...] = ()
    """All written scripts of the run that have passed."""
    undecided: tuple[Script, ...] = ()
    """The guarantee's scripts that have neither passed nor violated it."""


class Report(NamedTuple):
    """The verdicts, and what came of the random scripts."""

    verdicts: list[Verdict]
    random: list[Played]


def obstacle(runner: Runner, script: Script) -> tuple[Status, str] | None:
    """Why a script can't be played."""
    if lacks := lacking(runner.cluster, script):
        return "not supported", f"the broker lacks {lacks}"
    if has_real_client(script) and (reason := real_client_obstacle(runner.cluster, is_started=runner.is_started)):
        return "not checked", reason
    skip_reasons = [
        runner.target.skip_reasons[fault] for fault in faults_of(script) if fault in runner.target.skip_reasons
    ]
    return ("not checked", skip_reasons[0]) if skip_reasons else None


def skip_reason_of(runner: Runner, guarantee: str) -> str:
    """Why the number of nodes hides a guarantee."""
    if not runner.is_started:
        return ""
    if guarantee.startswith("REP") and runner.target.nodes < 3:
        return "it needs --nodes 3"
    if guarantee in ("REP-1", "REP-2") and "isolate" in runner.target.skip_reasons:
        return runner.target.skip_reasons["isolate"]
    return "it needs --nodes 1, since replicas hide it" if guarantee == "LOG-4" and runner.target.nodes > 1 else ""


def verify(  # noqa: PLR0913
    runner: Runner,
    wanted: Collection[str],
    effort: str,
    seed: int,
    report: Callable[[str], None],
    *,
    expected: Expected = (),
) -> Report:
    """Check some guarantees. Random scripts run only if all are wanted. Expected violations aren't shrunk."""
    is_all = set(VISIBLE) <= set(wanted)
    written = [
        (names, script)
        for names, script in written_scripts()
        if not names.isdisjoint(wanted) and (runner.target.nodes > 2 or not needs_cluster(script))
        if effort == "deep" or not is_long(script)
    ]
    scripts = list(dict.fromkeys(script for _, script in written if obstacle(runner, script) is None))
    random = list(random_scripts(runner, effort, seed)) if is_all else []
    report(f"playing {quantity(len(scripts), 'written script')} and {len(random)} random ones")
    results = runner.play([script for script in scripts if not has_real_client(script)] + random)
    random_results = results[len(results) - len(random) :]
    results += runner.play(list(filter(has_real_client, scripts)))
    merge_symptoms(runner, results)
    played = {result.script: result for result in results if result.script in scripts}
    violating = {
        entry_of(result, is_random=result.script not in played): result for result in results if result.violation
    }
    new = [result for entry, result in violating.items() if missing_entries([entry], expected)]
    failures = shrink(runner, new, report, known=list(violating.values()))
    passed = tuple(script for script, result in played.items() if result.has_passed)
    verdicts = []
    for name in VISIBLE:
        verdict = verdict_of(runner, name, [played.get(script, script) for names, script in written if name in names])
        if own_failures := tuple(failure for failure in failures if failure.violation.guarantee == name):
            entries = (*(entry for entry in violating if entry.guarantee == name), *verdict.entries)
            reason = ", ".join(failure.violation.property for failure in own_failures)
            if verdict.entries:
                reason += f"; {verdict.reason}"
            verdict = Verdict(name, "violated", reason, own_failures, entries=entries, undecided=verdict.undecided)
        if own_failures or name in wanted:
            verdicts.append(replace(verdict, passed=passed))
    return Report(verdicts, [result for result in random_results if result.violation or not lack_of(runner, result)])


def merge_symptoms(runner: Runner, results: Sequence[Played]) -> None:
    """Report one bug once: if a script also fails without its faults and cleanups, these are not to blame."""
    violations = [(result, result.violation) for result in results if result.violation]
    violated = {violation.property for _, violation in violations}
    suspects = [
        (result, violation) for result, violation in violations if PLAIN_FORMS.get(violation.property) in violated
    ]
    controls = runner.play([without_faults(result.cut_short) for result, _ in suspects])
    for (result, violation), control in zip(suspects, controls, strict=True):
        if control.violation and control.violation.property == PLAIN_FORMS[violation.property]:
            plain = PROPERTIES[control.violation.property].violated(violation.found, violation.place)
            result.violation = replace(plain, event=violation.event, step=violation.step)


def without_faults(script: Script) -> Script:
    """A script without faults, elections and cleanups, which ends with a read."""
    kept = (step for step in script if step.client and step.action not in (*CLEANUPS, "elect"))
    return (*(step._replace(fault="") for step in kept), Step("reader", "read"))


def entry_of(played: Played, *, is_random: bool) -> Entry:
    """A violation as the line of a file that would accept it."""
    assert played.violation is not None
    steps = played.cut_short
    return Entry(played.violation.guarantee, played.violation.property, steps, is_random or has_race(steps))


def random_scripts(runner: Runner, effort: str, seed: int) -> Iterator[Script]:
    """The random scripts of a run. A seed gives the same scripts, if the brokers offer the same APIs."""
    choices = choices_from_seed(seed)
    sequences = (*SEQUENCES, *MORE_SEQUENCES) if effort == "deep" else SEQUENCES
    for faults in ((), *sequences):
        for _ in range(RANDOM_SCRIPTS[effort]):
            script = random_script(choices, runner.cluster, faults)
            if obstacle(runner, script) is None:
                yield script


def shrink(
    runner: Runner, results: Sequence[Played], report: Callable[[str], None], known: Sequence[Played] = ()
) -> list[Failure]:
    """One failure for each violated property. A shrunk script counts only if it fails again with the full patience.

    The `known` ones are not shrunk, and count only for the properties that no other script violates.
    """
    new = shortest_of(results)
    shortest = shortest_of(known) | new
    patience = runner.cluster.patience
    failures = []
    quick = {name: played for name, played in new.items() if not is_slow(played)}
    if quick:
        report(f"shrinking the scripts of {', '.join(quick)}")
    shrunk = runner.shrink(list(quick.values()), SHRINK_SETTLE * patience, now() + SHRINK_PATIENCES * patience)
    reruns = runner.play([result.cut_short for result in shrunk for _ in range(REPEATS)])
    reruns_by_name = {name: reruns[REPEATS * index : REPEATS * (index + 1)] for index, name in enumerate(quick)}
    for name, played in shortest.items():
        repeats = reruns_by_name.get(name, [])
        same = [result for result in repeats if result.violation and result.violation.property == name]
        best = min(same, key=size_of, default=played)
        assert best.violation is not None
        failures.append(Failure(best.violation, best.cut_short, best.story, len(same) if repeats else NOT_REPEATED))
    return failures


def shortest_of(results: Iterable[Played]) -> dict[str, Played]:
    """For each violated property, the script that shows it best."""
    shortest: dict[str, Played] = {}
    for played in sorted(results, key=lambda played: (is_slow(played), size_of(played))):
        if played.violation is not None:
            shortest.setdefault(played.violation.property, played)
    return shortest


def is_slow(played: Played) -> bool:
    """Whether a script has waited for a timer of the broker. Those are written, and short already."""
    is_waiting = played.violation is not None and played.violation.property in TIMEOUT_PROPERTIES
    return (
        is_waiting
        or has_real_client(played.script)
        or any(step.action.startswith(("abandon", "compact", "expire")) for step in played.cut_short)
    )


def fault_kinds(scripts: Iterable[Script]) -> list[str]:
    """The faults of some scripts, and elections, each once."""
    steps = (step for script in scripts for step in script if step.fault or step.action == "elect")
    faults = (step.fault or step.action for step in steps)
    kind_of_cut = dict.fromkeys(REPLICA_CUTS, "isolate") | dict.fromkeys(LAGS, "lag")
    kinds = (kind_of_cut.get(fault, fault) for fault in faults)
    return [kind for kind in dict.fromkeys(kinds) if kind != "heal"]


def lack_of(runner: Runner, played: Played) -> str:
    """The feature without which a script could not run. An API that has succeeded elsewhere is no such thing."""
    never_served = (text for api, text in played.refused.items() if api not in runner.cluster.served)
    return played.lacks or next(never_served, "")


def verdict_of(runner: Runner, name: str, scripts: Sequence[Played | Script]) -> Verdict:
    """The verdict on a guarantee that is not violated, from its written scripts. Some may not have been played.

    A script that needs a missing feature, or ends at a violation of another guarantee, costs only itself. One that is
    stuck for any other reason may have met a bug of this guarantee, so there is no verdict.
    """
    if skip_reason := skip_reason_of(runner, name):
        return Verdict(name, NOT_CHECKED, skip_reason, is_skipped=True)
    played = [script for script in scripts if isinstance(script, Played)]
    unplayed = [script for script in scripts if not isinstance(script, Played)]
    passed = [result for result in played if result.has_passed]
    unfinished = [result for result in played if not (result.has_passed or result.violation)]
    violating_others = [result for result in played if result.violation and result.violation.guarantee != name]
    undecided = tuple(result.script for result in (*unfinished, *violating_others))
    # Without a script that has passed, only the broker's own word tells a missing feature from a broken one.
    stuck = [result for result in unfinished if not (lack_of(runner, result) if passed else result.lacks)]
    if stuck:
        reason = f"{len(passed)} of {quantity(len(played), 'script')} passed; {stuck[0].stuck or stuck[0].skipped}"
        entries = tuple(Entry(name, NOT_CHECKED, result.script, has_race(result.script)) for result in stuck)
        return Verdict(name, NOT_CHECKED, reason, entries=entries, undecided=undecided)
    obstacles = [hindrance for script in unplayed if (hindrance := obstacle(runner, script))]
    obstacles += (("not supported", lack_of(runner, result)) for result in unfinished)
    violated = ", ".join(sorted({result.violation.guarantee for result in violating_others if result.violation}))
    ended = f"{quantity(len(violating_others), 'script')} ended at the violation of {violated}"
    if not passed:
        status, reason = min(obstacles) if obstacles and not violating_others else (NOT_CHECKED, ended)
        return Verdict(name, status, reason, is_skipped=True, undecided=undecided)
    notes = scope_of(name, passed, [*unplayed, *undecided])
    if lacks := [text.removeprefix("the broker lacks ") for kind, text in obstacles if kind == "not supported"]:
        notes.append(f"not supported: {', '.join(dict.fromkeys(lacks))}")
    if violating_others:
        notes.append(ended)
    return Verdict(name, "holds", "; ".join(notes), undecided=undecided)


def scope_of(name: str, passed: Sequence[Played], others: Sequence[Script]) -> list[str]:
    """What the passed scripts of a guarantee have tried, and what they have not."""
    scripts = [result.script for result in passed]
    faults = fault_kinds(scripts)
    tried = quantity(len(passed), "script") + (f" with {', '.join(faults)}" if faults else "")
    untried = [fault for fault in fault_kinds(others) if fault not in faults]
    untried += sorted({text for result in passed for text in result.untried})
    untried += untried_aspects(name, scripts)
    notes = [tried]
    if retries := sum(result.is_retry for result in passed):
        notes.append(f"{quantity(retries, 'script')} played again after a failed election")
    if untried:
        notes.append(f"not tried: {', '.join(untried)}")
    return notes
