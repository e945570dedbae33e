"""The nodes, topics and programs of a scenario, with the numbers and the placement that the reference gives them."""

import re
from collections.abc import Collection, Iterator
from typing import Any, Final, Literal

from logproof.checkers.simulator.run import Role, subscribed_topics
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.scripted.cluster import Setup
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.processor import Reader
from logproof.model.events import CLIENT, CONTROLLER
from logproof.model.group.settings import Protocol
from logproof.model.protocol import OFFSETS_TOPIC, OUTPUT_TOPIC, TRANSACTIONS_TOPIC, Topic
from logproof.systems.apache_kafka.scenarios import settings
from logproof.systems.apache_kafka.servers.script import Program, Script
from logproof.systems.apache_kafka.servers.settings import FIRST_WITH_FEATURES

LEGAL_TOPIC: Final = re.compile(r"(?!__)[A-Za-z0-9._-]{1,249}")
FIRST_WITH_UNCLEAN_ELECTIONS: Final = (3, 9)
FREQUENT_CLEANUP_MS: Final = 5
PROCESS: Final = re.compile(r"[np](\d+)(?:r\d+)?")


class ScenarioProgram(Program, frozen=True):
    """A client of a scenario. Its family chooses the rules that judge it."""

    def __post_init__(self) -> None:
        """Only the settings of a saved script are restricted."""

    @property
    def role(self) -> str:
        if self.has_transactions:
            return "scenario transactions" if self.is_scripted else "scenario processor"
        return "scenario producer" if self.is_scripted else "scenario consumer"


class ScenarioScript(Script, frozen=True):
    """A script without steps, whose brokers begin at 0, and whose controllers begin at 100."""

    def __post_init__(self) -> None:
        """`start_cluster` has checked its arguments."""

    @property
    def broker_ids(self) -> range:
        return range(self.brokers)

    @property
    def controller_ids(self) -> range:
        return range(CONTROLLER, CONTROLLER + self.controllers)

    @property
    def input_topics(self) -> list[str]:
        subscriptions = (str(program.settings["workload.topics"]) for program in self.programs if program.has_group)
        return [topic for subscription in subscriptions for topic in subscription.split(",")]


def host_of_node(node: int) -> str:
    return f"n{node}" if node < CLIENT else f"p{node}"


def node_of(process: str) -> int | None:
    """The number of a host or of one of its processes, such as 202 for p202r1. The operator has none."""
    match = PROCESS.fullmatch(process)
    return int(match[1]) if match else None


def split_name(partition: str) -> tuple[str, int]:
    topic, _, index = partition.rpartition("-")
    return topic, int(index)


class Layout:
    """What exists at the start of a scenario."""

    def __init__(self, setup: Setup, release: tuple[int, ...], *, assigns_at_once: bool = True) -> None:
        """Raises NotOnKafka."""
        system, seed, _, self.is_by_hand, *_ = setup
        of_servers = settings.of_servers(system.cluster, assigns_at_once=assigns_at_once)
        if system.transactional_producers:  # the reference aborts a transaction as soon as its time is up
            of_servers["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = settings.scaled(
                settings.POLL_MS
            )
        self.system = system
        self.reference = Simulation(Scenario(system, checks=()), seed).state
        """A reference cluster that never runs. It resolves roles and names, and draws what an action leaves open."""
        self.group = next(iter(system.cluster.all_groups), None)
        """The group of the members, or that of the processors."""
        self.has_kip_848 = self.group is not None and self.group.protocol is Protocol.CONSUMER
        if self.has_kip_848 and release < FIRST_WITH_FEATURES:
            raise NotOnKafka('protocol="consumer" needs release 4.0 or newer')
        has_unclean_elections = any(topic.unclean_leader_election_enable for topic in system.cluster.topics)
        if has_unclean_elections and release < FIRST_WITH_UNCLEAN_ELECTIONS:
            raise NotOnKafka("before release 3.9, a KRaft controller ignores unclean.leader.election.enable")
        deployment = self.reference.deployment
        self.producers = [sender.number for sender in deployment.senders]
        self.processors = [processor.number for processor in deployment.processors]
        self.transactional_producers = [sender.number for sender in deployment.transactional_senders]
        self.has_transactions = system.cluster.transactions is not None
        self.members = [node for node in self.reference.roles[Role.MEMBERS] if node not in self.processors]
        readers = [client for client in deployment.clients.values() if isinstance(client, Reader)]
        self.output_readers = [reader.number for reader in readers]
        self.internal_topics = self._find_internal_topics()
        self.consumers = [one.number for one in deployment.consumers if one.number not in self.members]
        ordinary = [topic for topic in system.cluster.topics if topic not in self.internal_topics]
        self.placement = {topic.name: self._place(topic.name) for topic in ordinary}
        """The replicas of each partition of each topic."""
        topics: Any = self.placement
        consumers = (self._consumer(one.number, one.settings) for one in (*deployment.consumers, *readers))
        self.script = ScenarioScript(
            brokers=system.cluster.brokers,
            controllers=3 if system.cluster.quorum else 1,
            settings=of_servers,
            topics=topics,
            is_compacted=any(topic.is_compacted for topic in ordinary),
            transaction_version=self._choose_transaction_version(release),
            timing=seed % (1 << 63),
            programs=(*self._producers(), *consumers, *self._processors(), *self._transactional_producers()),
        )

    @property
    def cleans_often(self) -> bool:
        return self.system.cluster.log_cleanup_interval_ms <= FREQUENT_CLEANUP_MS

    def seats_for(self, members: Collection[int]) -> int:
        """How many of some members can be in the group at once. Those with the same instance id share a seat."""
        assert self.group is not None
        consumers = self.reference.deployment.consumers
        instances = [one.settings.group_instance_id for one in consumers if one.number in members]
        return min(len(set(instances) - {None}) + instances.count(None), self.group.group_max_size)

    def _find_internal_topics(self) -> list[Topic]:
        names = [OFFSETS_TOPIC] if self.group is not None else []
        if self.has_transactions:
            names.append(TRANSACTIONS_TOPIC)
        cluster = self.system.cluster
        topics = {topic.name: topic for topic in (cluster.offsets_topic, *cluster.topics)}
        for name in (*names, OUTPUT_TOPIC) if self.processors else names:
            if name not in topics or topics[name].partitions > 1:
                raise NotOnKafka(f"the judge expects one partition of {name}")
        return [topics[name] for name in names]

    def _choose_transaction_version(self, release: tuple[int, ...]) -> Literal[1, 2]:
        transactions = self.system.cluster.transactions
        if transactions is None:
            return 2
        if self.members and self.processors:
            raise NotOnKafka("the judge follows one group, so a cluster has either members or transactions")
        if transactions.version == 1:
            return 1
        if release < FIRST_WITH_FEATURES:
            raise NotOnKafka("transactions=2 needs release 4.0 or newer")
        return 2

    def _processors(self) -> Iterator[ScenarioProgram]:
        for processor in self.reference.deployment.processors:
            properties = settings.of_consumer(processor.settings) | settings.of_processor(self.system)
            properties["transactional.id"] = processor.transactional_id
            yield ScenarioProgram(host_of_node(processor.number), "pipeline", properties)

    def _transactional_producers(self) -> Iterator[ScenarioProgram]:
        for sender in self.reference.deployment.transactional_senders:
            properties = settings.of_transactional_producer(sender.settings, self.system.producer_of_transactions)
            properties["transactional.id"] = sender.transactional_id
            yield ScenarioProgram(host_of_node(sender.number), "scripted transactions", properties)

    def _place(self, topic: str) -> tuple[tuple[int, ...], ...]:
        if not LEGAL_TOPIC.fullmatch(topic):
            raise NotOnKafka(f"{topic!r} is not the name of an ordinary topic")
        cluster = self.reference.cluster
        return tuple(cluster.partitions[number].newest.replicas for number in cluster.metadata.topics[topic])

    def _producers(self) -> list[ScenarioProgram]:
        topics = {"workload.topics": ",".join(self.placement)}
        return [
            ScenarioProgram(host_of_node(node), "scripted producer", {**settings.of_producer(producer), **topics})
            for node, producer in zip(self.producers, self.system.producers, strict=True)
        ]

    def _consumer(self, node: int, consumer: ConsumerSettings) -> ScenarioProgram:
        properties = settings.of_consumer(consumer)
        properties["workload.by.hand"] = settings.text_of(self.is_by_hand and node not in self.output_readers)
        if self.group is None or consumer.group_id is None:
            names = (f"{topic}-{index}" for topic in consumer.topics for index in range(len(self.placement[topic])))
            return ScenarioProgram(host_of_node(node), "reader", properties | {"workload.partitions": ",".join(names)})
        properties |= settings.of_member(self.group)
        properties["workload.topics"] = ",".join(subscribed_topics(consumer, self.group))
        return ScenarioProgram(host_of_node(node), "consumer" if self.has_kip_848 else "classic", properties)
