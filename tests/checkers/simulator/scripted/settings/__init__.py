"""Tests of the settings that `start_cluster` takes."""
