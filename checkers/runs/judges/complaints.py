"""What the clients of a simulated cluster may complain of after a run.

The history checkers find most of it. Besides, each record is followed from end to end: every consumer and every group
must have got it, in the order of its key. A setting excuses that: retention, compaction, or the deletion of its topic.
A consumer without a group must even read the records with which an unclean election has replaced others.

There is one more excuse, as Apache Kafka's consumer misses these records, too. After a change of the leader, it asks
for the end of the epoch of the last record that it has read (KIP-320). If an unclean leader has no record of this
epoch, it answers with the end of an earlier one. The consumer compares only offsets: it goes on from this end or from
its position, whichever is lower. But the logs may diverge even before. An example with one record in each batch:

1. Broker 0 leads in epoch 1 and appends A at offset 19. Nobody fetches it, and broker 1 becomes the leader.
2. Broker 1 appends B at offset 19 in epoch 2. The consumer reads B, so its position is 20.
3. An unclean election makes broker 0 the leader in epoch 6. The consumer asks for the end of epoch 2.
4. The answer is that epoch 1 ends at 20. This is not below the position, so the consumer goes on and never reads A.

A follower would ask again with an earlier epoch (KIP-279).

Source: SubscriptionState.maybeCompleteValidation and LeaderEpochFileCache.endOffsetFor of Apache Kafka; KIP-279,
KIP-320.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from logproof.checkers.runs.judges.client_history import Seen, check_seen
from logproof.checkers.runs.judges.ledger import Ledger, records_of
from logproof.model.client.applications import Consumer, Delivered, Polled, Sent
from logproof.model.client.fetcher import ConsumedRecord, Position
from logproof.model.client.producer_batch import Outcome
from logproof.model.cluster.partition import ALL, Partition
from logproof.model.deployment import Deployment
from logproof.model.events import CLIENT
from logproof.model.protocol import ACKS_ALL, OFFSETS_TOPIC

Got = Sequence[tuple[int, ConsumedRecord]]
"""Records with their partitions, in the order in which a consumer or a group has processed them."""
ALLOWED_WITHOUT_GUARANTEES: Final = frozenset(
    {
        "duplicate", "lost_write", "unseen", "nonmonotonic_send", "int_nonmonotonic_send", "poll_skip", "int_poll_skip",
        "nonmonotonic_poll", "int_nonmonotonic_poll",
    }
)  # fmt: skip
"""What clients may see if producers are not idempotent. The order of polls is that of messages, which are repeated."""


def anomalies_of(system: Deployment, ledger: Ledger, seen: Sequence[Seen], *, is_drained: bool) -> str:
    """What the history checkers forbid of what producers and consumers without a group have seen; or nothing."""
    producers = system.system.producers
    keys = {p: ledger.keys[p] for p, topic in ledger.topics.items() if not topic.removes_records}
    if not producers or not keys:
        return ""
    is_unclean = any(ledger.topics[p].unclean_leader_election_enable for p in keys)
    is_exact = all(settings.enable_idempotence for settings in producers) and not is_unclean
    is_durable = all(settings.acks == ACKS_ALL for settings in producers) and not is_unclean
    found = check_seen(seen, keys, is_durable=is_durable, is_drained=is_drained and not ledger.deleted)
    forbidden: Iterable[str] = found.forbidden
    if not is_exact:
        allowed = ALLOWED_WITHOUT_GUARANTEES | ({"inconsistent_offsets"} if is_unclean else set())
        forbidden = [name for name in forbidden if name not in allowed]
    elif found.linearizability.verdict == "violated" and not found.forbidden:
        return "the log is not linearizable"
    return ", ".join(forbidden)


# ------------------------------------------------------------------------------------------------------ from end to end


def acknowledged(seen: Sequence[Seen]) -> dict[int, tuple[Sent, int]]:
    """Each acknowledged record by its number, with how it was sent, and its partition."""
    sent = {ticket: item for item in seen if isinstance(item, Sent) for ticket in item.tickets}
    deliveries = (item.delivery for item in seen if isinstance(item, Delivered))
    return {t: (sent[t], it.partition) for it in deliveries if it.outcome is Outcome.ACKNOWLEDGED for t in it.tickets}


def find_misplaced(system: Deployment, ledger: Ledger) -> str:
    """How an acknowledged record is not committed where it belongs; or nothing."""
    homes, is_durable = dict[tuple[str, int], int](), all(it.acks == ACKS_ALL for it in system.system.producers)
    values = {p: {record.value for record in ledger.records(p)} for p in ledger.topics}
    for ticket, (sent, partition) in acknowledged(system.seen).items():
        if is_durable and partition not in ledger.unclean and b"%d" % ticket not in values[partition]:
            return "an acknowledged record was never committed"
        is_steady = sent.key is not None and sent.topic not in ledger.changed
        if is_steady and homes.setdefault((sent.topic, sent.key or 0), partition) != partition:
            return "records with the same key are in different partitions"
    return ""


def find_missed(system: Deployment, ledger: Ledger, topics: Iterable[str], got: Got, reader: Consumer | None) -> str:
    """How a consumer (`reader`) or a group that is at the end of all logs has missed records or their order."""
    who, cluster = "a group" if reader is None else "a consumer", system.cluster
    values, offsets = {record.value for _, record in got}, {(p, record.offset) for p, record in got}
    for partition in (p for name in topics for p in cluster.metadata.topics.get(name, ())):
        due = ledger.due(partition) if partition not in ledger.unclean else ()
        if partition in ledger.unclean and reader is not None:
            position = reader.fetcher.positions[partition]
            there = (it for it in read_log(cluster.partitions[partition]) if it.offset >= ledger.expired[partition])
            due = [it for it in there if (partition, it.offset) not in offsets or not is_overlooked(it, position)]
        if any(record.value not in values for record in due):
            return f"{who} has skipped records"
    known, last = acknowledged(system.seen), dict[tuple[int, int, int | None], int]()
    is_exact = all(settings.enable_idempotence for settings in system.system.producers)
    for partition, ticket in dict.fromkeys(
        (p, int(it.value or b"")) for p, it in got if is_exact and p in ledger.exact
    ):
        if ticket in known:
            line = partition, known[ticket][0].client, known[ticket][0].key
            if last.get(line, -1) > ticket:
                return f"{who} has got the records of a key out of order"
            last[line] = ticket
    return ""


def polled_by(system: Deployment, client: int) -> Got:
    """What a consumer without a group has got."""
    polls = (item for item in system.seen if isinstance(item, Polled) and item.client == client)
    return [(poll.partition, record) for poll in polls for record in poll.records]


def is_overlooked(record: ConsumedRecord, position: Position) -> bool:
    """Whether a leader already had the record when it told the consumer to go on after it, as in the example above."""
    return any(record.offset < end and record.leader_epoch <= epoch for epoch, end in position.uncertain_checks)


def read_log(partition: Partition) -> list[ConsumedRecord]:
    """The committed records: of the leader if all of its log is, and otherwise of the replica that knows of most.

    After an unclean election, a replica that has not truncated its log yet can know of more than the leader.
    """
    leader = partition.state.leader
    replica = None if leader is None else partition.replicas[leader]
    if replica is None or replica.high_watermark < replica.log.end_offset:
        replica = max(partition.replicas.values(), key=lambda it: it.high_watermark)
    return records_of(replica.log.read(0, ALL, replica.high_watermark))


def read_all(system: Deployment, now: int = 0) -> Iterator[Polled]:
    """What another consumer would read now of the committed records."""
    metadata, reader = system.cluster.metadata, CLIENT + len(system.senders) + len(system.consumers)
    own = (p for p, state in metadata.partitions.items() if state.topic.name != OFFSETS_TOPIC)
    for place, partition in enumerate(own, len(system.seen)):
        yield Polled(now, reader, now, place, tuple(read_log(system.cluster.partitions[partition])), partition)
