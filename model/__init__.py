"""The reference implementation: a small Kafka without I/O of its own."""
