"""The results of the checks for GitHub Actions: an annotation for each failed check, and a summary of the job.

Source: GitHub Docs, "Workflow commands for GitHub Actions" (`::error`, `GITHUB_STEP_SUMMARY`), as of 2025. GitHub shows
ten errors and ten warnings of each step, and up to 1 MiB of its summary.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from logproof.checkers.evidence.results.coverage import Coverage
from logproof.checkers.evidence.results.runner import Result
from logproof.checkers.printable import printable_lines
from logproof.reports.evidence.text import summary
from logproof.specs.guarantees import KINDS

SUMMARY_VARIABLE = "GITHUB_STEP_SUMMARY"
"""The environment variable that names the file of the summary."""
ESCAPED_IN_MESSAGES = {"%": "%25", "\n": "%0A"}
ESCAPED_IN_TITLES = {**ESCAPED_IN_MESSAGES, ":": "%3A", ",": "%2C"}


def annotate(results: Sequence[Result]) -> Iterator[str]:
    """An error for each check that has failed, then a warning for each that has no verdict."""
    for code, level in ((1, "error"), (2, "warning")):
        for result in results:
            if result.outcome.exit_code == code:
                title = escape(result.check.name, ESCAPED_IN_TITLES)
                text = escape(f"{result.outcome.complaint}\nto reproduce: {result.check.command}", ESCAPED_IN_MESSAGES)
                yield f"::{level} title={title}::{text}"


def escape(text: str, replacements: dict[str, str]) -> str:
    """Write a text so that a workflow command can hold it."""
    return printable_lines(text.replace("\r", "\n")).translate(str.maketrans(replacements))


def job_summary(covered: Sequence[Coverage], results: Sequence[Result]) -> str:
    """The summary of the job in Markdown: the counts, the checks that failed, and a row for each guarantee."""
    wrong = [result for result in results if result.outcome.complaint is not None]
    lines = ["## logproof verify", "", summary(covered, results), ""]
    if wrong:
        lines += ["| check | verdict | problem | to reproduce |", "|---|---|---|---|"]
        lines += [
            f"| {cell(r.check.name)} | {'unknown' if r.outcome.exit_code == 2 else 'failed'} "
            f"| {cell(r.outcome.complaint or '')} | `{cell(r.check.command)}` |"
            for r in wrong
        ]
        lines.append("")
    lines += ["| guarantee | | evidence | missing |", "|---|---|---|---|"]
    lines += [
        f"| {one.guarantee.id} | {cell(one.guarantee.statement)} | {kinds_of(one)} | {', '.join(one.missing)} |"
        for one in covered
    ]
    kinds = "; ".join(f"{kind}: {text}" for kind, text in KINDS.items())
    return "\n".join([*lines, "", kinds, ""])


def kinds_of(one: Coverage) -> str:
    """The kinds of evidence that a guarantee has."""
    return ", ".join(kind for kind in KINDS if kind in {evidence.kind for evidence in one.evidence})


def cell(text: str) -> str:
    """A text as a cell of a table."""
    return text.replace("|", "\\|").replace("\n", "<br>")
