"""The rule about repeats: without a fault, the next owner of a partition gets no record that the group has had.

Example: A polls offsets 0 to 3, commits 2, and gives the partition up. If B begins at 2, it repeats what A did not
commit, which at-least-once delivery allows. If B begins at 0, only a seek or a reset of the offset can explain that.

Source: the rule `resumes_at_commit` of `specs.offsets.contract`.
Left out: consumers without a listener. A repeat within one tenure is `nonmonotonic_poll`.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator

import numpy as np

from logproof.checkers.history.anomalies.groups.model import Case, GroupModel, grouped
from logproof.checkers.history.anomalies.groups.steps import Delivery, OffsetOperation
from logproof.checkers.history.anomalies.groups.tenures import Tenure
from logproof.checkers.history.events.completeness import SEEKS, undeclared
from logproof.checkers.history.events.grouping import Evidence
from logproof.checkers.history.events.history import NONE, EventType
from logproof.checkers.history.logs.subscriptions import events_of

UNCOMMITTED = "with at-least-once delivery: the last owner had not committed these records"
AFTER_MISHAP = (
    "after a member has failed: the records were committed, but a fault that is not recorded may have hit the "
    "coordinator too"
)
UNRECORDED_SEEK = undeclared(SEEKS, "a seek or a reset of the offset may not have been recorded")


def needless_repeat(model: GroupModel) -> Iterator[Case]:
    """Tenures whose first poll returns a record that the group has had, with no fault and no seek in between."""
    if not model.tenures.reports:
        return
    mishaps = mishaps_by_group(model)
    successful = (delivery for delivery in model.deliveries if delivery.is_ok and len(delivery.offsets))
    for (group, key), deliveries in grouped(successful, lambda one: (one.consumer.group, one.key)).items():
        begun = set[Tenure]()
        highest = NONE
        for number, delivery in enumerate(deliveries if group is not None else ()):
            tenure = model.tenures.last(delivery.consumer, key, delivery.end)
            offset = delivery.offsets[0]
            if tenure is not None and tenure not in begun:
                begun.add(tenure)
                before = reversed(deliveries[:number]) if offset <= highest else ()
                earlier = next((other for other in before if other.offsets[0] <= offset <= other.offsets[-1]), None)
                if earlier and (case := judge_repeat(model, tenure, (earlier, delivery), mishaps[group])):
                    yield case
            highest = max(highest, delivery.offsets[-1])


def mishaps_by_group(model: GroupModel) -> defaultdict[str | None, list[int]]:
    """The events at which a member crashed or was fenced, or at which its commit or transaction did not succeed."""
    history = model.history
    has_failed = np.isin(model.analysis.outcome, (EventType.FAIL, EventType.INFO))
    is_mishap = events_of(history, "crash", "fenced") | (events_of(history, "commit", "txn") & has_failed)
    mishaps = defaultdict[str | None, list[int]](list)
    for event in np.flatnonzero(is_mishap).tolist():
        mishaps[model.consumers.at(event).group].append(event)
    return mishaps


def has_mishap(model: GroupModel, earlier: Delivery, delivery: Delivery, mishaps: list[int]) -> bool:
    """Whether a member has failed between two deliveries, or the earlier member did not leave in order."""
    former = model.tenures.last(earlier.consumer, earlier.key, earlier.end)
    if former is None or former.is_lost or former.end is None:
        return True
    return bisect_right(mishaps, earlier.end) < bisect_right(mishaps, delivery.end)


def judge_repeat(model: GroupModel, tenure: Tenure, pair: tuple[Delivery, Delivery], mishaps: list[int]) -> Case | None:
    """The case of two deliveries of one record, unless a seek or a fault in between explains it.

    That a member has failed explains only the repeat of a record that was not committed.
    """
    earlier, delivery = pair
    if model.seeks_between(delivery.consumer, delivery.key, earlier.end, delivery.end) or any(
        fault.begin < delivery.end and (fault.end is None or fault.end > earlier.end) for fault in model.faults
    ):
        return None
    offset = int(delivery.offsets[0])
    operations = model.offsets.get((delivery.consumer.group, delivery.key), [])
    commits = [operation for operation in operations if operation.commits]
    bounds = (lowest_in_force(some, tenure.begin.event, delivery.end) for some in (commits, operations))
    committed = max((bound for bound in bounds if bound is not None and bound >= 0), default=None)
    evidence: Evidence = {
        "group": delivery.consumer.group,
        "process": model.process_name(delivery.consumer),
        "key": model.analysis.key(delivery.key),
        "offset": offset,
        "committed": committed,
        "operations": model.indexes(earlier.end, delivery.end),
    }
    follows_mishap = has_mishap(model, earlier, delivery, mishaps)
    if committed is None or committed <= offset:
        return None if follows_mishap else Case(evidence, UNCOMMITTED)
    if follows_mishap:
        return Case(evidence, AFTER_MISHAP, is_doubt=True) if SEEKS in model.settings.complete else None
    records_seeks = any(consumer.group in (None, delivery.consumer.group) for consumer, _ in model.seeks)
    has_all_moves = records_seeks and not model.settings.partial and not model.analysis.others
    has_all_moves |= SEEKS in model.settings.complete
    return Case(evidence, "" if has_all_moves else UNRECORDED_SEEK)


def lowest_in_force(operations: list[OffsetOperation], first: int, last: int) -> int | None:
    """The lowest offset that may have been the committed one between two events, or None if there may have been none.

    A commit that timed out is never replaced, since it may arrive at any time. A fetch counts like a commit of its
    offset, since the real commit may not be recorded.
    """
    commits = [operation for operation in operations if operation.begin < last]
    replaced_before = max((one.begin for one in commits if one.end is not None and one.end < first), default=NONE)
    if replaced_before == NONE:
        return None
    return min(commit.offset for commit in commits if commit.end is None or commit.end >= replaced_before)
