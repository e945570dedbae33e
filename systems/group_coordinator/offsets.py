"""What OffsetFetch must return, by the responses that the group coordinator has given. It never looks at the log.

Source: KIP-211 (expiry), KIP-229 (deleting groups), KIP-447 (offsets in transactions), KIP-496 (deleting offsets).
Left out: that old offsets do expire; that retention counts from when the last member has gone.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logproof.model.protocol import Error

WRONG_OFFSET: Final = "OffsetFetch does not return the last commit"
LOST_OFFSET: Final = "OffsetFetch returns another offset after a fail-over"
EXPIRED_OFFSET: Final = "an offset expires before it is due"
NO_OFFSET: Final = -1


class Commit(NamedTuple):
    """An offset that the coordinator has accepted."""

    offset: int
    time_ms: int


def accepted_partitions(response: Mapping[str, Any]) -> set[int]:
    results = (result for topic in response.get("topics", ()) for result in topic["partitions"])
    return {result["partitionIndex"] for result in results if not result["errorCode"]}


class Offsets:
    """The offsets of one group and one topic, by their partitions. At most one transaction is open."""

    def __init__(self, retention_ms: int) -> None:
        self.retention_ms = retention_ms
        self.committed: dict[int, Commit] = {}
        self.staged: dict[int, Commit] = {}
        """What the partitions of the open transaction will have if it commits."""

    def note_commit(self, request: Mapping[str, Any], response: Mapping[str, Any], now_ms: int) -> None:
        """Take an OffsetCommit or a TxnOffsetCommit. Of two commits, the later request wins, not the later marker."""
        accepted = accepted_partitions(response)
        is_transactional = "producerId" in request
        for partition in request["topics"][0]["partitions"]:
            index = partition["partitionIndex"]
            commit = Commit(partition["committedOffset"], now_ms)
            if index in accepted and not is_transactional:
                self.committed[index] = commit
            if index in accepted and (is_transactional or index in self.staged):
                self.staged[index] = commit

    def end_transaction(self, *, commits: bool) -> None:
        if commits:
            self.committed |= self.staged
        self.staged.clear()

    def note_deletion(self, response: Mapping[str, Any]) -> None:
        """Take the response to an OffsetDelete."""
        for index in accepted_partitions(response):
            self.committed.pop(index, None)
            self.staged.pop(index, None)

    def delete(self) -> None:
        self.committed.clear()
        self.staged.clear()

    def allow_expiry(self, fetched: Mapping[int, tuple[int, int]], now_ms: int) -> None:
        """Forget the offsets of an empty group that are gone, if they were old enough."""
        for index, commit in list(self.committed.items()):
            if fetched.get(index) == (Error.NONE, NO_OFFSET) and now_ms - commit.time_ms >= self.retention_ms:
                del self.committed[index]

    def difference(self, index: int, fetched: tuple[int, int] | None) -> str | None:
        """What is wrong with the error code and the offset of a partition, if anything."""
        if fetched is None:
            return f"the response lacks partition {index}"
        error, offset = fetched
        right_error = Error.UNSTABLE_OFFSET_COMMIT if index in self.staged else Error.NONE
        if error != right_error:
            return f"partition {index} has error {error}, where {right_error.name} would be right"
        right = self.committed[index].offset if index in self.committed else NO_OFFSET
        return None if error or offset == right else f"partition {index} has {offset}, where {right} would be right"
