"""Anomalies of transactions: one polls what it has sent itself, or it is torn.

It is torn if it is committed, some of its messages are seen, and others are provably skipped or lost.
A transaction is a txn operation that sends several messages. A send operation with several messages is not one, since
each of them may fail by itself. A transaction is committed if it is ok, or if one of its messages was polled.

It is torn for one consumer that polled a message of it and skipped another one, which means that it polled messages on
both sides of it. Both polls must be in one transaction, or the consumer must not be subscribed, since otherwise another
member may have polled the messages in between. It is torn for everybody if an ok consumer polled a message of it and
another one of its messages is lost.

Source: the atomic visibility of transactions (KIP-98); ours, since Jepsen doesn't check it.
Left out: consumers that have not got that far yet, and keys that they don't read.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.anomalies.ordering import (
    Steps,
    external_polls,
    internal_polls,
    is_explained_by_subscription,
)
from logproof.checkers.history.grouping import Bools, Evidence, Findings, Ints, number_pairs
from logproof.checkers.history.history import NIL, NONE, Json


@dataclass(frozen=True, eq=False)
class TornMessages:
    """Messages that were skipped or lost, and what proves it."""

    process: Ints
    message: Ints
    reader: Ints  # an outcome that polled another message of the same transaction


def precommitted_read(analysis: Analysis) -> Findings:
    """Messages that were polled in the same transaction that sent them, before it was committed, as in Jepsen."""
    reads = analysis.reads

    def show(row: int) -> Evidence:
        event = analysis.index(int(reads.event[row]))
        return {
            "key": analysis.key(reads.key[row]),
            "value": analysis.value(int(reads.message[row])),
            "offset": None if reads.offset[row] == NIL else int(reads.offset[row]),
            "writer": event,
            "reader": event,
        }

    return Findings(np.flatnonzero(analysis.writer_of[reads.message] == reads.event), show)


def skipped_ranges(analysis: Analysis) -> tuple[Ints, Ints]:
    """The ranges of slots that consumers skipped, as packed pairs: (process, first slot) and (process, last slot).

    They are in ascending order. Ranges may overlap, so the last slots are running maxima.
    """
    between = analysis.compute_once(external_polls)
    steps = [analysis.compute_once(internal_polls), between.where(~is_explained_by_subscription(analysis, between))]
    size = len(analysis.orders.key)
    first, last = zip(*(pack_ranges(analysis, step.where(step.delta > 1), size) for step in steps), strict=True)
    low, high = np.concatenate(first), np.concatenate(last)
    order = np.argsort(low, kind="stable")
    return low[order], np.maximum.accumulate(high[order])


def pack_ranges(analysis: Analysis, steps: Steps, size: int) -> tuple[Ints, Ints]:
    """The first and the last slot that each step skips, packed with its process."""
    base = analysis.history.process[steps.second].astype(np.int64) * size
    place = analysis.orders.place
    return base + place[steps.before] + 1, base + place[steps.after] - 1


def skipped_messages(analysis: Analysis) -> TornMessages:
    """The messages of transactions of which a process polled some messages and skipped others."""
    low, high = skipped_ranges(analysis)
    sends, reads, process = analysis.sends, analysis.reads, analysis.history.process
    size, messages = len(analysis.orders.key), len(analysis.messages)
    if len(low) == 0:
        return TornMessages(*(np.empty(0, np.int64) for _ in range(3)))
    skipping = np.zeros(len(analysis.history.processes.names), bool)
    skipping[low // size] = True
    touched = touched_transactions(analysis, low, high)
    rows = np.flatnonzero(skipping[process[reads.event]] & touched[analysis.writer_of[reads.message]])
    reader, message = process[reads.event[rows]].astype(np.int64), reads.message[rows]
    polled = np.unique(reader * messages + message)
    writer = analysis.writer_of[message]
    pairs = number_pairs(reader, writer)
    first_reader = np.zeros(len(pairs), np.int64)
    first_reader[pairs.number[::-1]] = reads.event[rows][::-1]
    begin = np.searchsorted(sends.event, pairs.minor)
    count = np.searchsorted(sends.event, pairs.minor, "right") - begin
    pair = np.repeat(np.arange(len(pairs)), count)
    sent = sends.message[np.arange(len(pair)) - np.repeat(np.cumsum(count) - count, count) + begin[pair]]
    slot = analysis.orders.place[sent]
    at = pairs.major[pair] * size + slot
    torn = (slot != NONE) & within(at, low, high) & ~analysis.is_removed[slot]
    torn &= ~np.isin(pairs.major[pair] * messages + sent, polled)
    return TornMessages(pairs.major[pair[torn]], sent[torn], first_reader[pair[torn]])


def touched_transactions(analysis: Analysis, low: Ints, high: Ints) -> Bools:
    """The committed operations with a message at a slot that a process skipped.

    The result is a mask by event, with one more element, so that it is False at NONE.
    """
    orders, sends = analysis.orders, analysis.sends
    size = len(orders.key)
    change = np.bincount(low % size, minlength=size + 1) - np.bincount(high % size + 1, minlength=size + 1)
    skipped = np.append(np.cumsum(change[:size]) > 0, False)  # the last element is for NONE
    touched = np.zeros(len(analysis.history) + 1, bool)
    touched[sends.event[skipped[orders.place[sends.message]]]] = True
    touched[:-1] &= analysis.committed
    return touched


def within(points: Ints, low: Ints, high: Ints) -> Bools:
    """Whether points are in one of the ranges. `low` must be ascending, and `high` must be running maxima."""
    at = np.searchsorted(low, points, "right") - 1
    return (at >= 0) & (high[at] >= points)


def lost_parts(analysis: Analysis) -> TornMessages:
    """The lost messages of transactions of which another message was polled."""
    lost, sends = analysis.lost, analysis.sends
    reader = np.full(len(analysis.history), NONE, np.int64)
    seen = np.flatnonzero(analysis.reader_of[sends.message] != NONE)[::-1]
    reader[sends.event[seen]] = analysis.reader_of[sends.message[seen]]
    proof = reader[analysis.writer_of[lost]]
    kept = proof != NONE
    return TornMessages(np.full(int(kept.sum()), NONE, np.int64), lost[kept], proof[kept])


def torn_transaction(analysis: Analysis) -> Sequence[Evidence]:
    """Committed transactions that were seen only in part, once for each consumer that proves it."""
    if analysis.history.functions.find("txn") == NONE:
        return []
    parts = [lost_parts(analysis), skipped_messages(analysis)]
    process, message, reader = (
        np.concatenate([getattr(part, name) for part in parts]) for name in ("process", "message", "reader")
    )
    kept = analysis.history.function[analysis.writer_of[message]] == analysis.history.functions.find("txn")
    process, message, reader = process[kept], message[kept], reader[kept]
    pairs = number_pairs(analysis.writer_of[message], process)
    order = np.argsort(pairs.number, kind="stable")
    begin = np.searchsorted(pairs.number[order], np.arange(len(pairs) + 1))

    def show(number: int) -> Evidence:
        rows = order[begin[number] : begin[number + 1]]
        writer, missing = int(pairs.major[number]), set(message[rows].tolist())
        consumer = int(pairs.minor[number])
        return {
            "writer": analysis.index(writer),
            "reader": analysis.index(int(reader[rows[0]])),
            "process": None if consumer == NONE else analysis.history.processes.names[consumer],
            "missing": [message_pair(analysis, sent) for sent in messages_of(analysis, writer) if sent in missing],
            "seen": [
                message_pair(analysis, sent)
                for sent in messages_of(analysis, writer)
                if is_polled_by(analysis, sent, consumer)
            ],
        }

    return Findings(np.arange(len(pairs)), show)


def messages_of(analysis: Analysis, event: int) -> list[int]:
    """The messages that an operation sent."""
    low, high = np.searchsorted(analysis.sends.event, [event, event + 1])
    return [int(message) for message in analysis.sends.message[low:high]]


def is_polled_by(analysis: Analysis, message: int, process: int) -> bool:
    """Whether a process polled a message, or any ok operation if the process is NONE."""
    if process == NONE:
        return bool(analysis.reader_of[message] != NONE)
    events = analysis.reads.event[analysis.reads.message == message]
    return bool(np.any(analysis.history.process[events] == process))


def message_pair(analysis: Analysis, message: int) -> Json:
    """A message as [key, value]."""
    return [analysis.key(int(analysis.messages.major[message])), analysis.value(message)]
