"""Offset commits: a fenced, linearizable register; at-least-once and at-most-once; expiry.

pytest tests/guarantees/test_offsets.py -v
pytest tests/guarantees -k OFF-1

Each scenario runs on the reference cluster: brokers 0 to 2, of which 0 first leads and coordinates, one producer, one
consumer without a group, and the `members` of the group "g". Messages are numbered from 0. Time is simulated, and
passes only in calls that wait. Members poll every 20 ms and commit every 100 ms, and their sessions last 300 ms. The
main specs follow each step. At the end of the `with`, the faults end and the history is checked.
docs/guides/simulator.md has the whole API.

A scenario with a `kind` runs with eager, cooperative and KIP-848 groups, each with dynamic and with static members. To
use it elsewhere, leave out its `@scenario` line, and write `members=2, protocol="eager"` for `**kind.group_of(2)`.
"""

from dataclasses import replace

import pytest
from hypothesis.stateful import rule

from logproof import check_history
from logproof.checkers.simulator.options import Size
from logproof.model.client import events as clients
from logproof.simulator import (
    CloseConsumer,
    Coordinator,
    CreateTopic,
    DeleteTopic,
    ElectLeader,
    Error,
    Kill,
    Leader,
    Pause,
    Role,
    Stall,
    Topic,
    explain,
    start_cluster,
)
from logproof.testing.strategies import run_under_faults
from tests.guarantees.cases import checks_of
from tests.guarantees.components import drive_components
from tests.guarantees.drawn_faults import with_drawn_faults
from tests.guarantees.machines import BROKERS, ClusterMachine, cases_of, choice, pick
from tests.guarantees.scenarios import owner_first, scenario
from tests.usual_settings import ASSIGNS_AT_ONCE


@scenario("OFF-1.last", fails_with="offsets_of_lagging_high_watermark")
def test_a_fetch_returns_the_last_commit(kind):
    with start_cluster("orders", **kind.group_of(1)) as cluster:
        cluster.send(3)
        cluster.run_until(lambda: cluster.messages.processed == [0, 1, 2])
        commit = cluster.hold("OffsetCommit")
        assert commit.request.offsets[0].offset == 3
        assert commit.deliver().error is Error.NONE
        cluster.apply(Pause(2))  # the next coordinator can't learn soon that this commit is replicated
        cluster.apply(ElectLeader(Coordinator("g"), broker=1))

        assert cluster.fetch_offsets() == {"orders-0": 3}


@scenario("OFF-1.fenced", fails_with="unfenced_commit", fails_in="eager")
def test_an_outdated_member_cannot_commit(kind):
    with start_cluster("orders", **kind.group_of(2)) as cluster:
        zombie, successor = owner_first(cluster)
        late_commit = cluster.hold("OffsetCommit", sender=zombie)  # the network delays its next automatic commit
        assert late_commit.request.offsets[0].offset == 0
        cluster.apply(Pause(zombie))  # its session ends, and the group moves on to the next generation
        cluster.run_until(lambda: cluster.owned_by(successor) == ["orders-0"])
        cluster.send(3)
        cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 3})  # the successor has committed

        assert late_commit.deliver().error is Error.UNKNOWN_MEMBER_ID  # or the group would go back to offset 0
        assert cluster.fetch_offsets() == {"orders-0": 3}


@scenario("OFF-1.kept", fails_with="former_coordinator_stays")
def test_acknowledged_commits_survive_a_fail_over(kind):
    with start_cluster("orders", **kind.group_of(1)) as cluster:
        cluster.apply(ElectLeader(Coordinator("g"), broker=1))
        cluster.send(3)
        cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 3})
        cluster.apply(Kill(Role.MEMBERS))  # nobody commits again
        cluster.apply(ElectLeader(Coordinator("g"), broker=0))  # broker 0 was the coordinator before this commit
        assert cluster.fetch_offsets() == {"orders-0": 3}

        cluster.apply(Kill(Coordinator("g")))
        assert cluster.fetch_offsets() == {"orders-0": 3}


@scenario("OFF-2.all", fails_with="commit_of_prefetched_records")
def test_a_commit_after_processing_skips_no_record(kind):
    with start_cluster("orders", **kind.group_of(1)) as cluster:
        (member,) = cluster.members
        cluster.apply(Stall(member, duration_ms=200))
        cluster.send(3)  # the consumer fetches them while its application is busy
        cluster.hold("OffsetCommit").deliver()  # the next poll commits, and returns the records
        cluster.apply(Kill(member, duration_ms=50))
        assert cluster.messages.processed == []

        cluster.run_for(1000)
        assert cluster.messages.processed == [0, 1, 2]


@scenario("OFF-2.once", fails_with="processed_before_acknowledgement")
def test_a_commit_before_processing_repeats_no_record(kind):
    with start_cluster(
        "orders", group_settings=ASSIGNS_AT_ONCE | {"commits_before_processing": True}, **kind.group_of(1)
    ) as cluster:
        (member,) = cluster.members
        cluster.hold("OffsetCommit")  # while the member waits for the response, it sends no other commit
        cluster.send(3)
        cluster.run_for(100)
        cluster.apply(Kill(member, duration_ms=50))
        cluster.run_for(1000)

        assert cluster.messages.processed == [0, 1, 2]


@scenario("OFF-2.next", fails_with="processing_while_revoking", fails_in="eager")
def test_the_next_owner_goes_on_where_the_last_one_has_stopped(kind):
    seldom = {"auto_commit_interval_ms": 1000}
    topic = Topic("orders", partitions=2)
    with start_cluster(topic, late_members=1, group_settings=ASSIGNS_AT_ONCE | seldom, **kind.group_of(2)) as cluster:
        owner, successor = cluster.members
        cluster.start_member(successor)  # it takes one partition over in a rebalance
        join = cluster.hold(kind.join_api, sender=owner)
        cluster.send(4)  # the owner goes on reading, unless it is eager
        cluster.run_for(100)
        join.deliver()
        cluster.wait_for_rebalance()
        cluster.run_for(200)
        assert sorted(cluster.messages.processed) == list(range(4))

        cluster.apply(CloseConsumer(owner, downtime_ms=2000))  # and the other one when the owner closes
        last_commit = cluster.hold("OffsetCommit", sender=owner)
        cluster.send(4)  # these arrive while the owner waits for the response
        cluster.run_for(100)
        last_commit.deliver()
        cluster.run_until(lambda: cluster.owned_by(successor) == ["orders-0", "orders-1"])
        cluster.run_for(200)
        assert sorted(cluster.messages.processed) == list(range(8))


@scenario("OFF-3", fails_with="expiry_while_rebalancing")
def test_an_offset_expires_only_when_it_is_due(kind):
    retention = {"offsets_retention_ms": 500, "offsets_retention_check_interval_ms": 50, "commits_old_positions": False}
    with start_cluster("orders", group_settings=ASSIGNS_AT_ONCE | retention, **kind.group_of(1)) as cluster:
        cluster.send(3)
        cluster.run_for(1000)
        assert cluster.fetch_offsets() == {"orders-0": 3}  # the commit is old, but the group has a member

        cluster.apply(CloseConsumer(Role.MEMBERS, downtime_ms=2000))
        cluster.run_until(lambda: not cluster.group().member_ids)  # a static member stays until its session ends
        cluster.run_for(400)
        assert cluster.fetch_offsets() == {"orders-0": 3}  # the group has not been empty for long
        cluster.run_for(400)
        assert cluster.fetch_offsets() == {}


@scenario("OFF-4.skip", fails_with="position_not_validated")
def test_polls_skip_no_record():
    topic = Topic("orders", replicas=(0, 1, 2), min_insync_replicas=1, unclean_leader_election_enable=True)
    with start_cluster(topic, allow=["lost_write"]) as cluster:
        (consumer,) = cluster.consumers
        cluster.apply(Kill((1, 2), duration_ms=1000))
        cluster.send(2)  # only broker 0 has messages 0 and 1
        cluster.run_until(lambda: cluster.messages.consumed == [0, 1])
        cluster.apply(Kill(0))
        cluster.apply(Pause(consumer, duration_ms=2000))
        cluster.send(3)  # an unclean leader writes them from offset 0 on, while the consumer is at offset 2
        cluster.run_for(2000)

        assert cluster.polled_by(consumer) == [(0, 0), (1, 1), (0, 2), (1, 3), (2, 4)]


@scenario("OFF-4.repeat", fails_with="fetch_returns_whole_batch")
def test_polls_return_no_record_twice(kind):
    settings = {"producer_settings": {"batch_size": 1000}, "group_settings": ASSIGNS_AT_ONCE | {"max_poll_records": 1}}
    with start_cluster("orders", **settings, **kind.group_of(1)) as cluster:
        cluster.send(5)  # one batch
        cluster.run_until(lambda: cluster.messages.processed == [0])
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        cluster.apply(Stall(Role.MEMBERS, duration_ms=550))  # it hears of the new leader, and fetches within the batch
        cluster.run_for(1000)

        assert cluster.messages.processed == [0, 1, 2, 3, 4]


@scenario("OFF-5", fails_with="deleted_topic_keeps_offsets")
def test_an_offset_is_deleted_with_its_topic(kind):
    often = {"offsets_retention_check_interval_ms": 100}
    with start_cluster("orders", group_settings=ASSIGNS_AT_ONCE | often, **kind.group_of(1)) as cluster:
        cluster.send(3)
        cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 3})
        cluster.apply(Kill(Role.MEMBERS))
        cluster.apply(DeleteTopic("orders"))
        cluster.run_for(100)
        cluster.apply(CreateTopic("orders"))
        cluster.run_for(100)

        assert cluster.fetch_offsets() == {}


@with_drawn_faults(about="OFF-1", fails_with="former_coordinator_stays")
def test_whatever_faults_hypothesis_draws_commits_and_fetches_are_linearizable(data):
    cluster = start_cluster("orders", members=2, protocol="eager")
    run_under_faults(cluster, data)
    cluster.heal()

    assert check_history(cluster.group_history(), model="offsets").linearizability.verdict == "holds"
    assert cluster.violation is None, explain(cluster)


class Offsets(ClusterMachine):
    """A group whose members commit with each poll."""

    size = Size(1, 2, 1, BROKERS, 0, 0)
    profiles = ()
    control = "answered_before_commit"

    def draw_system(self, seed):
        system = super().draw_system(seed)
        groups = tuple(replace(group, auto_commit_interval_ms=1) for group in system.cluster.groups)
        return replace(system, cluster=replace(system.cluster, groups=groups))

    def member(self, number):
        return pick([it.number for it in self.system.consumers if it.member is not None], number)

    @rule(member=choice)
    def poll_and_commit(self, member):
        self.happen(clients.Poll(self.member(member)))

    @rule(member=choice)
    def restart_member(self, member):
        self.happen(clients.RestartClient(self.member(member)))


@pytest.mark.parametrize("machine", cases_of(Offsets))
def test_whatever_hypothesis_does_to_the_cluster(machine, drive):
    drive(machine)


test_whatever_hypothesis_does_to_a_component = drive_components("OFF", examples=4)


@pytest.mark.parametrize("check", checks_of("OFF"))
def test_evidence(check, verify):
    """All checks of `logproof verify` in this area: the smaller specs, the ablations, the histories and the proofs."""
    verify(check)
