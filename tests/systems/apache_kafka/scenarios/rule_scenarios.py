"""For Kafka's rules: a scenario in which the rule decides, and a near control. Each yields what its test sees.

python -m tests.systems.apache_kafka.scenarios.rule_scenarios [NAME...]   # asks Kafka again
"""

import json
import sys
from contextlib import suppress
from pathlib import Path

from logproof.checkers.account.allowed import Policy
from logproof.checkers.simulator.kafka_rules import IS_CORRECTED
from logproof.checkers.simulator.scripted.surroundings import DEFAULT_KAFKA, ON_START, setting
from logproof.simulator import (
    CloseConsumer,
    Coordinator,
    ElectLeader,
    Error,
    Isolate,
    Kill,
    Leader,
    Pause,
    Stall,
    Stop,
    Topic,
    start_cluster,
)
from tests.checkers.simulator import test_consumer_threads as threads
from tests.systems.apache_kafka.scenarios import test_findings as findings
from tests.systems.apache_kafka.scenarios.drawn_programs import FOR_GOOD_MS, KAFKA
from tests.usual_settings import ASSIGNS_AT_ONCE, EARLIEST, KIP_848, SAFE_BROKERS, SINGLE_RECORDS

ANSWERS = Path(__file__).with_suffix(".json")
TWO = Topic("orders", partitions=2)
BY_HAND = {"by_hand": True, "consumers": 0}
NO_COMMITS = {"enable.auto.commit": False}


# ------------------------------------------------------------------------------------------------------------ producers


def lose_responses(cluster, duration_ms=None):
    cluster.apply(Isolate(cluster.producers[0], duration_ms, from_=0, only="received"))


def outcome_of_sends(cluster):
    cluster.run_until(lambda: not cluster.pending_sends(cluster.producers[0]))
    cluster.run_for(20)
    yield "acknowledged", sorted(cluster.messages.acknowledged)
    yield "stored", cluster.messages.stored


def overtake(in_doubt, later):
    """The old leader's responses are lost, and the new one gets later batches. The first batch expires alone."""
    settings = {"metadata.max.age.ms": 30, "request.timeout.ms": 500, "delivery.timeout.ms": 800}
    with start_cluster("orders", consumers=0, producer_settings=SINGLE_RECORDS | settings) as cluster:
        cluster.send()
        lose_responses(cluster)
        cluster.send(wait=False)
        cluster.run_for(250)
        cluster.send(in_doubt - 1, wait=False)
        cluster.run_for(20)
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        cluster.run_for(130)
        cluster.send(later, wait=False)
        yield from outcome_of_sends(cluster)


def overtaken_batches(*, is_control):
    """In the control, the new leader gets too few batches to forget one."""
    yield from overtake(4, 1) if is_control else overtake(5, 5)


def batch_behind_an_expired_one(*, is_control):
    """In the control, the new leader gets too few batches to forget one."""
    yield from overtake(2, 3 if is_control else 5)


def renumbered_batch(*, is_control):
    """In the control, the producer wakes up while message 1 still has time."""
    settings = {"request.timeout.ms": 300, "delivery.timeout.ms": 400}
    with start_cluster("orders", consumers=0, producer_settings=SINGLE_RECORDS | settings) as cluster:
        cluster.send()
        lose_responses(cluster, 250)
        cluster.send(wait=False)
        cluster.run_for(200)
        cluster.send(wait=False)
        cluster.run_for(20)
        cluster.apply(Pause(cluster.producers[0], duration_ms=110 if is_control else 220))
        yield from outcome_of_sends(cluster)


def held_batch(*, is_control):
    """Two more batches follow one that is held. In the control, the response to that batch is held."""
    with start_cluster(
        "orders", consumers=0, producer_settings=SINGLE_RECORDS | {"request.timeout.ms": 500}
    ) as cluster:
        cluster.send()
        cluster.send(wait=False)
        held = cluster.hold("Produce", response=is_control)
        for _ in range(2):
            cluster.send(wait=False)
            cluster.run_for(20)
        yield "stored meanwhile", cluster.messages.stored
        yield "acknowledged meanwhile", sorted(cluster.messages.acknowledged)
        held.deliver()
        yield from outcome_of_sends(cluster)


def closed_connection(*, is_control):
    """The producer gives up a held batch, and repeats it and the next one. In the control, it is idempotent."""
    settings = {"enable.idempotence": is_control}
    with start_cluster("orders", consumers=0, producer_settings=SINGLE_RECORDS | settings) as cluster:
        cluster.send()
        cluster.send(wait=False)
        held = cluster.hold("Produce")
        cluster.send()
        cluster.run_for(50)
        yield "stored meanwhile", cluster.messages.stored
        held.deliver()
        yield from outcome_of_sends(cluster)


def suspended_producer(*, is_control):
    """In the control, only one batch is in doubt."""
    with start_cluster("orders", brokers=1, disks=True, consumers=0) as cluster:
        cluster.send()
        lose_responses(cluster, 50)
        cluster.send(1 if is_control else 2, wait=False)
        cluster.run_for(20)
        cluster.apply(Pause(cluster.producers[0], duration_ms=700))
        cluster.apply(Stop(0, duration_ms=100))
        yield from outcome_of_sends(cluster)


# ------------------------------------------------------------------------------------------------------------ consumers


def stale_buffer(*, is_control):
    """In the control, the member has emptied its buffer before the election."""
    topic = Topic("orders", replicas=(0, 1), min_insync_replicas=1, unclean_leader_election_enable=True)
    settings = NO_COMMITS | {"max.poll.records": 2, "metadata.max.age.ms": 50}
    options = {"protocol": "eager", "consumer_settings": EARLIEST | settings, **BY_HAND}
    with start_cluster(topic, members=1, late_members=1, **options) as cluster:
        (member,) = cluster.members
        cluster.apply(ElectLeader(Coordinator("g"), broker=2))
        cluster.send(2)
        cluster.apply(Isolate(1, from_=0))
        cluster.send(2)  # the ISR shrinks
        cluster.start_member(member)
        cluster.wait_for_rebalance()
        for _ in range(2 if is_control else 1):
            cluster.poll(member)
        cluster.apply(Kill(0))
        cluster.run_until(lambda: cluster.partition().leader == 1)
        cluster.send(4)
        cluster.run_for(150)
        yield "polled", [*cluster.poll(member), *cluster.poll(member)]


def seek_beyond_the_end(*, is_control):
    """A record is sent between the seek and the next poll. In the control, a poll has reset the position before."""
    with start_cluster(by_hand=True, consumer_settings={"auto.offset.reset": "latest"}) as cluster:
        (consumer,) = cluster.consumers
        cluster.poll(consumer)
        cluster.seek(consumer, "orders-0", 50)
        if is_control:
            cluster.poll(consumer)
        cluster.run_for(200)
        cluster.send()
        yield "polled", cluster.poll(consumer)


def isolated_leader(*, is_control):
    """Clients still reach the former leader. In the control, it hangs, which ends their connections."""
    with start_cluster() as cluster:
        (consumer,) = cluster.consumers
        cluster.send()
        cluster.run_for(100)
        cluster.apply(Pause(0) if is_control else Isolate(0))
        cluster.run_until(lambda: cluster.partition().leader == 1)
        cluster.send()
        cluster.run_for(1500)
        yield "polled", cluster.polled_by(consumer)


def early_auto_commit(*, is_control):
    """The member dies in the middle of the work on a poll. The control has the classic protocol."""
    settings = {"max.poll.records": 1, "processing_ms": 150}
    protocol = "eager" if is_control else "consumer"
    with start_cluster(
        members=1, late_members=1, consumers=0, protocol=protocol, group_settings=ASSIGNS_AT_ONCE | settings
    ) as cluster:
        (member,) = cluster.members
        cluster.send(4)
        cluster.start_member(member)
        cluster.run_until(lambda: len(cluster.polled_by(member)) == 3)
        cluster.run_for(50)
        cluster.apply(Kill(member))
        yield "committed", cluster.fetch_offsets()


def commit_without_backlog(*, is_control):
    """The member dies in the work on a record for which it has waited. The control has the classic protocol."""
    settings = {"processing_ms": 150}
    protocol = "eager" if is_control else "consumer"
    with start_cluster(members=1, consumers=0, protocol=protocol, group_settings=ASSIGNS_AT_ONCE | settings) as cluster:
        (member,) = cluster.members
        cluster.run_for(200)
        cluster.send()
        cluster.run_until(lambda: cluster.polled_by(member))
        cluster.run_for(50)
        cluster.apply(Kill(member))
        yield "committed", cluster.fetch_offsets()


def steady_stream(*, is_control):
    """Records come faster than the member processes them. In the control, it waits a little for each."""
    with start_cluster(members=1, consumers=0) as cluster:
        for _ in range(20):
            cluster.send(wait=False)
            cluster.run_for(27 if is_control else 15)
        cluster.run_for(100)
        yield "polled", len(cluster.polled_by(cluster.members[0]))


def idle_member(*, is_control):
    """A record arrives while the member waits in a poll. In the control, it works on an earlier record."""
    with start_cluster(members=1, consumers=0, protocol="eager", group_settings={"processing_ms": 100}) as cluster:
        (member,) = cluster.members
        cluster.send()
        cluster.run_until(lambda: cluster.polled_by(member))
        cluster.run_for(10 if is_control else 130)
        cluster.send()
        cluster.run_for(10)
        yield "polled", cluster.polled_by(member)


def polls_of_several_partitions(*, is_control):
    """The limit of a poll is for all its partitions together. In the control, it is not reached."""
    settings = NO_COMMITS | {"max.poll.records": 6 if is_control else 4}
    topic = Topic("orders", partitions=3)
    with start_cluster(topic, members=1, consumer_settings=KIP_848 | settings, **BY_HAND) as cluster:
        cluster.send(6)
        cluster.run_for(20)
        yield "sizes", [len(cluster.poll(cluster.members[0])) for _ in range(2)]


def short_backlog(*, is_control):
    """Some polls of eight backlogs commit early, and their records are then processed. The control is classic."""
    protocol = "eager" if is_control else "consumer"
    with start_cluster(
        members=1, consumers=0, protocol=protocol, group_settings=ASSIGNS_AT_ONCE | {"max.poll.records": 1}
    ) as cluster:
        for _ in range(8):
            cluster.send(3)
            cluster.run_for(110)
        yield "polled", len(cluster.polled_by(cluster.members[0]))


def slow_polls(partitions, protocol):
    """The time of two polls is beyond the limit, and that of one is not."""
    settings = {"max.poll.records": 2, "processing_ms": 200, "max.poll.interval.ms": 300}
    options = {"protocol": protocol, "group_settings": ASSIGNS_AT_ONCE | settings, "consumers": 0}
    topic = Topic("orders", partitions=partitions, replicas=(0, 1, 2))
    with start_cluster(topic, members=1, late_members=1, **options) as cluster:
        for index in range(partitions):
            cluster.send(8 // partitions, partition=index)
        cluster.start_member(cluster.members[0])
        cluster.wait_for_rebalance()
        cluster.run_for(1200)
        yield "has lost its partitions", bool(cluster.revocations)


def uncounted_poll(*, is_control):
    """The control has the classic protocol."""
    yield from slow_polls(4, "eager" if is_control else "consumer")


def backlog_of_one_partition(*, is_control):
    """The control has the classic protocol."""
    yield from slow_polls(1, "eager" if is_control else "consumer")


# --------------------------------------------------------------------------------------------------------------- groups


def uncommitted_handover(*, is_control):
    """In the control, a listener commits."""
    settings = {"auto.commit.interval.ms": 2000}
    with start_cluster(
        TWO, members=2, late_members=1, protocol="cooperative", consumer_settings=EARLIEST | settings, **BY_HAND
    ) as cluster:
        first, second = cluster.members
        if is_control:
            cluster.commit_on_revocation(first)
        cluster.start_member(second)
        join = cluster.hold("JoinGroup", sender=first)
        for index in range(2):
            cluster.send(partition=index)
        cluster.run_for(20)
        yield "polled", len(cluster.poll(first))
        join.deliver()
        cluster.wait_for_rebalance()
        yield "repeated", len(cluster.poll(second))


def held_commit(*, is_control):
    """The other member closes while a commit is held. In the control, that commit has arrived."""
    settings = NO_COMMITS | {"session.timeout.ms": 2000, "request.timeout.ms": 2000}
    options = {
        "group_settings": ASSIGNS_AT_ONCE | settings,
        "consumer_settings": EARLIEST | {"request.timeout.ms": 2000},
        **BY_HAND,
    }
    with start_cluster(TWO, members=2, protocol="cooperative", **options) as cluster:
        first, second = cluster.members
        cluster.commit(first, dict.fromkeys(cluster.owned_by(first), 0), wait=False)
        commit = cluster.hold("OffsetCommit", sender=first)
        if is_control:
            commit.deliver()
        cluster.apply(CloseConsumer(second, downtime_ms=FOR_GOOD_MS))
        cluster.run_for(200)
        yield "owned", len(cluster.owned_by(first))
        if not is_control:
            commit.deliver()
        cluster.run_for(200)
        yield "owned in the end", len(cluster.owned_by(first))


def held_commit_response(*, is_control):
    """The same with the response to the commit. The response to the next heartbeat waits behind it."""
    settings = NO_COMMITS | {"session.timeout.ms": 2000, "request.timeout.ms": 2000}
    options = {
        "group_settings": ASSIGNS_AT_ONCE | settings,
        "consumer_settings": KIP_848 | {"request.timeout.ms": 2000},
        **BY_HAND,
    }
    with start_cluster(TWO, members=2, **options) as cluster:
        first, second = cluster.members
        cluster.commit(first, dict.fromkeys(cluster.owned_by(first), 0), wait=False)
        response = cluster.hold("OffsetCommit", sender=first, response=True)
        if is_control:
            response.deliver()
        cluster.apply(CloseConsumer(second, downtime_ms=FOR_GOOD_MS))
        cluster.run_for(200)
        yield "owned", len(cluster.owned_by(first))
        if not is_control:
            response.deliver()
        cluster.run_for(200)
        yield "owned in the end", len(cluster.owned_by(first))


def missed_generation(*, is_control):
    """In the control, the members are not static."""
    settings = NO_COMMITS | {"session.timeout.ms": 2000, "max.poll.interval.ms": 200, "request.timeout.ms": 1000}
    options = {"instance_ids": () if is_control else (0, 1), "group_settings": ASSIGNS_AT_ONCE | settings, **BY_HAND}
    with start_cluster(TWO, members=2, late_members=1, protocol="cooperative", **options) as cluster:
        first, second = cluster.members
        cluster.start_member(second)
        join = cluster.hold("JoinGroup", sender=first)
        cluster.run_until(lambda: cluster.owned_by(second))  # the rebalance has ended without the first member
        join.deliver()
        cluster.run_for(300)
        yield "has lost both partitions", sum(one.member == first for one in cluster.revocations) == 2


def abandoned_partition(*, is_control):
    """A static member dies before it asks for the second round. In the control, it has asked."""
    options = {"instance_ids": (0, 1), "protocol": "cooperative", "consumers": 0}
    with start_cluster(TWO, members=2, late_members=1, **options) as cluster:
        first, second = cluster.members
        cluster.start_member(second)
        cluster.hold("SyncGroup", sender=first).deliver(within_ms=0)
        second_round = cluster.hold("JoinGroup", sender=first)
        if is_control:
            second_round.deliver(within_ms=5)
        cluster.apply(Kill(first, duration_ms=20))
        for index in range(2):
            cluster.send(partition=index)
        cluster.run_for(800)
        yield "owned", len(cluster.owned_by(first) + cluster.owned_by(second))


def untaken_partition(*, is_control):
    """A stalled member is to take a partition, and misses its revocation. In the control, its heartbeat is not full."""
    settings = dict.fromkeys(("max.poll.interval.ms", "session.timeout.ms", "request.timeout.ms"), 1000)
    options = {
        "group_settings": ASSIGNS_AT_ONCE | settings,
        "consumer_settings": KIP_848 | {"request.timeout.ms": 1000},
    }
    subscriptions = ["a"], ["a", "b"], ["a"]
    with start_cluster("a", "b", members=3, late_members=1, subscriptions=subscriptions, **options) as cluster:
        first, slow, last = cluster.members
        cluster.apply(Stall(slow, duration_ms=600))
        cluster.apply(CloseConsumer(first, downtime_ms=1000))
        cluster.run_for(150)
        if not is_control:
            cluster.fail_next("ConsumerGroupHeartbeat", Error.NOT_COORDINATOR, slow)
            cluster.hold("ConsumerGroupHeartbeat", sender=slow, response=True).deliver()
        heartbeat = cluster.hold("ConsumerGroupHeartbeat", sender=slow)
        cluster.start_member(last)
        cluster.run_for(30)
        cluster.apply(Isolate(slow, from_=cluster.coordinator, only="received"))
        heartbeat.deliver(within_ms=0)
        cluster.run_for(150)
        yield "the newcomer owns", cluster.owned_by(last)


def outage_of_all_brokers(*, is_control):
    """The session outlasts the outage. In the control, the member does not bootstrap again."""
    settings = {"session.timeout.ms": 3000, "metadata.recovery.strategy": "none" if is_control else "rebootstrap"}
    with start_cluster(
        "orders", members=1, consumers=0, protocol="eager", consumer_settings=EARLIEST | settings
    ) as cluster:
        cluster.run_for(100)
        cluster.apply(Stop((0, 1, 2), duration_ms=300))
        cluster.run_for(1200)
        yield "listener", [kind for kind, _ in cluster.listener_calls(cluster.members[0])]


def dropped_topic(*, is_control):
    """The listener commits a record of the topic that the member drops. In the control, it keeps that topic."""
    options = {
        "protocol": "cooperative",
        "subscriptions": (["a"],),
        "consumer_settings": EARLIEST | NO_COMMITS,
        **BY_HAND,
    }
    with start_cluster("a", "b", members=1, **options) as cluster:
        (member,) = cluster.members
        cluster.commit_on_revocation(member)
        cluster.send(1, "a")
        cluster.poll(member)
        cluster.subscribe(member, ["a", "b"] if is_control else ["b"])
        cluster.wait_for_rebalance()
        yield "listener", cluster.listener_calls(member)
        yield "committed", cluster.fetch_offsets()


def inherited_commit(*, is_control):
    """In the control, the members are not static."""
    options = {"instance_ids": () if is_control else (0, 0), "consumer_settings": KIP_848 | NO_COMMITS, **BY_HAND}
    with start_cluster("orders", members=2, late_members=1, **options) as cluster:
        first, second = cluster.members
        cluster.send(3)
        cluster.commit(first, {"orders-0": 1}, wait=False)
        late_commit = cluster.hold("OffsetCommit", sender=first)
        cluster.apply(Pause(first, duration_ms=400))
        while (heartbeat := cluster.hold("ConsumerGroupHeartbeat", sender=first)).request.member_epoch:
            heartbeat.deliver(within_ms=0)
        cluster.apply(Pause(first))  # it has heard of its expiry, and has not joined again
        cluster.start_member(second)
        cluster.run_until(lambda: cluster.owned_by(second))
        cluster.poll(second)
        cluster.commit(second)
        cluster.apply(CloseConsumer(second, downtime_ms=FOR_GOOD_MS))
        cluster.run_for(60)
        cluster.end_faults()
        cluster.run_until(lambda: cluster.owned_by(first))
        yield "late commit", late_commit.deliver().error.name
        yield "committed", cluster.fetch_offsets()


def kept_epoch(*, is_control):
    """A member drops a topic within the assignment interval. In the control, it does so afterwards."""
    options = {"subscriptions": (["a", "b"], ["a"]), "consumer_settings": KIP_848 | NO_COMMITS, **BY_HAND}
    options["broker_settings"] = SAFE_BROKERS | {"group.consumer.assignment.interval.ms": 100 if is_control else 500}
    with start_cluster("a", "b", members=2, late_members=1, **options) as cluster:
        first, second = cluster.members
        cluster.commit(first, {"a-0": 0}, wait=False)
        late_commit = cluster.hold("OffsetCommit", sender=first)
        cluster.run_for(250)  # the member gives the commit up
        cluster.subscribe(first, ["b"])
        cluster.run_until(lambda: cluster.owned_by(first) == ["b-0"])
        cluster.hold("ConsumerGroupHeartbeat", sender=first).deliver()
        cluster.apply(Pause(first, duration_ms=250))
        cluster.start_member(second)
        cluster.run_for(220)
        yield "the newcomer owns", cluster.owned_by(second)
        yield "late commit", late_commit.deliver().error.name


def rejoined_epoch(*, is_control):
    """A member is removed and joins again, both within the assignment interval. The control has no interval."""
    options = {"subscriptions": (["a", "b"], ["a"]), "consumer_settings": KIP_848 | NO_COMMITS, **BY_HAND}
    options["broker_settings"] = SAFE_BROKERS | {"group.consumer.assignment.interval.ms": 0 if is_control else 1200}
    with start_cluster("a", "b", members=2, late_members=1, **options) as cluster:
        first, second = cluster.members
        cluster.commit(first, {"a-0": 0}, wait=False)
        late_commit = cluster.hold("OffsetCommit", sender=first)
        cluster.apply(Pause(first, duration_ms=450))
        cluster.start_member(second)
        cluster.run_for(700)
        yield "within the interval, they own", [cluster.owned_by(first), cluster.owned_by(second)]
        cluster.run_for(300)
        cluster.apply(Isolate(first, 400, only="sent"))
        cluster.run_until(lambda: cluster.owned_by(second))
        yield "late commit", late_commit.deliver().error.name


def expired_offsets(*, is_control):
    """The control has the classic protocol. One minute of Kafka is 6 s of a test."""
    settings = {"offsets_retention_ms": 6000, "offsets.retention.check.interval.ms": 100}
    settings |= NO_COMMITS | {"heartbeat.interval.ms": 200, "session.timeout.ms": 1000}
    protocol = "eager" if is_control else "consumer"
    with start_cluster(
        brokers=1, members=1, protocol=protocol, group_settings=ASSIGNS_AT_ONCE | settings, **BY_HAND
    ) as cluster:
        (member,) = cluster.members
        cluster.send()
        cluster.poll(member)
        cluster.commit(member)
        cluster.run_for(6200)
        yield "committed while it runs", cluster.fetch_offsets()
        cluster.apply(CloseConsumer(member, downtime_ms=400))
        cluster.run_for(300)
        yield "committed while it restarts", cluster.fetch_offsets()


def full_group(*, is_control):
    """A static member restarts. In the control, the group has room for another one."""
    settings = {"group.max.size": 2 if is_control else 1, "session.timeout.ms": 1000}
    with start_cluster(members=1, consumers=0, protocol="eager", instance_ids=[0], group_settings=settings) as cluster:
        cluster.apply(Kill(cluster.members[0], duration_ms=50))
        yield "join", cluster.hold("JoinGroup", response=True).deliver().error.name


def second_join(*, is_control):
    """A member misses the response to its joining. In the control, it is not static."""
    options = {
        "instance_ids": () if is_control else [0],
        "group_settings": ASSIGNS_AT_ONCE | {"session.timeout.ms": 1000},
    }
    with start_cluster(members=1, late_members=1, consumers=0, **options) as cluster:
        cluster.start_member(cluster.members[0])
        cluster.hold("ConsumerGroupHeartbeat", response=True)
        yield "second join", cluster.hold("ConsumerGroupHeartbeat", response=True).deliver().error.name


# --------------------------------------------------------------------------------------------------------- transactions


def begin_with(cluster, producer, message):
    cluster.begin_transaction(producer)
    return cluster.send_in_transaction(producer, message)


def fatal_late_commit(*, is_control):
    """The control has version 1 of transactions."""
    with start_cluster(consumers=0, transactions=1 if is_control else 2, transactional_producers=["a"]) as cluster:
        (producer,) = cluster.transactional_producers
        cluster.init_transactions(producer)
        begin_with(cluster, producer, 7)
        cluster.run_for(2200)
        yield "commit", cluster.commit_transaction(producer).name


def late_end(*, is_control):
    """The first copy of a commit arrives in the next transaction. The control has version 2 of transactions."""
    with start_cluster(consumers=0, transactions=2 if is_control else 1, transactional_producers=["a"]) as cluster:
        (producer,) = cluster.transactional_producers
        cluster.init_transactions(producer)
        begin_with(cluster, producer, 7)
        cluster.commit_transaction(producer, wait=False)
        first_copy = cluster.hold("EndTxn")
        cluster.wait_for_transaction(producer)
        begin_with(cluster, producer, 8)
        with suppress(ValueError):  # the corrected rules assume that it does not arrive
            first_copy.deliver()
        yield "abort", cluster.abort_transaction(producer).name
        yield "output", cluster.read_output()


def fenced_successor(*, is_control):
    """A producer asks for a new epoch after a refused record. In the control, that arrives between two transactions."""
    out = Topic("out", replicas=(0, 1, 2), configs=(("max.message.bytes", "80"),))
    with start_cluster("orders", out, consumers=0, transactions=1, transactional_producers=("a", "a")) as cluster:
        old, successor = cluster.transactional_producers
        cluster.init_transactions(old)
        cluster.begin_transaction(old)
        cluster.send_in_transaction(old, 10**18, wait=False)  # it is too large
        cluster.run_for(50)
        cluster.abort_transaction(old, wait=False)
        request = cluster.hold("InitProducerId", sender=old)
        cluster.init_transactions(successor)
        if is_control:
            request.deliver()
        begin_with(cluster, successor, 8)
        if not is_control:
            request.deliver()
        cluster.run_for(20)
        yield "commit", cluster.commit_transaction(successor).name


def delayed_marker(*, is_control):
    """The first copy of an abort's marker arrives in the next transaction. The control has version 2."""
    with start_cluster(consumers=0, transactions=2 if is_control else 1, transactional_producers=["a"]) as cluster:
        (producer,) = cluster.transactional_producers
        cluster.apply(ElectLeader(Leader("out"), broker=1))
        cluster.init_transactions(producer)
        begin_with(cluster, producer, 7)
        cluster.abort_transaction(producer, wait=False)
        first_copy = cluster.hold("WriteTxnMarkers", receiver=1)
        cluster.wait_for_transaction(producer)
        begin_with(cluster, producer, 8)
        with suppress(ValueError):  # the corrected rules assume that it does not arrive
            first_copy.deliver()
        yield "commit", cluster.commit_transaction(producer).name
        yield "output", cluster.read_output()


SCENARIOS = {
    scenario.__name__: scenario
    for scenario in (
        findings.returning_leader,
        findings.forgotten_expansion,
        findings.deleted_divergence,
        findings.removed_replica,
        findings.second_reassignment,
        findings.last_known_leader,
        findings.reused_topic_name,
        findings.skipped_marker,
        findings.uncommitted_decision,
        overtaken_batches,
        batch_behind_an_expired_one,
        renumbered_batch,
        held_batch,
        closed_connection,
        suspended_producer,
        stale_buffer,
        seek_beyond_the_end,
        isolated_leader,
        early_auto_commit,
        commit_without_backlog,
        steady_stream,
        short_backlog,
        idle_member,
        polls_of_several_partitions,
        uncounted_poll,
        backlog_of_one_partition,
        uncommitted_handover,
        held_commit,
        held_commit_response,
        missed_generation,
        abandoned_partition,
        untaken_partition,
        dropped_topic,
        outage_of_all_brokers,
        inherited_commit,
        kept_epoch,
        rejoined_epoch,
        threads.empty_commit,
        threads.epochless_commit,
        threads.outdated_assignment,
        expired_offsets,
        full_group,
        second_join,
        fatal_late_commit,
        late_end,
        delayed_marker,
        fenced_successor,
    )
}


def play(name, *, is_control, kafka=None, corrected=False):
    """What a scenario sees, and its verdict. Those of test_findings.py yield nothing."""
    clusters = []

    def direct(cluster):
        cluster.is_directed = True  # or the end of the `with` would shrink a violated run
        if not cluster.is_on_kafka:
            cluster._allow(Policy.BY_SETTINGS)  # as on Kafka, the verdict is about what Kafka promises
        clusters.append(cluster)

    with setting(DEFAULT_KAFKA, kafka), setting(IS_CORRECTED, corrected), setting(ON_START, direct):
        try:
            seen = dict(SCENARIOS[name](is_control=is_control) or ())
        except AssertionError:
            seen = {"fails its assertion": True}
    (cluster,) = clusters
    cluster.heal()
    return json.loads(json.dumps(seen | {"verdict": cluster.verdict}))


def read_answers():
    return json.loads(ANSWERS.read_text(encoding="utf-8")) if ANSWERS.exists() else {}


def play_both(name, kafka=None):
    return {"rule": play(name, is_control=False, kafka=kafka), "control": play(name, is_control=True, kafka=kafka)}


def record(name):
    answers = {name: play_both(name, KAFKA)}
    answers = read_answers() | answers
    lines = (f"  {json.dumps(one)}: {json.dumps(answers[one])}" for one in SCENARIOS if one in answers)
    ANSWERS.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


if __name__ == "__main__":
    for chosen in sys.argv[1:] or SCENARIOS:
        record(chosen)
