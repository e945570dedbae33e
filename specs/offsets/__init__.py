"""Committed offsets, and the positions of consumers.

The main spec is `group_offsets`, in the folder of that name: read its `protocol` first. It has commits, fetches, the
coordinator's fail-over, expiry, and the positions of members. It is explored, proved for every size, and followed by
the reference.

- `small`: a small spec of fenced commits in a classic group. No code follows it.
- `contract`: what any coordinator must do with commits. Check traces of your own code against it.
- `consumer`: where a consumer reads next, also after an unclean election (KIP-320).
- `findings`: the validation of positions, when a coordinator may respond, deleted topics, and offsets in transactions.
"""
