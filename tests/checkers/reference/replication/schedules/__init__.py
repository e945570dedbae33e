"""Tests of schedules for the reference cluster."""
