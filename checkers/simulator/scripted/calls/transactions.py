"""The transactions that a test carries out call by call, and a reader of what they have written."""

from abc import abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import Any, Final, Literal, NamedTuple

from logproof.checkers.account import facts
from logproof.checkers.simulator.history.log_tracker import COORDINATOR_TOPICS
from logproof.checkers.simulator.scripted.argument_types import checks_types
from logproof.checkers.simulator.scripted.calls.consumers import Consumers
from logproof.checkers.simulator.scripted.calls.work import Transaction, account_of_outputs
from logproof.model.client.fetcher import ConsumerSettings, Position
from logproof.model.deployment import System
from logproof.model.protocol import OUTPUT_TOPIC, Error, Fetched
lazy from logproof.checkers.simulator.scripted.failures import ImpossibleStep

MARKERS_MS: Final = 20
"""Without faults, the markers of a transaction are committed within this time after its end."""
Verb = Literal["init", "begin", "send", "offsets", "commit", "abort"]
NAMES: Final = {
    "init": "init_transactions", "begin": "begin_transaction", "send": "send_in_transaction",
    "offsets": "send_offsets_to_transaction", "commit": "commit_transaction", "abort": "abort_transaction",
}  # fmt: skip


class Call(NamedTuple):
    """A call of a producer. Its number counts all such calls of the run."""

    number: int
    producer: int
    verb: Verb
    message: int = 0
    topic: str = OUTPUT_TOPIC
    partition: int = 0
    member: int = 0
    offsets: Mapping[str, int] = {}


def with_transactional_producers(system: System, ids: object) -> System:
    """A system with such producers in the place of its processors. Raises ValueError."""
    if not isinstance(ids, list | tuple) or not all(isinstance(one, str) and one.isalnum() for one in ids):
        raise ValueError(f'transactional_producers={ids!r}: must be ids of letters and digits, such as ("a", "a")')
    return replace(system, processors=(), transactional_producers=tuple(ids)) if ids else system


class Transactions(Consumers):
    """The calls of `Producer` for transactions. Each returns Error.NONE, or the error of Kafka's exception.

    After an error, a producer can only abort. After PRODUCER_FENCED, only `init_transactions` helps. A call that takes
    longer than a given max.block.ms returns REQUEST_TIMED_OUT and goes on. The same call then waits for it again.
    """

    @cached_property
    def _transaction_calls(self) -> list[Call]:
        return []

    @cached_property
    def _timed_out_calls(self) -> dict[int, Call]:
        """By their producers."""
        return {}

    @cached_property
    def _commit_calls(self) -> list[tuple[Transaction, Call]]:
        return []

    @property
    def transactional_producers(self) -> list[int]:
        """Their nodes, in the order of their ids in `start_cluster`."""
        return [sender.number for sender in self._names.deployment.transactional_senders]

    @checks_types
    def init_transactions(self, producer: int) -> Error:
        """Open a new producer. It fences the others with its transactional id, and aborts their transaction."""
        return self._wait_for(self._begin(producer, "init"))

    @checks_types
    def begin_transaction(self, producer: int) -> Error:
        """Begin a transaction. No broker hears of that."""
        return self._wait_for(self._begin(producer, "begin"))

    @checks_types
    def send_in_transaction(
        self, producer: int, message: int, topic: str = OUTPUT_TOPIC, *, partition: int = 0, wait: bool = True
    ) -> Error | None:
        """Send any number to "out", or to a topic that consumers read. With `wait`, returns the outcome.

        `messages` counts it among what is stored, consumed and processed, but not among what is sent.
        """
        if message < 0:
            raise ValueError(f"send_in_transaction: message={message}: must not be negative")
        self._require_output(topic, partition)
        if topic != OUTPUT_TOPIC and self._names.find_topic(topic).is_compacted:
            raise ValueError(f"send_in_transaction: topic={topic!r}: must not be compacted, since it takes no key")
        call = self._begin(producer, "send", message=message, topic=topic, partition=partition)
        return self._wait_for(call) if wait else None

    @checks_types
    def send_offsets_to_transaction(
        self, producer: int, member: int, offsets: Mapping[str, int] | None = None
    ) -> Error:
        """Add the positions of a member, or offsets such as {"orders-0": 3}, with the generation that it has now."""
        self._require_member(member, "it has no offsets")
        chosen = dict(offsets or self.positions(member))
        if not chosen:
            raise ImpossibleStep(f"consumer {member} has no position to commit")
        self._require_offsets(chosen)
        return self._wait_for(self._begin(producer, "offsets", member=member, offsets=chosen))

    @checks_types
    def commit_transaction(self, producer: int, *, wait: bool = True) -> Error | None:
        """Commit, once all sends are acknowledged. Without `wait`, `wait_for_transaction` returns the outcome."""
        self._begin(producer, "commit")
        return self.wait_for_transaction(producer) if wait else None

    @checks_types
    def abort_transaction(self, producer: int, *, wait: bool = True) -> Error | None:
        """Abort. Without `wait`, `wait_for_transaction` returns the outcome."""
        self._begin(producer, "abort")
        return self.wait_for_transaction(producer) if wait else None

    @checks_types
    def wait_for_transaction(self, producer: int) -> Error:
        """Wait until the producer's last commit or abort returns, and a moment longer for the markers."""
        ends = [one for one in self._calls_of(producer) if one.verb in ("commit", "abort")]
        self._require_same_process(producer)
        if not ends:
            raise ValueError(f"producer {producer} has neither committed nor aborted; call one of these first")
        error = self._wait_for(ends[-1])
        self.run_for(MARKERS_MS)
        return error

    @checks_types
    def read_output(
        self, partition: int = 0, *, topic: str = OUTPUT_TOPIC, isolation_level: str = "read_committed"
    ) -> list[int]:
        """The messages that a new consumer gets from a partition now. Waits until its leader answers."""
        if isolation_level not in ("read_committed", "read_uncommitted"):
            raise ValueError(f"isolation_level={isolation_level!r}: must be 'read_committed' or 'read_uncommitted'")
        self._require_output(topic, partition)
        values = list[bytes]()
        offset = 0
        while True:
            position = Position(0, ConsumerSettings(), offset)
            position.handle_fetch(
                self._fetch_output(topic, partition, offset, is_read_committed=isolation_level == "read_committed"), 0
            )
            state = position.state()
            if state.fetched is None:
                return [self._message_of(topic, value) for value in values]
            values += (record.value for record in state.buffer if record.value)
            offset = state.fetched.offset

    def _require_output(self, topic: str, partition: int) -> None:
        if self._names.system.cluster.transactions is None:
            raise ValueError('there are no transactions; pass transactional_producers=("a",) or transactions=2')
        names = [one.name for one in self._names.system.cluster.topics if one.name not in COORDINATOR_TOPICS]
        if topic not in names:
            raise ValueError(f"topic={topic!r}: must be one of {', '.join(names)}")
        self._require_index(topic, partition)

    def _calls_of(self, producer: int) -> list[Call]:
        """Those since it was last opened."""
        if producer not in self.transactional_producers:
            others = self.transactional_producers or 'none; pass transactional_producers=("a",) to start_cluster'
            raise ValueError(f"node {producer} is no transactional producer; those are {others}")
        calls = [one for one in self._transaction_calls if one.producer == producer]
        return calls[max((place for place, one in enumerate(calls) if one.verb == "init"), default=0) :]

    def _require_same_process(self, producer: int) -> None:
        if self._calls_of(producer) and self._has_restarted(producer):
            raise ImpossibleStep(f"producer {producer} has restarted; call init_transactions first")

    def _require_turn(self, producer: int, verb: Verb) -> None:
        """Raises ValueError where Kafka's producer throws an IllegalStateException."""
        calls = [one for one in self._calls_of(producer) if one.verb != "send"]
        if verb == "init":
            return
        self._require_same_process(producer)
        if calls and self._result_of(calls[-1]) is None:
            raise ImpossibleStep(f"the last call of producer {producer} has not returned; call wait_for_transaction")
        done = [one.verb for one in calls if one.verb != "offsets" and self._result_of(one) is Error.NONE]
        if not done:
            raise ValueError(f"producer {producer} has no epoch; call init_transactions first")
        if (done[-1] == "begin") == (verb == "begin"):
            problem = "is in a transaction; commit or abort it" if verb == "begin" else "needs begin_transaction"
            raise ValueError(f"producer {producer} {problem} first")

    def _note_work(self, call: Call) -> None:
        work = self._work
        if call.verb == "begin":
            work.transactions.append(Transaction(call.producer))
        transaction = next((one for one in reversed(work.transactions) if one.producer == call.producer), None)
        if transaction is None:
            return
        transaction.is_open = transaction.is_open and call.verb in ("begin", "send", "offsets")
        if call.verb not in ("send", "offsets", "commit"):
            return
        if call.verb == "commit":
            self._commit_calls.append((transaction, call))
            return
        polled = {member: len(self._polled_by(member, None)) for member in self.members}
        transaction.polled = {member: range(work.committed_polls[member], count) for member, count in polled.items()}
        if call.verb == "send":
            transaction.outputs.append((f"{call.topic}-{call.partition}", call.message))
            if call.topic == OUTPUT_TOPIC and transaction.member is None:
                transaction.member = self._member_with(call.message)
        else:
            transaction.member = call.member
            transaction.offsets |= call.offsets

    def _member_with(self, message: int) -> int | None:
        """The member that has polled a message by hand and will commit it by hand, if there is one."""
        groups = self._names.system.cluster.groups
        if not self._is_by_hand or any(group.enable_auto_commit for group in groups):
            return None
        for member in self.members:
            if message in (one for _, one in self._polled_by(member, None)[self._work.committed_polls[member] :]):
                return member
        return None

    def _add_facts(self, partitions: Sequence[facts.Partition]) -> Iterator[facts.Partition]:
        """Complete the account of records with what only the test knows, and with the outputs of its transactions."""
        work = self._work
        for transaction, call in self._commit_calls:
            result = self._result_of(call)
            transaction.is_committed = None if result is None else result is Error.NONE
        work.add_to(partitions)
        outputs = list(work.committed_outputs())
        for name in dict.fromkeys(name for name, _ in outputs):
            if stored := self._outputs_in(name):
                yield account_of_outputs(*stored, (message for other, message in outputs if other == name))

    @abstractmethod
    def _outputs_in(self, partition: str) -> tuple[facts.Partition, list[int]] | None:
        """A partition at the end, with the numbers of its committed transactions. None if its topic was deleted."""

    def _begin(self, producer: int, verb: Verb, **fields: Any) -> Call:
        if (earlier := self._timed_out_calls.get(producer)) is not None:
            if verb not in (earlier.verb, "init"):
                raise ImpossibleStep(f"{NAMES[earlier.verb]} of producer {producer} has timed out; repeat that call")
            del self._timed_out_calls[producer]
            if verb == earlier.verb and not self._has_restarted(producer):
                return earlier
        self._require_turn(producer, verb)
        call = Call(len(self._transaction_calls), producer, verb, **fields)
        self._note_work(call)
        self.note(f"the test: {NAMES[verb]}({', '.join(map(str, (producer, *fields.values())))})")
        self._make_call(call)
        self._transaction_calls.append(call)
        return call

    def _wait_for(self, call: Call) -> Error:
        limit = self._configuration.given.get("producer", "max.block.ms")
        if limit is None or call.verb in ("begin", "send"):
            self.run_until(lambda: self._result_of(call) is not None)
        else:
            self._timed_out_calls.pop(call.producer, None)
            with suppress(TimeoutError):
                self.run_until(lambda: self._result_of(call) is not None, limit.value)
            if self._result_of(call) is None:
                self._timed_out_calls[call.producer] = call
                return Error.REQUEST_TIMED_OUT
        result = self._result_of(call)
        assert result is not None
        return result

    @abstractmethod
    def _make_call(self, call: Call) -> None:
        """Raises ValueError if the producer does not run."""

    @abstractmethod
    def _result_of(self, call: Call) -> Error | None:
        """None if the call has not returned."""

    @abstractmethod
    def _has_restarted(self, producer: int) -> bool:
        """Whether it has done so since its last `init_transactions`."""

    @abstractmethod
    def _fetch_output(self, topic: str, index: int, offset: int, *, is_read_committed: bool) -> Fetched:
        """Ask the leader until it answers, for an offset or else its log start. Raises TimeoutError."""

    @abstractmethod
    def _message_of(self, topic: str, value: bytes) -> int: ...
