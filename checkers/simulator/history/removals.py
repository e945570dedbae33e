"""Says in a history which records may be gone on purpose, and from when on. All other records are judged as ever."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final

from logproof.checkers.history.formats.json_lines_writer import Event
from logproof.checkers.history.logs.topics import COMPACT, DELETE_RECORDS, topic_of
from logproof.checkers.simulator.history.log_tracker import LogTracker
from logproof.checkers.simulator.history.recorder import Entry

CLEANER: Final = "cleaner"


def removal(key: str, offset: int) -> Event:
    """From this event on, retention or an operator may have removed the records of a partition before an offset."""
    return Event("ok", CLEANER, DELETE_RECORDS, {key: offset})


def compaction(key: str) -> Event:
    return Event("ok", CLEANER, COMPACT, topic_of(key))


class Removals:
    """The removals of a run, placed among what producers and consumers without a group have seen."""

    def __init__(self, log_tracker: LogTracker, moment: Callable[[], tuple[int, int]]) -> None:
        """`moment` returns how much these clients have seen so far, and the time in ms."""
        self._log_tracker = log_tracker
        self._removals = list[tuple[int, int, int, int]]()
        log_tracker.on_expiry.append(lambda partition, offset: self._removals.append((*moment(), partition, offset)))

    def entries(self, keys: Mapping[int, str]) -> Iterator[Entry]:
        """The events of the partitions that have `keys`."""
        for partition, key in keys.items():
            if self._log_tracker.partitions[partition].state.topic.is_compacted:
                yield -1, 0, compaction(key)
        for seen, now, partition, offset in self._removals:
            if partition in keys:
                yield seen - 0.75, now, removal(keys[partition], offset)  # before a poll that is invoked at that place
