"""The history that producers, and consumers without a group, have seen.

Each producer and each consumer is a process. A producer's operation sends several records and ends when the application
knows the outcome of all of them. If it does not know it of each, the operation may or may not have taken effect, and
the application goes on as another process.

A ticket is the number of a record, and also its value.

Left out: polls that return nothing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from logproof.checkers.history.events.history import Json
from logproof.checkers.history.formats.json_lines_writer import Completion, Event
from logproof.checkers.simulator.history.log_tracker import LogTracker, read_log
from logproof.checkers.simulator.history.recorder import Entry
from logproof.model.client.applications import Delivered, Polled, Sent
from logproof.model.client.fetcher import Records
from logproof.model.client.producer_batch import SendOutcome
from logproof.model.deployment import Deployment

Seen = Sent | Delivered | Polled
Resets = Mapping[int, Sequence[tuple[int, int]]]
"""As in `LogTracker.resets`."""
NEXT_READER = 1 << 30
"""Added to a consumer's process number once per partition. Its requests overlap, so each partition needs a process."""
NEXT_PROCESS = 1000
"""Added to a producer's process number after an unknown outcome, and to a consumer's after a seek."""


class Operation:
    """What an application has sent, and what it has learnt of it."""

    def __init__(self, process: int, keys: Mapping[int, str]) -> None:
        """Begin the operation. `keys` has the partition of each of its records."""
        self.process = process
        self.keys = keys
        self.outcomes: dict[int, SendOutcome | None] = dict.fromkeys(keys)
        self.offsets: dict[int, int] = {}
        self.errors: list[str] = []

    def learn(self, delivered: Delivered) -> bool:
        """Take note of an outcome. Returns whether it was the last one."""
        delivery = delivered.delivery
        for index, ticket in enumerate(delivery.tickets):
            self.outcomes[ticket] = delivery.outcome
            if delivery.base_offset >= 0:
                self.offsets[ticket] = delivery.base_offset + index
        if delivery.outcome is not SendOutcome.ACKNOWLEDGED:
            self.errors.append(delivery.error.name)
        return None not in self.outcomes.values()

    def completion(self, *, is_durable: bool) -> Event:
        """The end of the operation. Without acks=all, records can still be lost, so the outcome is not certain."""
        outcomes = set(self.outcomes.values())
        type_: Completion = "info"
        if outcomes == {SendOutcome.FAILED}:
            type_ = "fail"
        elif outcomes == {SendOutcome.ACKNOWLEDGED} and is_durable:
            type_ = "ok"
        reported = self.offsets if is_durable else {}
        value: list[Json] = [
            ["send", self.keys[ticket], [reported[ticket], ticket] if ticket in reported else ticket]
            for ticket in self.outcomes
        ]
        return Event(type_, self.process, "send", value, ", ".join(dict.fromkeys(self.errors)) or None)


class Jumps:
    """Counts how often auto.offset.reset=latest has moved a consumer ahead, after the log had lost its position."""

    def __init__(self, resets: Resets) -> None:
        self._resets = resets
        self._positions: dict[tuple[int, int], int] = {}
        self._counts = Counter[tuple[int, int]]()

    def count(self, poll: Polled) -> int:
        """The jumps of a consumer in a partition up to this poll, which follows those of the earlier calls."""
        reader = poll.client, poll.partition
        if poll.records and (resets := self._resets.get(poll.partition)):
            first = poll.records[0].offset
            position = self._positions.get(reader, first)
            self._counts[reader] += any(client == poll.client and position < to <= first for client, to in resets)
            self._positions[reader] = poll.records[-1].offset + 1
        return self._counts[reader]


def partitions_by_ticket(seen: Sequence[Seen], others: Iterable[Records]) -> dict[int, int]:
    """The partition of each record that somebody has polled, or whose producer has got an outcome."""
    polls = (*others, *(Records(item.partition, item.records) for item in seen if isinstance(item, Polled)))
    polled = {int(record.value or b""): partition for partition, received in polls for record in received}
    deliveries = (item.delivery for item in seen if isinstance(item, Delivered))
    delivered = {ticket: delivery.partition for delivery in deliveries for ticket in delivery.tickets}
    return polled | delivered


def client_entries(
    seen: Sequence[Seen],
    keys: Mapping[int, str],
    *,
    is_durable: bool = True,
    others: Iterable[Records] = (),
    resets: Resets | None = None,
) -> Iterator[Entry]:
    """The events of the partitions that have `keys`.

    A poll is seen only when it ends. Its invocation is placed back at the point where its request was sent.

    Without `is_durable`, no acknowledgement is trusted. A record is left out if nobody knows its partition. `others`
    are records that other applications have got. A consumer goes on as another process after one of its `resets`.
    """
    processes: dict[int, int] = {}
    operations: dict[int, Operation] = {}
    jumps = Jumps(resets or {})
    homes = partitions_by_ticket(seen, others)
    default_home = 0 if len(keys) == 1 else -1  # among several partitions, nobody knows which one a record was for
    for position, item in enumerate(seen):
        process = processes.setdefault(item.client, item.client)
        if isinstance(item, Polled):
            if item.partition not in keys:
                continue
            process += NEXT_READER * item.partition + NEXT_PROCESS * (item.seeks + jumps.count(item))
            records: list[Json] = [[record.offset, int(record.value or b"")] for record in item.records]
            request_place = item.seen_before - 0.5  # before the first item that was seen after the request
            yield request_place, item.since_ms, Event("invoke", process, "poll", [["poll"]])
            yield position, item.now, Event("ok", process, "poll", [["poll", {keys[item.partition]: records}]])
        elif isinstance(item, Sent):
            partitions = {ticket: homes.get(ticket, default_home) for ticket in item.tickets}
            keys_by_ticket = {ticket: keys[partition] for ticket, partition in partitions.items() if partition in keys}
            if keys_by_ticket:
                operations[item.client] = Operation(process, keys_by_ticket)
                sends: list[Json] = [["send", key, ticket] for ticket, key in keys_by_ticket.items()]
                yield position, item.now, Event("invoke", process, "send", sends)
        elif item.delivery.partition in keys and operations[item.client].learn(item):
            completion = operations.pop(item.client).completion(is_durable=is_durable)
            if completion.type == "info":
                processes[item.client] += NEXT_PROCESS
            yield position, item.now, completion


def read_all(
    system: Deployment, log_tracker: LogTracker, now: int = 0, partitions: Iterable[int] | None = None
) -> Iterator[Polled]:
    """A poll for each partition, by one more consumer, with the committed records that producers have written.

    Without `partitions`, it reads all of them. A deleted one has no log, so its records come from the log tracker.
    """
    for position, number in enumerate(log_tracker.keys if partitions is None else partitions, len(system.seen)):
        read = (
            log_tracker.records(number)
            if number in log_tracker.deleted
            else read_log(system.cluster.partitions[number])
        )
        yield Polled(now, system.operator, now, position, tuple(read), number)


def acknowledged(seen: Sequence[Seen]) -> dict[int, tuple[Sent, int]]:
    """Each acknowledged record by its number, with how it was sent, and its partition."""
    sent = {ticket: item for item in seen if isinstance(item, Sent) for ticket in item.tickets}
    deliveries = (item.delivery for item in seen if isinstance(item, Delivered))
    return {
        ticket: (sent[ticket], delivery.partition)
        for delivery in deliveries
        if delivery.outcome is SendOutcome.ACKNOWLEDGED
        for ticket in delivery.tickets
    }
