"""The settings for SASL and TLS are translated for librdkafka.

`tests/systems/audit/test_command_on_apache_kafka.py` uses them.
"""

import pytest

from logproof.checkers.host.files.properties import parse_properties
from logproof.checkers.results.verdict import UserError
from logproof.systems.kafka_client.library import Endpoint, admin_client
from logproof.systems.kafka_client.security import security_settings

JAAS = "security.protocol=sasl_plaintext\nsasl.jaas.config=org.apache.kafka.common.security."
SASL = {"security.protocol": "SASL_PLAINTEXT"}
PEM = "-----BEGIN CERTIFICATE-----\nAAAABBBB\n-----END CERTIFICATE-----\n"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("acks=1\nplugin.library.paths=x\nsasl.kerberos.kinit.cmd=x\nbootstrap.servers=x", {}),
        (
            JAAS + 'scram.ScramLoginModule required \\\n username=\'a b\' password="c\\\\"; d=e";',
            SASL | {"sasl.username": "a b", "sasl.password": 'c"; d=e'},
        ),
        (
            JAAS + 'OAuthBearerLoginModule required clientId=a extension_b="c";\nsasl.oauthbearer.token.endpoint.url=u',
            SASL
            | {f"sasl.oauthbearer.{name}": it for name, it in (("client.id", "a"), ("extensions", "b=c"))}
            | {"sasl.oauthbearer.token.endpoint.url": "u", "sasl.oauthbearer.method": "oidc"},
        ),
        (
            JAAS + 'plain.PlainLoginModule\trequired\\n username = "a"\tpassword="b" ;',
            SASL | {"sasl.username": "a", "sasl.password": "b"},
        ),
        (
            "security_protocol=SASL_PLAINTEXT\nsasl.mechanisms=plain\nsasl_plain_password=p",
            SASL | {"sasl.mechanism": "PLAIN", "sasl.password": "p"},
        ),
        (
            (
                "security.protocol=SSL\nssl.endpoint.identification.algorithm=\nssl.truststore.certificates="
                "-----BEGIN CERTIFICATE----- \\\nAAAA \\\nBBBB \\\n-----END CERTIFICATE-----"
            ),
            {"security.protocol": "SSL", "ssl.endpoint.identification.algorithm": "none", "ssl.ca.pem": PEM},
        ),
    ],
)
def test_translations(text, expected):
    assert security_settings(parse_properties(text, "f")) == expected


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (JAAS + 'IAMLoginModule required password="hunter2";', "line 2: sasl.jaas.config must have one of"),
        (JAAS + 'PlainLoginModule required password="${file:hunter2}";', "without placeholders"),
        (JAAS + 'ScramLoginModule required password="hunter2" tokenauth=true;', "has no option tokenauth"),
        (JAAS + 'PlainLoginModule required password="a" hunter2";', "must have one of"),
        ("sasl.mechanism=AWS_MSK_IAM sasl.password=hunter2", r"sasl.mechanism=AWS_MSK_IAM\.\.\.: logproof can connect"),
        ("security.protocol=SSL\nssl.truststore.location=none\nssl.truststore.password=hunter2", "line 2: .* be read"),
        ("security.protocol=SSL\nssl.keystore.location={file}\nssl.keystore.password=hunter2", "neither JKS"),
    ],
)
def test_errors_show_no_secret(text, message, tmp_path):
    (tmp_path / "cut.jks").write_bytes(bytes.fromhex("feedfeed0000000200000001"))
    with pytest.raises(UserError, match=message) as caught:
        security_settings(parse_properties(text.replace("{file}\n", f"{tmp_path / 'cut.jks'}\n"), "f"))
    assert "hunter2" not in str(caught.value)


def test_a_secret_that_the_library_quotes_is_blanked_out():
    at = Endpoint("127.0.0.1:1", {"sasl.password": "hunter2", "security.protocol": "hunter2"})
    with pytest.raises(UserError, match=r'Invalid value "\*\*\*"'):
        admin_client(at)
    assert "hunter2" not in repr(at)
