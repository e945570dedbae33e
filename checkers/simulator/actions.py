"""What workloads and faults are made of: an action, the trigger that says when it happens, and the nodes that it hits.

All of them are values. They draw what they leave open from the seed of the run.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from dataclasses import MISSING, dataclass, field, fields
from functools import partial
from typing import Any, Final, NamedTuple, Protocol

from logproof.checkers.simulator.field_types import check_fields
from logproof.checkers.simulator.network.requests import API_NAMES, api_of
from logproof.checkers.simulator.rare_states import RareState
from logproof.checkers.simulator.run import Role, Run
from logproof.model.client.events import HandleRequest
from logproof.model.cluster.partition import Partition

RETRY_MS: Final = 50
"""An action that is to happen once, and is not possible yet, is tried again after this long."""
UNLIMITED: Final = -1
"""A countdown that begins here never reaches 0."""

Fire = Callable[[], bool]
"""Applies an action, and returns whether that was possible."""


# ------------------------------------------------------------------------------------------------------------- triggers


class Trigger(Protocol):
    """When an action happens. No trigger fires after the run was healed."""

    @property
    def times(self) -> int | None:
        """How often the action is to happen. None: for as long as the run lasts."""

    def arm(self, run: Run, fire: Fire) -> None:
        """Arrange for the action to be applied."""


class Timeline(NamedTuple):
    """What `At`, `When` and `Every` need of a simulation, or of the fixtures `nodes` and `processes`."""

    now_ms: float
    after: Callable[[Any, Callable[[], object]], None]
    """Calls a function after some ms, unless the faults are healed by then."""
    subject: Any
    """What the condition of a `When` gets."""
    has_faults: Callable[[], object]
    draw_pause: Callable[[int], int]
    """Draws a number from 1 to its argument."""

    def retry(self, ms: float, fire: Fire) -> None:
        """Apply an action after some time, or as soon after it as that is possible."""
        self.after(max(ms, 0), lambda: None if fire() else self.retry(RETRY_MS, fire))


def timeline_of(run: Run) -> Timeline:
    def after(ms: int, callback: Callable[[], object]) -> None:
        run.scheduler.after(ms, lambda: run.is_healed or callback())

    return Timeline(run.now, after, run, lambda: run.noted_faults, lambda ms: 1 + run.choices.choose(ms, "pause in ms"))


class Timed(ABC):
    """A trigger that works on any timeline."""

    __slots__ = ()

    def arm(self, run: Run, fire: Fire) -> None:
        self.start(timeline_of(run), fire)

    @abstractmethod
    def start(self, timeline: Timeline, fire: Fire) -> None: ...


@dataclass(frozen=True, slots=True)
class At(Timed):
    """Once, at a time since the start of the run, or as soon after it as possible."""

    ms: int
    times: int = field(default=1, init=False)

    def __post_init__(self) -> None:
        check_fields(self)

    def __str__(self) -> str:
        return f"at {self.ms} ms" if self.ms else "from the start"

    def start(self, timeline: Timeline, fire: Fire) -> None:
        timeline.retry(self.ms - timeline.now_ms, fire)


@dataclass(frozen=True, slots=True)
class When(Timed):
    """Once, soon after a condition on the run has come true. With `is_alone`, not while another fault lasts."""

    condition: Callable[[Run], object]
    is_alone: bool = False
    times: int = field(default=1, init=False)

    def __str__(self) -> str:
        return "on a condition"

    def start(self, timeline: Timeline, fire: Fire) -> None:
        def fire_if_due() -> bool:
            return bool(self.condition(timeline.subject)) and not (self.is_alone and timeline.has_faults()) and fire()

        timeline.retry(0, fire_if_due)


@dataclass(frozen=True, slots=True)
class Every(Timed):
    """Again and again, with random pauses of this mean, or with pauses of exactly this length."""

    ms: int
    times: int | None = None
    is_exact: bool = False
    from_ms: int = 0

    def __post_init__(self) -> None:
        check_fields(self)
        if self.ms < 1:
            raise ValueError(f"Every({self.ms}): the time must be at least 1 ms")

    def __str__(self) -> str:
        return f"{'' if self.is_exact else 'about '}every {self.ms} ms"

    def pause_ms(self, timeline: Timeline) -> int:
        return self.ms if self.is_exact else timeline.draw_pause(2 * self.ms - 1)

    def start(self, timeline: Timeline, fire: Fire) -> None:
        times_left = UNLIMITED if self.times is None else self.times

        def tick(*, fires: bool = True) -> None:
            nonlocal times_left
            if times_left and fires and fire():
                times_left -= 1
            if times_left:
                timeline.after(self.pause_ms(timeline), tick)

        # Without `from_ms`, a pause comes first.
        timeline.after(max(self.from_ms - timeline.now_ms, 0), lambda: tick(fires=self.from_ms > 0))


@dataclass(frozen=True, slots=True)
class OnRequest:
    """When a request with Kafka's name `api` is about to arrive at a broker, once in this many times."""

    api: str
    once_in: int = 1
    times: int | None = None

    def __post_init__(self) -> None:
        check_fields(self)
        if self.api not in API_NAMES:
            raise ValueError(f"OnRequest({self.api!r}): must be one of {', '.join(API_NAMES)}")

    def __str__(self) -> str:
        return f"at {'each' if self.once_in == 1 else f'one in {self.once_in}'} {self.api}"

    def arm(self, run: Run, fire: Fire) -> None:
        times_left = UNLIMITED if self.times is None else self.times

        def admit(event: HandleRequest) -> bool:
            nonlocal times_left
            exchange = run.deployment.clients[event.client].exchanges.get(event.correlation_id)
            if exchange is None or api_of(exchange.request) != self.api or exchange.done is None or run.is_healed:
                return True
            if not times_left or (self.once_in > 1 and not run.choices.happens("trigger", once_in=self.once_in)):
                return True
            run.arriving = event
            if fire():
                times_left -= 1
            is_kept = run.arriving is not None  # a fault drops the request by clearing this
            run.arriving = None
            return is_kept

        run.scheduler.interceptors.setdefault(HandleRequest, []).append(admit)


@dataclass(frozen=True, slots=True)
class OnState:
    """Right after the event in which a broker reaches a rare state, once in this many times. See `Affected`."""

    state: RareState
    once_in: int = 1
    times: int | None = None

    def __post_init__(self) -> None:
        check_fields(self)

    def __str__(self) -> str:
        odds = f", once in {self.once_in} times" if self.once_in > 1 else ""
        return f"when {self.state.value}{odds}"

    def arm(self, run: Run, fire: Fire) -> None:
        times_left = UNLIMITED if self.times is None else self.times

        def strike(broker: int, partition: int | None) -> None:
            nonlocal times_left
            if not times_left or run.is_healed:
                return
            if self.once_in <= 1 or run.choices.happens("trigger", once_in=self.once_in):
                run.affected = broker, partition
                if fire():
                    times_left -= 1
                run.affected = None

        run.rare_states.listeners[self.state].append(lambda *where: run.scheduler.after(0, partial(strike, *where)))


# -------------------------------------------------------------------------------------------------------------- targets


@dataclass(frozen=True, slots=True)
class Leader:
    """The broker that leads a partition at the moment. Without an index or a topic, these are chosen at random."""

    topic: str | None = None
    index: int | None = 0

    def __post_init__(self) -> None:
        check_fields(self)

    def __str__(self) -> str:
        return f"the leader of {self.topic or 'any topic'}{'' if self.index is None else f'-{self.index}'}"

    def partition(self, run: Run) -> Partition | None:
        """The partition, if it exists. A topic that was created again may have its name in stories, such as t.2."""
        topic = run.log_tracker.names_for_clients.get(self.topic, self.topic)
        if not run.has_cluster or not (topic is None or run.cluster.metadata.partitions_of(topic)):
            run.find_topic(topic)  # raises, unless the topic is only missing for now
        metadata = run.cluster.metadata
        numbers = tuple(metadata.state().partitions) if topic is None else metadata.partitions_of(topic)
        if self.index is not None:
            numbers = numbers[self.index : self.index + 1]
        return run.cluster.partitions[run.choices.pick(numbers, "partition")] if numbers else None


@dataclass(frozen=True, slots=True)
class Coordinator:
    """The broker that coordinates a group at the moment."""

    group_id: str

    def __str__(self) -> str:
        return f"the coordinator of {self.group_id}"

    def partition(self, run: Run) -> Partition | None:
        """The partition of `__consumer_offsets` that has the group, if it exists. Raises ValueError for no group."""
        groups = (*(group.group_id for group in run.system.cluster.all_groups), *run.system.share_members)
        if self.group_id not in groups:
            known = ", ".join(dict.fromkeys(groups)) or "none"
            raise ValueError(f"there is no group {self.group_id!r}; this system has {known}")
        return run.cluster.offsets_partition(self.group_id)


@dataclass(frozen=True, slots=True)
class Affected:
    """The broker, or the partition, that has reached the state of `OnState`."""

    def __str__(self) -> str:
        return "the affected broker"

    def partition(self, run: Run) -> Partition | None:
        """The partition, if it exists."""
        _, number = run.affected or (None, None)
        return None if number is None or run.cluster.metadata.is_deleted(number) else run.cluster.partitions.get(number)


@dataclass(frozen=True, slots=True)
class ActiveController:
    """The controller that leads in the newest epoch."""

    def __str__(self) -> str:
        return "the active controller"


@dataclass(frozen=True, slots=True, init=False)
class AnyOf:
    """One of some nodes, chosen at random each time."""

    nodes: tuple[Role | int, ...]

    def __init__(self, *nodes: Role | int) -> None:
        object.__setattr__(self, "nodes", nodes)
        check_fields(self)

    def __str__(self) -> str:
        return f"one of {show(self.nodes)}"


Target = int | Role | tuple[Role | int, ...] | AnyOf | Leader | Coordinator | ActiveController | Affected
"""A node by its number, all nodes of some kinds, or a node that is found when the fault strikes."""
ANY_LEADER: Final = Leader(topic=None, index=None)


def nodes_among(run: Run, target: Target, role: Role) -> list[int]:
    """The nodes of a target, for a fault that hits only one kind. Raises ValueError for a node of another kind."""
    nodes = nodes_of(run, target)
    if others := [node for node in nodes if node not in run.roles[role]]:
        raise ValueError(f"this fault is only for {role.value}, and not for {run.name_of(others[0])}")
    return nodes


def nodes_of(run: Run, target: Target) -> list[int]:
    """The nodes that a target stands for now, if any. Raises ValueError for a number that no node has."""
    if isinstance(target, Leader | Coordinator):
        partition = target.partition(run)
        leader = None if partition is None else partition.state().newest.leader
        return [] if leader is None else [leader]
    if isinstance(target, ActiveController):
        return active_controller(run)
    if isinstance(target, Affected):
        broker, _ = run.affected or (None, None)
        return [] if broker is None else [broker]
    if isinstance(target, AnyOf):
        nodes = nodes_of(run, target.nodes)
        return [run.choices.pick(nodes, "node")] if nodes else []
    nodes = run.nodes(target if isinstance(target, tuple) else (target,))
    known = run.nodes()
    if unknown := [node for node in nodes if node not in known]:
        raise ValueError(f"there is no node {unknown[0]}; this system has {', '.join(map(run.name_of, known))}")
    return nodes


def active_controller(run: Run) -> list[int]:
    """The controller that leads in the newest epoch, if there is one."""
    if run.has_cluster:
        controllers = run.cluster.controllers
        controllers_state = controllers.state()
        return [controllers_state.newest] if controllers.active(controllers_state.newest) else []
    leaders = [(node.state().epoch, node.number) for node in run.quorum.nodes.values() if node.leads]
    if not leaders:
        return []
    _, newest = max(leaders)
    return [newest]


def believed_leaders(run: Run) -> list[int]:
    """The nodes that believe to lead a system of controllers alone. Raises ValueError for a cluster."""
    if run.has_cluster:
        raise ValueError("this action is for a system of controllers alone: Scenario(QuorumSettings(), ...)")
    return [number for number, node in run.quorum.nodes.items() if node.leads]


def name_nodes(run: Run, target: Target, nodes: Sequence[int]) -> str:
    """The nodes that a target stood for, as a history names them."""
    role = ""
    if isinstance(target, Leader):
        role = ", the leader"
    elif isinstance(target, Coordinator):
        role = ", the coordinator"
    return " and ".join(map(run.name_of, nodes)) + role


# -------------------------------------------------------------------------------------------------------------- actions


@dataclass(frozen=True)
class Action(ABC):
    """Something that users do, or that goes wrong."""

    when: Trigger = field(default=At(0), kw_only=True)

    def __post_init__(self) -> None:
        check_fields(self)

    @abstractmethod
    def apply(self, run: Run) -> bool:
        """Let it happen now. Returns False if that is not possible."""

    @property
    def name(self) -> str:
        """What happens, without when."""
        texts = []
        for parameter in fields(self):
            value = getattr(self, parameter.name)
            if parameter.name != "when" and value != parameter.default:
                keyword = "" if parameter.default is MISSING else f"{parameter.name}="
                texts.append(keyword + show(value))
        return f"{type(self).__name__}({', '.join(texts)})"

    def __str__(self) -> str:
        return f"{self.name} {self.when}"


def show(value: object) -> str:
    """A field of an action, for people."""
    if isinstance(value, range):
        return f"{value.start}..{value.stop - 1}"
    if isinstance(value, tuple):
        return "/".join(map(show, value))
    if isinstance(value, Role):
        return value.value
    return f"{value:.2g}" if isinstance(value, float) else str(value)


def committed_offsets(run: Run, group_id: str) -> dict[int, int]:
    """The offsets of a group in the memory of its coordinator, by partition. Without a coordinator, there are none."""
    partition = Coordinator(group_id).partition(run)
    broker = None if partition is None else partition.state().newest.leader
    coordinator = None if broker is None else run.cluster.brokers[broker].groups.coordinator_of(group_id)
    if coordinator is None or group_id not in coordinator.groups:
        return {}
    return {number: one.offset for number, one in coordinator.groups[group_id].state().committed.items()}


def resets_of_processors(run: Run, partition: int) -> list[int]:
    """The offsets at which the processors may have gone on because of auto.offset.reset=latest."""
    consumer = run.system.consumer_of_processors
    has_latest = consumer is not None and consumer.auto_offset_reset == "latest"
    return [offset for _, offset in run.log_tracker.resets[partition] if has_latest]
