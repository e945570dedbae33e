"""The state of one scenario on Kafka's servers: its processes, its clock, and the faults that last."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from logproof.checkers.simulator.actions import ActiveController, Coordinator, Leader, Target, nodes_of
from logproof.checkers.simulator.run import Amount
from logproof.systems.apache_kafka.classes.build import CLIENTS_JAR
from logproof.systems.apache_kafka.classes.jvm import DriverError
from logproof.systems.apache_kafka.scenarios.admin import Admin
from logproof.systems.apache_kafka.scenarios.applications import Applications
from logproof.systems.apache_kafka.scenarios.layout import Layout, host_of_node, split_name
from logproof.systems.apache_kafka.scenarios.limits import NotOnKafka
from logproof.systems.apache_kafka.scenarios.network import Network
from logproof.systems.apache_kafka.scenarios.observer import Observer
from logproof.systems.apache_kafka.scenarios.settings import SCALE
from logproof.systems.apache_kafka.scenarios.views import Views
from logproof.systems.apache_kafka.servers.cluster import Cluster
from logproof.systems.apache_kafka.servers.files import NO_LEADER, PartitionState
from logproof.systems.apache_kafka.servers.former_coordinators import OFFSETS
from logproof.systems.apache_kafka.servers.runner import Servers

NOTE: Final = "note:"
"""The kind of the events that tell what the test does."""


class KafkaRun:
    """Its times are those of the test. Its methods raise NoVerdict if the JVM ends."""

    def __init__(self, servers: Servers, layout: Layout) -> None:
        """Start the servers."""
        clients_jar = next(jar for jar in servers.build.jars if CLIENTS_JAR.fullmatch(jar.name))
        self.layout = layout
        self.reference = layout.reference
        self.world = servers.empty_world()
        self.cluster = Cluster(self.world, layout.script, servers.release)
        self.cluster.start_servers()
        self.observer = Observer(self.cluster, clients_jar)
        self.admin = Admin(self.cluster, self.observer)
        self.network = Network(self.cluster, clients_jar, self.admin.topic_names)
        self.views = Views(self.cluster, self.observer, has_kip_848=layout.has_kip_848)
        self._applications = Applications(self.cluster.events)
        self._lasting: dict[Callable[[], None], bool] = {}
        """What ends each fault that lasts, and whether it is only the downtime of a closed consumer."""
        self.retentions_ms = {topic.name: topic.retention_ms for topic in layout.system.cluster.topics}
        """The shortest retention that each topic has had."""
        self.watchers = list[Callable[[], None]]()
        """These are called after each millisecond of the test."""

    def create_topics(self) -> None:
        """Raises DriverError and NotOnKafka."""
        settings = self.layout.system.cluster
        created = [self.admin.create(topic, self.layout.placement[topic.name]) for topic in settings.topics]
        if self.layout.group is not None:
            topic = settings.offsets_topic
            if topic.partitions > 1:
                raise NotOnKafka(f"the judge expects one partition of {topic.name}")
            created.append(self.admin.create(topic, [topic.replicas] if topic.replicas else []))
        if not all(created):
            raise DriverError("the controller does not respond to CreateTopics")

    @property
    def applications(self) -> Applications:
        self._applications.catch_up()
        return self._applications

    def note(self, text: str) -> None:
        self.cluster.note("", NOTE, text)

    def tell(self, node: int, *words: object) -> None:
        """Give an application a command."""
        self.world.send("input", host_of_node(node), " ".join(map(str, words)))

    # -- time

    @property
    def now(self) -> int:
        return self.world.now_ms // SCALE

    def wait(self, is_reached: Callable[[], object], within_ms: int) -> bool:
        """Let time pass until a condition holds. Returns False if it does not in time."""

        def look() -> object:
            for watcher in tuple(self.watchers):
                watcher()
            return is_reached()

        return self.cluster.wait(look, within_ms * SCALE, SCALE)

    def sleep(self, duration_ms: int) -> None:
        if self.watchers:
            self.wait(lambda: False, duration_ms)
        else:
            self.cluster.sleep(duration_ms * SCALE)

    def begin_fault(
        self, text: str, duration_ms: Amount | None, end: Callable[[], object], *, is_downtime: bool = False
    ) -> None:
        """Note a fault that ends after a time, or with all others."""

        def finish() -> None:
            if finish in self._lasting:
                del self._lasting[finish]
                self.note(f"{text} ends")
                end()

        self._lasting[finish] = is_downtime
        if duration_ms is not None:
            self.cluster.after(self.reference.draw(duration_ms, "duration in ms") * SCALE, finish)

    def end_faults(self, *, ends_downtimes: bool = False) -> None:
        for finish, is_downtime in list(self._lasting.items()):
            if ends_downtimes or not is_downtime:
                finish()

    # -- targets

    def partitions(self, topic: str | None = None) -> list[PartitionState]:
        """The partitions that a topic has now. Without a name, those of the test's topics."""
        topics = self.layout.placement if topic is None else [topic]
        return [state for name, state in self.cluster.metadata.partitions().items() if split_name(name)[0] in topics]

    def require_partition(self, name: str) -> None:
        """Raises ValueError unless the run has had a partition with a name such as "orders-0"."""
        names = dict.fromkeys(state.name for state in self.cluster.metadata.changes() if state.name != OFFSETS)
        if name not in names:
            raise ValueError(f"there is no partition {name!r}; this system has {', '.join(names)}")

    def partition_of(self, target: object) -> PartitionState | None:
        """The partition of a leader or a coordinator. Raises ValueError for a topic or a group that never exists."""
        if isinstance(target, Coordinator):
            target.partition(self.reference)
            return self.cluster.metadata.partitions().get(OFFSETS)
        if not isinstance(target, Leader):
            return None
        self.reference.find_topic(target.topic)
        states = self.partitions(target.topic)
        if target.index is not None:
            states = states[target.index : target.index + 1]
        return self.reference.choices.pick(states, "partition") if states else None

    def nodes_of(self, target: Target) -> list[int]:
        """The nodes that a target stands for now. Raises ValueError for a number that no node has."""
        if isinstance(target, Leader | Coordinator):
            state = self.partition_of(target)
            return [] if state is None or state.leader == NO_LEADER else [state.leader]
        if isinstance(target, ActiveController):
            return [self.cluster.nodes[self.cluster.controller]]
        return list(dict.fromkeys(nodes_of(self.reference, target)))

    def running_nodes_of(self, target: Target) -> list[int]:
        """Those that are neither down, nor paused, nor on their way down."""
        nodes = filter(self.observer.is_running, self.nodes_of(target))
        return [node for node in nodes if host_of_node(node) not in self.cluster.kept_down]
