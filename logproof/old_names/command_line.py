"""The spellings that the command line had up to release 0.3. They work as they did, but no help shows them."""

from __future__ import annotations

from argparse import SUPPRESS, Action, ArgumentParser, Namespace
from collections.abc import Mapping, Sequence
from copy import copy
from difflib import get_close_matches
from typing import Any, Final

from logproof.checkers.results.verdict import UserError
from logproof.old_names.tables import pairs

ALIASES: Final[Mapping[str, str]] = {
    "app": "--thorough=--deep",
    "check": "--steps-max=--max-steps --all=--verbose --figures=--verbose",
    "explore": "--invariant=--property --workers=--jobs --full=--verbose",
    "gallery": "--long=--verbose",
    "prove": "--invariant=--property --steps=--max-steps --full=--verbose",
    "replay": "--full=--verbose",
    "simulate": "--invariant=--property --depth=--max-steps --workers=--jobs --mutant=--bug --full=--verbose",
    "verify": "--workers=--jobs --full=--verbose",
}
HARMS: Final = {"lost": "lost_write", "repeated": "duplicate", "reordered": "nonmonotonic_send"}
"""The names of `audit --fail-on`."""
SYSTEMS: Final = ("cluster", "controllers", "groups")
NEW_SUBCOMMANDS: Final = ("spec", "rebalance", "counterexamples", "cover", "bugs", "fuzzer")
SIMULATE_FLAGS: Final = ("--refine", "--full", "--json", "--keep-going")
SIMULATE_OPTIONS: Final = pairs(
    "--variant=fixed --ablate= --set= --invariant= --property= --seed=0 --walks=10000 --depth=100 --save= --seeds=1 "
    "--recipe= --html= --workers=1 --executor= --events=2000 --mutant= --schedule=random"
)
"""The options with a value that `simulate SUBJECT` had, with their defaults. Any subject took a default."""


def add_aliases(name: str, parser: ArgumentParser) -> None:
    """Let a command, such as "simulate spec", take the old spellings of its options."""
    for old, new in pairs(ALIASES.get(name.partition(" ")[0], "")).items():
        if alias := copy(parser._option_string_actions.get(new)):
            alias.option_strings = [old]
            alias.help = SUPPRESS
            parser._add_action(alias)
    if parser.get_default("variant") is not None:  # --bug takes the names of both
        parser.add_argument("--variant", help=SUPPRESS)
        parser.add_argument("--ablate", action="append", help=SUPPRESS)


def with_current_values(arguments: Namespace) -> Namespace:
    if arguments.command == "audit" and arguments.fail_on is not None:
        arguments.fail_on = [HARMS.get(name, name) for name in ",".join(arguments.fail_on).split(",")]
    if arguments.command != "record":
        return arguments
    for text in [setting for setting in arguments.set if setting.startswith("mutant=")]:
        arguments.set.remove(text)
        arguments.bug = text.removeprefix("mutant=")
    return arguments


def is_old_simulate(words: Sequence[str]) -> bool:
    """Whether a line may be `simulate SUBJECT`, whose options chose what is now a subcommand, or stood before it."""
    first = words[1] if len(words) > 1 else ""
    known = (*SIMULATE_FLAGS, *SIMULATE_OPTIONS)
    options = [word.partition("=")[0] for word in words if word.startswith("--") or word in ("-h", "-v")]
    # As in argparse, an option may be abbreviated.
    is_old = all(any(name.startswith(option) for name in known) for option in options) or first in ("-h", "--help")
    return "simulate" in words[:1] and is_old and first not in NEW_SUBCOMMANDS


class Remember(Action):
    """Keeps the options in their order, each with its value or None."""

    def __call__(self, _parser: ArgumentParser, namespace: Namespace, value: Any, *_: object) -> None:
        namespace.options = [*namespace.options, (self.option_strings[0], None if self.nargs == 0 else value)]


def take_old_simulate(parser: ArgumentParser) -> None:
    """Let `simulate` take a subject in the place of its subcommand, and all options of any subject."""
    subcommands = parser._actions[-1]
    subcommands.required = False
    parser.add_argument("old_subject", metavar="SUBCOMMAND", help=SUPPRESS)
    parser._actions.insert(0, parser._actions.pop())  # the subject comes first, so that it gets the first word
    for option in (*SIMULATE_FLAGS, *SIMULATE_OPTIONS):
        kind: dict[str, Any] = {"nargs": 0} if option in SIMULATE_FLAGS else {}
        if option == "--schedule":
            kind["choices"] = ("random", "counterexample", "cover")
        parser.add_argument(option, action=Remember, dest="options", default=[], help=SUPPRESS, **kind)


def current_simulate(arguments: Namespace, parsers: Mapping[str, ArgumentParser]) -> list[str]:
    """Today's words for a line of `simulate SUBJECT`. Raises UserError for an option that the subject never had."""
    from logproof.checkers.simulator.rebalances.questions import QUESTIONS  # noqa: PLC0415 - others start without

    subject = arguments.old_subject
    given = dict(arguments.options)
    schedule = {"counterexample": "counterexamples", "cover": "cover"}.get(given.get("--schedule", ""))
    words = [subject]
    ignored = set[str]()
    if subject not in SYSTEMS:
        if near := get_close_matches(subject, SYSTEMS, n=1, cutoff=0.8):
            raise UserError(f"{subject}: did you mean {near[0]}?")
        words = ["spec", subject]
    elif subject == "cluster" and given.get("--recipe") in QUESTIONS:
        words = ["rebalance"]
    elif given.get("--mutant") == "all" or (schedule and subject == "cluster"):
        words = ["bugs", subject] if given.get("--mutant") == "all" else [str(schedule)]
        ignored = {"--schedule", *parsers[f"simulate {subject}"]._option_string_actions} - {"--set"}
    if arguments.subcommand:  # a second subject, which is refused
        words.append(arguments.subcommand)
    for option, value in arguments.options:
        is_default = bool(value) and value == SIMULATE_OPTIONS.get(option)
        if option in parsers[f"simulate {words[0]}"]._option_string_actions:
            words.append(option if value is None else f"{option}={value}")
        elif option not in ignored and not is_default:
            raise UserError(f"{option}: `logproof simulate {words[0]}` does not have this option")
    return ["simulate", *words]
