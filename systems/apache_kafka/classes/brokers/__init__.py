"""Searches on brokers that are made of Apache Kafka's ReplicaManager, log, fetcher and transaction coordinator.

`cluster` drives them, and checks replication. `counterexamples` plays those of the specs. `aimed_faults` strikes the
messages of a workload, whose clients are in `producers`.
"""
