"""Committed offsets, and the positions of consumers.

The main spec is `group_offsets`, in `group.protocol`: read it first. It has commits, fetches, the coordinator's
fail-over, expiry, and the positions of members. It is explored, proved for every size, and followed by the reference.

- `protocol`: a small spec of fenced commits in a classic group. No code follows it.
- `contract`: what any coordinator must do with commits. Check traces of your own code against it.
- `position_validation` and `consumer`: where a consumer reads next, also after an unclean election (KIP-320).
- `coordinator_high_watermark` and `replaced_group_coordinator`: when a coordinator may respond.
- `deleted_topic_offsets` and `transactional_offsets`: offsets of deleted topics, and offsets in transactions.
"""
