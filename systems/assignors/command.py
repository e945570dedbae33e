"""`logproof assignor`: proves what an assignor promises, or refutes it by the smallest group."""

import shutil
from argparse import ArgumentParser, Namespace
from dataclasses import replace
from pathlib import Path
from shlex import join, split
from typing import Annotated, Any, Literal

import msgspec

from logproof.checkers.assignors.histories import History
from logproof.checkers.assignors.promises import BALANCES, parse_promises, rules_for
from logproof.checkers.assignors.result import AssignorResult
from logproof.checkers.assignors.search import Search, check_assignor
from logproof.checkers.host.files.outputs import REFUTATION, write_output
from logproof.checkers.host.load_spec import relative_subject, resolve_subject
from logproof.checkers.host.masking import COMMAND, masked_words
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError
from logproof.cli.options import add_flag, add_list, add_number, add_output, add_verbose, parse_settings
from logproof.cli.report import Report, emit, no_verdict, print_text
from logproof.model.group.assignors.catalogue import CATALOGUE
from logproof.systems.assignors.assertion import arguments_for
from logproof.systems.assignors.assumptions import ASSUMPTIONS, assuming, parse_assumptions
from logproof.systems.assignors.consumer_command import Consumer
from logproof.systems.assignors.plain_group import from_plain, to_plain
from logproof.systems.assignors.report import AssignorReport
from logproof.systems.assignors.subjects import effort_for, open_subject
from logproof.version import __version__


class SavedRefutation(msgspec.Struct):
    """A group that breaks a promise, and the history that leads to it, if one is known."""

    promise: str
    group: dict[str, Any]
    history: History


class SavedFile(msgspec.Struct, kw_only=True):
    """What --save writes."""

    kind: Literal["assignor"]
    version: Literal[1, 2]
    logproof: str = ""
    """The version that has written the file. Version 1 of the format lacks it."""
    assignor: str | Consumer
    is_cooperative: bool
    patience: float | None
    refutations: Annotated[list[SavedRefutation], msgspec.Meta(min_length=1)]


def add(parser: ArgumentParser) -> None:
    text = f"FILE:FUNCTION, MODULE:CLASS, one of {', '.join(CATALOGUE)}, or -- and the command of a consumer"
    parser.add_argument("program", nargs="*", metavar="ASSIGNOR", help=text)
    text = f"balanced, sticky, cooperative, order-independent, co-partitioned, rack-aware, {', '.join(BALANCES)}"
    add_list(parser, "--promise", "NAMES", f"what must hold besides ends and valid: {text}")
    add_list(parser, "--assume", "NAMES", f"try only groups that meet these conditions: {', '.join(ASSUMPTIONS)}")
    add_flag(parser, "--deep", "try larger sizes and more samples")
    add_number(parser, "--seed", default=0, text="the seed of samples and histories", least=0)
    text = "the time for one small group (1 of CPU time; 5 for a consumer)"
    parser.add_argument("--patience", type=float, metavar="SECONDS", help=text)
    text = "the time for the search (no limit; 35 for a consumer)"
    parser.add_argument("--max-seconds", type=float, metavar="SECONDS", help=text)
    add_output(parser, "--save", "save the violations for `logproof replay`", REFUTATION)
    add_output(parser, "--html", "also write the report as an HTML page")
    add_verbose(parser, "also show the groups that refute what was not promised")
    consumers = parser.add_argument_group("consumers, which find the brokers in KAFKA_BOOTSTRAP_SERVERS or {bootstrap}")
    add_list(consumers, "--env", "NAME=VALUE", "a variable of its environment")
    add_list(consumers, "--topic", "NAME", "a topic to create, if it subscribes to a pattern")
    add_number(consumers, "--port", default=None, text="the port of the first broker, if it knows only one address")


def run(arguments: Namespace) -> int:
    """Check an assignor. Raises UserError."""
    promises = parse_promises(arguments.promise)
    assumptions = parse_assumptions(arguments.assume)
    target = target_of(arguments)
    effort = effort_for(target, arguments.seed, arguments.max_seconds, deep=arguments.deep)
    with open_subject(target, arguments.patience, deep=arguments.deep) as subject:
        result = check_assignor(assuming(subject, assumptions), promises, effort)
    code = emit(report_of(result, target, arguments), arguments)
    if arguments.save is not None and result.verdict == "violated":
        save(result, target, arguments.patience, arguments.save)
        print_text(arguments, f"\nAgain: {replay_command(arguments.save, target)}")
    return code


def target_of(arguments: Namespace) -> str | Consumer:
    """The assignor that the command line names. Raises UserError."""
    words: list[str] = arguments.program
    if not words:
        raise UserError("name an assignor, as in mine.py:assign, or a consumer, as in: -- python consumer.py")
    if len(words) > 1 or (words[0] not in CATALOGUE and shutil.which(words[0])):
        environment = parse_settings("--env", arguments.env)
        return Consumer(tuple(words), environment, port=arguments.port or 0, topics=tuple(arguments.topic))
    if arguments.env or arguments.topic or arguments.port:
        raise UserError(f"--env, --topic and --port are for a consumer, and {words[0]!r} is not a program")
    return words[0]


def report_of(result: AssignorResult, target: str | Consumer, arguments: Namespace) -> Report:
    shown = AssignorReport(result, arguments_for(target), arguments.verbose)
    return Report(verdict=result.verdict, lines=lambda: [str(shown)], json=shown.as_json, page=shown.as_page)


def save(result: AssignorResult, target: str | Consumer, patience: float | None, path: Path) -> None:
    """Write the refutations that make the verdict."""
    refutations = []
    for name in result.failed_rules:
        promise = name if name in result.required else "balanced"
        rule = result.rules[name]
        distinct = dict.fromkeys(filter(None, (rule.smallest, rule.reached)))
        refutations += [SavedRefutation(promise, to_plain(found.group), found.history) for found in distinct]
    if isinstance(target, str) and ".py:" in target:
        target = relative_subject(path.parent, target)
    if isinstance(target, Consumer):
        target = replace(target, command=(COMMAND,), environment={})
    saved = SavedFile(
        kind="assignor",
        version=2,
        logproof=__version__,
        assignor=target,
        is_cooperative=result.is_cooperative,
        patience=patience,
        refutations=refutations,
    )
    write_output(path, REFUTATION, msgspec.json.format(msgspec.json.encode(saved), indent=1) + b"\n")


def replay_command(path: Path, target: str | Consumer) -> str:
    """The command that repeats a saved file."""
    words = ["logproof", "replay", str(path)]
    if isinstance(target, Consumer):
        variables = [f"{name}={value}" for name, value in target.environment.items()]
        command = ["env", *variables, *target.command] if variables else target.command
        words += ["--consumer", join(masked_words(command))]
    return printable(join(words))


def saved_target(saved: SavedFile, arguments: Namespace) -> str | Consumer:
    """The assignor to replay. A file may come from anyone, so its command is never run. Raises UserError."""
    if isinstance(saved.assignor, Consumer):
        if arguments.consumer is None:
            command = replay_command(arguments.file, Consumer((COMMAND,)))
            raise UserError(f"{arguments.file}: name the consumer to run, as in: {command}")
        try:
            return replace(saved.assignor, command=tuple(split(arguments.consumer)), environment={})
        except ValueError as error:
            raise UserError(f"--consumer {arguments.consumer!r}: {error}") from error
    if arguments.spec is not None:
        return str(arguments.spec)
    return resolve_subject(str(arguments.file), saved.assignor) if ".py:" in saved.assignor else saved.assignor


def replay_refutations(content: object, arguments: Namespace) -> int:
    """Repeat a saved file. Returns 1 if it still violates a promise, and otherwise 2. Raises UserError."""
    try:
        saved = msgspec.convert(content, SavedFile)
    except msgspec.ValidationError as error:
        raise UserError(f"{arguments.file}: is no saved refutation of an assignor, version 1 or 2: {error}") from error
    if arguments.svg or arguments.itf or arguments.save or arguments.evidence or arguments.pdb:
        raise UserError(
            f"{arguments.file}: is about an assignor; --svg, --itf, --save, --evidence and --pdb don't apply"
        )
    promises = parse_promises(refutation.promise for refutation in saved.refutations)
    groups = [from_plain(refutation.group, f"{arguments.file}: group") for refutation in saved.refutations]
    target = saved_target(saved, arguments)
    with open_subject(target, saved.patience) as subject:
        traits = replace(subject.traits, is_cooperative=True) if saved.is_cooperative else subject.traits
        search = Search(replace(subject, traits=traits), promises, rules_for(promises))
        for refutation in saved.refutations:
            search.follow(refutation.history)
        search.sample("saved group", groups)
    result = search.finish()
    if result.verdict == "violated":
        return emit(report_of(result, target, arguments), arguments)
    reason = f"{arguments.file}: no longer applies: its groups do not violate {', '.join(promises)}"
    return emit(no_verdict(reason), arguments)
