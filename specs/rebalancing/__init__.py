"""Consumer groups and share groups: how members get partitions and give them up.

The main specs are in the folders `classic_group_offsets` (JoinGroup and SyncGroup) and `consumer_group_offsets`
(KIP-848): read one of them first. Both are explored, proved for every size, and followed by the reference.

- `committed_offsets`: how a partition and its offset go from one member to the next, in both main specs.
- `small`: specs of one idea each, which no code follows. `cooperative` is the smallest spec of a rebalance (KIP-429).
- `contract`: who may own a partition in any implementation. Check traces of your own code against it.
- `findings`: changes of the protocol, static members, the group's log, and a record of a share group.
- `share_partition`: share groups (KIP-932).
"""
