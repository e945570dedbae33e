"""Anomalies of what consumers see: aborted, uncommitted, unsent, lost and unseen messages.

Source: Jepsen's workload for Kafka (jepsen.tests.kafka): G1a, precommitted-read, lost-write, unseen. Jepsen stops with
an error if a value was polled that nobody sent; here this is phantom_read.
Left out: phantom reads in a history without any send. It was recorded from consumers alone, and others sent what they
polled.
"""

from __future__ import annotations

import numpy as np

from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.grouping import Bools, Evidence, Findings, Ints, descending_order, first_in_groups
from logproof.checkers.history.history import NIL, NONE, EventType, Kind

VALUES_MAX = 32
"""The largest number of missing values that are listed. `count` is the number of all."""


def aborted_read(analysis: Analysis) -> Findings:
    """Messages of failed sends that ok polls returned (G1a), in the order of the polls."""
    reads, outcome = analysis.reads, analysis.outcome
    writer = analysis.writer_of[reads.message]
    failed = (writer != NONE) & (outcome[writer] == EventType.FAIL)
    return findings_of_reads(analysis, failed & (outcome[reads.event] == EventType.OK))


def precommitted_read(analysis: Analysis) -> Findings:
    """Messages that were polled in the same transaction that sent them, before it was committed."""
    reads = analysis.reads
    return findings_of_reads(analysis, analysis.writer_of[reads.message] == reads.event)


def findings_of_reads(analysis: Analysis, bad: Bools) -> Findings:
    """The reads selected by a mask, as evidence of one record each."""
    reads = analysis.reads

    def show(row: int) -> Evidence:
        message = int(reads.message[row])
        return {
            "key": analysis.key(reads.key[row]),
            "value": analysis.value(message),
            "offset": None if reads.offset[row] == NIL else int(reads.offset[row]),
            "writer": analysis.index(int(analysis.writer_of[message])),
            "reader": analysis.index(int(reads.event[row])),
        }

    return Findings(np.flatnonzero(bad), show)


def phantom_read(analysis: Analysis) -> Findings:
    """Messages that were polled although nobody ever sent them. The most often polled ones come first."""
    reads, messages = analysis.reads, analysis.messages
    sends_recorded = bool(np.any(analysis.history.kind == Kind.SEND))
    count = np.bincount(reads.message, minlength=len(messages))
    found = np.flatnonzero((count > 0) & (analysis.writer_of == NONE) & ~analysis.is_foreign & sends_recorded)
    found = found[descending_order(count[found])]
    first = first_in_groups(reads.message, len(messages), np.arange(len(reads)), NONE)

    def show(message: int) -> Evidence:
        row = int(first[message])
        return {
            "key": analysis.key(messages.major[message]),
            "value": analysis.value(message),
            "offset": None if reads.offset[row] == NIL else int(reads.offset[row]),
            "count": int(count[message]),
            "reader": analysis.index(int(reads.event[row])),
        }

    return Findings(found, show)


def lost_messages(analysis: Analysis) -> tuple[Ints, Ints]:
    """The messages that are lost, and for each key the message that proves it, or NONE.

    A message is lost if nobody polled it although a later one of its key was polled. To decide this, the last slot of
    the message is compared with the first slots of those that were polled, so that the result holds however conflicts
    and duplicates are resolved. Unless another message has its offset, it must not have been removed on purpose, and in
    a partial history a reader must have gone from before it to behind it.
    """
    polled = np.flatnonzero((analysis.reader_of != NONE) & (analysis.first_place != NONE))
    polled = polled[np.argsort(analysis.first_place[polled], kind="stable")]
    keys = len(analysis.history.keys.names)
    proof = np.full(keys, NONE, np.int64)
    proof[analysis.messages.major[polled]] = polled
    bound = np.where(proof == NONE, NONE, analysis.first_place[proof] if len(analysis.messages) else NONE)
    writer = analysis.writer_of
    lost = (analysis.last_place != NONE) & (analysis.last_place <= bound[analysis.messages.major])
    lost &= (analysis.reader_of == NONE) & (writer != NONE)
    found = np.flatnonzero(lost)
    found = found[analysis.committed[writer[found]] & ~analysis.may_be_polled[found]]
    if len(found):
        slot, orders = analysis.last_place[found], analysis.orders
        is_replaced = (np.bincount(orders.pair_slot) > 1)[slot]
        is_due = analysis.by_slot(analysis.fates.is_passed) if analysis.settings.partial else ~analysis.is_removed
        found = found[is_replaced | is_due[slot]]
    return found[np.argsort(analysis.last_place[found], kind="stable")], proof


def lost_write(analysis: Analysis) -> Findings:
    """Committed messages that nobody polled, although a later one of the same key was polled."""
    found, proof = analysis.compute_once(lost_messages)
    orders = analysis.orders

    def show(message: int) -> Evidence:
        key = int(analysis.messages.major[message])
        last = int(proof[key])
        slot = int(analysis.first_place[message])
        return {
            "key": analysis.key(key),
            "value": analysis.value(message),
            "offset": int(orders.offset[slot]),
            "index": orders.index(slot),
            "max_read_index": orders.index(int(analysis.first_place[last])),
            "writer": analysis.index(int(analysis.writer_of[message])),
            "reader": analysis.index(int(analysis.reader_of[last])),
        }

    return Findings(found, show)


def unseen_messages(analysis: Analysis) -> Ints:
    """The messages that were acknowledged and never polled, by key and value, unless they were removed on purpose."""
    acknowledged = np.zeros(len(analysis.messages), bool)
    acknowledged[analysis.sends.message[analysis.outcome[analysis.sends.event] == EventType.OK]] = True
    is_removed = np.append(analysis.is_removed, False)[analysis.last_place]
    is_removed[analysis.compute_once(lost_messages)[0]] = False
    return np.flatnonzero(acknowledged & (analysis.reader_of == NONE) & ~analysis.may_be_polled & ~is_removed)


def unseen(analysis: Analysis) -> Findings:
    """Keys with messages that were acknowledged and never polled. Those with the most such messages come first.

    If nobody polled at all, there is nothing to report.
    """
    history = analysis.history
    polled = np.any(history.type[history.event[history.kind == Kind.POLL]] == EventType.OK)
    messages = unseen_messages(analysis)[: None if polled else 0]
    of_key = analysis.messages.major[messages]
    count = np.bincount(of_key, minlength=len(analysis.history.keys.names))
    keys = np.flatnonzero(count)

    def show(key: int) -> Evidence:
        low = int(np.searchsorted(of_key, key))
        shown = messages[low : low + min(int(count[key]), VALUES_MAX)]
        return {
            "key": analysis.key(key),
            "count": int(count[key]),
            "values": [analysis.value(message) for message in shown],
            "writers": [analysis.index(int(analysis.writer_of[message])) for message in shown],
        }

    return Findings(keys[descending_order(count[keys])], show)
