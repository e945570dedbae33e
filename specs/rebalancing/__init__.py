"""Consumer groups and share groups: how members get partitions and give them up.

The main specs are `classic_group_offsets` and `consumer_group_offsets`: read one of them first. Each lists all its
actions and properties. Both are explored, proved for every size, and followed by the reference.

- `committed_offsets`: how a partition and its offset go from one member to the next, in both main specs.
- `small`: specs of one idea each, which no code follows. `cooperative` is the smallest spec of a rebalance (KIP-429).
- `contract`: who may own a partition in any implementation. Check traces of your own code against it.
- `classic`: JoinGroup and SyncGroup, with one member that assigns the partitions.
- `consumer`: the protocol of KIP-848, in which the coordinator assigns them.
- `findings`: changes of the protocol, static members, the group's log, and a record of a share group.
- `share_partition`: share groups (KIP-932).
"""
