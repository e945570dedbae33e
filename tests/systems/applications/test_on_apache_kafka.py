"""What a scenario does on the reference cluster, it does on Apache Kafka behind the request proxy."""

from collections import Counter
from contextlib import ExitStack
from pathlib import Path
from threading import Event

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from logproof.systems.applications.application import default_payload
from logproof.systems.applications.faults import Point, RequestFault, Script
from logproof.systems.brokers.kafka_cluster import KafkaCluster, Layout
from logproof.systems.faults.process import Process
from logproof.systems.kafka_client.requests import describe_topic
from tests.systems.applications.test_search import MISTAKES, command_of, search

pytestmark = pytest.mark.real
WRITE, COMMIT = Point("Produce", 1), Point("OffsetCommit", 1)
API_KEYS = {"Produce": 0, "OffsetCommit": 8}
SCENARIOS = {
    "confluent commits_before_flush": (
        RequestFault("delay request", WRITE, until=COMMIT),
        RequestFault("kill after", COMMIT),
    ),
    "confluent retries_without_idempotence": (RequestFault("lose response", WRITE),),
    "aiokafka sends_before_it_commits": (RequestFault("kill before", COMMIT),),
    "kafka_python commits_first": (RequestFault("kill before", WRITE),),
}
SETTINGS = {"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1"}
VALUES = [default_payload(number).decode() for number in range(1, 7)]


def wait_until(is_so, seconds):
    return any(is_so() or Event().wait(0.2) for _ in range(5 * seconds))


class Case:
    """An application with topics and a group of its own. Broker 0 leads its output."""

    def __init__(self, cluster, directory, name, *more):
        self.cluster, self.scenario, self.servers = cluster, SCENARIOS[name], cluster.endpoint.bootstrap
        self.prefix, (python, worker, *arguments) = "-".join((*name.split(), *more)), command_of(name, *more)
        text = Path(worker).read_text()
        for word in ("in", "out", "workers"):
            text = text.replace(f'"{word}"', f'"{self.prefix}-{word}"')
        (directory / f"{self.prefix}.py").write_text(text)
        self.command, self.log = [python, f"{directory}/{self.prefix}.py", *arguments], directory / f"{self.prefix}.log"
        admin, producer = (
            AdminClient({"bootstrap.servers": self.servers}),
            Producer({"bootstrap.servers": self.servers}),
        )
        topics = [NewTopic(f"{self.prefix}-{word}", 1, replica_assignment=[[0, 1, 2]]) for word in ("in", "out")]
        for created in admin.create_topics(topics).values():
            created.result()
        for value in VALUES:  # one at a time: if a new leader refuses the first batch, later ones would overtake it
            producer.produce(f"{self.prefix}-in", value)
            assert producer.flush(60) == 0
        self.observer = Consumer({"bootstrap.servers": self.servers, "group.id": f"{self.prefix}-workers"})

    def start(self):
        return Process(self.command, {"KAFKA_BOOTSTRAP_SERVERS": self.servers}, self.log)

    def committed(self):
        return self.observer.committed([TopicPartition(f"{self.prefix}-in", 0)], 60)[0].offset

    def written(self):
        return self.observer.get_watermark_offsets(TopicPartition(f"{self.prefix}-out", 0), 60)[1]

    def is_done(self):
        return self.committed() == len(VALUES)

    def suffer(self):
        """Run the application through its faults, and kill it."""
        fault = self.scenario[0]
        assert self.committed() < 0
        coordinator = describe_topic(self.cluster.brokers[0].port, "__consumer_offsets")[1][0].leader
        proxy = self.cluster.proxies[0 if fault.at == WRITE else coordinator]
        (proxy.lose_responses if fault.action == "lose response" else proxy.hold_next)(API_KEYS[fault.at.api])
        with ExitStack() as stack:
            stack.callback(self.start().kill)
            if fault.action == "lose response":
                assert wait_until(self.written, 60)
                proxy.lose_responses(None)
                proxy.refuse()
                proxy.accept()
                assert wait_until(lambda: self.is_done() and self.written() >= len(VALUES), 90)
                Event().wait(2)  # it commits before it writes
            else:
                proxy.wait_until_held(60)
                wait_until(lambda: fault.action != "delay request" or self.committed() > 0, 3)

    def outputs(self):
        self.observer.assign([TopicPartition(f"{self.prefix}-out", 0, 0)])
        return Counter(message.value().decode() for message in self.observer.consume(self.written(), 60))


def test_four_mistakes_show_on_the_reference_cluster_and_their_twins_do_not():
    for name, scenario in SCENARIOS.items():
        assert search(name, script=Script((scenario,))).violation.kind == MISTAKES[name][1]
        assert search(name, "fixed", script=Script((scenario,))).verdict == "holds"


def test_they_do_the_same_on_apache_kafka(tmp_path):
    with KafkaCluster("4.4.0", SETTINGS, layout=Layout(has_client_proxies=True)) as cluster, ExitStack() as stack:
        cases = {(name, *more): Case(cluster, tmp_path, name, *more) for name in SCENARIOS for more in ((), ["fixed"])}
        for case in cases.values():
            stack.callback(case.observer.close)
            case.suffer()
        for case in cases.values():
            stack.callback(case.start().kill)
        assert wait_until(lambda: all(case.is_done() for case in cases.values()), 120)
        Event().wait(3)
        for (name, *is_fixed), case in cases.items():
            counts = case.outputs()
            breaches = {"lost": set(VALUES) - set(counts), "repeated": {value for value in counts if counts[value] > 1}}
            print(name, *is_fixed, breaches)
            assert breaches[MISTAKES[name][1]] == (set() if is_fixed else {VALUES[0]})
