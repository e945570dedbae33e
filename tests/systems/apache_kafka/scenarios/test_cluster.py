"""Tests on `start_cluster` drive Apache Kafka's servers as they drive the reference."""

import os
import re
import subprocess
from contextlib import closing
from pathlib import Path
from zipfile import ZipFile

import pytest

from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.checkers.simulator.scripted.surroundings import DEFAULT_KAFKA, OTHER_SYSTEM, setting
from logproof.simulator import (
    ElectLeader,
    Error,
    GrowTopic,
    HoldThread,
    Isolate,
    Kill,
    Leader,
    MoveReplicas,
    Pause,
    Reassign,
    Stop,
    TakeOver,
    Topic,
    save_run,
    start_cluster,
    under_all_faults,
)
from logproof.systems.apache_kafka.classes.build import find_build
from logproof.systems.apache_kafka.scenarios.stage import Stage
from logproof.systems.kafka_install import java
from tests.checkers.simulator import test_scripted
from tests.systems.apache_kafka.classes.agent import fetch_jar
from tests.usual_settings import EARLIEST

pytestmark = [pytest.mark.real, pytest.mark.usefixtures("on_kafka")]


def outdated_member(**options):
    """The scenario of the README."""
    with start_cluster("orders", members=2, protocol="eager", **options) as cluster:
        zombie, successor = cluster.members
        late_commit = cluster.hold("OffsetCommit", sender=zombie)
        cluster.apply(Pause(zombie))
        cluster.run_until(lambda: cluster.owned_by(successor) == ["orders-0"])
        cluster.send(3)
        cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 3})

        assert late_commit.deliver().error is Error.UNKNOWN_MEMBER_ID
        assert cluster.fetch_offsets() == {"orders-0": 3}
    return cluster


def test_a_scenario_repeats_byte_for_byte_also_in_a_new_jvm(on_kafka):
    other_seed = outdated_member(seed=1).digest
    digest = outdated_member().digest
    assert digest != other_seed
    with closing(Stage(on_kafka)) as stage, setting(DEFAULT_KAFKA, None), setting(OTHER_SYSTEM, stage.start):
        assert outdated_member().digest == digest


def write_fork_without_fencing(build, folder):
    class_path = os.pathsep.join(map(str, (*build.jars, fetch_jar("org.javassist", "javassist", "3.30.2-GA"))))
    command = [java(), "-cp", class_path, Path(__file__).with_name("Unfence.java"), folder]
    subprocess.run(command, check=True)  # noqa: S603 - fixed
    for jar in build.jars:
        if jar.name != f"kafka-group-coordinator-{build.version}.jar":
            (folder / jar.name).symlink_to(jar)
            continue
        with ZipFile(jar) as original, ZipFile(folder / jar.name, "w") as fork:
            for name in original.namelist():
                changed = folder / name
                fork.writestr(name, changed.read_bytes() if changed.is_file() else original.read(name))


def test_the_scenario_fails_on_a_fork_that_does_not_fence_commits(on_kafka, tmp_path):
    write_fork_without_fencing(on_kafka, tmp_path)
    with pytest.raises(AssertionError, match=r"Error\.NONE") as failure:
        outdated_member(kafka=tmp_path)
    story = failure.value.__notes__[0]
    assert str(find_build(str(tmp_path))) in story
    assert "(generation 1, offset 0 of orders-0) is accepted" in story.partition("the test delivers")[2]
    page = Path(re.search("for a picture of the run: (.*)", failure.value.__notes__[-1])[1])
    assert "The coordinator accepts the OffsetCommit" in page.read_text(encoding="utf-8")


def test_a_run_is_saved_with_its_pictures_and_the_logs_of_its_servers(tmp_path):
    page = save_run(outdated_member(), tmp_path / "zombie")
    assert "The coordinator refuses the OffsetCommit" in page.read_text(encoding="utf-8")
    assert "Kafka Server started" in page.with_suffix(".log").read_text(encoding="utf-8")


def test_the_picture_shows_what_the_brokers_answer():
    with start_cluster("orders") as cluster:
        cluster.send(3)
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        cluster.run_for(60)
        cluster.apply(Pause(2))
        cluster.send(wait=False)
        cluster.run_for(60)
        (view,) = cluster.tell_whole_run().views[-1].values()
        drawn = [(one.leads, one.leader_epoch, one.end_offset, one.high_watermark) for one in view.replicas]
        asked = [
            (one.leads, one.leader_epoch, len(one.log), one.high_watermark) for one in map(cluster.replica, range(3))
        ]
        assert drawn == asked
        assert drawn[1] == (True, 1, 4, 3)


def zombie_processor(protocol):
    with start_cluster(consumers=0, transactions=2, protocol=protocol) as cluster:
        cluster.send()
        late_commit = cluster.hold("EndTxn", sender=cluster.processors[0])
        cluster.apply(TakeOver())
        cluster.run_for(100)
        error = late_commit.deliver().error
        cluster.send()
        cluster.run_until(lambda: 1 in cluster.messages.transformed)
    return error, cluster.messages


@pytest.mark.parametrize("is_on_kafka", [False, True])
def test_a_cancelled_reassignment_does_not_complete(on_kafka, is_on_kafka):
    with setting(DEFAULT_KAFKA, on_kafka.argument if is_on_kafka else None), start_cluster(brokers=4) as cluster:
        cluster.apply(Isolate(3, duration_ms=100, from_=0))
        cluster.apply(MoveReplicas(Leader("orders"), replicas=(0, 1, 3)))
        cluster.run_for(20)
        assert cluster.replica(3).log == []
        cluster.cancel_reassignment()
        cluster.run_for(400)
        assert cluster.partition().isr == {0, 1, 2}


def calls_by_hand(protocol):
    settings = {"enable.auto.commit": False, "max.poll.records": 2}
    options = {"members": 2, "late_members": 1, "by_hand": True, "protocol": protocol}
    options["allow"] = ["commit_before_processing"]  # the last commit is beyond what was polled
    with start_cluster("orders", consumer_settings=EARLIEST | settings, **options) as cluster:
        first, second = cluster.members
        cluster.send(5)
        seen = [cluster.poll(cluster.consumers[0]), cluster.poll(first), cluster.commit(first), cluster.poll(first)]
        seen += cluster.positions(first), cluster.fetch_offsets()
        cluster.apply(Kill(first))
        cluster.start_member(second)
        cluster.wait_for_rebalance()
        seen.append(cluster.poll(second))
        cluster.seek(second, "orders-0", 1)
        seen += cluster.poll(second), cluster.commit(second, {"orders-0": 5}), cluster.fetch_offsets()
    return seen


def views_across_a_restart(protocol):
    topic = Topic("orders", partitions=2)
    with start_cluster(topic, consumers=0, members=1, instance_ids=[7], protocol=protocol) as cluster:
        cluster.send(2, key=0)
        cluster.apply(Stop(Leader("orders"), duration_ms=400))
        cluster.send(key=0)
        cluster.apply(GrowTopic("orders"))
        cluster.run_for(1000)
        replicas = [cluster.replica(broker) for broker in range(3)]
        owned = cluster.owned_by(cluster.members[0])
        return cluster.partition(), replicas, cluster.group().instance_ids, owned, cluster.messages.stored


@pytest.mark.parametrize(
    ("scenario", "protocol"),
    [
        (calls_by_hand, "eager"),
        (calls_by_hand, "consumer"),
        (views_across_a_restart, "cooperative"),
        (zombie_processor, "eager"),
    ],
)
def test_a_test_sees_the_same_as_on_the_reference(scenario, protocol):
    with setting(DEFAULT_KAFKA, None):
        expected = scenario(protocol)
    assert scenario(protocol) == expected


def test_a_held_thread_stands_still_while_its_broker_goes_on():
    with start_cluster("orders") as cluster:
        with pytest.raises(ValueError, match=r"no thread has such a name; the threads are .*metadata-loader"):
            cluster.apply(HoldThread(0, "publisher"))
        cluster.apply(HoldThread(0, "metadata-loader", duration_ms=100))
        cluster.send()
        cluster.apply(ElectLeader(Leader("orders"), broker=1))
        cluster.run_for(50)
        assert [cluster.replica(broker).leads for broker in (0, 1)] == [True, True]

        cluster.run_for(60)
        assert [cluster.replica(broker).leads for broker in (0, 1)] == [False, True]


def test_what_only_the_reference_has_skips_the_test_with_the_reason():
    cluster = start_cluster("orders")
    with pytest.raises(AttributeError, match="no attribute 'sned'"):
        cluster.sned()
    with pytest.raises(ValueError, match="there is no node 9"):
        cluster.apply(Kill(9))
    calls = {
        "`deployment` is only for the reference": lambda: cluster.deployment,
        "`history` is only for the reference": lambda: cluster.history,
        "the action Reassign is only for the reference": lambda: cluster.apply(Reassign(Leader("orders"))),
        "a message of Envelope can't be held": lambda: cluster.hold("Envelope"),
        "the field `rack_id` is not translated": lambda: cluster.hold("Fetch").request.rack_id,
        "the search of all orders and faults": under_all_faults()(outdated_member),
        "only one cluster runs at a time": cluster.send,
    }
    for reason, call in calls.items():
        with pytest.raises(NotOnKafka, match=reason):
            call()


def test_the_output_of_transactions_looks_as_on_the_reference():
    test_scripted.test_the_output_of_transactions_has_replicas_but_no_consumer()


def test_a_retention_that_the_judge_would_not_know_skips_the_test():
    with pytest.raises(NotOnKafka, match=r"retention\.ms in `configs`"):
        start_cluster(Topic("orders", configs=(("retention.ms", "2000"),)))


@pytest.mark.parametrize(("level", "verdict"), [("read_committed", "violated"), ("read_uncommitted", "holds")])
def test_the_judge_notices_a_consumer_that_gets_an_aborted_record(level, verdict):
    """With read_committed, the test itself reports the record, as a broken broker would return it."""
    cluster = start_cluster(transactional_producers=["a"], consumer_settings=EARLIEST | {"isolation.level": level})
    (producer,), (consumer,) = cluster.transactional_producers, cluster.consumers
    cluster.init_transactions(producer)
    cluster.begin_transaction(producer)
    cluster.send_in_transaction(producer, 7, "orders")
    cluster.abort_transaction(producer)
    if level == "read_committed":
        cluster.kafka_run.cluster.note(f"p{consumer}", "gets", "orders-0", "0", f"p{producer}.2.7")
    cluster.send()
    cluster.run_for(100)
    cluster.heal()

    assert cluster.polled_by(consumer) == [(0, 7), (2, 0)]
    assert cluster.verdict == verdict
    assert verdict == "holds" or cluster.violation.property == "polls_leave_out_aborted_records"
