"""The steps of producers: plain, idempotent, and with transactions of both versions. Each returns what has happened.

A producer that is refused does what an application does: it begins anew, which aborts its transaction.

Source: TransactionManager of Apache Kafka's producer; KIP-98, KIP-360, KIP-447, KIP-890.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final, NamedTuple

from logproof.model.log.records import batch
from logproof.model.log.records.record import Record
from logproof.systems.blackbox.client import ANY, RETRIABLE, Client, Route, Stuck, error_name, error_of, first
from logproof.systems.blackbox.oracle import Transaction, Violated, Write
from logproof.systems.blackbox.readers import COMMITTED, UNCOMMITTED, Reader
from logproof.systems.blackbox.stage import TRANSACTION, Skipped, Stage
from logproof.systems.wire.codec import ErrorCode, Fields

VERSION_2: Final = {"Produce": 12, "EndTxn": 5, "TxnOffsetCommit": 5}
"""The versions of requests that mean version 2 of transactions."""
TIMEOUTS_MS: Final = 300_000, 60_000
"""That of a transaction, and the one for a broker that refuses it."""
SHORT_SECONDS_MAX: Final = 10
"""A transaction that is to time out gets a third of the patience, or this."""
RACE_PRODUCERS, RACE_BATCHES = 5, 30
FENCED: Final = ErrorCode.producer_fenced, ErrorCode.invalid_producer_epoch
FORGOTTEN: Final = ErrorCode.out_of_order_sequence_number, ErrorCode.unknown_producer_id


class Sent(NamedTuple):
    """A batch."""

    writes: list[Write]
    data: bytes

    def __str__(self) -> str:
        return " and ".join(it.name for it in self.writes)


@dataclass(slots=True)
class Session:
    """A producer id in one epoch."""

    id: int
    epoch: int
    sequences: Counter[int] = field(default_factory=Counter)
    sent: list[Sent] = field(default_factory=list)
    """The batches that it may send again."""
    transaction: Transaction | None = None


class Producer:
    """One of the kind `plain` or `idempotent`, or the part of a transactional one that sends batches."""

    def __init__(self, stage: Stage, kind: str, transactional_id: str | None = None) -> None:
        self.stage, self.kind, self.transactional_id = stage, kind, transactional_id
        self.session: Session | None = None

    def build(self, session: Session | None, partition: int, *, gap: int = 0, codec: int = 0) -> Sent:
        """A new batch, with one record for t-0 and two for t-1. Its sequence is not used up."""
        oracle, writes, transaction = self.stage.oracle, [], session.transaction if session else None
        for index in range(1 + partition):
            number = len(oracle.writes) + 1
            name, key, time = f"r{number}", f"k{number % 2}".encode(), self.stage.time_ms + 10 * number
            record = Record(index, time, key, name.encode(), (("h", b"v"),))
            writes.append(Write(name, partition, record, transaction, session is not None, len(oracle.faults)))
            oracle.writes[name] = writes[-1]
        stamp = batch.Producer(session.id, session.epoch, session.sequences[partition] + gap) if session else None
        whole = batch.Batch(0, [it.record for it in writes], producer=stamp, compression=batch.Compression(codec))
        return Sent(writes, batch.encode(replace(whole, is_transactional=self.transactional_id is not None)))

    def produce(
        self, sent: Sent, other: Client | None = None, final: Collection[int] = (), acks: int = -1
    ) -> tuple[int, int]:
        """The error and the offset. An `other` client, of another thread, meets no fault."""
        stage, partition, client = self.stage, sent.writes[0].partition, other or self.stage.client
        topic = {"name": stage.topic, "partition_data": [{"index": partition, "records": sent.data}]}
        fields = {"transactional_id": self.transactional_id, "acks": acks, "timeout": 3000, "topic_data": [topic]}
        version = VERSION_2["Produce"] if self.kind == "txn2" else None
        fault = "" if other else stage.take_fault()
        response = client.ask(stage.leader(partition), "Produce", fields, version=version, fault=fault, final=final)
        for write in sent.writes:
            write.copies += client.copies - 1
        if (error := error_of(response)) == ErrorCode.duplicate_sequence_number and sent.writes[0].copies > 1:
            return 0, -1
        return error, -1 if error else first(response, "responses", "partition_responses")["base_offset"]

    def deliver(self, session: Session | None, sent: Sent) -> str:
        """Send a new batch. Raises Skipped if it is refused."""
        error, offset = self.produce(sent)
        if error:
            self.session = None
            raise Skipped(f"Produce is refused with {error_name(error)}")
        self.stage.oracle.acknowledge(sent.writes, offset)
        if session is not None:
            session.sequences[sent.writes[0].partition] += len(sent.writes)
            session.sent.append(sent)
        return f"{sent} at offset {offset} of t-{sent.writes[0].partition}"

    def expect_refusal(self, sent: Sent, rule: str) -> str:
        """Send a batch that must not get into the log."""
        for write in sent.writes:
            write.forbidden = rule
        error, offset = self.produce(sent)
        if not error:
            raise Violated(rule, f"the batch with {sent} is acknowledged at offset {offset}")
        return f"refused with {error_name(error)}"

    def _started(self) -> Session | None:
        if self.session is None and self.kind != "plain":
            fields = {"transactional_id": None, "transaction_timeout": TIMEOUTS_MS[-1]}
            response = self.stage.client.require(ANY, "InitProducerId", fields)
            self.session = Session(response["producer_id"], response["producer_epoch"])
        return self.session

    def send(self, partition: int) -> str:
        """Write a batch with acks=all."""
        return self.deliver(session := self._started(), self.build(session, partition))

    def attempt(self) -> str:
        """Send a batch to t-0 without retries. A leader that is cut off then has a record that no other one gets."""
        error, offset = self.produce(sent := self.build(session := self._started(), 0), final=RETRIABLE)
        if session is not None:
            session.sequences[0] += 1
            session.sent.append(sent)
        if not error:
            self.stage.oracle.acknowledge(sent.writes, offset)
        return f"{sent} is given up after {error_name(error)}" if error else f"{sent} at offset {offset} of t-0"

    def acks(self, count: int) -> str:
        """Send a batch to t-0 with acks=1. It may be lost until somebody has read it."""
        error, offset = self.produce(sent := self.build(None, 0), acks=count)
        if error:
            raise Skipped(f"Produce is refused with {error_name(error)}")
        return f"{sent} at offset {offset} of the leader's log"

    def compress(self, codec: int) -> str:
        """The same with gzip, snappy, lz4 or zstd."""
        return self.deliver(None, self.build(None, 1, codec=codec))

    def race(self) -> str:
        """Several producers write to t-0 at once, while a consumer follows the end of the log."""
        stage, reader = self.stage, Reader(self.stage)
        start = position = stage.eventually(partial(reader.look, 0)).start
        shares = [[self.build(None, 0) for _ in range(RACE_BATCHES)] for _ in range(RACE_PRODUCERS)]
        given = set[int]()
        with ThreadPoolExecutor(RACE_PRODUCERS) as pool:
            runs = [pool.submit(self._write_all, share) for share in shares]
            while not all(run.done() for run in runs):
                given |= {it.offset for it in reader.fetch(0, position, UNCOMMITTED).records}
                position = max(given, default=start - 1) + 1
        for offset, sent in sorted((pair for run in runs for pair in run.result()), key=lambda pair: pair[0]):
            stage.oracle.acknowledge(sent.writes, offset)
            if offset < position and offset not in given and not stage.oracle.cleanup:
                raise Violated("poll_skip", f"the consumer gets offset {position - 1}, but not {sent} at {offset}")
        return f"{RACE_PRODUCERS} producers write {RACE_BATCHES} records each, and a consumer follows"

    def _write_all(self, batches: list[Sent]) -> list[tuple[int, Sent]]:
        acknowledged, client = list[tuple[int, Sent]](), Client(self.stage.cluster)
        with closing(client):
            for sent in batches:
                error, offset = self.produce(sent, client)
                if error:
                    raise Stuck(f"Produce is refused with {error_name(error)}", error)
                if acknowledged and offset <= acknowledged[-1][0]:
                    raise Violated("nonmonotonic_send", f"{sent} gets offset {offset} after {acknowledged[-1][0]}")
                acknowledged.append((offset, sent))
        return acknowledged

    def corrupt(self) -> str:
        """Send a batch in which a bit of the last header has flipped."""
        writes, data = self.build(None, 0)
        return self.expect_refusal(Sent(writes, data[:-1] + bytes([data[-1] ^ 1])), "corrupt_accepted")

    def skip(self, partition: int) -> str:
        """Send a batch that has overtaken the one before it. Apache Kafka takes any batch as a producer's first."""
        if self.session is None or not self.session.sequences[partition]:
            raise Skipped("the partition does not know the producer")
        return self.expect_refusal(self.build(self.session, partition, gap=1), "sequence_gap_accepted")

    def retry(self, back: int) -> str:
        """Send one of the last batches again, as if its response and those after it had been lost."""
        if self.session is None or len(self.session.sent) < back:
            raise Skipped("there is no such batch")
        sent = self.session.sent[-back]
        for write in sent.writes:
            write.copies += 1
        error, offset = self.produce(sent)
        write, is_disturbed = sent.writes[0], self.stage.oracle.is_disturbed(sent.writes[0].faults)
        if error in FORGOTTEN and write.is_acknowledged and not (write.transaction and is_disturbed):
            raise Violated("retry_not_recognized", f"the batch with {sent} is refused with {error_name(error)}")
        if error:
            raise Skipped(f"Produce is refused with {error_name(error)}")
        if offset >= 0 and write.offset not in (None, offset):
            self.stage.eventually(partial(Reader(self.stage).look, write.partition))
            raise Violated("retry_not_recognized", f"{sent} had offset {write.offset}, and now gets {offset}")
        if not write.is_acknowledged:
            write.is_acknowledged, write.offset = True, offset if offset >= 0 else write.offset
        return f"{sent} again, at offset {offset}"


class TransactionalProducer:
    """The instances with one transactional id. `former_owner` gives what a fenced member of the group would commit."""

    def __init__(self, stage: Stage, name: str, former_owner: Callable[[], tuple[int, str, int]]) -> None:
        self.stage, self.route, self._former_owner = stage, stage.coordinator(name, TRANSACTION), former_owner
        self.is_version_2 = name.startswith("txn2")
        self.producer = Producer(stage, name.partition("-")[0], self.route[1])
        self.session: Session | None = None
        self.zombie: Session | None = None
        """The instance before the present one."""
        self.ended: Session | None = None
        """The present one, as it was in its last transaction."""
        self._threatened: Transaction | None = None
        """The one that was open when the zombie has asked the coordinator."""

    def _ask(  # noqa: PLR0913
        self,
        route: Route,
        api: str,
        session: Session,
        fields: Fields,
        *,
        is_main: bool = False,
        final: Collection[int] = (),
    ) -> Fields:
        own = {"transactional_id": self.route[1], "producer_id": session.id, "producer_epoch": session.epoch}
        fields = fields | own | {f"v3_and_below_{name}": value for name, value in own.items()}
        version, fault = VERSION_2.get(api) if self.is_version_2 else None, self.stage.take_fault() if is_main else ""
        return self.stage.client.ask(route, api, fields, version=version, fault=fault, final=final)

    def _start(self, timeouts_ms: tuple[int, ...] = TIMEOUTS_MS, *, is_main: bool = False) -> Session:
        for timeout in timeouts_ms:
            fields = {"transaction_timeout": timeout}
            response = self._ask(self.route, "InitProducerId", Session(-1, -1), fields, is_main=is_main)
            if (error := error_of(response)) != ErrorCode.invalid_transaction_timeout:
                break
        if error:
            raise Stuck(f"InitProducerId is refused with {error_name(error)}", error)
        if self.session and self.session.transaction and self.session.transaction.state == "open":
            self.stage.oracle.end(self.session.transaction, "aborted")
        self.zombie, self.ended = self.session, None
        self.session = Session(response["producer_id"], response["producer_epoch"])
        return self.session

    def _begin(self) -> tuple[Session, Transaction]:
        session = self.session or self._start()
        session.transaction = session.transaction or self.stage.oracle.begin()
        return session, session.transaction

    def _recover(self, transaction: Transaction, refusal: str) -> str:
        """Begin anew. A broker may abort the transactions that a fault has interrupted."""
        is_disturbed = self.stage.oracle.is_disturbed(transaction.faults)
        if transaction is self._threatened and "FENCED" in refusal and not is_disturbed:
            raise Violated("successor_fenced", f"after the request of the old instance, {refusal}")
        self._start()
        if not is_disturbed:
            raise Skipped(refusal)
        return f"{refusal}; a new instance takes over"

    def _add(self, session: Session, partition: int) -> int:
        assert session.transaction is not None
        if self.is_version_2 or partition in session.transaction.partitions:
            return 0
        topics = [{"name": self.stage.topic, "partitions": [partition]}]
        return error_of(self._ask(self.route, "AddPartitionsToTxn", session, {"v3_and_below_topics": topics}))

    def init(self) -> str:
        """A new instance takes the id."""
        return f"epoch {self._start(is_main=not self._is_delayed()).epoch}"

    def _is_delayed(self) -> bool:
        """A copy of InitProducerId that is handled last would fence the instance that has sent it."""
        return self.stage.fault == "delay-response"

    def send(self, partition: int) -> str:
        """Write a batch in the open transaction, or in a new one."""
        session, transaction = self._begin()
        if error := self._add(session, partition):
            return self._recover(transaction, f"AddPartitionsToTxn is refused with {error_name(error)}")
        transaction.partitions.add(partition)
        try:
            return self.producer.deliver(session, self.producer.build(session, partition))
        except Skipped as refusal:
            return self._recover(transaction, str(refusal))

    def retry(self, back: int) -> str:
        """Send a batch of the open transaction again."""
        self.producer.session = self.session
        return self.producer.retry(back)

    def _send_offset(self, partition: int, offset: int, member: Fields) -> int:
        session, group = self._begin()[0], self.stage.coordinator()
        if not self.is_version_2 and (
            error := error_of(self._ask(self.route, "AddOffsetsToTxn", session, {"group_id": group[1]}))
        ):
            return error
        fields = self.stage.offset_fields(partition, offset) | member
        return error_of(self._ask(group, "TxnOffsetCommit", session, fields, is_main=True))

    def offsets(self, partition: int) -> str:
        """Commit an offset in the open transaction, or in a new one."""
        transaction, offset = self._begin()[1], self.stage.next_offset()
        if error := self._send_offset(partition, offset, {}):
            return self._recover(transaction, f"TxnOffsetCommit is refused with {error_name(error)}")
        transaction.offsets[partition] = offset, self.stage.oracle.registers[partition].commits
        return f"offset {offset} of t-{partition}"

    def stale_offsets(self) -> str:
        """The same for a member that has lost the partition. Then a new instance takes over."""
        partition, member, generation = self._former_owner()
        fields = {"member_id": member, "generation_id": generation}
        if not (error := self._send_offset(partition, self.stage.next_offset(), fields)):
            raise Violated("stale_member_accepted", f"the offset of generation {generation} is accepted")
        self._start()
        return f"refused with {error_name(error)}"

    def commit(self) -> str:
        """Commit the open transaction."""
        return self._end(is_commit=True)

    def abort(self) -> str:
        """Abort the open transaction."""
        return self._end(is_commit=False)

    def _end(self, *, is_commit: bool) -> str:
        if (session := self.session) is None or (transaction := session.transaction) is None:
            raise Skipped("no transaction is open")
        response = self._ask(self.route, "EndTxn", session, {"committed": is_commit}, is_main=True)
        if error := error_of(response):
            if is_commit and (self.stage.client.copies > 1 or error == ErrorCode.unknown_server_error):
                self.stage.oracle.end(transaction, "unknown")
            return self._recover(transaction, f"EndTxn is refused with {error_name(error)}")
        self.stage.oracle.end(transaction, "committed" if is_commit else "aborted")
        self.ended, self.session = session, Session(session.id, session.epoch, session.sequences)
        if response.get("producer_id", -1) >= 0:
            self.session = Session(response["producer_id"], response["producer_epoch"])
        return transaction.state

    def repeat(self) -> str:
        """Send the last EndTxn once more, as if its response had been lost. Its markers may still be under way."""
        if self.ended is None or self.ended.transaction is None or (self.session and self.session.transaction):
            raise Skipped("no transaction has just ended")
        return self._end_at_once(self.ended, is_commit=self.ended.transaction.state == "committed")

    def abort_empty(self) -> str:
        """Abort before anything was sent, which version 2 allows. The last markers may still be under way."""
        if self.session is None or self.session.transaction is not None:
            raise Skipped("no transaction has just ended")
        return self._end_at_once(self.session, is_commit=False)

    def _end_at_once(self, session: Session, *, is_commit: bool) -> str:
        busy = [ErrorCode.concurrent_transactions]
        response = self._ask(self.route, "EndTxn", session, {"committed": is_commit}, final=busy)
        if (error := error_of(response)) in (*FENCED, ErrorCode.invalid_txn_state):
            raise Violated("fenced_by_itself", f"EndTxn is refused with {error_name(error)}")
        if not error and session is self.session:
            self.ended, self.session = None, Session(response["producer_id"], response["producer_epoch"])
        return error_name(error) if error else "done"

    def late_send(self, partition: int) -> str:
        """A batch of the last transaction arrives. With version 1, no broker can tell it from one of the next."""
        is_next_open = self.session and self.session.transaction and not self.is_version_2
        if self.ended is None or self.ended.transaction is None or is_next_open:
            raise Skipped("no transaction has just ended")
        if self.ended.transaction.state != "aborted" or partition not in self.ended.transaction.partitions:
            raise Skipped("no transaction was aborted in this partition")
        self._await_marker(partition)
        return self.producer.expect_refusal(self.producer.build(self.ended, partition), "late_write_accepted")

    def _await_marker(self, partition: int, seconds: float | None = None, rule: str = "hanging_transaction") -> None:
        """Wait until readers get past the records of a partition. Until then, a batch may still join them."""
        writes = self.stage.oracle.writes_to(partition)
        if any(it.state == "open" for it in writes) or self.stage.oracle.cleanup:
            raise Skipped("another transaction hides the end of this one")
        last = max((it.offset for it in writes if it.offset is not None and it.transaction), default=-1)

        def look() -> None:
            if (end := Reader(self.stage).fetch(partition, 0, COMMITTED).end) <= last:
                raise Violated(rule, f"read_committed stops at offset {end} of t-{partition}", may_pass=True)

        self.stage.eventually(look, seconds)

    def abandon(self, partition: int) -> str:
        """A new instance writes a batch and hangs until the broker has aborted its transaction."""
        seconds = min(self.stage.cluster.patience / 3, SHORT_SECONDS_MAX)
        session = self._start((round(1000 * seconds),))
        told = self.send(partition)
        if self.session is session and session.transaction is not None:
            self.stage.oracle.end(session.transaction, "aborted")
            self.zombie, self.session = session, None
            self._await_marker(partition, seconds + 2 * self.stage.cluster.patience, "never_timed_out")
        return f"{told}, which times out"

    def _interrupted(self) -> Session:
        if self.zombie is None or self.zombie.transaction is None or self.zombie.transaction.state != "aborted":
            raise Skipped("no earlier instance was in a transaction")
        return self.zombie

    def zombie_send(self, partition: int) -> str:
        """The instance before the present one goes on with its transaction."""
        if error := self._add(zombie := self._interrupted(), partition):
            return f"refused with {error_name(error)}"
        return self.producer.expect_refusal(self.producer.build(zombie, partition), "zombie_accepted")

    def zombie_commit(self) -> str:
        """It commits its transaction."""
        return self._expect_fenced("EndTxn", self._interrupted(), {"committed": True})

    def zombie_init(self) -> str:
        """It asks for its next epoch, as after an error."""
        if self.zombie is None or self.session is None:
            raise Skipped("there is no earlier instance")
        return self._expect_fenced("InitProducerId", self.zombie, {"transaction_timeout": TIMEOUTS_MS[-1]})

    def _expect_fenced(self, api: str, zombie: Session, fields: Fields) -> str:
        self._threatened = self.session.transaction if self.session else None
        if not (error := error_of(self._ask(self.route, api, zombie, fields, is_main=True))):
            raise Violated("zombie_accepted", f"{api} of the old epoch {zombie.epoch} succeeds")
        return f"refused with {error_name(error)}"

    def close(self) -> None:
        """Leave no transaction open."""
        if self.session is not None and self.session.transaction is not None:
            self._ask(self.route, "EndTxn", self.session, {"committed": False})
