"""The state of one run, as faults, workloads and checks see it. `Simulation` drives it."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from enum import Enum
from functools import cached_property

from logproof.checkers.environment.choices import Choices
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.violation import Place, Violation
from logproof.checkers.simulator.history.clocks import Jump
from logproof.checkers.simulator.history.groups import GroupHistory
from logproof.checkers.simulator.history.log_tracker import LogTracker
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.checkers.simulator.history.removals import Removals
from logproof.checkers.simulator.lasting import End, LastingFaults
from logproof.checkers.simulator.network.links import Links
from logproof.checkers.simulator.network.scheduler import Scheduler
from logproof.checkers.simulator.rare_states import RareStates
from logproof.model.client.events import HandleRequest
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.cluster.cluster import Cluster
from logproof.model.deployment import Deployment, System
from logproof.model.events import CLIENT, CONTROLLER
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.protocol import Topic
from logproof.model.quorum.node import Settings as QuorumSettings
from logproof.model.quorum.quorum import Quorum

Amount = int | range
"""A number, or the numbers from which one is drawn."""


class Role(Enum):
    """A kind of node."""

    BROKERS = "brokers"
    """The nodes that have the replicas of partitions."""
    CONTROLLERS = "controllers"
    """The nodes that have the metadata log."""
    CLIENTS = "clients"
    """The applications, without the operator."""
    MEMBERS = "members"
    """The applications that are in a group of any kind."""


class Run:
    """A system, its scheduler, and what is known of its past.

    Actions change the system through this object, and checks read it and call `report`. All chance comes from
    `choices`, and all time from `scheduler`, so a seed decides the whole run. A check must draw nothing, or the same
    seed would give another run with that check than without it.

    `Simulation` first creates the run, then the checks, and then the system, which notifies the checks from its first
    step on. So `deployment`, `cluster` and `quorum` do not exist yet in the constructor of a check; use `Check.begin`.
    """

    deployment: Deployment
    cluster: Cluster
    quorum: Quorum
    """A system of controllers alone has this, and neither a deployment nor a cluster."""

    def __init__(self, description: System | QuorumSettings, choices: Choices) -> None:
        """The system is yet to be created, with the observers of its checks."""
        self.description = description
        self.choices = choices
        self.scheduler = Scheduler(choices)
        self.has_cluster = isinstance(description, System)
        self.events = self.scheduler.events
        has_transactions = isinstance(description, System) and description.cluster.transactions is not None
        self.log_tracker = LogTracker(has_transactions=has_transactions)
        self.removals = Removals(self.log_tracker, lambda: (len(self.deployment.seen), self.now))
        self.jumps: list[Jump] = []
        """When clocks have jumped, among what the clients have seen."""
        self.rare_states = RareStates()
        self.group_histories: dict[str, GroupHistory] = {}
        """What the members of each group have seen, if a check records that."""
        self.visible_offsets = defaultdict[int, set[int]](set)
        """For each partition, those of the records of the test's own transactions that are committed."""
        self.checks: Sequence[object] = ()
        """The checks that watch the run, once all of them have been created."""
        self.notes = Recorder()
        """When faults began and ended, as a history has it."""
        self.violations: dict[str, Violation] = {}
        """The first violation of each rule."""
        self.expected_stalls: dict[str, str] = {}
        """What was not checked, and the injected faults that explain why."""
        self.gaps: list[NotExamined] = []
        """What a check could not decide."""
        self.sends = 0
        """How often applications have sent records."""
        self.polls = 0
        """How often the members of a recorded group have got records."""
        self.applied = Counter[str]()
        """How often each kind of action has happened."""
        self.is_healed = False
        self.is_unconverged = False
        """Whether healing has run out of events while a timeout was still running."""
        self.arriving: HandleRequest | None = None
        """The request at which a fault is triggered right now. A fault that takes it out sets this to None."""
        self.affected: tuple[int, int | None] | None = None
        """The broker and the partition of the rare state at which a fault is triggered right now."""
        self.lasting = LastingFaults[None]()
        self.noted_faults = 0
        """How many lasting faults a history shows. It shows the crashes of clients in their own events."""
        self.cut_count = 0
        """How often links were cut."""
        self._cuts: list[Links] = []

    @cached_property
    def violations_by_place(self) -> dict[tuple[str, Place], Violation]:
        """The first violation of each rule in each place."""
        return {}

    @cached_property
    def allowed_anomalies(self) -> set[str]:
        """The losses, skips and duplicates that were no violation, such as "lost_write because of acks=1"."""
        return set()

    @property
    def system(self) -> System:
        """The description of a cluster. Raises TypeError for controllers alone."""
        if not isinstance(self.description, System):
            raise TypeError("this scenario has only controllers: no brokers, topics or clients")
        return self.description

    @property
    def now(self) -> int:
        """The time in ms since the start."""
        return self.scheduler.now

    def draw(self, amount: Amount, what: str) -> int:
        """Return a number as it is, or draw one from a range. `what` is the label of the choice."""
        return amount if isinstance(amount, int) else self.choices.pick(amount, what)

    def report(self, violation: Violation) -> None:
        """Note that the current event breaks a rule."""
        if (key := (violation.property, violation.place)) not in self.violations_by_place:
            self.violations_by_place[key] = replace(violation, event=len(self.events) + 1)
            self.violations.setdefault(violation.property, self.violations_by_place[key])

    def find_check[T](self, kind: type[T]) -> T | None:
        """The check of a kind, if one watches this run. A check finds the journals of another check in this way."""
        return next((check for check in self.checks if isinstance(check, kind)), None)

    def find_topic(self, name: str | None) -> Topic:
        """A topic as the system begins with it, by default its first. Raises ValueError if it has none of that name."""
        settings = self.system.cluster
        topics = {topic.name: topic for topic in (*settings.topics, settings.offsets_topic)}
        if name is not None and name not in topics:
            raise ValueError(f"there is no topic {name!r}; this system has {', '.join(topics)}")
        return settings.topics[0] if name is None else topics[name]

    # -- nodes

    @cached_property
    def roles(self) -> dict[Role, tuple[int, ...]]:
        """The nodes of each kind."""
        if not self.has_cluster:
            return dict.fromkeys(Role, ()) | {Role.CONTROLLERS: tuple(self.quorum.nodes)}
        deployment = self.deployment
        quorum = self.system.cluster.quorum
        members = [
            *(consumer for consumer in deployment.consumers if consumer.member is not None),
            *deployment.processors,
        ]
        return {
            Role.BROKERS: tuple(range(len(self.cluster.brokers))),
            Role.CONTROLLERS: tuple(range(CONTROLLER, CONTROLLER + (quorum.nodes if quorum else 1))),
            Role.CLIENTS: tuple(
                number for number in deployment.clients if number >= CLIENT and number != deployment.operator
            ),
            Role.MEMBERS: tuple(member.number for member in (*members, *deployment.share_members)),
        }

    def nodes(self, which: Iterable[Role | int] = (Role.BROKERS, Role.CONTROLLERS, Role.CLIENTS)) -> list[int]:
        """The numbers of some nodes. By default, all."""
        nodes: list[int] = []
        for selector in which:
            if isinstance(selector, int):
                nodes.append(selector)
            else:
                nodes += self.roles[selector]
        return nodes

    def require_restart(self, node: int) -> None:
        """Raises ValueError for a client that can't come back after a crash."""
        if node < CLIENT or node in self.roles[Role.MEMBERS]:
            return
        if all(sender.number != node for sender in self.deployment.transactional_senders):
            others = "of the clients, only members and transactional_producers can"
            raise ValueError(f"{self.name_of(node)} can't restart: {others}")

    def name_of(self, node: int) -> str:
        """The name of a node in reports, such as "broker 2"."""
        if node < CLIENT:
            return f"{'broker' if node < CONTROLLER else 'controller'} {node}"
        deployment = self.deployment
        kinds: dict[str, Sequence[object]] = {
            "producer": (*deployment.senders, *deployment.transactional_senders),
            "processor": deployment.processors,
            "share member": deployment.share_members,
        }
        kind = next((name for name, members in kinds.items() if deployment.clients.get(node) in members), "consumer")
        return f"{'operator' if node == deployment.operator else kind} {node}"

    # -- faults that last

    def begin_fault(self, text: str | None, duration_ms: Amount | None, end: Callable[[], object]) -> End:
        """Register a fault that begins now, and return a function that ends it early.

        `end` undoes the fault. It is called only once, by whichever comes first: the end of `duration_ms`, the returned
        function, or `Simulation.end_faults`. The history shows the fault as `text`, unless that is None.
        """

        def undo() -> None:
            end()
            if text is not None:
                self.noted_faults -= 1
                if not self.noted_faults:
                    self.note("heal", "all faults ended")

        finish = self.lasting.begin(undo)
        if text is not None:
            self.noted_faults += 1
            self.note("fault", text)
        if duration_ms is not None:
            self.scheduler.after(self.draw(duration_ms, "duration of a fault in ms"), finish)
        return finish

    def note(self, function: str, text: str) -> None:
        """Add an event about faults to the history, after what the clients have seen so far."""
        seen = len(self.deployment.seen) if self.has_cluster else 0
        self.notes.note_fault(function, text, self.now, position=seen - 0.25)  # before the next item that is seen

    def cut(self, links: Links) -> None:
        """Let some more links lose every message."""
        self.cut_count += 1
        self._cuts.append(links)
        self.scheduler.set_cuts(*self._cuts)

    def connect(self, links: Links) -> None:
        """Undo a `cut`."""
        self._cuts.remove(links)
        self.scheduler.set_cuts(*self._cuts)


def subscribed_topics(consumer: ConsumerSettings, group: GroupSettings) -> tuple[str, ...]:
    """What a member reads: all topics of its group, unless it has a subscription of its own."""
    return consumer.subscription or group.topics
