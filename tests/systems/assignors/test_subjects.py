"""Functions, classes and consumers get the groups that they are meant to get, and a verdict however they fail."""

import os
import sys

import pytest
from aiokafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor as AiokafkaSticky
from kafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor as KafkaPythonSticky

from logproof import UserError, assert_assignor_holds
from logproof.checkers.assignors.groups import typical_groups
from logproof.checkers.assignors.search import check_groups
from logproof.model.group.assignors.assignment import Group, Member, Topic
from logproof.systems.assignors.consumer_command import Consumer
from logproof.systems.assignors.plain_group import from_plain
from logproof.systems.assignors.subjects import open_subject
from tests.checkers.assignors import functions

SWAPPED = {
    "topics": {"t": 2},
    "members": {"a": {"topics": ["t"], "owned": [("t", 1)]}, "b": {"topics": ["t"], "owned": [("t", 0)]}},
}
LIBRDKAFKA = """
import sys, confluent_kafka
settings = {"group.id": "g", "heartbeat.interval.ms": 100, "partition.assignment.strategy": "cooperative-sticky"}
consumer = confluent_kafka.Consumer({"bootstrap.servers": sys.argv[1], **settings})
consumer.subscribe(["orders"])
while True:
    consumer.poll(1)
"""
AIOKAFKA = """
import sys, asyncio, aiokafka
from aiokafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor
async def main():
    settings = dict(group_id="g", heartbeat_interval_ms=100, partition_assignment_strategy=[StickyPartitionAssignor])
    async with aiokafka.AIOKafkaConsumer("orders", bootstrap_servers=sys.argv[1], **settings) as consumer:
        await consumer.getone()
asyncio.run(main())
"""


@pytest.mark.parametrize(
    ("name", "patience", "message"),
    [
        ("loops", 0.05, "it still runs after|it does not return"),
        ("blocks", 0.02, "it does not return"),
        ("exits", 5, "SystemExit: 0 at functions.py"),
        ("exits_at_once", 5, "it exits with code 0"),
        ("eats_memory", 5, "more than 1 GiB" if sys.platform == "linux" else "not a dict"),
        ("returns_numbers", 5, "not a pair"),
    ],
)
def test_a_function_that_fails_gets_a_verdict_and_leaves_no_process(name, patience, message, tmp_path):
    def assign(topics, members):
        (tmp_path / str(os.getpid())).touch()
        return getattr(functions, name)(topics, members)

    with pytest.raises(AssertionError, match=message):
        assert_assignor_holds(assign, promise="cooperative", group=SWAPPED, patience=patience)
    for file in tmp_path.iterdir():
        with pytest.raises(ProcessLookupError):
            os.kill(int(file.name), 0)


@pytest.mark.parametrize("base", [AiokafkaSticky, KafkaPythonSticky])
def test_each_member_of_a_subclass_makes_its_own_claims(base):
    with open_subject(type("Mine", (base,), {})) as subject:
        group = from_plain(SWAPPED, "group")
        assert subject.assign(group).by_member() == {member.id: member.owned for member in group.members}


def test_a_consumer_assigns_what_its_class_assigns():
    with open_subject(AiokafkaSticky) as subject:
        expected = list(map(subject.assign, typical_groups()))
    with open_subject(Consumer((sys.executable, "-c", AIOKAFKA, "{bootstrap}")), patience=30) as subject:
        assert subject.traits.keeps_claims
        assert list(map(subject.assign, typical_groups())) == expected


def test_librdkafka_sees_claims_generations_and_racks():
    with open_subject(Consumer((sys.executable, "-c", LIBRDKAFKA, "{bootstrap}")), patience=30) as subject:
        result = check_groups(subject, ["sticky", "cooperative", "rack-aware"], list(typical_groups()))
    assert (result.verdict, subject.traits.keeps_claims) == ("holds", False)


def test_a_program_that_never_joins_is_an_error():
    with pytest.raises(UserError, match=r"has not joined a group.*no brokers"):
        assert_assignor_holds([sys.executable, "-c", "print('no brokers')"])


PRINTS_GENERATIONS = """
import sys, kafka
from kafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor
class Mine(StickyPartitionAssignor):
    def assign(self, cluster, members):
        generation = max(self.parse_member_metadata(member.metadata).generation for member in members)
        with open(sys.argv[2], "a") as file:
            print(generation, file=file)
        return super().assign(cluster, members)
settings = dict(group_id="g", heartbeat_interval_ms=100, partition_assignment_strategy=[Mine])
list(kafka.KafkaConsumer("orders", bootstrap_servers=sys.argv[1].split(","), **settings))
"""


def test_a_leader_never_sees_generations_go_back(tmp_path):
    """Apache Kafka's sticky assignors remember the latest one, and would take all later claims for outdated."""
    command = sys.executable, "-c", PRINTS_GENERATIONS, "{bootstrap}", str(tmp_path / "seen")
    with open_subject(Consumer(command), patience=30) as subject:
        assert check_groups(subject, ["valid"], list(typical_groups())[:5]).verdict == "holds"
    generations = [int(word) for word in (tmp_path / "seen").read_text().split() if word != "-1"]
    assert len(generations) >= 4
    assert generations == sorted(generations)


FAILS_IF = """
import sys, asyncio, aiokafka
from aiokafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
class Mine(RoundRobinPartitionAssignor):
    @classmethod
    def assign(cls, cluster, members):
        topics = {topic for member in members.values() for topic in member.subscription}
        assert not (CONDITION)
        return super().assign(cluster, members)
async def main():
    settings = dict(group_id="g", heartbeat_interval_ms=100, partition_assignment_strategy=[Mine])
    async with aiokafka.AIOKafkaConsumer("orders", bootstrap_servers=sys.argv[1], **settings) as consumer:
        await consumer.getone()
asyncio.run(main())
"""


@pytest.mark.parametrize(
    ("condition", "topics", "verdict"),
    [
        ("topics != {'orders'}", ["t"], "holds"),
        ("topics != {'orders'} and len(members) > 1", ["t"], "holds"),
        ("len(topics) > 1", ["t", "u"], "unknown"),
        ("len(members) > 1", ["t"], "violated"),
    ],
)
def test_a_crash_counts_only_with_the_true_subscription_of_the_leader(condition, topics, verdict):
    group = Group(tuple(Member(name, tuple(topics)) for name in "ab"), tuple(Topic(name, 2) for name in topics))
    command = sys.executable, "-c", FAILS_IF.replace("CONDITION", condition), "{bootstrap}"
    with open_subject(Consumer(command), patience=30) as subject:
        assert check_groups(subject, ["ends"], [group]).verdict == verdict
