"""The reference's assignors, with the bug `void_claims_are_kept`, give the same results as Apache Kafka's."""

from dataclasses import replace
from functools import partial

import pytest

from logproof.checkers.assignors.groups import with_topic_size
from logproof.checkers.assignors.injected_bugs import void_claims_are_kept
from logproof.checkers.assignors.samples import draw_group_with_missing_topics, draw_odd_group
from logproof.checkers.environment.choices import choices_from_seed
from logproof.model.group.assignors.assignment import Assignment, AssignorFault, Group
from logproof.model.group.assignors.catalogue import ASSIGNORS
from logproof.model.group.assignors.java_hash_order import in_coordinator_order
from logproof.model.group.assignors.ownership import without_void_claims
from tests.systems.apache_kafka.classes.assignors import KafkaAssignors
from tests.systems.apache_kafka.classes.traces import read_trace, write_trace

GROUPS = 2_000
RECORDED_GROUPS = 100
STICKY = "sticky", "cooperative-sticky"
WITH_KAFKAS_RULES = {**ASSIGNORS, **{name: partial(void_claims_are_kept, ASSIGNORS[name]) for name in STICKY}}


def as_the_coordinator_has_it(group):
    """A group without missing topics, in which each partition has one owner at most."""
    free = {partition for topic in group.topics for partition in topic.each_partition()}
    names = {topic.name for topic in group.topics}
    members = []
    for member in group.members:
        owned = tuple(partition for partition in member.owned if partition in free)
        free.difference_update(owned)
        members.append(replace(member, topics=tuple(name for name in member.topics if name in names), owned=owned))
    return in_coordinator_order(Group(tuple(members), group.topics))


def result_of(assign, *arguments):
    try:
        return assign(*arguments)
    except AssignorFault:
        return None


def cases_of(drawn, number):
    """Each assignor with its group. The sticky ones also get the group after a topic has lost half its partitions."""
    for name in ASSIGNORS:
        yield name, as_the_coordinator_has_it(drawn) if name.startswith("server-") else drawn
    index = number % len(drawn.topics)
    for name in STICKY:
        yield name, with_topic_size(drawn, index, partitions=(drawn.topics[index].partitions + 1) // 2)


def assert_same_result(name, group, theirs):
    assert result_of(WITH_KAFKAS_RULES[name], group) == theirs, (name, group)
    if without_void_claims(group) == group:
        assert result_of(ASSIGNORS[name], group) == theirs, (name, group)


@pytest.mark.real
def test_the_assignors_run_in_lock_step(kafka_build, request):
    """With --rewrite-scenarios, it records the trace again."""
    draws = draw_odd_group, draw_group_with_missing_topics, draw_odd_group
    groups = [draws[seed % len(draws)](choices_from_seed(seed)) for seed in range(GROUPS)]
    trace = []
    with KafkaAssignors(kafka_build) as kafka:
        for number, drawn in enumerate(groups):
            for name, group in cases_of(drawn, number):
                theirs = result_of(kafka.assign, name, group)
                assert_same_result(name, group, theirs)
                if number % (GROUPS // RECORDED_GROUPS) == 0:
                    trace.append((name, group, theirs))
    if request.config.getoption("--rewrite-scenarios"):
        write_trace("assignors", trace)


@pytest.fixture(scope="module")
def recorded():
    return read_trace("assignors", tuple[str, Group, Assignment | None])


def test_the_reference_repeats_the_recorded_assignments(recorded):
    assert len(recorded) == RECORDED_GROUPS * (len(ASSIGNORS) + len(STICKY))
    for name, group, theirs in recorded:
        assert_same_result(name, group, theirs)


def test_both_sticky_assignors_of_kafka_have_the_bug(recorded):
    assert {name for name, group, theirs in recorded if result_of(ASSIGNORS[name], group) != theirs} == set(STICKY)
