"""Java's defaults never stand in for another client, and incomplete or unread input never holds."""

# ruff: noqa: F811 - the tests take the imported fixture

import io
import json
from itertools import permutations

import pytest
import yaml

from logproof.checkers.results.verdict import UserError
from logproof.systems.audit import command
from logproof.systems.audit.repository import msk
from tests.systems.audit.test_repository import KAFKA, audit  # noqa: F401 - a fixture

TOPIC = {"apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaTopic", "metadata": {"name": "t"}, "spec": {"replicas": 1}}
BUCKET = {"address": "bucket.a", "mode": "managed", "type": "bucket", "name": "a", "values": {}}
SAFE = "default.replication.factor=3\nmin.insync.replicas=2\n"


def plan(*resources, **fields):
    return json.dumps({"format_version": "1.2", "planned_values": {"root_module": {"resources": resources}}, **fields})


@pytest.mark.parametrize(
    ("name", "text", "library"),
    [
        ("a.py", "from confluent_kafka import Producer\nProducer({'acks': 'all'})", "librdkafka:"),
        ("a.py", "import confluent_kafka as ck\n\nck.Producer(settings)", "librdkafka:"),
        ("a.py", "from aiokafka import AIOKafkaProducer as P\nP(acks='all')", "aiokafka:"),
        ("a.js", "const { Producer } = require('kafka-node')", "kafka-node"),
        ("package.json", '{"dependencies": {"kafkajs": "2"}}', "kafkajs"),
        ("mix.exs", '[{:brod, "~> 3.16"}]', "brod"),
        ("a.ex", ":brod.produce_sync(:client, topic, 0, key, value)", "brod"),
        ("Dockerfile", "RUN pip install flask \\\n  aiokafka", "aiokafka:"),
        ("setup.sh", "npm i kafkajs", "kafkajs"),
        ("Gemfile", "gem 'ruby-kafka'", "ruby-kafka"),
    ],
)
def test_the_defaults_of_java_do_not_stand_in_for_another_library(audit, name, text, library):
    code, output = audit({"k.yml": KAFKA, name: text})
    assert (code, library in output) == (2, True), output
    options = "--exclude", name, "--client", "own.txt"
    assert audit({"own.txt": "acks=all"}, *options)[0] == 2
    assert audit({"own.txt": "acks=all\nenable.idempotence=true"}, *options)[0] == 0


@pytest.mark.parametrize("inner", [TOPIC, [{"object": TOPIC}], yaml.dump(TOPIC), json.dumps(TOPIC)])
@pytest.mark.parametrize("is_plan", [False, True])
def test_a_wrapped_topic_is_noticed(audit, inner, is_plan):
    wrapper = {"apiVersion": "example.org/v1", "kind": "Wrapper", "spec": {"content": inner}}
    text = plan(BUCKET | {"values": wrapper}) if is_plan else yaml.dump(wrapper)
    code, output = audit({"k.yml": KAFKA, "out.txt": text}, "out.txt")
    assert (code, "a form that is not read" in output) == (2, True), output


def configuration(**call):
    return {"root_module": {"module_calls": {"m": {"module": {"resources": [BUCKET]}, **call}}}}


@pytest.mark.parametrize(
    ("text", "code"),
    [
        (plan(BUCKET), 0),
        (plan(), 2),
        (plan(BUCKET, errored=True), 2),
        (plan(BUCKET, complete=False), 2),
        (plan(BUCKET, configuration=configuration()), 2),
        (plan(BUCKET, configuration=configuration(count_expression={"constant_value": 0})), 0),
        (plan(BUCKET | {"type": "aws_msk_serverless_cluster"}), 2),
        (plan(BUCKET).replace('"resources"', '"resources": [], "resources"'), 2),
        (yaml.dump(TOPIC) + yaml.dump(TOPIC | {"spec": {"replicas": 3}}), 2),
        (yaml.dump(TOPIC) + "apiVersion: v1\nkind: Secret\n", 2),
        ("apiVersion: a.org/v1\nkind: Policy\ntarget: {apiVersion: kafka.strimzi.io/v1, kind: Kafka, name: a}", 0),
    ],
)
def test_only_complete_input_holds(audit, text, code):
    assert audit({"k.yml": KAFKA, "out.txt": text}, "out.txt")[0] == code


@pytest.mark.parametrize(
    ("name", "text", "code"),
    [
        ("plan.json", "", 2),
        ("prod.tfplan.json", "\n", 2),
        ("plan-prod.json", "Error: no such file", 2),
        ("tfplan.json", "PK\3\4\0", 2),
        ("out.json", plan(BUCKET)[:-20], 2),
        ("planets.json", "", 0),
        ("plan.json", '{"price": 5}', 0),
    ],
)
def test_a_damaged_plan_counts_although_it_does_not_mention_kafka(audit, name, text, code):
    actual, output = audit({"k.yml": KAFKA, name: text})
    assert (actual, name in output) == (code, code == 2), output
    assert audit({}, "--exclude", name)[0] == 0


@pytest.mark.parametrize("named", [(), ("out.json",)])
def test_the_keys_of_a_plan_may_have_any_order(audit, named):
    topic = BUCKET | {"type": "kafka_topic", "values": {"name": "t", "replication_factor": 1}}
    members = json.loads(plan(topic, terraform_version="1.9.0")).items()
    results = {audit({"k.yml": KAFKA, "out.json": json.dumps(dict(order))}, *named) for order in permutations(members)}
    assert [code for code, _ in results] == [1]


@pytest.mark.parametrize(("settings", "code"), [("", 1), (SAFE, 0)])
def test_the_defaults_of_a_controller_in_its_own_file_count(audit, settings, code):
    files = {"b.properties": "process.roles=broker\n" + SAFE, "c.properties": "process.roles=controller\n" + settings}
    actual, output = audit(files, "--format", "github")
    assert (actual, "::error file=c.properties" in output) == (code, code == 1), output


def test_github_gets_each_warning_once(audit):
    _, output = audit({"k.yml": KAFKA, "a.sh": "oc scale kafkanodepool/brokers --replicas=1"}, "--format", "github")
    assert output.count("::warning file=a.sh,line=1,") == 1, output


@pytest.mark.parametrize(("unclean", "code"), [("true", 1), ("false", 2)])
def test_a_config_map_without_its_workload_can_only_show_a_risk(audit, unclean, code):
    data = {"server.properties": f"{SAFE}unclean.leader.election.enable={unclean}"}
    assert audit({"a.yml": yaml.dump({"apiVersion": "v1", "kind": "ConfigMap", "data": data})})[0] == code


VARIABLES = {"KAFKA_NODE_ID": "1", "KAFKA_DEFAULT_REPLICATION_FACTOR": "3", "KAFKA_MIN_INSYNC_REPLICAS": "2"}


@pytest.mark.parametrize(("directories", "code"), [("/a/logs", 0), ("/a/b/logs", 2), ("/a,/a/b", 2), ("/ab", 2)])
def test_each_log_directory_needs_a_persistent_volume(audit, directories, code):
    variables = VARIABLES | {"KAFKA_LOG_DIRS": directories}
    container = {
        "image": "apache/kafka",
        "env": [{"name": name, "value": value} for name, value in variables.items()],
        "volumeMounts": [{"name": "disk", "mountPath": "/a"}, {"name": "scratch", "mountPath": "/a/b"}],
    }
    pod = {"containers": [container], "volumes": [{"name": "scratch", "emptyDir": {}}]}
    spec = {"replicas": 3, "template": {"spec": pod}, "volumeClaimTemplates": [{"metadata": {"name": "disk"}}]}
    assert audit({"a.yml": yaml.dump({"apiVersion": "apps/v1", "kind": "StatefulSet", "spec": spec})})[0] == code


@pytest.mark.parametrize(("target", "code"), [("/a.jks:ro", 0), ("/certs", 0), ("", 2), ("/server.properties:ro", 2)])
def test_mounted_certificates_are_no_settings(audit, target, code):
    broker = {"image": "apache/kafka", "environment": VARIABLES, "volumes": [f"./certs:/opt/kafka/config{target}"]}
    assert audit({"compose.yml": yaml.dump({"services": dict.fromkeys("abc", broker)})})[0] == code


def test_the_number_of_brokers_often_settles_the_zones_of_msk():
    assert [msk.zones_of(msk.Cluster("", "", brokers)) for brokers in (None, 2, 3, 4, 6, 9)] == [None, 2, 3, 2, None, 3]


@pytest.mark.parametrize(("data", "message"), [(b"\n", "is empty"), (b"a" * 100, "limit")])
def test_standard_input_is_refused_if_it_is_empty_or_too_long(monkeypatch, data, message):
    stream = io.BytesIO(data)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(stream))
    monkeypatch.setattr(command, "RENDERED_BYTES_MAX", 10)
    with pytest.raises(UserError, match=message):
        command.read_standard_input()
    assert stream.tell() <= 11


@pytest.mark.parametrize("name", ["up.sh", "Makefile", "topic.yaml.in", "topic.tftpl"])
def test_a_topic_in_a_script_or_a_template_is_noticed(audit, name):
    code, output = audit({"k.yml": KAFKA, name: f"kubectl apply -f - <<EOF\n{yaml.dump(TOPIC)}EOF\n"})
    assert (code, name in output) == (2, True), output


def test_a_script_that_only_mentions_a_library_holds(audit):
    assert audit({"k.yml": KAFKA, "a.sh": "pip install flask && echo aiokafka\nkubectl get KafkaTopic"})[0] == 0


@pytest.mark.parametrize("named", [(), ("plan.json",)])
@pytest.mark.parametrize(("replicas", "end", "code"), [(3, None, 0), (1, None, 1), (3, -1, 2)])
def test_a_plan_that_is_saved_in_the_repository_is_read(audit, named, replicas, end, code):
    topic = BUCKET | {"type": "kafka_topic", "values": {"name": "t", "replication_factor": replicas, "config": {}}}
    text = plan(topic, terraform_version="1.9.0")[:end]
    assert audit({"k.yml": KAFKA, "plan.json": text}, *named)[0] == code


@pytest.mark.parametrize(
    ("line", "code"), [("min.insync.replicas=2", 0), ("min.insync.replicas=1", 1), ("${var.more}", 2)]
)
def test_the_configuration_of_msk_may_be_a_plain_string(audit, line, code):
    text = f"""
        resource "aws_msk_configuration" "c" {{
          server_properties = "unclean.leader.election.enable=false\\n{line}"
        }}
        resource "aws_msk_cluster" "m" {{
          number_of_broker_nodes = 9
          configuration_info {{ arn = aws_msk_configuration.c.arn }}
        }}
    """
    assert audit({"main.tf": text})[0] == code


@pytest.mark.parametrize(
    ("name", "text"), [("CMakeLists.txt", "find_package(RdKafka)"), ("vcpkg.json", '{"dependencies": ["librdkafka"]}')]
)
def test_a_build_file_of_cpp_selects_the_defaults_of_librdkafka(audit, name, text):
    assert audit({"k.yml": KAFKA, name: text})[0] == 2
    assert audit({"own.txt": "acks=all"}, "--client", "own.txt")[0] == 1


@pytest.mark.parametrize("data", [b"---", b"---\n", b"\xef\xbb\xbf---\r\n# Source: a.yaml\r\n\r\n--- # b\r\n...\r\n"])
def test_empty_yaml_documents_are_refused_unless_a_resource_follows(monkeypatch, data):
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(data)))
    with pytest.raises(UserError, match="only empty YAML documents"):
        command.read_standard_input()
    data += b"\napiVersion: v1\n"
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(data)))
    assert command.read_standard_input() == data
