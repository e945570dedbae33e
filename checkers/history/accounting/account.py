"""The account of a ledger: its table, its findings, and what it leaves open."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

import numpy as np

from logproof.checkers.history.accounting import evidence
from logproof.checkers.history.accounting.fates import Fates
from logproof.checkers.history.accounting.ledger import Ledger, Offsets, Source, Status
from logproof.checkers.history.accounting.pipelines import EXACTLY_ONCE, PROMISES, Pipeline, Throughput
from logproof.checkers.history.accounting.placement import invent_offsets, place_acknowledgements, separate_lifetimes
from logproof.checkers.history.accounting.ranges import Ranges
from logproof.checkers.history.accounting.table import Balance, balances_of
from logproof.checkers.history.grouping import Evidence, Findings, chain_findings, count_in, descending_order
from logproof.checkers.history.settings import Settings
from logproof.checkers.quantity import quantity
from logproof.checkers.verdict import UserError

FINDERS: Mapping[str, Callable[[Fates], Sequence[Evidence]]] = {
    "inconsistent_offsets": evidence.inconsistent_offsets,
    "duplicate": evidence.duplicate,
    "phantom_read": evidence.phantom_read,
    "aborted_read": evidence.aborted_read,
    "lost_write": evidence.lost_write,
    "unseen": evidence.unseen,
    "nonmonotonic_poll": evidence.nonmonotonic_poll,
    "missed_by_group": evidence.missed_by_group,
    "passed_over": evidence.passed_over,
}


@dataclass(frozen=True, eq=False)
class Account:
    """What became of the messages of some recordings."""

    fates: Fates = field(repr=False)
    pipelines: tuple[Throughput, ...]
    anomalies: Mapping[str, Sequence[Evidence]]
    acknowledged: int
    gone: int
    never_read: int
    """The acknowledged messages that nobody was given, and that are not known to be gone."""
    unknown_sends: int
    """The sends whose outcome is unknown."""
    sources: tuple[Source, ...]
    doubts: tuple[str, ...]
    """Why nothing found does not mean that nothing is wrong."""
    notes: tuple[str, ...]

    @cached_property
    def balances(self) -> tuple[Balance, ...]:
        """The table, with a row for each topic and group."""
        return balances_of(self.fates)

    @cached_property
    def jumps(self) -> Sequence[Evidence]:
        """The jumps in the offsets of readers that are no finding."""
        return offset_jump(self.fates)


def fates_of(ledger: Ledger, settings: Settings) -> Fates:
    """What became of each message. Raises UserError if a setting names a topic that is not there."""
    return Fates(separate_lifetimes(place_acknowledgements(invent_offsets(ledger)), settings.recreated), settings)


def account_for(fates: Fates, names: Collection[str] = tuple(FINDERS)) -> Account:
    """The account, with the findings of some names and those of pipelines. Raises UserError for a wrong setting."""
    ledger, messages, promise = fates.ledger, fates.messages, fates.settings.promise
    if promise not in PROMISES:
        raise UserError(f"unknown promise {promise!r}; choose from {', '.join(PROMISES)}")
    if promise == EXACTLY_ONCE and not fates.settings.pipelines:
        raise UserError(f"--promise {promise} is about a pipeline: name its topics with --pipeline in:out")
    pipelines = [Pipeline(fates, text) for text in fates.settings.pipelines]
    found = {name: find(fates) for name, find in FINDERS.items() if name in names}
    found["missing_output"] = chain_findings([(each.missing, each.show_missing) for each in pipelines])
    if promise == EXACTLY_ONCE:
        found["duplicate_output"] = chain_findings([(each.repeated, each.show_repeated) for each in pipelines])
    acknowledged, gone = (
        int(np.count_nonzero(mask)) for mask in (ledger.sends.status == Status.CERTAIN, fates.is_gone)
    )
    return Account(
        fates=fates,
        pipelines=tuple(each.throughput() for each in pipelines),
        anomalies={name: each for name, each in found.items() if len(each)},
        acknowledged=acknowledged,
        gone=gone,
        never_read=acknowledged - gone - int(np.count_nonzero(messages.is_acknowledged & messages.is_seen)),
        unknown_sends=int(np.count_nonzero(ledger.sends.status == Status.UNCERTAIN)),
        sources=tuple(ledger.sources),
        doubts=(*ledger.doubts, *_doubts(fates), *filter(None, (each.doubt() for each in pipelines))),
        notes=ledger.notes,
    )


def _doubts(fates: Fates) -> Iterator[str]:
    messages, settings = fates.messages, fates.settings
    is_compared = messages.is_acknowledged & (messages.is_seen | fates.is_gone)
    has_both = len(fates.ledger.deliveries) and (fates.ledger.sends.status == Status.CERTAIN).any()
    if settings.partial and has_both and not is_compared.any() and not settings.pipelines:
        yield "No reader has come to any acknowledged message, so the recording does not show what became of them."
    is_assumed = np.array([group.is_assumed for group in fates.ledger.groups], bool)
    if is_assumed.any():
        moves = fates.own_commits.where(is_assumed[fates.group_of[fates.own_commits.client]])
        beyond = fates.of_clients(moves.client, moves.low, moves.high)
        beyond -= fates.of_clients(fates.runs.client, fates.runs.low, fates.runs.high)
        if messages.count(fates.is_due, fates.to_groups(beyond) & fates.given).any():
            yield (
                "A consumer committed beyond messages that only the consumer of another file was given. That is a loss "
                "if they are in different groups: name the group of each file with --group FILE=NAME."
            )
    yield from _tell_gap(
        fates,
        fates.perhaps_missed,
        "But some files of its members lack their start or their end. If nothing is missing from them, use "
        "--no-partial --ends-early.",
    )
    if settings.recreated:
        yield from _tell_gap(
            fates,
            fates.perhaps_passed,
            "But the topic may have been created again just then. Check the parts before and after that separately.",
        )


def _tell_gap(fates: Fates, ranges: Ranges, excuse: str) -> Iterator[str]:
    """Yield a sentence if groups went past acknowledged messages in some ranges."""
    counts = fates.messages.count(fates.is_due, ranges)
    if counts.any():
        group, message = divmod(int(ranges.low[np.argmax(counts > 0)]), fates.size)
        first = evidence.describe(fates, message + int(np.argmax(fates.is_due[message:])))
        yield (
            f"{fates.ledger.groups[group].label} went past {quantity(int(counts.sum()), 'acknowledged message')} "
            f"without being given any, first at offset {first['offset']} of {first['key']}. {excuse}"
        )


# ---------------------------------------------------------------------------------------------------------------- jumps
# Jumps in the offsets of one reader, over which the recordings don't prove a loss, and what could explain each.
#
# Kafka's offsets have gaps of their own, so a jump is no finding unless `--fail-on` names it.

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
