"""The page of the commands, from their parsers."""

from __future__ import annotations

from argparse import SUPPRESS, Action, ArgumentParser
from collections.abc import Iterator

from logproof.cli.catalogue import COMMANDS, EXAMPLES, ROLES
from logproof.cli.help_text import roles_of, values_of
from logproof.cli.main import make_parser, parsers_below

from .tables import table


def exit_codes() -> str:
    rows = [
        (name, ", ".join(f"`{command}`" for command in role.commands), *(text or "never" for text in role.meanings))
        for name, role in ROLES.items()
    ]
    return table(("it", "commands", "0", "1", "2"), rows)


def summary_of(parser: ArgumentParser) -> str:
    assert parser.description, f"{parser.prog} needs a description"
    return f"{parser.description[0].upper()}{parser.description[1:]}."


def index_of_commands() -> Iterator[str]:
    yield exit_codes()


def describe_commands() -> Iterator[str]:
    yield exit_codes()
    for name, parser in parsers_below(make_parser(*COMMANDS)):
        yield f"{'##' + '#' * name.count(' ')} {name}\n\n{summary_of(parser)}"
        if not any(parsers_below(parser)):
            yield from describe_command(name, parser)


def describe_command(name: str, parser: ArgumentParser) -> Iterator[str]:
    yield " ".join(
        f"With `{option}`, it [{role}](#exit-codes)." if option else f"It [{role}](#exit-codes)."
        for option, role in sorted(roles_of(name).items())
    )
    if examples := [f"    logproof {line}" for line in EXAMPLES if f"{line} ".startswith(f"{name} ")]:
        yield "\n".join(examples)
    for group in parser._action_groups[1:]:
        is_first = group is parser._optionals
        actions = [*(parser._positionals._group_actions if is_first else ()), *group._group_actions]
        shown = [action for action in actions if action.help != SUPPRESS and action.dest not in ("help", "json")]
        yield from filter(None, [group.description])
        if shown:
            yield table(
                ("argument" if is_first else str(group.title), ""),
                [(f"`{usage_of(action)}`", action.help or "") for action in shown],
            )
    if name == "explore":  # the bounds of all specs are too many
        return
    for option, lists in values_of(name).items():
        for argument, values in lists.items():
            yield f"Values of `{option}`{argument and f' for {argument}'}: `{'`, `'.join(values.split())}`."


def usage_of(action: Action) -> str:
    value = action.metavar or "|".join(map(str, action.choices or ())) or action.dest.upper()
    value = {"0": "", "?": f"[{value}]", "*": f"[{value} ...]", "+": f"{value} ..."}.get(str(action.nargs), value)
    return f"{', '.join(action.option_strings)} {value}".strip()
