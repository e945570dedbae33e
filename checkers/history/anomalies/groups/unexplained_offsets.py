"""Offsets of a group that only an event which nobody has recorded would explain. They leave a history without verdict.

- A fetch returns an offset that no commit has left there, in a group that records its commits.
- A member begins behind records that the group has not committed.
- A member that has waited at the end of a log begins behind the records that were sent next.
- A member commits records before it has polled them, or an offset below the one at which it has begun.

Where the group never receives these records, the accounting finds them as `missed_by_group`.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import chain, islice
from operator import attrgetter

from logproof.checkers.history.anomalies.groups.first_records import skipped_first_records
from logproof.checkers.history.anomalies.groups.handovers import unexplained_handovers
from logproof.checkers.history.anomalies.groups.model import GroupModel
from logproof.checkers.history.anomalies.groups.regressions import stored_offsets
from logproof.checkers.history.anomalies.groups.starts import Start, find_starts, has_records
from logproof.checkers.history.anomalies.groups.steps import NOWHERE
from logproof.checkers.history.anomalies.groups.work import work_of
from logproof.checkers.history.events.completeness import COMMITS, REBALANCES, SEEKS, unless_missing
from logproof.checkers.history.events.history import NONE
from logproof.checkers.results.scope import NotExamined

SUBJECT = "the committed offsets"


def unexplained_offsets(models: Sequence[GroupModel]) -> Iterator[NotExamined]:
    """The first sign of each kind in some related files."""
    if not models:
        return
    settings = models[0].analysis.fates.settings
    signs: list[tuple[str, Iterator[str]]] = []
    if SEEKS not in settings.missing:
        signs.append((SEEKS, (sign for model in models for sign in chain(early_commits(model), low_commits(model)))))
        signs.append((SEEKS, (sign for model in models for sign in skipped_first_records(model))))
    if not settings.partial and COMMITS not in settings.missing:
        signs.append((COMMITS, unexplained_fetches(models)))
        if SEEKS not in settings.missing:
            is_alone = models[0].analysis.others is None
            signs.append((COMMITS, late_starts(models[0]) if is_alone else unexplained_handovers(models)))
    for kind, of_kind in signs:
        yield from (NotExamined(SUBJECT, unless_missing(kind, sign)) for sign in islice(of_kind, 1))


def unexplained_fetches(models: Sequence[GroupModel]) -> Iterator[str]:
    fetches = [(model, one) for model in models for one in model.offset_operations if not one.commits]
    if not fetches:
        return
    committers = defaultdict[tuple[str | None, str, int], set[GroupModel]](set)
    for model in models:
        for commit in model.offset_operations:
            if commit.commits:
                committers[commit.group, str(model.analysis.key(commit.key)), commit.offset].add(model)
    committing = {group for group, _, _ in committers}
    for model, fetch in fetches:
        key = str(model.analysis.key(fetch.key))
        if (
            fetch.group not in committing
            or fetch.offset == NOWHERE
            or committers[fetch.group, key, fetch.offset] - {model}
        ):
            continue
        if not model.analysis.compute_once(stored_offsets)[fetch.group, fetch.key].may_return(fetch):
            place = model.place(fetch.event)
            yield f"the fetch at {place} returns offset {fetch.offset} of {key}, which no commit has left there"


def late_starts(model: GroupModel) -> Iterator[str]:
    for start in model.analysis.compute_once(find_starts):
        committed = max((offset for offset in start.possible_offsets(model) if offset <= start.offset), default=NOWHERE)
        if committed == NOWHERE or start.begins_at(committed) or start.follows_seek(model):
            continue
        if not needs_no_commit(model, start):
            yield (
                f"the poll at {model.place(start.delivery.end)} begins at offset {start.offset} of "
                f"{model.analysis.key(start.delivery.key)}, although the group's committed offset is {committed}"
            )


def needs_no_commit(model: GroupModel, start: Start) -> bool:
    """Whether a start is right without a recorded commit of its offset.

    A member that stays the owner may keep its position. The last automatic commit of one that crashes is not reported.
    """
    last = start.deliveries[start.number - 1]
    operations = model.offsets[last.consumer.group, last.key]
    tenure = model.tenures.last(last.consumer, last.key, last.end)
    is_unrecorded = not any(one.commits for one in operations)
    is_unreported = any(one.is_reported for one in operations) and not (tenure and tenure.is_revoked)
    if is_unrecorded or is_unreported:
        return start.begins_at(min(start.offset, start.highest_before + 1))
    return start.follows_own_delivery and start.begins_at(int(last.offsets[-1]) + 1)


def early_commits(model: GroupModel) -> Iterator[str]:
    """Commits beyond a record of the group that their member has neither polled yet nor passed by a seek.

    Only the member that has read the partition last is judged, since its position is known.
    """
    for commit in model.commits:
        consumer = model.senders.consumer(commit)
        position = model.senders.farthest_position(consumer, commit.key, commit.event)
        if position is None or commit.offset <= position or model.may_lose_messages(commit.key):
            continue
        deliveries = model.deliveries_by_partition[consumer.group, commit.key]
        count = bisect_right(deliveries, commit.event, key=attrgetter("end"))
        seeks = model.seeks_between(consumer, commit.key, NONE, commit.event)
        is_last_reader = count and deliveries[count - 1].consumer == consumer
        has_passed = any(seek.offset is None or seek.offset >= commit.offset for seek in seeks)
        if is_last_reader and not has_passed and has_records(deliveries, position, commit.offset):
            yield (
                f"the commit at {model.place(commit.event)} has offset {commit.offset} of "
                f"{model.analysis.key(commit.key)}, although its member had polled only up to offset {position - 1}"
            )


def low_commits(model: GroupModel) -> Iterator[str]:
    """Commits below the first record of a tenure. Among several files, no earlier commit may be there to compare."""
    if model.analysis.others is None or not model.tenures.all or REBALANCES in model.settings.missing:
        return
    for work in work_of(model):
        if not work.deliveries:
            continue
        for commit in work.commits:
            first = work.deliveries[0]
            if commit.offset < work.first_offset and commit.begin >= first.begin:
                seeks = model.seeks_between(first.consumer, first.key, NONE, commit.event)
                if all(seek.offset is not None and seek.offset > commit.offset for seek in seeks):
                    yield (
                        f"the commit at {model.place(commit.event)} has offset {commit.offset} of "
                        f"{model.analysis.key(commit.key)}, although its member has begun at {work.first_offset}"
                    )
