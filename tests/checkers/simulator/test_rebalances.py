"""What disturbs a consumer group costs each protocol what it should."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

import pytest

from logproof.checkers.simulator.rebalances.course import Cost, cost_of
from logproof.checkers.simulator.rebalances.questions import DEFAULTS, SCENARIOS, START_MS
from logproof.checkers.simulator.rebalances.readers import Reading, Span, Stretch
from logproof.checkers.simulator.rebalances.runs import play
from logproof.model.group.settings import Protocol

EAGER, COOPERATIVE, CONSUMER = Protocol
SESSION_S = 45


@cache
def cost(scenario: str, protocol: Protocol, members: int = 3) -> Cost:
    """What a scenario costs a group with two partitions for each consumer."""
    return cost_of(play(SCENARIOS[scenario], replace(DEFAULTS[protocol], members=members, partitions=2 * members)))


@pytest.mark.parametrize("protocol", Protocol)
def test_a_group_is_stable_before_anything_happens(protocol: Protocol) -> None:
    course = play(SCENARIOS["rebalance"], replace(DEFAULTS[protocol], members=5, partitions=10))
    before = [course.stretches(partition, START_MS - 15_000, START_MS) for partition in range(10)]
    assert [(1, True)] * 10 == [(len(stretches), stretches[0].is_read) for stretches in before]


def test_a_new_consumer_stops_only_an_eager_group_as_a_whole() -> None:
    """All of its 10 partitions wait until the last consumer has heard of it. Otherwise, only the moved one does."""
    assert [1, 1, 1] == [cost("rebalance", protocol, 5).moved for protocol in Protocol]
    assert cost("rebalance", EAGER, 5).still_ms > 10_000
    assert max(cost("rebalance", protocol, 5).still_ms for protocol in (COOPERATIVE, CONSUMER)) < 6_000


@pytest.mark.parametrize("protocol", Protocol)
@pytest.mark.one_by_default
def test_nobody_reads_for_a_consumer_that_pauses_until_its_session_times_out(protocol: Protocol) -> None:
    found = cost("member-pauses", protocol)
    assert SESSION_S * 1000 - 5000 <= found.longest_ms <= SESSION_S * 1000 + 5000
    assert 0 < found.repeated <= 2 * 5 * 5 + 2, (
        "two partitions get five records a second, which are committed every 5 s"
    )


def test_an_eager_group_waits_for_a_slow_application() -> None:
    assert cost("slow-member", EAGER).ownerless_ms > 4 * 50_000
    assert max(cost("slow-member", protocol).ownerless_ms for protocol in (COOPERATIVE, CONSUMER)) < 6000


def test_static_members_keep_their_partitions() -> None:
    assert (0, 12) == (cost("static-members-restart", CONSUMER).moved, cost("members-restart", CONSUMER).moved)


def test_consumers_go_on_without_a_coordinator_but_they_cannot_commit() -> None:
    """The session of its broker ends after 9 s. Consumers commit every 5 s."""
    for protocol in Protocol:
        course = play(SCENARIOS["coordinator-dies"], replace(DEFAULTS[protocol], members=3, partitions=6))
        assert Cost(0, 0, 0, 0, 0) == cost_of(course)
        assert 9000 <= course.uncommitted_ms() <= 9000 + 5000


def test_a_partition_stands_still_while_nobody_polls_it_whoever_owns_it() -> None:
    reading = Reading([Span(1, 0, 2000), Span(2, 2500, None)], polls=[(0, 1000, 1), (1400, 1500, 1), (3000, 5000, 2)])
    assert [
        Stretch(0, 1700, 1, is_read=True),
        Stretch(1700, 2000, 1, is_read=False),
        Stretch(2000, 2500, None, is_read=False),
        Stretch(2500, 3000, 2, is_read=False),
        Stretch(3000, 5100, 2, is_read=True),
    ] == list(reading.stretches(0, 5100, poll_ms=200))
