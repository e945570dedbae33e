"""How `group_offsets` has changed since earlier releases. Both main specs of groups include these changes."""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds_as
from logproof.specs.language import action
from logproof.specs.language.changes import ChangesSince
from logproof.specs.offsets.group_offsets import members
from logproof.specs.offsets.group_offsets.state import MEMBER, OFFSET, State


@upholds_as(members.member_reset_position)
@action(member=MEMBER, offset=OFFSET)
def member_reset_position(s: State, member: int, offset: int) -> bool:
    """A member follows auto.offset.reset, and drops the records that it has received before."""
    if not members.member_reset_position(s, member, offset):
        return False
    s.offsets.positions[member].is_reset = False
    return True


@upholds_as(members.member_hand_over)
@action(member=MEMBER)
def member_hand_over(s: State, member: int) -> bool:
    """A member gives up the partition. A commit that is still under way counts as failed."""
    s.offsets.positions[member].has_commit_failed = True
    return members.member_hand_over(s, member)


SINCE_0_9 = ChangesSince(
    "0.9",
    added_actions=("member_give_up_commit",),
    changed_actions=((members.member_hand_over, member_hand_over),),
    added_fields=("offsets.positions.has_commit_failed",),
)
ACTIONS_WITH_METADATA = (
    "client_send_commit",
    "coordinator_answer_fetch",
    "coordinator_write_commit",
    "former_coordinator_answer_fetch",
    "member_begin",
    "member_begin_at_outdated_answer",
    "member_send_commit",
    "transaction_commit",
)
SINCE_0_8 = ChangesSince(
    "0.8",
    added_actions=("operator_create_topic", "coordinator_answer_for_new_topic"),
    changed_actions=((members.member_reset_position, member_reset_position),),
    renamed_parameters={name: {"note": "metadata"} for name in ACTIONS_WITH_METADATA},
    renamed_bounds={"max_interruptions": "max_faults", "max_note": "max_metadata"},
    added_fields=(
        "offsets.commits.fetched_version",
        "offsets.positions.version",
        "offsets.positions.is_reset",
        "offsets.is_topic_recreated",
        "offsets.offset_of_new_topic",
        "offsets.is_overwritten",
        "offsets.is_reset",
        "offsets.is_answer_outdated",
        "offsets.is_reordered",
    ),
    removed_fields=("stored", "is_overtaken", "may_repeat"),
    changed_fields=("is_current", "is_contested"),
    renamed_fields={"note": "metadata", "told": "fetched", "interruptions": "faults"},
    renamed_values={"TOLD": "FETCHED"},
)
