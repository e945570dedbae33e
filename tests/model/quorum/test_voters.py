"""Changes of the voters, one at a time."""

from __future__ import annotations

import pytest

from logproof.model.quorum import events
from logproof.model.quorum.node import Role, Settings
from logproof.model.quorum.switches import Switches
from tests.model.quorum.network import A, B, C, D, Network

pytestmark = pytest.mark.guarantees("QUO-4")


def test_an_observer_becomes_a_voter_once_it_has_caught_up() -> None:
    network = Network(Settings(nodes=4))
    network.elect(A)
    assert not network.perform(events.AddVoter(A, D)), "it has not fetched yet"
    network.run(2_000)
    assert network.perform(events.AddVoter(A, D))
    network.run(100)
    assert all(node.log.voters == {A, B, C, D} for node in network.quorum.nodes.values())


def test_a_new_leader_changes_no_voters_before_it_has_committed_in_its_epoch() -> None:
    network = Network(Settings())
    leader = network.elect(A)
    network.isolate(A)
    network.run(10_000)
    new = network.leader()
    new.high_watermark = new.epoch_start_offset
    assert not network.perform(events.RemoveVoter(new.number, A))
    assert leader.log.voters == {A, B, C}


def test_an_uncommitted_change_counts_at_once_and_no_more_when_it_is_truncated() -> None:
    network = Network(Settings())
    old = network.elect(A)
    network.isolate(A)
    assert network.perform(events.RemoveVoter(A, C))
    assert old.log.voters == {A, B}
    network.run(10_000)
    assert network.leader().log.voters == {A, B, C}
    network.cut.clear()
    network.run(10_000)
    assert old.log.voters == {A, B, C}


def test_a_leader_that_is_removed_leads_until_this_is_committed_and_does_not_count_itself() -> None:
    network = Network(Settings())
    leader = network.elect(A)
    network.isolate(A)
    assert network.perform(events.RemoveVoter(A, A))
    network.run(50)
    assert leader.leads
    network.isolate(C)
    network.run(50)
    assert leader.leads, "B alone is no majority of B and C"
    network.cut.clear()
    network.run(1_000)
    assert leader.role is not Role.LEADER
    assert network.leader().number in (B, C)
    assert network.leader().log.voters == {B, C}


@pytest.mark.parametrize("refuses", [False, True])
def test_an_observer_that_has_become_a_voter_without_knowing_it_must_not_refuse_pre_votes(*, refuses: bool) -> None:
    """Apache Kafka 4 refuses: three of four voters are connected, and never elect a leader."""
    network = Network(Settings(nodes=4, switches=Switches(observer_refuses_pre_votes=refuses)))
    network.elect(A)
    network.run(2_000)
    network.cut = {(A, C), (A, D)}
    assert network.perform(events.AddVoter(A, D))
    network.run(2)
    assert [node.log.voters == {A, B, C, D} for node in network.quorum.nodes.values()] == [True, True, False, False]
    network.isolate(A)
    network.run(60_000)
    assert [node.number for node in network.quorum.nodes.values() if node.leads] == ([] if refuses else [B])


@pytest.mark.parametrize(("has_bug", "leaders"), [(False, [B]), (True, [])])
def test_a_leader_that_removes_itself_and_restarts_too_early_hands_over(has_bug, leaders) -> None:
    """With Apache Kafka's rule, the old leader has the longest log, but counts itself out."""
    network = Network(Settings(nodes=2, voters=2, switches=Switches(removed_leader_starts_no_election=has_bug)))
    network.elect(A)
    network.isolate(A)
    assert network.perform(events.RemoveVoter(A, A))
    network.perform(events.Flush(A))
    network.perform(events.Restart(A, 0))
    network.cut.clear()
    network.run(60_000)
    assert [node.number for node in network.quorum.nodes.values() if node.leads] == leaders
