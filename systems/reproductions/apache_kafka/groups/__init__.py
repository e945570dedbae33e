"""Reproductions of findings about consumer groups. Their members are Apache Kafka's own consumers."""
