"""Tests of `checkers/reference/replication`."""
