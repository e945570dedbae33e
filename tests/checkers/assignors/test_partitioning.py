"""Each test finds what was broken on purpose; the model's own code is tried by `logproof verify`."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from logproof.checkers.assignors.partitioning import (
    murmur2_of_many,
    uneven_partitions,
    uneven_turns,
    uneven_turns_of_producer,
    wrong_moves,
    wrong_partitions,
    wrong_placement,
)
from logproof.model.client.partitioner import partition_of
from logproof.model.theory.hash_balance import balance_of
from tests.checkers.search.property_tests import first_problem
from tests.guarantees.conformance.test_partitioner import UTILS_TEST_MURMUR2


def test_murmur2_of_many_is_kafkas() -> None:
    for key, expected in UTILS_TEST_MURMUR2.items():
        keys = np.frombuffer(key, np.uint8)[None, :]
        assert [expected % (1 << 32)] == murmur2_of_many(keys).tolist()


def test_a_producer_that_ignores_the_end_of_a_key_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    assert not first_problem(wrong_partitions, range(1))
    monkeypatch.setattr("logproof.model.client.producer.partition_of", lambda key, count: partition_of(key[:7], count))
    assert first_problem(wrong_partitions, range(1)).startswith("the key b")


def test_keys_that_cluster_are_found() -> None:
    assert uneven_partitions(lambda key, partitions: key[-1] % partitions, 1000, 12).startswith("1,000 keys over 12")


def test_turns_that_end_too_early_are_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("logproof.model.client.partitioner.should_switch_partition", lambda *_, **__: True)
    assert "turns and" in first_problem(uneven_turns, range(1))
    assert "has ended after" in first_problem(uneven_turns_of_producer, range(1))


def test_a_producer_that_never_switches_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("logproof.model.client.partitioner.should_switch_partition", lambda *_, **__: False)
    assert "goes on after" in first_problem(uneven_turns_of_producer, range(3))


def test_keys_that_move_between_old_nodes_are_found() -> None:
    assert "between old nodes" in wrong_moves(balance_of("ring, 4 points, bounded loads", 200, 7))
    assert "keys move to the new node, not 25" in wrong_moves(replace(balance_of("jump", 200, 7), moved_to_new=60))


@pytest.mark.parametrize(
    ("placed", "found"),
    [
        ([0, 0], "[0, 0] has a broker twice"),
        ([0, 1], "[0, 1] has racks {'0': 2}"),
    ],
)
def test_a_wrong_placement_is_found(placed: list[int], found: str) -> None:
    assert found == first_problem(wrong_placement, range(9), place=lambda _placer, _factor: placed)


def test_leaders_that_are_uneven_are_found() -> None:
    problem = first_problem(wrong_placement, range(9), place=lambda _placer, _factor: [0])
    assert problem == "partitions led by each broker: {0: 25, 1: 0, 2: 0, 3: 0, 4: 0}"
