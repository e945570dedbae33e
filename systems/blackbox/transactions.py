"""The steps of producers with transactions of both versions. Each returns what has happened.

A producer that is refused does what an application does: it starts over, which aborts its transaction.

Source: TransactionManager of Apache Kafka's producer; KIP-98, KIP-360, KIP-447, KIP-890.
"""

from collections.abc import Callable, Collection
from typing import Final

from logproof.systems.blackbox.members import FormerOwner
from logproof.systems.blackbox.oracle import NO_OFFSET, Transaction, Violated
from logproof.systems.blackbox.producers import TIMEOUTS_MS, Producer, Session
from logproof.systems.blackbox.readers import COMMITTED, Reader
from logproof.systems.blackbox.stage import TRANSACTION, Skipped, Stage, Unsupported
from logproof.systems.kafka_client.connection import error_of
from logproof.systems.kafka_client.raw_client import Route, Stuck, error_name
from logproof.systems.wire.codec import ErrorCode, Fields

SHORT_SECONDS_MAX: Final = 10
"""A transaction that is to time out gets a third of the patience, but at most this."""
FENCED: Final = ErrorCode.producer_fenced, ErrorCode.invalid_producer_epoch


class TransactionalProducer:
    """The instances with one transactional id. `former_owner` gives what a fenced member of the group would commit."""

    def __init__(self, stage: Stage, name: str, former_owner: Callable[[], FormerOwner]) -> None:
        self.stage = stage
        self.route = stage.coordinator(name, TRANSACTION)
        self._transactional_id = self.route.key
        self._former_owner = former_owner
        self.is_version_2 = name.startswith("txn2")
        self.producer = Producer(stage, name.partition("-")[0], self._transactional_id)
        self.session: Session | None = None
        self.zombie: Session | None = None
        """The instance before the current one."""
        self.ended: Session | None = None
        """The current one, as it was in its last transaction."""
        self._threatened: Transaction | None = None
        """The transaction that was open when the zombie sent its request to the coordinator."""
        self._successor: Session | None = None
        """The instance that has taken over when the broker aborted a transaction after a fault."""

    def _send_request(  # noqa: PLR0913
        self,
        route: Route,
        api: str,
        session: Session,
        fields: Fields,
        *,
        is_main: bool = False,
        final: Collection[int] = (),
    ) -> Fields:
        """Send a request of an instance. Only the step's main request gets its fault."""
        identity = {
            "transactional_id": self._transactional_id,
            "producer_id": session.id,
            "producer_epoch": session.epoch,
        }
        fields = fields | identity | {f"v3_and_below_{name}": value for name, value in identity.items()}
        fields["transactions"] = [identity | {"topics": fields.get("v3_and_below_topics")}]  # AddPartitionsToTxn 4
        version = self.stage.client.version(api, self.producer.transaction_version)
        fault = self.stage.take_fault() if is_main else ""
        return self.stage.client.send_request(route, api, fields, version=version, fault=fault, final=final)

    def _start(self, timeouts_ms: tuple[int, ...] = TIMEOUTS_MS, *, is_main: bool = False) -> Session:
        no_session = Session(id=-1, epoch=-1)
        for timeout in timeouts_ms:
            fields = {"transaction_timeout": timeout}
            response = self._send_request(self.route, "InitProducerId", no_session, fields, is_main=is_main)
            if (error := error_of(response)) != ErrorCode.invalid_transaction_timeout:
                break
        if error:
            raise Stuck(f"InitProducerId is refused with {error_name(error)}", error)
        if self.session and self.session.transaction and self.session.transaction.state == "open":
            self.stage.oracle.end(self.session.transaction, "aborted")
        self.zombie = self.session
        self.ended = None
        self.session = Session(response["producer_id"], response["producer_epoch"])
        self.stage.cluster.producers.add((self.session.id, self.session.epoch))
        return self.session

    def _begin(self) -> tuple[Session, Transaction]:
        session = self.session or self._start()
        session.transaction = session.transaction or self.stage.oracle.begin()
        return session, session.transaction

    def _recover(self, transaction: Transaction, refusal: str) -> str:
        """Begin again. A broker may abort the transactions that a fault has interrupted."""
        is_disturbed = self.stage.oracle.is_disturbed(transaction.faults_before)
        is_aborted = "FENCED" in refusal or "INVALID_TXN_STATE" in refusal  # the latter while markers are under way
        if transaction is self._threatened and is_aborted and not is_disturbed:
            raise Violated("successor_fenced", f"after the request of the old instance, {refusal}")
        self._start()
        if not is_disturbed:
            raise Skipped(refusal)
        self._successor = self.session
        return f"{refusal}; a new instance takes over"

    def _add_partitions(self, session: Session, *partitions: int) -> int:
        assert session.transaction is not None
        if self.is_version_2 or session.transaction.partitions.issuperset(partitions):
            return 0
        topics = [{"name": self.stage.topic, "partitions": partitions}]
        return error_of(self._send_request(self.route, "AddPartitionsToTxn", session, {"v3_and_below_topics": topics}))

    def init(self) -> str:
        """A new instance takes the id."""
        # With a delay, a copy of InitProducerId that is handled last would fence the instance that has sent it.
        gets_fault = self.stage.fault != "delay-response"
        return f"epoch {self._start(is_main=gets_fault).epoch}"

    def send(self, partition: int) -> str:
        """Write a batch in the open transaction, or in a new one."""
        return self._send(partition)

    def both(self) -> str:
        """Add both partitions in one request, and write to them in one, if they have one leader."""
        if not self.stage.has_one_leader():
            return f"{self.send(0)}; {self.send(self.stage.partition(1))}"
        return self._send(0, 1)

    def bump(self) -> str:
        """Request the next epoch with the current one, as after an abortable error (KIP-360)."""
        if self.session is None or self.session.transaction is not None:
            raise Skipped("no transaction has just ended")
        response = self._send_request(
            self.route, "InitProducerId", self.session, {"transaction_timeout": TIMEOUTS_MS[-1]}
        )
        if (error := error_of(response)) in FENCED and not self.stage.oracle.faults:
            raise Violated("fenced_by_itself", f"InitProducerId with its own epoch gets {error_name(error)}")
        if error:
            raise Unsupported(f"a producer that asks for its next epoch (InitProducerId gets {error_name(error)})")
        self.ended = None
        self.session = Session(response["producer_id"], response["producer_epoch"])
        return f"epoch {self.session.epoch}"

    def _send(self, *partitions: int) -> str:
        session, transaction = self._begin()
        if error := self._add_partitions(session, *partitions):
            return self._recover(transaction, f"AddPartitionsToTxn is refused with {error_name(error)}")
        transaction.partitions.update(partitions)
        try:
            batches = [self.producer.build(session, partition) for partition in partitions]
            return self.producer.deliver(session, *batches)
        except Skipped as refusal:
            return self._recover(transaction, str(refusal))

    def retry(self, back: int) -> str:
        """Send a batch of the open transaction again."""
        self.producer.session = self.session
        return self.producer.retry(back)

    def _send_offset(self, partition: int, offset: int, member: Fields) -> int:
        session, _ = self._begin()
        group = self.stage.coordinator()
        if not self.is_version_2:
            response = self._send_request(self.route, "AddOffsetsToTxn", session, {"group_id": self.stage.group_id()})
            if error := error_of(response):
                return error
        fields = self.stage.offset_fields(partition, offset) | member
        return error_of(self._send_request(group, "TxnOffsetCommit", session, fields, is_main=True))

    def offsets(self, partition: int) -> str:
        """Commit an offset in the open transaction, or in a new one."""
        _, transaction = self._begin()
        offset = self.stage.next_offset()
        if error := self._send_offset(partition, offset, member={}):
            return self._recover(transaction, f"TxnOffsetCommit is refused with {error_name(error)}")
        transaction.offsets[partition] = offset, self.stage.oracle.registers[partition].commits
        return f"offset {offset} of t-{partition}"

    def stale_offsets(self) -> str:
        """Commit an offset for a member that has lost the partition. Then a new instance takes over."""
        partition, identity = self._former_owner()
        generation = identity["generation_id"]
        fields = {"member_id": identity["member_id"], "generation_id_or_member_epoch": generation}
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
        session = self.session
        if session is None or session.transaction is None:
            if session is not None and session is self._successor:
                return "the broker has aborted the transaction"
            raise Skipped("no transaction is open")
        transaction = session.transaction
        response = self._send_request(self.route, "EndTxn", session, {"committed": is_commit}, is_main=True)
        if error := error_of(response):
            if is_commit and (self.stage.client.copies > 1 or error == ErrorCode.unknown_server_error):
                self.stage.oracle.end(transaction, "unknown")
            return self._recover(transaction, f"EndTxn is refused with {error_name(error)}")
        self.stage.oracle.end(transaction, "committed" if is_commit else "aborted")
        self.ended = session
        self.session = Session(session.id, session.epoch, session.sequences)
        if response.get("producer_id", -1) >= 0:  # with version 2, each transaction has a new epoch
            self.session = Session(response["producer_id"], response["producer_epoch"])
        return transaction.state

    def repeat(self) -> str:
        """Send the last EndTxn once more, as if its response had been lost. Its markers may still be under way."""
        is_next_open = self.session and self.session.transaction
        if self.ended is None or self.ended.transaction is None or is_next_open:
            raise Skipped("no transaction has just ended")
        return self._end_at_once(self.ended, is_commit=self.ended.transaction.state == "committed")

    def abort_empty(self) -> str:
        """Abort before anything was sent, which version 2 allows. The last markers may still be under way."""
        if self.session is None or self.session.transaction is not None:
            raise Skipped("no transaction has just ended")
        return self._end_at_once(self.session, is_commit=False)

    def _end_at_once(self, session: Session, *, is_commit: bool) -> str:
        busy = [ErrorCode.concurrent_transactions]
        response = self._send_request(self.route, "EndTxn", session, {"committed": is_commit}, final=busy)
        if (error := error_of(response)) in (*FENCED, ErrorCode.invalid_txn_state):
            raise Violated("fenced_by_itself", f"EndTxn is refused with {error_name(error)}")
        if not error and session is self.session:
            self.ended = None
            self.session = Session(response["producer_id"], response["producer_epoch"])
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
        if any(write.state == "open" for write in writes) or self.stage.oracle.cleanup:
            raise Skipped("another transaction hides the end of this one")
        offsets = [write.offset for write in writes if write.offset is not None and write.transaction]
        last_offset = max(offsets, default=NO_OFFSET)

        def check_ended() -> None:
            if (end := Reader(self.stage).fetch(partition, 0, COMMITTED).end) <= last_offset:
                raise Violated(rule, f"read_committed stops at offset {end} of t-{partition}", may_pass=True)

        self.stage.eventually(check_ended, seconds)

    def _start_short(self) -> tuple[Session, float]:
        """A new instance with a short timeout, and how long the broker has to abort its transaction."""
        seconds = min(self.stage.cluster.patience / 3, SHORT_SECONDS_MAX)
        session = self._start(timeouts_ms=(round(1000 * seconds),))
        return session, seconds + 2 * self.stage.cluster.patience

    def _hang(self, session: Session) -> bool:
        """Leave the transaction of an instance to its timeout. Returns False if another one has taken over."""
        if self.session is not session or session.transaction is None:
            return False
        self.stage.oracle.end(session.transaction, "aborted")
        self.zombie = session
        self.session = None
        return True

    def abandon(self, partition: int) -> str:
        """A new instance writes a batch and hangs until the broker has aborted its transaction."""
        session, seconds = self._start_short()
        summary = self.send(partition)
        if self._hang(session):
            self._await_marker(partition, seconds, "never_timed_out")
        return f"{summary}, which times out"

    def abandon_offsets(self) -> str:
        """A new instance commits only an offset, and hangs. The group must have one already."""
        session, seconds = self._start_short()
        summary = self.offsets(0)
        reader = Reader(self.stage)

        def check_stable() -> None:
            if reader.committed_offset(0) is None:
                raise Violated("never_timed_out", "the offset of t-0 is unstable", may_pass=True)

        is_open = reader.committed_offset(0) is None
        if not (is_open and self._hang(session)):
            self._start()
            raise Skipped("OffsetFetch does not show that the transaction is open")
        self.stage.eventually(check_stable, seconds)
        return f"{summary}, which times out"

    def _zombie_session(self) -> Session:
        if self.zombie is None or self.zombie.transaction is None or self.zombie.transaction.state != "aborted":
            raise Skipped("no earlier instance was in a transaction")
        return self.zombie

    def zombie_send(self, partition: int) -> str:
        """The instance before the current one goes on with its transaction."""
        zombie = self._zombie_session()
        if error := self._add_partitions(zombie, partition):
            return f"refused with {error_name(error)}"
        return self.producer.expect_refusal(self.producer.build(zombie, partition), "zombie_accepted")

    def zombie_commit(self) -> str:
        """The zombie commits its transaction."""
        return self._expect_fenced("EndTxn", self._zombie_session(), {"committed": True})

    def zombie_init(self) -> str:
        """The zombie asks for its next epoch, as after an error."""
        if self.zombie is None or self.session is None:
            raise Skipped("there is no earlier instance")
        return self._expect_fenced("InitProducerId", self.zombie, {"transaction_timeout": TIMEOUTS_MS[-1]})

    def _expect_fenced(self, api: str, zombie: Session, fields: Fields) -> str:
        self._threatened = self.session.transaction if self.session else None
        error = error_of(self._send_request(self.route, api, zombie, fields, is_main=True))
        if not error:
            raise Violated("zombie_accepted", f"{api} of the old epoch {zombie.epoch} succeeds")
        return f"refused with {error_name(error)}"

    def close(self) -> None:
        """Leave no transaction open."""
        if self.session is not None and self.session.transaction is not None:
            self._send_request(self.route, "EndTxn", self.session, {"committed": False})
