"""Random runs of the reference implementation as evidence. What they support follows from what they have counted."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count, filterfalse, islice
from typing import Final

from logproof.checkers.environment.scale import is_crowded_seed
from logproof.checkers.reference.bugs import SavedBugRun, all_bugs, further_runs
from logproof.checkers.reference.cluster.fuzzers import fault_table
from logproof.checkers.reference.cluster.fuzzers.aimed_faults import seed_aimed_at
from logproof.checkers.reference.fuzzers import CLUSTER_GUARANTEES, FUZZERS, guarantees_resting_on, is_of_cluster
from logproof.checkers.reference.goal_areas import guarantees_at_stake
from logproof.checkers.reference.spec_controls import controls_of, find_refusal
from logproof.checkers.results.conventions import collect_changed_conventions
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import Property
from logproof.checkers.search.seeds import Totals, run_seed, run_seeds, run_seeds_to_harm
from logproof.checkers.search.table import CONTROL_SEEDS, Entry
from logproof.checkers.simulator.result import Result
from logproof.checkers.verify.check import (
    EFFORTS,
    CheckOutcome,
    Examination,
    Excused,
    Goals,
    GuaranteeCheck,
    Stage,
    simulated,
)
from logproof.checkers.verify.seeded_tests import outcome_of_failure
from logproof.specs.catalogue.action_clauses import guarantees_of
from logproof.specs.followed import FOLLOWED_SPECS

FAMILY: Final = "clusters"
"""Runs of whole clusters share processes. A component has its own, so its results depend on no other functions."""
FIRST_SEEDS: Final = 20
"""So many seeds of each component run before the rest of any."""
SEEDS_OF_A_CHECK: Final = 20
"""The seeds per check of a cluster fuzzer. A component fuzzer or a deep check gets ten times as many."""
CHANGED_CONVENTION: Final = "changed_convention"
CROWDED_SUFFIX: Final = "-crowded"
FEW_RUNS: Final = 2
"""A check of so few runs is skipped if they are idle or stall. Any change of the model can do that to a seed."""
EXTRA_SEEDS_MAX: Final = 400
"""How many more runs the fuzzers may take for the goals that a budget has not reached."""
FIRST_EXTRA_SEED: Final = 10_000
FIRST_SEED_AFTER_A_CHANGE: Final = 20_000
PARTS_OF_DEEP_SEEDS: Final = 4
"""`verify --deep` takes a quarter of the further seeds in the table. With `--seed 1` it takes the second, and so on."""
REFRESH_COMMAND: Final = "python tools/refresh_known_runs.py"


def checks() -> Iterator[GuaranteeCheck]:
    """The seeds of each fuzzer by budget with its control, the saved run of each bug, and the control of each spec."""
    for fuzzer in FUZZERS.values():
        yield from checks_of(fuzzer)
    for bug in (*all_bugs(), *further_runs()):
        evidence = simulated(bug.guarantee, bug.breaks)
        yield GuaranteeCheck(
            name=f"bug-{bug.path.stem}",
            group="bugs",
            command=f"logproof replay {bug.path.stem}",
            evidence=(evidence,),
            run=partial(catch_bug, bug),
            effort="gate",
            is_control=True,
        )
    controls = {
        f"control-of-{spec}-{bugs[0]}" if number else f"control-of-{spec}": (spec, bugs)
        for spec in FOLLOWED_SPECS
        for number, bugs in enumerate(controls_of(spec))
        if bugs
    }
    for name, (spec, bugs) in controls.items():
        yield GuaranteeCheck(
            name=name,
            group="controls of specs",
            command=f"logproof replay {bugs[0]}",
            evidence=(),
            run=partial(catch_wrong_step, spec, bugs),
            may_examine=guarantees_of(FOLLOWED_SPECS[spec]),
            family=FAMILY,
            is_control=True,
        )


def checks_of(fuzzer: Entry) -> Iterator[GuaranteeCheck]:
    """Split the seeds that each budget adds to the smaller ones into checks. The first has the control beside it."""
    ends = fuzzer.seeds._replace(deep=fuzzer.seeds.default + deep_seed_count(fuzzer))
    for effort, start, end in zip(EFFORTS, (0, *ends), ends, strict=False):
        if effort == "quick" and end and not is_of_cluster(fuzzer):
            yield from quick_checks_of_component(fuzzer)
            continue
        seeds_per_check = SEEDS_OF_A_CHECK if is_of_cluster(fuzzer) and effort != "deep" else 10 * SEEDS_OF_A_CHECK
        for first in range(start, end, seeds_per_check):
            check = check_of_seeds(fuzzer.name, range(first, min(first + seeds_per_check, end)))
            group = check.name if effort == "deep" else f"{check.group}-{effort}"
            yield replace(check, group=group, effort=effort)
            if first == 0:
                yield replace(check_of_control(fuzzer), group=group, effort=effort)


def deep_seed_count(fuzzer: Entry) -> int:
    """How many seeds `verify --deep` adds to those of `verify`."""
    return (fuzzer.seeds.deep - fuzzer.seeds.default) // PARTS_OF_DEEP_SEEDS


def at_later_seeds(check: GuaranteeCheck, part: int) -> GuaranteeCheck:
    """A check as `verify --deep --seed PART` has it. Only deep random runs differ. Their names stay, for the costs."""
    name, seeds = seeds_of(check) or (None, ())
    if name is None or check.effort != "deep":
        return check
    distance = part * deep_seed_count(FUZZERS[name])
    later = check_of_seeds(name, range(seeds[0] + distance, seeds[-1] + distance + 1))
    return replace(check, command=later.command, run=later.run)


def quick_checks_of_component(fuzzer: Entry) -> Iterator[GuaranteeCheck]:
    """The first seeds, the control, the other ordinary seeds, and one crowded seed. The next budget has the rest."""
    seeds = range(fuzzer.seeds.quick)
    crowded = [seed for seed in seeds if is_crowded_seed(seed) and fuzzer.has_crowded_seeds]
    first = [seed for seed in seeds[:FIRST_SEEDS] if seed not in crowded]
    further = [seed for seed in seeds[FIRST_SEEDS:] if seed not in crowded]
    for check in (check_of_seeds(fuzzer.name, tuple(first)), check_of_control(fuzzer)):
        yield replace(check, group=f"{check.group}-first", stage=Stage.FIRST_SEEDS)
    yield from (check_of_seeds(fuzzer.name, tuple(part)) for part in (further, crowded[:1]) if part)
    if crowded[1:]:
        check = check_of_seeds(fuzzer.name, tuple(crowded[1:]))
        yield replace(check, name=f"{check.group}{CROWDED_SUFFIX}", group=f"{check.group}-gate", effort="gate")


def check_of_control(fuzzer: Entry) -> GuaranteeCheck:
    return replace(
        check_of_seeds(fuzzer.name, CONTROL_SEEDS),
        name=f"fuzz-{fuzzer.name}-control",
        command=f"logproof simulate fuzzer {fuzzer.name} --seeds {len(CONTROL_SEEDS)} --bug {fuzzer.control}",
        run=partial(find_control, fuzzer.name),
        is_control=True,
    )


def check_of_extra_seeds(name: str, seed_count: int) -> GuaranteeCheck:
    """More ordinary seeds for a fuzzer whose runs execute a function that has just changed."""
    seeds = filterfalse(is_crowded_seed, count(FIRST_SEED_AFTER_A_CHANGE))
    return check_of_seeds(name, tuple(islice(seeds, seed_count)))


def seeds_of(check: GuaranteeCheck) -> tuple[str, Sequence[int]] | None:
    """The fuzzer and the seeds of a check, if it is one of random runs without a bug."""
    if isinstance(check.run, partial) and check.run.func is fuzz:
        name, seeds = check.run.args
        return name, seeds
    return None


def check_of_seeds(name: str, seeds: Sequence[int]) -> GuaranteeCheck:
    """The seeds ascend. The command also has those that are missing between them."""
    return GuaranteeCheck(
        name=f"fuzz-{name}-{seeds[0]}",
        group=f"fuzz-{name}",
        command=f"logproof simulate fuzzer {name} --seed {seeds[0]} --seeds {seeds[-1] - seeds[0] + 1}",
        evidence=(),
        run=partial(fuzz, name, seeds),
        may_examine=guarantees_resting_on(name),
        family=FAMILY if is_of_cluster(FUZZERS[name]) else f"fuzz-{name}",
    )


def fuzz(name: str, seeds: Sequence[int], bug: str | None = None) -> CheckOutcome:
    with collect_changed_conventions() as changes:
        outcome = outcome_of(name, run_seeds_to_harm(FUZZERS[name].with_bug(bug), seeds))
    if changes:
        outcome = replace(outcome, figures={**outcome.figures, CHANGED_CONVENTION: changes[0]})
    if undeclared := sorted({examination.guarantee for examination in outcome.examined} - FUZZERS[name].guarantees):
        problem = f"the fuzzer {name} examines {', '.join(undeclared)}; add that to its entry in the table of fuzzers"
        return CheckOutcome("unknown", "", problem)
    return outcome


def find_control(name: str) -> CheckOutcome:
    """Run a fuzzer with its control, exactly as it runs without one. If it finds nothing, its runs give no verdict.

    A seed that also fails without the control has found a fault of the reference, and nothing of the control. The
    first seeds of a cluster are not repeated for that, since the check beside this one fails if one of them does.
    """
    bug = FUZZERS[name].control
    outcome = fuzz(name, CONTROL_SEEDS, bug)
    if outcome.failing_seed is not None:
        seed = outcome.failing_seed.seed
        is_run_beside = is_of_cluster(FUZZERS[name]) and seed < min(FUZZERS[name].seeds.quick, SEEDS_OF_A_CHECK)
        _, failure_without_bug = (None, None) if is_run_beside else run_seed(FUZZERS[name].with_bug(), seed)
        if failure_without_bug is not None:
            return outcome_of_failure(name, failure_without_bug)
        return CheckOutcome("violated", f"caught: {outcome.problem}", caught=bug, violated=outcome.violated)
    problem = f"the fuzzer {name} does not find its control {bug} in {len(CONTROL_SEEDS)} seeds, so it may be broken"
    return CheckOutcome("unknown", "", problem, caught=bug)


def outcome_of(name: str, totals: Totals) -> CheckOutcome:
    """The outcome of a fuzzer's runs. Those that had nothing to examine are skipped, and support nothing."""
    if totals.failure is not None:
        return outcome_of_failure(name, totals.failure)
    goals = Goals(name, tuple(sorted(totals.reached)), tuple(sorted(totals.goals - totals.reached)))
    runs = totals.examined_runs
    if totals.verdict != "holds":
        if totals.runs <= FEW_RUNS and not has_own_gaps(totals):
            return CheckOutcome("unknown", "skipped: too little to examine", figures={"is_skipped": True}, goals=goals)
        return CheckOutcome("unknown", "", "; ".join(map(str, totals.scope.gaps)))
    summary = f"holds in {quantity(runs, 'run')}"
    figures = {
        "runs": runs,
        "skipped_runs": totals.skipped_runs,
        "largest_sizes": dict(totals.sizes),
        "counts": dict(totals.counts),
    }
    assuming_runs = sorted(totals.assuming_runs.items())
    excused = tuple(Excused(key, totals.excused_runs[key], run_count) for key, run_count in assuming_runs)
    return CheckOutcome(
        "holds",
        summary,
        figures=figures,
        examined=list_examinations(totals.examined),
        excused=excused,
        goals=goals,
        spec_runs=tuple(totals.spec_runs.elements()),
    )


def has_own_gaps(totals: Totals) -> bool:
    """Whether a run has left something out for another reason than that it was idle or has stalled."""
    has_gaps_in_result = isinstance(totals.account, Result) and bool(totals.account.gaps)
    return has_gaps_in_result or any(not omission.rule for omission in totals.not_examined)


def list_examinations(examined: Mapping[Property, int]) -> tuple[Examination, ...]:
    counts = Counter[tuple[str, str, str]]()
    for rule, cases in examined.items():
        counts[rule.clause, rule.name, rule.spec] += cases
    return tuple(Examination(clause, name, cases, spec) for (clause, name, spec), cases in sorted(counts.items()))


def check_without_bug(bug: SavedBugRun) -> GuaranteeCheck:
    """The saved run of a bug needs the guard that the bug switches off, which random runs may seldom do."""
    return GuaranteeCheck(
        name=f"without-bug-{bug.path.stem}",
        group="without bugs",
        command=f"logproof replay {bug.path.stem}",
        evidence=(),
        run=partial(replay_without_bug, bug),
        may_examine=frozenset({bug.guarantee}),
        family=FAMILY,
        is_urgent=True,
    )


def replay_without_bug(bug: SavedBugRun) -> CheckOutcome:
    violation = bug.replay_without_bug()
    if violation is None:
        return CheckOutcome("holds", f"the saved run of {bug.name} is right without that bug")
    problem = (
        f"the code has the bug {bug.name}, whose saved run fails although the bug is not injected: {violation}. "
        f"`replay` always injects it; `logproof verify {bug.guarantee}` shows whether it is mended"
    )
    return CheckOutcome("violated", "", problem, breaks=bug.guarantee, violated=(violation.clause, violation.property))


def catch_bug(bug: SavedBugRun) -> CheckOutcome:
    """Replay the saved run of a bug, also without the bug. If it no longer shows the bug, search for another run."""
    with suppress(UserError):
        if (without_bug := replay_without_bug(bug)).problem is not None:
            return without_bug
        if (violation := bug.replay()) is not None:
            return CheckOutcome(
                "violated", f"caught: {violation}", caught=bug.name, violated=(violation.clause, violation.property)
            )
    rediscovery = bug.find_again()
    if rediscovery is None:
        problem = f"it must violate {bug.guarantee} ({bug.breaks}), but neither its saved run nor a new search does"
        return CheckOutcome("unknown", "", problem, caught=bug.name)
    violation = rediscovery.violation
    return CheckOutcome(
        "violated",
        f"caught by {rediscovery.origin}: {violation}",
        caught=bug.name,
        violated=(violation.clause, violation.property),
        advice=f"The saved runs of some injected bugs no longer fit, so these were found anew. Run: {REFRESH_COMMAND}",
    )


def catch_wrong_step(spec: str, bugs: Sequence[str]) -> CheckOutcome:
    """Let a spec follow the saved run of a bug. If it refuses no step, the runs that it follows give no verdict."""
    refusal = find_refusal(spec, bugs)
    if refusal is None:
        problem = f"the spec {spec} refuses no step in the runs of {', '.join(bugs)}, so its check may be broken"
        return CheckOutcome("unknown", "", problem, caught=bugs[0])
    bug, violation = refusal
    violated = violation.clause, violation.property
    return CheckOutcome("violated", f"caught: {violation}", caught=bug, violated=violated)


# ---------------------------------------------------------------------------------------------------------------- goals


def check_of_goals(goals: Sequence[Goals], ids: Collection[str] = CLUSTER_GUARANTEES) -> GuaranteeCheck:
    """The check that follows all runs of a budget, from what each of their checks has reached and missed.

    It leaves out the goals on which none of the guarantees `ids` rests.
    """
    reached = {goal for check_goals in goals for goal in check_goals.reached}
    all_missed = {goal for check_goals in goals for goal in check_goals.missed} - reached
    needed = {goal for goal in all_missed if not guarantees_at_stake([goal]).isdisjoint(ids)}
    missed: dict[str, set[str]] = {}
    for check_goals in goals:
        missed.setdefault(check_goals.fuzzer, set()).update(needed.intersection(check_goals.missed))
    missed_by_fuzzer = {name: sorted(fuzzer_goals) for name, fuzzer_goals in sorted(missed.items()) if fuzzer_goals}
    run = partial(reach_goals, missed_by_fuzzer, len(reached))
    return GuaranteeCheck(
        name="fuzz-goals",
        group="fuzz-goals",
        command="logproof verify",
        evidence=(),
        run=run,
        effort="gate",
        may_examine=CLUSTER_GUARANTEES,
        family=FAMILY,
    )


def reach_goals(missed_by_fuzzer: Mapping[str, Iterable[str]], reached_count: int) -> CheckOutcome:
    """Run more seeds of the fuzzers that have missed goals. So a harmless edit that moves all runs fails nothing."""
    missed = {goal for goals in missed_by_fuzzer.values() for goal in goals}
    figures = {"goals": reached_count + len(missed), "runs": 0}
    for name, seed in islice(runs_for(missed_by_fuzzer, missed), EXTRA_SEEDS_MAX):
        totals = run_seeds(FUZZERS[name].with_bug(), [seed])
        if totals.failure is not None:
            return outcome_of(name, totals)
        figures["runs"] += 1
        missed -= totals.reached
    if missed:
        problem = f"no run has reached these goals: {'; '.join(sorted(missed))}"
        return CheckOutcome("unknown", "", problem, undecided=tuple(sorted(guarantees_at_stake(missed))))
    summary = f"all {figures['goals']} goals are reached, with {quantity(figures['runs'], 'more run')}"
    return CheckOutcome("holds", summary, figures=figures)


def runs_for(missed_by_fuzzer: Mapping[str, Iterable[str]], missed: set[str]) -> Iterator[tuple[str, int]]:
    """Fuzzers and seeds, until the caller has emptied `missed`. A pair of the fault table gets runs of its own."""
    for attempt in range(EXTRA_SEEDS_MAX):
        for goal in sorted(missed.intersection(fault_table.GOALS)):
            yield "one-aimed-fault", seed_aimed_at(goal, attempt)
        for name, goals in missed_by_fuzzer.items():
            if missed.intersection(goals).difference(fault_table.GOALS):
                yield name, FIRST_EXTRA_SEED + attempt
