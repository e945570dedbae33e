"""The rules about how far a group may commit: not beyond the end of the log, and not ahead of its processing.

Source: the rule `commit_after_processing` of `specs.offsets.contract`.
Left out: commits whose outcome is unknown.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator
from heapq import heappop, heappush
from typing import NamedTuple

import numpy as np

from logproof.checkers.history.anomalies.groups.model import Case, GroupModel, GroupPartition, grouped
from logproof.checkers.history.anomalies.groups.steps import OffsetOperation, begin_of, deliveries
from logproof.checkers.history.event_fields import observation_rows, string_field
from logproof.checkers.history.grouping import Evidence, Ints
from logproof.checkers.history.history import NIL, NONE, EventType, Kind
from logproof.checkers.history.subscriptions import PROCESSED, events_of, malformed_processing
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import NotExamined

AT_MOST_ONCE = "at-most-once"


class EndOffset(NamedTuple):
    """An `end_offset` that succeeded."""

    begin: int
    end: int
    offset: int


class LogEnd:
    """What a history shows of the end of one log."""

    def __init__(self, model: GroupModel, key: int, rows: Ints) -> None:
        """`rows` has the sends, records and end offsets of the key."""
        history = model.history
        event = history.event[rows].astype(np.int64)
        partner = history.partner[event]
        is_invoke = history.type[event] == EventType.INVOKE
        begin = np.where(is_invoke | (partner == NONE), event, partner)
        kind = history.kind[rows]
        offset = history.offset[rows]
        is_answer = (kind == Kind.END) & (offset != NIL) & (history.type[event] == EventType.OK)
        answers = zip(begin[is_answer].tolist(), event[is_answer].tolist(), offset[is_answer].tolist(), strict=True)
        self._answers = sorted(map(EndOffset._make, answers))

        # A record may have been in the log since its send was invoked.
        order = np.argsort(begin, kind="stable")
        self._shown_at = begin[order]
        last_offset = np.maximum(offset, NONE) - (kind == Kind.END)
        self._highest_offset = np.maximum.accumulate(last_offset[order])

        is_send = kind == Kind.SEND
        outcome = model.analysis.outcome[event]
        self._has_all_sends = not (
            model.analysis.is_foreign_key[key]
            or model.analysis.others
            or np.any(is_send & events_of(history, "txn")[event])  # markers take offsets
            or np.any(is_send & (outcome != EventType.OK) & (outcome != EventType.INVOKE))
        )
        self._sends = begin[is_send & ~is_invoke], event[is_send & ~is_invoke]

    def answer_below(self, commit: OffsetOperation) -> EndOffset | None:
        """An end offset below a commit that can't be out of date.

        It was asked after the commit, or nobody has sent anything in between. If anything shows that the log had
        reached the committed offset, the end offset is wrong, and not the commit.
        """
        later = bisect_left(self._answers, (commit.event,))
        for answer in self._answers[max(later - 1, 0) : later + 1]:
            last = max(answer.end, commit.event)
            shown_end = int(self._highest_offset[np.searchsorted(self._shown_at, last) - 1]) + 1
            if shown_end < commit.offset and (answer.begin > commit.event or self._is_quiet(answer.begin, last)):
                return answer
        return None

    def _is_quiet(self, first: int, last: int) -> bool:
        begin, end = self._sends
        return self._has_all_sends and not np.any((begin < last) & (end > first))


def commit_beyond_end(model: GroupModel) -> Iterator[Case]:
    """Successful commits of an offset beyond the end of the log. The group will skip the next records."""
    history = model.history
    if not model.commits or not np.any(history.kind == Kind.END):
        return
    rows = np.flatnonzero(np.isin(history.kind, (Kind.SEND, Kind.RECORD, Kind.END)))
    rows = rows[np.argsort(history.key[rows], kind="stable")]
    keys = history.key[rows]
    for key, commits in grouped(model.commits, lambda commit: commit.key).items():
        low, high = np.searchsorted(keys, [key, key + 1])
        log_end = LogEnd(model, key, rows[low:high])
        for commit in commits:
            if (answer := log_end.answer_below(commit)) is not None:
                operations = model.indexes(commit.event, answer.end)
                yield Case(describe_commit(model, commit) | {"end_offset": answer.offset, "operations": operations})


def describe_commit(model: GroupModel, commit: OffsetOperation) -> Evidence:
    return {"group": commit.consumer.group, "key": model.analysis.key(commit.key), "offset": commit.offset}


def commit_before_processing(model: GroupModel) -> Iterator[Case | NotExamined]:
    """Commits that succeeded while a record below their offset had been polled, and no member had processed it."""
    history = model.history
    rows = observation_rows(history, PROCESSED)
    rows = rows[history.type[history.event[rows]] != EventType.FAIL]
    if not len(rows) or not model.commits:
        return
    if len(malformed := malformed_processing(history)):
        why = f"the value of {quantity(len(malformed), 'event')} processed is not {{key: offset}}"
        yield NotExamined("commit_before_processing", why, "--fail-on does not name it")
        return
    processed_at, groups = first_processing(model, rows)
    committing = {commit.consumer.group for commit in model.commits}
    if None in groups - committing:
        yield NotExamined("commit_before_processing", "some events processed name no group, and several groups commit")
        return
    polled_at = first_polls(model, groups)
    for partition, commits in grouped(model.commits, lambda commit: (commit.consumer.group, commit.key)).items():
        group, _ = partition
        if group in groups:
            yield from commits_ahead(model, commits, polled_at[partition], processed_at[partition])


FirstEvents = defaultdict[GroupPartition, dict[int, int]]
"""For each partition of a group, the first event at which something happened to each offset."""


def first_processing(model: GroupModel, rows: Ints) -> tuple[FirstEvents, set[str | None]]:
    """When each record was processed, and the groups that promise to commit only afterwards."""
    history = model.history
    committing = {commit.consumer.group for commit in model.commits}
    only_group = next(iter(committing)) if len(committing) == 1 else None
    processed_at = FirstEvents(dict)
    groups = set[str | None]()
    for row in rows.tolist():
        event = int(history.event[row])
        group = model.consumers.at(event).group or only_group
        processed_at[group, int(history.key[row])].setdefault(int(history.offset[row]), event)
        if string_field(history, event, "delivery") != AT_MOST_ONCE:
            groups.add(group)
    return processed_at, groups


def first_polls(model: GroupModel, groups: set[str | None]) -> FirstEvents:
    """The invoke of the poll in which each record first came to some groups."""
    polled_at = FirstEvents(dict)
    for delivery in deliveries(model.analysis, model.consumers, events_of(model.history, "poll", "txn")):
        if delivery.consumer.group in groups:
            first_events = polled_at[delivery.consumer.group, delivery.key]
            begin = begin_of(model.history, delivery.end)
            for offset in delivery.offsets.tolist():
                first_events[offset] = min(first_events.get(offset, begin), begin)
    return polled_at


def commits_ahead(
    model: GroupModel, commits: list[OffsetOperation], polled_at: dict[int, int], processed_at: dict[int, int]
) -> Iterator[Case]:
    """The cases of one partition. A record without a recorded poll is due once a lower one has been processed."""
    never = len(model.history)
    due_at = dict(polled_at)
    earliest = never
    for offset in sorted(processed_at):
        earliest = min(earliest, processed_at[offset])
        due_at.setdefault(offset, earliest)
    arrivals = sorted(((event, offset) for offset, event in due_at.items()), reverse=True)
    waiting: list[int] = []
    for commit in commits:
        while arrivals and arrivals[-1] < (commit.event,):
            _, offset = arrivals.pop()
            heappush(waiting, offset)
        while waiting and processed_at.get(waiting[0], never) < commit.event:
            heappop(waiting)
        if waiting and waiting[0] < commit.offset:
            operations = model.indexes(commit.event, processed_at.get(waiting[0], NONE))
            yield Case(describe_commit(model, commit) | {"unprocessed": waiting[0], "operations": operations})
