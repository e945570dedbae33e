"""When a commit was made that the history does not invoke: a callback reports it later, or only a fetch shows it."""

from __future__ import annotations

import numpy as np

from logproof.checkers.history.events.event_fields import string_field
from logproof.checkers.history.events.grouping import Ints
from logproof.checkers.history.events.history import NONE, EventType, History, Kind


def begins_of_reported_commits(history: History) -> dict[int, int]:
    """For each commit without an invoke, such as one that a callback reports, the event after which it was made.

    Such a commit may be older than the poll that reports it. It is taken to follow the previous commit of its process,
    or else the first event of the process. But several commits can be under way, and a fetch can show that:

    1. A member sends the commits 3 and 6.
    2. A monitor fetches 6.
    3. The member's next poll reports both commits. They were made before the fetch ended.
    """
    commits = np.flatnonzero(
        (history.function == history.functions.find("commit")) & (history.type != EventType.INVOKE)
    )
    is_reported = history.partner[commits] == NONE
    seen_at = first_fetches_of(history, commits[is_reported])
    begins: dict[int, int] = {}
    for process in np.unique(history.process[commits[is_reported]]).tolist():
        own = commits[history.process[commits] == process].tolist()
        first_event = int(np.argmax(history.process == process))
        previous_events = [first_event if first_event < own[0] else NONE, *own[:-1]]
        latest = len(history)  # a commit can't have begun after a later one of its process
        for commit, previous in zip(reversed(own), reversed(previous_events), strict=True):
            if history.partner[commit] == NONE:
                latest = min(previous, latest, seen_at.get(commit, latest) - 1)
                begins[commit] = latest
    return begins


def first_fetches_of(history: History, commits: Ints) -> dict[int, int]:
    """For some commits, the completion of the first fetch that only this commit can explain, if it comes earlier.

    The fetch has an offset that no earlier commit has, and the record before that offset had been polled.
    """
    is_fetch = (history.kind == Kind.FETCH) & (history.type[history.event] == EventType.OK)
    if not len(commits) or not is_fetch.any():
        return {}
    polled_at = FirstPolls(history)
    first_events: dict[tuple[str | None, int, int], int] = {}
    seen_at: dict[int, int] = {}
    for row in np.flatnonzero(is_fetch | (history.kind == Kind.COMMIT)).tolist():
        event = int(history.event[row])
        key = int(history.key[row])
        offset = int(history.offset[row])
        label = string_field(history, event, "group"), key, offset
        if not is_fetch[row]:
            fetch = first_events.get(label, NONE)
            first_events[label] = NONE
            if fetch != NONE:
                seen_at[event] = min(fetch, seen_at.get(event, fetch))
        elif polled_at.is_position(key, offset, event):
            first_events.setdefault(label, event)
    return seen_at


class FirstPolls:
    """When the polls of a history have first got how far in each log."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._records = np.flatnonzero(history.kind == Kind.RECORD)
        self._of_key: dict[int, tuple[Ints, Ints]] = {}
        """The rows of its records, and the highest offset up to each."""

    def is_position(self, key: int, offset: int, event: int) -> bool:
        """Whether a poll that has begun before an event has returned the record before an offset, or a later one."""
        history = self._history
        if key not in self._of_key:
            rows = self._records[history.key[self._records] == key]
            self._of_key[key] = rows, np.maximum.accumulate(history.offset[rows])
        rows, highest = self._of_key[key]
        number = int(np.searchsorted(highest, offset - 1)) if offset > 0 else len(rows)
        if number == len(rows):
            return False
        poll = history.event[rows[number]]
        return bool((poll if history.partner[poll] == NONE else history.partner[poll]) < event)
