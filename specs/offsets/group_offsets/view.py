"""What the picture of a counterexample shows of the offsets of one partition."""

from __future__ import annotations

from dataclasses import replace

from logproof.specs.language import NONE
from logproof.specs.language.views import GroupView, MemberShare
from logproof.specs.offsets.group_offsets.state import NO_OWNER, READING, Offsets, State

PARTITION_NAME = "the partition"


def offsets_view(s: State) -> GroupView:
    """The spec has no generations, and any member may own the partition."""
    members = [
        MemberShare(f"member {number}", None, frozenset(() if position.stage == NO_OWNER else (PARTITION_NAME,)))
        for number, position in enumerate(s.offsets.positions)
    ]
    return with_offsets(GroupView([PARTITION_NAME], members, None, generation_word=""), s.offsets, PARTITION_NAME)


def with_offsets(view: GroupView, offsets: Offsets, partition: str) -> GroupView:
    """A view with the stored offset of a partition, and with the offset up to which each reader has its records."""
    committed = offsets.log[offsets.end].offset
    members = [
        replace(member, positions={partition: position.received} if position.stage == READING else {})
        for member, position in zip(view.members, offsets.positions, strict=True)
    ]
    return replace(view, members=members, committed={} if committed == NONE else {partition: committed})
