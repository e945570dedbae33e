"""The command line: `logproof COMMAND ...`. Exit codes: 0 holds, 1 violated, 2 unknown or an error."""

from __future__ import annotations

import os
import re
import sys
import traceback
from argparse import Action, ArgumentParser, HelpFormatter, Namespace
from collections.abc import Mapping, Sequence
from importlib import import_module
from textwrap import TextWrapper
from typing import Protocol, cast

from logproof.checkers.files.user_code import user_code_location
from logproof.checkers.printable import printable_lines
from logproof.checkers.verdict import UserError
from logproof.cli.terminal import guarded_output
from logproof.specs.language import SpecError

GROUPS: Mapping[str, Mapping[str, str]] = {
    "your application": {
        "app": "search for the fault that makes your application lose or repeat messages",
        "serve": "run the reference cluster for real clients, without Java or Docker",
        "init": "write an example of each kind of test, and a workflow for CI, into your repository",
    },
    "your recordings": {
        "check": "check a recorded history: linearizability, consistency, Kafka's anomalies",
    },
    "your cluster": {
        "audit": "say whether a cluster's settings can lose messages, or whether its log directories are intact",
        "record": "record a history of a real system, for `logproof check`",
        "groups": "judge a copy of a group coordinator's log, or let random consumers use Apache Kafka's coordinator",
        "systems": "list the systems that can be recorded, or install one",
    },
    "your design": {
        "explore": "search every reachable state of a spec, and print exact counts or a shortest counterexample",
        "prove": "run proofs of properties that hold for every input and any number of steps",
        "simulate": "run the reference cluster under faults, or take random walks through a spec",
        "list": "list the specs, their bounds, properties and versions",
    },
    "a counterexample": {
        "replay": "replay a saved counterexample step by step, and draw it",
        "gallery": "list the committed counterexamples, or write them as pages",
    },
    "a question about Kafka": {
        "verify": "run the checks for all guarantees, or for the named ones, and show which evidence is missing",
        "recipes": "list recipes: questions of people who run Kafka, and the commands that answer them",
        "model": "ask a mathematical model: durability, throughput, latency, partitions, queues, CAP",
        "bugs": "list the known bugs of Kafka, or explain one and how to see it",
        "findings": "list the bugs that logproof has found, or describe one",
    },
}
"""The commands with their help texts, by what the user has in hand."""
COMMANDS: Mapping[str, str] = {name: text for group in GROUPS.values() for name, text in group.items()}
"""A command is the module of the same name, which is imported only when needed."""

EXAMPLES: Mapping[str, Sequence[str]] = {
    "list": ("list", "list --json"),
    "bugs": ("bugs", "bugs R05"),
    "findings": ("findings", "findings returning-leader", "findings returning-leader --reproduce"),
    "explore": (
        "explore replication",
        "explore replication --set replicas=2 --set log_size=3",
        "explore replication --variant kip_279 --property strong_isr --save lost.json",
        "explore path/to/own_spec.py:SPEC",
    ),
    "simulate": (
        "simulate cluster --seeds 20",
        "simulate cluster --recipe member-pauses --set members=5",
        "simulate controllers --seeds 20",
        "simulate replication --set replicas=5 --seed 7",
    ),
    "replay": ("replay lost.json",),
    "gallery": ("gallery --long", "gallery --html pages"),
    "check": (
        "check history.jsonl",
        "check producer.jsonl consumer.jsonl",
        "check history.jsonl --fail-on loss --html page.html",
    ),
    "prove": ("prove", "prove log_order", "prove replication --steps 6 --set log_size=1"),
    "model": ("model durability", "model latency --rate 5000", "model partitions --keys keys.txt", "model cap"),
    "verify": (
        "verify",
        "verify --quick",
        "verify REP-3 txn",
        "verify --start './broker --port {port} --data {directory}'",
        "verify --format github --junit results.xml --max-seconds 600",
    ),
    "app": (
        "app --input in --output out --promise at-least-once -- python worker.py",
        "app --scenario lost.json -- python worker.py",
    ),
    "serve": ("serve --port 9092 --topic orders:3", "serve --out history.jsonl"),
    "record": (
        "record cluster --out history.jsonl",
        "record kafka --out history.jsonl --set acks=all",
        "record --bootstrap localhost:9092 --duration 20min --out history.jsonl",
    ),
    "recipes": ("recipes", "recipes acks-1"),
    "systems": ("systems list", "systems install kafka"),
    "groups": ("groups --seeds 300", "groups /var/kafka/__consumer_offsets-13"),
    "audit": (
        "audit --bootstrap localhost:9092 --client producer.properties",
        "audit topics.txt --client application.yml --fail-on lost-by-settings",
        "audit /copies/broker-1 /copies/broker-2 /copies/broker-3",
        "audit /var/kafka/orders-0 --html page.html",
    ),
    "init": ("init", "init --app tests/logproof"),
}
"""What the help of each command shows after `logproof`."""
EXIT_CODES = """\
exit codes:
  0    everything holds, or is as expected
  1    something is violated, or not as expected
  2    no verdict: bad input, an error, a limit, or something that could not be decided
  130  interrupted with Ctrl-C"""

SWITCH = "LOGPROOF_TRACEBACK"
"""The environment variable that makes an internal error print its whole traceback."""


class Command(Protocol):
    """The functions that the module of a command must have."""

    def add(self, parser: ArgumentParser) -> None:
        """Add the arguments of the command to its parser."""

    def run(self, arguments: Namespace) -> int:
        """Run the command, and return the exit code."""


class WrappedText(HelpFormatter):
    """Breaks each line of a text between words. An indented line goes on in its last column, or further indented."""

    def _fill_text(self, text: str, width: int, indent: str) -> str:
        lines: list[str] = []
        for line in text.splitlines():
            margin = indent + " " * (len(line) - len(line.lstrip()))
            columns = re.match(r" +\S+ {2,}", line)
            rest = " " * columns.end() if columns else f"{margin}    " if margin else ""
            wrapper = TextWrapper(width, margin, rest, break_on_hyphens=False)
            wrapper.break_long_words = False
            lines += wrapper.wrap(line.strip()) or [""]
        return "\n".join(lines)


class CommandParser(ArgumentParser):
    """The parser of a command. Its help ends with examples, the names for --set, and the exit codes."""

    def format_help(self) -> str:
        command = self.prog.removeprefix("logproof ")
        if command in EXAMPLES:
            examples = "\n".join(f"  logproof {example}" for example in EXAMPLES[command])
            self.epilog = "\n\n".join(filter(None, (f"examples:\n{examples}", self.names_to_set(), EXIT_CODES)))
        return super().format_help()

    def names_to_set(self) -> str:
        """The names that --set accepts, if the command has this option."""
        if "--set" not in self._option_string_actions or self.prog.endswith(" check"):  # which sets bounds of own specs
            return ""
        if self.prog.endswith(" record"):
            from logproof.systems.workload.settings import DRAWS  # noqa: PLC0415 - only for this text

            return f"names for --set:\n  {', '.join(DRAWS)}"
        from logproof.specs.catalogue import all_specs  # noqa: PLC0415

        bounds = {spec.name: " ".join(f"{bound.name}={bound.default}" for bound in spec.bounds) for spec in all_specs()}
        if self.prog.endswith(" simulate"):
            from logproof.cli.group_settings import possible_settings  # noqa: PLC0415

            settings = " ".join(f"{name}={value}" for name, value in possible_settings().items())
            bounds = {"--recipe, about a consumer group": settings, **bounds}
        return "\n".join(["names for --set, with their defaults:", *(f"  {name}: {bounds[name]}" for name in bounds)])


def import_command(name: str) -> Command:
    return cast("Command", import_module(f"logproof.cli.{name}"))


class ShowVersion(Action):
    """Prints the version, and ends the program."""

    def __call__(self, parser: ArgumentParser, *_: object) -> None:
        print(f"logproof {program_version()}")
        parser.exit()


def program_version() -> str:
    """The version of the installed package, or a remark if it is not installed."""
    from importlib.metadata import PackageNotFoundError, version  # noqa: PLC0415 - it imports a mail reader

    try:
        return version("logproof")
    except PackageNotFoundError:
        return "(not installed)"


def list_commands() -> str:
    """The commands for --help, in their groups."""
    width = max(map(len, COMMANDS))
    return "\n\n".join(
        "\n".join([f"for {title}:", *(f"  {name:{width}}  {text}" for name, text in group.items())])
        for title, group in GROUPS.items()
    )


def make_parser(named: str | None) -> ArgumentParser:
    """A parser that knows all commands, but only the arguments of the one named `named`."""
    parser = CommandParser(
        prog="logproof",
        description="Check specifications, implementations and recorded histories of Kafka-style logs.",
        epilog=f"{list_commands()}\n\nlogproof COMMAND --help shows examples.\n\n{EXIT_CODES}",
        formatter_class=WrappedText,
    )
    parser.add_argument("--version", action=ShowVersion, nargs=0, help="show the version")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND", help="one of those below")
    for name, text in COMMANDS.items():
        subparser = commands.add_parser(name, description=text, formatter_class=WrappedText)
        if name == named:
            import_command(name).add(subparser)
    return parser


def main(arguments: Sequence[str]) -> int:
    """Run one command, and return the exit code.

    Errors are printed to standard error, on one line each. An internal error is never a verdict.
    """
    try:
        with guarded_output():
            parsed = make_parser(next(iter(arguments), None)).parse_args(arguments)
            return import_command(parsed.command).run(parsed)
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 141
    except KeyboardInterrupt:
        return 130
    except Exception as error:  # noqa: BLE001 - whatever it is, it is no verdict
        print(f"logproof: {printable_lines(complaint(error))}", file=sys.stderr)
        return 2


def complaint(error: Exception) -> str:
    """The message for an error in the user's input or code, in files or memory, or in logproof itself."""
    if isinstance(error, UserError | SpecError):
        return str(error)
    if isinstance(error, OSError):
        return f"{'' if error.filename is None else f'{error.filename}: '}{error.strerror or error}"
    if isinstance(error, MemoryError):
        return f"out of memory, no verdict: {str(error) or 'try smaller bounds'}"
    place = user_code_location(error)
    return describe_internal_error(error) if place is None else f"{place}: {type(error).__name__}: {error}"


def describe_internal_error(error: Exception) -> str:
    """The type and text of an unexpected exception, the line that raised it, and how to see the traceback.

    If LOGPROOF_TRACEBACK is set in the environment, the whole traceback comes first.
    """
    frames = traceback.extract_tb(error.__traceback__)
    place = f" ({frames[-1].filename}, line {frames[-1].lineno})" if frames else ""
    text = f"internal error, no verdict: {type(error).__name__}: {error}{place}"
    if os.environ.get(SWITCH):
        return f"{''.join(traceback.format_exception(error))}{text}"
    return f"{text}; {SWITCH}=1 in the environment shows the traceback"
