"""The known faults of the clients. Each explains a violation only in a run that shows its cause.

The first ones are findings. The others do little harm, and have only a row in docs/guides/kafka-clients.md.
"""

from __future__ import annotations

import re
from typing import Final

from logproof.systems.apache_kafka.clients.record import Record

EARLY_COMMIT: Final = "early-auto-commit"
INTERRUPTED: Final = "interrupted-rebalance"
STALE_LISTENER: Final = "stale-listener"
OVERTAKEN: Final = "overtaken-batches"
RENUMBERED: Final = "renumbered-batch"
FORGOTTEN_EPOCH: Final = "forgotten-leader-epoch"
EARLY_END: Final = "early-end-txn"
UNFENCED: Final = "unfenced-abort"
SECOND_CALLBACK: Final = "second-callback"
OUTDATED_COORDINATOR: Final = "outdated-coordinator"
OF_KIP_848: Final = {
    "leaked-disconnect": r"(endOffsets|beginningOffsets|offsetsForTimes) DisconnectException",
    "leaked-member-error": r"(poll|position|committed|commitAsync) (UnknownMemberId|StaleMemberEpoch)Exception",
    "leaked-timeout": r"poll TimeoutException",
}
OF_PRODUCERS: Final = {
    "invalid-transition": r"send IllegalStateException: .*Invalid transition attempted from state FATAL_ERROR",
    "forgotten-partition": r".*IllegalStateException: Trying to get txnPartitionEntry",
}
"""Patterns for a call and its exception, or for a line of the log."""
CATCH_UP_SECONDS: Final = 2.0
"""How long a broker may take after a cut to learn that it is no coordinator any more."""
MINOR_FAULTS: Final = (SECOND_CALLBACK, OUTDATED_COORDINATOR, *OF_KIP_848, *OF_PRODUCERS)
FINDINGS_OF_CLIENTS: Final = (
    EARLY_COMMIT,
    INTERRUPTED,
    STALE_LISTENER,
    OVERTAKEN,
    RENUMBERED,
    FORGOTTEN_EPOCH,
    EARLY_END,
    UNFENCED,
    *MINOR_FAULTS,
)


def fault_behind_exception(record: Record, index: int) -> str | None:
    """The known fault that explains the exception in an event."""
    text = " ".join(record.events[index].words)
    if "InvalidTxnStateException" in text and is_refused_by_cut_broker(record, index):
        return OUTDATED_COORDINATOR
    patterns = OF_PRODUCERS | (OF_KIP_848 if record.plan.is_modern else {})
    return next((name for name, pattern in patterns.items() if re.match(pattern, text)), None)


def is_refused_by_cut_broker(record: Record, index: int) -> bool:
    """Whether the last INVALID_TXN_STATE of a process has come from a broker that can't know its transaction.

    That takes version 2, and a broker that is still cut off, and has been since before the first acknowledgement of the
    transaction. The refusal must be of the current transaction.
    """
    process = record.events[index].process
    own = [event for event in record.events[:index] if event.process == process]
    begin = max((number for number, event in enumerate(own) if event.kind in ("opens", "begins")), default=0)
    refusals = [event for event in own[begin:] if event.kind == "hears" and "INVALID_TXN_STATE" in str(event)]
    refusal = re.search(r"at EndTxn from broker (\d+)$", str(refusals[-1])) if refusals else None
    if refusal is None or record.plan.transaction_version < 2:
        return False
    refused_at = refusals[-1].seconds
    known_at = next((event.seconds for event in own[begin:] if event.kind == "acknowledged"), refused_at)
    for event in record.events[:index]:
        cut = re.search(rf"fault: cut broker, at broker {refusal[1]}, for ([\d.]+) s$", str(event))
        if cut and event.seconds <= known_at and refused_at <= event.seconds + float(cut[1]) + CATCH_UP_SECONDS:
            return True
    return False
