"""Tests of scenarios on the servers of Apache Kafka."""
