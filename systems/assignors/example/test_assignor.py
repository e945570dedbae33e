"""Proves what the assignor promises, or shows the smallest group for which it fails."""

from assignor import assign

import logproof


def test_the_assignor_keeps_its_promises():
    logproof.assert_assignor_holds(assign, promise="balanced,co-partitioned")
