"""Lets a failure happen to the reference cluster with given settings, and finds out what it has done to the messages.

One application sends numbered messages to one partition. Each is a batch of its own. The runs are always the same:
messages take 1 ms, and the failure is the only one. Time limits are a few hundred ms, so that little time has to pass.

Source: PartitionChangeBuilder.canElectLastKnownLeader of Apache Kafka, for a partition without any complete replica.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from itertools import accumulate
from typing import Final

from logproof.checkers.audit.settings.risks import Harm, Setup
from logproof.checkers.runs.judges.complaints import acknowledged, read_all
from logproof.checkers.runs.judges.convergence import pending
from logproof.checkers.runs.users import Nobody
from logproof.checkers.simulation.choices import Choices, first_alternatives
from logproof.checkers.simulation.world.faults import Faults, without_faults
from logproof.checkers.simulation.world.links import both_ways
from logproof.checkers.simulation.world.world import World
from logproof.model.client.events import HandleRequest, Send
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.events import Elect, ElectUncleanly, Fence, Restart, ShutDown
from logproof.model.cluster.settings import Settings, one_partition
from logproof.model.cluster.storage import WIPED
from logproof.model.cluster.switches import Switches
from logproof.model.controller.metadata import PartitionState
from logproof.model.deployment import Deployment, System
from logproof.model.events import CLIENT, CONTROLLER, Event, Message
from logproof.model.protocol import ACKS_ALL

LEADER: Final = 0
"""The leader at first."""
IN_FLIGHT: Final = 5
SEND_INTERVAL_MS, STEP_MS, REQUEST_TIMEOUT_MS, PATIENCE_MS = 50, 200, 500, 20_000


def system_of(setup: Setup) -> System:
    """A cluster whose brokers all have the partition, and its producer."""
    producer, lacks_elr = setup.producer, not setup.has_elr
    cluster = Settings(
        setup.replicas,
        one_partition(setup.replicas, setup.min_isr, is_unclean=setup.is_unclean),
        replica_fetch_wait_max_ms=50,
        fetch_size=100,
        switches=Switches(last_replica_standing=lacks_elr),
    )
    sender = ProducerSettings(
        acks=ACKS_ALL if producer.acks == "all" else int(producer.acks),
        enable_idempotence=producer.is_idempotent,
        retries=ProducerSettings().retries if producer.does_retry else 0,
        max_in_flight_requests=IN_FLIGHT,
        batch_size=1,
        linger_ms=0,
        request_timeout_ms=REQUEST_TIMEOUT_MS,
        delivery_timeout_ms=PATIENCE_MS // 2,
        retry_backoff_max_ms=100,
        metadata_max_age_ms=100,
    )
    return System(cluster, (sender,))


class LostDisks(Nobody):
    """A broker that crashes loses its data. See `world.Inhabitants`."""

    def restart(self, node: int) -> Event:
        """Come back without anything."""
        return Restart(node, WIPED)


@dataclass(frozen=True, slots=True)
class Outcome:
    """What became of the acknowledged messages, which are numbered in the order in which they were sent."""

    acknowledged: int
    harmed: Mapping[Harm, list[int]]
    """Those that are not in the log, those that are there twice, and those whose first copy follows a later one's."""


class Run:
    """A cluster whose application sends whenever it knows the outcome of all that it has sent."""

    def __init__(self, setup: Setup, faults: Faults | None = None, choices: Choices | None = None) -> None:
        """Begin, and send some messages."""
        self.setup, self.system = setup, Deployment(system_of(setup))
        self.world = World(self.system, LostDisks(), faults or without_faults(), choices or first_alternatives())
        self.partition = self.system.cluster.partitions[0]
        self.brokers = range(setup.replicas)
        self.story: list[tuple[int, str]] = []
        """What has happened, and when."""
        self.is_sending = True
        self.next_messages = Send(CLIENT, IN_FLIGHT + 1 if setup.producer.is_pipelined else 1)
        self.world.after(SEND_INTERVAL_MS, self.send)
        self.wait()

    @property
    def state(self) -> PartitionState:
        """The partition as the controller knows it."""
        return self.partition.state

    def send(self) -> None:
        """Let the application send if it can, now and from now on."""
        if self.is_sending:
            self.world.perform(self.next_messages)
        self.world.after(SEND_INTERVAL_MS, self.send)

    def tell(self, text: str) -> None:
        """Add to the story."""
        self.story.append((self.world.now, text))

    def wait(self, duration_ms: int = STEP_MS) -> None:
        """Let time pass."""
        end = self.world.now + duration_ms
        self.until(lambda: self.world.now >= end)

    def until(self, is_reached: Callable[[], object]) -> None:
        """Let time pass until something is so."""
        end = self.world.now + PATIENCE_MS
        while not is_reached():
            assert self.world.now < end, f"{self.setup} does not go on after {self.story}"
            self.world.run(len(self.world.plan) + 1)

    def isolate(self, brokers: Iterable[int]) -> None:
        """Cut brokers off from all others and from the controller. The producer still reaches them."""
        self.world.cut |= both_ways((one, other) for one in brokers for other in (*self.brokers, CONTROLLER))

    def wipe(self, broker: int) -> None:
        """Crash a broker, and wait until it is back without its data."""
        epoch = self.system.cluster.metadata.broker_epochs[broker]
        self.world.crash_node(broker, SEND_INTERVAL_MS)
        self.until(lambda: self.system.cluster.metadata.broker_epochs[broker] > epoch)

    def hold_requests(self) -> list[Callable[[], object]]:
        """Let the application send, and keep its requests on their way. Returns what delivers each."""
        self.until(lambda: not self.system.senders[0].pending)
        self.system.perform(self.next_messages, self.world.now)
        effects, held = self.system.effects, list[Event]()
        for effect in tuple(effects):
            if isinstance(effect, Message) and isinstance(effect.delivery, HandleRequest) and effect.loss is None:
                effects.remove(effect)
                held.append(effect.delivery)
        self.world.schedule_effects()
        return [partial(self.world.perform, arrival) for arrival in held]

    def knows_leader(self, broker: int) -> bool:
        """Whether a broker has read who leads now."""
        return self.partition.replicas[broker].state.leader_epoch == self.state.leader_epoch

    def finish(self) -> Outcome:
        """End all faults, wait until all replicas are equal, and read the log."""
        self.world.calm_down()
        self.wait()
        if not self.state.isr and not self.state.elr:
            last = next(it.leader for it in reversed(self.partition.states) if it.leader is not None)
            self.until(lambda: self.state.leader is not None or self.world.perform(ElectUncleanly(0, last)))
            self.tell(f"no replica is known to be complete, so broker {self.state.leader} is elected")
            self.wait()
        self.is_sending = False
        self.until(lambda: not self.system.senders[0].pending)
        self.wait()
        self.until(lambda: pending(self.system.cluster) is None)
        self.tell("all brokers are connected and have the same log")
        (read,) = read_all(self.system, self.world.now)
        self.system.seen.append(read)
        return outcome_of(sorted(acknowledged(self.system.seen)), [int(it.value or b"") for it in read.records])


def outcome_of(promised: list[int], log: list[int]) -> Outcome:
    """Compare the acknowledged messages with the log."""
    copies, known = Counter(log), set(promised)
    first = [number for number in copies if number in known]
    harmed: dict[Harm, list[int]] = {
        "lost": [number for number in promised if not copies[number]],
        "repeated": [number for number in promised if copies[number] > 1],
        "reordered": sorted(n for n, latest in zip(first, accumulate(first, max), strict=True) if n < latest),
    }
    return Outcome(len(promised), harmed)


# ------------------------------------------------------------------------------------------------------------- failures


def leader_restarts(run: Run) -> None:
    """As in a rolling restart."""
    run.tell("broker 0, the leader, is shut down cleanly and starts again")
    held = run.hold_requests()
    run.world.perform(ShutDown(LEADER))
    run.until(lambda: run.knows_leader(LEADER))
    for deliver in held:
        deliver()
    run.wait()


def leader_cut_off(run: Run) -> None:
    """The producer is on the leader's side."""
    run.tell("broker 0, the leader, is cut off from the other brokers and the controller; the producer reaches it")
    run.isolate([LEADER])
    run.until(lambda: run.state.leader != LEADER)
    run.tell("the controller fences it" + ("" if run.state.leader is None else f", and elects {run.state.leader}"))
    run.wait()


def unclean_election(run: Run) -> None:
    """If every write needs all replicas, one can lack messages only by losing them."""
    *others, last = run.brokers
    if not others:
        return
    if run.setup.min_isr < run.setup.replicas:
        run.tell(f"broker {last} can't reach the leader, and falls out of the ISR; writes go on")
        run.world.cut = both_ways([(LEADER, last)])
        run.until(lambda: last not in run.state.isr)
        run.wait()
    run.tell("the other brokers fail" if last not in run.state.isr else f"all brokers fail, and {last} loses its disk")
    run.isolate(others)
    run.world.cut |= both_ways((broker, CLIENT) for broker in others)
    if last in run.state.isr:
        run.wipe(last)
    run.until(lambda: run.state.leader not in others)
    run.wait()
    run.tell("the partition waits for them" if run.state.leader is None else f"broker {last} is elected")


def last_replica(run: Run) -> None:
    """The followers come back only after the leader has."""
    if run.setup.replicas > 1:
        run.tell("the followers are cut off, until only broker 0, the leader, is in sync")
        run.isolate(run.brokers[1:])
        run.until(lambda: run.state.isr == {LEADER} and len(run.system.cluster.metadata.fenced) == len(run.brokers) - 1)
        run.wait()
    run.tell("broker 0 crashes, and comes back without its data")
    run.wipe(LEADER)
    run.wait()
    if run.state.leader == LEADER:
        run.tell("it is elected again")


def lost_answer(run: Run) -> None:
    """Requests still arrive."""
    run.tell("the answers of the leader are lost, until a request of the producer has timed out")
    run.world.cut = frozenset({(LEADER, CLIENT)})
    run.wait(REQUEST_TIMEOUT_MS + SEND_INTERVAL_MS)


def refused_request(run: Run) -> None:
    """With a single replica, the same broker leads again at once."""
    first, *later = run.hold_requests()
    run.tell("the leader is fenced for a moment, and refuses the first of the requests that are under way")
    run.world.perform(Fence(LEADER))
    run.until(lambda: run.knows_leader(LEADER))
    first()
    run.until(lambda: run.state.leader is not None and run.knows_leader(run.state.leader))
    if run.state.leader != LEADER:
        run.wait()
    run.tell(f"broker {run.state.leader} is elected, and the other requests arrive at broker 0")
    for deliver in later:
        deliver()


def slow_request(run: Run) -> None:
    """The second election is that of the preferred leader."""
    if run.setup.replicas == 1:
        return
    held = run.hold_requests()
    run.tell("requests to broker 0 are slow; meanwhile broker 1 is elected, and gets the next messages")
    run.is_sending = False
    run.world.perform(Elect(0, LEADER + 1))
    run.wait()
    run.world.perform(run.next_messages)
    run.wait(SEND_INTERVAL_MS)
    run.tell("broker 0 is elected again, and the slow requests arrive")
    run.world.perform(Elect(0, LEADER))
    run.until(lambda: run.knows_leader(LEADER))
    for deliver in held:
        deliver()


SCRIPTS: Final[Mapping[str, Callable[[Run], None]]] = {
    "leader-restarts": leader_restarts,
    "leader-cut-off": leader_cut_off,
    "unclean-election": unclean_election,
    "last-replica": last_replica,
    "lost-answer": lost_answer,
    "refused-request": refused_request,
    "slow-request": slow_request,
}
"""What happens in each of `risks.FAILURES`."""
