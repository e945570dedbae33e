"""Who decides on the metadata, and when a decision is committed: a quorum of controllers, or a single one.

The active controller of a quorum decides on its newest state, whether that is committed or not, and writes its decision
to the log. It responds once this is committed. The other controllers replay what is committed. One that is deposed
returns to its last committed state, and nobody hears of the rest. Brokers then ask again.

Source: org.apache.kafka.controller.QuorumController of Apache Kafka (appendWriteEvent, handleCommit, claim,
renounce) and DeferredEventQueue; maybeFireLeaderChange of org.apache.kafka.raft.KafkaRaftClient.
Left out: brokers that fetch the metadata log from the quorum, as they are sent what is committed. What a deposed
controller refuses because of a replica is lost on its way; its leader asks again.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final, Protocol

from msgspec import Struct

from logproof.model.cluster.controller import Controller
from logproof.model.cluster.events import CheckSessions, ElectFirstLeaders, Register, WriteNoOp
from logproof.model.cluster.settings import Settings
from logproof.model.declarations.interface import interface
from logproof.model.events import CONTROLLER, Effect, Event, Timer
from logproof.model.metadata import Metadata, Records
from logproof.model.quorum.events import Append
from logproof.model.quorum.node import Node, Role
from logproof.model.quorum.observer import Observer
from logproof.model.quorum.quorum import QUORUM_HANDLERS, Quorum

__all__ = ["ControllerQuorum"]

LEADER: Final = Role.LEADER
Commit = Callable[[Records, Event], None]
"""What the cluster does when records are committed. The event is what has caused them."""
Reply = Callable[[], object]
"""Sends a response."""


class ControllersState(Struct, frozen=True):
    """What judges see of the controllers together."""

    newest: int
    addresses: tuple[int, ...]


@interface(queries="active is_up_to_date can_unfence has_news", operations="perform append respond")
class Controllers(Protocol):
    """The controllers of a cluster, as its brokers see them."""

    retry_ms: int | None
    """How long a broker waits for a response before it repeats a request. None if no request is ever lost."""
    newest: int
    """The newest active controller."""
    addresses: list[int]
    """For each broker, the controller to which it sends its requests."""

    def state(self) -> ControllersState:
        return ControllersState(self.newest, tuple(self.addresses))

    def perform(self, event: Event, now: int) -> bool:
        """Carry out an event of the quorum, and what is committed by it."""

    def active(self, number: int) -> Controller | None:
        """A controller, if it is active."""

    def is_up_to_date(self, number: int) -> bool:
        """Whether a controller knows all that is committed."""

    def can_unfence(self, number: int, broker: int) -> bool:
        """Whether a broker has read its own registration, so that a controller may unfence it."""

    def has_news(self, number: int) -> bool:
        """Whether a broker needs another entry in the metadata log before a controller may unfence it."""

    def append(self, number: int, records: Records, cause: Event) -> None:
        """Let an active controller write a decision to the metadata log."""

    def respond(self, number: int, reply: Reply) -> None:
        """Respond to a request for an active controller, as soon as everything that it has written is committed."""


def controller_with(settings: Settings, metadata: Metadata) -> Controller:
    return Controller(metadata, settings.switches, settings.seed, bugs=settings.controller_switches)


class SoleController(Controllers):
    """The only controller. What it decides is committed at once."""

    retry_ms: int | None = None
    newest: int = CONTROLLER

    def __init__(self, settings: Settings, committed: Metadata, commit: Commit, effects: list[Effect]) -> None:
        """The controller is active from the start, and decides on what is committed."""
        self.controller = controller_with(settings, committed)
        self.commit = commit
        self.addresses = [CONTROLLER] * settings.brokers
        effects.append(Timer(CONTROLLER, 0, ElectFirstLeaders(CONTROLLER)))
        effects.append(Timer(CONTROLLER, settings.broker_session_timeout_ms, CheckSessions(CONTROLLER, epoch=0)))

    def perform(self, event: Event, now: int) -> bool:
        """There is no quorum."""
        del event, now
        return False

    def active(self, number: int) -> Controller | None:
        """The controller."""
        del number
        return self.controller

    def is_up_to_date(self, number: int) -> bool:
        """Always."""
        del number
        return True

    def can_unfence(self, number: int, broker: int) -> bool:
        """Always, since a broker has read everything when it registers."""
        del number, broker
        return True

    def has_news(self, number: int) -> bool:
        """Never."""
        del number
        return False

    def append(self, number: int, records: Records, cause: Event) -> None:
        """Commit the records."""
        del number
        self.commit(records, cause)

    def respond(self, number: int, reply: Reply) -> None:
        """Respond at once."""
        del number
        reply()


@dataclass(slots=True)
class Member:
    """A node of the quorum with its controller, whose newest records may not be committed."""

    node: Node
    controller: Controller
    committed: Metadata
    offset: int = 0
    """The committed state is the one at this offset of the metadata log."""
    is_active: bool = False
    replies: deque[tuple[int, Reply]] = field(default_factory=deque)
    """The replies that wait, oldest first, each with the offset up to which the log must be committed."""


@interface(parts="quorum", queries="committed_at is_settled")
class ControllerQuorum(Controllers):
    """The controllers of a cluster, which replicate the metadata log. See `Controllers`."""

    retry_ms: int | None = 100

    def __init__(
        self, settings: Settings, first: Metadata, commit: Commit, effects: list[Effect], observer: Observer
    ) -> None:
        """No controller is active yet. The log begins after the metadata `first`."""
        assert settings.quorum is not None
        self.quorum = Quorum(settings.quorum, observer, effects)
        self.commit = commit
        self.effects = effects
        self.switches = settings.switches
        self.first_metadata = first.copy()
        self.members = {
            number: Member(node, controller_with(settings, first.copy()), first.copy())
            for number, node in self.quorum.nodes.items()
        }
        self.newest = CONTROLLER
        self.addresses = [CONTROLLER] * settings.brokers
        self.entries: list[tuple[Records, Event]] = []
        """What the controllers have written. The value of an entry in the log of the quorum is its position here."""
        self.committed: list[Records] = []
        """The batch at each offset of the metadata log, as far as it has taken effect."""
        self.known_offset = 0
        """What brokers know to be committed. They learn it with the next entry, so it is always one entry late."""
        self.registrations = [0] * settings.brokers
        """For each broker, the end of the log with its last registration."""

    def committed_at(self, number: int) -> Metadata:
        """What a controller knows as committed."""
        return self.members[number].committed

    def is_settled(self, number: int) -> bool:
        """Whether a controller has applied all that is committed, and has written nothing else."""
        member = self.members[number]
        return member.node.log.end_offset == member.offset == len(self.committed)

    def perform(self, event: Event, now: int) -> bool:
        """Carry out an event of the quorum, and what is committed by it."""
        if not QUORUM_HANDLERS[type(event)](self.quorum, event, now):
            return False
        for member in self.members.values():
            node = member.node
            if node.applied != member.offset or (node.role is LEADER) != member.is_active:
                self.follow(member)
        return True

    def follow(self, member: Member) -> None:
        """Let a controller replay what its node has committed, and begin or cease to be active."""
        node = member.node
        if not node.leads:
            member.replies.clear()
        # If the node has gone back, or its log begins after what was replayed, begin again at its snapshot.
        if node.applied < member.offset or node.log.start_offset > member.offset:
            member.offset = node.log.snapshot.offset
            member.committed = self.first_metadata.copy()
            for records in self.committed[: member.offset]:
                member.committed.replay(records)
        while member.offset < node.applied:
            self.send_replies(member)
            (entry,) = node.log.read(member.offset, count=1)
            member.offset += 1
            # An entry that the quorum writes for itself has a negative value, and no records.
            records, cause = self.entries[entry.value] if entry.value >= 0 else ((), None)
            member.committed.replay(records)
            if member.offset > len(self.committed):
                self.committed.append(records)
                if records and cause is not None:
                    self.commit(records, cause)
                if isinstance(cause, Register):
                    self.registrations[cause.broker] = member.offset
        self.send_replies(member)
        self.claim_or_renounce(member)

    def claim_or_renounce(self, member: Member) -> None:
        """Let a controller be active while its node leads and it has everything from before its epoch."""
        node = member.node
        controller = member.controller
        has_caught_up = node.high_watermark > node.epoch_start_offset or self.switches.active_before_caught_up
        if node.leads and has_caught_up and member.is_active and controller.epoch == node.epoch:
            return
        member.replies.clear()
        member.is_active = node.leads and has_caught_up
        if member.is_active:
            controller.metadata = member.committed.copy()
            controller.epoch = node.epoch
            controller.heartbeats = []
            self.newest = max(self.members, key=lambda number: self.members[number].controller.epoch)
            number = node.number
            epoch = node.epoch
            for event in (CheckSessions(number, epoch), WriteNoOp(number, epoch), ElectFirstLeaders(number)):
                self.effects.append(Timer(number, 0, event))

    def send_replies(self, member: Member) -> None:
        """Send the responses for which a controller has waited."""
        while member.replies and member.replies[0][0] <= member.offset:
            _, reply = member.replies.popleft()
            reply()

    def active(self, number: int) -> Controller | None:
        """A controller, if it is active."""
        member = self.members[number]
        return member.controller if member.is_active else None

    def is_up_to_date(self, number: int) -> bool:
        """Whether a controller knows all that is committed."""
        return self.members[number].offset == len(self.committed)

    def can_unfence(self, number: int, broker: int) -> bool:
        """Whether a broker has read its own registration, according to what it says in its heartbeats."""
        if self.switches.unfenced_only_at_log_end:
            return self.known_offset >= self.members[number].node.log.end_offset
        return self.known_offset >= self.registrations[broker]

    def has_news(self, number: int) -> bool:
        """Whether a broker needs another entry in the metadata log before a controller may unfence it."""
        return not all(self.can_unfence(number, broker) for broker in range(len(self.registrations)))

    def append(self, number: int, records: Records, cause: Event) -> None:
        """Let an active controller replay a decision, and write it to the metadata log."""
        member = self.members[number]
        self.known_offset = len(self.committed)
        member.controller.metadata.replay(records)
        self.entries.append((records, cause))
        # The last fetch of a follower is the latest time that the node has read from its own clock.
        now = max((progress.fetched_ms for progress in member.node.progress.values()), default=0)
        self.perform(Append(number), now)

    def respond(self, number: int, reply: Reply) -> None:
        """Respond to a request for an active controller, as soon as everything that it has written is committed."""
        member = self.members[number]
        member.replies.append((member.node.log.end_offset, reply))
        self.send_replies(member)
