"""Finds the first records that a group misses although its member was already waiting for them.

A group without a committed offset may begin at the end of the log (`auto.offset.reset=latest`), so the messages before
its first record are usually no loss. But the member looks that end up in its first polls:

1. The member gets a partition, and polls it for a minute without a record.
2. A producer sends the offsets 0 to 3.
3. The member receives only offset 3. Wherever it has begun, that was before offset 0.

A slow lookup looks the same, so this leaves the history without a verdict, and is no violation. In a history without
times, three polls count as long enough.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np

from logproof.checkers.history.anomalies.groups.model import GroupModel
from logproof.checkers.history.anomalies.groups.steps import Consumer, begins_of
from logproof.checkers.history.anomalies.groups.waits import IDLE_POLLS_MIN, pause_changes
from logproof.checkers.history.events.history import NIL, NONE, EventType
from logproof.checkers.results.quantity import quantity

LOOKUP_SECONDS: Final = 2
"""An owner that has polled for so long without a fault has a position."""
JOIN_SECONDS: Final = 30
"""The same for the only subscriber of a group, whose assignment is not recorded."""


class Beginning(NamedTuple):
    """The first sign of where a group is in a partition: the lowest offset that it has received, or else a commit."""

    consumer: Consumer
    key: int
    event: int
    offset: int


def skipped_first_records(model: GroupModel) -> Iterator[str]:
    sends = model.analysis.sends
    beginnings = [one for one in beginnings_of(model) if one.offset > 0 and not model.may_lose_messages(one.key)]
    waits = {one: waited for one in beginnings if (waited := end_of_lookup(model, one)) is not None}
    for beginning, waited in waits.items():
        rows = np.flatnonzero((sends.key == beginning.key) & (sends.offset >= 0) & (sends.offset < beginning.offset))
        events = sends.event[rows]
        rows = rows[(model.analysis.outcome[events] == EventType.OK) & (begins_of(model.history, events) > waited)]
        if len(rows):
            yield (
                f"{model.process_name(beginning.consumer)} begins at offset {beginning.offset} of "
                f"{model.analysis.key(beginning.key)} ({model.place(beginning.event)}), and so misses "
                f"{quantity(len(rows), 'acknowledged message')} from offset {sends.offset[rows].min()} on, although it "
                "had polled that partition since before the send"
            )


def beginnings_of(model: GroupModel) -> Iterator[Beginning]:
    for (_, key), deliveries in model.deliveries_by_partition.items():
        first = deliveries[0]
        if first.offsets[0] > 0:
            yield Beginning(first.consumer, key, first.end, min(delivery.offsets[0] for delivery in deliveries))
    for (group, key), operations in model.offsets.items():
        if operations[0].commits and (group, key) not in model.deliveries_by_partition:
            yield Beginning(model.senders.consumer(operations[0]), key, operations[0].event, operations[0].offset)


def end_of_lookup(model: GroupModel, beginning: Beginning) -> int | None:
    """The event by which a member must have had its position. None if nothing shows that, or if it may have moved."""
    consumer, key, event, _ = beginning
    polls = model.polls.get(consumer)
    ownership = owned_since(model, beginning)
    if polls is None or ownership is None:
        return None
    since, seconds_min = ownership
    pauses = pause_changes(model, consumer, key)
    if model.seeks_between(consumer, key, NONE, event) or any(pause.begin < event for pause in pauses):
        return None
    for fault in model.faults:
        if fault.begin < event:
            since = max(since, event if fault.end is None else fault.end)
    ends = polls.ends[bisect_right(polls.ends, since) : bisect_left(polls.ends, event)]
    ends = [end for end in ends if model.analysis.outcome[end] == EventType.OK]
    first = max(since, int(model.history.partner[ends[0]])) if ends else NONE
    time = model.history.time
    if not ends or time[first] == NIL:
        return ends[IDLE_POLLS_MIN - 1] if len(ends) >= IDLE_POLLS_MIN else None
    return next((end for end in ends if time[end] >= int(time[first]) + seconds_min * 10**9), None)


def owned_since(model: GroupModel, beginning: Beginning) -> tuple[int, int] | None:
    """The event since which a consumer has had a partition, and how many seconds its first position may take."""
    consumer, key, event, _ = beginning
    if tenure := model.tenures.last(model.observed_members.get(consumer, consumer), key, event):
        return tenure.begin.event, LOOKUP_SECONDS
    choice = model.last_choice(consumer, event)
    if choice is not None and choice.function == "assign":
        return choice.begin, LOOKUP_SECONDS
    is_alone = not model.settings.partial and model.analysis.others is None
    if is_alone and all(other == consumer or other.group != consumer.group for other in model.polls):
        return NONE if choice is None else choice.begin, JOIN_SECONDS
    return None
