"""What the commands print and write about a failing run: the verdict at once, and then the story of the shrunk run."""

import json
import sys
from argparse import Namespace
from shlex import quote

from logproof.checkers.counterexample.itf import to_itf
from logproof.checkers.host.files.outputs import ITF, PAGE, PICTURE, write_output
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError, Violated
from logproof.checkers.results.violation import Violation
from logproof.checkers.search.story import describe_violation
from logproof.checkers.simulator.options import EVENTS
from logproof.checkers.simulator.plan import Plan
from logproof.checkers.simulator.reproduce import Failure
from logproof.checkers.simulator.saved.file import Origin, save
from logproof.checkers.simulator.shrinking.shrink import shrink
from logproof.checkers.simulator.story import Story, build_story
from logproof.checkers.simulator.story.text import story_lines
from logproof.cli.report import print_text, saving
from logproof.reports.counterexample import draw, terminal_look
from logproof.reports.progress import text_progress
lazy from logproof.reports.pages.run_page import run_page, run_svg

SHOWN_MAX = 200
"""How many of the last events of a run are printed without --verbose."""


def command_for_seed(arguments: Namespace, seed: int) -> str:
    """The command that repeats one run of a search."""
    options = [f"--{name} {value}" for name in ("bug", "recipe", "property") if (value := getattr(arguments, name))]
    if arguments.events != EVENTS:
        options.append(f"--events {arguments.events}")
    options += [f"--set {setting}" for setting in arguments.set]
    return " ".join([f"logproof simulate {arguments.subject} --seed {seed}", *options])


def report_violation(plan: Plan, violation: Violation, arguments: Namespace, origin: Origin | None = None) -> Plan:
    """Print a violation, shrink its run, and describe and save that. Returns the shrunk plan."""
    print_text(arguments, *describe_violation(violation), f"  after {quantity(violation.event, 'event')}")
    with text_progress() as (report, _):

        def show_progress(events: int, budget_used: float) -> None:
            report(f"shrinking: {quantity(events, 'event')} left, at {budget_used:.0%} of the limit")

        shrunk = shrink(plan, violation, arguments.max_shrink_events, show_progress)
    if shrunk is None:
        print("replaying its events does not reproduce it, so it is neither shrunk nor saved", file=sys.stderr)
        return plan
    story = build_story(shrunk)
    print_text(arguments, "", *story_lines(story, last=None if arguments.verbose else SHOWN_MAX))
    print_text(arguments, *describe_violation(story.violation, is_brief=True))
    command = command_for_seed(arguments, origin.seed) if origin else "logproof replay FILE"
    if arguments.save is not None:
        with saving(arguments):
            save(shrunk, arguments.save, origin)
            command = f"logproof replay {quote(str(arguments.save))}"
            print(f"saved; to replay it: {command}", file=sys.stderr)
    with saving(arguments):
        write_drawings(shrunk, story, arguments, command)
    return shrunk.plan


def write_drawings(failure: Failure, story: Story, arguments: Namespace, command: str) -> None:
    """Write the files that the user asks for. With --verbose, print the trace of the spec that refuses a step."""
    checker = failure.simulation.spec_checker_of(failure.violation)
    options = vars(arguments)
    if arguments.html or options.get("svg"):
        if arguments.html:
            write_output(arguments.html, PAGE, run_page(story, command).encode())
        if options.get("svg"):
            write_output(arguments.svg, PICTURE, run_svg(story).encode())
    if options.get("itf") and checker is None:
        raise UserError(f"--itf {arguments.itf}: ITF has the states of a spec, and no spec has found this; use --html")
    if checker is not None and (options.get("itf") or arguments.verbose):
        violated = Violated(story.violation.step or story.violation.property, checker.trace(), story.violation.found)
        if arguments.verbose:
            title = "What each step changes in the state of the spec, which counts its nodes from 0:"
            drawing = draw(checker.oracle.instance, violated, terminal_look(full=False))
            print_text(arguments, "", title, drawing.removesuffix("\n"))
        if options.get("itf"):
            write_output(arguments.itf, ITF, json.dumps(to_itf(checker.oracle.instance, violated), indent=1).encode())
