"""What the picture of a counterexample shows of a group: who owns which partition, in which generation or epoch."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from logproof.specs.language.views import GroupView, MemberShare, names_in
from logproof.specs.offsets.group_offsets.view import with_offsets
from logproof.specs.rebalancing.classic import state as classic
from logproof.specs.rebalancing.consumer import state as consumer

PARTITION_NAMES = tuple(f"partition {number}" for number in range(16))
"""No spec of a group has more partitions."""


def classic_view(s: classic.State) -> GroupView:
    members = [share_of(number, one.generation, one.owned) for number, one in enumerate(s.consumers)]
    return GroupView(partitions_of(members), members, s.group.generation)


def consumer_view(s: consumer.State) -> GroupView:
    members = [share_of(number, one.epoch, one.owned) for number, one in enumerate(s.consumers)]
    return GroupView(partitions_of(members), members, s.epoch, generation_word="epoch")


def also_offsets(view_of: Callable[[Any], GroupView]) -> Callable[[Any], GroupView]:
    """The view of a spec that also has the fields `partition` and `offsets`."""
    return lambda s: with_offsets(view_of(s), s.offsets, PARTITION_NAMES[s.partition])


def share_of(number: int, generation: int, owned: int) -> MemberShare:
    return MemberShare(f"consumer {number}", generation if generation > 0 else None, names_in(owned, PARTITION_NAMES))


def partitions_of(members: list[MemberShare]) -> list[str]:
    """Those that somebody owns."""
    return [name for name in PARTITION_NAMES if any(name in member.owned for member in members)]
