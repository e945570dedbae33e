"""`logproof replay` of the saved choices of a fuzzer."""

from argparse import Namespace
from functools import partial
from shlex import quote

from logproof.checkers.host.files.json_input import JsonFile
from logproof.checkers.host.files.outputs import PICTURE, write_output
from logproof.checkers.reference.fuzzers import fuzzer_of
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError
from logproof.checkers.search.saved import SavedChoices, read_choices
from logproof.checkers.search.story import describe_violation, end_of_story
from logproof.checkers.search.subject import Outcome, Subject
from logproof.checkers.simulator.story import Story
from logproof.checkers.verify.subjects import SUBJECTS
from logproof.cli.debugger import debug_in_model
from logproof.cli.report import Report, emit, no_verdict, print_text
from logproof.outer_tools import FORMATS, load
from logproof.reports.pages.run_page import run_page, run_svg

REPLAY_COMMANDS = {
    "app": "`logproof app --simulate --scenario FILE` and the other arguments of its search",
    "interleave": "`pytest --interleave-replay=FILE`",
}
"""The fuzzers that run a user's code, each with the command that repeats its runs."""


def replay_choices(file: JsonFile, arguments: Namespace) -> int:
    """Returns 1 if the run has a violation, and otherwise 2."""
    for option in "itf", "save", "evidence":
        if getattr(arguments, option):
            raise UserError(f"--{option}: needs the events of a cluster, and {file.name} has the choices of a fuzzer")
    saved = read_choices(file)
    if (command := REPLAY_COMMANDS.get(saved.fuzzer)) is not None:
        story_to_draw(Outcome(), file, arguments)
        return show_stored_story(saved, f"{file.name}: is a run of your own code; repeat it with {command}", arguments)
    if saved.fuzzer.startswith("kafka-"):
        with load(FORMATS["kafka-PART"])(saved, arguments.kafka) as subject:
            return replay_subject(subject, saved, arguments)
    return replay_subject(fuzzer_of(saved, SUBJECTS), saved, arguments)


def replay_subject(subject: Subject, saved: SavedChoices, arguments: Namespace) -> int:
    file = saved.file
    outcome = saved.replay(subject)
    violation = outcome.violation
    if violation is None:
        reason = f"{file.name}: no longer applies: the run does not violate {saved.broken}"
        return show_stored_story(saved, f"{reason}; {saved.explain_pass(subject)}", arguments)

    if violation.property != saved.broken:
        print_text(arguments, f"when it was saved, this run violated another property: {printable(saved.broken)}")

    def lines() -> list[str]:
        story = map(printable, outcome.story()) if arguments.verbose else end_of_story(outcome.story())
        return [*describe_violation(violation), "", *story]

    fields = {"verdict": "violated", "property": violation.property, "violation": violation.as_json()}
    drawn = story_to_draw(outcome, file, arguments)
    report = Report(
        verdict="violated",
        lines=lines,
        json=lambda: {**fields, "story": list(outcome.story())},
        page=None if drawn is None else partial(run_page, drawn, f"logproof replay {quote(str(file.name))}"),
    )
    code = emit(report, arguments)
    if drawn is not None and arguments.svg is not None:
        write_output(arguments.svg, PICTURE, run_svg(drawn).encode())
    if arguments.pdb and outcome.repeat is not None:
        debug_in_model(outcome.repeat)
    return code


def story_to_draw(outcome: Outcome, file: JsonFile, arguments: Namespace) -> Story | None:
    """None unless --html or --svg asks for a drawing. Raises UserError if the run has none."""
    option = next((option for option in ("html", "svg") if getattr(arguments, option)), None)
    if option is None:
        return None
    story = outcome.narrate and outcome.narrate()
    if not isinstance(story, Story):
        raise UserError(f"--{option}: needs the events of a cluster, or a component of the core; {file.name} has none")
    return story


def show_stored_story(saved: SavedChoices, reason: str, arguments: Namespace) -> int:
    """Print what the run did when it was saved, and why there is no verdict now. Returns 2."""
    story = map(printable, saved.story) if arguments.verbose else end_of_story(saved.story)
    print_text(arguments, f"when it was saved, this run violated {printable(saved.broken)}:", *story, "")
    return emit(no_verdict(reason), arguments)
