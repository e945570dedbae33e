"""The points of a scripted run at which faults are possible, and the faults themselves.

A point is a message with news: one that differs from the last one of its API on its link. So an idle follower's
fetches and an idle member's heartbeats are no points, but a retry is. A write shows as the message that follows it,
and a fault of a broker or a leader at that message strikes between the write and the message's arrival. It is possible
at no further point until the broker has written again, has read metadata, or its group has changed.

| fault | what happens |
|---|---|
| lose | The message never arrives, and whoever waits for it notices that soon. |
| delay | It arrives just after the next change of a leader epoch, a partition epoch or a generation. |
| repeat | The sender gives the request up and sends it again. The first copy arrives when the scenario has ended. |
| kill | The sender's process ends, with its messages that are under way, and restarts as soon as it can. |
| kill after | The same for a member, just after the response has reached it. |
| power off | A broker is killed, and loses what it has not flushed. |
| pause | The sender hangs until its session has ended, and a successor has begun its work. |
| move | Another replica is elected for the partition that the message is about. |
| move unnoticed | The same, and the former leader hears of that only later. |

A node's state follows from the news that it has received. So two runs are taken to be in the same state if each node
has received the same news in the same order, and has had the same faults. Clocks and timers are not compared.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterator
from functools import partial
from hashlib import blake2b
from typing import Final

from logproof.checkers.search.fault_sequences import Fault, Faults, Offer
from logproof.checkers.simulator.actions import Leader
from logproof.checkers.simulator.faults.nodes import Kill
from logproof.checkers.simulator.faults.operations import ElectLeader
from logproof.checkers.simulator.run import Role
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster
from logproof.checkers.simulator.scripted.packets import Arrival, Packet, packet_of
from logproof.model.events import CLIENT, CONTROLLER, NEVER, Event

LOSE: Final = "lose"
DELAY: Final = "delay"
REPEAT: Final = "repeat"
KILL: Final = "kill"
POWER_OFF: Final = "power off"
PAUSE: Final = "pause"
KILL_AFTER: Final = "kill after"
MOVE: Final = "move"
MOVE_UNNOTICED: Final = "move unnoticed"
FAULTS_OF_MESSAGES: Final = LOSE, DELAY, REPEAT
READING_APIS: Final = frozenset({
    "Metadata", "FindCoordinator", "Fetch", "ListOffsets", "OffsetForLeaderEpoch", "OffsetFetch",
})  # fmt: skip
"""A second copy of these requests changes nothing, and nobody waits for its response."""
WEIGHT_OF_A_NEW_EPOCH: Final = 3
"""Most races need a change of an epoch, which a fault of a node or a leader causes, and that of a message seldom."""
DELAY_AFTER_EPOCH_MS: Final = 3
"""By then, brokers have read of the change."""
PAUSE_AFTER_SESSION_MS: Final = 30
"""By then, a successor has begun its work."""
UNNOTICED_MS: Final = 40
DOWNTIME_MS: Final = 10
KILL_AFTER_MS: Final = 1
"""By then, the call that has waited for the response has returned."""

Link = tuple[str, int | None, int, int]
"""An API, a partition, a sender and a receiver."""


class FaultPoints:
    """Watches the messages of a run, begins the given faults at their points, and notes which could follow them.

    A point has a name such as "the Fetch request for orders-0 from broker 1 to broker 0 (no. 2)". Runs are
    deterministic, so a run with the same earlier faults reaches the same point under the same name. Faults are offered
    only once `waiting` is empty, so each sequence is built in the order in which its faults happen.
    """

    def __init__(self, cluster: ScriptedCluster, faults: Faults, apis: Collection[str] | None = None) -> None:
        """With `apis`, only the messages of these APIs are points. Call this before the first event."""
        self.cluster = cluster
        self.apis = apis
        self.waiting = list(faults)
        """The faults whose points have not come yet."""
        self.kills_after_responses = False
        """Whether a member is also killed after each response, which matters if a test does its work by hand."""
        self.offers = list[Offer]()
        self.is_open = False
        """Whether the scenario has begun, and has not ended."""
        self._last_contents: dict[Link, object] = {}
        self._histories = defaultdict[int, bytes](bytes)
        """For each node, a digest of the news that it has received, and of its faults."""
        self._occurrences = Counter[str]()
        self._last_versions: dict[tuple[str, str], Hashable] = {}
        """For each fault of a node or a leader, its target's state when that fault was last possible."""
        self._held = Counter[tuple[str, str]]()
        self._killed = set[int]()
        self._paused = set[int]()
        self._released = list[Event]()
        self._until_next_epoch = list[Callable[[], None]]()
        self._epochs: Hashable = None
        self._check_step = cluster.scheduler.check_step
        cluster.scheduler.divert = self._divert
        cluster.scheduler.check_step = self._notice_epochs

    def close(self) -> None:
        """End the scenario. A pause first lasts its time, or one at the last points would have no effect."""
        scheduler = self.cluster.scheduler
        self.cluster.run_until(lambda: not self._paused or scheduler.error is not None, NEVER)
        self.is_open = False

    # -- points

    def _divert(self, event: Event, _node: int, loss: Event | None) -> bool:
        """Returns whether the message is taken out of the network."""
        packet = None if self.cluster.state.is_healed else packet_of(self.cluster.state, event)
        if packet is None:
            return False
        arrival = Arrival(self.cluster.state, event, packet.receiver, loss)
        if packet.sender in self._killed:
            if not self.cluster.scheduler.is_running(packet.sender):
                return self._lose(packet, arrival)
            self._killed.remove(packet.sender)
        if event in self._released:
            self._released.remove(event)
        elif not self._is_news(packet):
            return False
        elif self._is_point(packet) and self._visit(packet, arrival):
            return True
        self._note_arrival(packet)
        return False

    def _is_news(self, packet: Packet) -> bool:
        link = link_of(packet)
        return link not in self._last_contents or self._last_contents[link] != packet.content

    def _is_point(self, packet: Packet) -> bool:
        return self.is_open and self.cluster.takes_faults and (self.apis is None or packet.api in self.apis)

    def _note_arrival(self, packet: Packet) -> None:
        self._last_contents[link_of(packet)] = packet.content
        self._add_to_history(packet.receiver, repr(packet))

    def _add_to_history(self, node: int, text: str) -> None:
        self._histories[node] = blake2b(self._histories[node] + text.encode(), digest_size=12).digest()

    def _visit(self, packet: Packet, arrival: Arrival) -> bool:
        """Begin the faults of this point, or offer them. A fault of its message may precede one of a node."""
        name = self._name_point(packet)
        is_taken_out = False
        for fault in self._possible_faults(packet, name):
            if is_taken_out and fault.what in FAULTS_OF_MESSAGES:
                continue
            if not self.waiting:
                self._offer(fault, packet)
            elif fault == self.waiting[0]:
                self.waiting.pop(0)
                is_taken_out = self._begin(fault, packet, arrival, is_taken_out=is_taken_out)
                if fault.what not in FAULTS_OF_MESSAGES:
                    break
        return is_taken_out

    def _name_point(self, packet: Packet) -> str:
        run = self.cluster.state
        place = run.log_tracker.places.get(packet.partition) if packet.partition is not None else None
        about = f" for {place}" if place is not None and max(packet.sender, packet.receiver) < CLIENT else ""
        kind = "response" if packet.is_response else "request"
        name = f"{packet.api} {kind}{about} from {run.name_of(packet.sender)} to {run.name_of(packet.receiver)}"
        self._occurrences[name] += 1
        return f"the {name} (no. {self._occurrences[name]})"

    def _possible_faults(self, packet: Packet, point: str) -> Iterator[Fault]:
        yield Fault(LOSE, point, "")
        yield Fault(DELAY, point, "")
        if packet.sender >= CLIENT and packet.api not in READING_APIS:
            yield Fault(REPEAT, point, "")
        versions: dict[int, Hashable] = {}
        for what, target, node in self._faults_of_nodes(packet):
            if node not in versions:
                versions[node] = self._version_of(node)
            version = versions[node]
            if self._last_versions.get((what, target)) != version:
                self._last_versions[what, target] = version
                yield Fault(what, target, point)

    def _version_of(self, node: int) -> Hashable:
        """A value that changes with a broker's logs, metadata or group. For any other node, it is the time."""
        cluster = self.cluster
        if node >= CONTROLLER:
            return cluster.now
        broker = cluster.cluster.brokers[node]
        logs = [
            (one.log.state().start_offset, one.log.state().end_offset, one.state().high_watermark)
            for one in broker.replicas.values()
        ]
        is_coordinator = cluster.state.system.cluster.groups and cluster.coordinator == node
        return node, broker.state().metadata_offset, tuple(logs), repr(cluster.group()) if is_coordinator else ""

    def _faults_of_nodes(self, packet: Packet) -> Iterator[tuple[str, str, int]]:
        """Each with its target, and with the node that it hits."""
        run = self.cluster.state
        sender = packet.sender
        is_of_quorum = sender in run.roles[Role.CONTROLLERS] and run.system.cluster.quorum is not None
        is_server = sender in run.roles[Role.BROKERS] or is_of_quorum
        if (is_server or sender in run.roles[Role.MEMBERS]) and run.scheduler.is_running(sender):
            whats = (KILL, POWER_OFF, PAUSE) if is_server else (KILL, PAUSE)
            yield from ((what, run.name_of(sender), sender) for what in whats)
        receiver = packet.receiver
        is_for_member = packet.is_response and receiver in run.roles[Role.MEMBERS]
        if self.kills_after_responses and is_for_member and run.scheduler.is_running(receiver):
            yield KILL_AFTER, run.name_of(receiver), receiver
        if packet.partition is not None and self._successor(packet.partition) is not None:
            leader = run.cluster.metadata.state().partitions[packet.partition].leader
            assert leader is not None
            target = f"the leader of {run.log_tracker.places[packet.partition]}"
            yield from ((what, target, leader) for what in (MOVE, MOVE_UNNOTICED))

    def _successor(self, partition: int) -> int | None:
        """The first other replica of the ISR. So a second move brings the first leader back."""
        state = self.cluster.cluster.metadata.state().partitions.get(partition)
        if state is None or state.leader is None:
            return None
        return min(state.isr - {state.leader}, default=None)

    def _offer(self, fault: Fault, packet: Packet) -> None:
        histories = tuple(sorted(self._histories.items()))
        lasting = frozenset((+self._held).items()), frozenset(self._paused)
        is_of_message = fault.what in FAULTS_OF_MESSAGES
        state = histories, lasting, repr(packet), fault.what
        self.offers.append(Offer(fault, state, 1 if is_of_message else WEIGHT_OF_A_NEW_EPOCH))

    # -- faults

    def _begin(self, fault: Fault, packet: Packet, arrival: Arrival, *, is_taken_out: bool) -> bool:
        """Returns whether the message is out of the network afterwards."""
        if fault.what == LOSE:
            return self._lose(packet, arrival)
        if fault.what in (DELAY, REPEAT):
            self._hold(packet, arrival, fault.what)
            return True
        if fault.what in (MOVE, MOVE_UNNOTICED):
            self._move_leader(packet, fault.what)
            return is_taken_out
        if fault.what == KILL_AFTER:
            self._add_to_history(packet.receiver, fault.what)
            self.cluster.scheduler.after(KILL_AFTER_MS, partial(self._kill_member, packet.receiver))
            return is_taken_out
        self._add_to_history(packet.sender, fault.what)
        if fault.what == PAUSE:
            self._pause(packet.sender)
            return is_taken_out
        loses: Final = "unflushed" if fault.what == POWER_OFF else "nothing"
        Kill(packet.sender, DOWNTIME_MS, loses).apply(self.cluster.state)
        self._killed.add(packet.sender)
        return is_taken_out or self._lose(packet, arrival)

    def _kill_member(self, member: int) -> None:
        if not self.cluster.state.is_healed:
            Kill(member, DOWNTIME_MS).apply(self.cluster.state)

    def _lose(self, packet: Packet, arrival: Arrival) -> bool:
        self._expect_retry(packet)
        arrival.lose()
        return True

    def _expect_retry(self, packet: Packet) -> None:
        """The next request of this link and its response are news, whatever they say."""
        self._last_contents.pop(link_of(packet), None)
        self._last_contents.pop((packet.api, packet.partition, packet.receiver, packet.sender), None)

    def _hold(self, packet: Packet, arrival: Arrival, what: str) -> None:
        held = what, repr(packet)
        self._held[held] += 1
        self._expect_retry(packet)

        def release() -> None:
            self._held[held] -= 1
            self._released.append(arrival.event)
            arrival.deliver_in(0)

        if what == REPEAT:
            arrival.lose()
            self.cluster.state.begin_fault("repeated a request", None, release)
        else:
            self._delay_past_next_epoch(release)

    def _pause(self, node: int) -> None:
        scheduler = self.cluster.scheduler
        scheduler.pause(node)
        self._paused.add(node)

        def resume() -> None:
            self._paused.remove(node)
            scheduler.resume(node)

        duration_ms = self._absence_noticed_ms(is_member=node >= CLIENT) + PAUSE_AFTER_SESSION_MS
        self.cluster.state.begin_fault(f"paused {self.cluster.state.name_of(node)}", duration_ms, resume)

    def _absence_noticed_ms(self, *, is_member: bool) -> int:
        """A controller looks at the sessions twice in a timeout, and other members hear of a change in a heartbeat."""
        settings = self.cluster.state.system.cluster
        if is_member:
            groups = settings.all_groups
            return max((group.session_timeout_ms + group.heartbeat_interval_ms for group in groups), default=0)
        return settings.broker_session_timeout_ms * 3 // 2

    def _move_leader(self, packet: Packet, what: str) -> None:
        assert packet.partition is not None
        run = self.cluster.state
        place = run.log_tracker.places[packet.partition]
        self._add_to_history(CONTROLLER, f"{what} {place}")
        unnoticed_ms = UNNOTICED_MS if what == MOVE_UNNOTICED else None
        ElectLeader(Leader(place.topic, place.partition), self._successor(packet.partition), unnoticed_ms).apply(run)

    # -- epochs

    def _delay_past_next_epoch(self, release: Callable[[], None]) -> None:
        """Without a change of an epoch, the delay ends when the absence of any node would have been noticed."""
        longest_ms = max(self._absence_noticed_ms(is_member=True), self._absence_noticed_ms(is_member=False))
        finish = self.cluster.state.begin_fault("delayed a message", longest_ms + PAUSE_AFTER_SESSION_MS, release)
        if not self._until_next_epoch:
            self._epochs = self._read_epochs()
        self._until_next_epoch.append(finish)

    def _read_epochs(self) -> Hashable:
        """A partition epoch also changes with the leader epoch."""
        partitions = tuple(state.partition_epoch for state in self.cluster.cluster.metadata.state().partitions.values())
        group = self.cluster.group() if self.cluster.state.system.cluster.groups else None
        return partitions, group and group.generation

    def _notice_epochs(self, event: Event) -> None:
        if self._check_step is not None:
            self._check_step(event)
        if self._until_next_epoch and self._read_epochs() != self._epochs:
            for finish in self._until_next_epoch:
                self.cluster.scheduler.after(DELAY_AFTER_EPOCH_MS, finish)
            self._until_next_epoch.clear()


def link_of(packet: Packet) -> Link:
    return packet.api, packet.partition, packet.sender, packet.receiver
