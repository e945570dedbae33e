"""Tests of the evidence for the mathematics."""
