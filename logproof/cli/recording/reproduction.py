"""Reproduces a finding on a cluster on this machine, for `logproof findings NAME --reproduce`."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Iterator, Mapping, Sequence

from logproof.checkers.history.anomalies.catalogue import EXPLANATIONS
from logproof.checkers.quantity import quantity
from logproof.checkers.verdict import UserError
from logproof.cli.record import interrupt_on_sigterm
from logproof.reports.history_verdict.explanation import explanation
from logproof.specs.findings import Finding
from logproof.systems.brokers.kafka_cluster import SETTINGS
from logproof.systems.findings.reproduce import REPRODUCTIONS, Request, Round, reproduce


def show_on_cluster(finding: Finding, arguments: Namespace) -> int:
    """Reproduce a finding, and report in how many rounds it was seen. Returns the exit code."""
    if arguments.rounds < 1:
        raise UserError(f"--rounds {arguments.rounds}: must be 1 or more")
    reproduction = REPRODUCTIONS[finding.name]
    request = Request(arguments.kafka, arguments.rounds, arguments.control, arguments.out)
    kind = f"{finding.name}, control" if request.is_control else finding.name
    print(f"{kind}: Apache Kafka {request.version}, one controller and three brokers")
    print(f"settings that are not Kafka's defaults: {format_settings({**SETTINGS, **reproduction.settings})}")
    rounds = []
    with interrupt_on_sigterm():
        for played in reproduce(reproduction, request, lambda text: print(f"  {text}")):
            rounds.append(played)
            print("\n    ".join([f"  round {len(rounds)}:", *describe_round(played)]))
    seen, clean = sum(each.was_seen for each in rounds), sum(each.is_clean for each in rounds)
    unknown = sum(each.result is None for each in rounds)
    counts = f"seen in {seen} of {quantity(len(rounds), 'round')}; without any fault: {clean}"
    print(f"{kind}: {counts}; without a verdict: {unknown}")
    return exit_code(rounds, is_control=request.is_control)


def exit_code(rounds: Sequence[Round], *, is_control: bool) -> int:
    """0 if the rounds have the expected result, 1 if not, and 2 if rounds without a verdict leave this open."""
    as_expected = all(each.is_clean for each in rounds) if is_control else any(each.was_seen for each in rounds)
    refuted = any(each.result is not None and not each.is_clean for each in rounds) if is_control else False
    if as_expected:
        return 0
    return 2 if not refuted and any(each.result is None for each in rounds) else 1


def describe_round(played: Round) -> Iterator[str]:
    """Yield what the checkers found in the history of a round, with explanations."""
    if played.result is None or played.history is None:
        yield f"no verdict: {played.problem}"
        return
    yield f"{'SEEN' if played.was_seen else 'not seen'}; verdict of the history: {played.result.verdict}"
    yield from (f"{name}: {EXPLANATIONS[name]}" for name in played.result.forbidden)
    for model in played.result.linearizabilities:
        if model.verdict == "violated" and not played.result.forbidden:
            yield from "\n".join(explanation(played.history, model, everything=False)).strip().splitlines()


def format_settings(settings: Mapping[str, str]) -> str:
    """Format settings on one line."""
    return ", ".join(f"{name}={value}" for name, value in settings.items())
