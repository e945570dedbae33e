"""The system that `start_cluster` makes of its arguments, without a run."""

from types import SimpleNamespace

from logproof.checkers.simulator.scripted.cluster import start_cluster
from logproof.checkers.simulator.scripted.surroundings import ON_START, OTHER_SYSTEM, setting


def system_of(*topics, **arguments):
    with setting(OTHER_SYSTEM, lambda setup: SimpleNamespace(system=setup.system)), setting(ON_START, None):
        return start_cluster(*topics, **arguments).system
