"""The judge of share groups. It has the properties of `specs.groups.share_group` for what their members have seen.

A leader that was replaced and does not know it may still give out a record that its successor has confirmed. So a
record counts as delivered again only if it comes from the leader that has confirmed it, or from a later one.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from logproof.checkers.runs.judges.ledger import Ledger
from logproof.model.client.share_consumer import Shared
from logproof.model.deployment import Deployment

Key = tuple[str, int]
"""A group and a partition."""


def starts_of(told: Sequence[Shared]) -> dict[Key, int]:
    """The lowest start offset that members were told."""
    starts = dict[Key, int]()
    for item in (item for item in told if item.what == "acquired"):
        key, start = (item.request.group_id, item.request.partition), item.response.start_offset
        starts[key] = min(starts.get(key, start), start)
    return starts


def pending(system: Deployment, ledger: Ledger) -> str | None:
    """None once each leader knows that each group is done with all records."""
    cluster = system.cluster
    for partition in cluster.metadata.topics["t"]:
        service = cluster.brokers[cluster.partitions[partition].state.leader or 0].shares
        for group_id in system.system.share_members:
            share = service.shares.get((group_id, partition)) if service else None
            if share is None or share.start_offset < ledger.ends[partition]:
                return "a share group does not acknowledge all records"
    return None


def complaints_of(told: Sequence[Shared], ledger: Ledger, *, is_drained: bool) -> Iterator[str]:
    """What members may complain of. `is_drained` is whether the groups are done with all records."""
    values = {(p, record.offset): record.value for p in ledger.topics for record in ledger.records(p)}
    accepted, confirmed = set[tuple[Key, int]](), dict[tuple[Key, int], list[tuple[int, int]]]()
    for place, (what, request, response, records, since) in enumerate(told):
        key, epoch = (request.group_id, request.partition), response.current_leader.epoch
        for record in records:
            if what == "accepted":
                accepted.add((key, record.offset))
            elif what == "confirmed":
                confirmed.setdefault((key, record.offset), []).append((place, epoch))
            elif values.get((request.partition, record.offset)) != record.value:
                yield "a member of a share group has got a record that is not committed"
            elif any(at < since and by <= epoch for at, by in confirmed.get((key, record.offset), ())):
                yield "a record was delivered again after its acknowledgement was confirmed"
    for key, start in starts_of(told).items() if is_drained else ():
        if start > ledger.ends[key[1]] or any((key, n) not in accepted for n in range(start, ledger.ends[key[1]])):
            yield "a share group has skipped records"
