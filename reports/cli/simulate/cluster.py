"""`logproof simulate cluster`: random runs of the reference cluster with producers and consumers, under faults.

A compiled spec judges each step of the cluster, and the history checkers judge what the clients saw. With a bug of the
replication, the runs have no real clients, so that fewer events show the bug.
"""

from __future__ import annotations

import gc
import json
import sys
from argparse import Namespace
from collections.abc import Iterator, Sequence
from functools import cache, partial

from logproof.checkers.clock import now
from logproof.checkers.files.atomic_write import refuse_unwritable
from logproof.checkers.quantity import quantity
from logproof.checkers.simulation import judged_run
from logproof.checkers.simulation.clients.bugs import NO_CLIENT_BUGS, client_bug
from logproof.checkers.simulation.clients.runs import shrink_complaint, simulate_clients
from logproof.checkers.simulation.cluster.coverage import total_coverage
from logproof.checkers.simulation.cluster.runs import Result, check_clients, simulate, trace_of
from logproof.checkers.simulation.cluster.shrinking import shrink
from logproof.checkers.simulation.cluster.stuck_runs import find_problem, shrink_stuck
from logproof.checkers.simulation.groups.scenarios import QUESTIONS
from logproof.checkers.simulation.schedules.saved_run import Origin, SavedRun, anomalies_of, save
from logproof.checkers.simulation.world.recipes import RECIPES
from logproof.checkers.verdict import UserError
from logproof.model.cluster.settings import Settings
from logproof.model.cluster.switches import Switches
from logproof.model.quorum import switches as quorum_switches
from logproof.reports.cli.interruption import on_interrupt
from logproof.reports.cli.simulate.arguments import (
    ALL,
    CONTROLLER_MUTANTS,
    MUTANTS,
    REPLICATION_MUTANTS,
    refuse_below_one,
    refuse_unknown,
)
from logproof.reports.cli.simulate.buckets import Bucket, bucket_of, fill_buckets
from logproof.reports.cli.simulate.buckets import describe as describe_buckets
from logproof.reports.cli.simulate.run_report import as_json, enough, excuses, explain, refuse_idle, so_far, totals
from logproof.reports.cli.simulate.shared_seeds import share_out
from logproof.systems.workload.recipes import RECIPES as RECORDED


def run(arguments: Namespace) -> int:
    """Run all seeds, up to the first that is wrong: 0 if none is, 1 if one is."""
    refuse_bad_options(arguments)
    if arguments.recipe in QUESTIONS:
        from logproof.reports.cli.simulate import group_recipes  # noqa: PLC0415 - the other commands start without

        return group_recipes.run(arguments)
    if arguments.mutant == ALL:
        from logproof.reports.cli.simulate import judges  # noqa: PLC0415 - the other commands start without

        return judges.run(arguments)
    if arguments.schedule != "random":
        from logproof.reports.cli.simulate import schedules  # noqa: PLC0415 - the other commands start without

        return schedules.run(arguments, switches_of(arguments.mutant))
    refuse_unwritable(arguments.save)
    started, results, complaint, found = now(), list[Result](), None, list[Bucket | None]()
    on_interrupt(lambda: so_far(arguments, results, now() - started))
    for result, complaint in run_seeds(arguments):
        results.append(result)
        found.append(bucket_of(result, complaint))
        if found[-1] and not arguments.keep_going:
            break
    refuse_idle(arguments, results)
    seconds, last = now() - started, results[-1]
    if arguments.keep_going and any(found):
        return print_buckets(arguments, found, seconds)
    small = shrink(last) if last.wrong is not None and last.wrong.judge != "convergence" else None
    if arguments.json:
        print(json.dumps(as_json(arguments, results, complaint, small)))
    else:
        print("\n".join(lines(arguments, results, complaint, seconds, small)))
    if arguments.save is not None:
        save_failure(arguments, results, complaint, small)
    return 1 if results[-1].wrong or complaint else 0


def refuse_bad_options(arguments: Namespace) -> None:
    """Raise UserError if the command can't do what it is asked for."""
    refuse_below_one(arguments, "seeds", "events", "workers")
    refuse_unknown(arguments.mutant, (ALL, *MUTANTS))
    if arguments.recipe in RECORDED:
        raise UserError(
            f"--recipe {arguments.recipe}: is for `logproof record`; see `logproof recipes {arguments.recipe}`"
        )
    refuse_unknown(arguments.recipe, (*QUESTIONS, *RECIPES), "--recipe")


def print_buckets(arguments: Namespace, found: Sequence[Bucket | None], seconds: float) -> int:
    """Print the groups of runs that went wrong. Returns 1."""
    buckets, count = fill_buckets(enumerate(found, arguments.seed)), sum(bucket is not None for bucket in found)
    if arguments.json:
        groups = [bucket._asdict() | {"runs": len(seeds), "seed": seeds[0]} for bucket, seeds in buckets.items()]
        print(json.dumps({"verdict": "violated", "runs": len(found), "wrong": count, "buckets": groups}))
        return 1
    print(f"violated in {count:,} of {quantity(len(found), 'run')} in {seconds:.0f} s")
    print("\n".join(describe_buckets(buckets)))
    print("to see a run: the same command with its --seed, without --seeds and --keep-going")
    return 1


def run_seeds(arguments: Namespace) -> Iterator[tuple[Result, str | None]]:
    """The runs of all seeds in their order, whatever the number of processes that share them."""
    seeds = range(arguments.seed, arguments.seed + arguments.seeds)
    run_one = partial(run_seed, mutant=arguments.mutant, events=arguments.events, recipe=arguments.recipe)
    yield from share_out(run_one, seeds, arguments)


def save_failure(
    arguments: Namespace, results: Sequence[Result], complaint: str | None, small: judged_run.Result | None
) -> None:
    """Save a few events that suffice for the failure of the last run, if there is one."""
    last = results[-1]
    if small is not None and small.wrong is not None:
        saved = SavedRun(small.plan, "spec" if last.controllers is None else "quorum", small.wrong.step)
    elif complaint is not None and last.plan.clients is not None:
        plan = shrink_complaint(last.plan, complaint)
        saved = SavedRun(plan, "clients", anomalies_of(plan))
    elif last.wrong is not None and last.plan.clients is None:
        possible, problem = find_problem(last.plan, last.wrong.missing)
        plan = shrink_stuck(possible, last.wrong.missing, problem) if problem else possible
        saved = SavedRun(plan, "convergence", problem or last.wrong.problem, last.wrong.missing)
    else:
        reason = "only runs with a wrong step or an anomaly can be saved" if last.wrong or complaint else "no violation"
        print(f"nothing saved: {reason}", file=sys.stderr)
        return
    origin = Origin(arguments.seed + len(results) - 1, arguments.events, arguments.mutant, arguments.recipe)
    save(saved._replace(origin=origin), arguments.save)
    print(f"saved; to replay it: logproof replay {arguments.save}", file=sys.stderr)


def switches_of(mutant: str | None) -> Switches:
    """The bug of the replication that a schedule can show. Raises UserError for a bug of the clients."""
    if mutant is None:
        return Switches()
    if mutant not in REPLICATION_MUTANTS:
        raise UserError(f"--mutant {mutant}: schedules have no clients; choose from {', '.join(REPLICATION_MUTANTS)}")
    return Switches(**{mutant: True})


def run_seed(seed: int, mutant: str | None, events: int, recipe: str | None) -> tuple[Result, str | None]:
    """The run of a seed, and what its clients complain of, if anything."""
    faults = None if recipe is None else RECIPES[recipe]
    if mutant in REPLICATION_MUTANTS:
        result = simulate(seed, Switches(**{mutant: True}), events, faults=faults)
        return result, None if result.wrong else check_clients(result.plan)
    if mutant in CONTROLLER_MUTANTS:
        return simulate(seed, quorum_switches.Switches(**{mutant: True}), events, faults=faults), None
    bugs = NO_CLIENT_BUGS if mutant is None else client_bug(mutant) or NO_CLIENT_BUGS
    found = simulate_clients(seed, bugs, events=events, faults=faults)
    spare_what_stays()
    return found.result, found.complaint


@cache
def spare_what_stays() -> None:
    """After the first run of a process, spare the garbage collector what is there: mostly modules and machine code."""
    gc.freeze()


def describe_settings(settings: Settings) -> Iterator[str]:
    """What a cluster consists of."""
    yield quantity(settings.replicas, "broker")
    yield "logs in memory" if settings.disk is None else "logs on disks"
    yield "a single controller" if settings.quorum is None else f"a quorum of {settings.quorum.voters} controllers"


def lines(
    arguments: Namespace, results: list[Result], complaint: str | None, seconds: float, small: judged_run.Result | None
) -> Iterator[str]:
    """What the command prints for people."""
    last = results[-1]
    yield from totals(results, "the reference cluster", "its spec", seconds)
    if last.faults is not None and (arguments.seeds == 1 or last.wrong or complaint):
        seed = arguments.seed + len(results) - 1
        yield f"cluster of seed {seed}: {', '.join(describe_settings(last.plan.settings))}"
        yield f"faults of seed {seed}: {'; '.join(last.faults.kinds())}"
    yield from excuses(results)
    if last.wrong is None and complaint is None:
        coverage = total_coverage(result.coverage for result in results)
        if coverage.steps_never_taken:
            yield f"steps of the spec that never occurred: {', '.join(coverage.steps_never_taken)}"
        if coverage.events_without_steps:
            yield f"events that never led to a step of the spec: {', '.join(coverage.events_without_steps)}"
        yield "no violation: the spec allows every step, and the clients saw nothing wrong"
        return
    seed = arguments.seed + len(results) - 1
    again = f"logproof simulate cluster --seed {seed}{f' --mutant {arguments.mutant}' if arguments.mutant else ''}"
    again += f" --recipe {arguments.recipe}" if arguments.recipe else ""
    if last.wrong is None:
        yield f"violated: the clients of seed {seed} saw {complaint}, though the spec allows every step"
        if last.plan.clients is not None and complaint is not None:
            yield enough(shrink_complaint(last.plan, complaint).events)
        yield f"to run it again: {again}"
        return
    yield f"violated after {quantity(last.wrong.events, 'event')} of seed {seed}"
    if small is not None:
        yield from explain(small, *trace_of(small.plan), full=arguments.full)
    else:
        missing = f", without the nodes {', '.join(map(str, last.wrong.missing))}" if last.wrong.missing else ""
        yield f"after all faults had ended{missing}: {last.wrong.problem}"
    yield f"to run it again: {again}"
