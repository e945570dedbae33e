"""The part `clients` of `logproof verify --kafka`: Kafka's Java clients in virtual time, against the served cluster.

`plan` draws a run, and `run` plays it with the programs in `java/` and the faults of `faults`. That gives a `record` of
events and logs, which `judge` checks by rules, by the main specs and as a history. `part` joins them.
"""
