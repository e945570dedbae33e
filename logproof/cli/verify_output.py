"""Writes the results of `logproof verify`, be they about the reference or about another broker."""

import os
from argparse import Namespace
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from logproof.checkers.host.files.outputs import JUNIT, write_output
from logproof.checkers.verify.results.coverage import Coverage
from logproof.checkers.verify.results.runner import Result
from logproof.cli.report import Report, emit, shows_text
from logproof.cli.terminal import print_command
from logproof.reports.evidence.github import SUMMARY_VARIABLE, annotate, job_summary
from logproof.reports.evidence.machine_readable import as_junit
lazy from logproof.reports.pages.guarantees import guarantees_page


def publish(
    arguments: Namespace,
    report: Report,
    covered: Sequence[Coverage],
    results: Sequence[Result],
    further_annotations: Iterable[str] = (),
) -> int:
    """Emit a report with its page, JUnit's file, and GitHub's annotations and summary. Returns the exit code."""

    def page() -> str:
        assert report.verdict is not None
        return guarantees_page(report.verdict, covered, results)

    try:
        if arguments.junit is not None:
            write_output(arguments.junit, JUNIT, as_junit(results))
    finally:  # after the file, which a closed pipe must not prevent
        code = emit(replace(report, page=page), arguments)
    if arguments.format == "github" and shows_text(arguments):
        for line in (*annotate(results), *further_annotations):
            print_command(line)
        if os.environ.get(SUMMARY_VARIABLE):
            with Path(os.environ[SUMMARY_VARIABLE]).open("a", encoding="utf-8", errors="backslashreplace") as file:
                file.write(job_summary(covered, results))
    return code
