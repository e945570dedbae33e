"""Runs tests that are written with `start_cluster` on whole servers of Apache Kafka, in virtual time."""
