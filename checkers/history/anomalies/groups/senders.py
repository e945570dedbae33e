"""Who has sent a commit, and how early, whichever way it is recorded.

A commit may be recorded by a further process of its client, by an observer, or by a callback that runs in a later poll.
The rules ask this module, so that all these forms show the same faults.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from dataclasses import replace
from functools import cached_property
from itertools import accumulate, groupby
from operator import attrgetter
from typing import NamedTuple

from logproof.checkers.history.anomalies.groups.steps import Consumer, OffsetOperation
from logproof.checkers.history.anomalies.groups.tenures import Member, Tenure
from logproof.checkers.history.events.event_fields import string_field
from logproof.checkers.history.events.history import NONE
from logproof.checkers.history.events.process_names import continued_client
lazy from logproof.checkers.history.anomalies.groups.model import GroupModel

POLL_INTERVAL_SECONDS_MAX = 300
"""The default of max.poll.interval.ms."""
IN_FLIGHT_SECONDS_MAX = 120
"""Twice default.api.timeout.ms. Without a fault, a commit that succeeds has had its response by then."""


class Stretch(NamedTuple):
    """The tenures of one member that follow each other: the event at which the first began, and the next owner's."""

    since: int
    successor: Tenure | None


class Senders:
    """The senders of the commits of one history."""

    def __init__(self, model: GroupModel) -> None:
        self._model = model
        self._highest_offsets: dict[tuple[Consumer, int], list[int]] = {}
        """For each delivery of a key to a consumer, the highest offset so far."""

    def consumer(self, commit: OffsetOperation) -> Consumer:
        """The consumer for which a commit is made, or the process that records it if no other is known."""
        return self._consumer_behind(commit.consumer, commit.member)

    def consumer_at(self, event: int) -> Consumer:
        """The consumer for which an event is recorded."""
        model = self._model
        return self._consumer_behind(model.consumers.at(event), string_field(model.history, event, "member"))

    def _consumer_behind(self, recorder: Consumer, member: str | None) -> Consumer:
        model = self._model
        if recorder in model.polls:
            return recorder
        if member and (named := model.consumer_of_member.get(Member(recorder.group, member))):
            return named
        if recorder in model.tenures.reports:
            return recorder
        process = model.history.processes.find(continued_client(str(model.process_name(recorder))))
        return recorder if process == NONE else Consumer(process, recorder.group)

    def owner(self, commit: OffsetOperation) -> Member | Consumer:
        """The name under which the tenures of a commit's sender are found."""
        member = Member(commit.group, commit.member or "")
        if member in self._model.tenures.reports:
            return member
        consumer = self.consumer(commit)
        return self._model.observed_members.get(consumer, consumer)

    def is_member(self, commit: OffsetOperation) -> bool:
        """Whether its sender names itself a member, polls or has a listener."""
        consumer = self.consumer(commit)
        return bool(commit.member) or consumer in self._model.polls or consumer in self._model.tenures.reports

    def with_begins(self, operations: Iterable[OffsetOperation]) -> list[OffsetOperation]:
        """The operations, in which each reported commit begins at the last event that must have preceded it."""
        previous: dict[tuple[Consumer, int], OffsetOperation] = {}
        placed = list(operations)
        further_ends = self._ends_of_further_commits(placed) if any(one.is_reported for one in placed) else {}
        for number, commit in enumerate(placed):
            if commit.is_reported:
                label = commit.consumer, commit.key
                begin = self._sent_after(commit, previous.get(label))
                if label in further_ends:
                    begin = max(begin, self._last_before_a_poll(commit, further_ends[label]))
                placed[number] = replace(commit, begin=begin)
                if commit.is_ok:
                    previous[label] = placed[number]
        return placed

    def _ends_of_further_commits(self, operations: list[OffsetOperation]) -> dict[tuple[Consumer, int], list[int]]:
        """For each consumer and key, the ends of the successful commits that further processes have invoked for it."""
        ends: dict[tuple[Consumer, int], list[int]] = {}
        for commit in operations:
            is_invoked = commit.commits and commit.is_ok and not commit.is_reported
            if is_invoked and (consumer := self.consumer(commit)) != commit.consumer:
                ends.setdefault((consumer, commit.key), []).append(commit.event)
        return ends

    def _last_before_a_poll(self, reported: OffsetOperation, ends: list[int]) -> int:
        """The last of some ends of commits that a whole poll separates from a report, or NONE.

        That poll would have run the callback of any older commit.
        """
        polls = self._model.polls.get(reported.consumer)
        earlier_polls = 0 if polls is None else bisect_left(polls.ends, reported.event)
        count = bisect_left(ends, polls.begins[earlier_polls - 1]) if polls and earlier_polls else 0
        return ends[count - 1] if count else NONE

    def _sent_after(self, commit: OffsetOperation, previous: OffsetOperation | None) -> int:
        """The last event before a reported commit, or NONE. `previous` is what its process has reported before.

        Example: a callback reports the commit of offset 10. It was sent after the member got the partition, after the
        poll that first returned offset 9 was invoked, and not before the previous commit. Any earlier poll would have
        run the callback, so it also was not sent minutes before the last poll. Several commits may be in flight, so
        the previous report counts only if no polls show how far behind the reports are.
        """
        model = self._model
        consumer = self.consumer(commit)
        events = [self._delivery_before(consumer, commit), self._assignment_before(commit)]
        if previous is not None:
            events.append(previous.begin if consumer in model.polls else previous.event)
        if consumer in model.polls and not model.faults:
            ends = model.polls[consumer].ends
            if earlier_polls := bisect_left(ends, commit.event):
                events.append(model.event_before(ends[earlier_polls - 1], IN_FLIGHT_SECONDS_MAX))
        elif not model.faults:
            events.append(model.event_before(commit.event, IN_FLIGHT_SECONDS_MAX + POLL_INTERVAL_SECONDS_MAX))
        return max(event for event in (NONE, *events) if event < commit.event)

    def _assignment_before(self, commit: OffsetOperation) -> int:
        """Since when the sender has had the partition with no other owner in between, or NONE.

        A member hears of a commit within the next rebalance at the latest. To get the partition back from another
        member takes two.
        """
        model = self._model
        tenure = model.tenures.last(self.owner(commit), commit.key, commit.event)
        return NONE if tenure is None else self._stretches[tenure].since

    def handover_after(self, commit: OffsetOperation) -> int | None:
        """The event at which another member has got the partition while a commit was under way, if one has."""
        tenure = self._model.tenures.last(self.owner(commit), commit.key, commit.event)
        successor = None if tenure is None else self._stretches[tenure].successor
        if tenure is None or successor is None or not commit.begin < successor.begin.event < commit.event:
            return None
        generations = tenure.begin.generation, successor.begin.generation
        is_later = generations[0] is not None and generations[1] is not None and generations[0] < generations[1]
        return (
            successor.begin.event
            if is_later or tenure.is_lost or tenure.has_ended_before(successor.begin.event)
            else None
        )

    @cached_property
    def _stretches(self) -> dict[Tenure, Stretch]:
        stretches: dict[Tenure, Stretch] = {}
        for tenures in self._model.tenures_by_partition.values():
            owners = [[*own] for _, own in groupby(tenures, lambda tenure: (tenure.consumer, tenure.member))]
            for own, following in zip(owners, [*owners[1:], None], strict=True):
                stretches |= dict.fromkeys(own, Stretch(own[0].begin.event, following[0] if following else None))
        return stretches

    def _delivery_before(self, consumer: Consumer, commit: OffsetOperation) -> int:
        """The invoke of the first poll that has returned the last record which a commit includes, or NONE."""
        deliveries = self._model.own_deliveries.get((consumer, commit.key), [])
        number = bisect_left(self._highest_offsets_of(consumer, commit.key), commit.offset - 1)
        if number == len(deliveries):
            return NONE
        delivery = deliveries[number]
        return delivery.begin if delivery.offsets[0] < commit.offset and delivery.end < commit.event else NONE

    def farthest_position(self, consumer: Consumer, key: int, event: int) -> int | None:
        """How far a consumer has read by an event, also in a poll that is under way. None if it has read nothing."""
        deliveries = self._model.own_deliveries.get((consumer, key), [])
        count = bisect_right(deliveries, event, key=attrgetter("end"))
        if count < len(deliveries) and deliveries[count].begin < event:
            count += 1
        return self._highest_offsets_of(consumer, key)[count - 1] + 1 if count else None

    def _highest_offsets_of(self, consumer: Consumer, key: int) -> list[int]:
        if (consumer, key) not in self._highest_offsets:
            deliveries = self._model.own_deliveries.get((consumer, key), [])
            self._highest_offsets[consumer, key] = list(accumulate((int(one.offsets[-1]) for one in deliveries), max))
        return self._highest_offsets[consumer, key]
