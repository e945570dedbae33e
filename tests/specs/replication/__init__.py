"""Tests of `specs/replication`."""
