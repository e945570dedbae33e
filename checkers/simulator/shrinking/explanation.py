"""Why a simulation has its verdict, for the message of a test."""

from logproof.checkers.account.allowed import is_of_a_test
from logproof.checkers.search.story import describe_violation
from logproof.checkers.simulator.shrinking.causes import describe_causes
from logproof.checkers.simulator.shrinking.shrink import shrink
from logproof.checkers.simulator.simulation import Simulation
from logproof.checkers.simulator.story import build_story
from logproof.checkers.simulator.story.text import story_lines


def explain(simulation: Simulation, shrink_budget: int = 200_000) -> str:
    """Why a run has its verdict: the violation and the story of the shrunk run, or else what was examined."""
    result = simulation.result
    if result.violation is None or result.plan is None:
        return "\n".join((result.verdict, *_describe_losses(simulation), *result.scope.lines()))
    shrunk = None
    if not is_of_a_test(result.violation):
        shrunk = shrink(result.plan, result.violation, shrink_budget, checks=simulation.scenario.checks)
    if shrunk is None:
        further = (f"also violated: {one}" for one in simulation.violations[1:] if is_of_a_test(one))
        return "\n".join((*describe_violation(result.violation), *further, *describe_causes(simulation)))
    story = build_story(shrunk)
    causes = list(describe_causes(simulation))
    return "\n".join((*describe_violation(story.violation), *causes, "", *story_lines(story)))


def _describe_losses(simulation: Simulation) -> list[str]:
    """A run can hold although it has lost messages, if the test, or the settings of a random run, allow that."""
    if not simulation.state.has_cluster or not simulation.state.is_healed:
        return []
    messages = simulation.messages
    if not messages.lost:
        return []
    share = f"{len(messages.lost):,} of {len(messages.acknowledged):,} acknowledged messages"
    return [f"no longer stored, as this run allows: {share}, the first is {messages.lost[0]}"]
