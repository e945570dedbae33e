"""The parts of the latency are those of the reference cluster."""

from dataclasses import replace

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.model.theory.performance import Hardware
from logproof.systems.formulas.latency_parts import Load, batching_time, latency_of
from logproof.systems.formulas.measured_latency import measure_latency, records_to_measure

USUAL = Load(rate=0.001, record_bytes=100, batch_bytes=16384, linger=5000, backoff=100_000)
HARDWARE = Hardware(500, 100, 125, 200)


def test_batching_is_all_of_linger_for_a_lone_record_and_half_of_the_time_to_fill_for_a_crowd():
    assert batching_time(replace(USUAL, rate=1e-9)) == pytest.approx(5000, rel=1e-3)
    assert batching_time(replace(USUAL, rate=1)) == pytest.approx((USUAL.room + 1) / 2)
    assert batching_time(replace(USUAL, record_bytes=20_000)) == 0


def test_too_much_is_an_overload():
    assert [latency_of(replace(USUAL, rate=rate), HARDWARE).busy == 1 for rate in (0.1, 0.3)] == [False, True]


@pytest.mark.parametrize(
    "load",
    [USUAL, replace(USUAL, linger=0, in_flight=1), replace(USUAL, batch_bytes=400, replicas=1, acks_all=False)],
    ids=["lingering", "waiting", "full batches"],
)
def test_each_part_is_as_measured(load):
    batching, waiting, _, network, replication = latency_of(load, HARDWARE).parts
    assert measure_latency(load, HARDWARE, 240) == pytest.approx((batching + waiting, network, replication), rel=0.15)


@pytest.mark.deep
@pytest.mark.parametrize(
    ("refused", "seeds", "share", "tolerance", "factor"), [(0, 60, 0.9, 0.15, 1.4), (0.05, 20, 0.75, 0.3, 5)]
)
def test_the_total_is_as_measured_for_random_settings(refused, seeds, share, tolerance, factor):
    ratios = {}
    for seed in range(1000, 1000 + seeds):
        draw = choices_from_seed(seed)
        latency = draw.between(100, 5000, "latency")
        hardware = Hardware(latency, latency * draw.between(5, 30, "jitter") / 100, draw.pick((12.5, 125), "link"), 200)
        load = Load(
            10 ** (draw.between(10, 42, "rate") / 10 - 6), draw.pick((50, 200, 1000), "record"), 16384,
            draw.pick((0, 0, 1000, 5000, 20_000), "linger"), draw.between(1, 4, "replicas"),
            not draw.happens("acks=1", once_in=3), draw.pick((5, 5, 1), "in flight"), refused, 100_000,
        )  # fmt: skip
        found, records = latency_of(load, hardware), records_to_measure(load, hardware)
        if records and found.busy < 0.8:
            ratios[seed] = round(sum(measure_latency(load, hardware, records, seed)) / sum(found.parts), 2)
    assert len(ratios) > seeds / 2
    assert sum(abs(ratio - 1) <= tolerance for ratio in ratios.values()) >= share * len(ratios), ratios
    assert all(1 / min(factor, 2.1) < ratio < factor for ratio in ratios.values()), ratios
