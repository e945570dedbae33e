"""Anomalies of order: polls and sends that skip messages of a log or go back, within a transaction or between two.

Two consecutive messages of a transaction (int_...), or the last one of a transaction and the first one of the process's
next transaction, are compared by their positions in the version order. A difference of 1 is correct, a greater one is a
skip, and a smaller one goes back. If a position is unknown, nothing is reported.

Source: Jepsen's workload for Kafka (jepsen.tests.kafka), with all its details: (int-)poll-skip,
(int-)nonmonotonic-poll, int-send-skip, (int-)nonmonotonic-send. Only ok polls advance a consumer, and aborted ones are
compared with the last ok one. A new assign or subscribe discards the positions of the keys that it doesn't name. Keys
in an event's rebalance_log are not checked within this event. Ours: an assignment that seeks to the beginning discards
all positions, and so do unsubscribe, close and crash, after which Jepsen uses a new process. After any assignment, a
consumer may start again with the first message of a log. Java's consumer continues where it was, but others look up the
committed offset again (librdkafka), and without one, auto.offset.reset decides. In a partial history, every
assignment discards all positions. Messages that were removed on purpose are not skipped.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import cast

import numpy as np

from logproof.checkers.history.anomalies.analysis import Analysis, MessageRefs
from logproof.checkers.history.grouping import (
    Bools,
    Evidence,
    Findings,
    Ints,
    count_in,
    descending_order,
    group_starts,
    number_pairs,
    sort_order,
)
from logproof.checkers.history.history import NONE, EventType, Kind
from logproof.checkers.history.outcomes import rows_at_outcomes
from logproof.checkers.history.settings import subscribes
from logproof.checkers.history.subscriptions import ASSIGNING, is_subscribed, rebalanced_keys, seeks_to_beginning

SKIPPED_MAX = 32
"""The largest number of skipped messages that are listed. There are `delta` - 1 in all."""


@dataclass(frozen=True, eq=False)
class Steps:
    """Pairs of consecutive messages that are not neighbours in the version order."""

    before: Ints  # the two messages
    after: Ints
    first: Ints  # the outcomes of the two messages
    second: Ints
    delta: Ints

    def where(self, rows: Bools | Ints) -> Steps:
        """Some of the steps, chosen by a mask or by their rows."""
        return Steps(self.before[rows], self.after[rows], self.first[rows], self.second[rows], self.delta[rows])


def misplaced_steps(analysis: Analysis, pairs: tuple[Ints, Ints], events: tuple[Ints, Ints]) -> Steps:
    """The pairs of messages whose positions are known and not consecutive."""
    place = analysis.orders.place
    before, after = place[pairs[0]], place[pairs[1]]
    bad = np.flatnonzero((after - before != 1) & (before != NONE) & (after != NONE))
    return Steps(pairs[0][bad], pairs[1][bad], events[0][bad], events[1][bad], (after - before)[bad])


def internal_steps(analysis: Analysis, rows: MessageRefs) -> Steps:
    """The steps within each transaction. The rows of each transaction must be ordered by key."""
    near = np.flatnonzero((rows.event[1:] == rows.event[:-1]) & (rows.key[1:] == rows.key[:-1]))
    event = rows.event[near].astype(np.int64)
    return misplaced_steps(analysis, (rows.message[near], rows.message[near + 1]), (event, event))


def external_steps(analysis: Analysis, rows: MessageRefs, counted: Bools, moving: Bools) -> Steps:
    """The steps of each process from one transaction to the next. The rows of each transaction must be ordered by key.

    Each event in `counted` is compared with the last earlier one in `moving`. Both masks are by event.
    """
    begin = group_starts(rows.event, rows.key)
    end = np.append(begin[1:], len(rows)) - 1
    kept = counted[rows.event[begin]]
    begin, end = begin[kept], end[kept]
    event, key = rows.event[begin].astype(np.int64), rows.key[begin]
    turn = number_pairs(analysis.history.process[event], key).number
    order = sort_order(turn)
    if order is not None:
        turn, event, begin, end = turn[order], event[order], begin[order], end[order]
    latest = np.maximum.accumulate(np.where(moving[event], np.arange(len(event)), NONE))
    previous = np.append(NONE, latest[:-1])[: len(event)]
    here = np.flatnonzero((previous != NONE) & (turn[previous] == turn if len(turn) else False))
    there = previous[here]
    steps = misplaced_steps(
        analysis, (rows.message[end[there]], rows.message[begin[here]]), (event[there], event[here])
    )
    steps = steps.where(~is_forgotten(analysis, steps))
    order = np.lexsort((analysis.messages.major[steps.after], steps.second))
    return steps.where(order.astype(np.int64))


def assignments(analysis: Analysis) -> Ints:
    """The events that replace what a process reads from."""
    history = analysis.history
    codes = [code for name in ASSIGNING if (code := history.functions.find(name)) != NONE]
    effective = (analysis.outcome == EventType.OK) | (analysis.outcome == EventType.INFO)
    return np.flatnonzero(np.isin(history.function, np.array(codes, np.int16)) & effective)


def is_forgotten(analysis: Analysis, steps: Steps) -> Bools:
    """Whether the process lost its position in the key of each step, because it was assigned other keys in between."""
    history = analysis.history
    if len(steps.delta) == 0:
        return np.zeros(0, bool)
    process = history.process[steps.second].astype(np.int64)
    key = analysis.messages.major[steps.after]
    effective = (analysis.outcome == EventType.OK) | (analysis.outcome == EventType.INFO)
    replaced = assignments(analysis)
    rows, named_in = rows_at_outcomes(history, [Kind.ASSIGN, Kind.SUBSCRIBE])
    kept = effective[named_in] & ~np.isin(named_in, seeks_to_beginning(history)) & (not analysis.settings.partial)
    named_in, named = named_in[kept].astype(np.int64), history.key[rows[kept]]
    pairs = number_pairs(np.append(history.process[named_in], process), np.append(named, key)).number
    times = len(history)
    all_of = np.sort(history.process[replaced].astype(np.int64) * times + replaced)
    with_key = np.unique(pairs[: len(named_in)] * times + named_in)
    mine = pairs[len(named_in) :]

    def between(events: Ints, group: Ints) -> Ints:
        low = np.searchsorted(events, group * times + steps.first, "right")
        return cast("Ints", np.searchsorted(events, group * times + steps.second) - low)

    return cast("Bools", between(all_of, process) != between(with_key, mine))


def starts_over(analysis: Analysis, steps: Steps) -> Bools:
    """Whether the process was assigned keys during each step, and then began with the first message of a log."""
    history, orders = analysis.history, analysis.orders
    place = orders.place[steps.after]
    found = count_in(~analysis.is_removed, orders.begin[orders.key[place]], place) == 0
    replaced = assignments(analysis)
    for step in np.flatnonzero(found).tolist():
        between = replaced[slice(*np.searchsorted(replaced, (steps.first[step], steps.second[step])))]
        found[step] = np.any(history.process[between] == history.process[steps.second[step]])
    return cast("Bools", found)


def is_rebalanced(analysis: Analysis, steps: Steps) -> Bools:
    """Whether the event's rebalance log names the key of each step."""
    history = analysis.history
    if len(steps.delta) == 0:
        return np.zeros(0, bool)
    keys = len(history.keys.names)
    rebalanced = [
        event * keys + code
        for event, fields in history.fields.items()
        for name in rebalanced_keys(fields)
        for code in history.keys.namesakes(name)
    ]
    return np.isin(steps.second * keys + analysis.messages.major[steps.after], np.array(rebalanced, np.int64))


def without_removed(analysis: Analysis, steps: Steps) -> Steps:
    """The steps without those that skip only messages which the broker may have removed on purpose."""
    place = analysis.orders.place
    skipped = count_in(~analysis.is_removed, place[steps.before] + 1, place[steps.after])
    return steps.where((steps.delta < 1) | (skipped > 0))


def internal_polls(analysis: Analysis) -> Steps:
    """The steps between records that were polled in one transaction."""
    steps = without_removed(analysis, internal_steps(analysis, analysis.reads_by_key))
    return steps.where(~is_rebalanced(analysis, steps))


def internal_sends(analysis: Analysis) -> Steps:
    """The steps between messages that were sent in one transaction."""
    return internal_steps(analysis, analysis.sends_by_key)


def external_polls(analysis: Analysis) -> Steps:
    """The steps of a consumer from one transaction to the next."""
    ok = analysis.outcome == EventType.OK
    steps = without_removed(analysis, external_steps(analysis, analysis.reads_by_key, np.ones(len(ok), bool), ok))
    return steps.where(~starts_over(analysis, steps))


def is_explained_by_subscription(analysis: Analysis, steps: Steps) -> Bools:
    """Whether a rebalance may have moved the consumer of each step, because it had the key from a subscription.

    If the settings say that consumers subscribed, and the history doesn't say which, then all did.
    """
    history, settings = analysis.history, analysis.settings
    if settings.subscribed != subscribes(history):
        return np.full(len(steps.delta), settings.subscribed)
    key = analysis.messages.major[steps.after]
    return np.logical_or(
        *(is_subscribed(history, at, key, partial=settings.partial) for at in (steps.first, steps.second))
    )


def gravest_polls(analysis: Analysis, *, skips: bool) -> tuple[Steps, bool]:
    """The steps of consumers that skip, or else those that go back, and whether subscriptions explain them.

    If there are any that no subscription explains, the others are left out.
    """
    steps = analysis.compute_once(external_polls)
    steps = steps.where((steps.delta > 1) == skips)
    explained = is_explained_by_subscription(analysis, steps) if len(steps.delta) else np.ones(0, bool)
    return (steps, True) if explained.all() else (steps.where(~explained), False)


def external_sends(analysis: Analysis) -> Steps:
    """The steps of a producer from one transaction to the next."""
    maybe = (analysis.outcome == EventType.OK) | (analysis.outcome == EventType.INFO)
    return external_steps(analysis, analysis.sends_by_key, maybe, maybe)


def find_skips(analysis: Analysis, steps: Steps) -> Findings:
    """The steps that skip messages. Those that skip the most come first."""
    orders = analysis.orders
    steps = steps.where(steps.delta > 1)

    def show(row: int) -> Evidence:
        slot, delta = int(orders.place[steps.before[row]]), int(steps.delta[row])
        skipped = orders.message[slot + 1 : slot + min(delta, SKIPPED_MAX + 1)]
        return step_evidence(analysis, steps, row) | {"skipped": [analysis.value(message) for message in skipped]}

    return Findings(descending_order(steps.delta), show)


def find_returns(analysis: Analysis, steps: Steps) -> Findings:
    """The steps that go back or repeat a message. Those that go back the farthest come first."""
    steps = steps.where(steps.delta < 1)
    return Findings(descending_order(-steps.delta), lambda row: step_evidence(analysis, steps, row))


def step_evidence(analysis: Analysis, steps: Steps, row: int) -> Evidence:
    """The evidence that all steps have."""
    before, after = int(steps.before[row]), int(steps.after[row])
    events = dict.fromkeys((analysis.index(int(steps.first[row])), analysis.index(int(steps.second[row]))))
    return {
        "key": analysis.key(int(analysis.messages.major[after])),
        "values": [analysis.value(before), analysis.value(after)],
        "delta": int(steps.delta[row]),
        "operations": list(events),
    }


def poll_skip(analysis: Analysis) -> Findings:
    """Polls of a consumer that skipped messages after its last poll."""
    return find_skips(analysis, gravest_polls(analysis, skips=True)[0])


def nonmonotonic_poll(analysis: Analysis) -> Findings:
    """Polls of a consumer that began at or before the last message of its previous poll."""
    return find_returns(analysis, gravest_polls(analysis, skips=False)[0])


def nonmonotonic_send(analysis: Analysis) -> Findings:
    """Messages of a producer that are at or before the last one that it sent previously."""
    return find_returns(analysis, external_sends(analysis))


def int_poll_skip(analysis: Analysis) -> Findings:
    """Polls of one transaction that skipped messages."""
    return find_skips(analysis, analysis.compute_once(internal_polls))


def int_nonmonotonic_poll(analysis: Analysis) -> Findings:
    """Polls of one transaction that returned records out of order, or one record twice."""
    return find_returns(analysis, analysis.compute_once(internal_polls))


def int_send_skip(analysis: Analysis) -> Findings:
    """Consecutive messages of a transaction with other messages between them in the log."""
    return find_skips(analysis, analysis.compute_once(internal_sends))


def int_nonmonotonic_send(analysis: Analysis) -> Findings:
    """Messages of a transaction that are in the log in another order than it sent them."""
    return find_returns(analysis, analysis.compute_once(internal_sends))
