"""`logproof simulate fuzzer`: runs one of the fuzzers of `logproof verify` by its name, or lists them."""

from __future__ import annotations

import json
import sys
from argparse import Namespace

from logproof.checkers.evidence.fuzzing import outcome_of
from logproof.checkers.fuzzers.catalogue import FUZZERS
from logproof.checkers.fuzzers.fuzzer import Fuzzer
from logproof.checkers.fuzzers.runner import FailingRun, Totals, run_seeds
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import EXIT_CODES, UserError
from logproof.cli.injected_bugs import refuse_unknown_bug
from logproof.cli.options import refuse_unknown
from logproof.reports.fuzzer_failure import report_failure
from logproof.specs.guarantees import GUARANTEES


def run(arguments: Namespace) -> int:
    """Run all seeds, up to the first that fails. Returns the exit code of the verdict."""
    if arguments.name is None:
        summaries = {name: fuzzer.summary for name, fuzzer in FUZZERS.items()}
        lines = (f"{name:<24}{summary}" for name, summary in summaries.items())
        print(json.dumps({"fuzzers": summaries}) if arguments.json else "\n".join(lines))
        return 0
    refuse_unknown("fuzzer", arguments.name, FUZZERS, "; `logproof simulate fuzzer` describes them")
    refuse_unknown_bug(arguments.bug, FUZZERS[arguments.name].bugs)
    if arguments.seed < 0:
        raise UserError(f"--seed {arguments.seed}: must be 0 or more")
    fuzzer = FUZZERS[arguments.name].with_bug(arguments.bug)
    totals = run_seeds(fuzzer, range(arguments.seed, arguments.seed + arguments.seeds))
    if totals.failure is not None:
        return print_failure(fuzzer, totals.failure, arguments)
    if arguments.save is not None:
        print("nothing saved: no violation", file=sys.stderr)
    return print_totals(totals, arguments)


def print_failure(fuzzer: Fuzzer, failure: FailingRun, arguments: Namespace) -> int:
    command = f"logproof simulate fuzzer {fuzzer.name} --seed {failure.seed}"
    if arguments.bug is not None:
        command += f" --bug {arguments.bug}"
    if not arguments.json:
        print(f"seed {failure.seed} violates {failure.violation.guarantee}; shrinking it", flush=True)
    report = report_failure(fuzzer, failure, arguments.max_shrink_events)
    if arguments.save is not None:
        command = report.save(arguments.save)
    if arguments.json:
        details = {"seed": failure.seed, "violation": report.violation.as_json(), "story": report.story}
        print(json.dumps({"verdict": "violated", **details, "command": command}))
    else:
        print(*report.lines(), f"to reproduce: {command}", sep="\n")
    return EXIT_CODES["violated"]


def print_totals(totals: Totals, arguments: Namespace) -> int:
    outcome = outcome_of(arguments.name, totals)
    if arguments.json:
        properties = [examination._asdict() for examination in outcome.examined]
        details = {"runs": totals.runs, "reason": outcome.problem, "properties": properties}
        print(json.dumps({"verdict": outcome.verdict, **details, **totals.scope.as_json()}))
        return EXIT_CODES[outcome.verdict]
    for guarantee in GUARANTEES:
        if cases := [each.cases for each in outcome.examined if each.guarantee == guarantee]:
            print(f"{guarantee:<9}{quantity(sum(cases), 'case')} of {quantity(len(cases), 'property', 'properties')}")
    print(*totals.scope.lines(), sep="\n")
    print(outcome.summary if outcome.problem is None else f"unknown: {outcome.problem}")
    return EXIT_CODES[outcome.verdict]
