"""The rule about progress: once the faults are over, each group reads what is left of each partition.

A history is finite, so the rule rests on the setting that consumers had time to finish, which `--ends-early` takes
back. Messages that nobody has read are `unseen`. This rule is about the others, so that one reader can't hide another.

Left out: a group that only its commits name. A reader without a group may stop wherever it likes.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Collection, Iterator
from itertools import takewhile
from typing import NamedTuple

import numpy as np

from logproof.checkers.history.accounting.ledger import LINE_BITS, LINE_MASK
from logproof.checkers.history.anomalies.groups.model import UNLESS_NAMED, Case, GroupModel, grouped
from logproof.checkers.history.anomalies.groups.steps import Consumer, begin_of
from logproof.checkers.history.anomalies.groups.tenures import STOPS, Tenure
from logproof.checkers.history.events.completeness import PAUSES, REBALANCES, undeclared
from logproof.checkers.history.events.grouping import Evidence, Ints
from logproof.checkers.history.events.history import NIL, NONE, EventType, Kind
from logproof.checkers.history.events.outcomes import rows_at_outcomes
from logproof.checkers.history.logs.subscriptions import events_of
from logproof.checkers.history.logs.topics import topic_of
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import NotExamined

IDLE_POLLS_MIN = 3
"""A consumer has stalled after so many polls without records. Fewer are usual while it connects and fetches."""
IDLE_SECONDS_MIN = 60
"""If these polls return records of other partitions, or another member reads on, they must also span more than this."""
BEHIND = "unless its polls show a stall: a group has not read everything, but it may only be behind"
UNRECORDED_PAUSE = undeclared(PAUSES, "its polls return nothing of the partition, but it may have paused it")
UNRECORDED_OWNER = undeclared(REBALANCES, "its polls return only other partitions, but this one may have another owner")
ADVICE = "If the history ends before the consumers were done, use --ends-early"


class Backlog(NamedTuple):
    """The acknowledged messages of a log behind the farthest position of a group, which others have received."""

    key: int
    offset: int
    size: int
    readable_at: int
    """The event after which a consumer can get the first of them, or NONE if that is not known."""
    last_readable_at: int
    """The same for the last of them."""
    has_position: bool
    """False if the group has no offset in the log at all, as with auto.offset.reset=latest."""


class Polls(NamedTuple):
    """The polls of a consumer. A transaction that did not succeed counts as one that has records of every key."""

    begins: list[int]
    ends: list[int]
    last_with_records: int
    last_unknown: int
    last_success: int


class Wait(NamedTuple):
    """The invokes of the last polls in which a member could have got a backlog, and did not."""

    polls: list[int]
    empty_polls: list[int]
    """The last of those, which returned no record of any partition."""
    has_only_failures: bool
    """Whether enough of the last polls have failed. A pause does not explain that."""
    is_long: bool


def stalled_group(model: GroupModel) -> Iterator[Case | NotExamined]:
    """Partitions of which a group has messages left, although its members go on polling and get none of them."""
    if model.settings.partial or not model.settings.drained or model.healed_at is None:
        return
    polls = polls_of(model)
    for group, members in grouped(polls, lambda consumer: consumer.group).items():
        if group is None or not is_known_group(model, group, members):
            continue
        backlogs = list(backlogs_of(model, group, ()))
        for backlog in backlogs:
            yield from judge_backlog(model, group, {member: polls[member] for member in members}, backlog)
        final_readers = final_readers_of(model, members, polls)
        others = {member: polls[member] for member in members if member not in final_readers}
        if not final_readers or not others:
            continue
        judged = {backlog.key for backlog in backlogs}
        for backlog in backlogs_of(model, group, final_readers):
            if backlog.key not in judged:
                yield from judge_backlog(model, group, others, backlog, has_final_reader=True)


def final_readers_of(model: GroupModel, members: list[Consumer], polls: dict[Consumer, Polls]) -> list[Consumer]:
    """The members that read beside the subscribers by `assign`, or that begin only after all others have ended."""
    functions = {member: {choice.function for choice in model.choices.get(member, [])} for member in members}
    subscribers = {member for member in members if "subscribe" in functions[member] or member in model.tenures.reports}
    if subscribers and (assigning := [one for one in members if one not in subscribers and "assign" in functions[one]]):
        return assigning
    *others, last = sorted(members, key=lambda member: polls[member].begins[0])
    return [last] if all(polls[other].ends[-1] < polls[last].begins[0] for other in others) else []


def is_known_group(model: GroupModel, group: str, members: list[Consumer]) -> bool:
    """Whether the members name their group when they subscribe, poll or are assigned, and not only when they commit."""
    is_named = any(entry.label == group and entry.names_members for entry in model.analysis.fates.ledger.groups)
    return is_named or any(member in model.tenures.reports for member in members)


def judge_backlog(
    model: GroupModel, group: str, members: dict[Consumer, Polls], backlog: Backlog, *, has_final_reader: bool = False
) -> Iterator[Case | NotExamined]:
    """Yield what the polls of the members show about a backlog, if any of them may be the one to read it."""
    readers = readers_of(model, members, backlog)
    if not readers:
        return
    waits = [wait_of(model, members, reader, since, backlog) for reader, since in readers.items()]
    key = model.analysis.key(backlog.key)
    evidence: Evidence = {"group": group, "key": key, "offset": backlog.offset, "count": backlog.size}
    is_silent = all(len(wait.empty_polls) >= IDLE_POLLS_MIN for wait in waits)
    is_long = all(wait.is_long for wait in waits)
    if backlog.readable_at == NONE or not (is_long or (is_silent and not has_final_reader)):
        yield from () if has_final_reader else (Case(evidence, BEHIND),)
        return
    longest = max((wait.empty_polls if is_silent else wait.polls for wait in waits), key=len)
    excuse = excuse_for(model, list(readers), backlog, waits, is_silent=is_silent and not has_final_reader)
    may_begin_at_end = not backlog.has_position and not all(
        was_reading(members[reader], since, backlog) for reader, since in readers.items()
    )
    unread = (
        f"the group {group} has not read {quantity(backlog.size, 'acknowledged message')} of {key}, from offset "
        f"{backlog.offset}, and a member ends with {quantity(len(longest), 'poll')} without them"
    )
    if may_begin_at_end:
        yield NotExamined("stalled_group", f"{unread}. The group may have begun at the end of the log", UNLESS_NAMED)
    elif model.analysis.others and not excuse:
        yield NotExamined("stalled_group", f"{unread}. A member in another file may have had the partition. {ADVICE}")
    elif not backlog.has_position and PAUSES not in model.settings.complete:
        yield Case(evidence, UNRECORDED_PAUSE)
    else:
        operations = model.indexes(longest[0], longest[-1])
        yield Case(evidence | {"empty_polls": len(longest), "operations": operations}, excuse)


def was_reading(polls: Polls, since: int, backlog: Backlog) -> bool:
    """Whether a member had looked up its position before the last message was written, and has polled since."""
    first = bisect_right(polls.begins, since)
    middle = bisect_right(polls.ends, backlog.last_readable_at)
    return min(middle - first, len(polls.ends) - middle - 1) >= IDLE_POLLS_MIN


def excuse_for(
    model: GroupModel, readers: list[Consumer], backlog: Backlog, waits: list[Wait], *, is_silent: bool
) -> str:
    """What may explain a stall, because the history does not declare that it records it. Empty if nothing does."""
    tenures = [model.tenures.last(reader, backlog.key, len(model.history)) for reader in readers]
    is_unowned = all(tenure is not None and tenure.is_revoked for tenure in tenures)
    if is_silent and (is_unowned or all(wait.has_only_failures for wait in waits)):
        return ""
    if PAUSES not in model.settings.complete:
        return UNRECORDED_PAUSE
    is_owned = any(tenure is not None and not tenure.is_revoked for tenure in tenures)
    return "" if is_silent or is_owned or REBALANCES in model.settings.complete else UNRECORDED_OWNER


def wait_of(model: GroupModel, members: dict[Consumer, Polls], reader: Consumer, since: int, backlog: Backlog) -> Wait:
    """The wait of a member that may have been the one to read a backlog since some event.

    A member may pause the partition or give it up as it shuts down. That excuses no long wait before.
    """
    last_wait = wait_within(model, members, reader, range(since, len(model.history)), backlog)
    shutdown = shutdown_of(model, reader, members[reader], backlog.key)
    tenure = model.tenures.last(reader, backlog.key, shutdown)
    owned_since = max(since, NONE if tenure is None else tenure.begin.event)
    earlier_wait = wait_within(model, members, reader, range(owned_since, shutdown), backlog)
    return earlier_wait._replace(empty_polls=[]) if earlier_wait.is_long and not last_wait.is_long else last_wait


def wait_within(
    model: GroupModel, members: dict[Consumer, Polls], reader: Consumer, events: range, backlog: Backlog
) -> Wait:
    """The last wait of a member within some events."""
    own = members[reader]
    due_at = max(
        events.start,
        backlog.readable_at,
        NONE if model.healed_at is None else model.healed_at,
        last_move(model, list(members), reader, backlog, events.stop),
        model.last_deliveries.get((reader, backlog.key), NONE),
        own.last_unknown,
        resumed_at(model, reader, backlog.key, events.stop),
    )
    polls = own.begins[bisect_right(own.begins, due_at) : bisect_right(own.begins, events.stop)]
    empty_polls = polls[bisect_right(polls, own.last_with_records) :]
    failures = len(empty_polls) - bisect_right(empty_polls, own.last_success)
    is_long = len(polls) >= IDLE_POLLS_MIN and (model.seconds_between(polls[0], polls[-1]) or 0) > IDLE_SECONDS_MIN
    return Wait(polls, empty_polls, failures >= IDLE_POLLS_MIN, is_long)


def shutdown_of(model: GroupModel, reader: Consumer, polls: Polls, key: int) -> int:
    """The event at which a consumer has paused a partition for good, or has given it up after its last poll."""
    events = [len(model.history)]
    tenure = model.tenures.last(reader, key, len(model.history))
    if tenure is not None and tenure.end and is_revoked_after(tenure, polls):
        events.append(tenure.end.event)
    name = str(model.analysis.key(key))
    changes = (pause for pause in reversed(model.pauses.get(reader, [])) if name in pause.names)
    events += (pause.end for pause in takewhile(lambda pause: pause.pauses, changes))
    return min(events)


def is_revoked_after(tenure: Tenure, polls: Polls) -> bool:
    """Whether a consumer has begun no poll since it has given up a partition."""
    return tenure.is_revoked and tenure.end is not None and tenure.end.event > polls.begins[-1]


def resumed_at(model: GroupModel, reader: Consumer, key: int, before: int) -> int:
    """The event since which a consumer has not paused a partition. It is `before` if it still has."""
    name = str(model.analysis.key(key))
    changes = (pause for pause in reversed(model.pauses.get(reader, [])) if name in pause.names and pause.end < before)
    last = next(changes, None)
    if last is None:
        return NONE
    return last.end if last.is_ok and not last.pauses else before


def polls_of(model: GroupModel) -> dict[Consumer, Polls]:
    """The polls of each consumer that names a group."""
    history = model.history
    outcome = model.analysis.outcome
    _, polls = rows_at_outcomes(history, [Kind.POLL])
    polls = np.unique(polls[np.isin(history.process[polls], model.consumers.in_groups)])
    has_records = np.zeros(len(history), bool)
    has_records[history.event[history.kind == Kind.RECORD]] = True
    is_ok = outcome == EventType.OK
    is_unknown = events_of(history, "txn") & ~is_ok
    result = {}
    for consumer, ends in grouped(polls.tolist(), model.consumers.at).items():
        events = np.array(ends)
        last_events = (int(events[is_kind[events]].max(initial=NONE)) for is_kind in (has_records, is_unknown, is_ok))
        result[consumer] = Polls([begin_of(history, end) for end in ends], ends, *last_events)
    return result


def backlogs_of(model: GroupModel, group: str, left_out: Collection[Consumer]) -> Iterator[Backlog]:
    """The backlogs of a group, if what some of its members have read and committed does not count."""
    analysis = model.analysis
    fates = analysis.fates
    messages = fates.messages
    ledger = fates.ledger
    file = analysis.others.file if analysis.others else 0
    names = [model.process_name(consumer) for consumer in left_out]
    is_member = np.array(
        [
            ledger.groups[client.group].label == group and not (client.file == file and client.name in names)
            for client in ledger.clients
        ],
        bool,
    )
    passed = np.full(len(ledger.logs), NIL)  # the last offset before the farthest position
    is_own = is_member[fates.runs.client]
    np.maximum.at(passed, fates.runs.log[is_own], fates.runs.last_offset[is_own])
    for marks in (ledger.commits, ledger.fetches):
        own = marks.where(is_member[marks.client])
        np.maximum.at(passed, own.log, own.offset - 1)
    for delivery in model.deliveries:  # the accounting leaves out a member's polls that don't name its group
        if delivery.consumer.group == group and delivery.consumer not in left_out and len(delivery.offsets):
            log = analysis.log_of_key[delivery.key]
            passed[log] = max(passed[log], delivery.offsets[-1])
    is_due = messages.is_acknowledged & fates.is_read & ~fates.is_gone & ~fates.removal.is_removable
    is_due &= messages.offset > np.maximum(passed[messages.log], NONE)
    for key, log in enumerate(analysis.log_of_key.tolist()):
        due: Ints = messages.begin[log] + np.flatnonzero(is_due[messages.begin[log] : messages.begin[log + 1]])
        if len(due):
            places = ledger.sends.place[messages.acknowledgement[due[[0, -1]]]].tolist()
            first, last = (
                stable_at(model, key, place & LINE_MASK) if place >> LINE_BITS == file else NONE for place in places
            )
            offset = int(messages.offset[due[0]])
            yield Backlog(key, offset, len(due), first, last, has_position=passed[log] != NIL)


def stable_at(model: GroupModel, key: int, acknowledged_at: int) -> int:
    """The event after which no open transaction can hold a message back. NONE if one has an unknown outcome."""
    history = model.history
    sends = model.analysis.sends
    ends = np.unique(sends.event[(sends.key == key) & events_of(history, "txn")[sends.event]])
    ends = ends[np.where(history.partner[ends] == NONE, ends, history.partner[ends]) < acknowledged_at]
    if np.any(model.analysis.outcome[ends] == EventType.INFO):
        return NONE
    return int(ends.max(initial=acknowledged_at))


def readers_of(model: GroupModel, members: dict[Consumer, Polls], backlog: Backlog) -> dict[Consumer, int]:
    """The members that may be the one to read a backlog in the end, each with the event since which it may.

    These are its owners. If no listener has reported one, they have chosen the partition, or have read it.
    """
    end = len(model.history)
    name = model.analysis.key(backlog.key)
    owners = {}
    others = {}
    for member, polls in members.items():
        tenure = model.tenures.last(member, backlog.key, end)
        choice = model.last_choice(member, end)
        if choice is not None and choice.function in STOPS:
            # A consumer that gives up is stalled all the same, but another member may have taken over.
            choice = model.last_choice(member, choice.begin)
            if any(not has_stopped(model, other) for other in members):
                continue
        if tenure is not None and not tenure.is_revoked:
            owners[member] = tenure.begin.event
        elif choice is not None:
            if not {name, topic_of(name)}.isdisjoint(map(model.analysis.key, choice.keys)):
                others[member] = choice.begin
        elif tenure is None and (member, backlog.key) in model.last_deliveries:
            others[member] = NONE
        elif tenure is not None and is_revoked_after(tenure, polls):
            others[member] = tenure.begin.event
    return owners or others


def last_move(model: GroupModel, members: list[Consumer], reader: Consumer, backlog: Backlog, before: int) -> int:
    """The last event at which a member gave up the partition, or another one read it, joined or left.

    That the reader itself gives up the partition counts only `before` some event.
    """
    end = len(model.history)
    events = [NONE]
    for member in members:
        tenure = model.tenures.last(member, backlog.key, end)
        if tenure and tenure.is_revoked and tenure.end and (member != reader or tenure.end.event < before):
            events.append(tenure.end.event)
        if member != reader:
            events.append(model.last_deliveries.get((member, backlog.key), NONE))
            events += (choice.begin for choice in model.choices.get(member, [])[-1:])
    return max(events)


def has_stopped(model: GroupModel, consumer: Consumer) -> bool:
    choice = model.last_choice(consumer, len(model.history))
    return choice is not None and choice.function in STOPS
