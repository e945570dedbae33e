"""Decides whether a history has evidence for a built-in model: whether some rule could have failed on it.

A system that stores nothing breaks no rule as long as its writes fail and its reads are empty. So a history can hold
only if some result depends on a write:

- An object has evidence if a read returned something else than its initial content, or ended after a successful
  write to the same object began. A compare-and-set counts as a read, also one that was refused. A mutex has evidence
  if it was acquired, and then released or asked for again.
- A log has evidence if a message was read, or its end was asked after a send. Without sends, it is enough that two
  events of its brokers or its groups could contradict each other.
- Committed offsets have evidence if a partition has a commit, and another commit or a fetch. In a history with logs,
  the offsets are compared with these.

The evidence for a class or a spec of the user's is in `checkers.history.linearizability`.
"""

from collections.abc import Mapping, Sequence

import numpy as np

from logproof.checkers.history.events.grouping import Bools, Ints
from logproof.checkers.history.events.history import NIL, NONE, EventType, History, Json, Kind
from logproof.checkers.history.linearizability.models.catalogue import MODELS
from logproof.checkers.history.logs.subscriptions import events_of
from logproof.checkers.history.models.model_choice import LOG, OFFSETS, has_observations

RESULT_KINDS = (Kind.READ, Kind.GET, Kind.EXPECT, Kind.DEQUEUE, Kind.DRAIN)
WRITE_KINDS = (Kind.WRITE, Kind.PUT, Kind.APPEND, Kind.ADD, Kind.ENQUEUE)
EMPTY: Mapping[str, Json] = {"register": None, "cas-register": None, "kv": "", "counter": 0}
"""What an empty object may return beside null. For a set or a queue, that is an empty list."""
OF_BROKERS = ("batch", "record", "high_watermark", "last_stable_offset", "leader")
NO_READ = "No operation of the model {} succeeded that could show a violation, such as a read or a poll"
NO_WRITE = "No operation of the model {} shows what became of a write: no read follows a successful one"
NO_RIVAL = "No mutex of the model {} was acquired, and then released or asked for again"
NO_COMMIT = "No partition of the model {} has a successful commit together with another one or with a fetch"


def missing_evidence(history: History, model: str, models: Sequence[object]) -> str:
    """Why no rule of a model could have failed, as a sentence without its period. Empty if some rule could."""
    rows = _Rows(history)
    kinds = MODELS[model].kinds
    if model == LOG:
        reason = "" if _shows_a_log(rows) else NO_READ
    elif model == OFFSETS:
        is_beside_log = LOG in models and (has_observations(history) or len(rows.successful(kinds)))
        reason = "" if is_beside_log or _compares_offsets(rows) else NO_COMMIT
    elif Kind.ACQUIRE in kinds:
        acquired = rows.successful([Kind.ACQUIRE])
        attempts = np.append(rows.successful(kinds), rows.failed(Kind.ACQUIRE))
        reason = "" if _has_company(history, acquired, attempts) else NO_RIVAL
    else:
        reason = _missing_write(rows, model)
    return reason.format(model)


class _Rows:
    """Selects the rows of completions."""

    def __init__(self, history: History) -> None:
        self.history = history
        self._type = history.type[history.event]

    def are_of(self, kinds: Sequence[Kind]) -> Bools:
        is_wanted: Bools = np.isin(np.arange(len(Kind)), kinds)[self.history.kind]
        return is_wanted

    def successful(self, kinds: Sequence[Kind]) -> Ints:
        return np.flatnonzero(self.are_of(kinds) & (self._type == EventType.OK))

    def failed(self, kind: Kind) -> Ints:
        return np.flatnonzero(self.are_of([kind]) & (self._type == EventType.FAIL))

    def observed(self, *functions: str) -> Ints:
        history = self.history
        return np.flatnonzero(events_of(history, *functions)[history.event] & (self._type != EventType.INVOKE))


def _missing_write(rows: _Rows, model: str) -> str:
    history = rows.history
    kinds = MODELS[model].kinds
    reads = rows.successful([kind for kind in RESULT_KINDS if kind in kinds])
    if not len(reads):
        return NO_READ
    if not np.isin(history.value[reads], _initial_contents(history, model)).all():
        return ""
    writes = rows.successful([kind for kind in WRITE_KINDS if kind in kinds])
    writes = writes[history.value[writes] != NIL]
    return "" if _follows(history, np.append(reads, rows.failed(Kind.EXPECT)), writes) else NO_WRITE


def _initial_contents(history: History, model: str) -> list[int]:
    """The codes of what a read returns before any write."""
    empty: list[Json] = [None, EMPTY.get(model, [])]
    contents = empty if history.initial in empty else [history.initial]
    known = (one for one in contents if one is None or type(one) is int or history.values.find(one) != NONE)
    return [history.encode_value(content) for content in known]


def _follows(history: History, reads: Ints, writes: Ints) -> bool:
    """Whether one of some reads ended after one of some writes to its key began, as a call of its own."""
    written_at = np.full(len(history.keys.names) + 1, len(history))  # the key NONE (-1) selects the last entry
    events = history.event[writes]
    np.minimum.at(
        written_at, history.key[writes], np.where(history.partner[events] == NONE, events, history.partner[events])
    )
    first_write = written_at[history.key[reads]]
    ends = history.event[reads]
    return bool(np.any((ends > first_write) & (history.partner[ends] != first_write)))


def _has_company(history: History, rows: Ints, among: Ints) -> bool:
    """Whether one of some rows shares its key with another of the rows `among`, which include them."""
    counts = np.bincount(history.key[among] + 1, minlength=len(history.keys.names) + 1)
    return bool(np.any(counts[history.key[rows] + 1] > 1))


def _compares_offsets(rows: _Rows) -> bool:
    history = rows.history
    operations = rows.successful([Kind.COMMIT, Kind.FETCH])
    with_offsets = operations[history.offset[operations] != NIL]
    is_fetched = np.any(history.kind[with_offsets] == Kind.FETCH)
    return bool(is_fetched) or _has_company(history, with_offsets, operations)


def _shows_a_log(rows: _Rows) -> bool:
    history = rows.history
    records = rows.successful([Kind.RECORD])
    if np.any(history.offset[records] != NIL) or np.any(history.value[records] != NIL):
        return True
    ends = rows.successful([Kind.END])
    ends = ends[history.offset[ends] != NIL]
    if np.any(history.kind == Kind.SEND):
        acknowledged = rows.successful([Kind.SEND])
        is_observed = len(rows.observed("record")) or (len(acknowledged) and len(rows.observed(*OF_BROKERS)) > 1)
        return bool(is_observed) or _follows(history, ends, acknowledged)
    of_groups = rows.observed("assigned")
    offsets = rows.successful([Kind.COMMIT, Kind.FETCH])
    comparable = np.concatenate((ends, of_groups, offsets[history.offset[offsets] != NIL]))
    return len(np.unique(history.event[comparable])) > 1 or len(rows.observed(*OF_BROKERS)) > 1
