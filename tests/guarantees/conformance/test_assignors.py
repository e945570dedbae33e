"""Our assignors give the same results as Apache Kafka's. To break a tie in another way violates no guarantee."""

from __future__ import annotations

from collections import Counter

from tests.guarantees.conformance.kafka_assignments import as_java_iterates, kafka_cases, result_of

TESTS = kafka_cases("kafka_tests.json")
RANDOM = kafka_cases("kafka_random.json")


def test_the_groups_of_kafkas_own_tests_are_assigned_as_by_kafka() -> None:
    for case in TESTS:
        assert result_of(case, case.group) == case.expected, case.name


def test_random_groups_are_assigned_as_by_kafka() -> None:
    for case in RANDOM:
        assert result_of(case, as_java_iterates(case)) == case.expected, case.name


def test_members_iterate_as_in_javas_map() -> None:
    recorded = [case for case in RANDOM if case.order]
    assert [case.order for case in recorded] == [
        tuple(m.id for m in as_java_iterates(case).members) for case in recorded
    ]


def test_there_are_cases_for_every_assignor_and_for_racks() -> None:
    assert Counter(case.assignor for case in TESTS) == {
        "range": 40,
        "roundrobin": 15,
        "sticky": 74,
        "cooperative-sticky": 67,
        "server-range": 15,
        "server-uniform": 18,
    }
    assert 60 < sum(any(member.rack for member in case.group.members) for case in (*TESTS, *RANDOM))
    assert 4 == sum(case.expected is None for case in RANDOM)
