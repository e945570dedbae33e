"""The main specs refuse a handover that does not wait, and the early removal of a static member."""

import pytest

from logproof.model.client.consumer_protocol_member import ConsumerProtocolMember
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.group.coordinator.generations import Generations
from logproof.model.protocol import LEAVES_FOR_A_WHILE
from logproof.simulator import CloseConsumer, Kill, Topic, start_cluster
from tests.usual_settings import ASSIGNS_AT_ONCE

TOPIC = Topic("orders", partitions=2, replicas=(0, 1, 2), min_insync_replicas=2)


def hand_over_while_the_last_commit_is_lost():
    cluster = start_cluster(TOPIC, members=2, group_settings=ASSIGNS_AT_ONCE | {"auto_commit_interval_ms": 5000})
    owner, other = cluster.members
    cluster.apply(Kill(other, duration_ms=700))
    cluster.run_until(lambda: len(cluster.owned_by(owner)) == 2)
    for key in range(4):
        cluster.send(1, key=key)
    cluster.hold("OffsetCommit", sender=owner)
    cluster.run_for(1000)
    cluster.heal()
    return cluster


def test_a_member_that_waits_for_its_last_commit_repeats_no_record():
    cluster = hand_over_while_the_last_commit_is_lost()
    assert (cluster.verdict, sorted(cluster.messages.processed)) == ("holds", [0, 1, 2, 3])


def test_a_handover_that_does_not_wait_is_refused(monkeypatch):
    reconcile = ConsumerProtocolMember.reconcile
    monkeypatch.setattr(
        ConsumerProtocolMember,
        "reconcile",
        lambda member: member.end_revocation() if member.revoking else reconcile(member),
    )
    violation = hand_over_while_the_last_commit_is_lost().violation
    assert (violation.clause, violation.property) == ("OFF-2.next", "member_hand_over")


def take_a_pause_for_a_leave(monkeypatch):
    leave = ConsumerGroup.leave

    def leave_for_good(group, request, now):
        if request.member_epoch == LEAVES_FOR_A_WHILE:
            return group.remove(request.member_id, now)
        return leave(group, request, now)

    monkeypatch.setattr(ConsumerGroup, "leave", leave_for_good)


def remove_static_members_that_miss_a_rebalance(monkeypatch):
    complete_join = Generations.complete_join

    def complete_without_them(group, now):
        for number in [number for number, member in group.members.items() if member.join is None]:
            del group.members[number]
            group.observer.expel(group, number)
        complete_join(group, now)

    monkeypatch.setattr(Generations, "complete_join", complete_without_them)


def restart_within_the_session(protocol):
    """The rebalance for the newcomer times out before the session does."""
    timeouts = {"session_timeout_ms": 2000, "max_poll_interval_ms": 400}
    options = {"members": 3, "late_members": 1, "instance_ids": (0, 1, 2), "group_settings": ASSIGNS_AT_ONCE | timeouts}
    cluster = start_cluster(TOPIC, protocol=protocol, **options)
    first, _, newcomer = cluster.members
    cluster.run_for(300)
    cluster.apply(CloseConsumer(first, downtime_ms=1200))
    cluster.start_member(newcomer)
    cluster.run_for(1500)
    cluster.heal()
    return cluster


@pytest.mark.parametrize("protocol", ["consumer", "eager"])
def test_a_static_member_may_restart_within_its_session(protocol):
    assert restart_within_the_session(protocol).verdict == "holds"


@pytest.mark.parametrize(
    ("protocol", "inject", "step"),
    [
        ("consumer", take_a_pause_for_a_leave, "coordinator_fence"),
        ("eager", remove_static_members_that_miss_a_rebalance, "coordinator_expel"),
    ],
)
def test_the_removal_of_a_static_member_within_its_session_is_refused(monkeypatch, protocol, inject, step):
    inject(monkeypatch)
    violation = restart_within_the_session(protocol).violation
    assert (violation.clause, violation.property) == ("GRP-3.back", step)
