"""Checks what the user has: one history, or several files of any formats, with options for what they don't say.

One history has an order of all its events, and gets every check. Between files there is no order, since their clocks
may differ. So they get the accounting, and each history among them the checks that a part of a history can fail.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from logproof.checkers.history.accounting.account import FINDERS, account_for, fates_of
from logproof.checkers.history.accounting.evidence import describe
from logproof.checkers.history.accounting.fates import Fates
from logproof.checkers.history.accounting.from_history import ledger_of
from logproof.checkers.history.accounting.ledger import LINE_BITS, UNKNOWN, digest
from logproof.checkers.history.accounting.ledger_builder import LedgerBuilder
from logproof.checkers.history.anomalies.allowed import allowed_anomalies
from logproof.checkers.history.check_history import (
    LOG,
    OFFSETS,
    CheckOptions,
    CheckResult,
    applicable_models,
    check_history,
)
from logproof.checkers.history.findings.failure_rule import FailureRule, judge
from logproof.checkers.history.grouping import Evidence, chain_findings
from logproof.checkers.history.history import NONE, History, Kind
from logproof.checkers.history.labels import format_value
from logproof.checkers.history.linearizability.check import Linearizability
from logproof.checkers.history.message_ids import OFFSET, identify_by_field
from logproof.checkers.history.recordings import Recordings
from logproof.checkers.history.restarts import restarts
from logproof.checkers.history.settings import Isolation, Settings, isolation_of, subscribes
from logproof.checkers.history.tool_output.tool_file import FileOptions, canonical
from logproof.checkers.history.topics import topic_of
from logproof.checkers.verdict import UserError

EXCUSABLE = frozenset(
    (
        *("lost_write", "unseen", "missed_by_group", "passed_over", "missing_output", "poll_skip", "int_poll_skip"),
        *("torn_transaction", "exactly_once_violation", "nonmonotonic_poll", "int_nonmonotonic_poll", "duplicate"),
        *("phantom_read", "aborted_read", "not_linearizable"),
    )
)
"""The findings that another option can take away."""
OF_ALL_FILES = frozenset(FINDERS) - {"nonmonotonic_poll"}
"""The findings for which the accounting alone is asked if there are several files."""
CONFLICTS_MIN = 10
"""If a file differs from the others at this many offsets and agrees at none, it writes payloads in another way."""


@dataclass(frozen=True, slots=True)
class Request:
    """How to check recordings. None means what the recordings say, or the default for their formats.

    Of `options.settings`, the fields `subscribed`, `partial` and `isolation` are not used.
    """

    options: CheckOptions = field(default_factory=CheckOptions)
    partial: bool | None = None
    isolation: Isolation | None = None
    rule: FailureRule = field(default_factory=FailureRule)
    """Options are suggested if they would change the verdict under this rule."""


def check_recordings(recordings: Recordings | History, request: Request) -> tuple[History | None, CheckResult]:
    """The result, and the history if there is just one that was checked as a whole. Raises UserError."""
    histories = {0: recordings} if isinstance(recordings, History) else dict(recordings.histories())
    tools = [] if isinstance(recordings, History) else recordings.tool_files()
    levels = {isolation_of(history) for history in histories.values()} | ({"read_uncommitted"} if tools else set())
    settings = replace(
        request.options.settings,
        subscribed=any(map(subscribes, histories.values())),
        partial=bool(tools) if request.partial is None else request.partial,
        isolation=request.isolation or ("read_uncommitted" if "read_uncommitted" in levels else "read_committed"),
    )
    if len(histories) == 1 and not tools and not settings.recreated:
        return histories[0], _suggest(
            lambda each: check_history(histories[0], replace(request.options, settings=each)), settings, request.rule
        )
    if request.options.level is not None or request.options.model not in (None, LOG):
        raise UserError("--level and --model need the order of all events: give one history, and no --recreated")
    recreated = [topic for history in histories.values() for topic in restarts(history)]
    settings = replace(settings, recreated=tuple(dict.fromkeys((*settings.recreated, *recreated))))
    parts = [_check_part(history, replace(request.options, settings=settings)) for history in histories.values()]
    builder = LedgerBuilder(
        [recordings.source] if isinstance(recordings, History) else [file.name for file in recordings.files]
    )
    for number, history in histories.items():
        own = ledger_of(identify_by_field(history, settings), settings)
        builder.add_ledger(number, own, lambda value: UNKNOWN if settings.id == OFFSET else digest(canonical(value)))
    if isinstance(recordings, Recordings):
        is_canonical = bool(histories) or recordings.has_structured_values()
        common = FileOptions(
            recordings.bytes_max, id=settings.id, with_keys=not settings.partial, is_canonical=is_canonical
        )
        recordings.read_tools(builder, replace(common, has_same_isolation=request.isolation is not None))
    ledger = builder.build(lambda log: any(map(log.is_named, settings.compacted)))
    fates = fates_of(ledger, settings)
    _require_comparable_payloads(fates)
    return None, _suggest(lambda each: _check_ledger(Fates(fates.ledger, each, fates), parts), settings, request.rule)


def _suggest(check: Callable[[Settings], CheckResult], settings: Settings, rule: FailureRule) -> CheckResult:
    """The result, with the options under which it would not be violated."""
    found = check(settings)
    names = {finding.name for finding in judge(found, rule).failures}
    if not names or not names <= EXCUSABLE or found.account is None or found.level is not None:
        return found
    if any(each.verdict == "violated" and each.model not in (LOG, OFFSETS) for each in found.linearizabilities):
        return found
    keys = {each.get("key") for name in names for each in found.anomalies.get(name, [])[:1000]}
    topics = sorted(
        {row.topic for row in found.account.balances if row.missed} | {topic_of(key) for key in keys - {None}}
    )
    topics = [topic for topic in topics if topic not in settings.compacted]
    partial = () if settings.partial else ("--partial",)
    compacted = tuple(word for topic in topics for word in ("--compacted", topic))

    def holds(words: tuple[str, ...]) -> bool:
        more = topics if "--compacted" in words else []
        other = replace(
            settings, partial=settings.partial or "--partial" in words, compacted=(*settings.compacted, *more)
        )
        return bool(words) and judge(check(other), rule).verdict != "violated"

    options = [words for words in (partial, compacted) if holds(words)]
    if not options and partial and compacted and holds(partial + compacted):
        options = [partial + compacted]
    return replace(found, suggested_options=tuple(options))


def _check_part(history: History, options: CheckOptions) -> tuple[str, CheckResult]:
    """Check one of several histories by itself. Raises UserError if it is about anything but logs."""
    others = [model for model in applicable_models(history) if model not in (LOG, OFFSETS)]
    if others and options.model is None:
        raise UserError(f"{history.source}: has operations of the model {others[0]}, which need a file of their own")
    settings = options.settings
    is_recreated = np.array(
        [bool({topic_of(name), str(name)} & {*settings.recreated}) for name in history.keys.names] + [False]
    )
    moved = is_recreated[history.key] & (history.kind != Kind.OBSERVE)  # they become empty polls, which say nothing
    rest = replace(
        history,
        kind=np.where(moved, np.int8(Kind.POLL), history.kind),
        key=np.where(moved, np.int32(NONE), history.key),
    )
    there = {name for key in history.keys.names for name in (topic_of(key), str(key))}
    own = replace(
        settings,
        partial=True,
        subscribed=subscribes(history),
        compacted=tuple(name for name in settings.compacted if name in there),
        retention=tuple(text for text in settings.retention if text.partition("=")[0] in there),
        recreated=(),
        pipelines=(),
        promise=Settings().promise,
    )
    return history.source, check_history(rest, replace(options, model=None if not others else LOG, settings=own))


def _check_ledger(fates: Fates, parts: Sequence[tuple[str, CheckResult]]) -> CheckResult:
    ledger, settings, account = fates.ledger, fates.settings, account_for(fates)
    anomalies, allowed = dict(account.anomalies), allowed_anomalies(settings)
    for name in ("poll_skip", "nonmonotonic_poll"):
        allowed.pop(name, None)
    for name, evidence, reason in _anomalies_of_parts(parts):
        if reason is None or name not in anomalies:
            anomalies[name] = evidence
            allowed |= {} if reason is None else {name: reason}
    doubts = [
        f"{source}: no model has the function {function}, which may have changed the results of others. If it changes "
        f"nothing, use --ignore {function}."
        for source, found in parts
        for function in found.uncovered.counts
    ]
    if not len(ledger.deliveries):
        doubts.append("No file has a message that was read, so the files don't show what became of any.")
    return CheckResult(
        model=LOG,
        operations=len(ledger.sends) + len(ledger.deliveries),
        settings=settings,
        anomalies=anomalies,
        allowed=allowed,
        linearizability=Linearizability("unknown", LOG, 0, ()),
        account=replace(account, doubts=(*account.doubts, *doubts)),
        has_one_order=False,
    )


def _anomalies_of_parts(
    parts: Sequence[tuple[str, CheckResult]],
) -> Iterator[tuple[str, Sequence[Evidence], str | None]]:
    """Yield what the histories show by themselves, with the reason if all that is found of a name is allowed."""
    names = dict.fromkeys(name for _, found in parts for name in found.anomalies if name not in OF_ALL_FILES)
    for name in names:
        having = [(source, found) for source, found in parts if name in found.anomalies]
        chosen = [each for each in having if name not in each[1].allowed] or having
        lists = [
            (np.arange(len(found.anomalies[name])), _with_file(source, found.anomalies[name]))
            for source, found in chosen
        ]
        yield name, chain_findings(lists), chosen[0][1].allowed.get(name)


def _with_file(source: str, evidence: Sequence[Evidence]) -> Callable[[int], Evidence]:
    return lambda row: {"file": source, **evidence[row]}


def _require_comparable_payloads(fates: Fates) -> None:
    """Raise UserError if a reader's file seems to write payloads in another way than the other files."""
    ledger, messages = fates.ledger, fates.messages
    if len({source.format for source in ledger.sources}) < 2 or np.count_nonzero(fates.is_contested) < CONFLICTS_MIN:
        return
    tables = ((ledger.sends, messages.of_send), (ledger.deliveries, messages.of_delivery))
    known = [
        (rows.place[kept] >> LINE_BITS, number[kept])
        for rows, number in tables
        for kept in [(rows.payload != UNKNOWN) & (number != NONE)]
    ]
    file, message = (np.concatenate(column) for column in zip(*known, strict=True))
    for number in np.unique(known[1][0]).tolist():
        own = np.unique(message[file == number])
        if (
            np.count_nonzero(fates.is_contested[own]) >= CONFLICTS_MIN
            and not np.isin(own, message[file != number]).any()
        ):
            mine = int(own[fates.is_contested[own]][0])
            one, other = (
                describe(fates, each) for each in (mine, fates.first_at_offset[mine] + (not messages.is_rival[mine]))
            )
            raise UserError(
                f"{ledger.sources[number].name}: no payload is the same as in the other files: at offset "
                f"{one['offset']} of {one['key']}, {format_value(one['value'])} stands against "
                f"{format_value(other['value'])}. If the files write payloads in different ways, name what identifies "
                "a message with --id FIELD, or use --id offset. If they are of different topics, use --topic FILE=NAME."
            )
