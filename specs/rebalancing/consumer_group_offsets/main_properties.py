"""What must hold in `consumer_group_offsets`, beside the properties of `consumer_group` and of `group_offsets`."""

from __future__ import annotations

from logproof.specs.language import NONE
from logproof.specs.rebalancing.committed_offsets import is_being_written
from logproof.specs.rebalancing.consumer_group_offsets import state
from logproof.specs.rebalancing.consumer_group_offsets.state import MEMBERS
from logproof.specs.rebalancing.consumer_group_offsets.with_offsets import State


def outdated_commits_are_refused(before: State, after: State) -> bool:
    """OFF-1.fenced: a commit is written only if its member has had the partition since the epoch of the commit."""
    return all(
        state.is_assigned(before, commit.member, before.partition)
        and before.members[commit.member].assignment_epochs[before.partition] <= before.commit_epochs[c]
        and 0 < before.commit_epochs[c] <= before.members[commit.member].epoch
        for c, commit in enumerate(before.offsets.commits)
        if commit.member != NONE and is_being_written(before, after, c)
    )


def one_member_per_instance(s: State) -> bool:
    """GRP-3.unique: an instance id belongs to one member at a time."""
    return all(
        a == b or s.members[a].instance_id != s.members[b].instance_id
        for a in range(MEMBERS)
        if s.members[a].instance_id != 0
        for b in range(MEMBERS)
    )
