"""Transactions of producers (KIP-98, KIP-447, KIP-890), one spec for each part.

- `protocol`: the coordinator and the partitions together, with late requests and markers.
- `version_1`: the same for clients that keep their epoch, with what must be assumed for them.
- `coordinator`: the coordinator by itself, with its log, epochs that run out, and ids that expire.
- `read_committed`: the last stable offset of a partition, and what a consumer is handed.
- `exactly_once`: consume-transform-produce in a group, which refines `processed_once`.
"""
