"""How `classic_group_offsets` has changed since earlier releases, with the earlier actions."""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds_as
from logproof.specs.language import action
from logproof.specs.language.changes import ChangesSince, combine
from logproof.specs.offsets.group_offsets import changes as group_offsets
from logproof.specs.offsets.group_offsets import removal
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.offsets.group_offsets.coordinator import load_offsets
from logproof.specs.rebalancing.classic_group_offsets import (
    consumers,
    coordinator,
    joining,
    joint_steps,
    protocol,
    state,
    static_members,
)
from logproof.specs.rebalancing.classic_group_offsets.state import MEMBER
from logproof.specs.rebalancing.classic_group_offsets.with_offsets import State
from logproof.specs.rebalancing.earlier_ownership import follow_ownership, membership_of, owns


@upholds_as(consumers.consumer_join)
@action(member=MEMBER)
def consumer_join(s: State, member: int) -> bool:
    """A consumer starts to join. An eager one loses its position."""
    has_owned = owns(s, member)
    return consumers.consumer_join(s, member) and follow_ownership(s, member, has_owned)


@upholds_as(consumers.consumer_handle_join_response)
@action(member=MEMBER)
def consumer_handle_join_response(s: State, member: int) -> bool:
    """A consumer hears of its generation. If it has missed one, it loses its position."""
    has_owned = owns(s, member)
    return consumers.consumer_handle_join_response(s, member) and follow_ownership(s, member, has_owned)


@upholds_as(consumers.consumer_handle_sync_response)
@action(member=MEMBER)
def consumer_handle_sync_response(s: State, member: int) -> bool:
    """A consumer has its assignment. If the partition is new to it, it asks for the committed offset."""
    has_owned = owns(s, member)
    return consumers.consumer_handle_sync_response(s, member) and follow_ownership(s, member, has_owned)


@upholds_as(static_members.coordinator_replace_member)
@action(member=MEMBER, old=MEMBER)
def coordinator_replace_member(s: State, member: int, old: int) -> bool:
    """A static member has restarted. Its member id may be one that a commit in flight names."""
    return s.last_generation < state.MAX_GENERATION and static_members.coordinator_replace_member(s, member, old)


@upholds_as(coordinator.coordinator_fail_over)
@action()
def coordinator_fail_over(s: State) -> bool:
    """Another broker becomes the coordinator, and loads the group and the offsets in one step."""
    if not coordinator.coordinator_fail_over(s):
        return False
    load_offsets(s.offsets)
    return True


@upholds_as(removal.group_change_members)
@action()
def coordinator_note_members(s: State) -> bool:
    """The coordinator notes that the group has become empty, or has members again."""
    return removal.group_change_members(s, membership_of(s.group.members))


@upholds_as(removal.coordinator_expire_offset)
@action()
def coordinator_expire_offset(s: State) -> bool:
    """An old offset expires if the group has been empty for as long."""
    return s.offsets.membership == membership_of(s.group.members) and removal.coordinator_expire_offset(s)


SINCE_0_9 = ChangesSince(
    "0.9",
    added_actions=("session_end",),
    changed_actions=((joint_steps.coordinator_expel, coordinator.coordinator_expel),),
    added_fields=("ended_sessions",),
)
SINCE_0_8 = ChangesSince(
    "0.8",
    added_actions=("coordinator_load_offsets", "group_change_members"),
    removed_actions=(coordinator_note_members,),
    changed_actions=(
        (consumers.consumer_join, consumer_join),
        (joint_steps.consumer_handle_join_response, consumer_handle_join_response),
        (joint_steps.consumer_handle_sync_response, consumer_handle_sync_response),
        (joint_steps.coordinator_handle_join, joining.coordinator_handle_join),
        (joint_steps.coordinator_replace_member, coordinator_replace_member),
        (coordinator.coordinator_fail_over, coordinator_fail_over),
        (removal.coordinator_expire_offset, coordinator_expire_offset),
    ),
    added_fields=("handover",),
    vacuous_if_zero=((coordinator_note_members, offsets.MAX_TIME),),
)
CHANGES = (
    combine((group_offsets.SINCE_0_9, SINCE_0_9)),
    combine((group_offsets.SINCE_0_8, protocol.SINCE_0_8, SINCE_0_8)),
)
