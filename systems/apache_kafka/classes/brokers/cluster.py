"""Three brokers and a controller of Apache Kafka's own classes. It tells what happens, and checks replication.

The topic `t` and `__transaction_state` have one partition each.

Source: ReplicaManager, Partition, UnifiedLog, ReplicaFetcherThread and TransactionCoordinator, run by
`java/BrokerDriver.java`.
Left out: KafkaApis and the network layer; time-outs in purgatories; races between threads.
"""

from collections import deque
from collections.abc import Callable, Mapping
from typing import Final

import msgspec

from logproof.checkers.reference.log.checks.records.removals import DELETIONS_MOVE_THE_START
from logproof.checkers.reference.replication.fuzzers.controller.calls import Partition, Replicas
from logproof.checkers.results.violation import Property, PropertyViolated
from logproof.systems.apache_kafka.classes.brokers.followed_replicas import FollowedReplicas
from logproof.systems.apache_kafka.classes.brokers.logs import LogChecker
from logproof.systems.apache_kafka.classes.brokers.markers import MarkerFaults
from logproof.systems.apache_kafka.classes.brokers.state import (
    CONTROLLER,
    Entry,
    Message,
    Response,
    State,
    TransactionWrite,
)
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.classes.exchanges import Received, Sent
from logproof.systems.apache_kafka.classes.jvm import SOURCES, Jvm
from logproof.systems.apache_kafka.classes.random_requests import Data, Drawn

EQUAL = Property("REP-4", "followers_get_the_leaders_log", "when faults have ended, all replicas have the same log")
CONVERGES = Property("REP-8.isr", "isrs_grow_back", "when faults have ended, there is a leader and the ISR is full")
EXPIRES = Property("LOG-7", "expired_segments_are_removed", "retention removes a segment that is old and committed")
NO_EXCEPTION = Property("REP-8", "brokers_throw_nothing", "a broker throws no exception at a valid event")

BROKERS: Final = range(3)
TOPIC: Final = "t"
TRANSACTIONS_TOPIC: Final = "__transaction_state"
LAG_MS: Final = 31_000
"""A little more than replica.lag.time.max.ms."""
RETENTION_MS: Final = 600_000
TRANSACTION_TIMEOUT_MS: Final = 61_000
ID_EXPIRATION_MS: Final = 3_601_000
ALL_RECORDS: Final = 1 << 40
SOURCE_NAMES: Final = (
    "BrokerDriver", "BrokerApis", "DrivenBroker", "DrivenLog", "DrivenTransactions",
    "ControllerDriver", "ControllerApis",
)  # fmt: skip
DECODER: Final = msgspec.json.Decoder(State)


class KafkaBrokers(Jvm):
    """A JVM with the brokers."""

    def __init__(self, build: KafkaBuild) -> None:
        super().__init__(build, *(SOURCES / f"{name}.java" for name in SOURCE_NAMES))

    def perform(self, event: Mapping[str, object]) -> State:
        return DECODER.decode(self.exchange(event))


class Cluster:
    """One run. Each method is an event, or a few, and does nothing if that is impossible now."""

    def __init__(
        self, jvm: KafkaBrokers, log_step: Callable[[object], None], transaction_version: int = 2, min_isr: int = 2
    ) -> None:
        self.jvm = jvm
        self.log_step = log_step
        begin = {"brokers": len(BROKERS), "transaction_version": transaction_version}
        self.min_isr = min_isr
        self.state = jvm.perform({"call": "Begin", "min_isr": min_isr, "retention_ms": RETENTION_MS, **begin})
        self.running = set(BROKERS)
        self.fenced = set[int]()
        self.crashed = set[int]()
        self.metadata: dict[int, dict[str, Partition]] = {self.state.metadata_offset: {}, 0: {}}
        """The partitions at each offset of the metadata log."""
        self.read_offsets = dict.fromkeys(BROKERS, 0)
        self.responses: dict[int, Response] = {}
        self.awaited_values: dict[int, str] = {}
        self.transaction_writes = deque[TransactionWrite]()
        self.logs = LogChecker()
        self.replicas = FollowedReplicas(min_isr, log_step, self.logs.losses)
        self.request_count = 0
        self.events = 0
        self.markers = MarkerFaults()
        for broker in BROKERS:
            self.perform("Start", broker=broker)

    def perform(self, call: str, **fields: object) -> None:
        """Carry out an event, tell what it has changed, and check the properties."""
        self.events += 1
        before = self.state
        state = self.jvm.perform({"call": call, **fields})
        self.state = state
        if rule := NO_EXCEPTION.fails_if(state.exception):
            raise PropertyViolated(rule.violated(f"{call} throws {state.exception}"))
        self.metadata[state.metadata_offset] = state.partitions
        for topic, partition in state.partitions.items():
            if partition != before.partitions.get(topic):
                self.log_step(f"  {topic}-0 has {partition}, in leader epoch {partition.leader_epoch}")
        awaits_isr = call == "Request" and self.request_count in self.awaited_values
        self.logs.commit(state.replicas)
        for response in state.responses:
            self.take_response(response)
        self.transaction_writes += state.transaction_writes
        self.markers.follow(before, state, fields.get("message") if call == "Deliver" else None)
        if state.skips_marker:
            self.log_step(f"  the coordinator skips the marker of {TOPIC}-0, which has no leader")
        for broker, replica in state.before_truncation.items():
            self.logs.check_follower(broker, replica)
            if broker in self.logs.truncations and (truncated := state.replicas[broker]):
                self.logs.truncations[broker].add(len(truncated.log))
        if state.replicas != before.replicas:
            self.tell_logs(before)
        self.replicas.gap_end = self.logs.deletable_end
        self.replicas.follow({"call": call, **fields}, before, state, awaits_isr=awaits_isr)
        if state.replicas != before.replicas:
            self.logs.check({broker: replica for broker, replica in enumerate(state.replicas) if replica is not None})
        self.check_leader()

    def take_response(self, response: Response) -> None:
        self.responses[response.id] = response
        if response.data:
            self.log_step(Received(response.data, {self.state.topic_id: TOPIC}))
        value = self.awaited_values.pop(response.id, None)
        if value is not None and response.error != "NONE":
            self.log_step(f"  the response to the Produce of record {value} is {response.error}")
        if value is not None and response.error == "NONE":
            self.log_step(f"  record {value} is acknowledged at offset {response.offset}")
            self.logs.acknowledge(response.offset, value)

    def tell_logs(self, before: State) -> None:
        for broker, (old, new) in enumerate(zip(before.replicas, self.state.replicas, strict=False)):
            if new is not None and new.log != (old.log if old else ()):
                self.log_step(f"  the log of broker {broker} is [{' '.join(entry.value for entry in new.log)}]")

    # -- properties

    def check_leader(self) -> None:
        leader = self.leader() if self.logs.acknowledged or self.logs.committed else None
        if leader is not None and leader in self.running and self.read_offsets[leader]:
            self.logs.check_elected(leader, self.state.replicas[leader])

    def elect_incomplete_candidate(self) -> None:
        """If a member of the ISR or the ELR lacks acknowledged records, stop the others, so that it is elected."""
        partition = self.state.partitions[TOPIC]
        candidates = sorted((partition.isr | partition.elr) & self.running)
        lacking = next((broker for broker in candidates if self.logs.missing_in(self.state.replicas[broker])), None)
        if lacking is not None:
            self.unfence(lacking)
            for broker in BROKERS:
                if broker != lacking:
                    self.stop(broker)

    def check_convergence(self) -> None:
        for topic, partition in self.state.partitions.items():
            is_whole = partition.leader is not None and partition.isr == set(partition.replicas)
            if topic == TOPIC and partition.leader is not None:
                self.logs.finding = self.logs.losses.explain_stuck_followers(self.log_ends_outside_isr())
            CONVERGES.require(is_whole, f"{topic}-0 stays at: {partition}")
        replicas = [self.state.replicas[broker] for broker in self.state.partitions[TOPIC].replicas]
        start = max((replica.log_start for replica in replicas if replica), default=0)
        ends = {replica and (len(replica.log), replica.log[start:]) for replica in replicas}
        EQUAL.require(len(ends) == 1, "the logs stay different")

    def log_ends_outside_isr(self) -> dict[int, int]:
        partition = self.state.partitions[TOPIC]
        replicas = {broker: self.state.replicas[broker] for broker in partition.replicas if broker not in partition.isr}
        return {broker: len(replica.log) if replica else 0 for broker, replica in replicas.items()}

    # -- the controller

    def leader(self, topic: str = TOPIC) -> int | None:
        return self.state.partitions[topic].leader

    def create_topic(self, topic: str, replicas: Replicas) -> None:
        self.log_step(f"{topic} is created with min.insync.replicas={self.min_isr}")
        self.perform("CreateTopic", topic_name=topic, assignment=[replicas], min_isr=self.min_isr)

    def reassign(self, topic: str, replicas: Replicas) -> None:
        if replicas != self.state.partitions[topic].replicas:
            self.log_step(f"{topic}-0 is reassigned")
            self.perform("Reassign", topic_name=topic, partition=0, target=replicas)

    def prefer(self, topic: str, broker: int) -> None:
        """Make a replica the first one, which the controller prefers as leader."""
        replicas = self.state.partitions[topic].replicas
        self.reassign(topic, tuple(sorted(replicas, key=lambda other: other != broker)))

    def elect(self, topic: str, broker: int) -> None:
        if broker in self.state.partitions[topic].isr and broker != self.leader(topic):
            self.prefer(topic, broker)
            self.log_step(f"the preferred leader of {topic}-0 is elected")
            self.perform("Elect", topic_name=topic, partition=0, is_unclean=False)

    def add_anew(self, topic: str, follower: int) -> None:
        """Remove a follower and add it again, if all replicas are in sync and min.insync.replicas can spare one."""
        partition = self.state.partitions[topic]
        can_spare_one = partition.isr == set(partition.replicas) and len(partition.isr) > self.min_isr
        if can_spare_one and follower in partition.isr and follower != partition.leader:
            self.reassign(topic, tuple(broker for broker in partition.replicas if broker != follower))
            self.read_metadata(follower)
            self.reassign(topic, partition.replicas)

    def fence(self, broker: int) -> None:
        if broker not in self.fenced:
            self.log_step(f"the session of broker {broker} expires")
            self.fenced.add(broker)
            self.perform("ExpireSession", broker=broker)

    def unfence(self, broker: int) -> None:
        if broker in self.fenced and broker in self.running:
            self.log_step(f"broker {broker} is unfenced")
            self.fenced.remove(broker)
            self.perform("Heartbeat", broker=broker)

    # -- brokers

    def read_metadata(self, broker: int, offset: int | None = None) -> None:
        """Let a broker read the metadata log at once, up to an offset or its end."""
        offset = self.state.metadata_offset if offset is None else offset
        if broker not in self.running or offset <= self.read_offsets[broker]:
            return
        old = self.metadata[self.read_offsets[broker]].get(TOPIC)
        new = self.metadata[offset].get(TOPIC)
        is_returning = old and new and old.leader == new.leader == broker and new.leader_epoch > old.leader_epoch + 1
        if is_returning and (replica := self.state.replicas[broker]):
            self.logs.losses.note_returning_leader(broker, replica)
        epochs = " and ".join(
            f"{topic}-0 in leader epoch {known.leader_epoch}" for topic, known in self.metadata[offset].items()
        )
        self.log_step(f"broker {broker} reads the metadata log: {epochs}")
        self.read_offsets[broker] = offset
        with self.replicas.reading(broker, new, lambda: self.state.replicas[broker]):
            self.perform("ReadMetadata", broker=broker, offset=offset)

    def stop(self, broker: int) -> None:
        if broker in self.running:
            self.log_step(f"broker {broker} stops cleanly")
            self.running.remove(broker)
            self.perform("Stop", broker=broker)
            if broker not in self.fenced:
                self.fenced.add(broker)
                self.perform("ShutDown", broker=broker)

    def crash(self, broker: int, kept: int = ALL_RECORDS, *, loses_derived_files: bool = False) -> None:
        """Kill a broker. Its log of the topic keeps the records before an offset."""
        if broker in self.running:
            loss = "" if kept == ALL_RECORDS else f", and loses its records from offset {kept} on"
            if loses_derived_files:
                loss += ", and loses its indexes, its snapshots of producers and its checkpoint of leader epochs"
            self.log_step(f"broker {broker} crashes{loss}")
            self.running.remove(broker)
            self.crashed.add(broker)
            self.perform("Crash", broker=broker, kept=kept, loses_derived_files=loses_derived_files)

    def restart(self, broker: int) -> None:
        """Start a broker that is down. It stays fenced."""
        if broker not in self.running:
            self.fence(broker)
            self.log_step(f"broker {broker} starts")
            self.perform("Register", broker=broker, is_clean=broker not in self.crashed)
            self.perform("Start", broker=broker)
            self.crashed.discard(broker)
            self.logs.truncations.setdefault(broker, set())
            self.running.add(broker)
            self.read_offsets[broker] = 0
            self.read_metadata(broker)

    def poll(self, *brokers: int, holds_fetches_back: bool = False) -> None:
        """Let each thread of some brokers send what it has to send. Fetches that can't bring news may be left out."""
        self.perform("Poll", brokers=sorted(self.running.intersection(brokers)), holds_fetches_back=holds_fetches_back)

    def check_isr(self, broker: int, ms: int = LAG_MS) -> None:
        """Let time pass, by default so much that a follower lags, and a broker check the ISRs of its partitions."""
        if broker in self.running:
            self.log_step(f"{ms / 1000:g} s pass, and broker {broker} checks its ISRs")
            self.perform("Wait", ms=ms)
            self.perform("CheckIsr", broker=broker)

    def check_transactions_after(self, ms: int) -> None:
        self.perform("Wait", ms=ms)
        self.perform("CheckTransactions", broker=self.leader(TRANSACTIONS_TOPIC))

    def time_out_transactions(self) -> None:
        self.log_step("the time-out of an open transaction passes")
        self.check_transactions_after(TRANSACTION_TIMEOUT_MS)

    def expire_transactional_ids(self) -> None:
        self.log_step("transactional.id.expiration.ms passes")
        self.check_transactions_after(ID_EXPIRATION_MS)

    # -- the log of the topic

    def delete_records(self, kept: int = 0) -> None:
        """Ask the leader to delete the records up to its high watermark, but for the last `kept` of these."""
        leader = self.leader()
        if leader is not None and (replica := self.state.replicas[leader]):
            offset = max(replica.high_watermark - kept, replica.log_start)
            self.log_step(f"broker {leader} is asked to delete the records before offset {offset}")
            self.logs.deletable_end = max(self.logs.deletable_end, offset)
            self.request(leader, "DeleteRecords", offset=offset)
            if replica.leads and (after := self.state.replicas[leader]):
                DELETIONS_MOVE_THE_START.require_equal(f"the log start of broker {leader}", after.log_start, offset)

    def roll_segment(self, broker: int) -> None:
        if self.state.replicas[broker]:
            self.log_step(f"broker {broker} begins a new segment")
            self.perform("RollSegment", broker=broker)

    def apply_retention(self, broker: int) -> None:
        """Let all records grow too old, and a broker remove the segments that are committed."""
        if replica := self.state.replicas[broker]:
            self.log_step(f"retention.ms passes, and broker {broker} removes its old segments")
            self.logs.deletable_end = max(self.logs.deletable_end, replica.high_watermark)
            self.perform("Wait", ms=RETENTION_MS + 1)
            self.perform("ApplyRetention", broker=broker)
            if (expired_end := replica.end_of_first_segment()) and (after := self.state.replicas[broker]):
                EXPIRES.require(after.log_start >= expired_end, f"broker {broker} keeps a segment that has expired")

    def read_committed(self, **fields: object) -> tuple[tuple[Entry, ...], Response]:
        """The leader's log, and its response to a consumer with read_committed."""
        leader = self.leader()
        assert leader is not None, "the cluster has converged"
        replica = self.state.replicas[leader]
        assert replica is not None
        return replica.log, self.responses[self.request(leader, "Fetch", offset=replica.log_start, **fields)]

    # -- messages

    def request(self, broker: int, api: str, **fields: object) -> int:
        """Deliver the request of a client to a running broker. Returns the id that its response will have."""
        self.request_count += 1
        if api == "Produce" and fields.get("acks") != 1:
            self.awaited_values[self.request_count] = str(fields["value"])
        self.perform("Request", broker=broker, api=api, id=self.request_count, **fields)
        return self.request_count

    def send(self, broker: int, request: Drawn) -> Data | None:
        """Deliver a request from Kafka's schemas. Returns its response, unless that waits."""
        names = {self.state.topic_id: TOPIC}
        self.log_step(Sent(f"at broker {broker}, {request.api} v{request.version}", request.data, names))
        response_id = self.request(broker, "Schema", name=request.api, version=request.version, data=request.data)
        return self.responses[response_id].data if response_id in self.responses else None

    def deliver(self, message: Message) -> None:
        """Let a message arrive. It is lost if its receiver is down."""
        if message.receiver in self.running or message.receiver == CONTROLLER:
            self.log_step(f"{message} arrives{'' if message.is_awaited else ', though its sender has given it up'}")
            self.perform("Deliver", **message.fields)
        else:
            self.perform("Lose", **message.fields)

    def lose(self, message: Message) -> None:
        self.log_step(f"{message} is lost")
        self.perform("Lose", **message.fields)

    def give_up(self, message: Message) -> None:
        """Let the sender of a message stop waiting for its response. The message may still arrive."""
        self.log_step(f"{message} times out")
        self.perform("GiveUp", **message.fields)
