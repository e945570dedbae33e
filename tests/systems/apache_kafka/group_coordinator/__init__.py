"""Tests of `systems/apache_kafka/group_coordinator`."""
