"""Who has sent a commit, and how early, whichever way it is recorded.

A commit may be recorded by a further process of its client, by an observer, or by a callback that runs in a later poll.
The rules ask this module, so that all these forms show the same faults.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import accumulate

from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.anomalies.groups.model import GroupModel, model_of
from logproof.checkers.history.anomalies.groups.steps import Consumer, OffsetOperation
from logproof.checkers.history.anomalies.groups.tenures import Member
from logproof.checkers.history.events.history import NONE
from logproof.checkers.history.events.process_names import continued_client

IN_FLIGHT_SECONDS_MAX = 120
"""Twice default.api.timeout.ms. Without a fault, a commit that succeeds has had its response by then."""


class Senders:
    """The senders of the commits of one history."""

    def __init__(self, analysis: Analysis) -> None:
        self._model = model_of(analysis)
        self._highest_offsets: dict[tuple[Consumer, int], list[int]] = {}
        """For each delivery of a key to a consumer, the highest offset so far."""

    def consumer(self, commit: OffsetOperation) -> Consumer:
        """The consumer for which a commit is made, or the process that records it if no other is known."""
        model = self._model
        if commit.consumer in model.polls:
            return commit.consumer
        if commit.member and (named := model.consumer_of_member.get(Member(commit.consumer.group, commit.member))):
            return named
        if commit.consumer in model.tenures.reports:
            return commit.consumer
        process = model.history.processes.find(continued_client(str(model.process_name(commit.consumer))))
        return commit.consumer if process == NONE else Consumer(process, commit.consumer.group)

    def owner(self, commit: OffsetOperation) -> Member | Consumer:
        """The name under which the tenures of a commit's sender are found."""
        member = Member(commit.group, commit.member or "")
        if member in self._model.tenures.reports:
            return member
        consumer = self.consumer(commit)
        return self._model.observed_members.get(consumer, consumer)

    def sent_after(self, commit: OffsetOperation) -> int:
        """The invoke of a commit. Without one, the last event that must have preceded it, or NONE.

        Example: a callback reports the commit of offset 10. It was sent after the process first got the partition, and
        after the poll that first returned offset 9 was invoked. Any earlier poll would have run the callback, so it
        also was not sent minutes before the last poll. The report of the previous commit is no such event, since
        several commits may be in flight.
        """
        model = self._model
        if model.history.partner[commit.event] != NONE:
            return commit.begin
        consumer = self.consumer(commit)
        events = [self._delivery_before(consumer, commit)]
        if tenure := model.tenures.first(self.owner(commit), commit.key):
            events.append(tenure.begin.event)
        ends = model.polls[consumer].ends if consumer in model.polls and not model.faults else []
        if earlier_polls := bisect_left(ends, commit.event):
            events.append(model.event_before(ends[earlier_polls - 1], IN_FLIGHT_SECONDS_MAX))
        return max(event for event in (NONE, *events) if event < commit.event)

    def _delivery_before(self, consumer: Consumer, commit: OffsetOperation) -> int:
        """The invoke of the first poll that has returned the last record which a commit includes, or NONE."""
        label = consumer, commit.key
        deliveries = self._model.own_deliveries.get(label, [])
        if label not in self._highest_offsets:
            self._highest_offsets[label] = list(accumulate((int(one.offsets[-1]) for one in deliveries), max))
        number = bisect_left(self._highest_offsets[label], commit.offset - 1)
        if number == len(deliveries):
            return NONE
        delivery = deliveries[number]
        return delivery.begin if delivery.offsets[0] < commit.offset and delivery.end < commit.event else NONE


def senders_of(model: GroupModel) -> Senders:
    return model.analysis.compute_once(Senders)
