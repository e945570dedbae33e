"""Reproduces a finding on this machine, for `logproof findings NAME --reproduce`."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Sequence

from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError, VerdictName
from logproof.cli.interruption import interrupt_on_sigterm
from logproof.cli.report import Report, emit, text_aside
from logproof.reproductions.catalogue import reproduction_of
from logproof.reproductions.rounds import Case, Request, RoundResult, reproduce
from logproof.specs.findings import BugReport


def show_on_cluster(finding: BugReport, arguments: Namespace) -> int:
    """Reproduce a finding, and report in how many rounds it was seen. Returns the exit code."""
    case: Case = "bug"
    if arguments.control:
        case = "control"
    elif arguments.remedy:
        case = "remedy"
    reproduction = reproduction_of(finding)
    if finding.scripts and arguments.out is not None:
        raise UserError(f"--out: {finding.name} is a script of requests, and has no history")
    if case == "remedy" and not reproduction.has_remedy:
        raise UserError(f"the remedy of {finding.name} can't be run; those of all findings that lose records can")
    request = Request(arguments.kafka, [case] * arguments.rounds, arguments.out)
    title = finding.name if case == "bug" else f"{finding.name}, {case}"
    rounds = []
    with text_aside(arguments), interrupt_on_sigterm():
        print(f"{title}: {reproduction.describe(request.version)}")
        for result in reproduce(reproduction, request, lambda text: print(f"  {text}")):
            rounds.append(result)
            lines = [f"no verdict: {result.problem}"] if result.problem else result.lines
            print("\n    ".join([f"  round {len(rounds)}:", *lines]))
        seen = sum(result.was_seen for result in rounds)
        clean = sum(result.is_clean for result in rounds)
        unknown = sum(result.problem is not None for result in rounds)
        total = quantity(len(rounds), "round")
        print(f"{title}: seen in {seen} of {total}; clean: {clean}; without a verdict: {unknown}")
    verdict = verdict_of(rounds, expects_clean=case != "bug")
    counts = {"rounds": len(rounds), "seen": seen, "clean": clean, "unknown": unknown}
    fields = {"name": finding.name, "case": case, "as_expected": verdict == "holds", **counts}
    return emit(Report(verdict=verdict, json=lambda: fields), arguments)


def verdict_of(rounds: Sequence[RoundResult], *, expects_clean: bool) -> VerdictName:
    """Whether the rounds have the expected result. Rounds without a verdict may leave this unknown."""
    decided = [result for result in rounds if result.problem is None]
    if expects_clean and not all(result.is_clean for result in decided):
        return "violated"
    if not expects_clean and any(result.was_seen for result in decided):
        return "holds"
    if len(decided) < len(rounds):
        return "unknown"
    return "holds" if expects_clean else "violated"
