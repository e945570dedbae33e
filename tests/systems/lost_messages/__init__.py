"""Tests of the readers of what Kafka's tools write."""
