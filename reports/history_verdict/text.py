"""Prints the verdict on a history: first what became of the acknowledged messages, then all findings by severity."""

import json
import shlex
from collections.abc import Iterator
from dataclasses import replace

from logproof.checkers.history.accounting.account import Account
from logproof.checkers.history.anomalies.groups.findings import GROUP_RULES
from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.events.grouping import Evidence
from logproof.checkers.history.events.history import History, Json
from logproof.checkers.history.faults import announced_faults, faults_of
from logproof.checkers.history.findings.failure_rule import (
    ON_REQUEST,
    OTHER_FINDINGS,
    SHORTENED_LOG,
    STALE_END_OFFSET,
    Assessment,
    HistoryFinding,
)
from logproof.checkers.history.findings.losses import Losses
from logproof.checkers.history.missing_faults import describe_missing, missing_faults
from logproof.checkers.history.models.final_reads import FinalReads
from logproof.checkers.history.models.model_choice import LOG
from logproof.checkers.history.reading.both_readings import MEANING
from logproof.checkers.history.severity import SEVERITIES
from logproof.checkers.results.printable import printable
from logproof.checkers.results.quantity import quantity
from logproof.reports.account_story import describe_sources, explain_table, suggestions, table_of, worst_group
from logproof.reports.counterexample import terminal_look
from logproof.reports.history_clock import clock_of
from logproof.reports.history_verdict.explanation import explain_cores
from logproof.reports.history_verdict.group_story import group_story, story_lines
from logproof.reports.history_verdict.json_form import losses_in
from logproof.reports.loss_story import describe_groups, follow, headline
from logproof.reports.text_table import aligned, wrap

SHOWN = 5
"""The number of pieces of evidence that are shown for each anomaly without --verbose."""
STORIES_MAX = 2
STORIES_MAX_VERBOSE = 25
"""The number of pieces of evidence that are also told as a story."""
NAME_COLUMNS = 2
"""The table of an account begins with the topic and the group. The other columns are numbers."""
WRAP_WIDTH_MIN = 40
LIST_MAX = 8
"""The number of values of a list that are shown."""
LOST = frozenset({"lost_write", "unseen", "inconsistent_offsets"})
"""The findings that the headline about acknowledged messages sums up."""
LOSS_SYMPTOMS = LOST | {"not_linearizable", "poll_skip", "int_poll_skip"}
"""The findings that a loss brings with it. Beside its story, they are only named."""
LEVEL_REMARK = (
    "linearizability checks each record and each end offset on its own; --level also checks the order within an event "
    "and the positions of consumers, so it can be violated although linearizability holds"
)


def report(history: History | None, result: CheckResult, assessment: Assessment, *, everything: bool) -> Iterator[str]:
    """Yield the result as lines of text. Without `everything`, only some evidence is shown for each finding.

    There is no history for several files, or for the output of tools.
    """
    yield from map(printable, summary(history, result, assessment, everything=everything))
    losses = losses_in(result)
    has_story = losses is not None and losses.example is not None and reports_losses(assessment, losses)
    if has_story and not everything:
        names = [title(finding) for finding in assessment.failures if finding.name in LOSS_SYMPTOMS]
        yield from ("", f"Found as {', '.join(dict.fromkeys(names))}; --verbose shows the evidence.")
        result = replace(
            result,
            anomalies={name: evidence for name, evidence in result.anomalies.items() if name not in names},
            cores={model: cores for model, cores in result.cores.items() if model != LOG},
        )
    yield from map(printable, findings(result, assessment, shown_max=None if everything else SHOWN))
    if history is not None:
        yield from explain_cores(history, result, everything=everything)
    yield from ("", *assessment.scope(result).lines(everything=everything))


def summary(history: History | None, result: CheckResult, assessment: Assessment, *, everything: bool) -> Iterator[str]:
    """Yield the verdict, what would change it, the table of the account, and what became of the messages."""
    losses = losses_in(result)
    account = result.account
    yield verdict_line(result, assessment, losses)
    options = f"{'--partial, ' if result.settings.partial else ''}--fail-on {assessment.rule}"
    if history is not None:
        operations = quantity(result.operations, "operation")
        processes = quantity(len(history.processes.names), "process", "processes")
        models = ", ".join((result.model, *(other.model for other in result.others)))
        yield f"{history.source}: {operations} of {processes} ({models}), {options}"
    elif account is not None:
        yield f"{quantity(len(account.sources), 'file')}, {options}"
    yield from suggestions(result)
    if account is not None:
        yield from describe_account(account, everything=everything)
    if losses is not None:
        # The report says that nothing is gone only if there is no doubt about it.
        is_in_doubt = result.shortened_logs or (account is not None and account.doubts)
        if losses.gone or losses.never_polled or not is_in_doubt:
            yield from describe_losses(history, losses, is_headline=not reports_losses(assessment, losses))
    yield from remarks(history, result)


def describe_account(account: Account, *, everything: bool) -> Iterator[str]:
    """Yield the table with an empty line on both sides, and the sentences that go with it."""
    table = table_of(account, everything=everything)
    if table.rows:
        yield ""
        yield from aligned((table.headings, *table.rows), indent="  ", right=range(NAME_COLUMNS, len(table.headings)))
        if table.more:
            yield f"  and {quantity(table.more, 'more row')} (--verbose shows them)"
        yield ""
    yield from explain_table(account, everything=everything)


def verdict_line(result: CheckResult, assessment: Assessment, losses: Losses | None) -> str:
    """The verdict with what decided it, and with what was tolerated."""
    tolerated = ", ".join(title(finding) for finding in assessment.tolerated)
    verdict = f"{assessment.verdict}, tolerating {tolerated}" if tolerated else assessment.verdict
    if assessment.verdict == "holds" and result.account is not None and len(result.account.jumps):
        verdict += f", with {quantity(len(result.account.jumps), 'jump')} in the offsets of a reader"
    if losses and reports_losses(assessment, losses):
        reasons = headline(losses)
    else:
        reasons = ", ".join(reasons_of(result, assessment))
    return f"{verdict}: {reasons}" if reasons else verdict


def reports_losses(assessment: Assessment, losses: Losses | None) -> bool:
    """Whether the acknowledged messages that are gone are the reason for the verdict."""
    if losses is None or losses.gone + losses.never_polled + losses.abandoned == 0:
        return False
    about_losses = LOST if losses.gone else {"lost_write", "unseen"}
    return any(finding.name in about_losses for finding in assessment.failures)


def reasons_of(result: CheckResult, assessment: Assessment) -> Iterator[str]:
    """Yield what decided the verdict, in a few words each."""
    account = result.account
    if account is not None and assessment.failures and assessment.failures[0].name == "missed_by_group":
        yield worst_group(account)
    yield from dict.fromkeys(
        title(finding)
        for finding in assessment.failures
        if finding.name != "missed_by_group" or finding is not assessment.failures[0]
    )
    if assessment.verdict == "unknown":
        yield from _reasons_for_unknown(result)


def _reasons_for_unknown(result: CheckResult) -> list[str]:
    account = result.account
    reasons = [of_model.reason for of_model in result.linearizabilities if of_model.reason]
    if result.uncovered.counts:
        reasons.append("operations that no model covers")
    if result.silent_models:
        reasons.append("no operation succeeded that could show a violation")
    gaps = result.assessment.conclusion.scope.gaps
    reasons += (f"the verdict depends on {gap.what}" for gap in gaps if gap.what.startswith(MEANING))
    if (account is not None and account.doubts) or not reasons:
        reasons.append("the recording does not show enough")
    if doubts := doubtful_anomalies(result):
        reasons.append(f"and has signs of {' and '.join(doubts)}")
    if account is not None and not result.has_one_order and account.never_read != account.removable:
        unread = account.never_read - account.removable
        reasons.append(f"and nobody has read {quantity(unread, 'acknowledged message')}")
    return reasons


def page_headline(result: CheckResult, assessment: Assessment, losses: Losses | None) -> str:
    """The verdict in a sentence, for the top of a page."""
    if losses is not None and (assessment.verdict == "holds" or reports_losses(assessment, losses)):
        text = headline(losses, is_alarm=assessment.verdict == "violated")
    elif assessment.failures and assessment.failures[0].name == "missed_by_group":
        text = next(reasons_of(result, assessment))
    elif assessment.failures:
        worst = assessment.failures[0]
        times = f" ({worst.count:,} times)" if worst.count > 1 else ""
        text = f"{worst.explanation.partition(' (')[0].rstrip('.')}{times}"
    elif assessment.verdict == "unknown":
        text = f"no verdict: {', '.join(reasons_of(result, assessment))}"
    elif not result.has_one_order:
        text = "no message is known to be lost"
    else:
        text = "the operations can be explained by one order"
    return f"{text[0].upper()}{text[1:]}."


def title(finding: HistoryFinding) -> str:
    """How a finding is called in a sentence: an anomaly by its name, everything else in words."""
    return finding.name.replace("_", " ") if finding.name in OTHER_FINDINGS else finding.name


def describe_losses(history: History | None, losses: Losses, *, is_headline: bool) -> Iterator[str]:
    """Yield what became of the acknowledged messages: which are gone, and the story of one of them."""
    if is_headline:
        yield headline(losses, is_alarm=False)
    if history is None:
        return
    clock = clock_of(history)
    width = terminal_look().width
    for line in describe_groups(losses, clock):
        yield from indent(line, width)
    if losses.example is not None:
        yield from ("", "What became of one of them:")
        steps = follow(history, losses.example)
        times = [clock.format_time(step.event) for step in steps]
        margin = max(map(len, times))
        for time, step in zip(times, steps, strict=True):
            first, *rest = indent(step.sentence, width - margin, further=0)
            yield from [f"  {time.rjust(margin)}{first}", *(f"  {' ' * margin}{line}" for line in rest)]


def indent(text: str, width: int, further: int = 2) -> Iterator[str]:
    """Yield a text on indented lines. The second and all further ones are indented a little more."""
    first, *rest = map(printable, wrap(text, max(width - 2 - further, WRAP_WIDTH_MIN)))
    yield f"  {first}"
    yield from (f"  {' ' * further}{line}" for line in rest)


def findings(result: CheckResult, assessment: Assessment, shown_max: int | None) -> Iterator[str]:
    """Yield the findings by severity, with evidence, and at the end the anomalies that the settings allow."""
    width = terminal_look().width
    problems = [
        finding
        for finding in (*assessment.failures, *assessment.tolerated)
        if finding.name in result.anomalies or finding.name in {SHORTENED_LOG, STALE_END_OFFSET, *ON_REQUEST}
    ]
    for severity, meaning in SEVERITIES.items():
        group = [finding for finding in problems if finding.severity == severity]
        if group:
            yield from ("", meaning)
        for finding in group:
            evidence = result.anomalies.get(finding.name, ())
            tolerated = ", tolerated" if finding in assessment.tolerated else ""
            yield from indent(f"{title(finding)} ({finding.count:,}){tolerated}: {finding.explanation}", width)
            yield from (f"    {line}" for line in evidence_lines(result, finding.name, shown_max))
            if shown_max is not None and len(evidence) > shown_max:
                yield f"    and {len(evidence) - shown_max:,} more (--verbose shows them)"
    problem_names = {finding.name for finding in problems}
    notes = [name for name in result.anomalies if name not in problem_names]
    doubts = doubtful_anomalies(result)
    yield from describe_notes(result, "not decided by the recording", [name for name in notes if name in doubts])
    yield from describe_notes(result, "allowed by the settings", [name for name in notes if name not in doubts])
    for violation in result.violations[:shown_max]:
        yield from ("", f"{violation.level}: {violation.sentence}")


def doubtful_anomalies(result: CheckResult) -> list[str]:
    """The anomalies of which there is a clear sign, and which the recording can't decide."""
    gaps = {gap.what for gap in result.assessment.conclusion.scope.gaps}
    return [name for name in result.anomalies if name in gaps and name in result.allowed]


def describe_notes(result: CheckResult, heading: str, names: list[str]) -> Iterator[str]:
    """Yield why some anomalies are no violations. One of a group also gets the story of its first case."""
    if names:
        yield from ("", heading)
    for name in names:
        evidence = result.anomalies[name]
        yield from indent(f"{name} ({len(evidence):,}), {result.allowed[name]}", terminal_look().width)
        if name in GROUP_RULES:
            yield from (f"    {line}" for line in story_lines(group_story(result, name, evidence[0])))


def evidence_lines(result: CheckResult, name: str, shown_max: int | None) -> Iterator[str]:
    """Yield the fields of each piece of evidence. For an anomaly of a group, the first pieces also get their story."""
    for number, piece in enumerate(result.anomalies.get(name, ())[:shown_max]):
        yield format_evidence(piece)
        if number < (STORIES_MAX_VERBOSE if shown_max is None else STORIES_MAX):
            yield from (printable(f"  {line}") for line in story_lines(group_story(result, name, piece)))


def remarks(history: History | None, result: CheckResult) -> Iterator[str]:
    """Yield how the files were read, and what would change the verdict."""
    if result.final_reads is not None:
        yield describe_final_reads(result.final_reads)
    if history is not None:
        yield from remarks_on_recording(history)
    elif result.account is not None:
        yield from describe_sources(result.account)
    if {"unseen", "stalled_group"} & {*result.forbidden} and "lost_write" not in result.anomalies:
        yield "If the consumers stopped before they had polled everything, use --ends-early."
    for model, start in result.suggested_initial_values.items():
        value = json.dumps(start, ensure_ascii=False)
        yield f"It holds if every object of the model {model} starts with {value}: use --initial {shlex.quote(value)}."
    for other in result.weaker_models.values():
        yield f"It holds as {other}: use --model {other}."
    if result.violations and result.linearizability.verdict == "holds":
        yield LEVEL_REMARK


def describe_final_reads(final: FinalReads) -> str:
    """Whether the final reads are right, in a sentence."""
    sums = " to ".join(map(str, dict.fromkeys(final.sums)))  # "3 to 5", or "3" if both ends are the same
    reads = quantity(len(final.values), "final read")
    if final.wrong:
        return f"The final reads are wrong: {len(final.wrong)} of {reads}, such as {final.wrong[0]} for {sums}."
    return f"The final reads are right: {reads} of {sums}. If that is enough, use --fail-on wrong_final_read."


def remarks_on_recording(history: History) -> Iterator[str]:
    """Yield what is missing from a history."""
    yield from (f"{history.source}: {note}" for note in history.notes)
    announced = announced_faults(history)
    happened = len(faults_of(history))
    missing = missing_faults(history)
    if not missing and announced is not None and happened < announced:
        missing = describe_missing(announced, happened)
    if missing:
        yield f"The history shows less than planned: {missing}."


def format_evidence(evidence: Evidence) -> str:
    """Format a piece of evidence on one line: the sentences of a cycle, or the fields. Long lists are cut short."""
    steps = evidence.get("edges")
    if isinstance(steps, list):
        return printable("; ".join(str(step["sentence"]) for step in steps))
    return printable(
        ", ".join(f"{name}={_format_field(value)}" for name, value in evidence.items() if value is not None)
    )


def _format_field(value: Json) -> str:
    if isinstance(value, list) and len(value) > LIST_MAX:
        return f"{json.dumps(value[:LIST_MAX]).removesuffix(']')}, and {len(value) - LIST_MAX} more]"
    return json.dumps(value)
