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

from logproof.checkers.history.anomalies.groups.model import UNLESS_NAMED, Case, GroupModel, GroupPartition, grouped
from logproof.checkers.history.anomalies.groups.steps import OffsetOperation, begin_of, deliveries
from logproof.checkers.history.events.completeness import PROCESSING, SENDS, undeclared
from logproof.checkers.history.events.event_fields import observation_rows, string_field
from logproof.checkers.history.events.grouping import Evidence, Ints
from logproof.checkers.history.events.history import NIL, NONE, EventType, Kind
from logproof.checkers.history.logs.subscriptions import PROCESSED, events_of, malformed_processing
from logproof.checkers.history.logs.topics import topic_of
from logproof.checkers.history.models.coverage import is_note
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import NotExamined

AT_MOST_ONCE = "at-most-once"
UNRECORDED_SEND = undeclared(SENDS, "the log may have grown since its end was asked")
OWN_MEANING = undeclared(PROCESSING, "an observer's events processed may mean something else than a polled record")


class EndOffset(NamedTuple):
    """An `end_offset` that succeeded."""

    begin: int
    end: int
    offset: int


class LogEnd:
    """What a history shows of the end of one log."""

    def __init__(self, model: GroupModel, rows: Ints) -> None:
        """`rows` has the sends, records and end offsets of its key."""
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
        self._has_exact_sends = not (
            model.analysis.others
            or np.any(is_send & events_of(history, "txn")[event])  # markers take offsets
            or np.any(is_send & (outcome != EventType.OK) & (outcome != EventType.INVOKE))
        )
        self._sends = begin[is_send & ~is_invoke], event[is_send & ~is_invoke]

    def answer_below(self, commit: OffsetOperation) -> EndOffset | None:
        """An end offset below a commit that can't be out of date.

        It was asked after the commit, or no send is recorded in between. If anything shows that the log had
        reached the committed offset, the end offset is wrong, and not the commit.
        """
        later = bisect_left(self._answers, (commit.event,))
        for answer in reversed(self._answers[max(later - 1, 0) : later + 1]):
            last = max(answer.end, commit.event)
            shown_end = int(self._highest_offset[np.searchsorted(self._shown_at, last) - 1]) + 1
            if shown_end < commit.offset and (answer.begin > commit.event or self._is_quiet(answer.begin, last)):
                return answer
        return None

    def _is_quiet(self, first: int, last: int) -> bool:
        begin, end = self._sends
        return self._has_exact_sends and not np.any((begin < last) & (end > first))


def commit_beyond_end(model: GroupModel) -> Iterator[Case | NotExamined]:
    """Successful commits of an offset beyond the end of the log. The group will skip the next records."""
    history = model.history
    if not model.commits or not np.any(history.kind == Kind.END):
        return
    rows = np.flatnonzero(np.isin(history.kind, (Kind.SEND, Kind.RECORD, Kind.END)))
    rows = rows[np.argsort(history.key[rows], kind="stable")]
    keys = history.key[rows]
    sent_keys = np.unique(history.key[history.kind == Kind.SEND]).tolist()
    sent_topics = {topic_of(model.analysis.key(key)) for key in sent_keys}
    for key, commits in grouped(model.commits, lambda commit: commit.key).items():
        low, high = np.searchsorted(keys, [key, key + 1])
        log_end = LogEnd(model, rows[low:high])
        has_producers = topic_of(model.analysis.key(key)) in sent_topics and not model.analysis.is_foreign_key[key]
        has_all_sends = has_producers or SENDS in model.settings.complete
        for commit in commits:
            if (answer := log_end.answer_below(commit)) is not None:
                operations = model.indexes(commit.event, answer.end)
                evidence: Evidence = {"end_offset": answer.offset, "operations": operations}
                if has_all_sends or answer.begin > commit.event:
                    yield Case(describe_commit(model, commit) | evidence)
                elif not model.analysis.is_foreign_key[key]:
                    yield NotExamined("commit_beyond_end", UNRECORDED_SEND, UNLESS_NAMED)


def describe_commit(model: GroupModel, commit: OffsetOperation) -> Evidence:
    return {"group": commit.consumer.group, "key": model.analysis.key(commit.key), "offset": commit.offset}


def commit_before_processing(model: GroupModel) -> Iterator[Case | NotExamined]:
    """Commits that succeeded while a record below their offset had been polled, and no member had processed it."""
    history = model.history
    rows = observation_rows(history, PROCESSED)
    rows = rows[history.type[history.event[rows]] != EventType.FAIL]
    is_declared = PROCESSING in model.settings.complete
    if not (len(rows) or is_declared) or not model.commits:
        return
    if len(malformed := malformed_processing(history)):
        why = f"the value of {quantity(len(malformed), 'event')} processed is not {{key: offset}}"
        yield NotExamined("commit_before_processing", why, "" if is_declared else UNLESS_NAMED)
        return
    polled_at = first_polls(model)
    doubtful = [] if is_declared else rows_of_other_meaning(model, rows, polled_at)
    if len(doubtful):
        yield NotExamined("commit_before_processing", OWN_MEANING, UNLESS_NAMED)
    processed_at, groups = first_processing(model, rows[~np.isin(rows, doubtful)])
    committing = {commit.consumer.group for commit in model.commits}
    if None in groups - committing:
        why = "some events processed name no group, and several groups commit"
        is_of_observers = not is_declared and is_note(history, history.event[rows].astype(np.int64)).all()
        yield NotExamined("commit_before_processing", why, UNLESS_NAMED if is_of_observers else "")
        return
    if is_declared:
        groups |= groups_that_process_nothing(model, processed_at)
    for partition, commits in grouped(model.commits, lambda commit: (commit.consumer.group, commit.key)).items():
        group, _ = partition
        if group in groups:
            yield from commits_ahead(model, commits, polled_at[partition], processed_at[partition])


FirstEvents = defaultdict[GroupPartition, dict[int, int]]
"""For each partition of a group, the first event at which something happened to each offset."""


def only_group_of(model: GroupModel) -> str | None:
    """The group of the events `processed` that name none: the only one that commits."""
    committing = {commit.consumer.group for commit in model.commits}
    return next(iter(committing)) if len(committing) == 1 else None


def rows_of_other_meaning(model: GroupModel, rows: Ints, polled_at: FirstEvents) -> list[int]:
    """The rows of the observers whose events `processed` may be counts or positions, and not records.

    An observer records processing if it names only records that had been polled. Also, the first polled record of each
    partition that it names must be among the processed ones.
    """
    history = model.history
    only_group = only_group_of(model)
    events = history.event[rows].astype(np.int64)
    partitions = [
        (model.consumers.at(event).group or only_group, key)
        for event, key in zip(events.tolist(), history.key[rows].tolist(), strict=True)
    ]
    offsets = history.offset[rows].tolist()
    first_polled = {partition: min(polled_at[partition], default=NONE) for partition in set(partitions)}
    begun = {
        partition for partition, offset in zip(partitions, offsets, strict=True) if offset == first_polled[partition]
    }
    is_record = [
        partition in begun and polled_at[partition].get(offset, len(history)) < event
        for partition, offset, event in zip(partitions, offsets, events.tolist(), strict=True)
    ]
    is_observed = is_note(history, events)
    observers = history.process[events[is_observed & ~np.array(is_record, bool)]]
    doubtful: list[int] = rows[is_observed & np.isin(history.process[events], observers)].tolist()
    return doubtful


def first_processing(model: GroupModel, rows: Ints) -> tuple[FirstEvents, set[str | None]]:
    """When each record was processed, and the groups that promise to commit only afterwards."""
    history = model.history
    only_group = only_group_of(model)
    processed_at = FirstEvents(dict)
    groups = set[str | None]()
    for row in rows.tolist():
        event = int(history.event[row])
        group = model.consumers.at(event).group or only_group
        processed_at[group, int(history.key[row])].setdefault(int(history.offset[row]), event)
        if string_field(history, event, "delivery") != AT_MOST_ONCE:
            groups.add(group)
    return processed_at, groups


def groups_that_process_nothing(model: GroupModel, processed_at: FirstEvents) -> set[str | None]:
    """The groups that commit and have no event `processed`, unless a commit says that they commit first."""
    processing = {group for group, _ in processed_at}
    at_most_once = {
        commit.consumer.group
        for commit in model.commits
        if string_field(model.history, commit.event, "delivery") == AT_MOST_ONCE
    }
    return {commit.consumer.group for commit in model.commits} - processing - at_most_once


def first_polls(model: GroupModel) -> FirstEvents:
    """The invoke of the poll in which each record first came to each group."""
    polled_at = FirstEvents(dict)
    for delivery in deliveries(model.analysis, model.consumers, events_of(model.history, "poll", "txn")):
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
