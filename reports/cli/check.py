"""`logproof check`: checks a recorded history, and explains what is wrong with it."""

from __future__ import annotations

import json
from argparse import ArgumentParser, Namespace
from dataclasses import replace
from pathlib import Path

from logproof.checkers.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.files.decompress import UNPACKED_BYTES_MAX
from logproof.checkers.history.anomalies.settings import settings_of
from logproof.checkers.history.check_history import CheckOptions, CheckResult, check_history
from logproof.checkers.history.consistency.hierarchy import LEVELS
from logproof.checkers.history.findings.failure_rule import FailureRule, Judgement, judge, parse_failure_rule
from logproof.checkers.history.findings.losses import Losses
from logproof.checkers.history.findings.severity import SEVERITIES
from logproof.checkers.history.formats.detect import AUTO, FORMATS, read_history
from logproof.checkers.history.history import History, Json
from logproof.checkers.history.linearizability.check import STEPS_MAX
from logproof.checkers.history.linearizability.models.catalogue import MODELS
from logproof.checkers.load_spec import instantiate, load_spec
from logproof.checkers.verdict import EXIT_CODES, UserError
from logproof.reports.cli.history_verdict.json_form import SHOWN_JSON, as_json, losses_in
from logproof.reports.cli.history_verdict.text import SHOWN, page_headline, remarks, report
from logproof.reports.cli.model.units import size
from logproof.reports.cli.spec_arguments import parse_bound
from logproof.specs.language.instance import Instance

CORES_MAX = 12
"""The largest number of contradictions that are searched for each model, for a page or with --all."""


def add(parser: ArgumentParser) -> None:
    """Declare the arguments."""
    parser.add_argument(
        "file",
        type=Path,
        metavar="HISTORY",
        help="the recording, which may be compressed (.gz, .zst); - reads standard input",
    )
    parser.add_argument("--format", choices=FORMATS, default=AUTO, help="the format of the recording (default: auto)")
    parser.add_argument(
        "--max-size",
        type=size,
        default=UNPACKED_BYTES_MAX,
        metavar="SIZE",
        help=f"refuse a file that is larger when it is unpacked (default: {UNPACKED_BYTES_MAX >> 30}GiB)",
    )
    add_recording_arguments(parser)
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
    parser.add_argument(
        "--isolation",
        choices=("read_committed", "read_uncommitted"),
        help="the consumers' isolation level (default: that of the recording, else read_committed)",
    )
    parser.add_argument(
        "--ends-early",
        action="store_true",
        help="allow unseen messages, because the consumers may not have polled everything",
    )


def parse_value(text: str) -> Json:
    """Parse a value from the command line: JSON if it is valid JSON, and otherwise the text itself."""
    try:
        value: Json = json.loads(text, parse_constant=str)
    except ValueError:
        return text
    return value


def run(arguments: Namespace) -> int:
    """Check a history. Returns 0 if nothing was found that counts, 1 if something was, and 2 if this is unknown."""
    rule = parse_failure_rule(arguments.fail_on)
    refuse_unwritable(arguments.html)
    history = read_history(arguments.file, arguments.format, int(arguments.max_size))
    recorded = settings_of(history)
    settings = replace(
        recorded,
        ww_deps=arguments.ww_deps,
        isolation=arguments.isolation or recorded.isolation,
        drained=not arguments.ends_early,
    )
    found = check_history(
        history,
        CheckOptions(
            model=requested_model(arguments),
            settings=settings,
            level=arguments.level,
            steps_max=arguments.steps_max,
            ignored=tuple(arguments.ignore),
            initial=arguments.initial,
            cores_max=CORES_MAX if arguments.all or arguments.html else 1,
        ),
    )
    judgement, losses = judge(found, rule), losses_in(history, found)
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
    history: History, found: CheckResult, judgement: Judgement, losses: Losses | None, *, everything: bool = False
) -> str:
    """The HTML page of a history. `everything` lists and draws much more evidence."""
    from logproof.reports.pages.history_page import Verdict, history_page  # noqa: PLC0415 - loading templates takes time

    verdict = Verdict(judgement, page_headline(found, judgement, losses), tuple(remarks(history, found)), everything)
    return history_page(history, found, verdict, losses)
