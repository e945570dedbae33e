"""The acknowledged messages that are gone from a log: how many, from where, during which fault, and what became of one.

A message is gone if it was acknowledged and nobody polled it, although a later message of its log was polled. It is
also gone if somebody did poll it, but since then, consumers find another one at its offset. It was never polled if
nothing later was polled either; then it may be gone, or the consumers stopped too early.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.anomalies.visibility import lost_messages, unseen_messages
from logproof.checkers.history.findings.faults import Fault, faults_of
from logproof.checkers.history.grouping import Ints, first_in_groups
from logproof.checkers.history.history import NONE, EventType, Json, Kind


@dataclass(frozen=True, slots=True)
class LossGroup:
    """The messages of a partition that are gone and were acknowledged during the same fault; None: during none."""

    key: Json
    fault: Fault | None
    count: int
    first: int
    """The first and the last event that acknowledged any of them."""
    last: int


@dataclass(frozen=True, slots=True)
class LostMessage:
    """One of the messages that are gone. The numbers are events; those of `successor` are None if it has none."""

    key: Json
    value: Json
    offset: int
    acknowledged: int
    """The completion of its send."""
    polled: int | None
    """The first poll that returned it, before it was gone."""
    successor: Json
    """The message that consumers find at its offset."""
    successor_sent: int | None
    successor_polled: int | None
    later_polled: int
    """A poll that returned a later message of the log."""


@dataclass(frozen=True, slots=True)
class Losses:
    """What became of the acknowledged messages of a history."""

    acknowledged: int
    gone: int
    never_polled: int
    """The messages that nobody polled, and of which it is not known whether they are gone."""
    groups: tuple[LossGroup, ...]
    """The messages that are gone, most of them first."""
    example: LostMessage | None
    """Not None if any is gone."""
    removed: int = 0
    """The messages that nobody polled, and that the broker may have removed on purpose."""


def losses_of(analysis: Analysis) -> Losses | None:
    """What became of the acknowledged messages. None if none was acknowledged, or if nobody polled."""
    history = analysis.history
    sent = analysis.sends.message[analysis.outcome[analysis.sends.event] == EventType.OK]
    polled = np.any(history.type[history.event[history.kind == Kind.POLL]] == EventType.OK)
    if len(sent) == 0 or not polled:
        return None
    gone, never_polled = _gone_messages(analysis)
    acknowledged_at = _acknowledgements(analysis, gone)
    unpolled = sent[(analysis.reader_of[sent] == NONE) & ~analysis.may_be_polled[sent]]
    return Losses(
        acknowledged=len(np.unique(sent)),
        gone=len(gone),
        never_polled=never_polled,
        groups=_group_losses(analysis, gone, acknowledged_at),
        example=_example(analysis, gone, acknowledged_at) if len(gone) else None,
        removed=len(np.setdiff1d(unpolled, unseen_messages(analysis))),
    )


def lost_acknowledgements(analysis: Analysis) -> Ints:
    """The events that acknowledged the messages that are gone, one for each message."""
    return _acknowledgements(analysis, _gone_messages(analysis)[0])


def _gone_messages(analysis: Analysis) -> tuple[Ints, int]:
    """The messages that are gone, in the order of the logs, and how many others were never polled."""
    missing = unseen_messages(analysis)
    lost, _ = analysis.compute_once(lost_messages)
    lost = lost[np.isin(lost, missing)]
    is_replaced = (analysis.reader_of != NONE) & (analysis.first_place != NONE) & (analysis.orders.place == NONE)
    is_replaced &= _acknowledgements(analysis, np.arange(len(analysis.messages))) != NONE
    gone = np.concatenate((lost, np.flatnonzero(is_replaced)))
    return gone[np.argsort(analysis.last_place[gone], kind="stable")], len(missing) - len(lost)


def _acknowledgements(analysis: Analysis, messages: Ints) -> Ints:
    """For each message, the first event that acknowledged it."""
    ok = analysis.outcome[analysis.sends.event] == EventType.OK
    first = first_in_groups(analysis.sends.message[ok], len(analysis.messages), analysis.sends.event[ok], NONE)
    return first[messages]


def _group_losses(analysis: Analysis, gone: Ints, acknowledged_at: Ints) -> tuple[LossGroup, ...]:
    """Group messages by their partition and by the fault during which they were acknowledged."""
    faults = faults_of(analysis.history)
    groups: dict[tuple[int, int], list[int]] = {}
    for key, event in zip(analysis.messages.major[gone].tolist(), acknowledged_at.tolist(), strict=True):
        groups.setdefault((key, _fault_at(faults, event)), []).append(event)
    return tuple(
        LossGroup(analysis.key(key), None if fault == NONE else faults[fault], len(events), min(events), max(events))
        for (key, fault), events in sorted(groups.items(), key=lambda item: (-len(item[1]), item[0]))
    )


def _fault_at(faults: Sequence[Fault], event: int) -> int:
    """The number of the last fault that had begun and not ended at an event, or NONE."""
    return max((number for number, fault in enumerate(faults) if fault.contains(event)), default=NONE)


def _example(analysis: Analysis, gone: Ints, acknowledged_at: Ints) -> LostMessage:
    """The message that was acknowledged first, if possible one whose offset was given to another message."""
    orders, (_, proof) = analysis.orders, analysis.compute_once(lost_messages)
    slot = analysis.first_place[gone]
    successor = orders.message[slot]
    replaced = (successor != gone) & (analysis.reader_of[successor] != NONE)
    chosen = int(np.lexsort((acknowledged_at, ~replaced))[0])
    message, key = int(gone[chosen]), int(analysis.messages.major[gone[chosen]])
    other = int(successor[chosen]) if replaced[chosen] else NONE
    writer = int(analysis.writer_of[other]) if other != NONE else NONE
    return LostMessage(
        key=analysis.key(key),
        value=analysis.value(message),
        offset=int(orders.offset[slot[chosen]]),
        acknowledged=int(acknowledged_at[chosen]),
        polled=None if analysis.reader_of[message] == NONE else int(analysis.reader_of[message]),
        successor=None if other == NONE else analysis.value(other),
        successor_sent=None if writer == NONE else writer,
        successor_polled=None if other == NONE else int(analysis.reader_of[other]),
        later_polled=int(analysis.reader_of[proof[key]]),
    )
