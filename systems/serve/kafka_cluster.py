"""The fixture `kafka_cluster`: the reference cluster for real clients, with faults on demand.

    kafka_cluster.create_topic("orders", partitions=3)
    kafka_cluster.lose_next_response("Produce")
    place_order(kafka_cluster.bootstrap_servers)
    assert len(kafka_cluster.read("orders")) == 1

The brokers run in a thread of their own, so tests may block, or have an event loop. Under
`@pytest.mark.interleave`, they run in virtual time.
"""

import inspect
import warnings
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple, Self

from logproof.checkers.host.begun import End, NothingExamined, begin
from logproof.checkers.results.verdict import UserError
from logproof.model.client.partitioner import partition_of
from logproof.systems.serve.broker_drivers import BrokerThread, SimulatedBrokers
from logproof.systems.wire.apis.call import Call, Disconnect
from logproof.systems.wire.apis.records import has_records
from logproof.systems.wire.apis.table import APIS, REFUSABLE, error_code
from logproof.systems.wire.codec import Fields
from logproof.systems.wire.control import Control, StoredRecord, until
from logproof.systems.wire.listeners import Listeners, Serve
from logproof.systems.wire.recording import Recording
from logproof.systems.wire.settings import text_of
from logproof.testing.recorded_history import RecordedHistory

LOSE_RESPONSE: Final = 0
"""Stands in place of an error code if the response is to be lost."""
Value = bytes | str | None


class PlannedFault(NamedTuple):
    """What happens to the next request of some API."""

    error: int
    must_strike: bool


class KafkaCluster:
    """Three brokers, numbered from 0, on 127.0.0.1: on free ports, or on `port` and the next two.

    The fixtures `kafka_cluster` and `shared_kafka_cluster` give one. Elsewhere, use it in `with`, or call `close`.

    `settings` have Kafka's names. With `users` and their passwords, clients must log in by SASL. With `tls`, they must
    speak TLS, and trust the certificate in `ca_file`.

    A test fails if a fault never strikes, unless that fault has `must_strike=False`. It also fails for a request that
    these brokers don't serve, and for a setting without an effect here, if a client of Kafka could notice its effect.
    """

    def __init__(  # noqa: PLR0913 - all are options
        self,
        history_path: Path | None = None,
        settings: Mapping[str, object] | None = None,
        *,
        users: Mapping[str, str] | None = None,
        tls: bool = False,
        port: int = 0,
        driver: SimulatedBrokers | None = None,
    ) -> None:
        if tls and driver is not None:
            raise UserError("kafka_cluster has no TLS under @pytest.mark.interleave")
        self._folder = TemporaryDirectory(prefix="logproof-") if tls or history_path is None else None
        folder = Path(self._folder.name if self._folder else "")
        self.ca_file = str(folder / "ca.pem") if tls else None
        self.history = RecordedHistory(history_path or folder / "history.jsonl")
        """What the brokers were sent and have served, with the assertions of the fixture `history`."""
        self._recording = Recording(self.history.record)
        self._planned_faults: dict[str, list[PlannedFault]] = defaultdict(list)
        self._has_rebalanced: dict[str, bool] = {}
        """For each group that `rebalance` was to hit, whether it ever had members then."""
        self._problems: list[str] = []
        self._needless_settings = set[str]()
        self._driver = driver or BrokerThread(port)
        try:
            self._control: Control = self._run(
                lambda: Control(transaction_version=1, settings=settings, is_checked=driver is None)
            )
            self._control.cluster.warn = self._problems.append
            self._listeners = Listeners(self._control.new_endpoints(), self._intercept, self._problems.append)
            self._listeners.require_login(users or {})
            if self.ca_file:
                Path(self.ca_file).write_bytes(self._listeners.require_tls())
            self._run(self._control.start)
            self._driver.listen(self._listeners)
        except BaseException:
            self._release(keep=False)
            raise
        self.bootstrap_servers = self._listeners.bootstrap_servers
        self._is_closed = False
        begin(self._judge)

    # -- records

    def create_topic(
        self, name: str, partitions: int = -1, replicas: int = -1, config: Mapping[str, object] | None = None
    ) -> None:
        """Create a topic. -1 is the default of the brokers. `config` has Kafka's names, such as `cleanup.policy`."""
        texts = {key: text_of(value) for key, value in (config or {}).items()}
        self._run(self._control.create_topic, name, partitions, replicas, texts)

    def write(self, topic: str, values: Iterable[Value], key: Value = None, partition: int | None = None) -> int:
        """Append records with one key, as one batch. Returns the first offset. The partition follows from the key."""
        is_single_value = isinstance(values, str | bytes)
        entries = [] if is_single_value else [(as_bytes(key), as_bytes(value)) for value in values]
        if not entries:
            raise UserError(f"kafka_cluster.write({topic!r}, {values!r}): give a list of one or more values")

        async def write() -> int:
            ids = self._control.partitions(topic)
            key_bytes = as_bytes(key)
            index = partition
            if index is None:
                index = 0 if key_bytes is None else partition_of(key_bytes, len(ids))
            batch = self._control.batch_of(entries)
            sends = self._recording.send(self._recording.key_of(topic, ids[0], index), batch)
            offset = await self._control.write(topic, index, batch)
            self._recording.complete(sends, offset, is_acknowledged=True)
            return offset

        return int(self._run(write))

    def read(self, topic: str, partition: int | None = None) -> list[StoredRecord]:
        """All that a consumer with read_committed can read now, of one partition or of one after the other."""

        def read() -> list[StoredRecord]:
            ids = self._control.partitions(topic)
            stored = list[StoredRecord]()
            indexes = range(len(ids)) if partition is None else (partition,)
            for index in indexes:
                records = self._control.read(topic, index)
                self._recording.poll("read", self._recording.key_of(topic, ids[0], index), 0, records)
                stored += records
            return stored

        return list(self._run(read))

    def committed(self, group: str, topic: str) -> dict[int, int]:
        """The committed offset of each partition that has one."""
        return dict(self._run(self._control.committed, group, topic))

    def leader(self, topic: str, partition: int = 0) -> int:
        """The broker that leads a partition."""
        return int(self._run(self._control.leader, topic, partition))

    def ignore_settings(self, *names: str) -> None:
        """Let a test pass although these settings have no effect here."""
        self._needless_settings.update(names)

    # -- faults

    def kill_broker(self, broker: int) -> None:
        """Stop a broker. Others take over its partitions at once."""
        self._run(self._control.cluster.kill, self._require_broker(broker))

    def restart_broker(self, broker: int) -> None:
        """Start a broker that was killed, and wait until it is in sync."""
        self._run(self._control.cluster.restart, self._require_broker(broker))
        self._run(self._catch_up, broker)

    def isolate_broker(self, broker: int) -> None:
        """Cut a broker off from the other brokers. Clients still reach it, and it believes that it still leads."""
        self._run(self._control.cluster.cut_off, self._require_broker(broker))

    def reconnect(self, broker: int) -> None:
        """End the isolation of a broker, and wait until the broker is in sync."""
        self._run(self._control.cluster.reconnect, self._require_broker(broker))
        self._run(self._catch_up, broker)

    def move_leader(self, topic: str, partition: int = 0) -> int:
        """Let another broker lead a partition. Returns it."""
        leader = self._run(lambda: self._control.cluster.move_leader(self._control.partition(topic, partition)))
        if leader is None:
            raise UserError(f"{topic}-{partition} has no other replica that is in sync")
        return int(leader)

    def lose_next_response(self, api: str = "Produce", *, must_strike: bool = True) -> None:
        """Carry out the next request of a kind, but close its connection. Only fetches that return records count."""
        self._plan(api, [known.name for known in APIS.values()], PlannedFault(LOSE_RESPONSE, must_strike))

    def refuse_next(
        self, api: str = "Produce", error: str | int = "NOT_ENOUGH_REPLICAS", *, must_strike: bool = True
    ) -> None:
        """Respond to the next request of a kind with an error, by its name or its code, and do not carry it out."""
        self._plan(api, REFUSABLE, PlannedFault(error_code(error), must_strike))

    def rebalance(self, group: str, *, must_strike: bool = True) -> None:
        """Begin a rebalance. Members notice with their next heartbeat. Nothing happens in a group without members."""
        has_struck = self._run(self._control.rebalance, group)
        if has_struck or must_strike:
            self._has_rebalanced[group] = has_struck or self._has_rebalanced.get(group, False)

    # -- its life

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_exception: object) -> None:
        self.close(keep=kind is not None)

    def describe_warnings(self) -> str:
        """The malformed requests so far, settings without effect, and unread records that retention has deleted."""
        return "\n".join(dict.fromkeys(self._problems))

    def close(self, *, keep: bool = False) -> None:
        """Stop the brokers. Unless the history is kept, raise AssertionError where the end of a test would."""
        __tracebackhide__ = True
        has_failed = True
        try:
            self._judge(End.WITHOUT_PASS if keep else End.OF_ALL)
            has_failed = keep
        finally:
            self._stop(keep=has_failed)
        if not keep:
            for text in dict.fromkeys(self._problems):
                warnings.warn(f"kafka_cluster: {text}", stacklevel=2)

    def _judge(self, end: End) -> None:
        """Raise AssertionError if there is no verdict, or if the last assertions on the history no longer hold."""
        __tracebackhide__ = True
        if self._is_closed:
            return
        planned = self._planned_faults
        idle = [
            f"no {api} came for a fault that was planned"
            for api in planned
            if any(one.must_strike for one in planned[api])
        ]
        idle += (f"rebalance({name!r}) found no member" for name, has in self._has_rebalanced.items() if not has)
        self._has_rebalanced.clear()
        for faults in list(planned.values()):  # the next test on a shared cluster does not expect them
            faults[:] = (one for one in faults if not one.must_strike)
        cluster = self._control.cluster
        differences = self._run(cluster.differences.take, cluster.model, self._needless_settings)
        if end is End.WITHOUT_PASS:
            self.history._last_checks.forget()
        elif differences:
            raise NothingExamined(f"no verdict, since Kafka may behave otherwise: {'; '.join(differences)}")
        elif idle:
            raise NothingExamined(f"no verdict: {'; '.join(idle)}. If that may happen, pass must_strike=False")
        elif end is not End.OF_THE_BODY:
            self.history._last_checks.repeat()

    def _stop(self, *, keep: bool) -> None:
        self._is_closed = True
        try:
            self._run(self._listeners.close)
            self._run(self._control.cluster.close)
        finally:
            self._release(keep=keep)

    def _release(self, *, keep: bool) -> None:
        self._driver.close()
        self.history.close(keep=keep)
        if self._folder is not None:
            self._folder.cleanup()

    def _run(self, function: Callable[..., Any], *arguments: object) -> Any:
        async def call() -> Any:
            result = function(*arguments)
            return await result if inspect.isawaitable(result) else result

        return self._driver.run(call())

    def _require_broker(self, broker: int) -> int:
        if broker not in self._control.cluster.brokers:
            raise UserError(f"kafka_cluster has the brokers 0, 1 and 2, not {broker!r}")
        return broker

    async def _catch_up(self, broker: int) -> None:
        cluster = self._control.cluster

        def is_in_sync() -> bool:
            states = (state for _, state in cluster.model.metadata.partitions_at(broker) if state.leader is not None)
            return broker not in cluster.model.metadata.fenced and all(broker in state.isr for state in states)

        await until(lambda: broker in cluster.down | cluster.cut or is_in_sync(), f"broker {broker} to be in sync")

    def _plan(self, api: str, possible: Iterable[str], fault: PlannedFault) -> None:
        if api not in possible:
            raise UserError(f"kafka_cluster has no such fault for {api!r}, but for {', '.join(possible)}")
        self._run(lambda: self._planned_faults[api].append(fault))

    async def _intercept(self, call: Call, serve: Serve) -> Fields | None:
        planned = self._planned_faults.get(call.api)
        is_empty_fetch = False
        if planned and call.api == "Fetch":
            # Only a fetch with records gets a fault. While it waits for them, another one may take that fault.
            is_empty_fetch = not has_records(await serve())
        if not planned or is_empty_fetch:
            return await self._recording.intercept(call, serve)
        call.refusal = planned.pop(0).error
        call.is_carried_out = call.refusal == LOSE_RESPONSE
        response = await self._recording.intercept(call, serve, has_response=call.refusal != LOSE_RESPONSE)
        if call.refusal == LOSE_RESPONSE:
            raise Disconnect
        return response


def as_bytes(value: Value) -> bytes | None:
    """A key or a value."""
    if not isinstance(value, bytes | str | None):
        raise UserError(f"kafka_cluster.write: {value!r} must be bytes, text or None")
    return value.encode() if isinstance(value, str) else value
