"""Topics that are deleted and created again.

Their partitions get new codes from then on, with the same names, so that every checker sees new logs.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

import numpy as np

from logproof.checkers.history.history import NIL, NONE, EventType, History, Kind
from logproof.checkers.history.topics import CREATE, DELETE, span_of, topic_of, topic_operations

MOVED_KINDS = (Kind.SEND, Kind.RECORD, Kind.ASSIGN, Kind.SUBSCRIBE, Kind.COMMIT, Kind.FETCH, Kind.END, Kind.OBSERVE)


def restarts(history: History) -> dict[str, list[tuple[int, int]]]:
    """For each topic, the first and last event of each period in which it was deleted, and perhaps created again."""
    found: dict[str, list[tuple[int, int]]] = {}
    deleted: set[str] = set()
    for each in topic_operations(history):
        for topic in each.topics:
            if each.function == DELETE and topic not in deleted:
                found.setdefault(topic, []).append((each.begin, each.end))
                deleted.add(topic)
            elif each.function == CREATE and topic in deleted and each.is_certain:
                found[topic][-1] = (found[topic][-1][0], each.end)
                deleted.remove(topic)
    return found


def separate_restarts(history: History) -> History:
    """The history with new keys for the partitions of topics that were deleted.

    What ran at the same time as a deletion may belong to either topic, and becomes an observation. A consumer may be
    given records later that it had fetched before, so a record goes with the last send that has its offset and value.
    """
    periods = restarts(history)
    if not periods:
        return history
    keys, key, kind, deleted = history.keys.copy(), history.key.copy(), history.kind.copy(), dict[int, int]()
    for code, name in enumerate(history.keys.names):
        own = sorted(periods.get(topic_of(name)) or periods.get(str(name), []))
        if own:
            codes = [code, *(keys.add_namesake(name) for _ in own)]
            deleted |= {old: begin for old, (begin, _) in zip(codes, own, strict=False)}
            rows = np.flatnonzero((history.key == code) & np.isin(history.kind, MOVED_KINDS)).tolist()
            for row, lifetime in _lifetimes(history, [_mention(history, row, own) for row in rows]):
                if lifetime is None:
                    kind[row], key[row] = Kind.OBSERVE, NONE
                else:
                    key[row] = codes[lifetime]
    return replace(history, keys=keys, key=key, kind=kind, deleted=deleted)


@dataclass(frozen=True, slots=True)
class Mention:
    """A row of one key. Its lifetime is the number of deletions before it, or None if it ran during one."""

    row: int
    kind: int
    content: tuple[int, int]  # its value and its offset
    begin: int
    end: int
    outcome: int
    lifetime: int | None


def _mention(history: History, row: int, periods: list[tuple[int, int]]) -> Mention:
    (begin, end), kind = span_of(history, int(history.event[row])), int(history.kind[row])
    passed, reached = sum(last < begin for _, last in periods), sum(first < end for first, _ in periods)
    outcome = EventType.INFO if end == len(history) else int(history.type[end])
    lifetime = passed if passed == reached or kind in (Kind.ASSIGN, Kind.SUBSCRIBE) else None
    return Mention(row, kind, (int(history.value[row]), int(history.offset[row])), begin, end, outcome, lifetime)


def _lifetimes(history: History, mentions: list[Mention]) -> Iterator[tuple[int, int | None]]:
    """Yield the rows of one key, each with the number of deletions before it, or with None if that is not known."""
    sent: dict[tuple[int, int], list[Mention]] = {}
    for each in mentions:
        if each.kind == Kind.SEND and each.content[1] != NIL:
            sent.setdefault(each.content, []).append(each)
    writers = {
        each.row: max(earlier, key=lambda send: send.begin)
        for each in mentions
        if each.kind == Kind.RECORD
        and (earlier := [send for send in sent.get(each.content, ()) if send.begin < each.end])
    }
    unsure = _unsure(mentions, sent, writers)
    read: dict[int, tuple[int, int]] = {}
    for each in mentions:
        lifetime = each.lifetime
        if each.row in writers:
            lifetime, process = writers[each.row].lifetime, int(history.process[history.event[each.row]])
            if lifetime is not None and (lifetime, each.content[1]) <= read.get(process, (0, NONE)):
                lifetime = each.lifetime  # the consumer had got further, so it did not fetch this before
            read |= {} if lifetime is None else {process: (lifetime, each.content[1])}
        yield each.row, None if each.row in unsure else lifetime


def _unsure(
    mentions: list[Mention], sent: Mapping[tuple[int, int], list[Mention]], writers: Mapping[int, Mention]
) -> set[int]:
    """The rows of commits and of sends without an offset that may have crossed a deletion, and of their reads."""
    placed = {send.begin for sends in sent.values() for send in sends}
    rows: set[int] = set()
    for part, writes, reads in (
        (
            0,
            [m for m in mentions if m.kind == Kind.SEND and m.begin not in placed],
            [m for m in mentions if m.kind == Kind.RECORD and m.row not in writers],
        ),
        (1, [m for m in mentions if m.kind == Kind.COMMIT], [m for m in mentions if m.kind == Kind.FETCH]),
    ):
        seen_in: dict[int, set[int | None]] = {}
        for each in reads:
            seen_in.setdefault(each.content[part], set()).add(each.lifetime)
        crossing = {
            each.content[part]
            for each in writes
            if each.outcome != EventType.FAIL
            and (
                each.lifetime is None
                or (
                    (part == 0 or each.outcome == EventType.INFO)
                    and seen_in.get(each.content[part], set()) - {each.lifetime}
                )
            )
        }
        rows |= {each.row for each in (*writes, *reads) if each.content[part] in crossing}
    return rows
