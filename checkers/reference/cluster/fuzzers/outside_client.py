"""A client beside the applications of a run, through which a fuzzer sends any request.

Each of its requests must get exactly one response. After the faults, it must be served.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

from logproof.checkers.reference.cluster.checks.brokers_alone import NEED_CORRECT_CLIENTS
from logproof.checkers.reference.cluster.fuzzers.applications import can_commit
from logproof.checkers.reference.cluster.fuzzers.outcome import outcome_of
from logproof.checkers.reference.replication.rules import HEALTHY_CLUSTERS_SERVE
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import PropertyViolated, Violation, count_examined
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.network.scheduler import PROMPT
from logproof.checkers.simulator.simulation import Simulation
from logproof.checkers.simulator.story.messages import describe_request
from logproof.model import protocol
from logproof.model.cluster.broker import Broker
from logproof.model.cluster.record_service import RecordService
from logproof.model.group.partitions import partitions_of
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.model.outside_events import OutsideRequest
from logproof.model.protocol import ACKS_ALL, NO_EPOCH, Error, Request, Topic
from logproof.model.transactions.coordinator import TransactionCoordinator
from logproof.model.transactions.metadata import State

DECIDED_TRANSACTIONS_END = rule_of("TXN-6.ends", "without faults, a decided transaction completes", "service")
REQUESTS_ARE_ANSWERED = rule_of(
    "REP-8", "a running broker responds to each request once", "service", supports="REP-8.writes"
)
WRONG_BATCHES_ARE_REFUSED = rule_of(
    "LOG-1", "a leader refuses what no producer may send", "service", supports="LOG-1.read"
)
name_rules(globals())


MAY_WAIT: Final = protocol.JoinGroupRequest, protocol.SyncGroupRequest
"""The requests that wait for other members. A later request of the same member takes their place."""
ERRORS_OF_ANY_BATCH: Final = (
    Error.NOT_LEADER_OR_FOLLOWER,
    Error.UNKNOWN_TOPIC_ID,
    Error.NOT_ENOUGH_REPLICAS,
    Error.MESSAGE_TOO_LARGE,  # by the limit of its topic
)
ONE_RECORD: Final = encode(Batch(0, [Record(0, 0, b"k", b"0")]))
ATTEMPTS: Final = 200
PAUSE_MS: Final = 50


class SentRequest(NamedTuple):
    """A request, and the error that a leader must give to it, if it is wrong on purpose."""

    broker: Broker
    service: RecordService
    """The broker's service when the request was sent. If the broker has another one now, it has stopped since."""
    request: Request
    error: Error | None

    @property
    def needs_response(self) -> bool:
        has_no_acks = isinstance(self.request, protocol.ProduceRequest) and self.request.acks == 0
        return self.broker.records is self.service and not has_no_acks and not isinstance(self.request, MAY_WAIT)


class OutsideClient:
    """A client that sends arbitrary requests. Its correlation ids are the positions in `sent`."""

    def __init__(self, simulation: Simulation) -> None:
        self.simulation = simulation
        self.cluster = simulation.cluster
        self.responses = simulation.deployment.responses
        self.sent: list[SentRequest] = []

    def send(self, number: int, request: Request, error: Error | None = None) -> None:
        """Let a request arrive at a broker now, if that runs."""
        broker = self.cluster.brokers[number]
        if self.simulation.scheduler.is_running(number) and not broker.state().has_stopped:
            self.sent.append(SentRequest(broker, broker.records, request, error))
            self.simulation.perform(OutsideRequest.of(number, len(self.sent) - 1, request))

    def run(self, send_round: Callable[[], None], rounds: int) -> Outcome:
        """Send rounds of requests under the faults of the run, and then end the faults."""
        simulation = self.simulation
        simulation.scheduler.caught = Exception
        with count_examined() as examined:
            own_violation = None
            try:
                for _ in range(rounds):
                    send_round()
                simulation.state.is_healed = True
                simulation.scheduler.delivery_outcomes = PROMPT
                simulation.end_faults()
                own_violation = self.check_service()
            except Exception:
                if simulation.scheduler.error is None:  # otherwise the run had ended before, and that is the cause
                    raise
            outcome = outcome_of(simulation, next(self.violations_of_brokers(), own_violation), examined)
        counted = {rule: count for rule, count in examined.items() if rule.name not in NEED_CORRECT_CLIENTS}
        return replace(outcome, examined=counted)

    def violations_of_brokers(self) -> Iterator[Violation]:
        for violation in self.simulation.violations:
            if violation.property not in NEED_CORRECT_CLIENTS:
                yield self.simulation.explain(violation)
        if self.simulation.scheduler.error is not None:  # a check has raised it, or else the caller has stopped
            raise self.simulation.scheduler.error

    def check_service(self) -> Violation | None:
        """Check that the healed cluster serves requests. One that refuses everything breaks no other rule."""
        try:
            self.wait_for_responses()
            self.check_refusals()
            self.move_and_empty(self.use_a_new_topic())
            self.wait_for_markers()
        except PropertyViolated as error:
            return error.violation
        return None

    def wait_for_responses(self) -> None:
        for _ in range(ATTEMPTS):
            if all(count == 1 for _, count in self.count_responses()):
                break
            self.simulation.run_for(PAUSE_MS)
        for request, count in self.count_responses():
            if rule := REQUESTS_ARE_ANSWERED.fails_if(count != 1):
                problem = f"{describe_request(self.simulation.state, request)} has {count} responses"
                raise PropertyViolated(rule.violated(problem))

    def count_responses(self) -> list[tuple[Request, int]]:
        """Each request that needs a response, and how many it has got."""
        counts = Counter(response.request_id.correlation_id for response in self.responses)
        return [
            (sent.request, counts[correlation_id])
            for correlation_id, sent in enumerate(self.sent)
            if sent.needs_response
        ]

    def wait_for_markers(self) -> None:
        """Wait until decided transactions complete. They block readers even if no producer waits for them."""
        ending = set(self.ending_transactions())
        entries = (
            entry for coordinator in self.transaction_coordinators() for entry in coordinator.state().entries.values()
        )
        completed = sum(entry.current.state in (State.COMPLETE_COMMIT, State.COMPLETE_ABORT) for entry in entries)
        DECIDED_TRANSACTIONS_END.count(len(ending) + completed)
        for _ in range(ATTEMPTS):
            if not ending:
                return
            self.simulation.run_for(PAUSE_MS)
            ending.intersection_update(self.ending_transactions())
        if ending:
            transactional_id, _ = min(ending)
            raise PropertyViolated(
                DECIDED_TRANSACTIONS_END.violated(f"transactional id {transactional_id} still waits for its markers")
            )

    def transaction_coordinators(self) -> list[TransactionCoordinator]:
        services = (broker.transactions for broker in self.cluster.brokers if broker.transactions is not None)
        return [coordinator for service in services for coordinator in service.coordinators.values()]

    def ending_transactions(self) -> Iterator[tuple[str, int]]:
        """The ids whose outcome is decided, and since when. Left out are those that need a partition that is down."""
        states = self.cluster.metadata.state().partitions
        for coordinator in self.transaction_coordinators():
            for transactional_id, entry in coordinator.state().entries.items():
                needed = states.keys() & {coordinator.log.partition_id, *partitions_of(entry.current.partitions)}
                if entry.current.is_ending and all(can_commit(states[partition]) for partition in needed):
                    yield transactional_id, entry.since_ms

    def check_refusals(self) -> None:
        for message in self.responses:
            expected = self.sent[message.request_id.correlation_id].error
            if expected is not None and isinstance(message.response, protocol.ProduceResponse):
                for result in message.response.partitions:
                    if result.error not in ERRORS_OF_ANY_BATCH:
                        WRONG_BATCHES_ARE_REFUSED.require_equal(
                            "the error of a wrong batch", result.error.name, expected.name
                        )

    def use_a_new_topic(self) -> int:
        """Create a topic, write to it and read from it. Returns its partition."""
        configs = (("message.timestamp.type", "LogAppendTime"),)
        topic = Topic(
            "last",
            partitions=1,
            replication_factor=1,
            min_insync_replicas=1,
            unclean_leader_election_enable=True,
            configs=configs,
        )
        create = protocol.CreateTopicsRequest((topic,))
        self.send_until_served(create, lambda response: response.errors[0] in (Error.NONE, Error.TOPIC_ALREADY_EXISTS))
        self.simulation.run_until(lambda: topic.name in self.cluster.metadata.state().topics)
        (partition,) = self.cluster.metadata.state().topics[topic.name]
        write = protocol.ProduceRequest(ACKS_ALL, timeout_ms=100, batches=((partition, ONE_RECORD),))
        self.send_until_served(write, lambda response: not response.partitions[0].error)
        read = protocol.FetchRequest((protocol.FetchPartition(partition, 0, NO_EPOCH),), max_wait_ms=0)
        self.send_until_served(read, lambda response: response.partitions[0].records)
        return partition

    def move_and_empty(self, partition: int) -> None:
        """The partition gets another replica, and both delete its records."""
        moved = self.cluster.partitions[partition]
        replicas_first = dict.fromkeys((*moved.state().newest.replicas, *range(len(self.cluster.brokers))))
        two_brokers = tuple(replicas_first)[:2]
        move = protocol.AlterPartitionReassignmentsRequest(((partition, two_brokers),))
        self.send_until_served(
            move, lambda _: (state := moved.state().newest).isr == set(two_brokers) and not state.adding
        )
        delete = protocol.DeleteRecordsRequest((protocol.DeletePartition(partition, offset=1),), timeout_ms=1000)
        self.send_until_served(delete, lambda response: not response.partitions[0].error)

    def send_until_served(self, request: Request, is_served: Callable[[Any], object]) -> None:
        """Send a request to the brokers in turn. Raises PropertyViolated unless one serves it in time."""
        HEALTHY_CLUSTERS_SERVE.count()
        first_id = len(self.sent)
        for attempt in range(ATTEMPTS):
            self.send(attempt % len(self.cluster.brokers), request)
            self.simulation.run_for(min(attempt, PAUSE_MS))
            responses = (
                message.response for message in self.responses if message.request_id.correlation_id >= first_id
            )
            if any(map(is_served, responses)):
                return
        raise PropertyViolated(
            HEALTHY_CLUSTERS_SERVE.violated(f"no broker serves {describe_request(self.simulation.state, request)}")
        )
