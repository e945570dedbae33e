"""`logproof check`: checks a recorded history, the output of tools or a trace, and explains what is wrong."""

import json
from argparse import ArgumentParser, BooleanOptionalAction, Namespace, _ArgumentGroup
from pathlib import Path
from typing import cast

from logproof.checkers.history.accounting.pipelines import PROMISES
from logproof.checkers.history.anomalies.catalogue import SEVERITY_OF
from logproof.checkers.history.check_history import CheckOptions
from logproof.checkers.history.check_recordings import check_recordings
from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.consistency.hierarchy import LEVELS
from logproof.checkers.history.events.completeness import EVENT_KINDS, MISSING_KINDS
from logproof.checkers.history.events.history import History, Json
from logproof.checkers.history.findings.failure_rule import (
    OTHER_FINDINGS,
    Assessment,
    FailureRule,
)
from logproof.checkers.history.findings.losses import Losses
from logproof.checkers.history.formats.call_outcome import parse_outcomes
from logproof.checkers.history.linearizability.check import STEPS_MAX
from logproof.checkers.history.linearizability.models.catalogue import MODELS
from logproof.checkers.history.linearizability.models.own_model import OwnModel, resolve_model
from logproof.checkers.history.log_options import LogOptions, request_of
from logproof.checkers.history.logs.settings import Settings
from logproof.checkers.history.reading.detect import AUTO, FORMATS, Progress
from logproof.checkers.history.reading.recordings import ReadOptions, Recordings
from logproof.checkers.history.reading.time_order import ORDERS
from logproof.checkers.history.severity import SEVERITIES
from logproof.checkers.host.files.decompress import UNPACKED_BYTES_MAX
from logproof.checkers.results.verdict import UserError
from logproof.cli.help_text import Values
from logproof.cli.options import add_flag, add_list, add_number, add_output, add_verbose
from logproof.cli.report import Report, emit
from logproof.cli.spec_arguments import parse_bound
from logproof.cli.trace_options import TRIES_MAX, add_trace_arguments, refuse_other_options, refuse_trace_options
from logproof.cli.units import size
from logproof.outer_tools import MODES, load
from logproof.reports.history_verdict.json_form import SHOWN_JSON, as_json, losses_in
from logproof.reports.history_verdict.progress import read_progress
from logproof.reports.history_verdict.text import SHOWN, page_headline, remarks, report
from logproof.specs.catalogue import NAMES
lazy from logproof.reports.pages.history_page import Verdict, history_page

CORES_MAX = 12
"""The largest number of contradictions that are searched for each model, for a page or with --verbose."""


def add(parser: ArgumentParser) -> None:
    add = parser.add_argument
    text = "a history, a directory of Jepsen, the output of a tool of Kafka, or a trace; also .gz or .zst; - is stdin"
    add("file", type=Path, nargs="+", metavar="FILE", help=text)
    add("--format", choices=FORMATS, default=AUTO, help=f"the format of the files ({AUTO})")
    text = f"refuse a file that is larger when it is unpacked ({UNPACKED_BYTES_MAX >> 30}GiB)"
    add("--max-size", type=size, default=UNPACKED_BYTES_MAX, metavar="SIZE", help=text)
    text = f"stop with the verdict unknown after N steps of a search ({STEPS_MAX}; at one line of a trace, {TRIES_MAX})"
    add_number(parser, "--max-steps", None, text, least=0)
    add_list(parser, "--set", "BOUND=N", "set a bound of the spec of --spec or --model")
    add("--level", choices=tuple(LEVELS), help="also check a consistency level of logs")
    add_flag(parser, "--ww-deps", "treat the order of records in a log as an order of their transactions")
    text = "what makes the exit code 1, with commas: severities, each with all worse ones, or names of anomalies"
    add("--fail-on", action="append", metavar="LIST", help=f"{text}; repeatable ({FailureRule()})")
    add_verbose(parser, f"show all evidence, not the first {SHOWN} ({SHOWN_JSON} in JSON), and in JSON also the lag")
    add_output(
        parser, "--html", "also write an HTML report with the timeline and all anomalies, or a trace's last steps"
    )
    add_trace_arguments(parser.add_argument_group("options for traces of your implementation"))
    group = parser.add_argument_group("options for histories")
    group.add_argument(
        "--model", default=AUTO, help=f"the kind of object, or a class or spec: path/to/own.py:NAME ({AUTO})"
    )
    text = "the initial value of registers, counters, sets or keys, as JSON or plain text"
    group.add_argument("--initial", type=parse_value, metavar="VALUE", help=text)
    add_list(group, "--ignore", "NAME", "ignore this field, or the operations of this function, which affect no others")
    text = "what a value says about its call, in a history with a row for each call: ok, fail or info"
    add_list(group, "--outcome", "FIELD=VALUE:TYPE", text)
    text = "what gives the order of the events (both are tried if they differ)"
    group.add_argument("--order-by", choices=ORDERS, help=text)
    add_log_arguments(parser.add_argument_group("options for recordings of logs"))
    group = parser.add_argument_group("options for the output of tools, for all such files or for one")
    add_list(group, "--group", "[FILE=]NAME", "its consumer group, which all verifiable consumers otherwise share")
    add_list(group, "--topic", "[FILE=]NAME", "its topic, also in place of the one that it names")
    add_list(group, "--partition", "[FILE=]N", "its partition, if it names none")
    add_list(group, "--sent", "FILE", "an export of what producers have sent and got acknowledged")


def add_log_arguments(group: _ArgumentGroup) -> None:
    """Add the arguments for `LogOptions`."""
    add = group.add_argument
    text = (
        "the recording covers only part of a running system: topics and groups existed before, not every producer "
        "is in it, and a consumer may start anywhere whenever it is assigned (default: only for the output of tools)"
        "; a trace begins in the middle of a run"
    )
    add("--partial", action=BooleanOptionalAction, help=text)
    add_flag(group, "--ends-early", "allow unseen messages, because the consumers may not have polled everything")
    text = f"the files have every event of these kinds, with commas: {', '.join(EVENT_KINDS)}"
    add_list(group, "--complete", "KINDS", text)
    add_list(group, "--missing", "KINDS", f"the files lack some events of these kinds: {', '.join(MISSING_KINDS)}")
    text = "the consumers' isolation level (default: as recorded, else read_committed for a history)"
    add("--isolation", choices=("read_committed", "read_uncommitted"), help=text)
    add_list(group, "--compacted", "TOPIC", "this topic is compacted")
    add_list(group, "--retention", "TOPIC", "its oldest messages may be deleted; orders-0=500 says up to which offset")
    add_list(group, "--recreated", "TOPIC", "this topic was deleted and created again")
    add_list(group, "--pipeline", "IN:OUT", "each committed input of IN must have its output or its copy in OUT")
    add(
        "--promise",
        choices=PROMISES,
        default=PROMISES[0],
        help=f"the delivery guarantee of the pipelines ({PROMISES[0]})",
    )
    text = "what identifies a message: a JSON field of its payload, a header, or key; offset compares no payloads"
    add("--id", metavar="FIELD", help=text)


def values(_subcommand: str) -> Values:
    return {
        "--model": {"": " ".join(MODELS)},
        "--complete": {"": " ".join(EVENT_KINDS)},
        "--missing": {"": " ".join(MISSING_KINDS)},
        "--spec": {"": " ".join(NAMES)},
        "--fail-on": {"": " ".join((*SEVERITIES, *SEVERITY_OF, *OTHER_FINDINGS))},
    }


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
    if not (text.isascii() and text.isdigit() and len(text) < 10):  # nine digits always fit Kafka's int32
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
    if arguments.spec:
        own_options = ArgumentParser()
        add(own_options)
        refuse_other_options(arguments, own_options)
        return int(load(MODES["check --spec"])(arguments))
    refuse_trace_options(arguments)
    if arguments.max_steps is None:
        arguments.max_steps = STEPS_MAX
    options = CheckOptions(
        model=requested_model(arguments),
        settings=Settings(ww_deps=arguments.ww_deps),
        level=arguments.level,
        steps_max=arguments.max_steps,
        initial=arguments.initial,
        cores_max=CORES_MAX if arguments.verbose or arguments.html else 1,
    )
    log = cast("LogOptions", {name: getattr(arguments, name) for name in LogOptions.__annotations__})

    request = request_of(options, log)
    with read_progress() as progress:
        recordings = Recordings(arguments.file, read_options(arguments, progress))
        history, result = check_recordings(recordings, request)

    assessment = result.assessment
    losses = losses_in(result)
    output = Report(
        verdict=assessment.verdict,
        lines=lambda: report(history, result, assessment, everything=arguments.verbose),
        json=lambda: as_json(history, result, assessment, losses, arguments),
        page=lambda: page_of(history, result, assessment, losses, everything=arguments.verbose),
    )
    return emit(output, arguments)


def read_options(arguments: Namespace, progress: Progress) -> ReadOptions:
    """How the files are to be read. Raises UserError."""
    return ReadOptions(
        arguments.format,
        int(arguments.max_size),
        topics=by_file(arguments.topic, "--topic"),
        partitions={file: parse_partition(text) for file, text in by_file(arguments.partition, "--partition").items()},
        groups=by_file(arguments.group, "--group"),
        sent=[*map(Path, arguments.sent)],
        outcomes=parse_outcomes(arguments.outcome),
        progress=progress,
    )


def requested_model(arguments: Namespace) -> str | OwnModel | None:
    """The requested model, or None if it is to be chosen by the operations. Raises UserError."""
    is_custom = ":" in arguments.model
    if arguments.set and not is_custom:
        raise UserError(f"--set {arguments.set[0]} needs a spec of your own: --model path/to/own_spec.py:SPEC")
    if is_custom:
        return resolve_model(arguments.model, dict(parse_bound(text) for text in arguments.set))
    return None if arguments.model == AUTO else str(arguments.model)


def page_of(
    history: History | None,
    result: CheckResult,
    assessment: Assessment,
    losses: Losses | None,
    *,
    everything: bool = False,
) -> str:
    """The HTML page of a history. `everything` lists and draws much more evidence."""
    verdict = Verdict(
        assessment,
        page_headline(result, assessment, losses),
        tuple(remarks(history, result)),
        with_all_evidence=everything,
    )
    return history_page(history, result, verdict, losses)
