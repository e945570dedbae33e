"""How a check or a state machine becomes a test, and what its failure says."""

import msgspec
import pytest
from hypothesis.internal.conjecture import providers
from hypothesis.statistics import collector, describe_statistics

from logproof.checkers.counterexample.file_format import from_violation, save
from logproof.checkers.explore.check_spec import check_spec
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.results.verdict import Violated
from logproof.checkers.search.story import describe_violation
from logproof.checkers.simulator.saved import file as saved_run
from logproof.checkers.simulator.shrinking.shrink import shrink
from logproof.checkers.simulator.story import build_story
from logproof.checkers.simulator.story.text import story_lines
from logproof.checkers.verify.model_checking import evidence_of, search_violation
from logproof.reports.counterexample import draw
from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.language.instance import at
from logproof.testing.kept_files import shorten_path
from logproof.testing.message import message_look
from logproof.testing.pytest_plugin import kept_file
from tests.guarantees.injected_bugs import find_injected_bug
from tests.guarantees.machines import run_machine
from tests.guarantees.plugin import is_long
from tests.guarantees.shared_outcomes import outcome_of
from tests.guarantees.summary import BROKEN, CAUSE, CHECK, FAILING_SEED, OUTCOME


@pytest.fixture(autouse=True)
def without_imported_constants(request, monkeypatch):
    """Keep the examples of a seed independent of the tests that a worker has run before.

    Newer versions of Hypothesis also draw the constants in all imported modules, and have no setting against that.
    A session with `--hypothesis-profile` keeps these constants.
    """
    if hasattr(providers, "Constants") and not request.config.option.hypothesis_profile:
        monkeypatch.setattr(providers, "_get_local_constants", providers.Constants, raising=False)
        monkeypatch.setattr(providers, "CONSTANTS_CACHE", {}, raising=False)


@pytest.fixture
def bug(request):
    """The known bug that `--bug` injects, or None."""
    name = request.config.option.bug
    return find_injected_bug(name) if name else None


@pytest.fixture(scope="session")
def selected_checks(request):
    """They all start with the first that has no result. A session with a bug is meant to fail before that."""
    items = () if request.config.option.bug or is_long(request.config) else request.session.items
    return [item.callspec.params["check"] for item in items if item.get_closest_marker("in_catalogue")]


@pytest.fixture
def verify(request, run_check):
    """Run a check, and count its outcome for the verdicts at the end of the session."""

    def run(check):
        request.node.user_properties.append((CHECK, check.name))
        outcome = run_check(check)
        request.node.user_properties.append((OUTCOME, msgspec.json.encode(outcome).decode()))
        return outcome

    return run


@pytest.fixture
def run_check(request, bug, session_folder, selected_checks):
    """Run a check. If a spec is violated, the test fails with the shortest counterexample, which is saved."""

    def fail_if_violated(instance, verdict):
        if isinstance(verdict, Violated):
            file = kept_file(request, ".json")
            save(from_violation(instance, verdict, instance.spec.name), file)
            blame_property(request, instance.spec, verdict.broken)
            story = draw(instance, verdict, message_look())
            pytest.fail(f"{story}\nto replay: logproof replay {shorten_path(file)}", pytrace=False)

    def run(check):
        for expected in bug.violations_of(check) if bug else ():
            fail_if_violated(expected.instance, search_violation(expected).verdict)
        is_as_in_verify = check is request.node.callspec.params["check"]
        outcome = outcome_of(check, session_folder, selected_checks) if is_as_in_verify else check.run()
        subject = check.evidence[0].subject if check.evidence else None
        if outcome.problem and outcome.verdict == "violated" and outcome.caught is None and subject in NAMES:
            instance = at(find_spec(subject), **outcome.figures.get("bounds", {}))
            fail_if_violated(instance, check_spec(instance, SearchOptions(workers=1)).verdict)
        if outcome.problem:
            fail_with_outcome(request, check, outcome)
        return outcome

    return run


def blame(request, guarantee, broken):
    request.node.user_properties += (BROKEN, guarantee), (CAUSE, f"{guarantee} {broken}")


def blame_property(request, spec, name):
    guarantees = [evidence.guarantee for evidence in evidence_of(spec) if evidence.property == name]
    if guarantees:
        request.node.user_properties.append((BROKEN, guarantees[0]))


def fail_with_outcome(request, check, outcome):
    """The run of a fuzzer is shrunk and told at the end of the session, once for each property."""
    properties = request.node.user_properties
    command = check.command
    if (seed := outcome.failing_seed) is not None:
        blame(request, outcome.breaks, seed.broken)
        properties.append((FAILING_SEED, tuple(seed)))
        command = seed.command
    elif outcome.breaks or outcome.caught or outcome.verdict == "unknown":
        properties.append((BROKEN, outcome.breaks))
    if check.group == "bugs":
        properties.append((CAUSE, "the saved run of a bug has changed"))
    pytest.fail(f"{outcome.problem}\nto reproduce: {command}", pytrace=False)


def fail_with_story(request, failure):
    """Save a run, and fail with its story."""
    file, reported = kept_file(request, ".json"), build_story(failure)
    saved_run.save(failure, file)
    blame(request, reported.violation.guarantee, reported.violation.property)
    story = "\n".join((*describe_violation(reported.violation), *story_lines(reported, 200)))
    pytest.fail(f"{story}\nto replay: logproof replay {shorten_path(file)}", pytrace=False)


@pytest.fixture
def fail_with_run(request):
    """Fail because of the result of a run. It is shrunk first."""

    def fail(result):
        if small := shrink(result.plan, result.violation, 100_000):
            fail_with_story(request, small)
        blame(request, result.violation.guarantee, result.violation.property)
        pytest.fail(str(result.violation), pytrace=False)

    return fail


@pytest.fixture
def drive(request, bug, fail_with_run):
    """Let Hypothesis drive a machine: a few seeded runs, or many random ones with `--hypothesis-profile long`.

    Hypothesis shrinks the steps of a failing run, and then the engine shrinks its events. With a known bug, the run
    that is kept of it comes last, since few bugs show in so few runs.
    """

    def note_statistics(statistics):
        """The plugin of Hypothesis shows this attribute, but sets it only for tests with `@given`."""
        request.node.hypothesis_statistics = describe_statistics({**statistics, "nodeid": request.node.nodeid})

    def run(machine):
        switch = bug and bug.switch_of(machine)
        with collector.with_value(note_statistics):
            found = run_machine(machine, switch)
        if found is not None:
            fail_with_run(found)
        if switch and (kept := saved_run.known_run(switch)) and (failure := kept.replay()):
            fail_with_story(request, failure)

    return run
