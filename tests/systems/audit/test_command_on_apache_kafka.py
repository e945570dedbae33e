"""`logproof audit --bootstrap` on Apache Kafka with TLS, SASL and an authorizer, with its clients' files."""

import subprocess
from pathlib import Path
from threading import Event

import pytest
from confluent_kafka import admin as kafka_admin
from cryptography.hazmat.primitives.serialization import pkcs12

from logproof.systems.brokers.kafka_cluster import CLUSTER_ID, HEAP, run_tool
from logproof.systems.faults.process import Service, free_ports
from logproof.systems.kafka_client.key_stores import write_key
from logproof.systems.kafka_client.library import Endpoint, admin_client, wait_for_brokers
from logproof.systems.kafka_install import installed_jars, java
from tests.command_line import logproof, logproof_json

pytestmark = pytest.mark.real
SECRET = "hunter2-s3cret"  # noqa: S105
USERS = "admin", "reader", "lister", "stranger"
SERVER = """
node.id=1
process.roles=broker,controller
broker.rack=a
log.dirs={0}/data
listeners=OPEN://localhost:{1},SASL://localhost:{2},TLS://localhost:{3},CONTROLLER://localhost:{4}
listener.security.protocol.map=OPEN:PLAINTEXT,SASL:SASL_SSL,TLS:SSL,CONTROLLER:PLAINTEXT
inter.broker.listener.name=OPEN
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:{4}
ssl.keystore.location={0}/key.p12
ssl.keystore.password={secret}
ssl.truststore.location={0}/trust.p12
ssl.truststore.password={secret}
listener.name.tls.ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
listener.name.sasl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required {users};
listener.name.sasl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:admin;User:CN=localhost
log.cleaner.enable=false
"""
TRUST = f"ssl.truststore.location=trust.p12\nssl.truststore.password={SECRET}\n"


def login(user, password=SECRET, mechanism="PLAIN", module="plain.PlainLoginModule"):
    jaas = f'org.apache.kafka.common.security.{module} required \\\n  username="{user}" \\\n  password="{password}";'
    return f"security.protocol=SASL_SSL\nsasl.mechanism={mechanism}\nsasl.jaas.config={jaas}\n"


def make_stores(folder):
    def keytool(words):
        command = ["keytool", *words.split(), "-storepass", SECRET, "-noprompt"]
        subprocess.run(command, cwd=folder, check=True, capture_output=True)  # noqa: S603

    keytool("-genkeypair -keystore key.p12 -keyalg EC -dname CN=localhost -ext SAN=dns:localhost")
    keytool("-exportcert -rfc -keystore key.p12 -file certificate.pem")
    keytool("-importcert -file certificate.pem -keystore trust.p12")
    keytool("-importcert -file certificate.pem -keystore trust.jks -storetype JKS")
    keytool(f"-importkeystore -srckeystore key.p12 -srcstorepass {SECRET} -destkeystore key.jks -deststoretype JKS")
    key = pkcs12.load_pkcs12((folder / "key.p12").read_bytes(), SECRET.encode()).key
    (folder / "key.pem").write_text(write_key(key, SECRET.encode()))
    (folder / "both.pem").write_text((folder / "key.pem").read_text() + (folder / "certificate.pem").read_text())


def allow(admin, *rules):
    acls = [
        kafka_admin.AclBinding(kind, name, "LITERAL", f"User:{user}", "*", operation, permission)
        for user, permission, operation, kind, name in map(str.split, rules)
    ]
    for future in admin.create_acls(acls).values():
        future.result(30)
    Event().wait(1)


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    folder, ports = tmp_path_factory.mktemp("kafka"), free_ports(4)
    make_stores(folder)
    users = " ".join(f'user_{user}="{SECRET}"' for user in USERS)
    (config := folder / "server.properties").write_text(SERVER.format(folder, *ports, secret=SECRET, users=users))
    jvm = [java(), "-cp", f"{installed_jars()}/*"]
    scram = f"SCRAM-SHA-256=[name=admin,password={SECRET}]"
    run_tool([*jvm, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", str(config), "--add-scram", scram])
    node = Service("node", [*jvm, *HEAP, "kafka.Kafka", str(config)], ports, folder / "node.log")
    node.start()
    try:
        wait_for_brokers(at := Endpoint(f"localhost:{ports[0]}"), 1, 240, lambda: node.is_running)
        admin = admin_client(at)
        for future in admin.create_topics([kafka_admin.NewTopic(name, 1, 1) for name in ("open", "closed")]).values():
            future.result(30)
        allow(admin, "reader ALLOW DESCRIBE TOPIC open", "reader ALLOW DESCRIBE_CONFIGS TOPIC open")
        allow(admin, "lister ALLOW DESCRIBE TOPIC *", "lister ALLOW DESCRIBE BROKER kafka-cluster")
        yield folder, dict(zip(("open", "sasl", "tls"), ports, strict=False)), admin
    finally:
        node.kill()


@pytest.fixture
def audit(broker, monkeypatch, capfd):
    folder, ports, admin = broker
    monkeypatch.chdir(folder)

    def run(listener, text, *more):
        Path("client.properties").write_text(text)
        arguments = "audit", "--bootstrap", f"localhost:{ports[listener]}", "--client", "client.properties", *more
        code, lines = logproof(*arguments, "--html", "page.html")
        found = logproof_json(*arguments)[1] if lines else None
        errors = "".join(capfd.readouterr())
        assert "hunter2" not in f"{lines}{found}{errors}{Path('page.html').read_text() if lines else ''}"
        assert set(admin.list_topics(timeout=10).topics) == {"open", "closed"}
        return code, found or errors

    return run


@pytest.mark.parametrize(
    ("listener", "text"),
    [
        ("open", "acks=all"),
        ("sasl", login("admin") + TRUST),
        ("sasl", login("admin", SECRET, "SCRAM-SHA-256", "scram.ScramLoginModule")
         + "ssl.truststore.location=trust.jks"),
        ("sasl", (f"security.protocol=sasl_ssl\nsasl.mechanisms=PLAIN\nsasl.username=admin\nsasl.password={SECRET}\n"
         "ssl.ca.location=certificate.pem")),
        ("tls", f"security.protocol=SSL\nssl.keystore.location=key.p12\nssl.keystore.password={SECRET}\n{TRUST}"),
        ("tls", f"security.protocol=SSL\nssl.keystore.location=key.jks\nssl.keystore.password={SECRET}\n{TRUST}"),
        ("tls", (f"security.protocol=SSL\nssl.keystore.location=both.pem\nssl.key.password={SECRET}\n"
         "ssl.truststore.location=certificate.pem")),
        ("tls", ("security.protocol=ssl\nssl.ca.location=certificate.pem\nssl.certificate.location=certificate.pem\n"
         f"ssl.key.location=key.pem\nssl.key.password={SECRET}")),
    ],
    ids=["plaintext", "plain", "scram", "librdkafka sasl", "pkcs12", "jks", "pem", "librdkafka tls"],
)  # fmt: skip
def test_everything_is_read(audit, listener, text):
    code, found = audit(listener, text)
    assert (code, found["unknown"], found["eligible_leader_replicas"]) == (1, [], True), found
    assert [(it["topics"], it["lost"], it["writes_survive"]["racks"]) for it in found["answers"]] == [
        (["closed", "open"], "yes", 0)
    ]


@pytest.mark.parametrize(
    ("listener", "text", "message"),
    [
        ("sasl", login("admin", "hunter2-wrong") + TRUST, "Invalid username or password"),
        ("sasl", login("admin"), "certificate verify failed"),
        ("sasl", "acks=all", "security.protocol"),
        ("sasl", login("admin") + TRUST + "ssl.truststore.password=hunter2", "the password is wrong"),
        ("tls", "security.protocol=SSL\nssl.keystore.location=key.jks\nssl.keystore.password=hunter2", "is wrong"),
    ],
    ids=["login", "trust", "no tls", "pkcs12", "jks"],
)
def test_a_refusal_has_its_reason(audit, listener, text, message):
    code, errors = audit(listener, text)
    assert (code, message in errors) == (2, True), errors


def test_what_acls_forbid_is_unknown(audit, broker):
    def unknown(user, *more, matters=True):
        code, found = audit("sasl", login(user) + TRUST, "--fail-on", "duplicate", *more)
        assert code == (2 if found["unknown"] and matters else 0)
        return [(it["topics"], it["reason"].partition(":")[0]) for it in found["unknown"]]

    hidden = [], "the topics that ACLs may hide from this user"
    assert unknown("admin") == unknown("reader", "--topic", "open") == []
    assert unknown("stranger") == unknown("reader") == [hidden]
    assert unknown("reader", "--topic", "closed") == [
        (["closed"], "there is no such topic, or it may not be described")
    ]
    unread = ["closed", "open"], "the settings can't be read"
    assert unknown("lister", matters=False) == [unread]  # the settings of a topic decide only about losses
    allow(broker[2], "lister ALLOW DESCRIBE_CONFIGS TOPIC *")
    assert unknown("lister") == []
    allow(broker[2], "lister DENY DESCRIBE TOPIC closed")
    assert unknown("lister") == [hidden]
    allow(broker[2], "stranger ALLOW ALL TOPIC *")
    assert unknown("stranger") == [([], "whether ACLs hide topics from this user (CLUSTER_AUTHORIZATION_FAILED)")]
