"""Reproduces a finding on this machine, for `logproof findings NAME --reproduce`."""

from __future__ import annotations

import json
from argparse import Namespace
from collections.abc import Iterator, Mapping, Sequence

from logproof.checkers.history.anomalies.catalogue import EXPLANATIONS
from logproof.checkers.results.printable import printable
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError
from logproof.cli.interruption import interrupt_on_sigterm
from logproof.cli.options import (
    text_aside,
)
from logproof.reports.history_verdict.explanation import explanation
from logproof.reproductions.catalogue import STORIES
from logproof.reproductions.story import reproduce_story
from logproof.specs.findings import BugReport
from logproof.systems.brokers.kafka_cluster import SETTINGS
from logproof.systems.findings.reproduce import REPRODUCTIONS, Request, Round, reproduce
from logproof.systems.findings.stage import Case


def show_on_cluster(finding: BugReport, arguments: Namespace) -> int:
    """Reproduce a finding, and report in how many rounds it was seen. Returns the exit code."""
    case: Case = "control" if arguments.control else "remedy" if arguments.remedy else "bug"
    request = Request(arguments.kafka, arguments.rounds, case, arguments.out)
    kind = finding.name if case == "bug" else f"{finding.name}, {case}"
    with text_aside(arguments):
        code, rounds, seen, clean, unknown = (show_script if finding.scripts else show_rounds)(finding, request, kind)
        print(f"{kind}: seen in {seen} of {quantity(rounds, 'round')}; clean: {clean}; without a verdict: {unknown}")
    if arguments.json:
        counts = {"rounds": rounds, "seen": seen, "clean": clean, "unknown": unknown}
        print(json.dumps({"name": finding.name, "case": case, "as_expected": code == 0, **counts}))
    return code


def show_rounds(finding: BugReport, request: Request, kind: str) -> tuple[int, int, int, int, int]:
    """Returns the exit code, and the numbers of all rounds, and of those seen, clean and without a verdict."""
    subject, playing = prepare(finding.name, request)
    print(f"{kind}: {subject}")
    rounds = []
    with interrupt_on_sigterm():
        for played in playing:
            rounds.append(played)
            print("\n    ".join([f"  round {len(rounds)}:", *describe_round(played)]))
    seen = sum(each.was_seen for each in rounds)
    clean = sum(each.is_clean for each in rounds)
    unknown = sum(each.result is None for each in rounds)
    return exit_code(rounds, expects_clean=request.case != "bug"), len(rounds), seen, clean, unknown


def show_script(finding: BugReport, request: Request, kind: str) -> tuple[int, int, int, int, int]:
    """Reproduce a finding in another broker. Returns the exit code and the counts of rounds, like `show_rounds`."""
    from logproof.reports.broker_verdicts import story_lines  # noqa: PLC0415 - they need the extra `wire`
    from logproof.reproductions.other_brokers import play_finding  # noqa: PLC0415

    if request.out is not None:
        raise UserError(f"--out: {finding.name} is a script of requests, and has no history")
    with interrupt_on_sigterm():
        rounds = list(play_finding(finding, request.case, request.rounds))
    seen = [result for result in rounds if result.violation and result.violation.property == finding.violates]
    unknown = [result for result in rounds if not result.violation and (result.stuck or result.skipped)]
    clean = sum(not result.violation for result in rounds) - len(unknown)
    shown = (seen or unknown or rounds)[0]
    lines = *story_lines(shown.script, shown.story), shown.violation or shown.stuck or shown.skipped
    print("\n".join(printable(line) for line in (f"{kind}: {finding.system}, one broker", *lines) if line))
    is_as_expected = bool(seen) if request.case == "bug" else clean == len(rounds)
    code = 0 if is_as_expected else 2 if unknown and not any(result.violation for result in rounds) else 1
    return code, len(rounds), len(seen), clean, len(unknown)


def prepare(name: str, request: Request) -> tuple[str, Iterator[Round]]:
    """What a finding is reproduced on, and the rounds, which are played when they are asked for."""

    def report(text: str) -> None:
        print(f"  {text}")

    if name in STORIES:
        story = STORIES[name]
        cluster = "" if story.kafka_settings is None else f" with {describe_cluster(request, story.kafka_settings)}"
        return story.installed() + cluster, reproduce_story(story, request, report)
    reproduction = REPRODUCTIONS[name]
    if request.case == "remedy" and reproduction.remedy_leaves is None:
        raise UserError(f"the remedy of {name} can't be run; those of all findings that lose records can")
    return describe_cluster(request, reproduction.settings), reproduce(reproduction, request, report)


def exit_code(rounds: Sequence[Round], *, expects_clean: bool) -> int:
    """0 if the rounds have the expected result, 1 if not, and 2 if rounds without a verdict leave this open."""
    as_expected = all(each.is_clean for each in rounds) if expects_clean else any(each.was_seen for each in rounds)
    refuted = expects_clean and any(each.result is not None and not each.is_clean for each in rounds)
    if as_expected:
        return 0
    return 2 if not refuted and any(each.result is None for each in rounds) else 1


def describe_round(played: Round) -> Iterator[str]:
    """Yield what the checkers found in the history of a round, with explanations."""
    if played.result is None or played.history is None:
        yield f"no verdict: {played.problem}"
        return
    yield f"{'SEEN' if played.was_seen else 'not seen'}; verdict of the history: {played.result.verdict}"
    if played.is_clean and played.result.forbidden:
        yield "the remedy has prevented the bug; only this remains:"
    yield from (f"{name}: {EXPLANATIONS[name]}" for name in played.result.forbidden)
    for model in played.result.linearizabilities:
        if model.verdict == "violated" and not played.result.forbidden:
            yield from "\n".join(explanation(played.history, model, everything=False)).strip().splitlines()


def describe_cluster(request: Request, settings: Mapping[str, str]) -> str:
    """A cluster of Apache Kafka with additional settings, on two lines."""
    changed = ", ".join(f"{name}={value}" for name, value in {**SETTINGS, **settings}.items())
    return (
        f"Apache Kafka {request.version}, one controller and three brokers\n"
        f"settings that are not Kafka's defaults: {changed}"
    )
