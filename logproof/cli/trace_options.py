"""The options of `logproof check --spec`. The check itself is an outer tool."""

from argparse import ArgumentParser, Namespace, _ArgumentGroup
from typing import Final

from logproof.checkers.results.verdict import UserError
from logproof.cli.options import add_list

TRIES_MAX: Final = 200_000
"""The default of `--max-steps`: how many steps a search may try in a row without coming to a new line."""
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
