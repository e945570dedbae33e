"""Jumps in the offsets of one reader, over which the recordings don't prove a loss, and what could explain each.

Kafka's offsets have gaps of their own, so a jump is no finding unless `--fail-on` names it.
"""

from __future__ import annotations

import numpy as np

from logproof.checkers.history.accounting.fates import Fates
from logproof.checkers.history.accounting.ledger import Offsets, Status
from logproof.checkers.history.grouping import Evidence, Findings, count_in, descending_order

ONE_OFFSET = "the marker of a transaction, compaction, or a lost message"
MANY_OFFSETS = (
    "retention or deleted records, compaction, aborted transactions and their markers, a seek or a reset of the "
    "offset, or lost messages"
)
ASSIGNED = "a member that was not recorded, a reset of the offset, or a seek: it was assigned partitions in between"


def offset_jump(fates: Fates) -> Findings:
    """The jumps, the longest first. Left out are those whose offsets are all known, or that other members have read.

    If all producers are recorded, offsets without a send are markers, and no jump is reported.
    """
    runs, messages, ledger = fates.runs, fates.messages, fates.ledger
    is_open = ledger.logs_with(Offsets.EXACT)
    if not fates.settings.partial:
        is_open[ledger.sends.log[ledger.sends.status != Status.FAILED]] = False
    rows = np.flatnonzero(
        runs.goes_forward & is_open[runs.log] & (runs.first_offset - 1 > np.roll(runs.last_offset, 1))
    )
    first, last, low, high = (
        runs.last_offset[rows - 1] + 1,
        runs.first_offset[rows] - 1,
        runs.high[rows - 1],
        runs.low[rows],
    )
    group = fates.group_of[runs.client[rows]]
    is_told = messages.is_void | (fates.is_passed & messages.is_acknowledged) if len(rows) else messages.is_void
    kept = count_in(is_told & ~messages.is_rival, low, high) <= last - first
    summarises = np.array([client.summarises for client in ledger.clients], bool)[runs.client[rows]]
    kept &= ~summarises | (runs.end[rows - 1] != runs.begin[rows])
    shares = runs.shares[rows] | ~runs.keeps_assignment[rows]
    kept &= ~shares | (fates.given.count_between(group * fates.size + low, group * fates.size + high) == 0)
    rows, first, last, low, high = rows[kept], first[kept], last[kept], low[kept], high[kept]

    def show(number: int) -> Evidence:
        run, between = int(rows[number]), slice(low[number], high[number])
        count = int(last[number] - first[number]) + 1
        causes = ASSIGNED if not runs.keeps_assignment[run] else ONE_OFFSET if count == 1 else MANY_OFFSETS
        if fates.removal.is_compacted[between].any():
            causes = "compaction"
        if (
            fates.removal.log_start_at(runs.log[[run]], runs.begin[[run]])[0] > 0
            and fates.removal.is_removable[between].any()
        ):
            causes = "retention or deleted records"
        return {
            "process": ledger.clients[runs.client[run]].name,
            "key": ledger.logs[runs.log[run]].name,
            "offsets": [int(first[number]), int(last[number])],
            "count": count,
            "acknowledged": int(np.count_nonzero(messages.is_acknowledged[between])),
            "reader": ledger.locate(runs.begin[run]),
            "could_be": causes,
        }

    return Findings(descending_order(last - first), show)
