"""Elections: who leads, who may not, and what a restart leaves of a vote."""

from __future__ import annotations

import pytest

from logproof.model.quorum import events
from logproof.model.quorum.node import Role, Settings
from logproof.model.quorum.switches import Switches
from tests.model.quorum.network import A, B, C, Network


@pytest.mark.parametrize("voters", [1, 2, 3, 4, 5])
def test_a_quorum_elects_one_leader_whom_all_others_follow(voters: int) -> None:
    network = Network(Settings(nodes=voters, voters=voters))
    network.run(10_000)
    leader = network.leader()
    others = [node for node in network.quorum.nodes.values() if node is not leader]
    assert all((node.role, node.leader, node.epoch) == (Role.FOLLOWER, leader.number, leader.epoch) for node in others)
    assert leader.high_watermark == leader.log.end_offset > 0


def test_a_leader_that_is_cut_off_resigns_and_the_others_elect_another() -> None:
    network = Network(Settings())
    old = network.elect(A)
    network.isolate(A)
    network.run(10_000)
    assert old.role is not Role.LEADER
    assert network.leader().number in (B, C)
    assert network.leader().high_watermark == 2


@pytest.mark.parametrize(("has_pre_vote", "is_deposed"), [(True, False), (False, True)])
def test_a_voter_that_was_cut_off_deposes_the_leader_only_without_pre_votes(
    *, has_pre_vote: bool, is_deposed: bool
) -> None:
    network = Network(Settings(switches=Switches(no_pre_vote=not has_pre_vote)))
    epoch = network.elect(A).epoch
    network.isolate(C)
    network.run(20_000)
    network.cut.clear()
    network.run(10_000)
    assert (network.leader().epoch > epoch) == is_deposed
    assert (network.quorum.nodes[C].epoch > epoch) == is_deposed


@pytest.mark.parametrize("has_fetched", [True, False])
def test_a_follower_grants_pre_votes_only_until_it_has_fetched_from_its_leader(*, has_fetched: bool) -> None:
    network = Network(Settings())
    network.elect(A)
    network.isolate(A)
    network.quorum.nodes[B].has_fetched = has_fetched
    network.quorum.nodes[C].timer = network.now
    network.perform(events.Poll(C, 0))
    network.run(5)
    assert network.quorum.nodes[C].leads != has_fetched


def test_a_vote_survives_a_restart() -> None:
    network = Network(Settings(switches=Switches(no_pre_vote=True)))
    network.isolate(C)
    nodes = network.quorum.nodes
    nodes[A].timer = 0
    network.perform(events.Poll(A, 0))
    network.perform(events.HandleVote(B, A))
    network.perform(events.Restart(B, 0))
    assert (nodes[B].voted, nodes[B].epoch) == (A, 1)
    network.cut.clear()
    nodes[C].timer = 0
    network.perform(events.Poll(C, 0))
    network.perform(events.HandleVote(B, C))
    assert (nodes[C].epoch, network.quorum.ballots[C].answers) == (1, {B: False})


def test_a_leader_that_restarts_does_not_lead_or_vote_in_its_epoch() -> None:
    network = Network(Settings())
    leader = network.elect(A)
    epoch = leader.epoch
    network.perform(events.Restart(A, 0))
    assert (leader.role, leader.epoch, leader.leader) == (Role.RESIGNED, epoch, A)
    network.run(10_000)
    assert network.leader().epoch > epoch


def test_the_most_advanced_voter_succeeds_a_leader_that_resigns() -> None:
    network = Network(Settings())
    network.elect(A)
    network.isolate(B)
    network.perform(events.Append(A))
    network.run(50)
    network.cut.clear()
    network.perform(events.Resign(A))
    network.run(100)
    assert network.leader().number == C


def test_a_candidate_with_an_outdated_log_is_not_elected() -> None:
    network = Network(Settings())
    network.elect(A)
    network.isolate(C)
    network.perform(events.Append(A))
    network.run(50)
    network.isolate(A)
    for number in (B, C):
        network.quorum.nodes[number].has_fetched = False
    network.quorum.nodes[C].timer = network.now
    network.perform(events.Poll(C, 0))
    network.run(20)
    assert not network.quorum.nodes[C].leads
    network.run(10_000)
    assert network.leader().number == B
