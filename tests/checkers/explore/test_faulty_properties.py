"""A property of any kind can meet a fault itself. Each engine reports that, and its counterexample replays."""

from dataclasses import replace

import pytest

from logproof.checkers.counterexample.replay import Replayed, replay_violation
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.liveness.liveness import check_liveness
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.random_walk import walk
from logproof.specs.language import Eventually, Int, Record, Spec
from logproof.specs.language.instance import at


class Countdown(Record):
    """How many steps are left."""

    left = Int(0, 2)


def start(s: Countdown) -> None:
    """Two steps are left."""
    s.left = 2


def count_down(s: Countdown) -> bool:
    """One step less."""
    if s.left == 0:
        return False
    s.left -= 1
    return True


def divides(s: Countdown) -> bool:
    """It divides by zero in the end."""
    return 2 // s.left > 0


def step_divides(before: Countdown, after: Countdown) -> bool:
    """It divides by zero in the last step."""
    return before.left // after.left > 0


COUNTDOWN = Spec("countdown", "Counts down to zero.", Countdown, start, (count_down,))
PROPERTIES = {"invariants": (divides,), "step_properties": (step_divides,), "constraints": (divides,)}


def assert_replays(instance, verdict):
    assert (verdict.broken, verdict.trace.depth) == ("assertion", 2)
    assert isinstance(replay_violation(instance, verdict), Replayed)


@pytest.mark.parametrize("kind", PROPERTIES)
def test_searches_and_walks_report_the_fault(kind):
    instance = at(replace(COUNTDOWN, **{kind: PROPERTIES[kind]}))
    assert_replays(instance, explore(instance, SearchOptions()).verdict)
    assert_replays(instance, walk(instance, seed=0, walks=1, depth=5).verdict)


def test_the_fault_of_a_goal_replays():
    instance = at(replace(COUNTDOWN, liveness=(Eventually("it divides", divides, ()),)))
    assert_replays(instance, check_liveness(instance, None, SearchOptions()).verdicts["it divides"])
