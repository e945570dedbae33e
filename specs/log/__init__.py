"""The log of one partition: the order of its records, retention and compaction.

The main spec is `partition_log`: what producers and consumers do and see. It is explored, proved, and followed by the
reference, and `specs.replication.whole_replication.with_clients` shows that replication refines it.

- `log_order`: the bare append-only log, which the smaller specs of replication refine.
- `contract`: what the clients of any implementation may see. Check traces of your own code against it.
- `retention`: the log start offset, under retention and DeleteRecords.
- `compaction` and `compaction_transactions`: the cleaner, with tombstones and with transaction markers.
"""
