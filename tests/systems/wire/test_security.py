"""Real clients log in by SASL, and speak TLS."""

import hashlib
import socket

import kafka
import pytest
from confluent_kafka import Producer

from logproof.systems.kafka_client.connection import exchange
from logproof.systems.serve.kafka_cluster import KafkaCluster
from tests.systems.wire.scripts import SECONDS, eventually

USERS = {"alice": "sec=ret²"}


def login(mechanism, name="alice", password=USERS["alice"]):
    return {"sasl.mechanism": mechanism, "sasl.username": name, "sasl.password": password}


@pytest.mark.parametrize(
    "settings",
    [
        pytest.param(
            login("PLAIN") | {"security.protocol": "SASL_PLAINTEXT"}, marks=pytest.mark.kafka_cluster(users=USERS)
        ),
        pytest.param({"security.protocol": "SSL"}, marks=pytest.mark.kafka_cluster(tls=True)),
        pytest.param(
            login("SCRAM-SHA-512") | {"security.protocol": "SASL_SSL"},
            marks=pytest.mark.kafka_cluster(users=USERS, tls=True),
        ),
    ],
)
def test_librdkafka_writes(kafka_cluster, settings):
    trust = {"ssl.ca.location": kafka_cluster.ca_file} if kafka_cluster.ca_file else {}
    producer = Producer({"bootstrap.servers": kafka_cluster.bootstrap_servers} | settings | trust)
    producer.produce("t", b"a")
    assert producer.flush(SECONDS) == 0
    assert [it.value for it in kafka_cluster.read("t")] == [b"a"]


@pytest.mark.kafka_cluster(users=USERS, tls=True)
def test_kafka_python_writes(kafka_cluster):
    producer = kafka.KafkaProducer(
        bootstrap_servers=kafka_cluster.bootstrap_servers.split(","),
        security_protocol="SASL_SSL",
        ssl_cafile=kafka_cluster.ca_file,
        sasl_mechanism="SCRAM-SHA-256",
        sasl_plain_username="alice",
        sasl_plain_password=USERS["alice"],
    )
    assert producer.send("t", b"a").get(SECONDS).offset == 0
    producer.close()


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-256"])
@pytest.mark.parametrize("wrong", [{"password": "x"}, {"name": "bob"}])
def test_wrong_credentials_are_refused(tmp_path, mechanism, wrong):
    cluster, errors = KafkaCluster(tmp_path / "history", users=USERS), []
    own = {"security.protocol": "SASL_PLAINTEXT", "log_level": 0, "error_cb": lambda it: errors.append(it.name())}
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers} | own | login(mechanism, **wrong))
    assert eventually(lambda: producer.poll(0) >= 0 and "_AUTHENTICATION" in errors)
    producer.close()
    with pytest.warns(UserWarning, match=f"invalid credentials with SASL mechanism {mechanism}"):
        cluster.close(keep=False)


def address_of(cluster):
    host, port = cluster.bootstrap_servers.split(",")[0].split(":")
    return host, int(port)


@pytest.mark.parametrize(("options", "text"), [({"users": USERS}, "without a login"), ({"tls": True}, "TLS fails")])
def test_a_plain_client_is_not_served(tmp_path, options, text):
    cluster = KafkaCluster(tmp_path / "history", **options)
    with (
        socket.create_connection(address_of(cluster), SECONDS) as connection,
        pytest.raises((ConnectionError, ValueError)),
    ):
        exchange(connection, "Metadata", 1, {})
    with pytest.warns(UserWarning, match=text):
        cluster.close(keep=False)


@pytest.mark.kafka_cluster(users=USERS)
def test_after_a_handshake_of_version_0_the_token_has_no_header(kafka_cluster):
    with socket.create_connection(address_of(kafka_cluster), SECONDS) as connection:
        assert not exchange(connection, "SaslHandshake", 0, {"mechanism": "PLAIN"})["error_code"]
        connection.sendall("\0\0\0\x10\0alice\0sec=ret²".encode())
        assert connection.recv(4) == bytes(4)
        assert len(exchange(connection, "Metadata", 1, {})["brokers"]) == 3


@pytest.mark.kafka_cluster(users=USERS)
def test_a_new_user_logs_in_by_scram(kafka_cluster):
    salt = bytes(16)
    salted = {"salt": salt, "salted_password": hashlib.pbkdf2_hmac("sha256", b"new", salt, 4096), "iterations": 4096}
    with socket.create_connection(address_of(kafka_cluster), SECONDS) as connection:
        exchange(connection, "SaslHandshake", 1, {"mechanism": "PLAIN"})
        exchange(connection, "SaslAuthenticate", 1, {"auth_bytes": "\0alice\0sec=ret²".encode()})
        change = {"upsertions": [{"name": "bob", "mechanism": 1} | salted]}
        assert not exchange(connection, "AlterUserScramCredentials", 0, change)["results"][0]["error_code"]
    own = {"bootstrap.servers": kafka_cluster.bootstrap_servers, "security.protocol": "SASL_PLAINTEXT"}
    producer = Producer(own | login("SCRAM-SHA-256", "bob", "new"))
    producer.produce("t", b"a")
    assert producer.flush(SECONDS) == 0
