"""`logproof check --spec`: checks the steps that an implementation has logged against specs."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace, _ArgumentGroup
from typing import Final

from logproof.api import trace_instances
from logproof.checkers.results.verdict import UserError
from logproof.cli.options import add_list
from logproof.cli.report import Report, emit
from logproof.cli.spec_arguments import parse_bound
from logproof.systems.traces.check import check_logged
from logproof.systems.traces.reading.files import read_files
from logproof.systems.traces.reading.settings import read_expected_failures
from logproof.systems.traces.report import trace_json, trace_lines
from logproof.systems.traces.results import TRIES_MAX, TraceOptions, TraceResult

ONLY_FOR_TRACES: Final = ("hidden", "bug", "require", "expected_failures")
OPTIONS: Final = frozenset(
    {*ONLY_FOR_TRACES, "file", "spec", "html", "partial", "set", "max_steps", "max_size", "verbose", "help"}
)
"""The options of `logproof check` that apply to traces."""


def add_trace_arguments(group: _ArgumentGroup) -> None:
    text = "the files are a trace, which must follow this spec: one that `logproof list` shows, or path/to/own.py:SPEC"
    add_list(group, "--spec", "SPEC", text)
    add_list(group, "--hidden", "ACTIONS", "actions that may happen between the lines, with commas")
    add_list(group, "--bug", "NAME", "follow the spec with this bug, or in this historic version")
    add_list(group, "--require", "NAMES", "actions, situations or clauses that must be examined, with commas")
    add_list(group, "--expected-failures", "RULES", "rules that may be broken: their names with commas, or a file")


def refuse_trace_options(arguments: Namespace) -> None:
    """Raise UserError if an option for traces was given for a history."""
    for name in ONLY_FOR_TRACES:
        if getattr(arguments, name):
            raise UserError(f"--{name.replace('_', '-')} is for traces: name their spec with --spec")


def refuse_other_options(arguments: Namespace, history_options: ArgumentParser) -> None:
    """Raise UserError if an option for histories was given, since it would have no effect."""
    for option in history_options._actions:
        if option.dest not in OPTIONS and getattr(arguments, option.dest) != option.default:
            raise UserError(f"{option.option_strings[0]} is for histories, and does not apply to a trace with --spec")


def run_trace(arguments: Namespace) -> int:
    """Returns 0 if the specs allow the trace, 1 if one does not, and 2 if that is unknown."""
    instances = trace_instances(arguments.spec, arguments.bug)
    options = TraceOptions(
        bounds=dict(map(parse_bound, arguments.set)),
        hidden=split_names(arguments.hidden),
        required=split_names(arguments.require),
        expected_failures=[rule for text in arguments.expected_failures for rule in read_expected_failures(text)],
        is_partial=bool(arguments.partial),
        tries_max=TRIES_MAX if arguments.max_steps is None else arguments.max_steps,
    )
    result = check_logged(read_files(arguments.file, instances, int(arguments.max_size)), instances, options)
    report = Report(
        verdict=result.verdict,
        lines=lambda: trace_lines(result),
        json=lambda: trace_json(result),
        page=lambda: page_of(result),
    )
    return emit(report, arguments)


def split_names(texts: list[str]) -> list[str]:
    return [name.strip() for names in texts for name in names.split(",")]


def page_of(result: TraceResult) -> str:
    from logproof.systems.traces.page import trace_page  # noqa: PLC0415 - loading templates takes time

    return trace_page(result)
