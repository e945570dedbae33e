"""How `consumer_group_offsets` has changed since earlier releases, with the earlier actions."""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds_as
from logproof.specs.language import action, together
from logproof.specs.language.changes import ChangesSince, Restored, combine
from logproof.specs.offsets.group_offsets import changes as group_offsets
from logproof.specs.offsets.group_offsets import removal
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.rebalancing import committed_offsets
from logproof.specs.rebalancing.consumer_group_offsets import (
    consumers,
    coordinator,
    group_log,
    joint_steps,
    properties,
    protocol,
)
from logproof.specs.rebalancing.consumer_group_offsets.state import MEMBER, OWNED
from logproof.specs.rebalancing.consumer_group_offsets.with_offsets import State
from logproof.specs.rebalancing.earlier_ownership import follow_ownership, membership_of, owns


@upholds_as(consumers.consumer_take)
@action(member=MEMBER, partitions=OWNED)
def consumer_take(s: State, member: int, partitions: int) -> bool:
    """A consumer takes partitions that it was assigned, and asks for their committed offsets."""
    has_owned = owns(s, member)
    return consumers.consumer_take(s, member, partitions) and follow_ownership(s, member, has_owned)


@upholds_as(removal.group_change_members)
@action()
def coordinator_note_members(s: State) -> bool:
    """The coordinator notes that the group has become empty, or has members again."""
    return removal.group_change_members(s, membership_of(s.joined))


@upholds_as(removal.coordinator_expire_offset)
@action()
def coordinator_expire_offset(s: State) -> bool:
    """An old offset expires if the group has been empty for as long."""
    return s.offsets.membership == membership_of(s.joined) and removal.coordinator_expire_offset(s)


def late_commits_are_refused(before: State, after: State) -> bool:
    """OFF-1.fenced: no commit of an earlier owner is accepted, neither of an offset nor one of `consumer_group`."""
    return committed_offsets.late_commits_are_refused(before, after) and properties.late_commits_are_refused(after)


SIMPLE_COMMITS = consumers.consumer_commit, coordinator.coordinator_handle_commit
coordinator_fence = together(coordinator.coordinator_fence, group_log.write_member, group_log.write_target)
SINCE_0_9 = ChangesSince(
    "0.9",
    added_actions=("session_end", "log_replicate_group"),
    changed_actions=((joint_steps.coordinator_fence, coordinator_fence),),
    added_bounds={"unreplicated": 0},
    added_fields=("ended_sessions", "replicated", "is_ahead", "is_held"),
)
SINCE_0_8 = ChangesSince(
    "0.8",
    added_actions=("coordinator_fail_over", "group_change_members"),
    removed_actions=(coordinator_note_members,),
    changed_actions=(
        (joint_steps.consumer_start, consumers.consumer_start),
        (joint_steps.consumer_take, consumer_take),
        (removal.coordinator_expire_offset, coordinator_expire_offset),
    ),
    added_bounds={"first_epoch": 0},
    restored_by_bounds={"commits": Restored(SIMPLE_COMMITS, (late_commits_are_refused,))},
    added_fields=("log", "handover"),
    vacuous_if_zero=((coordinator_note_members, offsets.MAX_TIME),),
)
CHANGES = (
    combine((group_offsets.SINCE_0_9, SINCE_0_9)),
    combine((group_offsets.SINCE_0_8, protocol.SINCE_0_8, SINCE_0_8)),
)
