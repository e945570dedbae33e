"""Tests of runs of the reference cluster."""
