"""A history as the check of linearizability must see it, if some of what it shows was done by others or before it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from logproof.checkers.history.events.event_fields import string_field
from logproof.checkers.history.events.grouping import Bools, number_pairs
from logproof.checkers.history.events.history import NIL, NONE, EventType, History, Kind
from logproof.checkers.history.events.reported_commits import FirstPolls


def without_the_past(history: History, is_foreign_key: Bools, *, has_all_commits: bool) -> History:
    """The history in which results that unrecorded operations may explain are mere observations.

    These are the records of foreign keys at offsets that no acknowledgement has. Unless the history has all commits,
    they are also the fetches of offsets that the group had not committed in it. And a group without any recorded
    commit may commit automatically.
    """
    of_automatic_commits = list(_fetches_of_automatic_commits(history))
    if has_all_commits and not is_foreign_key.any() and not of_automatic_commits:
        return history
    kind = history.kind.copy()
    kind[of_automatic_commits] = Kind.OBSERVE
    is_ok = history.type[history.event] == EventType.OK
    records = np.flatnonzero((kind == Kind.RECORD) & np.append(is_foreign_key, False)[history.key])
    sends = np.flatnonzero((kind == Kind.SEND) & is_ok & (history.offset != NIL))
    both = np.append(records, sends)
    slot = number_pairs(history.key[both], np.maximum(history.offset[both], NONE)).number
    record_slot, send_slot = np.split(slot, [len(records)])
    kind[records[~np.isin(record_slot, send_slot)]] = Kind.OBSERVE
    if not has_all_commits:
        kind[list(_fetches_of_unrecorded_commits(history, is_ok))] = Kind.OBSERVE
    return replace(history, kind=kind)


def _fetches_of_automatic_commits(history: History) -> Iterator[int]:
    """Yield the rows of fetches that return a position which polls have reached, in groups without a commit."""
    fetches = np.flatnonzero((history.kind == Kind.FETCH) & (history.offset != NIL)).tolist()
    if not fetches:
        return
    commits = np.unique(history.event[history.kind == Kind.COMMIT]).tolist()
    committing = {string_field(history, event, "group") for event in commits}
    polls = FirstPolls(history)
    for row in fetches:
        event = int(history.event[row])
        is_silent = string_field(history, event, "group") not in committing
        if is_silent and polls.is_position(int(history.key[row]), int(history.offset[row]), event):
            yield row


def _fetches_of_unrecorded_commits(history: History, is_ok: Bools) -> Iterator[int]:
    """Yield the rows of fetches that began before the group's first commit, or returned an offset of no commit."""
    kind = history.kind
    first_commit: dict[tuple[str | None, int], int] = {}
    committed: set[tuple[str | None, int, int]] = set()
    for row in np.flatnonzero((kind == Kind.COMMIT) | (kind == Kind.FETCH)).tolist():
        event = int(history.event[row])
        register = (string_field(history, event, "group"), int(history.key[row]))
        if kind[row] == Kind.COMMIT:
            committed.add((*register, int(history.offset[row])))
            if is_ok[row]:
                first_commit.setdefault(register, event)
        elif (
            history.partner[event] < first_commit.get(register, len(history))
            or (*register, int(history.offset[row])) not in committed
        ):
            yield row
