"""`logproof replay` of the run of a test on `start_cluster`: repeats its events, tells them, and draws them."""

from argparse import Namespace
from collections.abc import Iterator
from shlex import quote

from logproof.checkers.host.files.json_input import JsonFile
from logproof.checkers.host.files.outputs import PICTURE, write_output
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError, VerdictName
from logproof.checkers.search.story import describe_violation
from logproof.checkers.simulator.saved.scripted_run import read_scripted_run
from logproof.checkers.simulator.story.text import story_lines
from logproof.checkers.simulator.story.whole_run import WholeRun, tell_whole_run
from logproof.cli.report import Report, emit
from logproof.cli.simulate.run_report import SHOWN_MAX
from logproof.reports.pages.scripted_run_page import scripted_run_page, scripted_run_svg
from logproof.reports.run_story import story_as_json


def replay_scripted_run(file: JsonFile, arguments: Namespace) -> int:
    """Returns 1 if the events violate a guarantee, and otherwise 2: the test's assertions are not in the file."""
    for option in ("itf", "evidence", "pdb", "save"):
        if getattr(arguments, option):
            raise UserError(f"--{option}: {arguments.file} is the run of a test, which takes only --html and --svg")
    saved = read_scripted_run(file)
    run = tell_whole_run(saved.plan, saved.calls)
    violation = run.violation
    verdict: VerdictName = "unknown" if violation is None else "violated"
    report = Report(
        verdict=verdict,
        lines=lambda: describe(run, saved.failure, None if arguments.verbose else SHOWN_MAX),
        json=lambda: {
            "verdict": verdict,
            "violation": None if violation is None else violation.as_json(),
            "failure": saved.failure,
            "story": story_as_json(run.narrative),
        },
        page=lambda: scripted_run_page(run, saved.failure, f"logproof replay {quote(str(arguments.file))}", saved.test),
    )
    code = emit(report, arguments)
    if arguments.svg is not None:
        write_output(arguments.svg, PICTURE, scripted_run_svg(run, saved.failure, saved.test).encode())
    return code


def describe(run: WholeRun, failure: str | None, shown_max: int | None) -> Iterator[str]:
    if failure is not None:
        yield printable(f"the test has failed: {failure}")
    if run.violation is None:
        yield "no verdict: the specs refuse none of the saved events; a replay repeats no assertion of the test"
        yield "nor does it repeat the account of records, which needs the test's `allow` and its marks"
    else:
        yield from describe_violation(run.violation)
    yield ""
    yield from story_lines(run.narrative, shown_max)
    yield "the state in the end:"
    yield from (printable(f"  {fact}") for fact in run.last_state)
