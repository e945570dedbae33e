"""The groups that Apache Kafka has assigned. A check of `verify` compares our assignors with them."""

from __future__ import annotations

from collections import Counter

import pytest

from logproof.checkers.verify.kafka_assignments import as_java_iterates, kafka_cases

pytestmark = pytest.mark.guarantees("ASSIGN-1", "ASSIGN-2", "ASSIGN-3")

TESTS = kafka_cases("kafka_tests.json")
RANDOM = kafka_cases("kafka_random.json")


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
