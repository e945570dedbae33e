"""Shows that each spec that follows the runs of the cluster can refuse a step.

The saved run of a bug goes on to the harm, and is replayed without the specs. So it does not show that they work.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice, product

from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.reference.bugs import REPAIRS_MAX, SavedBugRun, all_bugs, further_runs
from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import Violation
from logproof.checkers.simulator.bugs import bugs_with
from logproof.checkers.simulator.plan import Plan
from logproof.checkers.simulator.reproduce import repeat
from logproof.checkers.simulator.saved.file import read_run
from logproof.checkers.simulator.shrinking.repair import CRASHES, repairs, without_bug
from logproof.checkers.simulator.shrinking.shrink import EventsCase


def bugs_declaring(fact: str, spec: str) -> list[str]:
    return [bug for bug, specs in bugs_with(fact).items() if spec in specs.split()]


def controls_of(spec: str) -> list[tuple[str, ...]]:
    """The bugs of each check that shows that a spec can refuse a step. One bug of a check is enough.

    The first check has the control and the spare ones. Each further control has a check of its own.
    """
    first = *bugs_declaring("control_of", spec), *bugs_declaring("spare_control_of", spec)
    return [first, *((bug,) for bug in bugs_declaring("further_control_of", spec))]


def find_refusal(spec: str, bugs: Sequence[str] = ()) -> tuple[str, Violation] | None:
    """A bug, and a step that the spec refuses in one of its runs, but not in the same events without the bug."""
    runs = [run for bug in bugs or controls_of(spec)[0] for run in (*all_bugs(), *further_runs()) if run.name == bug]
    for plans_of, run in product((saved_plans, new_plans), runs):
        with suppress(UserError):
            for plan in plans_of(run):
                violation = refusal_in(plan, spec)
                if violation and not refusal_in(Plan(without_bug(plan.system, run.name), plan.steps), spec):
                    return run.name, violation
    return None


def saved_plans(run: SavedBugRun) -> Iterator[Plan]:
    saved = read_run(read_json(run.path))
    return islice(repairs(saved.read_plan(requires_all_steps=False)), REPAIRS_MAX)


def new_plans(run: SavedBugRun) -> Iterator[Plan]:
    """The run of a new search, if the model has changed so that the saved run no longer shows the bug."""
    rediscovery = None if run.is_shown() else run.find_again()
    if rediscovery is not None and isinstance(rediscovery.case, EventsCase):
        yield rediscovery.case.plan


def refusal_in(plan: Plan, spec: str) -> Violation | None:
    with suppress(*CRASHES):
        simulation = repeat(plan)
        for violation in simulation.violations:
            checker = simulation.spec_checker_of(violation)
            if checker is not None and checker.oracle.instance.spec.name == spec:
                return simulation.explain(violation)
    return None
