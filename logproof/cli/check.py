"""`logproof check`: checks a recorded history or the output of tools, and explains what is wrong."""

from __future__ import annotations

import json
from argparse import ArgumentParser, BooleanOptionalAction, Namespace
from dataclasses import replace
from pathlib import Path
from typing import cast

from logproof.check_request import LogOptions, request_of
from logproof.checkers.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.files.decompress import UNPACKED_BYTES_MAX
from logproof.checkers.history.accounting.pipelines import PROMISES
from logproof.checkers.history.check_history import CheckOptions, CheckResult
from logproof.checkers.history.check_recordings import check_recordings
from logproof.checkers.history.consistency.hierarchy import LEVELS
from logproof.checkers.history.detect import AUTO, FORMATS
from logproof.checkers.history.findings.failure_rule import FailureRule, Judgement, judge, parse_failure_rule
from logproof.checkers.history.findings.losses import Losses
from logproof.checkers.history.history import History, Json
from logproof.checkers.history.linearizability.check import STEPS_MAX
from logproof.checkers.history.linearizability.models.catalogue import MODELS
from logproof.checkers.history.recordings import ReadOptions, Recordings
from logproof.checkers.history.settings import Settings
from logproof.checkers.history.severity import SEVERITIES
from logproof.checkers.load_spec import instantiate, load_spec
from logproof.checkers.verdict import EXIT_CODES, UserError
from logproof.cli.model.units import size
from logproof.cli.spec_arguments import parse_bound
from logproof.reports.history_verdict.json_form import SHOWN_JSON, as_json, losses_in
from logproof.reports.history_verdict.progress import read_progress
from logproof.reports.history_verdict.text import SHOWN, page_headline, remarks, report
from logproof.specs.language.instance import Instance

CORES_MAX = 12
"""The largest number of contradictions that are searched for each model, for a page or with --all."""


def add(parser: ArgumentParser) -> None:
    parser.add_argument(
        "file",
        type=Path,
        nargs="+",
        metavar="FILE",
        help="a history, a directory of Jepsen, or the output of a tool of Kafka; also .gz or .zst; - is stdin",
    )
    parser.add_argument("--format", choices=FORMATS, default=AUTO, help="the format of the files (default: auto)")
    parser.add_argument(
        "--max-size",
        type=size,
        default=UNPACKED_BYTES_MAX,
        metavar="SIZE",
        help=f"refuse a file that is larger when it is unpacked (default: {UNPACKED_BYTES_MAX >> 30}GiB)",
    )
    add_recording_arguments(parser)
    add_log_arguments(parser)
    add_tool_arguments(parser)
    parser.add_argument(
        "--ww-deps", action="store_true", help="treat the order of records in a log as an order of their transactions"
    )
    parser.add_argument(
        "--level",
        choices=tuple(LEVELS),
        help="also check a consistency level of logs, with the order within events and the consumers' positions",
    )
    parser.add_argument(
        "--steps-max",
        type=int,
        default=STEPS_MAX,
        metavar="N",
        help=f"give up with the verdict unknown after N search steps in a model ({STEPS_MAX})",
    )
    add_output_arguments(parser)


def add_output_arguments(parser: ArgumentParser) -> None:
    """Declare the arguments for what is shown, and for the exit code."""
    parser.add_argument(
        "--all", action="store_true", help=f"show all evidence, not the first {SHOWN} ({SHOWN_JSON} with --json)"
    )
    parser.add_argument("--figures", action="store_true", help="add lag, consume counts and unseen messages to --json")
    parser.add_argument(
        "--html", type=Path, metavar="FILE", help="also write a page with the story, the run and all findings"
    )
    parser.add_argument("--json", action="store_true", help="print one JSON object")
    parser.add_argument(
        "--fail-on",
        default=str(FailureRule()),
        metavar="LIST",
        help=f"what makes the check fail: a severity, which includes the more severe ones ({', '.join(SEVERITIES)}), "
        f"or names of findings, separated by commas; all else is shown and tolerated (default: {FailureRule()})",
    )


def add_recording_arguments(parser: ArgumentParser) -> None:
    """Declare the arguments for what the recording itself doesn't say."""
    parser.add_argument(
        "--model",
        default=AUTO,
        help=f"what was recorded: {', '.join(MODELS)}, or a specification as path/to/own_spec.py:SPEC "
        "(auto: all that the operations call for)",
    )
    parser.add_argument("--set", action="append", default=[], metavar="BOUND=N", help="set a bound of your own SPEC")
    parser.add_argument(
        "--initial",
        type=parse_value,
        metavar="VALUE",
        help="the initial value of registers, counters, sets or keys, as JSON or plain text (default: none)",
    )
    parser.add_argument(
        "--ignore",
        action="append",
        default=[],
        metavar="FUNCTION",
        help="ignore operations of this function, which must not affect the results of others; repeatable",
    )


def add_log_arguments(parser: ArgumentParser) -> None:
    """Declare the arguments for what a recording of logs doesn't say; see `LogOptions`."""
    add = parser.add_argument_group("what a recording of logs does not say").add_argument
    add(
        "--partial",
        action=BooleanOptionalAction,
        help="it is a window onto a running system: topics and groups existed before, not every producer is in it, "
        "and a consumer may start anywhere whenever it is assigned (default: only for the output of tools)",
    )
    add(
        "--ends-early",
        action="store_true",
        help="allow unseen messages, because the consumers may not have polled everything",
    )
    add(
        "--isolation",
        choices=("read_committed", "read_uncommitted"),
        help="the isolation level of all consumers (default: that of the recording, else read_committed for a history)",
    )
    for option, metavar, text in (
        ("--compacted", "TOPIC", "this topic is compacted"),
        (
            "--retention",
            "TOPIC",
            "the oldest messages of this topic may be deleted; orders-0=500 says up to which offset",
        ),
        ("--recreated", "TOPIC", "this topic was deleted and created again"),
        (
            "--pipeline",
            "IN:OUT",
            "each committed input of IN must have its output in OUT, or its copy in the mirror OUT",
        ),
    ):
        add(option, action="append", default=[], metavar=metavar, help=f"{text}; repeatable")
    add("--promise", choices=PROMISES, default=PROMISES[0], help=f"of the pipelines (default: {PROMISES[0]})")
    add(
        "--id",
        metavar="FIELD",
        help="what identifies a message: a JSON field of its payload, a header, or key; offset compares no payloads",
    )


def add_tool_arguments(parser: ArgumentParser) -> None:
    """Declare the arguments for what the output of a tool doesn't say; see `ReadOptions`."""
    add = parser.add_argument_group(
        "what the output of a tool does not say, for all such files or for one"
    ).add_argument
    for option, metavar, text in (
        (
            "--group",
            "[FILE=]NAME",
            "its consumer group (default: one for all verifiable consumers, and none for others)",
        ),
        ("--topic", "[FILE=]NAME", "its topic, also in place of the one that it names"),
        ("--partition", "[FILE=]N", "its partition, if it names none"),
    ):
        add(option, action="append", default=[], metavar=metavar, help=f"{text}; repeatable")
    add(
        "--sent",
        action="append",
        default=[],
        type=Path,
        metavar="FILE",
        help="an export whose records were acknowledged, and not read; repeatable",
    )


def by_file(texts: list[str], option: str) -> dict[str, str]:
    """The value of an option for each file, and under "" for all others. Raises UserError."""
    values: dict[str, str] = {}
    for text in texts:
        file, _, value = text.rpartition("=")
        if not value or values.setdefault(file, value) != value:
            raise UserError(
                f"{option} {text}: give one value for all files, or one for each, as in {option} FILE=VALUE"
            )
    return values


def parse_partition(text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) < 10):
        raise UserError(f"--partition {text}: must be an integer from 0")
    return int(text)


def parse_value(text: str) -> Json:
    """Parse a value from the command line: JSON if it is valid JSON, and otherwise the text itself."""
    try:
        value: Json = json.loads(text, parse_constant=str)
    except ValueError:
        return text
    return value


def run(arguments: Namespace) -> int:
    """Check recordings. Returns 0 if nothing was found that counts, 1 if something was, and 2 if this is unknown."""
    rule = parse_failure_rule(arguments.fail_on)
    refuse_unwritable(arguments.html)
    options = CheckOptions(
        model=requested_model(arguments),
        settings=Settings(ww_deps=arguments.ww_deps),
        level=arguments.level,
        steps_max=arguments.steps_max,
        ignored=tuple(arguments.ignore),
        initial=arguments.initial,
        cores_max=CORES_MAX if arguments.all or arguments.html else 1,
    )
    log = cast("LogOptions", {name: getattr(arguments, name) for name in LogOptions.__annotations__})
    with read_progress() as progress:
        reading = ReadOptions(
            arguments.format,
            int(arguments.max_size),
            topics=by_file(arguments.topic, "--topic"),
            partitions={
                file: parse_partition(text) for file, text in by_file(arguments.partition, "--partition").items()
            },
            groups=by_file(arguments.group, "--group"),
            sent=arguments.sent,
            progress=progress,
        )
        history, found = check_recordings(
            Recordings(arguments.file, reading), replace(request_of(options, log), rule=rule)
        )
    judgement, losses = judge(found, rule), losses_in(found)
    if arguments.html is not None:
        write_atomically(arguments.html, page_of(history, found, judgement, losses, everything=arguments.all).encode())
    if arguments.json:
        print(json.dumps(as_json(history, found, judgement, losses, arguments)))
    else:
        for line in report(history, found, judgement, everything=arguments.all):
            print(line)
    return EXIT_CODES[judgement.verdict]


def requested_model(arguments: Namespace) -> str | Instance | None:
    """The requested model, or None if it is to be chosen by the operations. Raises UserError."""
    own = ":" in arguments.model
    if arguments.set and not own:
        raise UserError(f"--set {arguments.set[0]} needs a spec of your own: --model path/to/own_spec.py:SPEC")
    if own:
        return instantiate(load_spec(arguments.model), dict(parse_bound(text) for text in arguments.set))
    return None if arguments.model == AUTO else str(arguments.model)


def page_of(
    history: History | None,
    found: CheckResult,
    judgement: Judgement,
    losses: Losses | None,
    *,
    everything: bool = False,
) -> str:
    """The HTML page of a history. `everything` lists and draws much more evidence."""
    from logproof.reports.pages.history_page import Verdict, history_page  # noqa: PLC0415 - loading templates takes time

    verdict = Verdict(judgement, page_headline(found, judgement, losses), tuple(remarks(history, found)), everything)
    return history_page(history, found, verdict, losses)
