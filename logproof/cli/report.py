"""The result of a command, and how it reaches the user: as text or as JSON, as a page, and as the exit code."""

import json
import sys
from argparse import Namespace
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, redirect_stdout
from dataclasses import dataclass

from logproof.checkers.host.files.outputs import PAGE, write_output
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import EXIT_CODES, UserError, VerdictName


@dataclass(frozen=True, slots=True, kw_only=True)
class Report:
    """The result of a command. Each form is a function, since it can take long and only some are requested."""

    verdict: VerdictName | None = None
    """None if the command checks nothing. A demonstration holds if it has shown what it should."""
    lines: Callable[[], Iterable[str]] = tuple
    """The text, without what was printed while the command ran."""
    json: Callable[[], object]
    page: Callable[[], str] | None = None
    """What --html writes."""


def no_verdict(reason: str) -> Report:
    """The report of a saved counterexample that shows nothing."""
    return Report(
        verdict="unknown",
        lines=lambda: [printable(reason)],
        json=lambda: {"verdict": "unknown", "reason": reason},
    )


def emit(report: Report, arguments: Namespace) -> int:
    """Write the page and print the report. Returns the exit code. Raises UserError if a file can't be written."""
    try:
        if report.page is not None and arguments.html is not None:
            write_output(arguments.html, PAGE, report.page().encode())
    finally:  # after the page, which a closed pipe must not prevent
        for line in _output_lines(report, arguments):
            print(line)
        sys.stdout.flush()
    if (error := getattr(arguments, "unsaved", None)) is not None:
        raise error
    return 0 if report.verdict is None else EXIT_CODES[report.verdict]


@contextmanager
def saving(arguments: Namespace) -> Iterator[None]:
    """For writing --save. If that fails, as on a full disk, `emit` still prints the result, and then raises the error.

    The report then says nothing of a saved file.
    """
    try:
        yield
    except UserError as error:
        arguments.save = None
        arguments.unsaved = error


def render(report: Report, arguments: Namespace) -> str:
    """What `emit` would print. This is for `on_interrupt`."""
    return "\n".join(_output_lines(report, arguments))


def _output_lines(report: Report, arguments: Namespace) -> Iterable[str]:
    return report.lines() if shows_text(arguments) else [json.dumps(report.json())]


def shows_text(arguments: Namespace) -> bool:
    """Whether standard output is for people. Otherwise, it has the JSON of reports and nothing else."""
    return not arguments.json


def print_text(arguments: Namespace, *lines: str) -> None:
    """Print what people should see before the report is ready. With --json, it is left out."""
    if shows_text(arguments):
        print(*lines, sep="\n", flush=True)


def text_aside(arguments: Namespace) -> AbstractContextManager[object]:
    """With --json, what is printed within this context goes to standard error."""
    return nullcontext() if shows_text(arguments) else redirect_stdout(sys.stderr)
