"""`logproof simulate cluster`, `controllers` and `groups`: random runs of the reference cluster, under faults.

The subject says how the system is drawn; see `checkers.runs.random_runs`. With a bug of the replication or of the
controllers, a cluster has no clients, so that fewer events show the bug.
"""

from __future__ import annotations

import gc
import json
import sys
from argparse import Namespace
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import cache, partial
from importlib import import_module
from typing import Final

from logproof.checkers.clock import now
from logproof.checkers.files.atomic_write import refuse_unwritable
from logproof.checkers.quantity import quantity
from logproof.checkers.runs import share_groups, transactions
from logproof.checkers.runs.coverage import total_coverage
from logproof.checkers.runs.judged_run import Result
from logproof.checkers.runs.known_switches import PARTS, PRESETS, bugs_of, mutants_of
from logproof.checkers.runs.quorum import LINK
from logproof.checkers.runs.random_runs import Order, Shape, simulate
from logproof.checkers.runs.saved.saved_run import Origin, save, saved_run_of
from logproof.checkers.runs.scenarios.questions import QUESTIONS
from logproof.checkers.runs.shrinking import shrink
from logproof.checkers.simulation.world.faults import EVENTS
from logproof.checkers.simulation.world.recipes import RECIPES
from logproof.checkers.verdict import UserError
from logproof.cli.interruption import on_interrupt
from logproof.cli.known_names import refuse_unknown
from logproof.cli.simulate.arguments import ALL, MUTANTS, refuse_below_one
from logproof.cli.simulate.buckets import Bucket, bucket_of, fill_buckets
from logproof.cli.simulate.buckets import describe as describe_buckets
from logproof.cli.simulate.run_report import as_json, excuses, explain, refuse_idle, so_far, totals
from logproof.cli.simulate.shared_seeds import share_out
from logproof.model.cluster.switches import Switches
from logproof.model.deployment import System
from logproof.systems.workload.recipes import RECIPES as RECORDED

SIZES: Final[Mapping[str, tuple[int, int]]] = {
    "topics": (1, 20),
    "partitions": (1, 200),
    "groups": (0, 10),
    "brokers": (1, 7),
    "transactions": (1, 2),
    "share_groups": (1, 10),
}
"""What --set can name, with the smallest and the largest value."""
SIMULATORS: Final = {share_groups.PRESET: share_groups.simulate} | dict.fromkeys(
    transactions.PRESETS, transactions.simulate
)
"""What runs the presets that `random_runs` does not have."""
SYSTEMS: Final[Mapping[str, tuple[str, str, str]]] = {
    "cluster": ("the reference cluster", "its specs", "the spec allows every step, and the clients saw nothing wrong"),
    "controllers": (
        "the controller quorum",
        "quorum",
        "the spec allows every step, and everything converged once the faults had ended",
    ),
    "groups": (
        "a consumer group",
        "classic_group or consumer_group, and the history checkers",
        "the specs allow every step, and no record was skipped",
    ),
}
"""What each subject is called, who judges it, and what it means if nothing is wrong."""


def run(arguments: Namespace) -> int:
    """Run all seeds, up to the first that is wrong: 0 if none is, 1 if one is."""
    refuse_bad_options(arguments)
    if (other := other_command(arguments)) is not None:
        more = (switches_of(arguments.mutant),) if other == "schedules" else ()
        code: int = import_module(f"{__package__}.{other}").run(arguments, *more)
        return code
    refuse_unwritable(arguments.save)
    started, results = now(), list[Result]()
    on_interrupt(lambda: so_far(arguments, results, now() - started))
    seeds = range(arguments.seed, arguments.seed + arguments.seeds)
    for result in share_out(partial(run_seed, order=order_of(arguments)), seeds, arguments):
        results.append(result)
        if result.wrong and not arguments.keep_going:
            break
    refuse_idle(arguments, results)
    seconds, last = now() - started, results[-1]
    if arguments.keep_going and any(result.wrong for result in results):
        return print_buckets(arguments, list(map(bucket_of, results)), seconds)
    small = None if last.wrong is None else shrink(last)
    print(
        json.dumps(as_json(arguments, results, small))
        if arguments.json
        else "\n".join(lines(arguments, results, seconds, small))
    )
    if arguments.save is not None:
        save_failure(arguments, seeds[len(results) - 1], small)
    return 0 if last.wrong is None else 1


def other_command(arguments: Namespace) -> str | None:
    """The module that does what is asked for, unless that is random runs. It is imported only then."""
    if arguments.recipe in QUESTIONS:
        return "group_recipes"
    other = "judges" if arguments.subject == "cluster" else "mutants"
    other = other if arguments.mutant == ALL else "" if arguments.schedule == "random" else "schedules"
    if other and arguments.set:
        raise UserError(f"--set {arguments.set[0]}: only random runs with one bug or none have a size")
    return other or None


def refuse_bad_options(arguments: Namespace) -> None:
    """Raise UserError if the command can't do what it is asked for."""
    refuse_below_one(arguments, "seeds", "events", "workers")
    has_groups = any(text.startswith("groups=") for text in arguments.set)
    of_cluster = tuple(PARTS) if has_groups else MUTANTS
    refuse_unknown(
        arguments.mutant, (ALL, *(of_cluster if arguments.subject == "cluster" else mutants_of(arguments.subject)))
    )
    if arguments.recipe in RECORDED:
        raise UserError(
            f"--recipe {arguments.recipe}: is for `logproof record`; see `logproof recipes {arguments.recipe}`"
        )
    refuse_unknown(arguments.recipe, (*QUESTIONS, *RECIPES), "--recipe")


def order_of(arguments: Namespace) -> Order:
    """What is asked of each run. Raises UserError for a wrong size."""
    sizes = dict[str, int]()
    for text in arguments.set:
        name, _, value = text.partition("=")
        if name not in SIZES:
            raise UserError(f"--set {text}: must be NAME=VALUE, with one of these names: {', '.join(SIZES)}")
        least, most = SIZES[name]
        if not (value.isascii() and value.isdecimal() and len(value) < 9 and least <= int(value) <= most):
            raise UserError(f"--set {text}: must be a number from {least} to {most}")
        sizes[name] = int(value)
    is_bare = arguments.subject == "cluster" and PRESETS.get(arguments.mutant) in ("replication", "controllers")
    faults = None if arguments.recipe is None else RECIPES[arguments.recipe]
    if "share_groups" in sizes or PRESETS.get(arguments.mutant) == share_groups.PRESET:
        if arguments.subject != "cluster" or sizes.keys() & {"topics", "groups", "transactions"}:
            raise UserError(
                "share groups are for `simulate cluster`, with one topic, no other group and no transactions"
            )
        shape = Shape(None, sizes.get("partitions"), sizes.get("share_groups"), sizes.get("brokers"))
        return Order(share_groups.PRESET, bugs_of(arguments.mutant), arguments.events, faults, shape)
    version = sizes.pop("transactions", None)
    has_transactions = version is not None or PRESETS.get(arguments.mutant) == "transactions"
    if has_transactions and (
        arguments.subject != "cluster" or sizes.keys() & {"topics", "groups"} or sizes.get("partitions", 1) > 20
    ):
        raise UserError(
            "transactions are for `simulate cluster`, with one topic of up to 20 partitions and their own group"
        )
    preset = "replication" if is_bare else arguments.subject
    return Order(
        f"transactions={version}" if version else "transactions" if has_transactions else preset,
        bugs_of(arguments.mutant),
        arguments.events,
        faults,
        Shape(**sizes),
    )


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


def save_failure(arguments: Namespace, seed: int, small: Result | None) -> None:
    """Save a few events that suffice for the failure of the last run, if there is one."""
    if small is None:
        print("nothing saved: no violation", file=sys.stderr)
        return
    origin = Origin(seed, arguments.events, arguments.mutant, arguments.recipe, arguments.subject, tuple(arguments.set))
    save(saved_run_of(small, origin), arguments.save)
    print(f"saved; to replay it: logproof replay {arguments.save}", file=sys.stderr)


def switches_of(mutant: str | None) -> Switches:
    """The bug of the replication that a schedule can show. Raises UserError for any other bug."""
    if mutant is not None and PRESETS[mutant] != "replication":
        raise UserError(
            f"--mutant {mutant}: schedules have no clients; choose from {', '.join(mutants_of('replication'))}"
        )
    return bugs_of(mutant).cluster


def run_seed(seed: int, order: Order) -> Result:
    """The run of a seed."""
    result = SIMULATORS.get(order.preset, simulate)(seed, order)
    spare_what_stays()
    return result


@cache
def spare_what_stays() -> None:
    """After the first run of a process, spare the garbage collector what is there: mostly modules and machine code."""
    gc.freeze()


def describe_system(system: System) -> Iterator[str]:
    """What a system consists of."""
    cluster = system.cluster
    yield quantity(cluster.brokers, "broker")
    yield "logs in memory" if cluster.disk is None else "logs on disks"
    yield "a single controller" if cluster.quorum is None else f"a quorum of {cluster.quorum.voters} controllers"
    yield f"{quantity(len(cluster.topics), 'topic')} of {quantity(cluster.topics[0].partitions, 'partition')}"
    yield from (f"group {group.group_id} ({group.protocol.value})" for group in cluster.all_groups)
    if cluster.transactions is not None:
        yield f"transactions of version {cluster.transactions.version}"
    yield from (f"share group {name}" for name in dict.fromkeys(system.share_members))


def lines(arguments: Namespace, results: list[Result], seconds: float, small: Result | None) -> Iterator[str]:
    """What the command prints for people."""
    last, seed, (system, judges, all_is_well) = (
        results[-1],
        arguments.seed + len(results) - 1,
        SYSTEMS[arguments.subject],
    )
    yield from totals(results, system, judges, seconds)
    if last.faults is not None and (arguments.seeds == 1 or last.wrong):
        yield f"cluster of seed {seed}: {', '.join(describe_system(last.plan.settings))}"
        yield f"faults of seed {seed}: {'; '.join(last.faults.kinds())}"
    if arguments.subject == "groups":
        protocols = Counter(group.protocol.value for result in results for group in result.plan.settings.cluster.groups)
        yield f"protocols: {', '.join(f'{name} {count}' for name, count in sorted(protocols.items()))}"
    yield from excuses(results)
    if last.wrong is None or small is None:
        coverage = total_coverage(result.coverage for result in results if arguments.subject == "cluster")
        if coverage.steps_never_taken:
            yield f"steps of the spec that never occurred: {', '.join(coverage.steps_never_taken)}"
        if coverage.events_without_steps:
            yield f"events that never led to a step of the spec: {', '.join(coverage.events_without_steps)}"
        yield f"no violation: {all_is_well}"
        return
    yield from describe_failure(last, seed)
    if small is not last:
        yield from explain(small, full=arguments.full)
    options = [f"--{name} {value}" for name in ("mutant", "recipe") if (value := getattr(arguments, name))]
    options += [f"--events {arguments.events}"] * (arguments.events != EVENTS) + [
        f"--set {text}" for text in arguments.set
    ]
    yield " ".join([f"to run it again: logproof simulate {arguments.subject} --seed {seed}", *options])


def describe_failure(result: Result, seed: int) -> Iterator[str]:
    """What is wrong with a run, as far as no drawing shows it."""
    wrong = result.wrong
    assert wrong is not None
    if wrong.judge == "clients":
        yield f"violated: the clients of seed {seed} saw {wrong.problem}, though the spec allows every step"
        return
    is_late = wrong.judge in ("convergence", "time")
    problem = "" if wrong.step or is_late else f": {wrong.problem}"
    yield f"violated after {quantity(wrong.events, 'event')} of seed {seed}{problem}"
    if is_late:
        nodes = [str(node) for node in wrong.missing if node < LINK]
        missing = f", without the nodes {', '.join(nodes)}" if nodes else ""
        yield f"after all faults had ended{missing}: {wrong.problem}"
