"""Tests of the parts of `start_cluster`."""
