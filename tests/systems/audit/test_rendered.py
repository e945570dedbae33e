"""`logproof audit` of what the real tools print, of plain Kubernetes and MSK, and of what it can't read."""

import io
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.command_line import logproof
from tests.systems.audit.test_repository import HELM, KAFKA, TERRAFORM, TOPIC, audit, compose  # noqa: F401 - a fixture

pytestmark = pytest.mark.usefixtures("audit")

WORKLOAD = """apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kafka}
spec:
  replicas: 3
  volumeClaimTemplates: [{metadata: {name: data}}]
  template:
    spec:
      containers:
      - image: apache/kafka:4.1.0
        envFrom: [{configMapRef: {name: settings}}]
"""
VARIABLES = """apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data:
  KAFKA_DEFAULT_REPLICATION_FACTOR: "3"
  KAFKA_MIN_INSYNC_REPLICAS: "2"
"""
MOUNTS = WORKLOAD.replace("        envFrom: [{configMapRef: {name: settings}}]\n", "")
MOUNTS += "      volumes: [{name: config, configMap: {name: settings}}]\n"
FILE = VARIABLES.partition("  KAFKA")[0] + "  server.properties: |\n    default.replication.factor=3\n"
MSK = """resource "aws_msk_cluster" "main" {
  number_of_broker_nodes = 3
  broker_node_group_info {
    client_subnets = [aws_subnet.a.id, aws_subnet.b[0].id, aws_subnet.c.id]
  }
%s}
"""
USES_CONFIGURATION = "  configuration_info {\n    arn = aws_msk_configuration.safe.arn\n  }\n"
MSK_CONFIGURATION = """resource "aws_msk_configuration" "safe" {
  server_properties = <<-EOT
    unclean.leader.election.enable=false
  EOT
}
"""
CHART = {
    "chart/Chart.yaml": "apiVersion: v2\nname: bus\nversion: 0.1.0\n",
    "chart/templates/kafka.yaml": KAFKA.replace("replicas: 2", "replicas: {{ .Values.inSync }}"),
}


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)


def run(files, *options):
    write(files)
    code, lines = logproof("audit", *(options or (".",)))
    return code, " ".join(" ".join(lines).split())


def pipe(monkeypatch, text, *options):
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BufferedReader(io.BytesIO(text.encode()))))
    return run({}, *options)


def dedicated(tag, controller, broker):
    def service(role, min_isr):
        variables = {"PROCESS_ROLES": role, "DEFAULT_REPLICATION_FACTOR": 3, "MIN_INSYNC_REPLICAS": min_isr}
        return {"image": f"apache/kafka{tag}", "environment": {f"KAFKA_{k}": v for k, v in variables.items()}}

    brokers = {f"b{number}": service("broker", broker) for number in range(3)}
    return {"compose.yml": json.dumps({"services": {"c": service("controller", controller), **brokers}})}


@pytest.mark.parametrize(
    ("files", "code", "text"),
    [
        ({"a.yml": WORKLOAD, "b.yml": VARIABLES}, 0, "3 brokers"),
        ({"a.yml": WORKLOAD, "b.yml": VARIABLES.replace('"2"', '"1"')}, 1, "b.yml:6: set KAFKA_MIN_INSYNC_REPLICAS"),
        ({"a.yml": WORKLOAD}, 2, "from elsewhere"),
        ({"a.yml": WORKLOAD.replace("volumeClaimTemplates", "x"), "b.yml": VARIABLES}, 2, "persistent volume"),
        ({"a.yml": WORKLOAD + "        args: [--override, min.insync.replicas=1]", "b.yml": VARIABLES}, 1, "a.yml:12"),
        ({"a.yml": WORKLOAD + "        args: [echo min.insync.replicas=1 >> f]", "b.yml": VARIABLES}, 2, "command"),
        ({"a.yml": f"{MOUNTS}---\n{FILE}    min.insync.replicas=2"}, 0, "3 brokers"),
        ({"a.yml": f"{MOUNTS}---\n{FILE}"}, 1, "set min.insync.replicas to 2"),
        ({"a.tf": MSK % ""}, 1, "unclean.leader.election.enable to false"),
        ({"a.tf": MSK % USES_CONFIGURATION, "b.tf": MSK_CONFIGURATION}, 0, "3 brokers"),
        ({"a.tf": MSK % "", "b.tf": MSK_CONFIGURATION}, 1, "unclean"),
        ({"a.tf": MSK % USES_CONFIGURATION}, 2, "terraform show -json"),
        ({"a.tf": TERRAFORM + 'variable "isr" { default = 2 }', "terraform.tfvars.json": '{"isr": 1}'}, 1, "tfvars"),
        (dedicated(":4.4.0", controller=1, broker=2), 1, "KAFKA_MIN_INSYNC_REPLICAS to 2"),
        (dedicated(":4.4.0", controller=2, broker=1), 0, "holds"),
        (dedicated(":3.9.0", controller=1, broker=2), 1, "are right; 2 can lose some only for lack of eligible"),
        (dedicated("", controller=2, broker=1), 2, "set it on the brokers too"),
        ({"compose.yml": compose(3, 2, "confluentinc/confluent-local:7.6.0")}, 1, "OFFSETS_TOPIC_REPLICATION_FACTOR"),
        ({"compose.yml": compose(3, 2).replace("*node", "{<<: *node, environment: {A: b}}")}, 1, "violated"),
        ({"values.yaml": HELM.replace("=1", "=2") + "config: min.insync.replicas=1"}, 1, "violated"),
        ({"k.yml": KAFKA, "order-lock.yml": TOPIC.replace("3", "1")}, 1, "order-lock.yml"),
        ({**CHART, "chart/values.yaml": "kraft: {enabled: true}", "compose.yml": compose(1, 1)}, 2, "helm template"),
        ({"k.yml": KAFKA, "dev/compose.yml": compose(3, 1) + "  app: {environment: [KAFKA_ACKS=1]}"}, 0, "holds"),
        (
            {"k.yml": KAFKA, "application.properties": "spring.cloud.stream.bindings.o-out-0.destination=o\n"
             "spring.kafka.properties.acks=all\nspring.kafka.producer.acks=1"},
            1,
            "application.properties:3",
        ),
    ],
)  # fmt: skip
def test_the_verdict_follows_the_rules_of_each_tool(files, code, text):
    found, output = run(files)
    assert (found, text in output) == (code, True), output


def test_a_loss_that_only_a_newer_kafka_prevents_can_be_left_out():
    assert run(dedicated(":3.9.0", controller=1, broker=2), ".", "--fail-on", "lost-by-settings")[0] == 0


@pytest.mark.parametrize(
    ("library", "settings", "finding", "by_settings"),
    [
        ("java", "group.id=g\ngroup.protocol=consumer", "early-auto-commit", 1),
        ("java", "group.id=g\ngroup.protocol=consumer\nenable.auto.commit=false", None, 0),
        ("java", "group.id=g\nclient.rack=a", "follower-reset", 1),
        ("java", "group.id=g\nclient.rack=a\nauto.offset.reset=earliest", None, 0),
        ("librdkafka", "transactional.id=t\nenable.idempotence=true", "delayed-marker", 0),
        ("java", "transactional.id=t", None, 0),
    ],
)
def test_a_known_loss_that_a_client_can_avoid_fails_the_audit(library, settings, finding, by_settings):
    files = dedicated(":4.4.0", controller=2, broker=2) | {"client.txt": settings}
    options = ".", "--client", f"{library}:client.txt"
    code, output = run(files, *options)
    assert (code, f"Against {finding}: " in output) == (int(bool(finding)), bool(finding)), output
    assert finding or "acknowledged messages, apart from" in output
    assert run(files, *options, "--fail-on", "lost-by-settings")[0] == by_settings


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("topics.sh", "rpk topic create orders -r 1"),
        ("Makefile", "topics:\n\tkafkactl create topic a"),
        ("bin/setup", "#!/bin/sh\nkafka-configs.sh --alter --add-config min.insync.replicas=1"),
        ("app.yml", "apiVersion: cloud.redhat.com/v1\nkind: ClowdApp\nspec: {kafkaTopics: [{replicas: 1}]}"),
        ("topic.yml", "apiVersion: kafka.banzaicloud.io/v1\nkind: KafkaTopic\nspec: {name: a}"),
        ("both.yml", TOPIC + "---\napiVersion: platform.confluent.io/v1\nkind: KafkaTopic\nspec: {replicas: 1}"),
        ("argo.yml", "apiVersion: argoproj.io/v1\nkind: Application\nspec: {source: {chart: kafka}}"),
        ("topics.yml", "topics:\n- {name: a, partitions: 3, replication_factor: 1}"),
        ("a.tf", 'resource "google_managed_kafka_topic" "a" {\n topic_id = "a"\n}'),
        ("Pipfile", '[packages]\naiokafka = "*"'),
        ("requirements/base.txt", "faststream[kafka]==0.5"),
        ("package.json", '{"dependencies": {"node-rdkafka": "3"}}'),
        ("app.py", "from faststream.kafka import KafkaBroker"),
        ("app.js", "const kafka = require('kafkajs')\nkafka.producer()"),
        ("admin.go", "// kafka\nconn, _ := kafka.Dial()\nconn.CreateTopics(config)"),
    ],
)
def test_what_is_not_understood_is_named_and_can_be_left_out(name, text):
    code, output = run({"k.yml": KAFKA, name: text})
    assert (code, name in output) == (2, True), output
    assert run({}, ".", "--exclude", name)[0] == 0


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("loki.yml", "common: {replication_factor: 1}\nscrape: {job: kafka}"),
        ("monitor.yml", "apiVersion: m/v1\nkind: PodMonitor\nspec: {selector: {strimzi.io/kind: Kafka}}"),
        ("rules.yml", "groups: [{expr: kafka_min_insync_replicas < 2, description: acks may fail}]"),
        ("dashboard.json", '{"panels": [{"expr": "kafka_topic_replication_factor"}]}'),
        ("app.py", "import kafka_helpers  # uses acks=1 no more\nacks_late = True"),
        ("openapi.yml", "paths:\n" + "  /item: reads an item of the shop\n" * 40_000),
        ("requirements-dev.txt", "aiokafka"),
    ],
    ids=lambda value: value[:20],
)
def test_what_is_irrelevant_is_ignored(name, text):
    code, output = run({"k.yml": KAFKA, name: text})
    assert code == 0, output


def test_the_advice_on_a_client_works_from_a_file_of_the_repository():
    files = {"k.yml": KAFKA, "api/requirements.txt": "aiokafka", "api/app.py": "import aiokafka\nAIOKafkaProducer()"}
    assert "--client aiokafka:FILE" in run(files | {"old/t.yml": TOPIC.replace("3", "$N")})[1]
    stored = '[audit]\nexclude = ["old/"]\nclient = ["aiokafka:producer.properties"]'
    code, output = run({"logproof.toml": stored, "producer.properties": "acks=all\nenable_idempotence=true"})
    assert (code, "logproof.toml asks for that" in output) == (0, True), output


@pytest.mark.parametrize("text", ["exclude = []", "[audit]\nexclude = 'a'", "[audit]\nignore = []", "[audit"])
def test_a_wrong_file_of_options_is_refused(text, capsys):
    write({"k.yml": KAFKA, "logproof.toml": text})
    code, lines = logproof("audit", ".")
    assert (code, "logproof.toml: " in " ".join(lines) + capsys.readouterr().err) == (2, True)


def plan(config, unknown):
    values = {"name": "orders", "replication_factor": 3, "config": config}
    resource = {"address": "module.a.kafka_topic.t", "type": "kafka_topic", "name": "t", "values": values}
    return json.dumps({
        "format_version": "1.2",
        "planned_values": {"root_module": {"child_modules": [{"resources": [resource]}]}},
        "resource_changes": [{"address": resource["address"], "change": {"after_unknown": {"config": unknown}}}],
    })  # fmt: skip


@pytest.mark.parametrize(
    ("text", "code"),
    [
        (plan({"min.insync.replicas": "1"}, {}), 1),
        (plan({"min.insync.replicas": "3"}, {}), 0),
        (plan({}, {"min.insync.replicas": True}), 2),
        (plan({}, {})[:-9], 2),
        (TOPIC.replace("3", "1"), 1),
    ],
)
def test_standard_input_is_audited_together_with_the_repository(monkeypatch, text, code):
    write({"k.yml": KAFKA})
    assert pipe(monkeypatch, text, ".", "-")[0] == code


def test_safe_services_are_counted():
    services = {f"s{number}/application.yml": "spring.kafka.producer.acks: all" for number in range(40)}
    write({"k.yml": KAFKA, **services})
    code, lines = logproof("audit", ".")
    assert (code, len(lines) < 70, any("37 more safe producers" in line for line in lines)) == (0, True, True)


KUSTOMIZED = {
    "base/kustomization.yaml": "resources: [k.yml]",
    "base/k.yml": KAFKA.replace("spec.kafka:\n", "spec:\n kafka:\n"),
    "prod/kustomization.yaml": "resources: [../base]\npatches:\n- target: {kind: Kafka}\n"
    "  patch: |\n    - {op: replace, path: /spec/kafka/config/min.insync.replicas, value: ISR}",
}
OVERRIDDEN = {
    "compose.yml": compose(3, 2),
    "compose.prod.yml": "services:\n  k1: {environment: [KAFKA_MIN_INSYNC_REPLICAS=ISR]}",
}


@pytest.mark.real
@pytest.mark.parametrize(("min_isr", "code"), [(1, 1), (2, 0)])
@pytest.mark.parametrize(
    ("program", "files"),
    [("helm", CHART | {"chart/values.yaml": "inSync: ISR"}), ("kustomize", KUSTOMIZED), ("docker-compose", OVERRIDDEN)],
)
def test_the_advice_to_pipe_a_tool_in_works_as_printed(program, files, min_isr, code):
    if shutil.which(program) is None:
        pytest.skip(f"{program} is not installed")
    write({name: re.sub(r"\bISR\b", str(min_isr), text) for name, text in files.items()})
    _, lines = logproof("audit", ".", "--json")
    reasons = (omission["reason"] for omission in json.loads("\n".join(lines))["not_examined"])
    command = next(reason for reason in reasons if "run: " in reason).partition("run: ")[2]
    words = ["sh", "-c", command.replace("docker compose", program)]
    result = subprocess.run(words, capture_output=True, text=True, check=False)  # noqa: S603 - our own advice
    assert result.returncode == code, result.stdout + result.stderr
