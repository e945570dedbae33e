"""`logproof app`: searches for the fault that makes an application lose or repeat messages."""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace
from dataclasses import replace
from functools import partial
from pathlib import Path
from shlex import join
from typing import NamedTuple

from logproof.checkers.host.files.outputs import (
    SCENARIO,
    free_name,
    refuse_shared_files,
    write_output,
)
from logproof.checkers.host.masking import COMMAND, masked_words, without_secrets
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import EXIT_CODES, UserError
from logproof.cli.interruption import on_interrupt
from logproof.cli.options import add_output
from logproof.cli.report import Report, emit, render
from logproof.systems.applications.application import EXPECTATIONS, PROMISES, Application, Task
from logproof.systems.applications.modes import Mode, search_of
from logproof.systems.applications.process import printed_effects
from logproof.systems.applications.records import read_lines, with_input
from logproof.systems.schema_registry.avro import read_schemas
from logproof.systems.wire.topic_option import topic_in
lazy from logproof.reports.progress import text_progress
lazy from logproof.systems.applications.faults import Script
lazy from logproof.systems.applications.report import as_json, as_page, lines_of
lazy from logproof.systems.applications.scenario_file import encode_scenario
lazy from logproof.systems.applications.search import Search, SearchOptions
lazy from logproof.systems.applications.simulated.saved_run import SavedRun, load_run

DEFAULT_SCENARIO_FILE = Path("logproof-scenario.json")
OWN_COMMANDS = "feed", "effects", "decode"
REPEATED_OPTIONS = {
    "feed": None,
    "effects": None,
    "decode": None,
    "port": 0,
    "registry-port": 0,
    "jobs": None,
    "patience": 15.0,
}
"""The options that a saved scenario does not have, with their defaults."""
SAVED_OPTIONS = ("input", "output", "promise", "expect", "records", "id", "output_id", "schema", "key", "topic", "deep")
"""The options for which a saved scenario stands."""


class Requested(NamedTuple):
    """The task and, with --scenario, the faults and the simulated run of that file."""

    task: Task
    script: Script | None = None
    saved_run: SavedRun | None = None


def add(parser: ArgumentParser) -> None:
    add = parser.add_argument
    text = "starts the application, with KAFKA_BOOTSTRAP_SERVERS; {bootstrap} and {directory} are replaced"
    add("program", nargs="*", metavar="-- COMMAND", help=text)
    add("--input", action="append", metavar="TOPIC", help="a topic that it reads; repeatable")
    add(
        "--feed", metavar="COMMAND", help="in place of --input: hands over its standard input; exits with 0 if accepted"
    )
    add("--output", action="append", metavar="TOPIC", help="a topic that it writes; repeatable")
    add("--effects", metavar="COMMAND", help="prints what it has stored elsewhere, one record on each line")
    add("--promise", action="append", choices=PROMISES, help="what it guarantees; repeatable (at-least-once)")
    add("--expect", choices=EXPECTATIONS, help="what outputs must match: the input, or a run without faults (input)")
    add("--records", type=Path, metavar="FILE", help="the input: a payload on each line, or the output of kcat -J")
    add("--id", metavar="FIELD", help="the field that an output has in common with its input")
    add("--output-id", metavar="FIELD", help="where an output has that field, if its path differs")
    add("--key", metavar="FIELD", help="the field of a payload that is its key")
    add("--topic", action="append", metavar="NAME[:PARTITIONS]", help="create this topic in advance; repeatable")
    add("--port", type=int, default=0, metavar="N", help="listen on this port and the next two, one scenario at a time")
    add("--health-check", action="store_true", help="in production, it is restarted when its consumer has stopped")
    add("--fixed-partitions", action="store_true", help="in production, its input never gets more partitions")
    add("--scenario", type=Path, metavar="FILE", help="repeat a saved scenario instead of searching")
    add_output(parser, "--save", f"where a violation is saved ({DEFAULT_SCENARIO_FILE})", SCENARIO)
    add("--deep", action="store_true", help="faults at every request, and outages of five minutes")
    add("--max-seconds", type=float, metavar="N", help="end the search after this time, and say what is left")
    add("--keep-going", action="store_true", help="go on after a violation, and show one for each cause")
    add("--keep", type=Path, metavar="DIRECTORY", help="keep the logs, files and topics of each run in this directory")
    add("--jobs", type=int, metavar="N", help="how many scenarios run at once (up to 12 for each core; 1 if simulated)")
    add(
        "--patience",
        type=float,
        default=15.0,
        metavar="SECONDS",
        help="how much longer than usual it may be idle before it counts as stuck (15)",
    )
    add_output(parser, "--html", "also write an HTML report")
    add = parser.add_argument_group("payloads that are not JSON").add_argument
    add("--decode", metavar="COMMAND", help="prints the payload on its standard input as JSON")
    add("--schema", action="append", metavar="[TOPIC=]FILE", help="an Avro schema; the records are JSON; repeatable")
    add("--registry-port", type=int, default=0, metavar="N", help="the port of SCHEMA_REGISTRY_URL (any that is free)")
    add = parser.add_argument_group("a program of asyncio or Java in virtual time").add_argument
    add("--simulate", action="store_true", help="run it under seeded faults and timing, which repeat exactly")
    add("--seeds", type=int, metavar="N", help="how many seeds (300, or 3,000 with --deep)")
    add("--seed", type=int, metavar="N", help="only this seed, or the first of --seeds")
    add("--pdb", action="store_true", help="repeat the run of --scenario in the debugger")


def parse_request(arguments: Namespace) -> Requested:
    """What is to be run, from the options or from a saved scenario. Raises UserError."""
    if arguments.scenario is not None:
        for name in SAVED_OPTIONS:
            if getattr(arguments, name):
                option = name.replace("_", "-")
                raise UserError(f"--{option} does not go with --scenario, whose file has all but the command")
        return Requested(*load_run(arguments.scenario))
    inputs, outputs, promises = (
        tuple(dict.fromkeys(names or ())) for names in (arguments.input, arguments.output, arguments.promise)
    )
    topics = dict(map(topic_in, arguments.topic or ()))
    expect = arguments.expect or "input"
    task = Task(inputs, outputs, promises or ("at-least-once",), id_field=arguments.id, expect=expect, topics=topics)
    task = replace(task, output_id_field=arguments.output_id, schemas=read_schemas(arguments.schema or (), inputs))
    lines = None if arguments.records is None else read_lines(arguments.records)
    return Requested(with_input(task, lines, arguments.key, arguments.decode))


def application_of(arguments: Namespace) -> Application:
    return Application(
        tuple(arguments.program),
        effects=None if arguments.effects is None else partial(printed_effects, arguments.effects),
        patience=arguments.patience,
        port=arguments.port,
        feed=arguments.feed,
        decode=arguments.decode,
        has_health_check=arguments.health_check,
        registry_port=arguments.registry_port,
        has_fixed_partitions=arguments.fixed_partitions,
    )


class SearchReporter:
    """Saves a violation as soon as it is seen, and reports how far the search has come whenever it ends."""

    def __init__(self, arguments: Namespace) -> None:
        self.arguments = arguments
        self.path: Path | None = arguments.save
        if arguments.save is None and arguments.scenario is None:
            self.path = free_name(DEFAULT_SCENARIO_FILE, SCENARIO)
        self.search: Search | None = None
        self.saved_content = b""
        self.write_error = ""

    def update(self, search: Search) -> None:
        """Note the state of the search, and save its best violation, unless that has been done."""
        self.search = search
        if self.path is None or search.failure is None:
            return
        content = search.findings[0].saved_run.encode() or encode_scenario(search.task, search.failure.script)
        if content != self.saved_content:
            try:
                write_output(self.path, SCENARIO, content)
                self.saved_content = content
                self.write_error = ""
            except UserError as error:
                self.write_error = str(error)

    def command(self, *, is_for_a_file: bool) -> str:
        """The command that repeats the violation, if there is one. A file gets none of the user's own commands."""
        arguments = self.arguments
        path = self.path if self.saved_content else arguments.scenario
        if path is None or self.search is None or self.search.failure is None:
            return ""
        words = ["logproof", "app"]
        if self.search.findings[0].saved_run:
            words.append("--simulate")
        words += ["--scenario", str(path)]
        shown = (lambda _: COMMAND) if is_for_a_file else without_secrets
        for name, default in REPEATED_OPTIONS.items():
            if (value := getattr(arguments, name.replace("-", "_"))) != default:
                words += [f"--{name}", shown(str(value)) if name in OWN_COMMANDS else str(value)]
        if arguments.health_check:
            words.append("--health-check")
        return printable(join([*words, "--", *([COMMAND] if is_for_a_file else masked_words(arguments.program))]))

    def report(self, search: Search) -> Report:
        command = self.command(is_for_a_file=False)
        again = ["", f"Again: {command}"] if command else []
        saved = {"scenario": str(self.path)} if self.saved_content else {}
        return Report(
            verdict=search.verdict,
            lines=lambda: [*lines_of(search), *again],
            json=lambda: as_json(search) | saved,
            page=lambda: as_page(search, self.command(is_for_a_file=True)),
        )

    def interrupted(self, progress: str) -> str:
        """What is printed after Ctrl-C."""
        if self.search is None or not (self.search.findings or self.search.planned):
            reason = f"interrupted at {progress}"
            report = Report(lines=lambda: [f"unknown: {reason}"], json=lambda: {"verdict": "unknown", "reason": reason})
            return render(report, self.arguments)
        self.search.ended_by = "the search was interrupted"
        if not self.search.doubt and not self.search.findings:
            self.search.doubt = f"interrupted at {progress}"
        return render(self.report(self.search), self.arguments)


def run(arguments: Namespace) -> int:
    """Returns 0 if the promises hold in all scenarios, 1 if one is broken, and 2 if there is no verdict."""
    task, script, saved = parse_request(arguments)
    application = application_of(arguments)
    run_search = search_of(application, Mode(arguments.simulate, arguments.seeds, arguments.seed, saved, arguments.pdb))
    reporter = SearchReporter(arguments)
    refuse_shared_files({"--save": reporter.path, "--html": arguments.html})
    with text_progress() as (show, latest):

        def progress(search: Search, text: str) -> None:
            reporter.update(search)
            if not arguments.pdb:
                show(text)

        on_interrupt(lambda: reporter.interrupted(latest()))
        options = SearchOptions(
            jobs=arguments.jobs,
            is_thorough=arguments.deep,
            script=script,
            budget=arguments.max_seconds,
            keeps_going=arguments.keep_going,
            keep=arguments.keep,
            progress=progress,
        )
        search = run_search(application, task, options)
    reporter.update(search)
    try:
        emit(reporter.report(search), arguments)
    except UserError as error:
        if not search.findings:  # a violation keeps its exit code, even if the report can't be written
            raise
        reporter.write_error = reporter.write_error or str(error)
    if reporter.write_error:
        print(f"logproof: {printable(reporter.write_error)}", file=sys.stderr)
    return EXIT_CODES[search.verdict]
