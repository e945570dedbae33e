"""A measurement contradicts a formula only by more than chance explains."""

import numpy as np
from scipy.stats import binom

from logproof.checkers.verify.theory.significance import FALSE_ALARM_RATE, exceptions_max, significant_mean


def alarms(true_mean):
    random = np.random.default_rng(0)
    return sum(significant_mean(1.0, lambda _: random.normal(true_mean, 0.02), 0.1) is not None for _ in range(500))


def test_a_formula_at_the_edge_of_its_accuracy_passes_and_one_far_beyond_it_fails():
    assert (alarms(true_mean=1.1), alarms(true_mean=0.9), alarms(true_mean=1.25)) == (0, 0, 500)


def test_the_number_of_exceptions_is_the_quantile_of_the_binomial_distribution():
    assert exceptions_max(20, 0.05) == binom.ppf(1 - FALSE_ALARM_RATE, 20, 0.05) == 6
