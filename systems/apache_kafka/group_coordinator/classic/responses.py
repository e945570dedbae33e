"""Checks what the members of a classic group are told, by the group that the spec has accepted.

Source: KIP-345 (fencing of instance ids), KIP-394 (member ids), KIP-559 (protocols), KIP-814 (static leaders).
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Mapping
from typing import Any, Final

from logproof.checkers.results.violation import Property
from logproof.model.protocol import Error
from logproof.systems.apache_kafka.group_coordinator.classic.group import (
    COMPLETING,
    PREPARING,
    STABLE,
    Change,
    Group,
    Terms,
)
from logproof.systems.apache_kafka.group_coordinator.logged_group import accepted_partitions
from logproof.systems.apache_kafka.group_coordinator.subject import FENCES_COMMITS, FENCES_MEMBERS

MEMBERS_ARE_TOLD_THEIR_GENERATION = Property(
    "GRP-5", "members_are_told_their_generation", "a member gets a response, with what its group has"
)
REPLACED = Property(
    "GRP-3.unique", "static_members_are_replaced", "a new process takes over an instance id, and the old one is fenced"
)
SKIPS_ASSIGNMENT_SINCE: Final = 9
Data = Mapping[str, Any]


def is_member(group: Group, request: Data) -> bool:
    """Whether a request names a member, and no other instance id than that member has."""
    member = group.members.get(request["memberId"])
    return member is not None and request.get("groupInstanceId") in {None, member.instance}


def check_joined(change: Change, version: int, response: Data) -> None:
    """A static leader that is back in a stable group must watch the metadata again, and must not assign."""
    group = change.after
    name = response["memberId"]
    MEMBERS_ARE_TOLD_THEIR_GENERATION.require(
        name in group.members, f"{name} is told that it has joined, and is no member"
    )
    MEMBERS_ARE_TOLD_THEIR_GENERATION.require_equal(
        f"the generation of {name}", response["generationId"], group.generation
    )
    MEMBERS_ARE_TOLD_THEIR_GENERATION.require_equal(f"the protocol of {name}", response["protocolName"], group.protocol)
    metadata = {member: dict(change.terms[member].protocols).get(group.protocol or "") for member in group.members}
    MEMBERS_ARE_TOLD_THEIR_GENERATION.require(
        None not in metadata.values(), f"not all members support the protocol {group.protocol}"
    )
    is_back = change.replaced is not None and group.state == STABLE
    leads = name == group.leader and (version >= SKIPS_ASSIGNMENT_SINCE or not is_back)
    rule = REPLACED if is_back else MEMBERS_ARE_TOLD_THEIR_GENERATION
    rule.require_equal(f"whether {name} is told that it leads", response["leader"] == name, leads)
    rule.require_equal("whether the assignment is skipped", response.get("skipAssignment", False), leads and is_back)
    listed = {member["memberId"]: member["metadata"] for member in response["members"]}
    rule.require_equal(f"the members that {name} is told of", listed, metadata if leads else {})


def check_synced(group: Group, request: Data, response: Data) -> None:
    FENCES_MEMBERS.require(is_member(group, request), "the SyncGroup of a fenced member is accepted")
    assignment = group.members[request["memberId"]].assignment
    MEMBERS_ARE_TOLD_THEIR_GENERATION.require_equal(
        "the assignment", b64decode(response["assignment"]).hex(), assignment
    )
    MEMBERS_ARE_TOLD_THEIR_GENERATION.require(
        response.get("protocolName") in {None, group.protocol}, "the response has another protocol"
    )


def may_join(change: Change, handed_out: set[str]) -> bool | None:
    """Whether a JoinGroup must be taken, or None if the coordinator has the choice."""
    request = change.request
    name = request["memberId"]
    if name and not is_member(change.before, request):
        return None if name in handed_out else False
    supported = {protocol for protocol, _ in Terms.of(request).protocols}
    for member in change.before.members:
        supported &= dict(change.old_terms[member].protocols).keys()
    is_known = bool(name or request.get("groupInstanceId"))
    return True if supported and is_known and request["protocolType"] == "consumer" else None


def check_request(change: Change, response: Data | None, handed_out: set[str]) -> None:
    """Whether a request is accepted. `handed_out` has the member ids that nobody has joined with."""
    request = change.request
    group = change.before
    if change.api == "JoinGroup":
        must_join = may_join(change, handed_out)
        FENCES_MEMBERS.require(must_join is not False or change.member is None, "a fenced member joins")
        rule = MEMBERS_ARE_TOLD_THEIR_GENERATION if request["memberId"] else REPLACED
        rule.require(not must_join or change.member is not None, "a JoinGroup is refused without a cause")
        if change.replaced is not None:
            REPLACED.require(change.replaced not in change.after.members, "the new process gets the old member id")
    elif change.api == "LeaveGroup":
        staying = [one["memberId"] for one in request["members"] if is_member(change.after, one)]
        MEMBERS_ARE_TOLD_THEIR_GENERATION.require(not staying, f"{staying} have left, and are still members")
    elif response is not None and change.api in {"Heartbeat", "SyncGroup", "OffsetCommit"}:
        generation = request.get("generationId", request.get("generationIdOrMemberEpoch"))
        check_generation(change, response, is_current=is_member(group, request) and generation == group.generation)


def check_generation(change: Change, response: Data, *, is_current: bool) -> None:
    group = change.before
    error = response.get("errorCode", Error.NONE)
    if change.api == "OffsetCommit":
        is_accepted = bool(accepted_partitions(response))
        FENCES_COMMITS.require(is_current or not (is_accepted and group.members), "a fenced member commits")
        MEMBERS_ARE_TOLD_THEIR_GENERATION.require(
            is_accepted or not is_current or group.state == COMPLETING, "a member can't commit"
        )
    elif not is_current:
        FENCES_MEMBERS.require(error != Error.NONE, f"the {change.api} of a fenced member is accepted")
        is_replaced = group.holder_of(change.request.get("groupInstanceId")) not in {None, change.request["memberId"]}
        REPLACED.require(not is_replaced or error == Error.FENCED_INSTANCE_ID, "the old process is not fenced for good")
    elif not names_the_protocol(group, change.request):
        MEMBERS_ARE_TOLD_THEIR_GENERATION.require(error != Error.NONE, "a SyncGroup with another protocol is accepted")
    elif group.state == PREPARING:
        MEMBERS_ARE_TOLD_THEIR_GENERATION.require_equal(
            f"the response to a {change.api} in a rebalance", error, Error.REBALANCE_IN_PROGRESS
        )
    elif change.api == "Heartbeat":
        allowed = {Error.NONE} if group.state == STABLE else {Error.NONE, Error.REBALANCE_IN_PROGRESS}
        MEMBERS_ARE_TOLD_THEIR_GENERATION.require(error in allowed, "the heartbeat of a member is refused")
    else:
        MEMBERS_ARE_TOLD_THEIR_GENERATION.require(error == Error.NONE, "the SyncGroup of a member is refused")


def names_the_protocol(group: Group, request: Data) -> bool:
    return request.get("protocolName") in {None, group.protocol} and request.get("protocolType") in {None, "consumer"}
