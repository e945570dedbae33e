"""Checks what the user has: one history, or several files of any formats, with options for what they don't say.

Files that share no topic are checked apart. One history has an order of all its events, and gets every check. Between
files there is no order, since their clocks may differ. So related files get the accounting, and each history among them
the checks of its transactions and of linearizability, with what the other files send and commit.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass, field, replace

import numpy as np

from logproof.checkers.history.accounting.account import Account, account_for, fates_of
from logproof.checkers.history.accounting.evidence import describe
from logproof.checkers.history.accounting.fates import Fates
from logproof.checkers.history.accounting.from_history import ledger_of
from logproof.checkers.history.accounting.ledger import (
    LINE_BITS,
    UNKNOWN,
    Ledger,
    Log,
    Status,
    canonical,
    digest,
    text_of,
)
from logproof.checkers.history.accounting.ledger_builder import LedgerBuilder
from logproof.checkers.history.accounting.ordering import ORDER_ANOMALIES, Order
from logproof.checkers.history.anomalies.allowed import allowed_in, doubts_in
from logproof.checkers.history.anomalies.analysis import Analysis, OtherFiles, analyse
from logproof.checkers.history.anomalies.groups.across_files import analyse_member, check_across_files
from logproof.checkers.history.anomalies.groups.resets import commits_of_outsiders
from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.events.completeness import REBALANCES, declared_kinds
from logproof.checkers.history.events.history import NONE, EventType, History, Json, Kind
from logproof.checkers.history.events.outcomes import outcomes, rows_at_outcomes
from logproof.checkers.history.formats.method_calls import (
    reading_calls,
)
from logproof.checkers.history.labels import format_value
from logproof.checkers.history.linearizability.check import Linearizability
from logproof.checkers.history.logs.listeners import with_own_listeners
from logproof.checkers.history.logs.message_ids import identify_by_field
from logproof.checkers.history.logs.restarts import restarts
from logproof.checkers.history.logs.settings import Isolation, Settings, isolation_of, subscribes
from logproof.checkers.history.logs.subscriptions import PROCESSED, choices_of_partitions, events_of
from logproof.checkers.history.logs.topics import topic_of
from logproof.checkers.history.models.model_choice import (
    LOG,
    NO_MODEL,
    OFFSETS,
    SILENT_MODEL,
    UNDECIDED_MODEL,
    applicable_models,
)
from logproof.checkers.history.reading.both_readings import (
    Checked,
    check_readings,
    in_chosen_order,
    readings_of_fields,
    readings_of_times,
)
from logproof.checkers.history.reading.own_events import without_own_events
from logproof.checkers.history.reading.recordings import Recordings
from logproof.checkers.history.reading.refused_calls import with_refusals_as_failures
from logproof.checkers.history.reading.related_files import (
    TOOLS,
    families_of,
    join_anomalies,
    join_results,
    names_in,
    processed_in,
    settings_for,
)
from logproof.checkers.history.reading.time_order import OrderBy
from logproof.checkers.history.reading.tool_readers import FileOptions
from logproof.checkers.history.reading.unread_fields import require_no_intervals, unread_fields, untried_field
from logproof.checkers.history.result_anomalies import with_polls_without_result
from logproof.checkers.host.files.json_input import shorten_value
from logproof.checkers.results.scope import Examined, NotExamined
from logproof.checkers.results.verdict import UserError

TOLERABLE = frozenset(
    (
        "lost_write",
        "unseen",
        "missed_by_group",
        "stalled_group",
        "passed_over",
        "missing_output",
        "poll_skip",
        "int_poll_skip",
        "torn_transaction",
        "exactly_once_violation",
        "nonmonotonic_poll",
        "int_nonmonotonic_poll",
        "duplicate",
        "phantom_read",
        "aborted_read",
        "not_linearizable",
    )
)
"""The findings that another option can take away."""
SAMPLED_EVIDENCE_MAX = 1000
"""The topics for a suggested --compacted come from at most this many cases of each finding."""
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
    order_by: OrderBy | None = None


def check_recordings(recordings: Recordings | History, request: Request) -> tuple[History | None, CheckResult]:
    """The result, and the history if there is just one that was checked as a whole. Raises UserError."""
    if isinstance(recordings, History):
        return _check_as_read({0: recordings}, LedgerBuilder([recordings.source]), request)
    with reading_calls(is_wanted=isinstance(request.options.model, type)):
        histories = dict(recordings.histories())
    tools = recordings.tool_files()
    settings = request.options.settings
    names = [file.name for file in recordings.files]
    builder = None
    if len(names) > 1 or tools:
        _require_logs(histories.values(), request.options)
    topics = {number: names_in(history) for number, history in histories.items()}
    if tools:
        builder = _read_tools(recordings, histories.values(), request)
        logs = [builder.logs[log] for log in builder.used_logs]
        topics[TOOLS] = frozenset(name for log in logs for name in (log.topic, str(log.name)))
    known = frozenset[str]().union(*topics.values())
    topics |= {number: topics[number] | (processed_in(history) & known) for number, history in histories.items()}
    results = []
    for family in families_of(topics, settings):
        foreign = known - family.names
        family_request = replace(request, options=replace(request.options, settings=settings_for(settings, foreign)))
        members = {number: history for number, history in histories.items() if number in family.files}
        family_builder = builder if builder is not None and TOOLS in family.files else LedgerBuilder(names)
        results.append(_check_as_read(members, family_builder, family_request))
    return results[0] if len(results) == 1 else (None, join_results([result for _, result in results]))


def _require_logs(histories: Iterable[History], options: CheckOptions) -> None:
    """Raise UserError for what needs the order of all events in one history."""
    if options.level is not None or options.model not in (None, LOG):
        raise UserError("--level and --model need the order of all events: give one history, and no --recreated")
    if options.model is not None:
        return
    for history in histories:
        if others := [model for model in applicable_models(history) if model not in (LOG, OFFSETS)]:
            raise UserError(
                f"{history.source}: has operations of the model {others[0]}, which need a file of their own"
            )


def _read_tools(recordings: Recordings, histories: Collection[History], request: Request) -> LedgerBuilder:
    """A builder with the files of all tools. Those that name no topic get that of the other files."""
    builder = LedgerBuilder([file.name for file in recordings.files])
    is_partial = request.partial is not False  # None is the default, and the files of tools are partial by default
    for history in histories:
        used = names_in(history)
        for name in history.keys.names:
            if str(name) in used:
                builder.log(Log(name, topic_of(name)))
    has_console = any(file.format == "console-consumer" for file in recordings.files) and len(recordings.files) > 1
    builder.strips_line_ends = has_console
    options = FileOptions(
        recordings.bytes_max,
        id=request.options.settings.id,
        is_partial=is_partial,
        with_keys=not is_partial or has_console,
        strips_line_ends=has_console,
        has_same_isolation=request.isolation is not None,
        has_all_rebalances=REBALANCES in request.options.settings.complete,
        is_canonical=bool(histories) or recordings.has_structured_values(),
    )
    recordings.read_tools(builder, options)
    return builder


def _check_as_read(
    histories: Mapping[int, History], builder: LedgerBuilder, request: Request
) -> tuple[History | None, CheckResult]:
    """Check a family of files, and add what the files have that the check has not used: fields, and times."""
    options = request.options
    unread = {history.source: unread_fields(history, options.model) for history in histories.values()}
    in_doubt = {name for names in unread.values() for name in names} - {*options.ignored}
    for one in histories.values():
        require_no_intervals(one, in_doubt)
    histories = {file: with_refusals_as_failures(history, options.model) for file, history in histories.items()}
    histories = in_chosen_order(histories, request.order_by)
    readings = [
        *readings_of_times(histories, request.order_by),
        *readings_of_fields(histories, in_doubt, options.model),
    ]

    def check(read: Mapping[int, History]) -> Checked:
        return _check_family(read, deepcopy(builder) if readings else builder, request)  # a check fills its builder

    history, result = check_readings(histories, readings, check)
    undecided = " ".join(checked.reason for checked in result.linearizabilities)  # names what may be the values
    tried = {name for reading in readings for name in reading.fields}
    fields = (
        untried_field(name, source, is_ignored=name in options.ignored)
        for source, names in unread.items()
        for name in names
        if name not in tried and shorten_value(name) not in undecided
    )
    return history, replace(result, not_examined=(*result.not_examined, *fields))


def _check_family(
    histories: Mapping[int, History], builder: LedgerBuilder, request: Request
) -> tuple[History | None, CheckResult]:
    """Check some histories together with the files of tools that a builder has, if any."""
    has_tools = bool(builder.clients or builder.log_ends)
    levels = {isolation_of(history) for history in histories.values()}
    settings = replace(
        request.options.settings,
        subscribed=any(map(subscribes, histories.values())),
        partial=has_tools if request.partial is None else request.partial,
        is_partial_by_default=has_tools and request.partial is None,
        isolation=request.isolation or ("read_uncommitted" if levels == {"read_uncommitted"} else "read_committed"),
    )
    if len(histories) == 1 and not has_tools and not settings.recreated:
        (history,) = histories.values()
        options = request.options
        return history, _check_and_suggest(
            lambda variant: check_history(history, replace(options, settings=variant)), settings
        )
    _require_logs(histories.values(), request.options)
    recreated = [topic for history in histories.values() for topic in restarts(history)]
    settings = replace(settings, recreated=tuple(dict.fromkeys((*settings.recreated, *recreated))))
    _add_histories(builder, histories, settings, request)
    fates = fates_of(builder.build(lambda log: any(map(log.is_named, settings.compacted))), settings)
    _require_comparable_payloads(fates)
    order = Order(fates)

    def check(variant: Settings) -> CheckResult:
        part_order = order if variant is settings else Order(Fates(fates.ledger, variant, fates), order)
        parts = [
            _check_part(history, request, _other_files(part_order, file, histories))
            for file, history in histories.items()
        ]
        members = [analyse_member(history, part_order) for history in builder.members]
        workers = [
            _analyse_worker(history, request, _other_files(part_order, file, histories))
            for (file, history), part in zip(histories.items(), parts, strict=True)
            if part.analysis is None and events_of(history, PROCESSED).any()
        ]
        return replace(_check_ledger(part_order, parts, members, workers), rule=request.options.rule)

    return None, _check_and_suggest(check, settings)


def _add_histories(
    builder: LedgerBuilder, histories: Mapping[int, History], settings: Settings, request: Request
) -> None:
    """Add the ledger of each history to the builder, under the number of its file."""

    def digest_of(value: Json) -> int:
        text = text_of(canonical(value))
        return digest(text.rstrip("\r\n") if builder.strips_line_ends else text)

    for number, history in histories.items():
        part_settings = _settings_of_part(history, settings, request)
        prepared = with_own_listeners(without_own_events(history, part_settings), part_settings)
        ledger = ledger_of(identify_by_field(prepared, settings), part_settings)
        if part_settings.isolation != settings.isolation:  # it is read_uncommitted, so it may have aborted records
            ledger.deliveries.status[ledger.deliveries.status == Status.CERTAIN] = Status.UNCERTAIN
        builder.add_ledger(number, ledger, digest_of)


def _check_and_suggest(check: Callable[[Settings], CheckResult], settings: Settings) -> CheckResult:
    """The result, with the options under which it would not be violated."""
    result = check(settings)
    findings = {finding.name for finding in result.assessment.failures}
    if not findings or not findings <= TOLERABLE or result.account is None or result.level is not None:
        return result
    if any(
        linearizability.verdict == "violated" and linearizability.model not in (LOG, OFFSETS)
        for linearizability in result.linearizabilities
    ):
        return result
    topics = [topic for topic in _affected_topics(result, findings) if topic not in settings.compacted]
    partial = () if settings.partial else ("--partial",)
    compacted = tuple(word for topic in topics for word in ("--compacted", topic))

    def removes_violation(words: tuple[str, ...]) -> bool:
        more_compacted = topics if "--compacted" in words else []
        variant = replace(
            settings, partial=settings.partial or "--partial" in words, compacted=(*settings.compacted, *more_compacted)
        )
        return bool(words) and check(variant).verdict != "violated"

    options = [words for words in (partial, compacted) if removes_violation(words)]
    if not options and partial and compacted and removes_violation(partial + compacted):
        options = [partial + compacted]
    return replace(result, suggested_options=tuple(options))


def _affected_topics(result: CheckResult, findings: Collection[str]) -> list[str]:
    """The topics in the evidence of some findings, and those of which a group has missed messages."""
    assert result.account is not None
    keys = {
        evidence.get("key") for name in findings for evidence in result.anomalies.get(name, [])[:SAMPLED_EVIDENCE_MAX]
    }
    with_missed_messages = {row.topic for row in result.account.balances if row.missed}
    return sorted(with_missed_messages | {topic_of(key) for key in keys - {None}})


def _other_files(order: Order, file: int, histories: Mapping[int, History]) -> OtherFiles:
    """What the other files add to a history."""
    ledger = order.fates.ledger
    logs = np.flatnonzero(np.bincount(ledger.sends.log[ledger.sends.place >> LINE_BITS != file]))
    commit = np.any(ledger.commits.place >> LINE_BITS != file) or any(
        np.any(history.kind == Kind.COMMIT) for number, history in histories.items() if number != file
    )
    late = (commit for number, history in histories.items() if number != file for commit in _late_commits(history))
    topics = frozenset(ledger.logs[log].topic for log in logs.tolist())
    outside = (one for number, history in histories.items() if number != file for one in commits_of_outsiders(history))
    late_commits = dict(sorted(late, reverse=True))  # the lowest one stays
    outside_commits = dict(sorted(outside, key=lambda one: -one[1]))
    return OtherFiles(order, file, topics, bool(commit), late_commits, outside_commits)


def _late_commits(history: History) -> Iterator[tuple[str, int]]:
    """Yield the partition and the offset of each commit whose outcome is unknown."""
    rows, events = rows_at_outcomes(history, [Kind.COMMIT])
    for row in rows[outcomes(history)[events] == EventType.INFO].tolist():
        yield str(history.decode_key(int(history.key[row]))), int(history.offset[row])


def _settings_of_part(history: History, settings: Settings, request: Request) -> Settings:
    """The settings of one of several histories. If it chooses no partitions, it may continue a subscription."""
    return replace(
        settings,
        subscribed=subscribes(history) or (settings.subscribed and not len(choices_of_partitions(history))),
        isolation=request.isolation or isolation_of(history),
        complete=settings.complete | declared_kinds(history) - settings.missing,
    )


def _check_part(history: History, request: Request, others: OtherFiles) -> CheckResult:
    """Check the transactions and the linearizability of one of several histories."""
    settings = _settings_of_part(history, others.order.fates.settings, request)
    has_recreated_topic = [bool({topic_of(name), str(name)} & {*settings.recreated}) for name in history.keys.names]
    is_recreated = np.array([*has_recreated_topic, False])  # the key NONE (-1) selects the last entry
    # The rows of recreated topics become empty polls, which say nothing.
    is_dropped = is_recreated[history.key] & (history.kind != Kind.OBSERVE)
    rest = replace(
        history,
        kind=np.where(is_dropped, np.int8(Kind.POLL), history.kind),
        key=np.where(is_dropped, np.int32(NONE), history.key),
    )
    return check_history(rest, replace(request.options, model=None, settings=settings), others)


def _analyse_worker(history: History, request: Request, others: OtherFiles) -> Analysis:
    """The analysis of a file that has no operation of a log, and says which records were processed."""
    settings = _settings_of_part(history, others.order.fates.settings, request)
    return analyse(without_own_events(history, settings), settings, others)


def _check_ledger(
    order: Order, parts: Sequence[CheckResult], members: Sequence[Analysis], workers: Sequence[Analysis]
) -> CheckResult:
    """The findings of the accounting, and those that each history has by itself."""
    ledger = order.fates.ledger
    account = account_for(order.fates)
    allowed = allowed_in(order)
    of_order = {name: evidence for name, find in ORDER_ANOMALIES.items() if len(evidence := find(order))}
    analyses = [*(part.analysis for part in parts if part.analysis), *workers]
    groups = check_across_files(order, analyses, members)
    allowed |= groups.allowed
    not_linearizable = [
        part for part in parts if any(checked.verdict == "violated" for checked in part.linearizabilities)
    ]
    names = [part.analysis.history.source for part in not_linearizable if part.analysis]
    notes = (f"{name} is not linearizable by itself. Check it alone to see why." for name in names)
    result = CheckResult(
        model=LOG,
        operations=len(ledger.sends) + len(ledger.deliveries),
        settings=order.fates.settings,
        anomalies={**account.anomalies, **of_order, **groups.anomalies},
        allowed=allowed,
        linearizability=Linearizability("unknown", LOG, operations=0, partitions=()),
        others=tuple(
            checked for part in not_linearizable for checked in part.linearizabilities if checked.verdict == "violated"
        ),
        only_ends_are_stale=bool(not_linearizable) and all(part.only_ends_are_stale for part in not_linearizable),
        stale_logs=sum(part.stale_logs for part in parts),
        shortened_logs=sum(part.shortened_logs for part in parts),
        account=replace(account, notes=(*account.notes, *notes)),
        has_one_order=False,
        examined=_examined(ledger, account),
        not_examined=(*_not_examined(ledger, parts), *groups.not_examined, *doubts_in(order, account.anomalies)),
        parts=tuple(analyses),
        members=tuple(members),
        fates=order.fates,
        never_happened=tuple(
            f"{missing}, in the events {part.examined[0].detail}" for part in parts for missing in part.never_happened
        ),
    )
    anomalies, reasons = join_anomalies([result, *parts])
    still_allowed = {name: why for name, why in allowed.items() if name not in anomalies} | reasons
    return with_polls_without_result(replace(result, anomalies=anomalies, allowed=still_allowed), parts)


def _examined(ledger: Ledger, account: Account) -> tuple[Examined, ...]:
    deliveries = int(np.count_nonzero(ledger.deliveries.status != Status.POSITION))
    return (
        Examined(len(account.sources), "file"),
        Examined(account.acknowledged, "acknowledged message"),
        Examined(deliveries, "delivery", plural="deliveries"),
        Examined(len(ledger.batches), "header", "of batches"),
    )


def _not_examined(ledger: Ledger, parts: Sequence[CheckResult]) -> tuple[NotExamined, ...]:
    """What the checks of the histories have left out, and what several files can't show."""
    is_read = bool(np.any(ledger.deliveries.status != Status.POSITION))
    # A single history need not read or show anything, since another file may do so.
    omissions = [
        omission for part in parts for omission in part.not_examined if not omission.what.startswith(SILENT_MODEL)
    ]
    if not is_read:
        why = "No file has a message that was read, so the files don't show what became of any."
        omissions.append(NotExamined("what became of the messages", why))
    omissions += (
        NotExamined(UNDECIDED_MODEL + linearizability.model, linearizability.reason or "it is not decided")
        for part in parts
        for linearizability in part.linearizabilities
        if linearizability.verdict == "unknown" and linearizability.model != NO_MODEL
    )
    if parts:
        rule = "no verdict rests on them"
        omissions.append(NotExamined("the order of events in different files", "their clocks may differ", rule))
    return tuple(omissions)


def _require_comparable_payloads(fates: Fates) -> None:
    """Raise UserError if a reader's file seems to write payloads in another way than the other files."""
    ledger = fates.ledger
    messages = fates.messages
    if len({source.format for source in ledger.sources}) < 2 or np.count_nonzero(fates.is_contested) < CONFLICTS_MIN:
        return
    is_sent = (ledger.sends.payload != UNKNOWN) & (messages.of_send != NONE)
    is_delivered = (ledger.deliveries.payload != UNKNOWN) & (messages.of_delivery != NONE)
    reader_file = ledger.deliveries.place[is_delivered] >> LINE_BITS
    file = np.concatenate((ledger.sends.place[is_sent] >> LINE_BITS, reader_file))
    message = np.concatenate((messages.of_send[is_sent], messages.of_delivery[is_delivered]))
    for number in np.unique(reader_file).tolist():
        file_messages = np.unique(message[file == number])
        if (
            np.count_nonzero(fates.is_contested[file_messages]) >= CONFLICTS_MIN
            and not np.isin(file_messages, message[file != number]).any()
        ):
            contested = int(file_messages[fates.is_contested[file_messages]][0])
            first = fates.first_at_offset[contested]
            one = describe(fates, contested)
            other = describe(fates, first if messages.is_rival[contested] else first + 1)
            raise UserError(
                f"{ledger.sources[number].name}: no payload is the same as in the other files: at offset "
                f"{one['offset']} of {one['key']}, {format_value(one['value'])} stands against "
                f"{format_value(other['value'])}. If the files write payloads in different ways, name what identifies "
                "a message with --id FIELD, or use --id offset. If they are of different topics, use --topic FILE=NAME."
            )
