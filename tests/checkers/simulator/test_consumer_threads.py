"""The faults between the two threads of Kafka's consumer. The control of each scenario has the remedy of its page."""

import pytest

from logproof.checkers.simulator.kafka_rules import IS_CORRECTED
from logproof.checkers.simulator.scripted.surroundings import DEFAULT_KAFKA, setting
from logproof.simulator import CloseConsumer, Error, Stall, start_cluster
from tests.usual_settings import KIP_848

pytestmark = pytest.mark.ignores_notes
BY_HAND = {"by_hand": True, "consumers": 0, "consumer_settings": KIP_848 | {"enable.auto.commit": False}}


def overtake(cluster):
    """The first member polls and misses its poll interval. The second one commits more."""
    slow, successor = cluster.members
    cluster.send(2)
    cluster.poll(slow)
    cluster.apply(Stall(slow, duration_ms=1500))
    cluster.run_for(700)
    cluster.start_member(successor)
    cluster.run_until(lambda: cluster.owned_by(successor))
    cluster.send(2)
    cluster.poll(successor)
    assert cluster.commit(successor) is Error.NONE
    return slow, successor


def empty_commit(*, is_control):
    with start_cluster("orders", members=2, late_members=1, listeners=is_control, **BY_HAND) as cluster:
        slow, _ = overtake(cluster)
        assert cluster.commit(slow) is Error.UNKNOWN_MEMBER_ID


def epochless_commit(*, is_control):
    protocol = "eager" if is_control else "consumer"
    with start_cluster("orders", members=2, late_members=1, protocol=protocol, **BY_HAND) as cluster:
        slow, successor = overtake(cluster)
        cluster.apply(CloseConsumer(successor, downtime_ms=500))
        cluster.run_for(100)
        assert (cluster.commit(slow), cluster.fetch_offsets()) == (Error.UNKNOWN_MEMBER_ID, {"orders-0": 4})


def outdated_assignment(*, is_control):
    """The owner closes while the slow member does not poll. Errors delay that member's return to the group."""
    protocol, join = ("eager", "JoinGroup") if is_control else ("consumer", "ConsumerGroupHeartbeat")
    with start_cluster("orders", members=3, late_members=1, protocol=protocol, **BY_HAND) as cluster:
        *early, successor = cluster.members
        slow, owner = sorted(early, key=cluster.owned_by)
        cluster.run_for(100)
        cluster.apply(Stall(slow, duration_ms=1200))
        cluster.apply(CloseConsumer(owner, downtime_ms=1500))
        cluster.run_for(700)
        cluster.start_member(successor)
        cluster.run_until(lambda: cluster.owned_by(successor))
        cluster.send(2)
        assert cluster.poll(successor) == [(0, 0), (1, 1)]
        cluster.fail_next(join, Error.COORDINATOR_LOAD_IN_PROGRESS, slow, times=200)
        assert cluster.poll(slow, within_ms=150) == []


FINDINGS = {
    "empty-commit": empty_commit,
    "epochless-commit": epochless_commit,
    "outdated-assignment": outdated_assignment,
}


@pytest.mark.one_by_default("empty-commit")
@pytest.mark.parametrize("finding", FINDINGS)
def test_the_failure_names_the_finding_whose_correction_helps(finding):
    with pytest.raises(AssertionError) as failure:
        FINDINGS[finding](is_control=False)
    assert f"has changed this run: {finding}" in "".join(failure.value.__notes__)
    if not DEFAULT_KAFKA.get():
        with setting(IS_CORRECTED, [finding]):
            FINDINGS[finding](is_control=False)


@pytest.mark.deep
def test_a_member_that_has_left_adds_offsets_with_its_last_epoch():
    with start_cluster("orders", members=1, transactional_producers=["a"], **BY_HAND) as cluster:
        (member,), (producer,) = cluster.members, cluster.transactional_producers
        cluster.send(2)
        cluster.poll(member)
        cluster.apply(Stall(member, duration_ms=1200))
        cluster.run_for(800)
        cluster.init_transactions(producer)
        cluster.begin_transaction(producer)

        assert cluster.positions(member) == {"orders-0": 2}
        assert cluster.send_offsets_to_transaction(producer, member) is Error.ILLEGAL_GENERATION
        cluster.abort_transaction(producer)


def test_the_calls_of_a_listener_need_one():
    with pytest.raises(ValueError, match="listeners=False: only members have listeners"):
        start_cluster(listeners=False)
    with start_cluster(members=1, listeners=False) as cluster:
        for call in cluster.listener_calls, cluster.commit_on_revocation:
            with pytest.raises(ValueError, match="has no listener; leave out listeners=False"):
                call(cluster.members[0])
