"""A setting that a scenario does not follow is refused, unless it can't change a run. No message has a secret."""

import traceback

import pytest

from logproof.checkers.simulator.scripted.settings.definitions import ROLES, definitions
from logproof.checkers.simulator.scripted.settings.fields import COMBINED, followed
from logproof.simulator import DeleteTopic, Kill, Topic, start_cluster
from tests.checkers.simulator.scripted.settings.systems import system_of

WORD = "Kq7xW2mz"
"""It stands for a password."""


@pytest.mark.parametrize(
    ("role", "settings", "error"),
    [
        ("producer", {"partitioner.class": "Own"}, "partitioner.class='Own': .* must be left out"),
        ("producer", {"partitioner.ignore.keys": "true"}, "must be Kafka's default, false"),
        ("producer", {"max.request.size": 10}, "must be at least 16384"),
        ("producer", {"compression.type": "zip"}, "must be one of gzip, lz4"),
        ("producer", {"send.buffer.bytes": "1 MB"}, "must be a whole number"),
        ("producer", {"linger.ms": "${LINGER}"}, "must be a whole number"),
        ("producer", {"reconnect.backoff.ms": 9000, "delivery.timeout.ms": 4000}, "at most 4000"),
        ("producer", {"transactional.id": "a"}, "pass transactional_producers"),
        ("producer", {"sasl.username": "a"}, "librdkafka"),
        ("producer", {"ssl.keystore.locaton": "a"}, "did you mean ssl.keystore.location"),
        ("producer", {"max.poll.records": 1}, "belongs in consumer_settings"),
        ("consumer", {"auto.offset.reset": "by_duration:PT1H"}, "must be one of earliest"),
        ("consumer", {"group.protocol": "consumer", "session.timeout.ms": 900}, "is for group.protocol=classic"),
        ("consumer", {"group.remote.assignor": "range"}, "is for group.protocol=consumer, but that is classic"),
        ("consumer", {"partition.assignment.strategy": "com.example.Own"}, "must be of RangeAssignor"),
        ("topic", {"flush.messages": 1}, "must be at least 1000"),
        ("topic", {"retention.bytes": 100}, "must be at least 1000000"),
        ("topic", {"remote.storage.enable": True}, "must be Kafka's default"),
        ("broker", {"log.cleaner.enable": False}, "must be Kafka's default, true"),
        ("broker", {"leader.imbalance.check.interval.seconds": 1}, "at least 300"),
        ("broker", {"default.replication.factor": 4}, "orders 4 replicas, but brokers=3"),
        ("broker", {"offsets.topic.replication.factor": 4}, "__consumer_offsets 4 replicas"),
        ("broker", {"replica.selector.class": "Own"}, "RackAwareReplicaSelector"),
        ("broker", {"group.coordinator.rebalance.protocols": "classic"}, "must include consumer"),
        ("broker", {"group.consumer.session.timeout.ms": 9, "group.consumer.min.session.timeout.ms": 10}, "least 10"),
        ("broker", {"zookeeper.connect": "a:2181"}, "Apache Kafka 4.4 does not have it"),
        ("broker", 7, "must be a dict"),
        ("broker", [7], "must be a dict, the path"),
        ("broker", "missing.properties", "missing.properties"),
    ],
)
def test_what_could_change_a_run_is_refused(role, settings, error):
    with pytest.raises(ValueError, match=error):
        system_of(members=1, **{f"{role}_settings": settings})


def test_a_setting_of_a_missing_part_is_harmless():
    brokers = {"transaction.partition.verification.enable": False, "group.initial.rebalance.delay.ms": 0}
    brokers |= {"group.share.delivery.count.limit": 2, "offsets.topic.replication.factor": 5}
    assert system_of(broker_settings=brokers) == system_of(broker_settings={"node.id": 1})
    for part, name in ({"transactions": 2}, "verification"), ({"share_members": 1}, "delivery.count"):
        with pytest.raises(ValueError, match=name):
            system_of(broker_settings=brokers, **part)


@pytest.mark.parametrize(
    ("settings", "error"),
    [
        ({"producer_settings": {"acks": 1}}, "transactions need acks=all"),
        ({"producer_settings": {"buffer.memory": 100}}, "buffer.memory=100"),
        ({"consumer_settings": {"enable.auto.commit": True}}, "commit in their transactions"),
        (
            {
                "producer_settings": {"transaction.timeout.ms": 20},
                "broker_settings": {"transaction.max.timeout.ms": 10},
            },
            "most 10",
        ),
    ],
)
def test_what_transactions_forbid_is_refused(settings, error):
    with pytest.raises(ValueError, match=error):
        system_of(transactions=2, **settings)


@pytest.mark.parametrize("role", ROLES)
def test_each_followed_number_changes_a_system(role):
    clusters = [
        {"members": 1, "protocol": protocol, "transactional_producers": ["a"], "share_members": 1, "controllers": 3}
        for protocol in ("eager", "consumer")
    ]
    for name, field in followed(role).items():
        if name in definitions()[role] and definitions()[role][name].kind in ("INT", "LONG") and field is not COMBINED:
            low = 1_000_000 if name == "buffer.memory" else 9000 if name.endswith(".ms") else 2
            pairs = (
                {system_of(**one, **{f"{role}_settings": {name: value}}) for value in (low, low + 1)}
                for one in clusters
            )
            assert 2 in map(len, pairs), name


@pytest.mark.parametrize(
    ("settings", "action", "error"),
    [
        ({"node.id": 1}, DeleteTopic("orders"), "needs auto.create.topics.enable=false"),
        ({"delete.topic.enable": False}, DeleteTopic("orders"), "needs delete.topic.enable=true"),
        ({"log.flush.interval.ms": 1000}, Kill(0, loses="unflushed"), "does not follow log.flush.interval.ms"),
    ],
)
def test_an_action_is_refused_whose_outcome_depends_on_a_setting(settings, action, error):
    with start_cluster(Topic("orders"), broker_settings=settings) as cluster, pytest.raises(ValueError, match=error):
        cluster.apply(action)


def test_a_file_equals_its_dict_and_a_later_source_wins(tmp_path):
    path = tmp_path / "producer.properties"
    path.write_text("# ours\r\nacks : 1\r\nlinger.ms 7  \r\npartitioner.class=\\\r\n  Own\r\n", encoding="utf-8-sig")
    for source in path, str(path):
        found = system_of(producer_settings=[source, {"partitioner.class": None, "linger_ms": 9}])
        assert found == system_of(producer_settings={"acks": 1, "linger.ms": 9})


def test_an_empty_file_is_refused(tmp_path):
    (tmp_path / "a").write_text("# the export has failed\n", encoding="utf-8")
    with pytest.raises(ValueError, match="has no setting"):
        system_of(broker_settings=tmp_path / "a")


def test_one_error_names_each_line_and_no_secret(tmp_path):
    path = tmp_path / "client.properties"
    lines = [
        f"ssl.key.password={WORD}",
        f'sasl.jaas.config=Module required username="a"\npassword="{WORD}";',
        f"{WORD}==",
        f"ssl.keystore.pasword={WORD}",
        f"linger.ms=5 \\\n ssl.truststore.password={WORD}",
        f"partitioner.class=Own {WORD}",
    ]
    path.write_text("\n".join(lines), encoding="utf-8")
    with pytest.raises(ValueError, match="producer_settings") as caught:
        start_cluster(producer_settings=path)
    assert [line.split(", line ")[1].partition(":")[0] for line in str(caught.value).splitlines()] == list("34568")
    with_variables = traceback.TracebackException.from_exception(caught.value, capture_locals=True)
    del with_variables.stack[0]  # this test
    assert WORD not in "".join(with_variables.format())


def test_the_content_of_a_file_is_not_quoted_as_a_path():
    with pytest.raises(ValueError, match="not its content") as caught:
        start_cluster(producer_settings=f"ssl.key.password={WORD}")
    assert WORD not in str(caught.value)
