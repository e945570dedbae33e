"""The findings of an account, each as a list of evidence. `checkers.history.anomalies.catalogue` explains them.

Those that have the name of one of Jepsen's anomalies mean the same, but need no order between files.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from logproof.checkers.history.accounting.fates import Fates, Moves
from logproof.checkers.history.accounting.ledger import UNKNOWN, Offsets, Status
from logproof.checkers.history.accounting.ranges import Ranges
from logproof.checkers.history.grouping import (
    Bools,
    Evidence,
    Findings,
    Ints,
    count_in,
    descending_order,
    number_pairs,
    number_tuples,
)
from logproof.checkers.history.history import NONE, Json
from logproof.checkers.history.settings import parse_pipeline

VALUES_MAX = 32
"""The largest number of values or offsets that one piece of evidence lists."""


def value_of(fates: Fates, message: int) -> Json:
    """The payload of a message, or its id. None if it is not known."""
    ledger, messages = fates.ledger, fates.messages
    for rows, row in (
        (ledger.sends, messages.acknowledgement[message]),
        (ledger.deliveries, messages.sighting[message]),
    ):
        if row != NONE and rows.payload[row] != UNKNOWN:
            return ledger.value_at(int(rows.place[row]), int(rows.payload[row]))
    return None


def describe(fates: Fates, message: int) -> Evidence:
    """Where a message is, what it is, and where it was acknowledged."""
    log, row = fates.ledger.logs[fates.messages.log[message]], fates.messages.acknowledgement[message]
    return {
        "key": log.name,
        "offset": None if log.offsets is Offsets.INVENTED else int(fates.messages.offset[message]),
        "value": value_of(fates, message),
        "writer": None if row == NONE else fates.ledger.locate(fates.ledger.sends.place[row]),
    }


def _seen_at(fates: Fates, message: int) -> Json:
    row = fates.messages.sighting[message]
    return None if row == NONE else fates.ledger.locate(fates.ledger.deliveries.place[row])


def _first_move(fates: Fates, moves: Sequence[Moves], message: int, clients: Bools | None = None) -> Json:
    """Where one of some clients went over a message."""
    for each in moves:
        found = (each.low <= message) & (message < each.high) & (True if clients is None else clients[each.client])
        if found.any():
            return fates.ledger.locate(each.place[found].min())
    return None


def _describe_all(fates: Fates, numbers: Ints) -> Evidence:
    """What some messages of one log are. Their offsets are given as pairs of a first and a last one."""
    first, offsets = describe(fates, int(numbers[0])), np.unique(fates.messages.offset[numbers])
    is_first = np.append(True, np.diff(offsets) > 1)
    return {
        "key": first["key"],
        "count": len(numbers),
        "offsets": np.column_stack((offsets[is_first], offsets[np.roll(is_first, -1)]))[:VALUES_MAX].tolist(),
        "values": [value_of(fates, number) for number in numbers[:VALUES_MAX].tolist()],
        "writer": first["writer"],
    }


def _largest_first(fates: Fates, ranges: Ranges, chosen: Bools) -> Ints:
    """The ranges that have chosen messages."""
    counts = fates.messages.count(chosen, ranges)
    return descending_order(counts)[: np.count_nonzero(counts)]


def missed_by_group(fates: Fates) -> list[Evidence] | Findings:
    """For each group and log, the acknowledged messages that it committed beyond and was never given. Most first."""
    messages, counts = fates.messages, fates.messages.count(fates.is_due, fates.missed)
    if not counts.any():
        return []
    (group, low), high = np.divmod(fates.missed.low[counts > 0], fates.size), fates.missed.high[counts > 0] % fates.size
    pairs = number_pairs(group, messages.log[low])

    def show(pair: int) -> Evidence:
        own = pairs.number == pair
        numbers = np.flatnonzero(Ranges(low[own], high[own]).fold(len(messages)) & fates.is_due)
        beyond = (fates.group_of[fates.commits.client] == pairs.major[pair]) & (fates.commits.log == pairs.minor[pair])
        rows = np.flatnonzero(beyond & (fates.committed > numbers[0]))
        commit = rows[np.lexsort((fates.commits.place[rows], fates.committed[rows]))[0]]
        return {
            "group": fates.ledger.groups[pairs.major[pair]].label,
            **_describe_all(fates, numbers),
            "committed": int(fates.commits.offset[commit]),
            "committer": fates.ledger.locate(fates.commits.place[commit]),
        }

    return Findings(descending_order(np.bincount(pairs.number, counts[counts > 0])), show)


def passed_over(fates: Fates) -> list[Evidence] | Findings:
    """Ranges of messages that somebody saw, and that a reader went past afterwards, or in another file."""
    messages, ledger, steps = fates.messages, fates.ledger, fates.steps
    if not len(fates.skipped_by_clients) + len(fates.skipped_by_groups):
        return []
    chosen = messages.is_seen & fates.is_committed & ~fates.removal.is_compacted & ~fates.is_contested
    seen_at = np.append(ledger.deliveries.place, np.iinfo(np.int64).max)[np.where(chosen, messages.sighting, NONE)]
    steps = steps.where(count_in(chosen, steps.low, steps.high) > 0)
    if len(ledger.sources) == 1 and len(steps.low):
        order = np.argsort(steps.low)  # so that the ranges between two steps, which are reduced too, don't overlap
        steps, bounds = steps.where(order), np.column_stack((steps.low[order], steps.high[order]))
        steps = steps.where(np.minimum.reduceat(seen_at, bounds.ravel())[::2] < steps.place)
    alone, shared = steps.where(~steps.shares), steps.where(steps.shares)
    by_clients = fates.of_clients(alone.client, alone.low, alone.high) & fates.skipped_by_clients
    by_groups = fates.of_groups(shared.client, shared.low, shared.high) & fates.skipped_by_groups
    low, high = np.append(by_clients.low, by_groups.low), np.append(by_clients.high, by_groups.high)

    def show(row: int) -> Evidence:
        who, first = divmod(int(low[row]), fates.size)
        numbers = first + np.flatnonzero(chosen[first : high[row] % fates.size])
        first, found = int(numbers[0]), _describe_all(fates, numbers)
        is_client = row < len(by_clients)
        clients = (np.arange(len(ledger.clients)) if is_client else fates.group_of) == who
        name: Evidence = {"process": ledger.clients[who].name} if is_client else {"group": ledger.groups[who].label}
        return {**name, **found, "seen": _seen_at(fates, first), "reader": _first_move(fates, [steps], first, clients)}

    return Findings(_largest_first(fates, Ranges(low, high), chosen), show)


def lost_write(fates: Fates) -> Findings:
    """The messages that are gone and that nobody has seen, in the order of their logs."""

    def show(message: int) -> Evidence:
        if not fates.messages.is_rival[message]:
            return describe(fates, message) | {"reader": _first_move(fates, [fates.steps], message)}
        other = int(fates.first_at_offset[message])
        return describe(fates, message) | {"replaced_by": value_of(fates, other), "reader": _seen_at(fates, other)}

    return Findings(np.flatnonzero(fates.is_lost), show)


def inconsistent_offsets(fates: Fates) -> Findings:
    """The offsets at which different messages were acknowledged or seen."""
    messages = fates.messages

    def show(first: int) -> Evidence:
        end = int(np.searchsorted(fates.first_at_offset, first, "right"))
        there = [
            describe(fates, n) | {"seen": _seen_at(fates, n)}
            for n in range(first, end)[:VALUES_MAX]
            if messages.is_known[n]
        ]
        places = [each["writer"] or each["seen"] for each in there]
        return {
            "key": there[0]["key"],
            "offset": there[0]["offset"],
            "values": [each["value"] for each in there],
            "places": places,
        }

    return Findings(np.flatnonzero(fates.is_contested & ~messages.is_rival), show)


def unseen(fates: Fates) -> Findings:
    """The logs with acknowledged messages that no successful poll returned, and that can't have been removed."""
    ledger, messages, is_polled = fates.ledger, fates.messages, fates.messages.is_seen
    if len(ledger.failed_polls):
        is_ok = (messages.of_delivery != NONE) & ~np.isin(ledger.deliveries.place, ledger.failed_polls.place)
        is_polled = np.bincount(messages.of_delivery[is_ok], minlength=len(messages)) > 0
    is_unseen = messages.is_acknowledged & ~is_polled & ~fates.is_lost & ~fates.removal.is_removable
    is_unseen &= ~ledger.logs_with(Offsets.RESTARTED)[messages.log]
    rows = np.append(
        messages.acknowledgement[is_unseen],
        np.flatnonzero((messages.of_send == NONE) & (ledger.sends.status == Status.CERTAIN)),
    )
    counts = np.bincount(ledger.sends.log[rows])

    def show(log: int) -> Evidence:
        first = ledger.sends.where(rows[ledger.sends.log[rows] == log][:VALUES_MAX])
        values = [ledger.value_at(*pair) for pair in zip(first.place.tolist(), first.payload.tolist(), strict=True)]
        return {
            "key": ledger.logs[log].name,
            "count": int(counts[log]),
            "values": values,
            "writers": [*map(ledger.locate, first.place)],
        }

    return Findings(descending_order(counts)[: np.count_nonzero(counts) if len(ledger.deliveries) else 0], show)


class _Payloads:
    """The payloads of messages without an acknowledgement, numbered by topic, with the messages and sends of each."""

    def __init__(self, fates: Fates) -> None:
        ledger, messages, sends = fates.ledger, fates.messages, fates.ledger.sends
        topic = np.unique([log.topic for log in ledger.logs], return_inverse=True)[1]
        is_there = (
            messages.is_known & (messages.payload != UNKNOWN) & ~ledger.logs_with(Offsets.RESTARTED)[messages.log]
        )
        wanted = np.sort(messages.payload[is_there & ~messages.is_acknowledged])
        if fates.settings.partial and fates.settings.id is None:  # then only what was sent can be judged
            wanted = wanted[np.isin(wanted, sends.payload)]
        self.messages = np.flatnonzero(is_there & np.isin(messages.payload, wanted))
        self.sends = sends.where(np.isin(sends.payload, wanted))
        number = number_tuples(
            topic[np.append(messages.log[self.messages], self.sends.log)],
            np.append(messages.payload[self.messages], self.sends.payload),
        )
        self.of_message, self.of_send = number[: len(self.messages)], number[len(self.messages) :]
        self.size = len(number)
        self.has_sends = np.isin(topic, topic[np.unique(sends.log[sends.payload != UNKNOWN])])[
            messages.log[self.messages]
        ]

    def sent(self, *, failed: bool) -> Ints:
        """For each payload, the number of its sends that failed, or of the others."""
        return np.bincount(self.of_send[(self.sends.status == Status.FAILED) == failed], minlength=self.size)


def duplicate(fates: Fates) -> list[Evidence] | Findings:
    """The payloads that are in a topic more often than they were sent. An id may be there once without a send.

    In a partial recording, only its promise says how often a pipeline may have sent an output.
    """
    if not (fates.messages.is_seen & ~fates.messages.is_acknowledged).any():
        return []
    payloads = _Payloads(fates)
    outputs = [parse_pipeline(text)[1] for text in fates.settings.pipelines if fates.settings.partial]
    is_output = np.array([any(map(log.is_named, outputs)) for log in fates.ledger.logs], bool)
    counted = fates.is_committed[payloads.messages] & ~is_output[fates.messages.log[payloads.messages]]
    there, sent = np.bincount(payloads.of_message[counted], minlength=payloads.size), payloads.sent(failed=False)
    found = np.flatnonzero((there > np.maximum(sent, 1)) & ((sent > 0) | (fates.settings.id is not None)))

    def show(number: int) -> Evidence:
        copies = payloads.messages[counted & (payloads.of_message == number)][:VALUES_MAX]
        first, offsets = describe(fates, int(copies[0])), fates.messages.offset[copies].tolist()
        counts: Evidence = {"count": int(there[number]), "sent": int(sent[number])}
        return {"key": first["key"], "value": first["value"], **counts, "offsets": offsets}

    return Findings(found[descending_order(there[found])], show)


def _of_sightings(fates: Fates, messages: Ints) -> Findings:
    return Findings(messages, lambda message: describe(fates, message) | {"reader": _seen_at(fates, message)})


def phantom_read(fates: Fates) -> list[Evidence] | Findings:
    """The messages that nobody sent, in topics whose producers are all recorded."""
    if fates.settings.partial:
        return []
    payloads = _Payloads(fates)
    never = (payloads.sent(failed=False) + payloads.sent(failed=True) == 0)[payloads.of_message]
    return _of_sightings(
        fates, payloads.messages[never & payloads.has_sends & ~fates.messages.is_void[payloads.messages]]
    )


def aborted_read(fates: Fates) -> Findings:
    """The messages of failed sends that a reader was given who asked for committed ones."""
    messages, rows = fates.messages, fates.ledger.deliveries
    is_aborted = messages.is_void.copy()
    if not fates.settings.partial and (fates.ledger.sends.status == Status.FAILED).any():
        payloads = _Payloads(fates)
        only_failed = (payloads.sent(failed=True) > 0) & (payloads.sent(failed=False) == 0)
        is_aborted[payloads.messages[only_failed[payloads.of_message]]] = True
    given = messages.of_delivery[rows.status == Status.CERTAIN]
    return _of_sightings(fates, np.unique(given[is_aborted[given]]))


def nonmonotonic_poll(fates: Fates) -> Findings:
    """Where a consumer that never seeks went back, although it was not assigned the partition again."""
    runs, ledger = fates.runs, fates.ledger
    never_seeks = np.array([client.never_seeks for client in ledger.clients], bool)[runs.client]
    is_exact = ledger.logs_with(Offsets.EXACT)[runs.log]

    def show(run: int) -> Evidence:
        offsets = [int(runs.last_offset[run - 1]), int(runs.first_offset[run])]
        places = [ledger.locate(runs.end[run - 1]), ledger.locate(runs.begin[run])]
        return {"key": ledger.logs[runs.log[run]].name, "offsets": offsets, "operations": places}

    return Findings(np.flatnonzero(never_seeks & is_exact & runs.keeps_assignment & ~runs.goes_forward), show)


def nonmonotonic_send(fates: Fates) -> list[Evidence]:
    """Where a producer's later message is before its earlier one. If one of them is gone, the log was truncated."""
    ledger, messages = fates.ledger, fates.messages
    if not ledger.inversions:
        return []
    log, offset = (
        np.repeat([each.log for each in ledger.inversions], 2),
        np.ravel([each.offsets for each in ledger.inversions]),
    )
    found = messages.find(log, offset)
    is_there = (messages.offset[found] == offset) & ~fates.is_contested[found] & ~fates.is_gone[found]
    return [
        {
            "key": ledger.logs[each.log].name,
            "values": [*each.values],
            "offsets": [*each.offsets],
            "places": [*map(ledger.locate, each.places)],
        }
        for each, is_kept in zip(ledger.inversions, is_there.reshape(-1, 2).all(axis=1), strict=True)
        if is_kept
    ]
