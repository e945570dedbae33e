"""`logproof audit .` on small repositories."""

from pathlib import Path

import pytest

from tests.command_line import logproof

KAFKA = """apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: main}
spec.kafka:
  replicas: 3
  config:
    default.replication.factor: 3
    min.insync.replicas: 2
"""
TOPIC = """apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: orders, labels: {strimzi.io/cluster: main}}
spec:
  replicas: 3
"""
TERRAFORM = """locals {
  common = { "min.insync.replicas" = var.isr } # for all topics
}
resource "kafka_topic" "orders" {
  replication_factor = 3
  config = merge(local.common, { "retention.ms" = "5" })
}
"""
AIVEN = 'resource "aiven_kafka_topic" "a" {\n replication = 3\n config {\n  min_insync_replicas = 1\n }\n}'
HELM = "controller:\n  replicaCount: 3\nextraConfig: |\n  default.replication.factor=3\n  min.insync.replicas=1\n"
QUARKUS = {"k.yml": KAFKA, "src/main/resources/application.properties": "mp.messaging.incoming.in.topic=t"}


def compose(brokers, min_isr, image="apache/kafka"):
    node = f"x-node: &node\n  image: {image}\n  environment:\n    KAFKA_DEFAULT_REPLICATION_FACTOR: {brokers}\n"
    services = "".join(f"  k{number}: *node\n" for number in range(brokers))
    return f"{node}    KAFKA_MIN_INSYNC_REPLICAS: {min_isr}\nservices:\n{services}"


@pytest.fixture
def audit(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(files, *options):
        for name, text in files.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_text(text)
        code, lines = logproof("audit", ".", *options)
        return code, " ".join(" ".join(lines).split())

    return run


@pytest.mark.parametrize(
    ("files", "code", "text"),
    [
        ({"k.yml": KAFKA, "t.yml": TOPIC}, 0, "orders"),
        ({"t.yml": TOPIC}, 2, "no file has its min.insync.replicas"),
        ({"k.yml": KAFKA, "t.yml": TOPIC.replace("3", "1")}, 1, "t.yml:5: set spec.replicas to 3"),
        ({"k.yml": KAFKA, "t.yml": TOPIC.replace("3", "{{ .Values.copies }}")}, 2, ".Values.copies"),
        ({"k.yml": KAFKA, "t.yml": TOPIC + "  {{- toYaml .Values.more }}"}, 2, "t.yml, line 6"),
        ({"k.yml": KAFKA, "t.yml": TOPIC + "]"}, 2, "not valid YAML"),
        ({"k.yml": KAFKA, "compose.yml": compose(1, 1)}, 0, "one node for development"),
        ({"k.yml": KAFKA, "a.py": "import kafka\nProducer(acks=1)"}, 2, "a.py, line 2"),
        ({"k.yml": KAFKA, "go.mod": "require github.com/IBM/sarama v1"}, 2, "--client sarama:FILE"),
        ({"k.yml": KAFKA, "a.sh": "kafka-topics --create \\\n --topic t --replication-factor 1"}, 1, "a.sh:1"),
        ({"application.yml": "spring.kafka:\n  producer.acks: 1"}, 1, "application.yml:2: set"),
        ({"application.yml": "spring.kafka:\n  producer.acks: all"}, 2, "no file declares"),
        (QUARKUS | {"src/main/java/A.java": '@Incoming("in") void f();'}, 0, "holds"),
        (QUARKUS | {"src/main/java/A.java": '@Channel("out") Emitter<A> e;'}, 1, "outgoing.out.acks=all"),
        ({"compose.yml": compose(3, "${ISR:-2}")}, 0, "3 brokers"),
        ({"compose.yml": compose(3, "${ISR:-2}"), ".env": "ISR=1"}, 1, "compose.yml:5"),
        ({"compose.yml": compose(3, "${ISR}")}, 2, "${ISR}"),
        ({"compose.yml": compose(3, 2, "bitnami/kafka")}, 1, "KAFKA_CFG_MIN_INSYNC_REPLICAS"),
        ({"values.yaml": HELM}, 1, "values.yaml:5"),
        ({"values.yaml": HELM.replace("=1", "=2")}, 0, "3 brokers"),
        ({"server.properties": "broker.id=1\ndefault.replication.factor=3"}, 1, "min.insync.replicas to 2"),
        ({"main.tf": TERRAFORM}, 2, "var.isr"),
        ({"main.tf": TERRAFORM, "v.tf": 'variable "isr" { default = 2 }\nvariable "b" {}'}, 0, "assumed"),
        ({"main.tf": TERRAFORM, "terraform.tfvars": "isr = 1"}, 1, "terraform.tfvars:1"),
        ({"mm.properties": "clusters=a,b\nreplication.factor=1"}, 1, "mm.properties:2: set replication.factor"),
        ({"main.tf": AIVEN}, 1, "main.tf:4"),
        ({"main.tf": 'resource "confluent_kafka_topic" "a" {\n topic_name = "bills"\n}'}, 0, "bills"),
    ],
)
def test_the_verdict_names_its_place(audit, files, code, text):
    found, output = audit(files)
    assert (found, text in output) == (code, True), output


def test_two_brokers_are_not_told_to_keep_three_replicas(audit):
    _, output = audit({"compose.yml": compose(2, 1)})
    assert "KAFKA_MIN_INSYNC_REPLICAS to 2" in output
    assert "FACTOR to 3" not in output


def test_annotations_escape_the_name_of_the_file(audit):
    assert " ::error file=a%2Cb.tf,line=4," in audit({"a,b.tf": AIVEN}, "--annotations")[1]


def test_the_first_line_and_the_table_say_what_is_tolerated(audit):
    code, output = audit({"k.yml": KAFKA}, "--client", "librdkafka", "--fail-on", "lost-by-settings")
    assert (code, "--fail-on tolerates that 1 can repeat" in output, "tolerated" in output) == (0, True, True)


SAFE_HELM = HELM.replace("=1", "=2")


@pytest.mark.parametrize(
    ("service", "code"),
    [
        ("{ports: ['9092']}", 0),
        ("{environment: [KAFKA_HEAP_OPTS=-Xmx1g]}", 0),
        ("{environment: [KAFKA_MIN_INSYNC_REPLICAS=1]}", 2),
        ("{image: apache/kafka, environment: {KAFKA_MIN_INSYNC_REPLICAS: 1}}", 2),
        ("{environment: !override {A: b}}", 2),
        ("{env_file: prod.env}", 2),
    ],
)
def test_an_override_of_compose_counts_if_it_may_change_a_setting(audit, service, code):
    assert audit({"compose.yml": compose(3, 2), "compose.prod.yml": f"services:\n  k1: {service}"})[0] == code
    assert logproof("audit", "compose.yml")[0] == 0
    Path("compose.prod.yml").rename("compose.override.yml")
    assert logproof("audit", "compose.yml")[0] == code


@pytest.mark.parametrize(
    ("values", "code"),
    [
        ("heapOpts: -Xmx1g", 0),
        (SAFE_HELM, 0),
        (HELM, 1),
        ("extraConfig: a=b", 2),
        ("controller: {replicaCount: 1}", 2),
        ("kraft: {enabled: true}\ncontroller: {replicaCount: 5}", 2),
    ],
)
def test_further_values_count_if_they_may_change_a_setting(audit, values, code):
    assert audit({"values.yaml": SAFE_HELM, "prod.yaml": values})[0] == code


@pytest.mark.parametrize(
    ("item", "patch", "code"),
    [
        ("{path: p.yml, target: {kind: Deployment}}", "- {op: remove, path: /spec/replicas}", 0),
        ("{path: p.yml, target: {name: orders}}", "- {op: remove, path: /spec/partitions}", 0),
        ("{path: p.yml, target: {name: main}}", "- {op: remove, path: /spec/kafka/config}", 2),
        ("{patch: '[{op: add, path: /spec/replicas, value: 1}]', target: {kind: Kafka.*}}", "", 2),
        ("{path: p.yml}", KAFKA.partition("  config")[0], 2),
        ("{path: p.yml}", KAFKA.partition("  replicas")[0] + "  version: 4.0.0", 2),
        ("{path: missing.yml}", "", 2),
    ],
)
def test_a_patch_counts_if_it_may_change_a_setting(audit, item, patch, code):
    overlay = {"prod/kustomization.yaml": f"patches:\n- {item}", "prod/p.yml": patch}
    assert audit({"base/k.yml": KAFKA, "base/t.yml": TOPIC} | overlay)[0] == code


@pytest.mark.parametrize(
    ("more", "code"),
    [
        ("metrics:\n  config: |\n    {{- if .Values.a }}\n    b: c\n    {{- end }}\n", 0),
        ("secretConfig: min.insync.replicas=1", 1),
        ("controller.config: min.insync.replicas=1", 1),  # it switches extraConfig off
        ("controller.extraConfig: min.insync.replicas=1", 1),
        ("extraEnvVarsCM: more", 2),
        ("controller.persistence.enabled: false", 2),
    ],
)
def test_values_take_effect_as_in_the_chart(audit, more, code):
    assert audit({"values.yaml": SAFE_HELM + more})[0] == code


@pytest.mark.parametrize("dependency", ["quarkus-messaging-kafka", "spring-cloud-stream-binder-kafka"])
def test_the_build_file_gives_a_framework_away(audit, dependency):
    assert audit({"k.yml": KAFKA, "pom.xml": f"<artifactId>{dependency}</artifactId>"})[0] == 2
    assert audit({"src/main/resources/application.properties": ""})[0] == 1


def test_the_file_of_one_client_does_not_hide_another_library(audit):
    files = {
        "k.yml": KAFKA,
        "go.mod": "require github.com/IBM/sarama v1",
        "a/application.yml": "spring.kafka.producer.acks: all",
    }
    assert "--client sarama:FILE" in audit(files)[1]


def test_the_caller_of_a_module_decides_its_variables(audit):
    assert audit({"topics/main.tf": TERRAFORM + 'variable "isr" { default = 2 }'})[0] == 0
    assert audit({"prod/main.tf": 'module "a" {\n source = "../topics"\n isr = 1\n}'})[0] == 2


def test_franz_go_has_one_request_in_flight_without_idempotence(audit):
    files = {"k.yml": KAFKA, "client": "enable.idempotence=false"}
    assert audit(files, "--client", "franz-go:client", "--fail-on", "nonmonotonic_send")[0] == 0


def test_modules_with_the_same_defaults_share_a_table(audit):
    modules = {f"{name}/build.gradle": "'org.apache.kafka:kafka-clients:3.9.0'" for name in "ab"}
    assert audit({"k.yml": KAFKA} | modules)[1].count("With the defaults of") == 1


@pytest.mark.parametrize(("top", "file", "code"), [("ci/repo", "compose.yml", 1), ("repo", "ci/compose.yml", 0)])
def test_only_the_path_within_a_repository_makes_a_file_one_for_development(tmp_path, monkeypatch, top, file, code):
    repository = tmp_path / top
    (repository / file).parent.mkdir(parents=True)
    (repository / file).write_text(compose(3, 1))
    (repository / "k.yml").write_text(KAFKA)
    for folder, argument in ((repository, "."), (tmp_path, top), (repository.parent, str(repository))):
        monkeypatch.chdir(folder)
        assert logproof("audit", argument)[0] == code


def test_nobody_is_told_to_exclude_a_valid_file_because_its_neighbour_is_broken(audit):
    code, text = audit({"k.yml": KAFKA, "bad.tf": "resource {{{", "topics.tf": TERRAFORM})
    assert code == 2
    assert "topics.tf: it depends on a file that must be repaired: bad.tf, line 1" in text
    assert "--exclude topics.tf" not in text
