"""Runs of a group whose members subscribe to other topics, under the usual workload and faults.

The first member keeps all topics, so the group must still process every record. No group has the eager sticky
assignor: as in Apache Kafka, it can give a member a partition of a topic that it has left (the finding former-owner).
"""

from dataclasses import replace
from itertools import combinations
from typing import Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.reference.cluster.fuzzers.applications import CHECKS, run_to_the_end
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.options import EVENTS, RunOptions, Size
from logproof.checkers.simulator.profiles import draw_scenario_of
from logproof.checkers.simulator.profiles.systems import draw_system
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.client.events import RestartClient, Subscribe
from logproof.model.deployment import System

CHANGES: Final = 6
LAST_EVENTS: Final = 10
"""The healing follows the last change at once, since the rebalance after another fault would hide a missing one."""


def suited_to_changes(system: System) -> System:
    """Neither a full group nor a rival with its instance id can keep the first member out."""
    (group,) = system.cluster.groups
    assignor = "roundrobin" if group.assignor == "sticky" else group.assignor
    group = replace(group, assignor=assignor, group_max_size=max(group.group_max_size, len(system.consumers)))
    consumers = tuple(
        consumer if consumer.group_instance_id is None else replace(consumer, group_instance_id=number)
        for number, consumer in enumerate(system.consumers)
    )
    return replace(system, cluster=replace(system.cluster, groups=(group,)), consumers=consumers)


def change_subscriptions(choices: Choices, bug: str | None) -> Outcome:
    seed = choices.seed()
    size = Size(topics=choices.between(2, 3, "topics"), groups=1)
    options = RunOptions("groups", bugs_of(bug), events=LAST_EVENTS, size=size)
    system = suited_to_changes(draw_system(choices, options))
    (group,) = system.cluster.groups
    subsets = [topics for count in range(len(group.topics)) for topics in combinations(group.topics, count + 1)]
    simulation = Simulation(draw_scenario_of(choices, system, options, CHECKS), seed)
    simulation.scheduler.caught = Exception
    _, *others = (consumer.number for consumer in simulation.deployment.consumers if consumer.settings.group_id)
    for _ in range(CHANGES):
        simulation.run_events(choices.between(1, 2 * EVENTS // CHANGES, "events until the next change"))
        member = choices.pick(others, "member")
        simulation.perform(Subscribe(member, choices.pick(subsets, "subscription")))
        if choices.flag("it restarts with these topics"):  # the return of a static member begins no rebalance
            simulation.perform(RestartClient(member))
    return run_to_the_end(simulation)
