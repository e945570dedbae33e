"""Reproductions of the findings about producers and consumers of Apache Kafka."""
