"""Topics with the same assessment share a line, and what could not be read is never fine."""

from dataclasses import replace

import pytest

from logproof.checkers.host.files.properties import parse_properties
from logproof.specs.catalogue.findings import FINDINGS
from logproof.systems.audit.settings.audit import audit_settings
from logproof.systems.audit.settings.clients import client_of
from logproof.systems.audit.settings.cluster import ELR_FEATURE, ClusterFacts, Placement, TopicFacts
from logproof.systems.audit.settings.exposure import CLIENT_FEATURES, CONDITIONS, findings_for
from logproof.systems.audit.settings.report import as_json, as_page, lines_of

JAVA = client_of("java", "java", {})
FEATURES = {ELR_FEATURE: 1, "transaction.version": 2}


def topic(name, *replicas, min_isr="2", unclean="false", isr=None):
    partitions = [Placement(brokers, brokers if isr is None else isr) for brokers in replicas or [(0, 1, 2)]]
    return TopicFacts(name, partitions, {"min.insync.replicas": min_isr, "unclean.leader.election.enable": unclean})


def cluster(*topics, **more):
    return replace(ClusterFacts({0: "a", 1: "b", 2: "c", 3: "a", 4: None}, topics, FEATURES), **more)


def assessments(facts, client=JAVA):
    return as_json(audit_settings(facts, [client]))["answers"]


def test_the_worst_line_comes_first_and_equal_topics_share_one():
    found = assessments(cluster(topic("b"), topic("a"), topic("z", min_isr="1"), topic("y", unclean="true")))
    assert [(it["topics"], it["lost"], it["set"]) for it in found] == [
        (["y"], "yes", {"topic": ["unclean.leader.election.enable=false"]}),
        (["z"], "yes", {"topic": ["min.insync.replicas=2"]}),
        (["a", "b"], "no", {}),
    ]


@pytest.mark.parametrize(
    ("facts", "brokers", "now", "racks"),
    [
        (topic("t"), 1, 1, 1),
        (topic("t", (0, 1, 2), (0, 1, 3)), 1, 1, 0),
        (topic("t", (0, 1, 4)), 1, 1, None),
        (topic("t", (0, 1, 9), isr=(0, 1)), 1, 0, None),
        (topic("t", isr=()), 1, -1, 1),
        (topic("t", (0, 1), min_isr="3"), 0, 0, 0),
    ],
)
def test_what_writes_survive(facts, brokers, now, racks):
    assert assessments(cluster(facts))[0]["writes_survive"] == {"brokers": brokers, "brokers_now": now, "racks": racks}


def test_a_single_weak_partition_is_found():
    assert [it["lost"] for it in assessments(cluster(topic("t", (0, 1, 2), (0,))))] == ["yes", "no"]


def test_the_settings_of_producers_do_not_apply_to_what_brokers_write():
    found = assessments(cluster(topic("t"), topic("__consumer_offsets")), client_of("f", "aiokafka", {}))
    assert [(it["topics"], it["lost"]) for it in found] == [(["t"], "yes"), (["__consumer_offsets"], "no")]


def test_without_eligible_leader_replicas_the_usual_settings_can_lose():
    (found,) = assessments(cluster(topic("t"), features={}))
    assert (found["risks"][0]["command"].endswith(" --no-elr"), found["set"]) == (
        True,
        {"cluster": [f"{ELR_FEATURE}=1"]},
    )


@pytest.mark.parametrize(
    "facts",
    [
        cluster(),
        cluster(topic("t"), TopicFacts("u", problem="refused")),
        cluster(topic("t"), topic("u", min_isr="")),
        cluster(topic("t"), topic("u", unclean="")),
        cluster(topic("t"), topic("u", ())),
        cluster(topic("t"), unread=["hidden topics"]),
        cluster(topic("t"), features=None),
    ],
)
def test_what_was_not_read_is_unknown(facts):
    assert audit_settings(facts, [JAVA]).verdict == "unknown"
    assert audit_settings(replace(facts, topics=[*facts.topics, topic("v", (0,))]), [JAVA]).verdict == "violated"


@pytest.mark.parametrize(
    ("facts", "text", "name"),
    [
        (cluster(topic("t", unclean="true")), "acks=all", "overlooked-truncation"),
        (cluster(), "max.in.flight.requests.per.connection=2", "suspended-producer"),
        (cluster(topic("t"), features={}), "transactional.id=t", "delayed-marker"),
        (cluster(), "group.id=g\ngroup.protocol=CONSUMER", "expired-offsets"),
        (
            cluster(),
            "group.id=g\npartition.assignment.strategy=org.apache.kafka.clients.consumer.StickyAssignor",
            "former-owner",
        ),
        (
            cluster(),
            "group.id=g\npartition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
            "shrunken-topic",
        ),
        (
            cluster(),
            (
                "group.id=g\nclient.rack=a\n"
                "partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
            ),
            "endless-rebalance",
        ),
        (cluster(topic("__share_group_state")), "acks=all", "share-group-start"),
    ],
)
def test_a_finding_applies_only_with_its_feature(facts, text, name):
    def names(facts, text):
        client = client_of("f", "java", parse_properties(text, "f"))
        return [it["name"] for it in as_json(audit_settings(facts, [client]))["findings"]]

    assert name in names(facts, text)
    of_any_topic = names(cluster(topic("t", (0,))), "transactional.id=\nmax.in.flight.requests.per.connection=1")
    assert of_any_topic == ["unsearched-segments", "late-epoch-checkpoint"]


def test_it_knows_the_feature_of_every_finding_in_kafka_and_its_clients():
    named = {name for _, names in CONDITIONS.values() for name in names}
    named |= {"kafka-go-missing-topic", "kafkajs-leader-topics"}  # audit reads no settings of these clients
    assert named == {finding.name for finding in FINDINGS if "kafka" in finding.system.lower()}


def test_it_names_the_findings_of_a_library_only_for_its_users():
    client = client_of("mine", "aiokafka", parse_properties("transactional_id=x", "mine"))
    assert "transactions of aiokafka" in findings_for(cluster(topic("t")), [client])
    assert "transactions of aiokafka" not in findings_for(cluster(topic("__transaction_state")), [JAVA])


@pytest.mark.parametrize(
    ("library", "text", "framework", "is_exposed"),
    [
        ("java", "group.protocol=consumer", "", True),
        ("java", "group.protocol=consumer\nenable.auto.commit=false", "", False),
        ("java", "group.protocol=classic", "", False),
        ("java", "group.protocol=consumer", "Spring Boot", False),
        ("java", "group.protocol=consumer\nenable.auto.commit=TRUE", "Spring Boot", True),
        ("librdkafka", "group.protocol=consumer", "", False),
    ],
)
def test_early_commits_need_the_new_java_consumer_and_automatic_commits(library, text, framework, is_exposed):
    client = replace(client_of("f", library, parse_properties(text, "f")), framework=framework)
    assert (("early-auto-commit",) in findings_for(cluster(), [client]).values()) == is_exposed


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("follower-reset", "client.rack=a"),
        ("uncounted-poll", "group.protocol=consumer"),
        ("rejoined-worker", "group.protocol=consumer\ntransactional.id=t"),
        ("uncommitted-handover", "partition.assignment.strategy=CooperativeStickyAssignor"),
        ("missed-generation", "partition.assignment.strategy=CooperativeStickyAssignor\ngroup.instance.id=i"),
    ],
)
def test_a_finding_of_the_java_consumer_needs_its_settings(name, text):
    def is_exposed(settings):
        client = client_of("f", "java", parse_properties(f"group.id=g\n{settings}", "f"))
        return any(name in names for names in findings_for(cluster(), [client]).values())

    assert (is_exposed(text), is_exposed("")) == (True, False)


@pytest.mark.parametrize(
    ("libraries", "is_exposed"),
    [(["java", "librdkafka"], True), (["java", "java-3"], True), (["java", "java"], False), (["librdkafka"], False)],
)
def test_a_revived_producer_needs_transactions_of_both_versions(libraries, is_exposed):
    clients = [client_of("f", library, parse_properties("transactional.id=t", "f")) for library in libraries]
    assert (("revived-producer",) in findings_for(cluster(), clients).values()) == is_exposed


def test_names_from_a_cluster_stay_text():
    result = audit_settings(cluster(topic("<b>\x1b[2J", (0,)), TopicFacts("<b>\x1b", problem="<b>")), [JAVA])
    assert "\x1b" not in "".join(lines_of(result, 120))
    assert "<b>" not in as_page(result)


def test_what_a_setting_can_fix_is_told_from_what_only_eligible_leader_replicas_prevent():
    def first_line(facts, client=JAVA, fail_on=("lost",)):
        return next(lines_of(audit_settings(cluster(facts, features={}), [client], fail_on), 120))

    careless = client_of("f", "java", parse_properties("acks=0", "f"))
    assert first_line(topic("t")) == (
        "violated: the settings of 1 topic are right; 1 can lose some only for lack of eligible leader replicas"
    )
    assert first_line(topic("t", (0,)), careless) == "violated: of 1 topic, 1 can lose acknowledged messages"
    assert first_line(topic("t"), fail_on=["lost-by-settings"]).startswith("holds")
    assert first_line(topic("t", min_isr="1"), fail_on=["lost-by-settings"]).startswith("violated")


def test_the_fix_comes_before_the_risks():
    result = audit_settings(cluster(topic("t", min_isr="1")), [JAVA])
    for text in ("\n".join(lines_of(result, 120)), as_page(result)):
        assert text.index("Set for the topic t: min.insync.replicas=2") < text.index("last-replica")


@pytest.mark.parametrize(
    "facts",
    [
        cluster(topic("t", min_isr="", unclean=""), features={}),
        cluster(topic("t"), features={}, cluster_id="redpanda.1"),
        cluster(replace(topic("t"), config={}, problem="no rights"), features={}),
    ],
)
def test_without_a_min_isr_the_producer_is_still_checked_and_no_bug_of_kafka_is_named(facts):
    found = as_json(audit_settings(facts, [client_of("f", "java-2", {})]))
    assert (found["verdict"], found["findings"]) == ("violated", [])
    assert found["answers"][0]["set"] == {"producer": ["acks=all", "enable.idempotence=true"]}
    assert (audit_settings(facts, [JAVA]).verdict, assessments(facts)[0]["lost"]) == ("unknown", "unknown")
    assert audit_settings(facts, [JAVA], ["repeated"]).verdict == "holds"


def test_librdkafka_repeats_without_retries_and_needs_some_to_be_idempotent():
    (found,) = assessments(cluster(topic("t")), client_of("f", "librdkafka", parse_properties("retries=0", "f")))
    assert (found["repeated"], found["set"]) == ("yes", {"producer": ["enable.idempotence=true", "retries=2147483647"]})


def test_the_findings_in_clients_apply_with_any_broker():
    in_clients = {finding.name for finding in FINDINGS if finding.system != "Apache Kafka"}
    in_clients |= {"early-auto-commit", "endless-rebalance", "interrupted-rebalance", "stale-listener"}  # of Java
    in_clients |= {"follower-reset", "uncommitted-handover", "uncounted-poll"}
    in_clients |= {"empty-commit", "epochless-commit", "outdated-assignment", "abandoned-commit", "failed-assignment"}
    assert {feature for feature, (_, names) in CONDITIONS.items() if in_clients.issuperset(names)} == set(
        CLIENT_FEATURES
    )
