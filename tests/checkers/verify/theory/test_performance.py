"""The reference cluster on simulated hardware is as fast as the formulas say."""

from __future__ import annotations

import pytest

from logproof.checkers.simulator.experiments.timing import (
    measure_latencies,
    measure_producer,
    producer_settings,
)
from logproof.checkers.verify.theory.performance import followers_cost_nothing, latencies_are_as_the_formula_says
from logproof.model.client.settings import ACKS_ALL
from logproof.model.theory.performance import Hardware, Pipeline, batch_rate


def test_a_producer_waits_for_the_slowest_follower() -> None:
    hardware = Hardware(500, 100)
    settings = producer_settings(acks=ACKS_ALL, batch_size=300, in_flight=5)
    measured = measure_producer(hardware, settings, 3, 300, seed=1)
    assert measured.batch_rate == pytest.approx(batch_rate(Pipeline(measured.batch_bytes), hardware), rel=0.1)


def test_without_jitter_every_record_takes_four_messages_and_its_linger() -> None:
    acknowledged, read = measure_latencies(Hardware(500), replicas=3, linger_us=1000, records=5, seed=1)
    assert ([3000] * 5, [3000] * 5) == (acknowledged, read)


@pytest.mark.deep
def test_a_formula_that_forgets_the_followers_is_refuted() -> None:
    assert "by the formula" in followers_cost_nothing().problem
    assert not latencies_are_as_the_formula_says().problem
