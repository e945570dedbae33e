"""Rebalancing: one owner in a generation, static members, fail-over, and groups that settle.

pytest tests/guarantees/test_rebalancing.py -v
pytest tests/guarantees -k GRP-1

Each scenario runs on the reference cluster. The docstring of `test_offsets.py` says how to read one.
"""

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from logproof import check_history
from logproof.model.client import events as clients
from logproof.simulator import (
    CloseConsumer,
    Coordinator,
    Error,
    Isolate,
    Kill,
    Pause,
    Stall,
    Topic,
    explain,
    start_cluster,
)
from logproof.testing.strategies import run_under_faults
from tests.guarantees.cases import checks_of
from tests.guarantees.components import drive_components
from tests.guarantees.drawn_faults import with_drawn_faults
from tests.guarantees.machines import cases_of, choice
from tests.guarantees.scenarios import STATIC, kinds_with, scenario
from tests.guarantees.test_offsets import Offsets
from tests.usual_settings import ASSIGNS_AT_ONCE


@scenario("GRP-1.owner", fails_with="revocation_forgotten")
def test_a_partition_has_one_owner_in_a_generation(kind):
    with start_cluster(Topic("orders", partitions=2), **kind.group_of(2)) as cluster:
        first, second = cluster.members
        cluster.apply(Kill(second))
        cluster.wait_for_rebalance()
        cluster.apply(Stall(first, duration_ms=400))  # it can give up no partition before its next poll
        cluster.end_faults()
        cluster.run_for(300)
        assert (cluster.owned_by(first), cluster.owned_by(second)) == (["orders-0", "orders-1"], [])

        cluster.run_until(lambda: cluster.owned_by(second))
        assert sorted(map(cluster.owned_by, cluster.members)) == [["orders-0"], ["orders-1"]]


@scenario("GRP-1.fenced", fails_with="unknown_member_joins", fails_in="eager")
def test_a_fenced_member_does_not_change_the_group(kind):
    with start_cluster("orders", late_members=1, **kind.group_of(2)) as cluster:
        zombie, other = cluster.members
        cluster.start_member(other)  # a rebalance begins
        late_join = cluster.hold(kind.join_api, sender=zombie)
        cluster.apply(Pause(zombie))
        cluster.wait_for_rebalance()
        group = cluster.group()
        assert late_join.request.member_id not in group.member_ids

        response = late_join.deliver()
        assert cluster.group() == group
        assert response.error is Error.UNKNOWN_MEMBER_ID


@scenario("GRP-2.eager", fails_with="partitions_kept_while_joining", only=kinds_with("eager"))
def test_eager_members_give_up_all_partitions_first(kind):
    with start_cluster(Topic("orders", partitions=2), **kind.group_of(2)) as cluster:
        first, second = cluster.members
        assert len(cluster.owned_by(first)) == 1
        cluster.apply(CloseConsumer(second, downtime_ms=2000))
        join = cluster.hold("JoinGroup", sender=first)
        assert cluster.owned_by(first) == []

        join.deliver()
        cluster.wait_for_rebalance()
        assert cluster.owned_by(first) == ["orders-0", "orders-1"]


@scenario("GRP-2.moved", fails_with="named_partitions_taken_for_all", only=kinds_with("consumer", "cooperative"))
def test_other_members_give_up_only_what_moves(kind):
    with start_cluster("orders", "payments", "refunds", **kind.group_of(2)) as cluster:
        staying, leaving = sorted(cluster.members, key=lambda member: len(cluster.owned_by(member)))
        assert len(cluster.owned_by(staying)) == 1
        cluster.apply(CloseConsumer(leaving, downtime_ms=500))
        cluster.run_until(lambda: cluster.owned_by(staying) == ["orders-0", "payments-0", "refunds-0"])
        cluster.run_until(lambda: cluster.owned_by(leaving))  # it is back, and takes one partition

        given_up = [partition for member, partition in cluster.revocations if member == staying]
        assert given_up == cluster.owned_by(leaving)


@scenario("GRP-3.back", fails_with="returning_member_needs_room", fails_in="static-eager", only=STATIC)
def test_a_static_member_gets_its_partitions_back(kind):
    full_group = {"group_settings": ASSIGNS_AT_ONCE | {"group_max_size": 2}, **kind.group_of(2)}
    with start_cluster(Topic("orders", partitions=2), **full_group) as cluster:
        first, _ = cluster.members
        partitions = cluster.owned_by(first)
        generation = cluster.group().generation
        earlier = len(cluster.revocations)
        restart = Kill(first, duration_ms=50) if kind.is_classic else CloseConsumer(first, downtime_ms=50)
        cluster.apply(restart)  # the group is full meanwhile; with KIP-848, only a member that closes frees its id
        cluster.run_for(200)

        assert cluster.owned_by(first) == partitions
        assert cluster.group().generation == generation
        assert cluster.revocations[earlier:] == ([] if kind.is_classic else [(first, *partitions)])


@scenario("GRP-3.unique", fails_with="instance_joins_twice", fails_in="static-eager", only=STATIC)
def test_an_instance_id_belongs_to_one_member(kind):
    with start_cluster("orders", **kind.group_of(3)) as cluster:
        restarting, slow, gone = cluster.members
        cluster.apply(Kill(gone))
        cluster.run_until(lambda: cluster.group().instance_ids == [0, 1])  # a rebalance begins
        cluster.hold(kind.join_api, sender=slow)  # and waits for this member
        old_ids = set(cluster.group().member_ids)
        cluster.apply(Kill(restarting, duration_ms=10))
        cluster.run_until(lambda: set(cluster.group().member_ids) - old_ids)

        assert cluster.group().instance_ids == [0, 1]


@scenario("GRP-4", fails_with="answered_before_commit", fails_in="eager")
def test_a_new_coordinator_has_all_that_was_acknowledged(kind):
    with start_cluster("orders", **kind.group_of(1)) as cluster:
        group = cluster.group()
        cluster.send(3)
        cluster.run_until(lambda: cluster.messages.processed == [0, 1, 2])
        commit = cluster.hold("OffsetCommit")
        cluster.apply(Isolate(Coordinator("g")))
        assert commit.deliver() is None  # the coordinator can't replicate it, so it does not respond

        cluster.apply(Kill(Coordinator("g")))
        cluster.run_until(lambda: cluster.coordinator != 0 and cluster.group())
        assert cluster.group() == group


@scenario("GRP-5.owned", fails_with="rebalance_forgotten", fails_in="static-cooperative")
def test_a_group_settles_with_an_owner_for_each_partition(kind):
    with start_cluster(Topic("orders", partitions=2), **kind.group_of(2)) as cluster:
        first, second = cluster.members
        cluster.apply(Kill(second))
        cluster.run_until(lambda: len(cluster.owned_by(first)) == 2)
        cluster.end_faults()
        cluster.run_until(lambda: len(cluster.owned_by(first)) == 1)
        cluster.apply(Kill(first, duration_ms=20))  # it has given a partition up, and has yet to join again
        cluster.run_for(2000)

        assert sorted(cluster.owned_by(first) + cluster.owned_by(second)) == ["orders-0", "orders-1"]


@scenario("GRP-5.reads", fails_with="new_commit_with_each_poll", fails_in="eager")
def test_a_stable_group_processes_every_record(kind):
    with start_cluster("orders", late_members=1, **kind.group_of(2)) as cluster:
        cluster.send(2)
        cluster.run_until(lambda: cluster.messages.processed == [0, 1])
        cluster.start_member(cluster.members[1])  # the owner commits before it joins again
        cluster.run_for(100)
        cluster.send(2)
        cluster.run_for(300)

        assert cluster.messages.processed == [0, 1, 2, 3]


@scenario("GRP-5.commits", fails_with="commits_stop_after_failure")
def test_commits_keep_up_with_processing(kind):
    with start_cluster("orders", **kind.group_of(1)) as cluster:
        cluster.hold("OffsetCommit")  # the member gives this one up
        cluster.send(3)
        cluster.run_for(3000)

        assert cluster.messages.processed == [0, 1, 2]
        assert cluster.fetch_offsets() == {"orders-0": 3}


@with_drawn_faults(about="GRP-1", fails_with="assigned_at_once")
def test_whatever_faults_hypothesis_draws_no_partition_has_two_owners(data):
    cluster = start_cluster(Topic("orders", partitions=2), members=2, protocol="cooperative")
    run_under_faults(cluster, data)
    cluster.heal()

    assert "two_owners" not in check_history(cluster.group_history()).anomalies
    assert cluster.violation is None, explain(cluster)


class Rebalancing(Offsets):
    """Members also leave, join, and take too long."""

    profiles = ("groups",)
    control = "revocation_forgotten"

    @rule(member=choice, duration_ms=st.sampled_from((100, 400)))
    def leave_and_join(self, member, duration_ms):
        self.happen(clients.Close(self.member(member), duration_ms))

    @rule(member=choice, duration_ms=st.sampled_from((100, 1200)))
    def hang(self, member, duration_ms):
        self.happen(clients.KeepBusy(self.member(member), duration_ms))


@pytest.mark.parametrize("machine", cases_of(Rebalancing))
def test_whatever_hypothesis_does_to_the_cluster(machine, drive):
    drive(machine)


test_whatever_hypothesis_does_to_a_component = drive_components("GRP", examples=4)


@pytest.mark.parametrize("check", checks_of("GRP"))
def test_evidence(check, verify):
    """All checks of `logproof verify` in this area: the smaller specs, the ablations, the histories and the proofs."""
    verify(check)
