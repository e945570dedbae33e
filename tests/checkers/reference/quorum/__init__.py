"""Tests of `checkers/reference/quorum`."""
