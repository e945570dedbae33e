"""`logproof verify` and `logproof replay` with --start or --bootstrap: the guarantees of any broker."""

import math
import shlex
import sys
from argparse import Namespace
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from logproof.checkers.host.files.atomic_write import explained_errors
from logproof.checkers.host.files.json_input import JsonFile
from logproof.checkers.host.files.outputs import BROKER_SCRIPT, free_name, write_output
from logproof.checkers.host.masking import COMMAND, without_secrets
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError, VerdictName
from logproof.checkers.verify.results.coverage import Coverage, overall_verdict
from logproof.checkers.verify.results.runner import Result
from logproof.cli.broker_options import SCRIPTS
from logproof.cli.interruption import interrupt_on_sigterm
from logproof.cli.report import Report, emit
from logproof.cli.verify_output import publish
from logproof.cli.verify_selection import names_without
from logproof.reports.evidence.machine_readable import as_json
from logproof.specs.catalogue.guarantees import GUARANTEES
from logproof.systems.blackbox import report as reported
from logproof.systems.blackbox.broker_traces import TraceCheck
from logproof.systems.blackbox.expected import TRACE, Expected, read_expected
from logproof.systems.blackbox.oracle import VISIBLE
from logproof.systems.blackbox.played import Played
from logproof.systems.blackbox.protocol import Comparison, compare_protocol
from logproof.systems.blackbox.runner import Runner
from logproof.systems.blackbox.steps import SavedScript, other_endings, read_script
from logproof.systems.blackbox.suite import REPEATS, Failure, Verdict, obstacle, verify
from logproof.systems.blackbox.targets import StartedNodes, TargetOptions
from logproof.systems.faults.command import PLACEHOLDER
from logproof.systems.kafka_client.command_config import connection_settings


class Checked(NamedTuple):
    """What came of a run. `replays` has the command that repeats each violated property."""

    verdicts: list[Verdict]
    comparison: Comparison | None
    expected: Expected
    replays: dict[str, str]
    results: list[Result]


def report(text: str) -> None:
    print(printable(text), file=sys.stderr, flush=True)


@contextmanager
def running(arguments: Namespace, nodes: int = 1) -> Iterator[Runner]:
    """The broker that the options name. Raises UserError."""
    if arguments.patience is not None and not 0 < arguments.patience < math.inf:
        raise UserError(f"--patience {arguments.patience:g}: must be a number of seconds above 0")
    security = arguments.command_config and connection_settings(arguments.command_config)
    if arguments.nodes is not None:
        nodes = arguments.nodes
    elif arguments.start is None:
        nodes = 1
    target = TargetOptions(arguments.start, arguments.bootstrap, nodes, arguments.in_memory, security).target()
    runner = Runner(target, arguments.patience, getattr(arguments, "max_seconds", None))
    if not runner.is_started:
        report(f"all topics, groups and ids begin with {runner.prefix}; the topics and groups are removed afterwards")
    try:
        with interrupt_on_sigterm(), runner:
            yield runner
    finally:
        if runner.left and not runner.is_started:
            report(f"not all that begins with {runner.prefix} is removed: {'; '.join(dict.fromkeys(runner.left))}")


def target_words(arguments: Namespace) -> list[str]:
    """The options that name the broker."""
    names = "start", "bootstrap", "nodes", "patience", "command_config"
    given = {f"--{name.replace('_', '-')}": getattr(arguments, name) for name in names}
    given["--start"] = arguments.start and without_secrets(arguments.start)
    words = [word for option, value in given.items() if value is not None for word in (option, str(value))]
    if arguments.in_memory:
        words.append("--in-memory")
    return words


def save(failure: Failure, arguments: Namespace) -> str:
    """Save a script. Returns the command that repeats it, or why there is none."""
    violation = failure.violation
    folder = arguments.scripts or SCRIPTS
    path = free_name(folder / f"{violation.guarantee}-{violation.property}.json", BROKER_SCRIPT)
    saved = SavedScript(failure.script, violation.guarantee, violation.property, arguments.nodes or 1)
    try:
        with explained_errors(path):
            folder.mkdir(parents=True, exist_ok=True)
        write_output(path, BROKER_SCRIPT, saved.as_bytes())
    except UserError as error:
        return f"# {error}"
    return shlex.join(["logproof", "replay", str(path), *target_words(arguments)])


def check_broker(arguments: Namespace, ids: Collection[str]) -> Checked:
    """Check some guarantees. With all of them come random scripts and the protocol. Raises UserError."""
    if invisible := names_without(arguments.ids, VISIBLE):
        raise UserError(f"clients can't see {', '.join(invisible)}; they can see {', '.join(VISIBLE)}")
    wanted = [name for name in VISIBLE if name in ids]
    expected = read_expected(arguments.expected_failures) if arguments.expected_failures else ()
    seed = arguments.seed or 0
    trace_check = trace_check_of(arguments, expected)
    comparison = None
    replays = {}

    with running(arguments) as runner:
        verdicts, random_runs = verify(runner, wanted, arguments.effort, seed, report, expected=expected)
        if random_runs:
            verdicts.append(reported.random_verdict(random_runs))
        if arguments.strict or (arguments.effort != "quick" and len(wanted) == len(VISIBLE)):
            report("comparing its responses with those of Apache Kafka")
            comparison = compare_protocol(runner, is_strict=arguments.strict)
            verdicts.append(reported.protocol_verdict(comparison, is_strict=arguments.strict))
        if trace_check is not None:
            assert isinstance(runner.target, StartedNodes)
            report("checking the steps that it has logged")
            trace_verdict, replays[TRACE] = trace_check.run(runner.target.end_traces())
            verdicts.append(trace_verdict)

    for line in reported.warning_lines(verdicts, expected):
        report(line)
    replays |= {
        failure.violation.property: save(failure, arguments) for verdict in verdicts for failure in verdict.failures
    }
    results = [reported.result_of(verdict, expected, command_for(verdict, replays, arguments)) for verdict in verdicts]
    return Checked(verdicts, comparison, expected, replays, results)


def trace_check_of(arguments: Namespace, expected: Expected) -> TraceCheck | None:
    """The check of the brokers' own steps, if the options ask for it. Raises UserError."""
    if not arguments.specs and "trace" in PLACEHOLDER.findall(arguments.start or ""):
        raise UserError("--start has {trace}: say what the steps must follow, as with --spec isr_contract")
    return TraceCheck(arguments.specs, expected, (arguments.scripts or SCRIPTS) / "traces") if arguments.specs else None


def command_for(verdict: Verdict, replays: Mapping[str, str], arguments: Namespace) -> str:
    """For reports: the command that repeats the first failure of a verdict, or else its check."""
    start = f"--start {shlex.quote(without_secrets(arguments.start or ''))}", f"--start {COMMAND}"
    if verdict.failures:
        return replays[verdict.failures[0].violation.property].replace(*start)
    if verdict.guarantee == TRACE and replays[TRACE]:
        return replays[TRACE]
    only = [verdict.guarantee] if verdict.guarantee in VISIBLE else []
    specs = [word for spec in arguments.specs or () for word in ("--spec", spec)]
    return shlex.join(["logproof", "verify", *only, *target_words(arguments), *specs]).replace(*start)


def verify_broker(arguments: Namespace, ids: Collection[str]) -> int:
    """Check a broker, and publish the results.

    Returns 1 if something is violated or out of date, and 2 if a verdict is missing. A guarantee may be skipped only
    if it was not named, and others were checked.
    """
    if arguments.executor is not None or arguments.jobs is not None:
        raise UserError("--jobs and --executor don't apply to a broker: one process plays all scripts")
    checked = check_broker(arguments, ids)
    pairs = [
        (verdict, result)
        for verdict, result in zip(checked.verdicts, checked.results, strict=True)
        if verdict.guarantee in GUARANTEES
    ]
    covered = [reported.coverage_of(verdict, result) for verdict, result in pairs]
    checked_ids = [verdict.guarantee for verdict, _ in pairs if not verdict.is_skipped]
    skipped = names_without(arguments.ids, checked_ids)
    remarks = [f"no verdict: {', '.join(skipped)} was asked for, and not checked"] if skipped else []
    result = Report(
        verdict=overall_verdict(checked.results, has_enough_evidence=bool(checked_ids) and not skipped),
        lines=lambda: map(printable, (*text_lines(checked, everything=arguments.verbose), *remarks)),
        json=lambda: json_fields(checked, covered),
    )
    return publish(arguments, result, covered, checked.results)


def json_fields(checked: Checked, covered: Collection[Coverage]) -> dict[str, object]:
    statuses = {verdict.guarantee: status_of(verdict) for verdict in checked.verdicts}
    rows = [as_json(coverage, checked.results) | statuses[coverage.guarantee.id] for coverage in covered]
    other_checks = {name: status for name, status in statuses.items() if name not in GUARANTEES}
    if checked.comparison is not None:
        other_checks["protocol"]["differences"] = [
            difference._asdict() for difference in checked.comparison.differences
        ]
    return {"guarantees": rows, **other_checks}


def status_of(verdict: Verdict) -> dict[str, object]:
    """The keys that JSON has beside those of a run without a broker."""
    return {"status": verdict.status, "reason": verdict.reason}


def text_lines(checked: Checked, *, everything: bool) -> Iterator[str]:
    """The verdicts, the violations, the differences and the counts."""
    yield from reported.verdict_lines(checked.verdicts, checked.expected)
    all_failures = (failure for verdict in checked.verdicts for failure in verdict.failures)
    for failure in all_failures:
        yield from (
            "",
            *reported.failure_lines(failure),
            f"  to repeat it: {checked.replays[failure.violation.property]}",
        )
    if checked.comparison is not None and checked.comparison.differences:
        yield from ("", *reported.difference_lines(checked.comparison, everything=everything))
    yield from ("", *reported.summary_lines(checked.verdicts, checked.expected))


def replay_script(file: JsonFile, arguments: Namespace) -> int:
    """Returns 1 if the script violates a property, 0 if all its steps are right, and otherwise 2."""
    saved = read_script(file)
    for name in ("spec", "html", "svg", "itf", "evidence", "save", "pdb"):
        if getattr(arguments, name):
            raise UserError(f"--{name} is not for a script of a broker")
    with running(arguments, saved.nodes) as runner:
        if refusal := obstacle(runner, saved.script):
            _, reason = refusal
            raise UserError(f"{file.name}: can't be played: {reason}")
        results = runner.play([saved.script] * REPEATS + other_endings(saved.script))
    return emit(report_of_replay(runs_that_count(results[:REPEATS], results[REPEATS:])), arguments)


def runs_that_count(repeats: Sequence[Played], endings: Sequence[Played]) -> list[Played]:
    """The runs of the script itself. Unless one has a violation, also the other endings that have one or are stuck."""
    if any(run.violation for run in repeats):
        return list(repeats)
    return [*repeats, *(run for run in endings if run.violation or run.stuck)]


def report_of_replay(runs: Sequence[Played]) -> Report:
    """The story of a run with a violation, or else of one that is stuck or skipped, or else of any."""
    played = min(runs, key=lambda run: (run.violation is None, not (run.stuck or run.skipped)))
    script = played.script
    failed = sum(run.violation is not None for run in runs)
    problem = played.problem
    verdict: VerdictName = "holds"
    if played.violation:
        verdict = "violated"
    elif problem:
        verdict = "unknown"

    found_text = f"{played.violation}, in {failed} of {len(runs)} runs" if played.violation else problem
    head = {"verdict": verdict, "property": played.violation and played.violation.property, "found": found_text}
    conclusion = found_text or f"every response is right, in {REPEATS} runs"
    verdict_lines = f"{verdict}: {conclusion}".splitlines()
    return Report(
        verdict=verdict,
        lines=lambda: map(printable, (*reported.story_lines(script, played.story), *verdict_lines)),
        json=lambda: head | {"steps": list(map(str, script)), "story": played.story},
    )
