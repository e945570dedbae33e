"""The files that people have: those of frameworks, the output of kafka-topics, and those that are neither."""

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.settings.client_files import read_clients
from tests.command_line import logproof, logproof_json

SAFE, LEADER_ONLY, REPEATS = ("all", True), ("1", False), ("all", False)
OUT = "mp.messaging.outgoing.a."
PROFILES = """
spring:
  kafka.producer.acks: 1
---
spring.config.activate.on-profile: staging | prod
spring.kafka.producer: {acks: all}
---
spring.profiles: "prod & !eu"
spring.kafka.properties:
  "[enable.idempotence]": off
"""
DOUBLING = "a0: &a0 {a: 1}\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(20)) + "---\n"
TOPIC = "Topic: t\tTopicId: AAAAAAAAAAAAAAAAAAAAAQ\tPartitionCount: 1\tReplicationFactor: 3\tConfigs: {}\n"
PARTITION = "\tTopic: t\tPartition: 0\tLeader: 1\tReplicas: 1,2,3\tIsr: 1,2,3\tElr: \tLastKnownElr: \n"
SOUND = TOPIC.format("cleanup.policy=compact,delete,min.insync.replicas=2") + PARTITION
FEATURE = "Feature: eligible.leader.replicas.version\tSupportedMinVersion: 0\tFinalizedVersionLevel: {}\tEpoch: 5\n"


def producers(path, text):
    path.write_text(text)
    clients = [it for it in read_clients(str(path))[0] if it.producer]
    return {
        it.name.removeprefix(str(path)).lstrip(", "): (it.producer.acks, it.producer.is_idempotent) for it in clients
    }


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("a.properties", "spring.kafka.bootstrap-servers=x", {"": SAFE}),
        ("a.properties", "spring.kafka.properties.acks=0\nspring.Kafka.producer.ACKS=1", {"": LEADER_ONLY}),
        ("a.properties", "spring.kafka.producer.acks=all\nspring.kafka.producer.properties[acks]=1", {"": LEADER_ONLY}),
        ("a.properties", "spring.kafka.producer.acks=${ACKS:${level}}\nlevel=1", {"": LEADER_ONLY}),
        (
            "a.properties",
            "spring.kafka.client-id=x\n#---\nspring.config.activate.on-profile=fast\nspring.kafka.producer.acks=1",
            {"profile default": SAFE, "profile fast": LEADER_ONLY},
        ),
        ("a", PROFILES,
         {"profile default or eu": LEADER_ONLY, "profile staging or prod+eu": SAFE, "profile prod": REPEATS}),
        ("a.yml", "x: &x {acks: 1}\nv: @project.version@\nspring.kafka.producer:\n  <<: *x", {"": LEADER_ONLY}),
        ("a.yml", "spring.kafka.streams.properties.producer.acks: 1", {"": SAFE, "its streams": LEADER_ONLY}),
        ("a.properties", f"{OUT}topic=t", {"channel a": LEADER_ONLY}),
        ("a.properties", f"{OUT}topic=t\nkafka.acks=all\n%dev.{OUT}acks=0", {"channel a": SAFE}),
        ("a.properties", f"{OUT}acks=all\n%prod.{OUT}acks=1", {"channel a": LEADER_ONLY}),
        ("a.properties", f'{OUT}connector=smallrye-amqp\nmp.messaging.outgoing."b.c".connector=smallrye-kafka',
         {"channel b.c": LEADER_ONLY}),
        ("a.yml", "'%prod':\n  mp.messaging.outgoing.a:\n    transactional.id: t", {"channel a": SAFE}),
        ("a.properties", "key.converter=x\nenable.idempotence=true", {"": REPEATS}),
        ("a.properties", "key.converter=x\nproducer.enable.idempotence=true", {"": SAFE}),
        ("a.properties", "key.converter=x\nexactly.once.source.support=enabled", {"": SAFE}),
        ("a", "spring.cloud.stream.bindings.out.destination=t", {"": LEADER_ONLY}),
        ("a", "spring.cloud.stream.kafka.binder.required-acks=all", {"": SAFE}),
        ("a.yml", "kafka.producers:\n  fast:\n    acks: 1", {"": SAFE, "kafka.producers.fast.*": LEADER_ONLY}),
        ("a.yml", ("spring.cloud.stream.kafka.binder.transaction:\n"
         "  transaction-id-prefix: t\n  producer.configuration.acks: all"),
         {"spring.cloud.stream.kafka.binder.transaction.producer.configuration.*": SAFE}),
        ("a", "producer=kafka\nkafka.acks=all", {"": REPEATS}),
        ("a", "clusters=a,b\na->b.enabled=true\nb.producer.acks=1", {"a->b.producer.override.*": LEADER_ONLY}),
        ("a", f"{OUT}acks=all\n{OUT}retries=3", {"channel a": REPEATS}),
        ("a", "statistics.interval.ms=5\nlog_level=3\nbroker.address.family=v4", {"": REPEATS}),
        ("a.properties", "application.id=x\nacks=all\nproducer.acks=1", {"": LEADER_ONLY}),
        ("a.properties", "application.id=x\nprocessing.guarantee=exactly_once_v2\nenable.idempotence=false",
         {"": SAFE}),
    ],
)  # fmt: skip
def test_frameworks(tmp_path, name, text, expected):
    assert producers(tmp_path / name, text) == expected


def test_the_files_of_profiles_beside_a_file_count(tmp_path):
    (tmp_path / "application-prod.properties").write_text("spring.kafka.producer.acks=1")
    text = "spring.profiles.active: prod\nspring.kafka.producer.acks: all"
    assert producers(tmp_path / "application.yml", text) == {"": LEADER_ONLY}


@pytest.mark.parametrize(
    "line",
    ["app.kafka.acks=1", "spring.kafka.producer.enable-idempotence=false", "spring.config.import=kafka.yml"],
)
def test_a_setting_that_may_count_in_an_unknown_way_is_a_gap(tmp_path, line):
    (tmp_path / "f").write_text(f"spring.kafka.client-id=x\n{line}")
    assert [gap.what for gap in read_clients(str(tmp_path / "f"))[1].gaps] == [f"{tmp_path / 'f'}, line 2"]


@pytest.mark.parametrize(
    ("name", "text", "message"),
    [
        ("a.yml", "services:\n  kafka:\n    image: k\n    environment:\n      acks: 1", "a Compose file"),
        ("a", "apiVersion: v1\ndata:\n  acks: all", "Kubernetes"),
        ("a", "process.roles=broker\nssl.protocol=TLS", "line 1: this is the file of a broker"),
        ("a", "connector.class=x\nkey.converter=y", "a connector"),
        ("a", "spring.datasource.url=x", "without a setting of spring.kafka"),
        ("a", "log4j.rootLogger=INFO\nlog4j.appender.a=b", "has no setting of a Kafka client"),
        ("a", "debug=true\na=1\nb=2\nc=3", "only 1 of its 4 settings"),
        ("a.properties", "spring:\n  kafka:\n    acks: all", "has the layout of YAML"),
        ("a.yml", "spring:\n  kafka: [hunter2", "is not valid YAML: while parsing a flow sequence"),
        ("a.yml", "password: *hunter2", "is not valid YAML: found undefined alias$"),
        ("a.yml", DOUBLING * 100 + "[", "the limit"),
        ("a.yml", "a: &a [*a]", "nested too deeply"),
        (
            "a.yml",
            "a0: &a0 {a: 1}\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40)),
            "the limit",
        ),
        ("a", "spring.kafka.producer.acks=${ACKS}", "must be all, -1, 0 or 1"),
    ],
)
def test_any_other_file_is_refused_by_its_kind(tmp_path, name, text, message):
    with pytest.raises(UserError, match=message):
        producers(tmp_path / name, text)


@pytest.mark.parametrize(
    ("text", "fail_on", "verdict"),
    [
        (SOUND + FEATURE.format(1), "lost_write", "holds"),
        (SOUND + FEATURE.format(0), "lost_write", "violated"),
        (SOUND.replace("Elr: \t", "Elr: N/A\t"), "lost_write", "unknown"),
        (SOUND, "lost_write", "unknown"),
        (SOUND, "lost-by-settings", "holds"),
        ("$ kafka-topics.sh --describe\r\n" + SOUND.replace("\t", "    "), "lost-by-settings", "holds"),
        (TOPIC.format("") + PARTITION, "lost-by-settings", "violated"),
        (SOUND.replace("=2", "=2,unclean.leader.election.enable=true"), "lost-by-settings", "violated"),
        (SOUND.replace("=2", "=2,unclean.leader.\nelection.enable=true"), "lost-by-settings", "unknown"),
        (SOUND.replace("=2", "=2,unclean.leader.election.enable=t"), "lost-by-settings", "unknown"),
        (SOUND.replace("PartitionCount: 1", "PartitionCount: 2"), "lost-by-settings", "unknown"),
        (SOUND.replace("PartitionCount: ", "PartitionCount:"), "lost-by-settings", "unknown"),
        (SOUND + "Error while executing topic command", "lost-by-settings", "unknown"),
        (PARTITION, "lost-by-settings", "unknown"),
    ],
)
def test_the_output_of_kafka_topics_takes_the_place_of_a_cluster(tmp_path, text, fail_on, verdict):
    (tmp_path / "topics.txt").write_text(text)
    assert logproof_json("audit", tmp_path / "topics.txt", "--fail-on", fail_on)[1]["verdict"] == verdict


@pytest.mark.parametrize(("feature", "subject"), [("", "no setting"), (FEATURE.format(1), "none")])
def test_the_first_line_promises_no_more_than_is_known_of_eligible_leader_replicas(tmp_path, feature, subject):
    (tmp_path / "topics.txt").write_text(SOUND + feature)
    code, reported = logproof("audit", tmp_path / "topics.txt", "--fail-on", "lost-by-settings")
    assert (code, f"holds: {subject} of 1 topic can lose" in "".join(reported)) == (0, True)


@pytest.mark.parametrize(
    ("name", "text", "library"),
    [
        ("pom.xml", "<k>2.8.1</k><artifactId>kafka-clients</artifactId>\n<version>${k}</version>", "java-2"),
        ("pom.xml", "<artifactId>spring-boot-starter-parent</artifactId><version>2.5.4</version> kafka", "java-2"),
        ("build.gradle", "implementation 'org.apache.kafka:kafka-clients:3.1.0'", "java-3.0.0"),
        ("build.gradle.kts", 'val v = "7.6.0-ccs"\napi("org.apache.kafka:kafka-clients:$v")', "java-3"),
        ("go.mod", "require github.com/IBM/sarama v1.43.0", "sarama"),
        ("requirements.txt", "# aiokafka\nkafka-python==2.0.2", "kafka-python-2.1"),
    ],
)
def test_the_build_file_decides_the_library(tmp_path, name, text, library):
    (tmp_path / name).write_text(text)
    (tmp_path / "producer.properties").write_text("acks=all")
    assert read_clients(str(tmp_path / "producer.properties"))[0][0].library == library


def test_a_prefix_can_be_named(tmp_path):
    (tmp_path / "f").write_text("sink.acks=1\ncolour=red")
    assert read_clients(str(tmp_path / "f"), "sink")[0][0].producer.acks == "1"
