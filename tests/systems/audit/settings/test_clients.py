"""A client's file means what its library makes of it. The installed libraries are asked."""

import asyncio
import json
import subprocess
import sys
from itertools import product

import aiokafka
import confluent_kafka
import pytest

from logproof.checkers.host.files.properties import parse_properties
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.settings.client_files import read_clients
from logproof.systems.audit.settings.clients import client_of
from logproof.systems.audit.settings.setups import Producer
from logproof.systems.kafka_install import VERSION, installed_jars, java

CHOICES = {
    "acks": (1, "all"),
    "enable.idempotence": (False, True),
    "retries": (0,),
    "max.in.flight.requests.per.connection": (1, 6),
    "transactional.id": ("t",),
}
COMBINATIONS = [
    {name: value for name, value in zip(CHOICES, values, strict=True) if value is not None}
    for values in product(*((None, *values) for values in CHOICES.values()))
]
CONFIGURE = """
import java.util.*; import org.apache.kafka.clients.producer.ProducerConfig;
public class Configure { public static void main(String[] texts) throws Exception { for (String text : texts) {
  Properties given = new Properties(); given.load(new java.io.StringReader(text));
  given.put("bootstrap.servers", "localhost:1");
  for (String part : List.of("key", "value")) given.put(part + ".serializer", Object.class);
  try { var found = new ProducerConfig(given).values();
    System.out.println(found.get("acks") + " " + found.get("enable.idempotence"));
  } catch (org.apache.kafka.common.config.ConfigException error) { System.out.println("refused"); } } } }
"""
CREATE = """
import json, sys, kafka
for settings in json.loads(sys.argv[2]):
    try:
        producer = kafka.KafkaProducer(bootstrap_servers=sys.argv[1], **settings)
        print((producer.config["acks"], producer.config["enable_idempotence"]))
        producer.close(0)
    except kafka.errors.KafkaConfigurationError:
        print(None)
"""
"""A producer that is refused leaves its sockets open, so this runs in a process of its own."""


def text_of(settings):
    return "".join(f"{name}={value}\n" for name, value in settings.items())


def acks_and_idempotence(library, settings):
    """The acks and the idempotence; None if the producer does not start."""
    try:
        producer = client_of("f", library, parse_properties(text_of(settings), "f")).producer
    except UserError:
        return None
    return -1 if producer.acks == "all" else int(producer.acks), producer.is_idempotent


def in_python(settings):
    return {name.replace(".", "_"): value for name, value in settings.items()}


def read(tmp_path, text, library=""):
    (tmp_path / "f").write_text(text)
    return read_clients(f"{library}{tmp_path / 'f'}")[0][0]


@pytest.mark.parametrize(
    ("text", "library", "expected"),
    [
        ("bootstrap.servers=x:1", "", ("java", Producer())),
        ("acks=1", "", ("java", Producer("1", is_idempotent=False))),
        ("retries=0\nbuffer.memory=1", "", ("java", Producer(is_idempotent=False, does_retry=False))),
        ("linger.ms=1", "java-2:", ("java-2", Producer("1", is_idempotent=False))),
        ("acks=1\nrequest.required.acks=-1\nacks=0", "", ("librdkafka", Producer("0", is_idempotent=False))),
        ("max.in.flight=1", "confluent-kafka:", ("librdkafka", Producer(is_idempotent=False))),
        ("enable_idempotence=True", "kafka-python-2:", ("kafka-python-2", Producer())),
        ("retries=0", "librdkafka:", ("librdkafka", Producer(is_idempotent=False))),
        ("linger.ms=1", "java-3.1.0:", ("java-3.0.0", Producer(is_idempotent=False))),
        ("max.in.flight.requests.per.connection=6", "java-3:", ("java-3", Producer(is_idempotent=False))),
        ("linger_ms=1", "kafka-python-2.0:", ("kafka-python-2.1", Producer("1", False, False))),  # noqa: FBT003
        ("linger_ms=1", "aiokafka:", ("aiokafka", Producer("1", is_idempotent=False, is_pipelined=False))),
        ("group.id=g\nmax.retries=3\ncallbacks=1", "", ("java", None)),
    ],
)
def test_files(tmp_path, text, library, expected):
    client = read(tmp_path, text, library)
    assert (client.library, client.producer) == expected


@pytest.mark.parametrize(
    ("text", "library", "message"),
    [
        ("acks=2", "", "line 1: acks=2: must be all, -1, 0 or 1"),
        ("acks=${ACKS}", "", r"acks=\${ACKS}: must be"),
        ("a.b=1\nretries=-1", "", "line 2: retries=-1: must be a whole number"),
        ("acks=1\nenable.idempotence=true", "", "line 1: acks=1: a producer with idempotence"),
        ("linger.ms=1\nproducer.acks=1", "", "producer.acks is not a setting of java"),
        ("max.in.flight.requests.per.connection=6", "", "the producer of Kafka 4 does not start"),
        ("linger.ms=1\nKAFKA_PRODUCER_ACKS=1", "", "KAFKA_PRODUCER_ACKS is not a setting"),
        ("linger.ms=1\nEnableIdempotence=false", "", "EnableIdempotence is not a setting"),
        ("request.required.acks=1", "java:", "is not a setting of java"),
        ('{"acks": 1}', "", "is JSON"),
        ("", "", "has no setting of a Kafka client"),
        ("linger_ms=1", "", "say whose"),
        ("sasl.username=a\nbuffer.memory=1", "", "has names of java and of librdkafka"),
        ("acks=1", "kafkajs:", "is neither a file nor one of the libraries java, "),
    ],
)
def test_what_could_be_misread_is_refused(tmp_path, text, library, message):
    with pytest.raises(UserError, match=message):
        read(tmp_path, text, library)


def test_aiokafka_agrees():
    async def send_request(settings):
        try:
            producer = aiokafka.AIOKafkaProducer(**settings)
        except ValueError:
            return None
        await producer.stop()
        return producer._sender._acks, producer._txn_manager is not None

    for settings in map(in_python, COMBINATIONS):
        is_overridden = "transactional_id" in settings and settings.get("enable_idempotence") is False
        if not is_overridden and not {"retries", "max_in_flight_requests_per_connection"} & set(settings):
            assert acks_and_idempotence("aiokafka", settings) == asyncio.run(send_request(settings)), settings


@pytest.mark.deep
def test_kafka_python_agrees(kafka_cluster):
    combinations = list(map(in_python, COMBINATIONS))
    command = [sys.executable, "-c", CREATE, kafka_cluster.bootstrap_servers, json.dumps(combinations)]
    lines = subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()  # noqa: S603
    assert [str(acks_and_idempotence("kafka-python", settings)) for settings in combinations] == lines


def test_librdkafka_refuses_the_same():
    for settings in COMBINATIONS:
        try:
            confluent_kafka.Producer(settings | {"log_level": 0})
        except confluent_kafka.KafkaException:
            assert acks_and_idempotence("librdkafka", settings) is None, settings
        else:
            assert acks_and_idempotence("librdkafka", settings) is not None, settings


@pytest.mark.deep
def test_librdkafka_repeats_by_default_and_reorders_even_with_one_request_in_flight(kafka_cluster):
    settings = {"max.in.flight": 1, "batch.num.messages": 1, "linger.ms": 0, "log_level": 0}
    producer = confluent_kafka.Producer(settings | {"bootstrap.servers": kafka_cluster.bootstrap_servers})
    for topic, fault in (("repeated", kafka_cluster.lose_next_response), ("reordered", kafka_cluster.refuse_next)):
        kafka_cluster.create_topic(topic)
        fault("Produce")
        for number in range(9):
            producer.produce(topic, b"%d" % number)
        assert producer.flush(30) == 0
    repeated, reordered = ([record.value for record in kafka_cluster.read(it)] for it in ("repeated", "reordered"))
    assert (len(repeated) > 9, len(reordered), reordered == sorted(reordered)) == (True, 9, False)


@pytest.mark.real
@pytest.mark.parametrize(("library", "version"), [("java", VERSION), ("java-3", "3.9.1")])
def test_java_agrees(tmp_path, library, version):
    (tmp_path / "Configure.java").write_text(CONFIGURE)
    command = [java(), "-cp", f"{installed_jars(version)}/*", "Configure.java", *map(text_of, COMBINATIONS)]
    lines = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stdout.splitlines()  # noqa: S603
    for settings, line in zip(COMBINATIONS, lines, strict=True):
        found = acks_and_idempotence(library, settings)
        assert line == ("refused" if found is None else f"{found[0]} {found[1]}".lower()), settings
