"""Throughput and latency as evidence: the formulas, compared with the reference cluster for random settings."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cache
from typing import Final, NamedTuple

import numpy as np

from logproof.checkers.environment.choices import Choices, choices_from_seed
from logproof.checkers.evidence.check import GuaranteeCheck
from logproof.checkers.evidence.trial import TrialResult, comparison_checks, tries
from logproof.checkers.simulator.scenarios.experiments.timing import (
    measure_consumer,
    measure_latencies,
    measure_producer,
    producer_settings,
)
from logproof.model.protocol import ACKS_ALL
from logproof.model.theory.performance import (
    Hardware,
    Pipeline,
    batch_rate,
    fetch_rate,
    latency_percentile,
)

TOLERANCE: Final = 0.1
TOLERANCE_AT_LIMITS: Final = 0.15
"""Where two resources limit a producer equally, the formula may be this far off, for a small share of settings."""
FAR_OFF_SHARE_MAX: Final = 0.05
PRODUCERS = 20
CONSUMERS = 8
LATENCIES = 6
BATCHES = 150
CONSUMED_BATCHES = 300
RECORDS = 500
PERCENTILES = (0.5, 0.95)
Formula = Callable[[Pipeline, Hardware], float]


class MeasuredProducer(NamedTuple):
    """Random settings, and the rate of acknowledged batches that they have in the cluster."""

    pipeline: Pipeline
    hardware: Hardware
    batch_rate: float


def draw_hardware(choices: Choices) -> Hardware:
    """Latencies of 0.1 to 2 ms with a tenth to four tenths of jitter, and links and disks of 5 to 500 MB per second."""
    latency = choices.between(100, 2000, "latency in µs")
    jitter = latency * choices.between(10, 40, "jitter in percent") / 100
    # Rates are drawn on a logarithmic scale: 5 * 2^6.6 is about 500.
    network, disk = (5 * 2 ** (choices.between(0, 66, f"rate of the {name}") / 10) for name in ("network", "disk"))
    return Hardware(latency, jitter, network, disk)


def differs(formula: float, measured: float, subject: str, tolerance: float = TOLERANCE) -> str:
    """How a formula differs from a measurement by more than the tolerance, if it does."""
    if abs(measured / formula - 1) <= tolerance:
        return ""
    return f"{subject}: {formula:.4g} by the formula, but {measured:.4g} in the cluster"


@cache
def producer_of(seed: int) -> MeasuredProducer:
    """Draw the settings of a producer, and measure it."""
    choices = choices_from_seed(seed)
    hardware = draw_hardware(choices)
    replicas = choices.between(1, 4, "replicas")
    acks = choices.pick((ACKS_ALL, 1), "acks")
    in_flight = choices.pick((5, 1), "requests in flight")
    settings = producer_settings(acks=acks, batch_size=choices.between(300, 4000, "batch size"), in_flight=in_flight)
    measured = measure_producer(hardware, settings, replicas, BATCHES, seed)
    pipeline = Pipeline(measured.batch_bytes, in_flight, replicas, acks_all=acks == ACKS_ALL)
    return MeasuredProducer(pipeline, hardware, measured.batch_rate)


def compare_producers(formula: Formula) -> TrialResult:
    """Compare the rate of acknowledged batches."""
    far_off = list[str]()
    for seed in range(PRODUCERS):
        pipeline, hardware, rate = producer_of(seed)
        expected = formula(pipeline, hardware)
        subject = f"seed {seed}: batches per µs with {pipeline} and {hardware}"
        if problem := differs(expected, rate, subject, TOLERANCE_AT_LIMITS):
            return TrialResult(f"{seed + 1} producers", problem)
        if deviation := differs(expected, rate, subject):
            far_off.append(deviation)
    near = f"{PRODUCERS - len(far_off)} of {PRODUCERS} producers with random settings within {TOLERANCE:.0%}"
    problem = "; ".join(far_off) if len(far_off) / PRODUCERS > FAR_OFF_SHARE_MAX else ""
    return TrialResult(f"{near}, and all within {TOLERANCE_AT_LIMITS:.0%}", problem)


@tries("QUE-2")
def producers_are_as_fast_as_the_formula() -> TrialResult:
    """Compare runs with the formula, by batch size, requests in flight, acks, replicas and hardware."""
    return compare_producers(batch_rate)


def followers_cost_nothing() -> TrialResult:
    """A control: the formula assumes that a batch is acknowledged without the followers."""
    return compare_producers(lambda pipeline, hardware: batch_rate(replace(pipeline, acks_all=False), hardware))


@tries("QUE-2")
def consumers_are_as_fast_as_the_formula() -> TrialResult:
    """Compare runs with the formula for several values of response size, latency and network."""
    for seed in range(CONSUMERS):
        choices = choices_from_seed(seed)
        hardware = replace(draw_hardware(choices), disk_rate=float("inf"))
        settings = producer_settings(acks=1, batch_size=choices.between(300, 3000, "batch size"), in_flight=5)
        measured, response = measure_consumer(hardware, settings, CONSUMED_BATCHES, seed)
        if problem := differs(fetch_rate(response, hardware), measured, f"seed {seed}: bytes per µs with {hardware}"):
            return TrialResult(f"{seed + 1} consumers", problem)
    return TrialResult(f"{CONSUMERS} consumers with random settings, within {TOLERANCE:.0%}")


@tries("QUE-2")
def latencies_are_as_the_formula_says() -> TrialResult:
    """Percentiles of the time until a record is acknowledged, and until it is read."""
    for seed in range(LATENCIES):
        choices = choices_from_seed(seed)
        hardware = draw_hardware(choices)
        replicas = choices.between(2, 5, "replicas")
        hardware = Hardware(hardware.latency, hardware.jitter)  # without limits of the network and the disk
        linger = choices.between(0, 5000, "linger in µs")
        measured = measure_latencies(hardware, replicas, linger, RECORDS, seed)
        for share in PERCENTILES:
            formula = latency_percentile(share, hardware, replicas - 1, linger)
            for name, times in zip(("acknowledged", "read"), measured, strict=True):
                subject = f"seed {seed}: µs until {share:.0%} are {name}, with {replicas} replicas and {hardware}"
                if problem := differs(formula, float(np.quantile(times, share)), subject):
                    return TrialResult(f"{seed + 1} clusters", problem)
    return TrialResult(f"{LATENCIES} clusters with random settings, within {TOLERANCE:.0%}")


def checks() -> Iterator[GuaranteeCheck]:
    """The checks of this module."""
    yield from comparison_checks("performance", producers_are_as_fast_as_the_formula, followers_cost_nothing)
    yield from comparison_checks("performance", consumers_are_as_fast_as_the_formula)
    yield from comparison_checks("performance", latencies_are_as_the_formula_says)
