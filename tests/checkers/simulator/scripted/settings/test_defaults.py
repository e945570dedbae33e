"""What given settings omit has Kafka's default, an argument wins, and a role without settings keeps its values."""

from dataclasses import replace

import pytest

from logproof.checkers.simulator.clusters import cluster_with
from logproof.checkers.simulator.scripted.settings.definitions import ROLES, definitions
from logproof.checkers.simulator.scripted.settings.fields import followed
from logproof.simulator import Topic, start_cluster
from tests.checkers.simulator.scripted.settings.systems import system_of

PACKAGE = "org.apache.kafka.clients.consumer."
COOPERATIVE = {"partition.assignment.strategy": f"{PACKAGE}CooperativeStickyAssignor"}
HARMLESS = {
    "broker": {"num.io.threads": 4},
    "topic": {"segment.bytes": 1 << 24},
    "producer": {"client.id": "a"},
    "consumer": {"client.id": "a"},
    "group": {"streams.num.standby.replicas": 1},
}
CLUSTERS = {"members": 1}, {"transactions": 2, "consumers": 0}, {"transactional_producers": ["a"], "members": 1}


def is_time(name):
    return name.endswith((".ms", ".minutes", ".hours")) and "assignment.interval" not in name


@pytest.mark.parametrize("arguments", CLUSTERS)
@pytest.mark.parametrize("role", ROLES)
def test_an_omitted_setting_equals_kafkas_default_unless_it_is_a_time(role, arguments):
    omitted = system_of(**arguments, **{f"{role}_settings": HARMLESS[role]})
    for name, definition in definitions()[role].items():
        is_for_processors = name == "enable.auto.commit" and "transactions" in arguments
        if definition.default_text and not is_for_processors and not (name in followed(role) and is_time(name)):
            given = HARMLESS[role] | {name: definition.default_text}
            assert system_of(**arguments, **{f"{role}_settings": given}) == omitted, name


def test_all_defaults_of_kafka_are_taken_together():
    defaults = {
        f"{role}_settings": {name: one.default_text for name, one in settings.items() if one.default_text}
        for role, settings in definitions().items()
    }
    system = system_of(members=1, share_members=1, transactional_producers=["a"], controllers=3, **defaults)
    assert (system.cluster.groups[0].session_timeout_ms, system.cluster.broker_session_timeout_ms) == (45_000, 9000)


def test_each_role_changes_only_its_own_defaults():
    def values(role):
        system = system_of(members=1, **{f"{role}_settings": HARMLESS[role]})
        (group,), (topic,) = system.cluster.groups, system.cluster.topics
        of_clients = system.producers[0].batch_size, system.consumers[0].auto_offset_reset, group.protocol.value
        return len(topic.replicas), topic.min_insync_replicas, group.assignment_interval_ms, *of_clients

    assert {role: values(role) for role in ROLES} == {
        "broker": (1, 1, 1000, 1, "earliest", "consumer"),
        "topic": (3, 1, 0, 1, "earliest", "consumer"),
        "producer": (3, 2, 0, 16384, "earliest", "consumer"),
        "consumer": (3, 2, 0, 1, "latest", "eager"),
        "group": (3, 2, 1000, 1, "earliest", "consumer"),
    }
    assert system_of(members=1, broker_settings={}, consumer_settings=[]) == cluster_with(members=1)


@pytest.mark.parametrize(
    ("argument", "settings", "protocol", "assignor"),
    [
        (None, COOPERATIVE, "cooperative", "cooperative-sticky"),
        (
            None,
            {"partition.assignment.strategy": f"{PACKAGE}StickyAssignor, {PACKAGE}RangeAssignor"},
            "eager",
            "sticky",
        ),
        (None, {"group.protocol": "CONSUMER", "group.remote.assignor": "range"}, "consumer", "server-range"),
        ("consumer", COOPERATIVE, "consumer", "server-uniform"),
        ("classic", COOPERATIVE, "cooperative", "cooperative-sticky"),
        ("eager", COOPERATIVE, "eager", "range"),
        ("eager", {"partition.assignment.strategy": f"{PACKAGE}RoundRobinAssignor"}, "eager", "roundrobin"),
        ("cooperative", {"group.protocol": "consumer"}, "cooperative", "cooperative-sticky"),
    ],
)
def test_the_protocol_follows_the_argument_and_then_the_consumers(argument, settings, protocol, assignor):
    options = {"protocol": argument} if argument else {}
    (group,) = system_of(members=1, consumer_settings=settings, **options).cluster.groups
    assert (group.protocol.value, group.assignor) == (protocol, assignor)


def test_the_brokers_settings_of_one_protocol_leave_the_other_alone():
    brokers = {"group.consumer.session.timeout.ms": 700, "group.max.size": 5, "group.consumer.assignors": "range"}
    groups = (
        system_of(members=1, protocol=one, broker_settings=brokers).cluster.groups for one in ("eager", "consumer")
    )
    found = [(group.session_timeout_ms, group.group_max_size, group.assignor) for (group,) in groups]
    assert found == [(300, 5, "range"), (700, 2**31 - 1, "server-range")]


def test_the_argument_acks_wins():
    settings = {"acks": "1"}
    assert system_of(acks="all", producer_settings=settings).producers[0].enable_idempotence
    assert system_of(acks=0, producer_settings=settings).producers[0].acks == 0


def test_a_field_that_a_topic_names_wins_even_if_it_is_the_default():
    brokers = {"default.replication.factor": 2, "num.partitions": 4, "min.insync.replicas": 1}
    brokers["unclean.leader.election.enable"] = True
    strict = Topic("b", min_insync_replicas=2, unclean_leader_election_enable=False)
    topics = "a", strict, Topic("c", 2), replace(Topic("x", min_insync_replicas=3), name="d")
    found = system_of(*topics, broker_settings=brokers).cluster.topics
    assert [
        (t.partitions, t.replication_factor, t.min_insync_replicas, t.unclean_leader_election_enable) for t in found
    ] == [
        (4, 2, 1, True),
        (1, 3, 2, False),
        (2, 3, 1, True),
        (1, 3, 3, True),
    ]


@pytest.mark.parametrize(
    ("topic", "settings", "is_compacted", "retention_ms"),
    [
        ("a", None, False, 120_000),
        ("a", {"retention.ms": "-1"}, False, None),
        ("a", {"cleanup.policy": "compact"}, True, None),
        ("a", {"cleanup.policy": "delete, compact", "retention.ms": 50}, True, 50),
        ("a", {"cleanup.policy": ""}, False, None),
        (Topic("a", is_compacted=True), None, True, None),
        (Topic("a", retention_ms=70), {"retention.ms": 50}, False, 70),
    ],
)
def test_retention_needs_the_policy_delete(topic, settings, is_compacted, retention_ms):
    brokers = {"log.retention.minutes": "2", "log.retention.hours": "168"}
    (found,) = system_of(topic, broker_settings=brokers, topic_settings=settings).cluster.topics
    assert (found.is_compacted, found.retention_ms) == (is_compacted, retention_ms)


def test_the_topics_of_coordinators_follow_the_brokers():
    brokers = {"offsets.topic.replication.factor": 2, "transaction.state.log.min.isr": 3}
    brokers |= {"unclean.leader.election.enable": True, "log.cleanup.policy": "compact"}
    cluster = system_of(transactions=2, broker_settings=brokers).cluster
    topics = cluster.offsets_topic, cluster.transactions.topic, cluster.transactions.output_topic
    assert set(topics) <= set(cluster.topics)
    assert [(t.replicas, t.min_insync_replicas, t.unclean_leader_election_enable, t.is_compacted) for t in topics] == [
        ((0, 1), 1, True, True),
        ((0, 1, 2), 3, False, True),
        ((0,), 1, True, False),
    ]


@pytest.mark.parametrize(
    ("rack", "brokers", "broker"),
    [
        ("north", None, 2),
        (1, None, 1),
        ("north", {"broker.rack": "north"}, None),
        ("north", {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}, 2),
    ],
)
def test_a_rack_needs_the_selector(rack, brokers, broker):
    assert (
        system_of(consumer_settings={"client.rack": rack}, broker_settings=brokers).consumers[0].client_rack == broker
    )


@pytest.mark.parametrize(
    ("text", "argument", "ids"), [("a", (), [0, 0]), ("a-${POD}", (), [0, 1]), ("a", ("x", "y"), [0, 1])]
)
def test_members_share_an_instance_id_unless_each_gets_its_own(text, argument, ids):
    system = system_of(members=2, instance_ids=argument, consumer_settings={"group.instance.id": text})
    assert [consumer.group_instance_id for consumer in system.consumers] == [None, *ids]


def test_short_times_follow_the_given_ones():
    consumers = {"fetch.max.wait.ms": 500, "heartbeat.interval.ms": 3000}
    system = system_of(members=1, consumer_settings=consumers, broker_settings={"broker.session.timeout.ms": 9000})
    (group,) = system.cluster.groups
    assert (group.session_timeout_ms, group.max_poll_interval_ms, group.request_timeout_ms) == (27_000, 36_000, 3000)
    assert (system.consumers[0].request_timeout_ms, system.producers[0].delivery_timeout_ms) == (3000, 36_000)


def defaults_in_failure(*topics, **arguments):
    with pytest.raises(AssertionError) as caught, start_cluster(*topics, **arguments):
        raise AssertionError
    lines = "\n".join(caught.value.__notes__).splitlines()
    return [line.partition("times: ")[2].split(", ") for line in lines if "not Kafka's" in line]


def test_a_failure_prints_the_values_that_nobody_has_chosen():
    assert defaults_in_failure(members=1) == [
        [
            "default.replication.factor=3 (Kafka: 1)",
            "min.insync.replicas=2 (Kafka: 1)",
            "auto.create.topics.enable=false (Kafka: true)",
            "batch.size=1 (Kafka: 16384)",
            "auto.offset.reset=earliest (Kafka: latest)",
            "group.protocol=consumer (Kafka: classic)",
            "group.consumer.assignment.interval.ms=0 (Kafka: 1000)",
        ]
    ]
    topic = Topic("orders", min_insync_replicas=2)
    assert defaults_in_failure(topic, members=1, protocol="eager", producers=0) == [
        ["auto.create.topics.enable=false (Kafka: true)", "auto.offset.reset=earliest (Kafka: latest)"]
    ]
    assert defaults_in_failure(members=1, **{f"{role}_settings": HARMLESS[role] for role in ROLES}) == []
