"""The account of records: whether a run has lost, skipped or duplicated a record.

`facts` has what clients and an operator can see of a run, and `definition` finds the anomalies in it. The reference and
Apache Kafka each supply their facts. Neither module imports a spec, an assumption or the reference.
"""
