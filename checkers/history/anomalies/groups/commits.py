"""The rules about how far a group commits: not beyond the end of the log, and not minutes behind what it reads.

Left out: commits whose outcome is unknown.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from functools import cache
from typing import NamedTuple

import numpy as np

from logproof.checkers.history.accounting.fates import Fates
from logproof.checkers.history.accounting.ledger import Marks, Offsets, Status
from logproof.checkers.history.anomalies.groups.model import UNLESS_NAMED, Case, GroupModel, grouped
from logproof.checkers.history.anomalies.groups.steps import NOWHERE, OffsetOperation
from logproof.checkers.history.events.completeness import SENDS, undeclared
from logproof.checkers.history.events.grouping import Evidence, Ints
from logproof.checkers.history.events.history import NIL, NONE, EventType, Kind
from logproof.checkers.history.events.outcomes import rows_at_outcomes
from logproof.checkers.history.logs.subscriptions import events_of
from logproof.checkers.history.logs.topics import DELETE_RECORDS, LOG_START, topic_of
from logproof.checkers.host.files.json_input import MAX_INTEGER
from logproof.checkers.results.scope import NotExamined
lazy from logproof.checkers.history.anomalies.groups.backlogs import clients_of_group

UNRECORDED_SEND = undeclared(SENDS, "the log may have grown since its end was asked")
OLDER_END = "with the end offset in another file: it may be older than the commit, and the log may have grown since"
LONGER_LOG = (
    "without an end offset: the recorded sends do not fill the log up to the commit, but others may. Record an "
    f"end_offset, or use --partial if producers are missing, or --complete {SENDS} if one history has all sends"
)
OF_LOG_ENDS = ("high_watermark", "last_stable_offset", "batch", "record", LOG_START, DELETE_RECORDS)
"""The events that show how far a log reaches."""
UNCOMMITTED_SECONDS_MAX = 300
NO_DEADLINE = "always: an application may commit when it likes, but the next owner gets all these records again"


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


def commit_beyond_end(model: GroupModel) -> list[Case | NotExamined]:
    """Successful commits of an offset beyond the end of the log. The group will skip the next records."""
    results = [*commits_beyond_end_offsets(model)]
    is_found = any(isinstance(result, Case) for result in results)
    return results if is_found or model.analysis.others else [*results, *commits_beyond_sends([model])]


def commits_beyond_end_offsets(model: GroupModel) -> Iterator[Case | NotExamined]:
    history = model.history
    if not np.any(history.kind == Kind.END):
        return
    rows = np.flatnonzero(np.isin(history.kind, (Kind.SEND, Kind.RECORD, Kind.END)))
    rows = rows[np.argsort(history.key[rows], kind="stable")]
    keys = history.key[rows]
    sent_keys = np.unique(history.key[history.kind == Kind.SEND]).tolist()
    sent_topics = {topic_of(model.analysis.key(key)) for key in sent_keys}
    for key, commits in grouped(commits_and_their_traces(model), lambda commit: commit.key).items():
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
                elif not model.settings.partial:
                    yield NotExamined("commit_beyond_end", UNRECORDED_SEND, UNLESS_NAMED)


def commits_beyond_sends(models: Sequence[GroupModel]) -> Iterator[Case]:
    """Commits beyond all offsets that the recorded sends can have filled, in topics whose producers are recorded.

    Each send that is not acknowledged with its offset may take one more offset, and so may each transaction's marker.
    That is a violation if one history declares its sends and has the offsets of all. Otherwise a producer may be
    missing, or a retry may have stored a record several times.
    """
    if not any(model.offset_operations for model in models) or any(model.history.deleted for model in models):
        return
    fates = models[0].analysis.fates
    ledger = fates.ledger
    shown = shown_ends(models)
    unplaced = unplaced_offsets(models)
    sent_topics = {ledger.logs[log].topic for log in np.flatnonzero(np.bincount(ledger.sends.log)).tolist()}
    is_acknowledged = np.bincount(ledger.sends.log[ledger.sends.status == Status.CERTAIN], minlength=len(shown)) > 0
    is_recreated = ledger.logs_with(Offsets.RESTARTED)
    for model in models:
        is_declared = SENDS in model.settings.complete and model.analysis.others is None
        for commit in commits_and_their_traces(model):
            log = int(model.analysis.log_of_key[commit.key])
            if commit.offset - int(unplaced[log]) <= shown[log] or ledger.logs[log].topic not in sent_topics:
                continue
            if is_recreated[log] or (fates.settings.partial and not (is_declared and is_acknowledged[log])):
                continue
            operations = [model.place(commit.event)] if model.analysis.others else model.indexes(commit.event)
            evidence = describe_commit(model, commit) | {"end_offset": int(shown[log]), "operations": operations}
            yield Case(evidence, "" if is_declared and not unplaced[log] else LONGER_LOG, is_doubt=True)


def shown_ends(models: Sequence[GroupModel]) -> Ints:
    """For each log, the highest end that a send, a record, an end offset or an observation of a broker shows."""
    fates = models[0].analysis.fates
    ledger = fates.ledger
    messages = fates.messages
    ends = np.zeros(len(ledger.logs), np.int64)
    last = np.minimum(messages.offset[messages.is_known], MAX_INTEGER - 1)
    np.maximum.at(ends, messages.log[messages.is_known], last + 1)
    for log, end in ledger.log_ends.items():
        ends[log] = max(int(ends[log]), end)
    for model in models:
        history = model.history
        rows = np.flatnonzero((history.kind == Kind.END) | events_of(history, *OF_LOG_ENDS)[history.event])
        rows = rows[(history.key[rows] != NONE) & (history.offset[rows] != NIL)]
        events = history.event[rows]
        sizes = np.where(events_of(history, "batch")[events], history.value[rows], events_of(history, "record")[events])
        reached = np.minimum(history.offset[rows], MAX_INTEGER - sizes) + sizes
        np.maximum.at(ends, model.analysis.log_of_key[history.key[rows]], reached)
    return ends


def unplaced_offsets(models: Sequence[GroupModel]) -> Ints:
    """For each log, how many offsets may be taken by records and markers whose place is not recorded."""
    ledger = models[0].analysis.fates.ledger
    sends = ledger.sends
    is_unplaced = (sends.status != Status.FAILED) & ((sends.status != Status.CERTAIN) | (sends.offset < 0))
    counts = np.bincount(sends.log[is_unplaced], minlength=len(ledger.logs))
    for model in models:
        history = model.history
        if (is_transaction := events_of(history, "txn")).any():
            rows, events = rows_at_outcomes(history, [Kind.SEND])
            np.add.at(counts, model.analysis.log_of_key[history.key[rows[is_transaction[events]]]], 2)
    return counts


def commits_and_their_traces(model: GroupModel) -> Iterator[OffsetOperation]:
    """The commits that have succeeded, and the first fetch of each offset whose commit is not recorded."""
    yield from model.commits
    known = {(one.consumer.group, one.key, one.offset) for one in model.offset_operations if one.commits}
    for fetch in model.offset_operations:
        label = fetch.consumer.group, fetch.key, fetch.offset
        if label not in known and fetch.offset > 0:
            known.add(label)
            yield fetch


def describe_commit(model: GroupModel, commit: OffsetOperation) -> Evidence:
    return {"group": commit.consumer.group, "key": model.analysis.key(commit.key), "offset": commit.offset}


def stalled_commits(model: GroupModel) -> Iterator[Case]:
    """Partitions that a member has gone on reading for minutes, while the group's offset stayed behind for good.

    No guarantee says when an application must commit, so this is only a note.
    """
    committing = {commit.consumer.group for commit in model.commits}

    @cache
    def commits_of(group: str | None) -> Marks:
        ledger = model.analysis.fates.ledger
        marks = Marks.join([ledger.commits, ledger.fetches])
        return marks.where(clients_of_group(model, group)[marks.client])

    for (consumer, key), deliveries in model.own_deliveries.items():
        if (model.seconds_between(deliveries[0].end, deliveries[-1].end) or 0) <= UNCOMMITTED_SECONDS_MAX:
            continue
        commits = commits_of(consumer.group)
        if not len(commits) and consumer.group not in committing:
            continue
        offsets = commits.offset[commits.log == model.analysis.log_of_key[key]].tolist()
        offsets += (operation.offset for operation in model.offsets.get((consumer.group, key), ()) if operation.is_ok)
        committed = max(offsets, default=NOWHERE)
        uncommitted = [delivery for delivery in deliveries if delivery.is_ok and delivery.offsets[-1] >= committed]
        seconds = model.seconds_between(uncommitted[0].end, uncommitted[-1].end) if uncommitted else None
        if seconds is not None and seconds > UNCOMMITTED_SECONDS_MAX:
            evidence: Evidence = {
                "group": consumer.group,
                "process": model.process_name(consumer),
                "key": model.analysis.key(key),
                "committed": None if committed == NOWHERE else committed,
                "position": int(uncommitted[-1].offsets[-1]) + 1,
                "seconds": seconds,
                "operations": model.indexes(uncommitted[0].end, uncommitted[-1].end),
            }
            yield Case(evidence, NO_DEADLINE)


def commits_beyond_end_across_files(models: Sequence[GroupModel], fates: Fates) -> Iterator[Case]:
    """Commits beyond an end offset of another file, if no file shows that the log has ever been longer."""
    if any(events_of(model.history, "txn").any() for model in models):
        return
    ends = {str(fates.ledger.logs[log].name): end for log, end in fates.ledger.log_ends.items()}
    for model in models:
        history = model.history
        is_answer = (history.kind == Kind.END) & (history.type[history.event] == EventType.OK)
        for key, end in zip(history.key[is_answer].tolist(), history.offset[is_answer].tolist(), strict=True):
            name = str(history.decode_key(key))
            ends[name] = max(ends.get(name, end), end)
    if not ends:
        return
    highest = np.full(len(fates.ledger.logs), NIL)
    np.maximum.at(highest, fates.messages.log[fates.messages.is_known], fates.messages.offset[fates.messages.is_known])
    for model in models:
        for commit in commits_and_their_traces(model):
            end = ends.get(str(model.analysis.key(commit.key)), NIL)
            if 0 <= highest[model.analysis.log_of_key[commit.key]] < end < commit.offset:
                evidence: Evidence = {"end_offset": end, "operations": [model.place(commit.event)]}
                yield Case(describe_commit(model, commit) | evidence, OLDER_END, is_doubt=True)
