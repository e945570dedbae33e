"""Whether some recordings can show an anomaly at all. A user who names one must not get a pass if they can't.

Example: `--fail-on unassigned_poll` for the output of the console consumer, which prints no rebalances.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

import numpy as np

from logproof.checkers.history.accounting.fates import Fates
from logproof.checkers.history.accounting.ledger import Status
from logproof.checkers.history.accounting.payloads import has_all_sends
from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.anomalies.groups.model import model_of
from logproof.checkers.history.events import completeness
from logproof.checkers.history.events.history import NIL, EventType, Kind
from logproof.checkers.history.logs.subscriptions import events_of
from logproof.checkers.results.scope import NotExamined
lazy from logproof.checkers.history.check_result import CheckResult


@dataclass(frozen=True, slots=True)
class Material:
    """What was checked of some related files."""

    fates: Fates
    histories: Sequence[Analysis]
    members: Sequence[Analysis]


Need = Callable[[Material], str]
"""Says what is lacking, or returns an empty text."""


def unless(is_there: Callable[[Material], object], lack: str) -> Need:
    return lambda material: "" if is_there(material) else lack


def has_event(function: str, analyses: Sequence[Analysis]) -> bool:
    return any(events_of(analysis.history, function).any() for analysis in analyses)


def event(*functions: str) -> Need:
    """The need for an event of one of some functions in a history."""
    return unless(
        lambda material: any(has_event(function, material.histories) for function in functions),
        f"the history has no event {functions[0]}",
    )


def has_rows(kind: Kind, material: Material) -> bool:
    """Whether an operation with such a micro-operation has succeeded."""
    histories = (analysis.history for analysis in material.histories)
    return any(np.any(history.type[history.event[history.kind == kind]] == EventType.OK) for history in histories)


def has_listener(material: Material) -> bool:
    return any(has_event(name, (*material.histories, *material.members)) for name in ("assigned", "revoked"))


def has_epochs(material: Material) -> bool:
    all_fields = (fields for analysis in material.histories for fields in analysis.history.fields.values())
    return any("generation" in fields or "producer_epoch" in fields for fields in all_fields)


def has_ordered_reader(material: Material) -> bool:
    ledger = material.fates.ledger
    readers = (ledger.clients[client] for client in np.unique(ledger.deliveries.client).tolist())
    return any(reader.shows_order and not reader.is_share_consumer for reader in readers)


def has_ordered_producer(material: Material) -> bool:
    """Whether some producer tells in which order it has sent two messages, unless there is only one."""
    ledger = material.fates.ledger
    counts = np.bincount(ledger.sends.client[ledger.sends.status == Status.CERTAIN])
    senders = np.flatnonzero(counts >= min(2, len(ledger.sends))).tolist()
    return any(ledger.clients[client].shows_order for client in senders)


def has_all_producers(material: Material) -> bool:
    fates = material.fates
    return bool(has_all_sends(fates.ledger, fates.messages, fates.settings).any())


def has_processing(material: Material) -> bool:
    is_declared = any(
        completeness.PROCESSING in model_of(analysis).settings.complete for analysis in material.histories
    )
    return is_declared or has_event("processed", material.histories)


def has_time_to_finish(material: Material) -> bool:
    settings = material.fates.settings
    is_healed = any(model_of(analysis).healed_at is not None for analysis in material.histories)
    return is_healed and settings.drained and not settings.partial


def shows_end(material: Material) -> bool:
    is_declared = any(completeness.SENDS in analysis.settings.complete for analysis in material.histories)
    return has_event("end_offset", material.histories) or (is_declared and has_rows(Kind.SEND, material))


def has_own_commits(material: Material) -> bool:
    return any(np.any(analysis.history.kind == Kind.COMMIT) for analysis in (*material.histories, *material.members))


def has_outcomes(material: Material) -> bool:
    """Whether some transaction is known to have committed or aborted, if there are any."""
    types = [analysis.history.type[events_of(analysis.history, "txn")] for analysis in material.histories]
    return not any(map(len, types)) or any(np.isin(own, (EventType.OK, EventType.FAIL)).any() for own in types)


def has_times(material: Material) -> bool:
    return any(np.any(analysis.history.time != NIL) for analysis in (*material.histories, *material.members))


def has_format(name: str, material: Material) -> bool:
    return any(source.format == name for source in material.fates.ledger.sources)


SENDS = unless(
    lambda material: np.any(np.isin(material.fates.ledger.sends.status, (Status.CERTAIN, Status.PROVED))),
    "no send is known to have succeeded",
)
ANY_SENDS = unless(lambda material: len(material.fates.ledger.sends), "no send is recorded")
OUTCOMES = unless(has_outcomes, "the outcome of no transaction is recorded")
POLLS = unless(lambda material: material.fates.ledger.has_polls, "no poll has succeeded")
READS = unless(
    lambda material: np.any(material.fates.ledger.deliveries.status != Status.POSITION), "no message was read"
)
CONTENT = unless(lambda material: not READS(material) or has_event("record", material.histories), "no message was read")
COMMITS = unless(
    lambda material: len(material.fates.ledger.commits) + len(material.fates.ledger.fetches), "no commit is recorded"
)
HISTORY = unless(lambda material: material.histories, "it is looked for only in histories, not in the output of tools")
HISTORY_SENDS = unless(partial(has_rows, Kind.SEND), "no history has a send")
HISTORY_READS = unless(partial(has_rows, Kind.RECORD), "no history has a polled record")
HISTORY_COMMITS = unless(partial(has_rows, Kind.COMMIT), "no history has a commit")
LISTENER = unless(has_listener, "the history has no event assigned")
SEVERAL_MEMBERS = unless(
    lambda material: material.histories or len(material.members) > 1, "only one member is recorded"
)
PIPELINE = unless(lambda material: material.fates.settings.pipelines, "no --pipeline is named")
DUMP = unless(partial(has_format, "dump-log"), "no file is a dump of a log")
WRITE_CYCLES = ("write_cycle", "write_cycle_process", "write_cycle_realtime")
FLOW_CYCLES = tuple(f"circular_information_flow{kind}" for kind in ("", "_process", "_realtime"))
NEEDS: Mapping[str, tuple[Need, ...]] = {
    "inconsistent_offsets": (unless(lambda material: material.fates.messages.is_known.any(), "no offset is known"),),
    "duplicate": (ANY_SENDS, CONTENT),
    "phantom_read": (READS, unless(has_all_producers, "not all producers are recorded")),
    "aborted_read": (ANY_SENDS, READS, OUTCOMES),
    "lost_write": (
        SENDS,
        unless(lambda material: material.fates.ledger.log_ends or not READS(material), "no message was read"),
        OUTCOMES,
    ),
    "unseen": (SENDS, POLLS, OUTCOMES),
    "missed_by_group": (SENDS, COMMITS, POLLS),
    "passed_over": (READS,),
    "poll_skip": (HISTORY, HISTORY_READS),
    "nonmonotonic_poll": (unless(has_ordered_reader, "no reader shows the order of its polls"),),
    "nonmonotonic_send": (
        unless(has_ordered_producer, "no two sends are known to be of one producer, as with the same client="),
    ),
    **dict.fromkeys(("int_poll_skip", "int_nonmonotonic_poll"), (HISTORY, HISTORY_READS)),
    **dict.fromkeys(("int_send_skip", "int_nonmonotonic_send", *WRITE_CYCLES), (HISTORY, HISTORY_SENDS)),
    **dict.fromkeys(
        (*FLOW_CYCLES, "read_write_cycle", "precommitted_read", "torn_transaction"),
        (HISTORY, HISTORY_SENDS, HISTORY_READS, OUTCOMES),
    ),
    "exactly_once_violation": (HISTORY, HISTORY_READS, OUTCOMES),
    "committed_offset_regression": (
        unless(lambda material: material.histories or material.members, "it needs a history or a verifiable consumer"),
        unless(has_own_commits, "no history has a commit"),
    ),
    "zombie_write": (HISTORY, unless(has_epochs, "no event has the field generation or producer_epoch")),
    "two_owners": (LISTENER, SEVERAL_MEMBERS),
    "unassigned_poll": (LISTENER, READS),
    "unassigned_commit": (LISTENER, COMMITS),
    "needless_repeat": (LISTENER, READS),
    "commit_beyond_end": (
        HISTORY,
        unless(shows_end, "the history has no event end_offset, and does not declare its sends"),
        HISTORY_COMMITS,
    ),
    "commit_before_processing": (
        HISTORY,
        unless(has_processing, "the history has no event processed"),
        HISTORY_COMMITS,
    ),
    "stalled_group": (
        HISTORY,
        SENDS,
        POLLS,
        unless(has_time_to_finish, "with --partial or --ends-early, or a fault that lasts, a group may be behind"),
        unless(
            lambda material: any(model_of(analysis).consumers.in_groups for analysis in material.histories),
            "no event has the field group",
        ),
    ),
    "stalled_commits": (READS, COMMITS, unless(has_times, "no history or verifiable consumer has times")),
    "unfinished_close": (HISTORY, event("close")),
    "poll_ignores_pause": (HISTORY, event("pause"), HISTORY_READS),
    "poll_ignores_seek": (HISTORY, event("seek"), HISTORY_READS),
    **dict.fromkeys(("sequence_out_of_order", "sequence_repeated"), (event("batch"),)),
    "high_watermark_regression": (event("high_watermark"),),
    "last_stable_offset_regression": (event("last_stable_offset"),),
    "divergent_leaders": (event("leader", "record"),),
    "missing_output": (PIPELINE,),
    "duplicate_output": (
        PIPELINE,
        unless(lambda material: material.fates.settings.promise == "exactly-once", "--promise is not exactly-once"),
    ),
    **dict.fromkeys(("shortened_log", "stale_end_offset"), (HISTORY, event("end_offset"))),
    "not_linearizable": (HISTORY,),
    "offset_jump": (READS,),
    "offset_rewind": (READS, COMMITS),
    "repeated_payload": (),
    **dict.fromkeys(("hanging_transaction", "damaged_batch"), (DUMP,)),
}
"""What the recordings must have for each finding about logs."""
IN_DUMPS = ("sequence_out_of_order", "sequence_repeated")
"""The anomalies that the headers of batches show as well."""


def lack_in(result: CheckResult, name: str) -> str:
    """Why the files of one family can't show a finding. Empty if they can."""
    if result.fates is not None:
        material = Material(result.fates, result.parts, result.members)
    elif result.analysis is not None:
        material = Material(result.analysis.fates, [result.analysis], ())
    else:
        return "" if name == "not_linearizable" else "the history has no logs"
    if name in IN_DUMPS and len(material.fates.ledger.batches):
        return ""
    return next(filter(None, (need(material) for need in NEEDS[name])), "")


def unexamined(result: CheckResult, names: Sequence[str]) -> Iterator[NotExamined]:
    """Yield the named findings that no file can show, and those that another finding may stand for."""
    families = result.families or (result,)
    for name in names:
        if name in NEEDS and name not in result.anomalies:
            lacks = [lack_in(family, name) for family in families]
            if all(lacks):
                yield NotExamined(name, lacks[0])
    if "lost_write" in names and "lost_write" not in result.anomalies:
        if result.shortened_logs or (result.account is not None and result.account.gone):
            yield NotExamined("lost_write", "acknowledged messages were read, and are gone from the log since")
        elif "unseen" in result.forbidden:
            why = (
                "nobody has read some acknowledged messages (unseen), so they may be lost. If the consumers stopped "
                "before they had polled everything, use --ends-early"
            )
            yield NotExamined("lost_write", why)
