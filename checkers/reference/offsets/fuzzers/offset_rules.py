"""What a request, or the passing of time, must do to the offsets of a group.

Source: KIP-211 (expiry), KIP-229 (deleting groups), KIP-447 (offsets in transactions), KIP-496 (deleting offsets).
"""

from __future__ import annotations

from dataclasses import dataclass

from logproof.checkers.reference.offsets.fuzzers.group_log import GroupLog
from logproof.checkers.reference.offsets.rules import REQUESTS_WRITE_WHAT_THEY_NAME
from logproof.checkers.reference.rebalancing.checks.group_service import (
    is_subscribed,
    may_commit,
    may_fetch,
    offsets_in,
    offsets_of,
)
from logproof.checkers.reference.transactions.rules import JUST_STABLE_OFFSETS_ARE_FETCHED
from logproof.checkers.results.conventions import note_convention
from logproof.checkers.results.violation import Property
from logproof.model import protocol
from logproof.model.group.coordinator.coordinator import Group
from logproof.model.group.coordinator.records import CommittedOffset
from logproof.model.group.partitions import partitions_of
from logproof.model.metadata import Metadata
from logproof.model.protocol import Error, GroupRequest, Response


@dataclass(slots=True)
class Effect:
    """Whether a request is accepted, if that is known, and the offsets that the log has afterwards."""

    is_accepted: bool | None
    offsets: dict[int, CommittedOffset]
    staged: dict[int, CommittedOffset]

    def delete(self, partitions: int) -> None:
        for partition in partitions_of(partitions):
            self.offsets.pop(partition, None)
            self.staged.pop(partition, None)

    def compare(self, stored: GroupLog, group_id: str, rule: Property = REQUESTS_WRITE_WHAT_THEY_NAME) -> None:
        rule.require_equal(f"the offsets of group {group_id} in the log", stored.offsets(group_id), self.offsets)
        rule.require_equal(f"the staged offsets of group {group_id}", stored.yet_to_commit(group_id), self.staged)


def no_effect(stored: GroupLog, group_id: str) -> Effect:
    return Effect(None, stored.offsets(group_id), stored.yet_to_commit(group_id))


def effect_of(request: GroupRequest, group: Group | None, stored: GroupLog, metadata: Metadata, now: int) -> Effect:
    """The effect on a log that accepts writes."""
    group_id = request.group_id
    effect = no_effect(stored, group_id)
    deleted = 0
    if isinstance(request, protocol.OffsetCommitRequest):
        commit(effect, request, group, now)
    elif isinstance(request, protocol.OffsetDeleteRequest):
        effect.is_accepted = group is None or not is_subscribed(group, request.partitions, metadata)
        deleted = request.partitions
    elif isinstance(request, protocol.DeleteGroupRequest):
        exists = bool(stored.values(group_id) or stored.staged_since(group_id, stored.position))
        effect.is_accepted = exists and (group is None or group.is_empty)
        deleted = (1 << metadata.next_partition) - 1  # the bit set of all partitions
    if effect.is_accepted:
        effect.delete(deleted)
    return effect


def commit(effect: Effect, request: protocol.OffsetCommitRequest, group: Group | None, now: int) -> None:
    is_staged = isinstance(request, protocol.TxnOffsetCommitRequest)
    names_no_member = request.member_id < 0 and request.generation < 0
    is_allowed = (request.generation < 0) if group is None else may_commit(group, request)
    effect.is_accepted = is_allowed or (is_staged and names_no_member)
    if effect.is_accepted:
        for partition, offset, leader_epoch, text in offsets_of(request):
            effect.staged.pop(partition, None)
            destination = effect.staged if is_staged else effect.offsets
            destination[partition] = CommittedOffset(offset, now, leader_epoch, text)


def check_fetch(
    request: protocol.OffsetFetchRequest, response: Response, group: Group | None, stored: GroupLog
) -> None:
    assert isinstance(response, protocol.OffsetFetchResponse)
    if not may_fetch(group, request):
        JUST_STABLE_OFFSETS_ARE_FETCHED.require(response.error and not response.offsets, "a fenced member gets offsets")
        return
    high_watermark = stored.log.high_watermark
    wanted = set(partitions_of(request.partitions))
    unstable = wanted & stored.staged_since(request.group_id, high_watermark)
    if not request.require_stable:
        unstable.clear()
    error = Error.UNSTABLE_OFFSET_COMMIT if unstable else Error.NONE
    JUST_STABLE_OFFSETS_ARE_FETCHED.require_equal("the error", response.error.name, error.name)
    stable = wanted - unstable
    if unstable:  # the consumer asks again, so the response may leave out the stable offsets too
        reported = {offset.partition for offset in response.offsets}
        note_convention("the partitions beside an unstable one", reported, stable)
        stable &= reported
    committed = offsets_in(stored.groups[high_watermark].of(request.group_id), sorted(stable))
    JUST_STABLE_OFFSETS_ARE_FETCHED.require_equal("the offsets", offsets_of(response), committed)
