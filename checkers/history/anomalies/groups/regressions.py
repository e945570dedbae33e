"""Committed offsets of groups that go back in real time.

An offset goes back if it is lower than every offset that may have been in force. These are the offsets of ok commits
that no later ok commit had replaced before the operation was invoked, and of all commits that may have taken effect
since. A commit whose outcome is unknown may take effect at any later time, unless a message of its transaction was
polled. A fetch shows which offset was in force, also one whose commit is not recorded. A consumer may commit a lower
offset after a recorded seek.

Source: the offset store as a register per group and key (OFF-1); ours.
Left out: groups whose offsets expire or are deleted. A null offset that is read after a commit counts as going back.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace

from logproof.checkers.history.accounting.ledger import LINE_BITS, Reset
from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.anomalies.groups.model import Case, GroupModel, grouped, model_of
from logproof.checkers.history.anomalies.groups.senders import Senders, senders_of
from logproof.checkers.history.anomalies.groups.steps import NOWHERE, OffsetOperation
from logproof.checkers.history.anomalies.groups.work import Work
from logproof.checkers.history.events.grouping import Evidence
from logproof.checkers.history.events.history import NONE, Json


@dataclass(slots=True)
class Register:
    """The offsets that may be in force for one group and key, while the history is replayed."""

    settled: list[OffsetOperation] = field(default_factory=list)
    """The ok commits that no later one has replaced, and the fetches that stand for unrecorded ones."""
    pending: dict[int, OffsetOperation] = field(default_factory=dict)
    """The commits under way, by event."""
    endless: OffsetOperation | None = None
    """The lowest commit of those that may take effect at any later time."""
    lowest_possible: dict[int, OffsetOperation] = field(default_factory=dict)
    """For each operation under way, by event: the lowest commit that may have been in force since it began."""

    def begin(self, operation: OffsetOperation) -> None:
        """Register the invocation of an operation."""
        if operation.is_ok and self.settled:
            possible = [*self.settled, *self.pending.values()]
            if self.endless:
                possible.append(self.endless)
            self.lowest_possible[operation.event] = min(possible, key=lambda other: other.offset)
        if operation.commits:
            for event, lowest in self.lowest_possible.items():
                if event != operation.event and operation.offset < lowest.offset:
                    self.lowest_possible[event] = operation
            if operation.end is not None:
                self.pending[operation.event] = operation
            elif self.endless is None or operation.offset < self.endless.offset:
                self.endless = operation

    def end(self, operation: OffsetOperation) -> OffsetOperation | None:
        """Register the end of an operation. If its offset went back, returns the operation from which it went back."""
        lowest = self.lowest_possible.pop(operation.event, None)
        if operation.commits:
            del self.pending[operation.event]
            self.settled = [other for other in self.settled if other.end is None or other.end >= operation.begin]
            self.settled.append(operation)
        goes_back = lowest is not None and operation.offset < lowest.offset
        if not operation.commits and not (goes_back and lowest is not None and lowest.commits):
            self._take_fetched(operation)
        return lowest if goes_back else None

    def _take_fetched(self, fetch: OffsetOperation) -> None:
        """What had ended before a fetch began, and has another offset, is no longer in force."""
        replaced = [one for one in self.settled if one.offset != fetch.offset and (one.end or NONE) < fetch.begin]
        self.settled = [one for one in self.settled if one not in replaced]
        if all(one.offset != fetch.offset for one in self.settled):
            earliest_commit = min((one.begin for one in replaced), default=NONE)
            self.settled.append(replace(fetch, begin=earliest_commit))


def with_latest_begin(model: GroupModel, senders: Senders, operation: OffsetOperation) -> OffsetOperation:
    """A commit that a callback reports, as one that began right after the last event that must have preceded it.

    The first poll after a synchronous commit may still report an automatic commit from before that one.
    """
    if not operation.is_ok or operation.begin == operation.event or model.history.partner[operation.event] != NONE:
        return operation
    after = max(operation.begin, senders.sent_after(operation))
    if model.history.function_name(after) == "commit" and model.history.partner[after] != NONE:
        polls = model.polls.get(operation.consumer)
        if polls is None or bisect_right(polls.ends, operation.event) <= bisect_right(polls.begins, after):
            return operation
    return replace(operation, begin=after + 1)


def follows_seek(model: GroupModel, operation: OffsetOperation, higher: OffsetOperation) -> bool:
    """Whether a consumer commits a lower offset because it has gone back on purpose since the higher commit.

    An observer may report the commit of any member, also of one whose seeks are in another file. A fetch may show a
    commit that is not recorded.
    """
    if not operation.commits and higher.commits and not model.settings.partial:
        return False
    sender = senders_of(model).consumer(operation)
    seekers = {sender}
    if sender not in model.polls or not operation.commits:
        seekers |= {consumer for consumer, _ in model.seeks if consumer.group == sender.group}
        if has_seek_in_other_file(model, operation.key):
            return True
    seeks = (
        seek
        for seeker in seekers
        for seek in model.seeks_between(seeker, operation.key, higher.begin - 1, operation.event)
    )
    return any(seek.offset is None or seek.offset <= operation.offset for seek in seeks)


def has_seek_in_other_file(model: GroupModel, key: int) -> bool:
    others = model.analysis.others
    if others is None:
        return False
    resets = others.order.fates.ledger.resets
    seeks = resets.where((resets.offset == Reset.SEEKS) & (resets.place >> LINE_BITS != others.file))
    return not {NONE, int(model.analysis.log_of_key[key])}.isdisjoint(seeks.log.tolist())


def regressions(model: GroupModel) -> list[tuple[OffsetOperation, OffsetOperation]]:
    """The operations whose offset went back, in the order of the history, each after the commit that it is below."""
    senders = senders_of(model)
    pairs = []
    for operations in grouped(model.offset_operations, lambda operation: (operation.group, operation.key)).values():
        register = Register()
        last_of_event = {operation.event: with_latest_begin(model, senders, operation) for operation in operations}
        for _, is_end, operation in begins_and_ends([*last_of_event.values()]):
            if not is_end:
                register.begin(operation)
            elif (higher := register.end(operation)) is not None and not follows_seek(model, operation, higher):
                pairs.append((higher, operation))
    return sorted(pairs, key=lambda pair: pair[1].end or NONE)


def describe_regression(model: GroupModel, higher: OffsetOperation, operation: OffsetOperation) -> Evidence:
    later: Json = None if operation.offset == NOWHERE else operation.offset
    return {
        "type": "commit" if operation.commits else "fetch",
        "group": operation.group,
        "key": model.analysis.key(operation.key),
        "offsets": [higher.offset, later],
        "delta": operation.offset - higher.offset,
    }


def with_operations(model: GroupModel, higher: OffsetOperation, operation: OffsetOperation) -> Evidence:
    return describe_regression(model, higher, operation) | {"operations": model.indexes(higher.event, operation.event)}


def committed_offset_regression(analysis: Analysis) -> list[Evidence]:
    """Offsets that were committed or fetched although they are lower than all that may have been in force."""
    model = model_of(analysis)
    return [with_operations(model, higher, operation) for higher, operation in regressions(model)]


def regressions_of_tool(model: GroupModel) -> Iterator[Case]:
    """The commits of a verifiable consumer that go back, unless it has read these records again.

    The rules about polls judge such a repeat, which a reset of the offset may explain. A file without the
    lines `records_consumed` does not show a repeat, so its commits are not judged.
    """
    for higher, operation in regressions(model):
        deliveries = model.own_deliveries.get((operation.consumer, operation.key), [])
        between = (delivery for delivery in deliveries if higher.event < delivery.end < operation.event)
        if model.deliveries and not any(delivery.offsets[0] < operation.offset for delivery in between):
            yield Case(with_operations(model, higher, operation))


def regressions_across_files(works: Sequence[Work]) -> Iterator[Case]:
    """Commits below the offset at which their member began to read, and which another file has committed."""
    for (group, _), rivals in grouped(works, lambda work: work.partition).items():
        if group is None:
            continue
        finished = grouped((work for work in rivals if work.last_commit), lambda work: work.committed)
        for work in rivals:
            model = work.model
            first = work.deliveries[0]
            former = (other.last_commit for other in finished.get(work.first_offset, ()) if other.model is not model)
            predecessor = next(former, None)
            commits = (
                commit for commit in work.commits if senders_of(model).sent_after(commit) >= work.tenure.begin.event
            )
            lower = next((commit for commit in commits if commit.offset < work.first_offset), None)
            if (
                predecessor
                and lower
                and not model.seeks_between(first.consumer, first.key, NONE, max(lower.event, first.end))
            ):
                file, higher = predecessor
                places: Json = [file.place(higher.event), model.place(lower.event)]
                yield Case(describe_regression(model, higher, lower) | {"operations": places})


def begins_and_ends(operations: list[OffsetOperation]) -> Iterator[tuple[int, bool, OffsetOperation]]:
    """Yield the begins and ends of operations in the order of the history. Within one event, begins come first."""
    bounds = [(operation.begin, False, operation) for operation in operations]
    bounds += [(operation.end, True, operation) for operation in operations if operation.end is not None]
    yield from sorted(bounds, key=lambda item: (item[0], item[1]))
