"""Tests of `checkers/reference/replication/fuzzers/controller`."""
