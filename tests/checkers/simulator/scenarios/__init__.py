"""Tests of runs that are written down."""
