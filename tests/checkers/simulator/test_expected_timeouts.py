"""With long sessions, a test of release 0.9 gets its TimeoutError after 5 s, and a test of 0.10 gets its long wait."""

from contextlib import suppress

import pytest

from logproof.checkers.simulator.scripted.expected_timeouts import is_timeout_expected
from logproof.simulator import Kill, start_cluster


def without_owner(**group_settings):
    cluster = start_cluster("orders", members=2, instance_ids=(0, 1), group_settings=group_settings)
    cluster.apply(Kill(next(filter(cluster.owned_by, cluster.members))))
    return cluster


def test_the_same_call_times_out_only_if_that_is_expected():
    with pytest.raises(TimeoutError, match="5,000 ms"):
        without_owner(session_timeout_ms=6000).wait_for_rebalance()
    without_owner(session_timeout_ms=6000).wait_for_rebalance()


def test_a_setting_under_its_name_in_kafka_always_gets_the_long_wait():
    cluster = without_owner(**{"session.timeout.ms": 6000})
    start_ms = cluster.now
    with suppress(TimeoutError):
        cluster.wait_for_rebalance()
    assert cluster.now - start_ms > 5500


def test_only_what_catches_the_error_counts():
    def raises(_kind, function):
        return function()

    try:
        within_try = is_timeout_expected()
    except (KeyError, TimeoutError):
        within_try = None
    finally:
        after_try = is_timeout_expected()
    with suppress(KeyError):
        within_other = is_timeout_expected()
    assert (within_try, after_try, within_other) == (True, False, False)
    assert raises(TimeoutError, is_timeout_expected)
