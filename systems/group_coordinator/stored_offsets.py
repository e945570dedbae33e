"""What OffsetFetch must return for several groups, topics and producers, with all that a commit can have.

Source: KIP-211 (expiry), KIP-320 (leader epochs), KIP-447 (offsets in transactions), KIP-496 (deleting offsets).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import count
from typing import Final, NamedTuple

from logproof.checkers.results.violation import Property
from logproof.checkers.rules.offsets import OFFSETS_FETCHED, OFFSETS_STAY
from logproof.model.protocol import NO_EPOCH, NO_OFFSET, Error
from logproof.systems.group_coordinator.mirrored_group import TOPIC_IDS
from logproof.systems.kafka_classes.random_requests import Data

OFFSETS_GO = Property("OFF-3", "unused_offsets_expire", "the offsets of a group without members are removed in the end")
TOPIC_NAMES: Final = {topic_id: name for name, topic_id in TOPIC_IDS.items()}
Key = tuple[str, str, int]
"""A group, a topic and a partition."""


class Commit(NamedTuple):
    """An offset that the coordinator has accepted."""

    number: int
    """Of two commits, the later request wins, and not the later marker."""
    fetched: tuple[int, int, str]
    """The offset, its leader epoch and its metadata."""
    expiry_ms: int
    """The earliest time at which it may expire."""
    has_own_expiry: bool


def entries_of(topics: list[Data] | None) -> Iterator[tuple[str, Data]]:
    """Each partition of a request or a response, with the name of its topic."""
    for topic in topics or ():
        name = topic.get("name") or TOPIC_NAMES.get(topic.get("topicId", ""), "")
        yield from ((name, partition) for partition in topic["partitions"])


class StoredOffsets:
    """It knows only the requests and their responses."""

    def __init__(self, retention_ms: int) -> None:
        self.retention_ms = retention_ms
        self.now_ms = 0
        self.numbers = count()
        self.committed: dict[Key, Commit] = {}
        self.staged: dict[int, dict[Key, Commit]] = {}
        """The commits in the open transaction of each producer."""

    def note_commit(self, request: Data, response: Data) -> None:
        pairs = zip(entries_of(request["topics"]), entries_of(response.get("topics")), strict=False)
        own_retention_ms = request.get("retentionTimeMs", -1)
        retention_ms = self.retention_ms if own_retention_ms == -1 else own_retention_ms
        for (topic, entry), (_, result) in pairs:
            if not result["errorCode"]:
                offset = entry["committedOffset"]
                fetched = offset, entry.get("committedLeaderEpoch", NO_EPOCH), entry["committedMetadata"] or ""
                commit = Commit(next(self.numbers), fetched, self.now_ms + retention_ms, own_retention_ms != -1)
                commits = (
                    self.staged.setdefault(request["producerId"], {}) if "producerId" in request else self.committed
                )
                commits[request["groupId"], topic, entry["partitionIndex"]] = commit

    def note_use(self, group: str, topic: str) -> None:
        """A classic group has a member that subscribes to a topic. Its retention counts from when it is empty."""
        for key, commit in self.committed.items():
            if key[:2] == (group, topic) and not commit.has_own_expiry:
                self.committed[key] = commit._replace(expiry_ms=self.now_ms + self.retention_ms)

    def end_transaction(self, producer: int, *, commits: bool) -> None:
        for key, commit in self.staged.pop(producer, {}).items():
            if commits and (key not in self.committed or self.committed[key].number < commit.number):
                self.committed[key] = commit

    def delete(self, is_deleted: Callable[[Key], bool]) -> None:
        for commits in self.committed, *self.staged.values():
            for key in list(filter(is_deleted, commits)):
                del commits[key]

    def check_all(self, group: str, response: Data) -> None:
        """Take the response for all partitions of a group. Offsets that are missing must have been old enough."""
        present = {(group, topic, entry["partitionIndex"]) for topic, entry in entries_of(response["topics"])}
        for key in [key for key in self.committed if key[0] == group]:
            early_ms = self.committed[key].expiry_ms - self.now_ms
            OFFSETS_STAY.require(
                key in present or early_ms <= 0, f"the offset of {key} is gone {early_ms} ms too early"
            )
            if key not in present:
                del self.committed[key]
        self.check_fetched(response, requires_stable=False)

    def check_fetched(self, response: Data, *, requires_stable: bool) -> None:
        for topic, entry in entries_of(response["topics"]):
            key = response["groupId"], topic, entry["partitionIndex"]
            is_unstable = requires_stable and any(key in staged for staged in self.staged.values())
            right_error = Error.UNSTABLE_OFFSET_COMMIT if is_unstable else Error.NONE
            OFFSETS_FETCHED.require_equal(f"the error of {key}", entry["errorCode"], right_error)
            right = self.committed[key].fetched if key in self.committed else (NO_OFFSET, NO_EPOCH, "")
            fetched = entry["committedOffset"], entry["committedLeaderEpoch"], entry["metadata"] or ""
            if not is_unstable:
                OFFSETS_FETCHED.require_equal(f"the offset, the leader epoch and the metadata of {key}", fetched, right)
