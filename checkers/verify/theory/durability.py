"""Durability as evidence: the Markov chain, compared with runs of the reference cluster whose brokers often fail."""

from collections.abc import Iterator

import numpy as np
lazy from scipy.special import pdtr, stdtrit

from logproof.checkers.simulator.experiments.failing_brokers import observe
from logproof.checkers.verify.check import GuaranteeCheck
from logproof.checkers.verify.property_tests import PropertyTestResult, comparison_checks, tries
from logproof.checkers.verify.theory.significance import FALSE_ALARM_RATE
from logproof.model.cluster.switches import NO_BUGS, Switches
from logproof.model.theory.durability import HOURS_PER_YEAR, Failures, Scheme, forecast

USUAL = Scheme(replicas=3, needed=2)
WEAKER = (Scheme(replicas=2, needed=1), Scheme(replicas=3, needed=1))
FAILURES = Failures(
    hours_between_failures=5, hours_to_repair=2, lost_share=0.2, racks=3, hours_between_rack_failures=1e30
)
"""The rates are thousands of times those of real brokers, so that records are lost within a run."""
RUNS = 10
CHANGES = 1000
CONFIDENCE = 1 - FALSE_ALARM_RATE


def difference(scheme: Scheme, switches: Switches) -> str:
    """How the chain and the cluster differ by more than chance explains, if they do.

    Losses are rare and independent of each other, so their number has a Poisson distribution.
    """
    runs = [observe(scheme, FAILURES, CHANGES, seed, switches) for seed in range(RUNS)]
    chain = forecast(scheme, FAILURES)
    setting = f"{scheme.replicas} replicas, min.insync.replicas={scheme.needed}"
    losses = sum(run.losses for run in runs)
    expected = sum(run.hours for run in runs) * chain.losses_per_year / HOURS_PER_YEAR
    chance_of_at_most = pdtr(losses, expected)  # the cumulative Poisson distribution
    chance_of_fewer = pdtr(losses - 1, expected) if losses else 0
    if not (chance_of_at_most >= (1 - CONFIDENCE) / 2 and chance_of_fewer < (1 + CONFIDENCE) / 2):
        return f"{setting}: the cluster loses records {losses} times, where the chain expects {expected:.1f}"
    shares = [run.hours_unavailable / run.hours for run in runs]
    # The confidence interval of the mean. `stdtrit` gives the quantile of Student's t distribution.
    half_width = stdtrit(RUNS - 1, (1 + CONFIDENCE) / 2) * np.std(shares, ddof=1) / RUNS**0.5
    if abs(np.mean(shares) - chain.unavailable) > half_width:
        problem = (
            f"{np.mean(shares):.4f} ± {half_width:.4f} of the time, where the chain expects {chain.unavailable:.4f}"
        )
        return f"{setting}: the cluster refuses writes for {problem}"
    return ""


def compare(*schemes: Scheme) -> PropertyTestResult:
    """How often records are lost, and for how long writes are refused."""
    problem = next(filter(None, (difference(scheme, NO_BUGS) for scheme in schemes)), "")
    return PropertyTestResult(
        f"{len(schemes) * RUNS * CHANGES:,} failures and repairs of brokers in the cluster", problem
    )


@tries("REP-10")
def chain_agrees_with_the_cluster() -> PropertyTestResult:
    """Compare the Markov chain with a cluster that has three replicas, of which two must be in sync."""
    return compare(USUAL)


@tries("REP-10")
def chain_agrees_with_weaker_settings() -> PropertyTestResult:
    """Compare the Markov chain with a cluster that has min.insync.replicas=1."""
    return compare(*WEAKER)


def last_replica_standing() -> PropertyTestResult:
    """Before KIP-966, the last member of the ISR was elected even after it had lost its records."""
    return PropertyTestResult("3 replicas", difference(USUAL, Switches(last_replica_standing=True)))


def checks() -> Iterator[GuaranteeCheck]:
    """The checks of this module."""
    yield from comparison_checks("durability", chain_agrees_with_the_cluster, last_replica_standing)
    yield from comparison_checks("durability", chain_agrees_with_weaker_settings, effort="default")
