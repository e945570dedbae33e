"""The known faults of the clients. Each explains a violation only in a run that shows its cause.

The first ones are findings. The others do little harm, and have only a row in docs/guides/kafka-clients.md.
"""

from __future__ import annotations

import re
from typing import Final

from logproof.systems.kafka_classes.clients.record import Record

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
    """Whether the last INVALID_TXN_STATE of a process has come from a broker that had been cut off."""
    story = "\n".join(map(str, record.events[:index]))
    process = record.events[index].process
    refusals = list(re.finditer(rf" {process} hears INVALID_TXN_STATE at EndTxn from broker (\d+)", story))
    return bool(refusals) and f"cut broker, at broker {refusals[-1][1]}" in story[: refusals[-1].start()]
