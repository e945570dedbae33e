"""Tests of `systems/apache_kafka`."""
