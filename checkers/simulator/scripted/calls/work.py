"""What a test has done with the records of its polls by hand, for the account of records on either target.

A record of `poll(processed=False)` is processed once it is marked. The inputs of a transaction that is aborted are not
processed either, unless the application makes up for that: it polls them again, writes the same outputs again, or
repeats the transaction before it polls anything else.

The inputs of a transaction are the uncommitted records of one member: the one whose offsets it or its producer sends,
that has polled the number of an output, or that commits while the transaction is open and has an output.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from math import inf
from typing import Final, NamedTuple

from logproof.checkers.account import facts
from logproof.model.protocol import OUTPUT_TOPIC

GROUP: Final = "g"
"""The group of a scenario's members."""
LATER_MS: Final = 0.5
"""What follows the test within the same ms counts as so much later."""
Output = tuple[str, int]
"""A partition, and the number that a transaction has sent to it."""


class Unmarked(NamedTuple):
    """A message of `poll(processed=False)` that `mark_processed` has not named."""

    member: int
    ordinal: int
    """How many records the member had polled before it."""
    message: int
    life: Hashable
    """The process of the member that has polled it."""


@dataclass(slots=True)
class Transaction:
    """One transaction by hand."""

    producer: int
    outputs: list[Output] = field(default_factory=list)
    member: int | None = None
    """The member whose records are its inputs."""
    offsets: dict[str, int] = field(default_factory=dict)
    polled: Mapping[int, range] = field(default_factory=dict)
    """For each member, the records that it had polled since its last plain commit when the transaction last grew."""
    is_open: bool = True
    is_committed: bool | None = False
    """None if the outcome of its commit is not known."""


class EndOfSteps(NamedTuple):
    """The moment at which the test hands the applications back."""

    ms: int
    committed: Mapping[str, int]
    polled: Mapping[int, int]
    lives: Mapping[int, Hashable]


@dataclass(slots=True)
class Work:
    """The facts that only the test knows."""

    unmarked: list[Unmarked] = field(default_factory=list)
    transactions: list[Transaction] = field(default_factory=list)
    chosen_offsets: dict[str, int] = field(default_factory=dict)
    """The highest offset of each partition that the test has committed by its number."""
    committed_polls: Counter[int] = field(default_factory=Counter)
    """How many records each member had polled at its last successful commit outside a transaction."""
    end: EndOfSteps | None = None

    def note_commit(self, member: int, offsets: Mapping[str, int], polled: int) -> None:
        """A member has committed outside any transaction, after it had polled so many records."""
        self.committed_polls[member] = polled
        for transaction in self.transactions:
            has_output = any(name.startswith(f"{OUTPUT_TOPIC}-") for name, _ in transaction.outputs)
            if transaction.is_open and has_output and transaction.member is None:
                transaction.member = member
        for name, offset in offsets.items():
            self.chosen_offsets[name] = max(offset, self.chosen_offsets.get(name, 0))

    def add_to(self, partitions: Iterable[facts.Partition]) -> None:
        """Complete the readers of the group. Work that is still open when the test ends is finished afterwards."""
        end = self.end
        if end is None:
            return
        readers = {one.name: reader for one in partitions for reader in one.readers if reader.name == f"group {GROUP}"}
        deliveries = {
            (delivery.consumer, delivery.ordinal): (name, delivery)
            for name, reader in readers.items()
            for delivery in reader.deliveries
        }
        in_transactions = (one.offsets for one in self.transactions if one.is_committed)
        for name, offset in chain.from_iterable(one.items() for one in (self.chosen_offsets, *in_transactions)):
            if name in readers:
                readers[name].highest_commit = max(readers[name].highest_commit, offset)
        for name, reader in readers.items():
            reader.committed_by_test = end.committed.get(name, 0)
            reader.test_end_ms = end.ms
        is_alive = {(one.member, one.ordinal): one.life == end.lives[one.member] for one in self.unmarked}
        still_open = {**dict.fromkeys(self._aborted_inputs(deliveries), True), **is_alive}
        for (member, ordinal), (_, delivery) in deliveries.items():
            if (member, ordinal) in still_open:
                delivery.processed_ms = end.ms + LATER_MS if still_open[member, ordinal] else inf
            elif ordinal >= end.polled.get(member, 0):
                delivery.processed_ms = max(delivery.processed_ms, end.ms + LATER_MS)

    def _aborted_inputs(self, deliveries: Mapping[tuple[int, int], tuple[str, facts.Delivery]]) -> set[tuple[int, int]]:
        members = {one.producer: one.member for one in self.transactions if one.member is not None}
        processed = set[tuple[int, int]]()
        aborted = set[tuple[int, int]]()
        for place, transaction in enumerate(self.transactions):
            member = members.get(transaction.producer) if transaction.member is None else transaction.member
            if member is None or not (transaction.outputs or transaction.offsets):
                continue
            polled = ((member, ordinal) for ordinal in transaction.polled[member])
            inputs = {key for key in polled if key in deliveries and covers(transaction, *deliveries[key])}
            inputs -= processed | aborted
            if transaction.is_committed is not False:
                processed |= inputs if transaction.member is not None else set()
            elif not is_repeated(transaction, self.transactions[place + 1 :], member):
                aborted |= inputs
        return aborted

    def committed_outputs(self) -> Iterator[Output]:
        return (output for one in self.transactions if one.is_committed for output in one.outputs)


def covers(transaction: Transaction, partition: str, delivery: facts.Delivery) -> bool:
    """A transaction that has ended before it has sent its offsets was about all that was polled."""
    return not transaction.offsets or delivery.offset < transaction.offsets.get(partition, 0)


def is_repeated(aborted: Transaction, later: Sequence[Transaction], member: int) -> bool:
    """Whether later transactions have done the work of an aborted one, with the records that the application kept."""
    committed = [one for one in later if one.is_committed is not False]
    if aborted.outputs and {output for one in committed for output in one.outputs}.issuperset(aborted.outputs):
        return True
    retry = next((one for one in committed if one.member == member), None)
    has_same_inputs = retry is not None and retry.polled[member].stop == aborted.polled[member].stop
    return retry is not None and has_same_inputs and aborted.offsets in ({}, retry.offsets)


def account_of_outputs(stored: facts.Partition, messages: Sequence[int], committed: Iterable[int]) -> facts.Partition:
    """A partition with only the records of transactions by hand. `messages` has those that a reader gets at the end.

    A test may send one number twice, so each record is named by how often its number has come.
    """

    def records(numbers: Iterable[int]) -> list[facts.Record]:
        counts = Counter[int]()
        found = []
        for number in numbers:
            counts[number] += 1
            repetition = f" (no. {counts[number]})" if counts[number] > 1 else ""
            found.append(facts.Record(f"message {number}{repetition} of a transaction", facts.UNKNOWN_OFFSET))
        return found

    return facts.Partition(
        stored.name,
        records(messages),
        stored.start_offset,
        stored.end_offset,
        acknowledged=records(committed),
        deletions=stored.deletions,
        retention=stored.retention,
        loses_because=stored.diverges_because,
    )
