"""Transactions of version 1 (KIP-98), which librdkafka, aiokafka and kafka-python use: what holds, and its four holes.

A producer keeps its epoch from one transaction to the next, so nobody can tell which of them a message is for. All
properties of `specs.transactions.protocol` hold if no record, request to end a transaction or marker arrives once the
producer has begun its next transaction, and if no replaced coordinator responds. Kafka can enforce none of this. Each
ablation here drops one of the four assumptions, so each is a behaviour of Apache Kafka 4.4 with such clients.

Source: KIP-98; the motivation of KIP-890; KIP-1228; KAFKA-17754.
Left out: as in `specs.transactions.protocol`.
"""

from dataclasses import replace

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import Bool, Expect, Fairness, ablation, action
from logproof.specs.language.redeclare import redeclare
from logproof.specs.transactions import protocol
from logproof.specs.transactions.state import COORDINATOR_EPOCH, PARTITION, TRANSACTION, State

LATE_RECORD = ablation(
    "late_record",
    "T02, T16: a record of an aborted transaction arrives during the next one, and becomes a part of it.",
    Expect("readers_see_the_outcome", 14, {}),
)
LATE_END = ablation(
    "late_end",
    "T03, KAFKA-17754: a request to end a transaction arrives again during the next one, and ends that.",
    Expect("commits_are_asked_for", 11, {}),
)
LATE_MARKER = ablation(
    "late_marker",
    "A marker arrives again during the next transaction, and ends that in one partition (KIP-1228).",
    Expect("readers_see_the_outcome", 10, {}),
)
FORMER_COORDINATOR_VERIFIES = ablation(
    "former_coordinator_verifies",
    "T18: a coordinator that has been replaced says from memory that a transaction is open.",
    Expect("nothing_hangs", 9, {}),
)


def is_overtaken(s: State, transaction: int) -> bool:
    """Whether the producer has begun another transaction in the same epoch."""
    return any(
        later > transaction and s.transactions[later].producer_epoch == s.transactions[transaction].producer_epoch
        for later in range(s.begun)
    )


@action(transaction=TRANSACTION, answered=Bool())
def handle_end_transaction(s: State, transaction: int, answered: bool) -> bool:
    """A request to commit or abort arrives, before the next transaction begins."""
    return (LATE_END or not is_overtaken(s, transaction)) and protocol.handle_end_transaction(s, transaction, answered)


@action(transaction=TRANSACTION, partition=PARTITION, by_former=Bool())
def verify(s: State, transaction: int, partition: int, by_former: bool) -> bool:
    """The leader asks the present coordinator whether its partition is part of the transaction."""
    return (FORMER_COORDINATOR_VERIFIES or not by_former) and protocol.verify(s, transaction, partition, by_former)


@action(transaction=TRANSACTION, partition=PARTITION)
def handle_produce(s: State, transaction: int, partition: int) -> bool:
    """A record arrives, before the next transaction begins."""
    return (LATE_RECORD or not is_overtaken(s, transaction)) and protocol.handle_produce(s, transaction, partition)


@action(transaction=TRANSACTION, partition=PARTITION, sender=COORDINATOR_EPOCH)
def handle_marker(s: State, transaction: int, partition: int, sender: int) -> bool:
    """A marker arrives, before the next transaction begins."""
    if is_overtaken(s, transaction) and not LATE_MARKER:
        return False
    return protocol.handle_marker(s, transaction, partition, sender)


TIMELY = {timely.__name__: timely for timely in (handle_end_transaction, verify, handle_produce, handle_marker)}
"""The actions of this module, by the names of those in `protocol` that they replace."""
EXPECTATIONS = {
    "timeout_keeps_epoch": (Expect("readers_see_the_outcome", 14, {"max_transactions": 1, "partitions": 2}),),
}
"""What the ablations of the protocol must break here. Those that are not named are tried on version 2."""

SPEC = replace(
    protocol.SPEC,
    name="transactions_version_1",
    doc="Transactions of version 1 (KIP-98), as long as no message is late by a whole transaction.",
    actions=tuple(TIMELY.get(one.__name__, one) for one in protocol.SPEC.actions),
    liveness=(
        replace(
            protocol.STABLE_OFFSET_MOVES,
            fairness=(
                Fairness((protocol.time_out,)),
                Fairness((handle_marker,), strong=True, each=True),
                Fairness((protocol.replicate,), strong=True),
            ),
        ),
    ),
    variants=tuple(redeclare(flag, EXPECTATIONS) for flag in protocol.SPEC.ablations),
    defaults={"version": 1},
)
LISTING = Listing(
    liveness=(Search("default"),),
    larger=(Search("deep", {"partitions": 2, "log_size": 3, "max_coordinator_epoch": 0, "max_expirations": 0}),),
)
