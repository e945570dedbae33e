"""Elections: who leads, who may not, and what a restart leaves of a vote."""

from __future__ import annotations

import pytest

from logproof.model.quorum import events
from logproof.model.quorum.node import Settings
from logproof.model.quorum.switches import Switches
from tests.model.quorum.network import A, B, C, Network

pytestmark = pytest.mark.guarantees("QUO-1")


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
    assert (nodes[C].epoch, network.quorum.ballots[C].votes) == (1, {B: False})
