"""The model of the groups of a history: who owns a partition, where each member is, and what is committed.

The model has all steps of the history before any rule is checked. So a rule compares the steps of two members by their
generations and by the intervals of their operations, and not by which line it happens to meet first.

Source: `specs.rebalancing.contract` and `specs.offsets.contract`. These are about the steps of a coordinator, which
happen at one moment. A history has what clients see, so a commit here is an interval, and may lack an end.
Left out: the messages that a member skips or repeats between two polls. `checkers.history.accounting` finds these, also
in the output of Kafka's tools.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable
from functools import cached_property
from typing import NamedTuple, TypeVar

import numpy as np

from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.anomalies.groups import steps
from logproof.checkers.history.anomalies.groups.steps import (
    Choice,
    Consumer,
    Consumers,
    Delivery,
    OffsetOperation,
    Seek,
)
from logproof.checkers.history.anomalies.groups.tenures import Tenures
from logproof.checkers.history.events.grouping import Evidence
from logproof.checkers.history.events.history import NIL, NONE, Json
from logproof.checkers.history.faults import Fault, faults_of
from logproof.checkers.history.logs.subscriptions import PauseEvent, pause_events

Item = TypeVar("Item")
Label = TypeVar("Label", bound=Hashable)
GroupPartition = tuple[str | None, int]
"""The name of a group, and a key."""
UNLESS_NAMED = "--fail-on does not name it"
"""The rule of what was not examined, if that prevents "holds" only for a user who asks for this very anomaly."""


class Case(NamedTuple):
    """Where a rule is broken. If what the history does not record may explain that, `excuse` says how."""

    evidence: Evidence
    excuse: str = ""


def grouped(items: Iterable[Item], label_of: Callable[[Item], Label]) -> dict[Label, list[Item]]:
    """The items for each label, in their order."""
    groups = defaultdict[Label, list[Item]](list)
    for item in items:
        groups[label_of(item)].append(item)
    return dict(groups)


class GroupModel:
    """The groups of one history. Each part is computed when a rule first needs it."""

    def __init__(self, analysis: Analysis) -> None:
        self.analysis = analysis
        self.history = analysis.history
        self.settings = analysis.settings
        self.consumers = Consumers(self.history)

    # -------------------------------------------------------------------------------------------- who owns a partition

    @cached_property
    def tenures(self) -> Tenures:
        return Tenures(self.history, self.consumers)

    @cached_property
    def choices(self) -> dict[Consumer, list[Choice]]:
        pairs = grouped(steps.choices(self.analysis, self.consumers), lambda pair: pair[0])
        return {consumer: [choice for _, choice in own] for consumer, own in pairs.items()}

    def last_choice(self, consumer: Consumer, before: int) -> Choice | None:
        return next((choice for choice in reversed(self.choices.get(consumer, [])) if choice.begin < before), None)

    # -------------------------------------------------------------------------------------------- where each member is

    @cached_property
    def deliveries(self) -> list[Delivery]:
        """The deliveries to the processes that name a group or have a listener."""
        listeners = [owner.process for owner in self.tenures.reports if isinstance(owner, Consumer)]
        listeners += {tenure.consumer.process for tenure in self.tenures.all}
        is_member = np.isin(self.history.process, [*self.consumers.in_groups, *listeners])
        return list(steps.deliveries(self.analysis, self.consumers, is_member))

    @cached_property
    def last_deliveries(self) -> dict[tuple[Consumer, int], int]:
        """The event at which each consumer last received records of each key."""
        return {(delivery.consumer, delivery.key): delivery.end for delivery in self.deliveries}

    @cached_property
    def seeks(self) -> dict[tuple[Consumer, int], list[Seek]]:
        """The seeks by consumer and key."""
        pairs = grouped(steps.seeks(self.history, self.consumers), lambda pair: (pair[0], pair[1].key))
        return {label: [seek for _, seek in own] for label, own in pairs.items()}

    @cached_property
    def pauses(self) -> dict[Consumer, list[PauseEvent]]:
        return grouped(pause_events(self.history), lambda pause: self.consumers.at(pause.begin))

    def seeks_between(self, consumer: Consumer, key: int, after: int, before: int) -> list[Seek]:
        seeks = (*self.seeks.get((consumer, key), ()), *self.seeks.get((consumer, NONE), ()))
        return [seek for seek in seeks if after < seek.end < before]

    # ----------------------------------------------------------------------------------------------- what is committed

    @cached_property
    def offset_operations(self) -> list[OffsetOperation]:
        return list(steps.offset_operations(self.analysis, self.consumers))

    @cached_property
    def commits(self) -> list[OffsetOperation]:
        """The commits that succeeded, in the order of their completions."""
        return [operation for operation in self.offset_operations if operation.commits and operation.is_ok]

    @cached_property
    def offsets(self) -> dict[GroupPartition, list[OffsetOperation]]:
        """The commits and fetches of each partition of a group."""
        return grouped(self.offset_operations, lambda operation: (operation.consumer.group, operation.key))

    # ----------------------------------------------------------------------------------------- what is around the group

    @cached_property
    def faults(self) -> tuple[Fault, ...]:
        return faults_of(self.history)

    @cached_property
    def healed_at(self) -> int | None:
        """The event that ended the last fault. NONE if there was no fault, and None if one outlasts the history."""
        ends = [fault.end for fault in self.faults if fault.end is not None]
        return max(ends, default=NONE) if len(ends) == len(self.faults) else None

    def seconds_between(self, first: int, last: int) -> int | None:
        """How long the history lasts from an event to the latest time up to another, or None if it has no times."""
        time = self.history.time
        return None if time[first] == NIL else (int(time[first : last + 1].max()) - int(time[first])) // 10**9

    def process_name(self, consumer: Consumer) -> Json:
        return self.history.processes.names[consumer.process]

    def indexes(self, *events: int) -> list[int]:
        """The indexes of the events that are not NONE, for evidence."""
        return [self.analysis.index(event) for event in events if event != NONE]


def model_of(analysis: Analysis) -> GroupModel:
    """The one model of an analysis."""
    return analysis.compute_once(GroupModel)
