"""Tests of `checkers/reference/rebalancing`."""
