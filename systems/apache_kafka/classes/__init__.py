"""Apache Kafka's own, unmodified classes under logproof's fuzzers, without a network or real time.

Each part of Kafka has a thin driver in `java/`, which receives an event and returns the state.
"""
