"""Situations in which a check of whole clusters once accused the correct reference.

The end of each `with` heals the run, and demands that all checks accept it.
"""

from dataclasses import replace

import pytest

from logproof.checkers.reference.cluster.checks.brokers_alone import OWN_GROUP
from logproof.checkers.reference.cluster.checks.punctuality import Punctuality
from logproof.checkers.reference.cluster.fuzzers import share_requests
from logproof.checkers.reference.cluster.fuzzers.aged_clusters import CHECKS_FOR_ANY_SIZE, resume_checks
from logproof.checkers.reference.cluster.fuzzers.applications import can_topic_commit, is_accepted
from logproof.checkers.reference.cluster.fuzzers.coordinator_requests import CoordinatorRun
from logproof.checkers.results.time_bounds import longest_ms
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster
from logproof.model import protocol
from logproof.model.aging import start_logs_at
from logproof.model.client.events import Vanish
from logproof.model.outside_events import OutsideRequest
from logproof.model.transactions.metadata import State
from logproof.simulator import (
    CloseConsumer,
    ElectLeader,
    Error,
    Kill,
    Leader,
    Pause,
    Topic,
    cluster_with,
    start_cluster,
)
from tests.checkers.reference.named_choices import named_choices

LOG_START = 127


def start_aged_cluster(topic, allow=(), **options):
    """Retention has removed all records before LOG_START."""
    cluster = ScriptedCluster(cluster_with(topic, **options), checks=CHECKS_FOR_ANY_SIZE, allow=allow)
    for partition in cluster.cluster.partitions.values():
        start_logs_at(partition, LOG_START)
    resume_checks(cluster, LOG_START)
    return cluster


def test_a_consumer_is_truncated_to_the_start_of_an_aged_log():
    topic = Topic(replication_factor=2, replicas=(0, 1), min_insync_replicas=1, unclean_leader_election_enable=True)
    with start_aged_cluster(topic, allow=["lost_write"]) as cluster:
        (consumer,) = cluster.deployment.consumers
        cluster.run_for(100)
        cluster.apply(Kill(1))
        cluster.send(1)
        cluster.run_until(lambda: cluster.polled_by(consumer.number) == [(LOG_START, 0)])
        position = consumer.fetcher.positions[0]
        epoch_of_lost_record = position.offset_epoch
        cluster.end_faults()
        cluster.apply(Kill(0))

        cluster.run_until(lambda: position.offset == LOG_START)

        assert position.offset_epoch == epoch_of_lost_record


def test_a_member_is_reset_to_the_start_of_an_aged_log_while_it_hands_a_partition_over():
    with start_aged_cluster("t", consumers=0, members=1) as cluster:
        (member,) = cluster.members
        cluster.run_until(lambda: cluster.positions(member) == {"t-0": LOG_START})
        cluster.seek(member, "t-0", 0)
        reset = cluster.hold("ListOffsets", response=True)
        cluster.apply(CloseConsumer(member))
        last_commit = cluster.hold("OffsetCommit")
        assert last_commit.request.offsets[0].offset == 0
        assert cluster.deployment.consumers[0].member.revoking

        reset.deliver()

        assert cluster.positions(member) == {"t-0": LOG_START}
        assert last_commit.deliver().error is Error.NONE
        cluster.run_until(lambda: not cluster.owned_by(member))


def test_a_member_that_has_stopped_gets_a_response_about_its_position():
    with start_cluster("t", consumers=0, members=2) as cluster:
        (owner,) = filter(cluster.owned_by, cluster.members)
        cluster.run_until(lambda: cluster.positions(owner))
        cluster.seek(owner, "t-0", 5)  # beyond the end of the log
        reset = cluster.hold("ListOffsets", response=True)
        assert cluster.perform(Vanish(owner))
        assert cluster.positions(owner) == {}

        reset.deliver()

        assert cluster.positions(owner) == {"t-0": 0}


def test_the_first_commit_of_a_new_group_is_written_before_its_coordinator_has_answered():
    with start_cluster("t", members=1) as cluster:
        offsets = (protocol.PartitionOffset(partition=0, offset=0),)
        commit = protocol.OffsetCommitRequest(
            protocol.NO_MEMBER, None, protocol.NO_GENERATION, offsets, group_id=OWN_GROUP
        )
        assert OWN_GROUP not in cluster.cluster.active_coordinator(OWN_GROUP).groups

        cluster.perform(OutsideRequest.of(cluster.coordinator, 1, commit))

        cluster.run_until(lambda: cluster.deployment.responses)
        assert cluster.deployment.responses.pop().response.error is Error.NONE


def test_the_last_sends_wait_for_an_isr_that_has_shrunk():
    with start_cluster(Topic(replicas=(0, 1, 2), min_insync_replicas=3), consumers=0) as cluster:
        (sender,) = cluster.deployment.senders
        cluster.apply(Pause(2, duration_ms=1000 + 2 * sender.producer.settings.delivery_timeout_ms))
        cluster.run_until(lambda: not can_topic_commit(cluster, "t"), within_ms=1000)

        assert is_accepted(cluster, sender, "t", key=0)


@pytest.mark.parametrize(("bytes_max", "end_offset"), [(68, 0), (69, 1)])
def test_the_fuzzer_of_share_groups_appends_no_batch_that_is_larger_than_its_topic_allows(bytes_max, end_offset):
    """The fuzzer's simplest batch has 69 bytes."""
    topic = Topic(configs=(("max.message.bytes", str(bytes_max)),))
    system = replace(cluster_with(topic, producers=0, consumers=0, share_members=1), share_members=())
    run = CoordinatorRun(
        named_choices({"a batch": 1}),
        RunOptions("share_groups"),
        protocol.SHARE_STATE_TOPIC,
        adapt=lambda scenario: replace(scenario, system=system, faults=()),
    )
    run.simulation.run_until(lambda: run.find_leader("t"))

    share_requests.send_next(run)

    assert run.find_leader("t").log.end_offset == end_offset
    assert run.simulation.violations == []


def test_a_request_reaches_a_new_coordinator_before_it_can_end_an_overdue_transaction():
    with ScriptedCluster(cluster_with("t", transactions=2), checks=(Punctuality,)) as cluster:

        def open_transactions(broker):
            coordinators = cluster.cluster.brokers[broker].transactions.coordinators.values()
            entries = (entry for one in coordinators if one.is_active for entry in one.entries.values())
            return [entry for entry in entries if entry.current.state is State.ONGOING and entry.pending is None]

        limit_ms = longest_ms(cluster.cluster.settings.transactions.transaction_timeout_ms)
        cluster.send(1, wait=False)
        cluster.run_until(lambda: open_transactions(0))
        for processor in cluster.deployment.processors:
            cluster.apply(Pause(processor.number))
        cluster.apply(ElectLeader(Leader(protocol.TRANSACTIONS_TOPIC), broker=1))
        for follower in (0, 2):  # without them, the new coordinator does not become active
            cluster.apply(Pause(follower, duration_ms=limit_ms + 100))
        cluster.run_until(lambda: open_transactions(1))
        (transaction,) = open_transactions(1)
        assert cluster.now > transaction.since_ms + limit_ms

        request = protocol.AddPartitionsToTxnRequest("unknown", transaction.current.producer, partition=0)
        assert cluster.perform(OutsideRequest.of(1, 1, request))

        assert list(cluster.check(Punctuality).active_since_ms.values())[-1] == cluster.now
