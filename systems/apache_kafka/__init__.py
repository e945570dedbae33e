"""Apache Kafka under test: its single classes, its Java clients, and whole servers in virtual time.

`parts` lists the searches that `logproof verify --kafka` runs.
"""
