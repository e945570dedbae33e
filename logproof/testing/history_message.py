"""The failure message for a history: a drawing of the operations that contradict each other, or of an anomaly."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import numpy as np

from logproof.check_request import LogOptions, command_words
from logproof.checkers.history.anomalies.catalogue import ACCOUNT_ANOMALIES, EXPLANATIONS
from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.events.history import NONE, EventType, History, Json, Kind
from logproof.checkers.history.findings.losses import LostMessage
from logproof.checkers.history.logs.producers import has_only_unordered_sends
from logproof.checkers.history.models.model_choice import NO_MODEL
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError
from logproof.reports.account_story import suggestions
from logproof.reports.history_verdict.explanation import explanation
from logproof.reports.history_verdict.json_form import doubts, losses_in
from logproof.reports.history_verdict.text import (
    LOST,
    describe_account,
    describe_losses,
    evidence_lines,
    format_evidence,
)
from logproof.reports.involved_operations import operation_at, references
from logproof.reports.loss_story import headline
from logproof.reports.timeline import Timeline, draw_timeline
from logproof.testing.kept_files import shorten_path
from logproof.testing.message import message_look

SHOWN = 3
"""The number of pieces of evidence that are shown for each anomaly."""


# -------------------------------------------------------------------------------------------------------- linearizable


def linearizability_failure(history: History, outcome: CheckResult) -> str | None:
    """Why a history can't be called linearizable, with a drawing; None if it is linearizable."""
    for result in outcome.linearizabilities:
        if result.violation is not None:
            return "\n".join(explanation(history, result, everything=False)).strip()
    reasons = [result.reason or "unknown" for result in outcome.linearizabilities if result.verdict != "holds"]
    if not outcome.has_one_order:
        reasons.append("linearizability needs to know when a topic was created again")
    reasons += doubts(outcome)
    return f"no verdict: {printable(' '.join(reasons))}" if reasons else None


# ----------------------------------------------------------------------------------------------------------- anomalies

SENDS = "acknowledged sends"
RECORDS = "polled records"
COMMITS = "committed offsets"
KINDS: Mapping[str, Kind] = {SENDS: Kind.SEND, RECORDS: Kind.RECORD, COMMITS: Kind.COMMIT}
NEEDS: Mapping[str, tuple[str, ...]] = {
    "unseen": (SENDS, "poll"),
    "lost_write": (SENDS, RECORDS),
    "duplicate": (SENDS,),
    "inconsistent_offsets": (SENDS,),
    "nonmonotonic_send": (SENDS,),
    "int_send_skip": (SENDS,),
    "int_nonmonotonic_send": (SENDS,),
    "write_cycle": (SENDS,),
    "write_cycle_process": (SENDS,),
    "write_cycle_realtime": (SENDS,),
    "committed_offset_regression": (COMMITS,),
    "missed_by_group": (SENDS, COMMITS, "poll"),
    "two_owners": ("assigned",),
    "sequence_out_of_order": ("batch",),
    "sequence_repeated": ("batch",),
    "high_watermark_regression": ("high_watermark",),
    "last_stable_offset_regression": ("last_stable_offset",),
    "divergent_leaders": ("leader",),
    "unassigned_poll": (RECORDS,),
    "unassigned_commit": ("assigned", COMMITS),
    "needless_repeat": ("assigned", RECORDS),
    "commit_beyond_end": ("end_offset", COMMITS),
    "commit_before_processing": ("processed", COMMITS),
    "stalled_group": (SENDS, "poll"),
    "stalled_commits": (RECORDS, COMMITS),
    "unfinished_close": (),
    "poll_ignores_seek": ("seek", RECORDS),
}
"""What a history must have so that it could show an anomaly: rows of a kind, or a function. Others need RECORDS."""


def require_evidence(history: History, names: Sequence[str], options: LogOptions) -> str | None:
    """Why a history could not show one of these anomalies, so that their absence says nothing; None if it could.

    Raises UserError for an unknown anomaly.
    """
    for name in names:
        if name not in EXPLANATIONS:
            raise UserError(f"unknown anomaly {name!r}; choose from {', '.join(EXPLANATIONS)}")
        if name in ("missing_output", "duplicate_output") and not options.get("pipeline"):
            raise UserError(f'{name} is about a pipeline: name its topics with pipeline="in:out"')
        if name == "duplicate_output" and options.get("promise") != "exactly-once":
            raise UserError(f'{name} breaks only promise="exactly-once"')
    if "nonmonotonic_send" in names and has_only_unordered_sends(history):
        advice = "if several tasks share a producer, give their calls the same client="
        return f"no verdict: no two sends are of one client, so the history can't show nonmonotonic_send; {advice}"
    missing = [
        (need, name) for name in names for need in NEEDS.get(name, (RECORDS,)) if not has_succeeded(history, need)
    ]
    if not missing:
        return None
    needs = dict.fromkeys(need for need, _ in missing)
    undetectable = dict.fromkeys(name for _, name in missing)
    lacks = " and ".join(f"no {need}" if need in KINDS else f"no successful {need}" for need in needs)
    return f"no verdict: the history has {lacks}, so it can't show {', '.join(undetectable)}"


def has_succeeded(history: History, need: str) -> bool:
    """Whether a successful operation of a history has a kind of row or a function."""
    ok = history.type == EventType.OK
    if need in KINDS:
        return bool(np.any(ok[history.event] & (history.kind == KINDS[need])))
    return bool(np.any(ok & (history.function == history.functions.find(need))))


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
        yield from map(printable, describe_account(result.account, everything=False))
    if anomalies:
        yield from map(printable, suggestions(result))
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


def unseen_warning(result: CheckResult) -> str:
    """The warning about acknowledged messages that nobody has read, for a test that names only `lost_write`."""
    keys = "".join(f"\n  {format_evidence(evidence)}" for evidence in result.anomalies["unseen"][:SHOWN])
    return (
        "acknowledged messages were never read. That is not a lost_write, which needs a later message to be read. "
        f'If the test reads everything, they are gone: use history.assert_no("lost_write", "unseen"){keys}'
    )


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
    is_decided = all(check.verdict == "holds" for check in result.linearizabilities)
    has_other_doubts = result.uncovered.counts or (result.account and result.account.doubts)
    return (
        bool(result.silent_models)
        and NO_MODEL not in result.silent_models
        and is_decided
        and not has_other_doubts
        and not result.anomalies
    )
