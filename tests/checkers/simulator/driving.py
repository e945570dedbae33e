"""Short ways for tests to get a simulation that they lead by hand."""

from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.scenario import ALL_CHECKS, Scenario
from logproof.checkers.simulator.shrinking.shrink import shrink
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.deployment import System


def by_hand(settings, checks=ALL_CHECKS):
    """A cluster without clients, in which nothing happens but the events that a test performs."""
    return Simulation(Scenario(System(settings), checks=checks))


def first_failure(options: RunOptions, seeds, is_wanted=lambda _: True):
    """The result of the first run that goes wrong."""
    results = (simulate(seed, options).result for seed in seeds)
    return next(result for result in results if result.violation and is_wanted(result))


def shrunk(result):
    return shrink(result.plan, result.violation)
