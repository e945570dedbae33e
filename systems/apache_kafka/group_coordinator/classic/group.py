"""A classic group as the driver describes it, and what its members have joined with."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from msgspec import Struct, convert, field

EMPTY: Final = "Empty"
PREPARING: Final = "PreparingRebalance"
COMPLETING: Final = "CompletingRebalance"
STABLE: Final = "Stable"


class Member(Struct, frozen=True):
    """A member. Its assignment is in hexadecimal."""

    instance: str | None
    assignment: str
    awaits_join: bool = field(name="awaits join")
    awaits_sync: bool = field(name="awaits sync")


class Group(Struct, frozen=True):
    """A group that does not exist is empty."""

    state: str = EMPTY
    generation: int = 0
    leader: str | None = None
    protocol: str | None = None
    members: dict[str, Member] = {}

    def holder_of(self, instance: str | None) -> str | None:
        holders = (name for name, member in self.members.items() if instance and member.instance == instance)
        return next(holders, None)


def read_group(described: Mapping[str, Any]) -> Group:
    return convert(described, Group)


class Terms(NamedTuple):
    """What a member has joined with."""

    session_ms: int
    rebalance_ms: int
    protocols: tuple[tuple[str, str], ...]
    """The name and the metadata of each protocol."""

    @classmethod
    def of(cls, join: Mapping[str, Any]) -> Terms:
        protocols = tuple((protocol["name"], protocol["metadata"]) for protocol in join["protocols"])
        return cls(join["sessionTimeoutMs"], join.get("rebalanceTimeoutMs", join["sessionTimeoutMs"]), protocols)


class Change(NamedTuple):
    """A request or a timer, and what it has done to the group."""

    api: str
    """Empty for a timer."""
    request: Mapping[str, Any]
    before: Group
    after: Group
    member: str | None
    """The member whose JoinGroup or SyncGroup the coordinator has taken."""
    old_terms: Mapping[str, Terms]
    terms: Mapping[str, Terms]

    @property
    def replaced(self) -> str | None:
        """The static member whose place a new process takes."""
        if self.api != "JoinGroup" or self.member is None or self.request["memberId"]:
            return None
        return self.before.holder_of(self.request.get("groupInstanceId"))

    @property
    def has_rebalanced(self) -> bool:
        return self.after.state == PREPARING or self.after.generation != self.before.generation
