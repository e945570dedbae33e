"""`logproof app`: searches for the fault that makes an application lose or repeat messages."""

from __future__ import annotations

import json
from argparse import ArgumentParser, Namespace
from dataclasses import replace
from pathlib import Path
from shlex import join
from typing import TYPE_CHECKING

from logproof.checkers.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.printable import printable
from logproof.checkers.verdict import EXIT_CODES, UserError
from logproof.cli.interruption import on_interrupt
from logproof.systems.applications.application import (
    PROMISES,
    Application,
    Task,
    default_values,
    messages_of,
    read_values,
)

if TYPE_CHECKING:
    from logproof.systems.applications.faults import Scenario

SAVED = Path("logproof-scenario.json")


def add(parser: ArgumentParser) -> None:
    """Declare the arguments."""
    parser.add_argument(
        "program",
        nargs="*",
        metavar="-- COMMAND",
        help="starts the application, with KAFKA_BOOTSTRAP_SERVERS; {bootstrap} and {directory} are replaced",
    )
    parser.add_argument("--input", metavar="TOPIC", help="the topic that it reads")
    parser.add_argument("--output", action="append", metavar="TOPIC", help="a topic that it writes; repeatable")
    parser.add_argument("--promise", action="append", choices=PROMISES, help="repeatable (at-least-once)")
    parser.add_argument("--records", type=Path, metavar="FILE", help="the payloads of the input, one on each line")
    parser.add_argument("--id", metavar="FIELD", help="the field that an output has in common with its input")
    parser.add_argument("--key", metavar="FIELD", help="the field of a payload that is its key")
    parser.add_argument("--scenario", type=Path, metavar="FILE", help="repeat a saved scenario instead of searching")
    parser.add_argument("--save", type=Path, metavar="FILE", help=f"where a violation is saved ({SAVED})")
    parser.add_argument("--thorough", action="store_true", help="place faults at every request, not at three of a kind")
    parser.add_argument("--jobs", type=int, metavar="N", help="how many scenarios run at once (4 for each core)")
    parser.add_argument(
        "--patience", type=float, default=15.0, metavar="SECONDS", help="without progress, it is stuck then (15)"
    )
    parser.add_argument("--html", type=Path, metavar="FILE", help="also write a page")
    parser.add_argument("--json", action="store_true", help="print one JSON object")


def task_of(arguments: Namespace) -> tuple[Task, list[Scenario] | None]:
    """What is asked, and the scenario of a file. Raises UserError."""
    from logproof.systems.applications.scenario_file import load_scenario  # noqa: PLC0415 - --help starts without

    if arguments.scenario is not None:
        for name in ("input", "output", "promise", "records", "id", "key", "thorough"):
            if getattr(arguments, name):
                raise UserError(f"--{name} does not go with --scenario, whose file has all but the command")
        task, scenario = load_scenario(arguments.scenario)
        return task, [scenario]
    if arguments.input is None:
        raise UserError("name the topic that the application reads, as in --input in")
    values = default_values() if arguments.records is None else read_values(arguments.records)
    outputs, promises = (tuple(dict.fromkeys(it)) for it in (arguments.output or (), arguments.promise or ()))
    messages = messages_of(values, arguments.id, arguments.key)
    return Task(arguments.input, outputs, promises or ("at-least-once",), messages, arguments.id), None


def run(arguments: Namespace) -> int:
    """Returns 0 if the promises hold in all scenarios, 1 if one is broken, and 2 if there is no verdict."""
    from logproof.reports import application_search  # noqa: PLC0415
    from logproof.reports.progress import text_progress  # noqa: PLC0415
    from logproof.systems.applications.scenario_file import save_scenario  # noqa: PLC0415
    from logproof.systems.applications.search import SearchOptions, search_application  # noqa: PLC0415

    task, scenarios = task_of(arguments)
    saved = arguments.save or (SAVED if scenarios is None else None)
    for path in (saved, arguments.html):
        refuse_unwritable(path)
    application = Application(tuple(arguments.program), patience=arguments.patience)
    with text_progress() as (progress, latest):
        on_interrupt(lambda: f"unknown: interrupted at {latest()}")
        options = SearchOptions(is_thorough=arguments.thorough, scenarios=scenarios, progress=progress)
        options = options if arguments.jobs is None else replace(options, jobs=arguments.jobs)
        search = search_application(application, task, options)
    lines, result = list(application_search.lines_of(search)), application_search.as_json(search)
    if search.violation is not None and saved is not None:
        save_scenario(saved, task, search.violation.scenario)
        result["scenario"] = str(saved)
        lines.append(
            f"\nAgain: {printable(join(['logproof', 'app', '--scenario', str(saved), '--', *arguments.program]))}"
        )
    print(json.dumps(result) if arguments.json else "\n".join(lines))
    if arguments.html is not None:
        write_atomically(arguments.html, application_search.as_page(search).encode())
    return EXIT_CODES[search.verdict]
