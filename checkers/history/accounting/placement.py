"""Prepares a ledger whose offsets alone don't identify its messages: some are missing, or a topic was created again."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from logproof.checkers.history.accounting.ledger import UNKNOWN, Ledger, Marks, Offsets, Records, Status
from logproof.checkers.history.grouping import Bools, Ints, is_group_start, number_tuples, rank_in_groups
from logproof.checkers.history.history import NIL


def invent_offsets(ledger: Ledger) -> Ledger:
    """Identify messages by their payloads in those logs in which a delivery has no offset.

    The n-th send of a payload is the message that a reader gets when it is given this payload for the n-th time.
    """
    lacking = np.zeros(len(ledger.logs), bool)
    lacking[ledger.deliveries.log[ledger.deliveries.offset == NIL]] = True
    if not lacking.any():
        return ledger
    sends = ledger.sends
    deliveries = ledger.deliveries.where(
        ~lacking[ledger.deliveries.log] | (ledger.deliveries.status != Status.POSITION)
    )
    sent, given = np.flatnonzero(lacking[sends.log]), np.flatnonzero(lacking[deliveries.log])
    sent = sent[np.argsort(sends.status[sent], kind="stable")]
    content = number_tuples(
        np.append(sends.log[sent], deliveries.log[given]), np.append(sends.payload[sent], deliveries.payload[given])
    )
    of_sent, of_given = content[: len(sent)], content[len(sent) :]
    times = np.maximum(np.bincount(of_sent[sends.status[sent] != Status.FAILED], minlength=len(content)), 1)
    turn = rank_in_groups(number_tuples(deliveries.client[given], of_given)) % times[of_given]
    invented = number_tuples(content, np.append(rank_in_groups(of_sent), turn))
    sent_at, given_at = sends.offset.copy(), deliveries.offset.copy()
    sent_at[sent], given_at[given] = invented[: len(sent)], invented[len(sent) :]
    names = ", ".join(str(ledger.logs[log].name) for log in np.flatnonzero(lacking)[:5])
    return replace(
        _without_commits(ledger, lacking),
        logs=[replace(log, offsets=Offsets.INVENTED) if lacking[n] else log for n, log in enumerate(ledger.logs)],
        sends=replace(sends, offset=sent_at),
        deliveries=replace(deliveries, offset=given_at),
        notes=(*ledger.notes, f"Records of {names} have no offsets, so it is not known whether a group missed any."),
    )


def _without_commits(ledger: Ledger, logs: Bools) -> Ledger:
    commits, fetches = (marks.where(~logs[marks.log]) for marks in (ledger.commits, ledger.fetches))
    return replace(ledger, commits=commits, fetches=fetches)


def place_acknowledgements(ledger: Ledger) -> Ledger:
    """Give acknowledgements without an offset the offsets at which their payloads were seen, in the same order."""
    sends, deliveries = ledger.sends, ledger.deliveries
    loose = np.flatnonzero((sends.offset == NIL) & (sends.status == Status.CERTAIN) & (sends.payload != UNKNOWN))
    if len(loose) == 0:
        return ledger
    placed = sends.where((sends.offset != NIL) & np.isin(sends.payload, sends.payload[loose]))
    both = Records.join([placed, deliveries.where(np.isin(deliveries.payload, sends.payload[loose]))])
    _, first = np.unique(number_tuples(both.log, both.offset, both.payload), return_index=True)
    free = both.where(first[first >= len(placed)])
    content = number_tuples(np.append(sends.log[loose], free.log), np.append(sends.payload[loose], free.payload))
    turns = np.append(rank_in_groups(content[: len(loose)]), rank_in_groups(content[len(loose) :]))
    pair = number_tuples(content, turns)
    found, offset = np.full(len(pair), NIL), sends.offset.copy()
    found[pair[len(loose) :]] = free.offset
    offset[loose] = found[pair[: len(loose)]]
    return replace(ledger, sends=replace(sends, offset=offset))


def separate_lifetimes(ledger: Ledger, topics: Sequence[str]) -> Ledger:
    """Split the logs of topics that were deleted and created again, at moments that are not known.

    Sends of one producer belong together as long as their offsets ascend, and form a log of their own. A delivery goes
    to the log that has its offset and payload. So a message may be lost if a reader went from an earlier message of its
    producer to a later one, unless their payloads repeat and may be equal by chance. The other deliveries form logs by
    reader.
    """
    if not topics:
        return ledger
    chosen = np.any([ledger.logs_named(topic, f"--recreated {topic}") for topic in topics], axis=0)
    sends, deliveries, logs = ledger.sends, ledger.deliveries, list(ledger.logs)

    def split(rows: Records) -> Records:
        rows = rows.where(np.lexsort((rows.log, rows.client)))
        is_new = is_group_start(rows.client, rows.log) | (np.diff(rows.offset, prepend=-1) <= 0)
        log = len(logs) + np.cumsum(is_new, dtype=np.int32) - 1
        logs.extend(
            replace(ledger.logs[old], offsets=Offsets.RESTARTED, part_of=old) for old in rows.log[is_new].tolist()
        )
        return replace(rows, log=log)

    is_split = chosen[sends.log] & (sends.offset != NIL)
    before = sends.where(is_split)
    before = before.where(np.lexsort((before.log, before.client)))
    sent, given = split(before), deliveries.where(chosen[deliveries.log] & (deliveries.status != Status.POSITION))
    delivery, send = _equal_records(given, before)
    matches = np.bincount(delivery, minlength=len(given))
    unsure = given.where((matches > 1) | _may_cross(given, before))
    unsure_at = np.concatenate((unsure.place, unsure.place + 1))
    cuts = Marks(np.tile(unsure.client, 2), np.tile(unsure.log, 2), unsure_at, unsure_at)
    matched, others = replace(given.where(delivery), log=sent.log[send]), split(given.where(matches == 0))
    return replace(
        _without_commits(ledger, chosen),
        logs=logs,
        sends=Records.join([sends.where(~is_split), sent]),
        deliveries=Records.join([deliveries.where(~chosen[deliveries.log]), matched, others]),
        assignments=Marks.join([ledger.assignments, cuts]),
    )


def _may_cross(given: Records, sent: Records) -> Bools:
    """The deliveries at which a reader may have gone from one topic to the next, or that may match a send by chance.

    The reader goes back, or another payload was acknowledged at this offset, or this payload is at other offsets too.
    """
    log, offset, payload = (
        np.append(getattr(given, name), getattr(sent, name)) for name in ("log", "offset", "payload")
    )
    _, first = np.unique(number_tuples(payload, offset), return_index=True)
    payloads, times = np.unique(payload[first], return_counts=True)
    found = np.isin(given.payload, payloads[times > 1])
    slot, content = number_tuples(log, offset), number_tuples(log, offset, payload)
    at_slot, same = (
        np.bincount(column[len(given) :], minlength=len(log))[column[: len(given)]] for column in (slot, content)
    )
    found |= (at_slot > same) & (given.payload != UNKNOWN)
    order = np.lexsort((given.log, given.client))
    found[order] |= ~is_group_start(given.client[order], given.log[order]) & (
        np.diff(given.offset[order], prepend=-1) <= 0
    )
    return found


def _equal_records(given: Records, sent: Records) -> tuple[Ints, Ints]:
    """All pairs of a delivery and a send with the same log, offset and payload, in the order of the deliveries."""
    slot = number_tuples(np.append(given.log, sent.log), np.append(given.offset, sent.offset))
    order = np.argsort(slot[len(given) :], kind="stable")
    low, high = (np.searchsorted(slot[len(given) :][order], slot[: len(given)], side) for side in ("left", "right"))
    delivery = np.repeat(np.arange(len(given)), high - low)
    send = order[low[delivery] + rank_in_groups(delivery)]
    same = (given.payload[delivery] == sent.payload[send]) | (given.payload[delivery] == UNKNOWN)
    return delivery[same], send[same]
