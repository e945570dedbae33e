"""Reproduces the findings on unmodified software. `rounds` plays them, and `catalogue` finds each by its name.

Those in Apache Kafka are in `apache_kafka`, and those in other brokers are scripts on their pages. The rest is written
as a user would test it, with the calls of `history`; see `story`.
"""
