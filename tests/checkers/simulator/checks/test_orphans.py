"""A partition may stay without an owner only if a static member has restarted while it had to join again for it."""

from dataclasses import replace

import pytest

from logproof.checkers.simulator.checks.convergence import OWNER, find_orphans
from logproof.checkers.simulator.orphans import ORPHANED
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.client import classic_member, events
from logproof.model.protocol import Topic
from logproof.simulator import cluster_with

pytestmark = pytest.mark.slow
SETTLING_MS = 1500


def static_group(protocol):
    """Two static members of a group whose topic has two partitions. No spec checks them."""
    system = cluster_with(Topic("t", partitions=2), producers=0, consumers=0, members=2, protocol=protocol)
    consumers = (replace(consumer, group_instance_id=number) for number, consumer in enumerate(system.consumers))
    return Simulation(Scenario(replace(system, consumers=tuple(consumers)), checks=()))


def members_of(simulation):
    return [consumer.member for consumer in simulation.deployment.consumers]


def restart(simulation, member):
    assert simulation.perform(events.RestartClient(member.client))


def assert_only_orphans(simulation, partitions):
    simulation.heal()
    assert simulation.violation is None
    assert list(simulation.state.expected_stalls.values()) == [ORPHANED]
    assert find_orphans(simulation.state, simulation.cluster.settings.groups[0]) == partitions


def test_a_leader_that_restarts_forgets_to_assign_a_new_partition():
    simulation = static_group("eager")
    simulation.run_for(SETTLING_MS)
    leader = next(member for member in members_of(simulation) if member.assigned_topics)
    simulation.perform(events.GrowTopic(simulation.deployment.operator, "t", partitions=3))
    simulation.run_until(lambda: len(simulation.cluster.metadata.topics["t"]) == 3)
    restart(simulation, leader)
    assert_only_orphans(simulation, 1 << simulation.cluster.metadata.topics["t"][2])


def test_a_cooperative_member_that_restarts_forgets_to_hand_a_partition_over():
    simulation = static_group("cooperative")
    owner, newcomer = members_of(simulation)
    simulation.perform(events.Close(newcomer.client, SETTLING_MS))
    simulation.run_until(lambda: owner.owned.bit_count() == 2)
    simulation.run_until(lambda: owner.owned != owner.assignment)
    moving = owner.owned & ~owner.assignment
    restart(simulation, owner)
    assert_only_orphans(simulation, moving)


@pytest.mark.parametrize("protocol", ["eager", "cooperative"])
def test_a_restart_does_not_excuse_an_assignor_that_leaves_a_partition_out(monkeypatch, protocol):
    right_assign = classic_member.assign

    def leave_out_partition_0(*arguments):
        return {member: partitions & ~1 for member, partitions in right_assign(*arguments).items()}

    monkeypatch.setattr(classic_member, "assign", leave_out_partition_0)
    simulation = static_group(protocol)
    simulation.run_for(SETTLING_MS)
    for member in members_of(simulation):
        restart(simulation, member)
    simulation.heal()
    assert simulation.violation.property == OWNER.name
