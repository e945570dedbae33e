"""`logproof verify`: runs the checks that provide evidence, and reports the results for each guarantee.

The results are kept, so that the next time only what has changed since is checked.
"""

import os
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import chain
from math import inf
from pathlib import Path
from typing import Final

import msgspec

from logproof.checkers.host.cache_folder import cache_folder
from logproof.checkers.host.clock import now
from logproof.checkers.host.resources import default_processes
from logproof.checkers.host.worker_processes import prepare_processes
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError
from logproof.checkers.verify.check import PAIRS, CheckOutcome, GuaranteeCheck
from logproof.checkers.verify.results.coverage import Coverage, coverage_without, overall_verdict, verdict_of
from logproof.checkers.verify.results.git_revisions import checkout_root, is_run_from_checkout
from logproof.checkers.verify.results.gone_names import is_about_gone_name
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.checkers.verify.results.model_changes import ModelChanges
from logproof.checkers.verify.results.runner import FollowUp, Resources, Result, run_checks
from logproof.checkers.verify.results.scene_bounds import bounds_by_scene
from logproof.checkers.verify.usual_rules import results_for_missed_rules
from logproof.cli import broker_options as broker
from logproof.cli.interruption import on_interrupt
from logproof.cli.options import (
    add_executor,
    add_flag,
    add_number,
    add_output,
    add_verbose,
)
from logproof.cli.report import Report, emit, print_text, render
from logproof.cli.verify_outline import outline_if_all_kept
from logproof.cli.verify_output import publish
from logproof.cli.verify_selection import Selection, checks_for, select_guarantees
from logproof.cli.verify_shards import merged_results, verify_shard
from logproof.cli.verify_stories import Stories
from logproof.outer_tools import MODES, load
from logproof.reports.evidence.advice import advice_lines
from logproof.reports.evidence.core import core_report, work_lines
from logproof.reports.evidence.github import annotate_advice
from logproof.reports.evidence.known_breaks import OPENING, VERIFIED
from logproof.reports.evidence.machine_readable import as_json, check_as_json
from logproof.reports.evidence.text import count_problems, describe_failures, failures, list_statements, report
from logproof.reports.paragraphs import indented, text_width
from logproof.reports.progress import check_progress
from logproof.specs.catalogue.guarantees import CORE, CORE_GUARANTEES, GUARANTEES
lazy from logproof.checkers.verify.edits.advice import Advice
lazy from logproof.checkers.verify.edits.kept_advice import advice_on
lazy from logproof.checkers.verify.fuzzing import check_of_goals, check_of_seeds
lazy from logproof.checkers.verify.results.aiming import checks_of_guards, extra_seeds, mark_urgent
lazy from logproof.checkers.verify.results.main_spec_runs import count_main_spec_runs

RESULTS: Final = "results"
"""The folder of the kept results, in that of the compiled specs."""
FAILURES: Final = "failures"
"""The folder of the failing runs, beside that of the results."""
UPLOADED_FAILURES: Final = Path("logproof-failures")
ALL_ENGINES: Final = "logproof.checkers.verify.catalogue"
PRELOADED_CHECKS: Final = "logproof.checkers.verify.preloaded"


def add(parser: ArgumentParser) -> None:
    text = "a guarantee such as REP-3, an area such as REP or replication, or core for the central guarantees"
    parser.add_argument("ids", nargs="*", metavar="ID", help=text)
    add_flag(parser, "--list", "only print the guarantees, each with its sentence")
    effort = parser.add_mutually_exclusive_group()
    for name, text in (
        ("quick", "fewer seeds, faults and controls, and no slow proofs; for core, all proofs but only the main specs"),
        ("deep", "also the checks that take minutes"),
    ):
        effort.add_argument(f"--{name}", action="store_const", const=name, dest="effort", help=text)
    parser.add_argument("-x", "--exitfirst", action="store_true", help="stop at the first violation")
    add_verbose(parser, "show the progress of each area, each assumption and each piece of evidence")
    parser.add_argument(
        "--max-seconds", type=float, metavar="N", help="stop after this time; checks that are not done are unknown"
    )
    add_number(parser, "--jobs", default=None, text="how many processes run checks (default: as many as fit)")
    add_output(parser, "--html", "also write an HTML report with everything that was checked")
    add_output(parser, "--junit", "also write a JUnit report")
    text = "github adds annotations for what has failed, and a job summary (text)"
    parser.add_argument("--format", choices=("text", "json", "github"), default="text", help=text)
    parser.set_defaults(effort="default")
    reference = parser.add_argument_group(
        "the specs and the reference implementation (default)", "logproof verify REP-3 --fresh"
    )
    add_flag(reference, "--fresh", "repeat all checks, not only those for which something has changed")
    text = "take the edit of model/ since this git revision (default: since the last whole run that has passed)"
    reference.add_argument("--since", metavar="REVISION", help=text)
    text = "the pairs of faults in the scenes (most; but some with --quick, --max-seconds, or IDs other than core)"
    reference.add_argument("--pairs", choices=PAIRS, help=text)
    machines = reference.add_mutually_exclusive_group()
    text = "run only this part of the checks, such as 2/4, and write logproof-shard-I-of-N.json"
    machines.add_argument("--shard", metavar="I/N", help=text)
    text = "take the results from the files of all shards, which may be in this folder; give the same IDs and budget"
    machines.add_argument("--merge", action="append", type=Path, metavar="PATH", help=text)
    add_executor(reference, "checks")
    kafka = parser.add_argument_group(
        "Apache Kafka's own classes, with --seed, --expected-failures and --scripts",
        "logproof verify --kafka 4.4.0 --part controller",
    )
    kafka.add_argument("--kafka", metavar="VERSION", help="check this version, or the build in a folder; needs Java 25")
    text = "only: controller, groups, counterexamples, replication, transactions, clients, servers, scenarios or scenes"
    kafka.add_argument("--part", action="append", metavar="NAME", help=text)
    text = "check no property, and show where the responses and records differ from those of this version or folder"
    kafka.add_argument("--against", metavar="OLD", help=text)
    broker.add_for_verify(parser)


def run(arguments: Namespace) -> int:
    """Run the checks. Returns 0 if all have the expected result, 1 if some don't, and 2 if some are unknown."""
    if arguments.max_seconds is not None and not arguments.max_seconds > 0:  # also refuses nan
        raise UserError(f"--max-seconds {arguments.max_seconds:g}: must be more than 0")
    if arguments.format == "json":
        arguments.json = True
    ids = select_guarantees(arguments.ids)
    if arguments.list:
        return emit(list_guarantees(ids), arguments)
    refuse_contradictions(arguments)
    if arguments.kafka is not None:
        return int(load(MODES["verify --kafka"])(arguments, ids))
    if broker.is_named(arguments):
        return int(load(MODES["verify --start"])(arguments, ids))
    return verify_reference(arguments, ids)


def refuse_contradictions(arguments: Namespace) -> None:
    """Raise UserError for an option that does not go with the others."""
    if arguments.specs and arguments.start is None:
        raise UserError(
            "--spec needs --start COMMAND; for the logs of a cluster that runs already, use `logproof check`"
        )
    is_of_other_code = arguments.kafka is not None or broker.is_named(arguments)
    if arguments.since is not None and is_of_other_code:
        raise UserError("--since is about edits of the reference implementation; leave it out to check other code")
    for option in ("pairs", "shard", "merge"):
        if getattr(arguments, option) is not None and is_of_other_code:
            raise UserError(f"--{option} is about the reference implementation; leave it out to check other code")
    if (arguments.seed or 0) < 0 and arguments.start is None and arguments.bootstrap is None:
        raise UserError(f"--seed {arguments.seed}: must be 0 or more")
    if arguments.seed is not None and not is_of_other_code and arguments.effort != "deep":
        raise UserError("--seed needs --start COMMAND or --bootstrap HOST:PORT, or else --kafka VERSION or --deep")
    if arguments.part and arguments.kafka is None:
        raise UserError("--part needs --kafka VERSION")
    if arguments.against is not None and arguments.kafka is None:
        raise UserError("--against needs --kafka VERSION")


def verify_reference(arguments: Namespace, ids: frozenset[str]) -> int:
    """Run the checks of logproof's own specs and reference cluster, and publish the results."""
    print_text(arguments, *indented(OPENING, indent=0, width=text_width()))
    deadline = now() + (arguments.max_seconds or inf)
    kept = KeptResults(results_folder(), reuse=not arguments.fresh)
    if arguments.shard is not None:
        checks, _ = start_checks(kept, arguments)
        resources = resources_of(arguments, deadline)
        return verify_shard(
            arguments, checks, lambda own: collect_results(own, run_checks(own, resources, kept), arguments)
        )
    changes = ModelChanges(results_folder(), kept.sources.copies, arguments.since)
    stories = Stories(changes, failures_folder(arguments), ids, deadline)
    if arguments.merge:
        checks, left_out = checks_for(arguments)
        results = merged_results(arguments, checks, ids)
        if goals := goal_checks(results, arguments.effort, ids):
            results += collect_results(goals, run_checks(goals, resources_of(arguments, deadline), kept), arguments)
    else:
        checks, left_out = start_checks(kept, arguments, has_edit=bool(changes.edited_files))
        checks, follow_ups = plan(checks, changes, kept, ids, arguments.effort)
        arriving = run_checks(checks, resources_of(arguments, deadline), kept, *follow_ups)
        results = collect_results(checks, arriving, arguments, None if arguments.exitfirst else stories)
    results += results_for_missed_rules(results, ids)
    advice = find_advice(changes, kept, results, deadline, arguments)
    if advice is not None:
        results += results_of_advice(advice, ids, resources_of(arguments, deadline), kept)
    results = stories.add_to(results)
    warn_of_cache(kept)

    left_out = left_out if arguments.effort == "quick" else []
    covered = [coverage for coverage in coverage_without(left_out, results) if coverage.guarantee.id in ids]
    all_hold = all(verdict_of(coverage, results) == "holds" for coverage in covered)
    if all_hold and ids >= CORE_GUARANTEES:
        changes.remember_pass(is_whole=ids == frozenset(GUARANTEES) and arguments.effort != "quick")
    result = Report(
        verdict=overall_verdict(results, has_enough_evidence=all_hold),
        lines=lambda: [
            *lines_of(covered, results, left_out, arguments),
            *advice_lines(advice, is_verbose=arguments.verbose),
        ],
        json=partial(json_of, covered, results, left_out, advice),
    )
    annotations = () if advice is None else annotate_advice(advice.notes, checkout_root())
    return publish(arguments, result, covered, results, annotations)


def start_checks(kept: KeptResults, arguments: Namespace, *, has_edit: bool = False) -> Selection:
    """Select the checks. If the code is new, the processes for them start meanwhile."""
    if arguments.executor is None and (arguments.fresh or kept.sources.is_new):
        prepare_processes(PRELOADED_CHECKS)
    select = cache(partial(checks_for, arguments))
    needs_engines = has_edit or ALL_ENGINES in sys.modules  # an edit gets further seeds
    return (None if needs_engines else outline_if_all_kept(kept, arguments, select)) or select()


def find_advice(
    changes: ModelChanges, kept: KeptResults, results: Sequence[Result], deadline: float, arguments: Namespace
) -> Advice | None:
    """The advice on an edit that no check has caught. The upgrade of an installed logproof is no edit."""
    is_edit = bool(changes.functions or changes.files) and (arguments.since is not None or is_run_from_checkout())
    outcomes = (result.outcome for result in results)
    if not is_edit or any(outcome.is_violation or is_about_gone_name(outcome.problem) for outcome in outcomes):
        return None
    print("Looking for code of the edit that no run reaches ...", file=sys.stderr)
    return advice_on(changes, kept, arguments.effort, deadline, arguments.jobs or default_processes())


def results_of_advice(advice: Advice, ids: frozenset[str], resources: Resources, kept: KeptResults) -> list[Result]:
    """A run that the advice has seen fail becomes a check. If that shows no violation, there is no verdict."""
    note = next((note for note in advice.notes if note.kind == "fails"), None)
    if note is None:
        return []
    if advice.failure is not None and advice.failure.problem.startswith("violates"):
        check = replace(check_of_seeds(advice.failure.fuzzer, [advice.failure.seed]), name="advice")
        if violations := [result for result in run_checks([check], resources, kept) if result.outcome.is_violation]:
            return violations
    run = partial(CheckOutcome, "unknown", "", f"a run fails with the edit at {note.file}:{note.line}; see the advice")
    return [Result(GuaranteeCheck("advice", "advice", "logproof verify", (), run, may_examine=ids), run())]


def json_of(
    covered: Sequence[Coverage], results: Sequence[Result], left_out: Sequence[GuaranteeCheck], advice: Advice | None
) -> dict[str, object]:
    fields: dict[str, object] = {"verified": VERIFIED, "guarantees": [as_json(each, results) for each in covered]}
    fields["main_specs"] = msgspec.to_builtins(count_main_spec_runs(results))
    fields["left_out"] = [check.name for check in left_out]
    scenes = bounds_by_scene(results)
    fields["scenes"] = {name: [bound._asdict() for bound in bounds] for name, bounds in scenes.items()}
    return fields if advice is None else fields | {"advice": msgspec.to_builtins(advice.notes)}


def lines_of(
    covered: Sequence[Coverage], results: Sequence[Result], left_out: Sequence[GuaranteeCheck], arguments: Namespace
) -> Iterator[str]:
    """With -x, only the violation. Otherwise the whole report, in which named guarantees have a paragraph."""
    violations = [result for result in results if result.outcome.is_violation]
    if arguments.exitfirst and violations:
        return describe_failures(violations, text_width())
    is_core = {name.lower() for name in arguments.ids} == {CORE}
    if is_core and not arguments.verbose:
        return core_report(covered, results, left_out)
    detailed = GUARANTEES if arguments.verbose else {name.upper() for name in arguments.ids}
    lines = report(covered, results, detailed, left_out=left_out, is_verbose=arguments.verbose)
    return chain(work_lines(results), lines) if is_core else lines


def plan(
    checks: Sequence[GuaranteeCheck], changes: ModelChanges, kept: KeptResults, ids: frozenset[str], effort: str
) -> tuple[Sequence[GuaranteeCheck], list[FollowUp]]:
    """The checks, with the saved runs that an edit concerns, and what follows them: extra seeds, and the goals."""
    runs = frozenset(check.name for check in checks if check.may_examine and check.pairs == "some")
    goals = FollowUp(runs, partial(goal_checks, effort=effort, ids=ids))
    if not changes.edited_files:
        return checks, [goals]
    aimed = [*checks_of_guards(changes, ids), *mark_urgent(checks, changes)]
    return aimed, [extra_seeds(checks, changes, kept), goals]


def resources_of(arguments: Namespace, deadline: float) -> Resources:
    started = None if arguments.max_seconds is None else deadline - arguments.max_seconds
    limits = arguments.max_seconds, arguments.exitfirst, started
    return Resources(arguments.jobs, arguments.executor, *limits, preloaded=PRELOADED_CHECKS)


def list_guarantees(ids: Collection[str]) -> Report:
    """Guarantees with their sentences, in the order of the catalogue."""
    listed = [guarantee for guarantee in GUARANTEES.values() if guarantee.id in ids]
    return Report(
        lines=lambda: list_statements(listed),
        json=lambda: {"guarantees": [{"id": entry.id, "statement": entry.statement} for entry in listed]},
    )


def goal_checks(results: Sequence[Result], effort: str, ids: Collection[str]) -> list[GuaranteeCheck]:
    """The check of the goals, if all runs that share them have passed. A quick run has too few for that."""
    goals = [result.outcome.goals for result in results if result.outcome.goals is not None]
    have_passed = all(result.outcome.problem is None for result in results if result.check.may_examine)
    has_goals = any(goal.reached or goal.missed for goal in goals)
    return [check_of_goals(goals, ids)] if effort != "quick" and have_passed and has_goals else []


def failures_folder(arguments: Namespace) -> Path:
    """Nobody can look into the cache of a machine in CI, so a workflow gets a folder that it can upload."""
    return UPLOADED_FAILURES if arguments.format == "github" else results_folder().with_name(FAILURES)


def warn_of_cache(kept: KeptResults) -> None:
    chosen = os.environ.get("LOGPROOF_CACHE")
    if chosen and Path(chosen) != cache_folder():
        print(f"logproof: warning: LOGPROOF_CACHE={chosen} can't be written; using {cache_folder()}", file=sys.stderr)
    if kept.warning:
        print(f"logproof: warning: {kept.warning}", file=sys.stderr)


def results_folder() -> Path:
    return cache_folder() / RESULTS


def collect_results(
    checks: Sequence[GuaranteeCheck], arriving: Iterator[Result], arguments: Namespace, stories: Stories | None = None
) -> list[Result]:
    """The results in the order of the checks. Meanwhile, show the progress, and the story of the first failing run."""
    places = {check.name: place for place, check in enumerate(checks)}
    results: list[Result] = []
    with check_progress(checks, select_guarantees(arguments.ids), is_verbose=arguments.verbose) as progress:
        on_interrupt(lambda: render(report_at_interrupt(results, places), arguments))
        for result in arriving:
            results.append(result)
            progress.add(result, is_planned=result.check.name in places)
            if stories is not None and result.outcome.failing_seed is not None and not progress.is_complete:
                progress.print_failure(describe_failures(stories.add_to([result]), text_width()))
                stories = None
    # The checks that follow from others have no place among them, and come last.
    return sorted(results, key=lambda result: (places.get(result.check.name, len(places)), result.check.name))


def report_at_interrupt(results: Sequence[Result], planned: Collection[str]) -> Report:
    """The number of checks that were run before Ctrl-C, and the failed ones. Some were not planned at the start."""
    known = {*planned, *(result.check.name for result in results)}
    counts = f"{len(results)} of {quantity(len(known), 'check')} done, {count_problems(results)}"
    reason = f"interrupted (Ctrl-C): {counts}"
    not_passed = [check_as_json(result) for result in results if result.outcome.problem is not None]
    return Report(
        lines=lambda: [*failures(results), reason],
        json=lambda: {"verdict": "unknown", "reason": reason, "not_passed": not_passed},
    )
