"""The failure message for a history: a drawing of the operations that contradict each other, or of an anomaly."""

import json
import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

from logproof.checkers.history.anomalies.catalogue import ACCOUNT_ANOMALIES, EXPLANATIONS
from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.events.history import NONE, History, Json
from logproof.checkers.history.findings.examined import unexamined
from logproof.checkers.history.findings.failure_rule import NOT_LINEARIZABLE, OTHER_FINDINGS
from logproof.checkers.history.findings.losses import LostMessage
from logproof.checkers.history.log_options import LogOptions, command_words
from logproof.checkers.history.models.model_choice import LOG, OFFSETS, SILENT_MODEL, UNDECIDED_MODEL
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError
from logproof.reports.account_story import suggestions
from logproof.reports.history_verdict.explanation import explanation
from logproof.reports.history_verdict.json_form import losses_in
from logproof.reports.history_verdict.text import (
    LOST,
    describe_account,
    describe_losses,
    evidence_lines,
)
from logproof.reports.involved_operations import operation_at, references
from logproof.reports.loss_story import headline
from logproof.reports.timeline import Timeline, draw_timeline
from logproof.testing.kept_files import shorten_path
from logproof.testing.keywords import with_keywords
from logproof.testing.message import message_look

SHOWN = 3
"""The number of pieces of evidence that are shown for each anomaly."""


def require_anomalies(names: Sequence[str], options: LogOptions) -> None:
    """Raise UserError for an unknown anomaly, or for one that needs a further option."""
    for name in names:
        if name not in EXPLANATIONS and name not in OTHER_FINDINGS:
            raise UserError(f"unknown anomaly {name!r}; choose from {', '.join((*EXPLANATIONS, *OTHER_FINDINGS))}")
        if name in ("missing_output", "duplicate_output") and not options.get("pipeline"):
            raise UserError(f'{name} is about a pipeline: name its topics with pipeline="in:out"')
        if name == "duplicate_output" and options.get("promise") != "exactly-once":
            raise UserError(f'{name} breaks only promise="exactly-once"')


def describe_failure(history: History, result: CheckResult) -> str:
    """Why a history does not hold: its anomalies, or else the operations that no order explains, or what is open."""
    assessment = result.assessment
    names = [finding.name for finding in assessment.failures]
    if not names:
        gaps = assessment.conclusion.scope.gaps
        reasons = (gap.reason if gap.what.startswith(UNDECIDED_MODEL) else str(gap) for gap in gaps)
        return "no verdict: " + "\n".join(printable(with_keywords(reason)) for reason in reasons)
    lines = [*describe_anomalies(history, result, names)]
    is_explained = bool(lines)
    lines += (OTHER_FINDINGS[name] for name in names if name in OTHER_FINDINGS and name != NOT_LINEARIZABLE)
    for model in result.linearizabilities:
        if model.violation is not None and not (is_explained and model.model in (LOG, OFFSETS)):
            lines += explanation(history, model, everything=False)
    for name, start in result.suggested_initial_values.items():
        lines.append(
            printable(f"It holds if every object of the model {name} starts with {start!r}: use initial={start!r}.")
        )
    lines += (f'It holds as {other}: use assert_linearizable("{other}").' for other in result.weaker_models.values())
    return "\n".join(lines).strip() or OTHER_FINDINGS[NOT_LINEARIZABLE]


def describe_anomalies(history: History, result: CheckResult, names: Sequence[str]) -> Iterator[str]:
    """Yield what is wrong: what became of acknowledged messages, and each anomaly with the operations involved."""
    anomalies = {name: evidence for name, evidence in result.anomalies.items() if name in names}
    losses = None if LOST.isdisjoint(anomalies) else losses_in(result)
    if losses is not None:
        yield headline(losses)
        yield from describe_losses(history, losses, is_headline=False)

    # The story of a lost message stands for the anomalies of losses.
    involved: set[int] = set()
    in_story = []
    if losses is not None and losses.example is not None:
        in_story = [name for name in anomalies if name in LOST]
        yield "Found as " + ", ".join(f"{name} ({len(anomalies[name]):,})" for name in in_story) + "."
        involved = operations_on(history, losses.example)

    # The other anomalies follow with their evidence, below the table of the account if they concern it.
    others = {name: evidence for name, evidence in anomalies.items() if name not in in_story}
    if result.account is not None and not {*ACCOUNT_ANOMALIES, "lost_write"}.isdisjoint(others):
        yield from (printable(with_keywords(line)) for line in describe_account(result.account, everything=False))
    if anomalies:
        yield from (printable(with_keywords(advice)) for advice in suggestions(result))
    for name, evidence in others.items():
        yield f"{name} ({len(evidence):,}): {EXPLANATIONS[name]}"
        yield from (f"  {line}" for line in evidence_lines(result, name, SHOWN))
        involved |= {operation_at(history, index) for piece in evidence[:SHOWN] for index in references(piece)}

    operations = sorted(involved - {NONE})
    if operations:
        yield draw_timeline(Timeline(history, operations), message_look()).rstrip("\n")


def operations_on(history: History, lost: LostMessage) -> set[int]:
    """The operations that sent and polled a lost message, sent its successor, and found it gone."""
    found_gone = lost.later_polled if lost.successor_polled is None else lost.successor_polled
    events = (lost.acknowledged, lost.polled, lost.successor_sent, found_gone)
    return {operation_at(history, int(history.index[event])) for event in events if event is not None}


def check_command(path: Path, model: str | None, initial: Json, options: LogOptions | None = None) -> str:
    """The command that checks a kept history again and shows everything."""
    words = ["logproof", "check", shorten_path(path)]
    if model is not None:
        words += ["--model", model]
    if initial is not None:
        words += ["--initial", json.dumps(initial)]
    return f"see more: {' '.join([shlex.join(words), *command_words(options or {}), '--html page.html'])}"


def has_examined_nothing(result: CheckResult) -> bool:
    """Whether a history has no verdict only because it lacks operations, and not because a search was cut off."""
    assessment = result.assessment
    lacking = {omission.what for omission in unexamined(result, assessment.rule.names)}
    gaps = assessment.conclusion.scope.gaps
    is_idle = all(gap.what in lacking or gap.what.startswith(SILENT_MODEL) for gap in gaps)
    return is_idle and not assessment.failures and not assessment.tolerated
