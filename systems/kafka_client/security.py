"""Turns the settings for SASL and TLS in a client's file into those of librdkafka. Nothing else is taken over.

Source: SslConfigs, SaslConfigs and JaasConfig of Apache Kafka; the table of properties of librdkafka.
Left out: login modules and callback handlers of vendors; config providers; JAAS files outside the properties file.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.properties import Properties, Property
from logproof.checkers.results.verdict import UserError
from logproof.systems.kafka_client.key_stores import Store, read_pem, read_store

PROTOCOL: Final = "security.protocol"
CHOICES: Final[Mapping[str, tuple[str, ...]]] = {
    PROTOCOL: ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"),
    "sasl.mechanism": ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "GSSAPI", "OAUTHBEARER"),
}
UNCHANGED_SETTINGS: Final = re.compile(
    r"sasl\.(username|password|kerberos\.(service\.name|principal|keytab))|https\.ca\.(location|pem)"
    r"|sasl\.oauthbearer\.(method|config|client\.(id|secret|credentials\..*)|scope|extensions|token\.endpoint\.url)"
    r"|ssl\.(ca\.(location|pem)|key\.password|crl\.location)|enable\.ssl\.certificate\.verification"
)
SYNONYMS: Final[Mapping[str, str]] = {
    "sasl.mechanisms": "sasl.mechanism", "sasl_mechanism": "sasl.mechanism", "security_protocol": PROTOCOL,
    "sasl_plain_username": "sasl.username", "sasl_plain_password": "sasl.password", "ssl_cafile": "ssl.ca.location",
    "ssl_certfile": "ssl.certificate.location", "ssl_keyfile": "ssl.key.location", "ssl_password": "ssl.key.password",
    "ssl.keystore.certificate.chain": "ssl.certificate.pem", "ssl.keystore.key": "ssl.key.pem",
}  # fmt: skip
LOGIN_MODULES: Final[Mapping[str, Mapping[str, str]]] = {
    "PlainLoginModule": {"username": "sasl.username", "password": "sasl.password"},
    "ScramLoginModule": {"username": "sasl.username", "password": "sasl.password"},
    "Krb5LoginModule": {
        "principal": "sasl.kerberos.principal", "keyTab": "sasl.kerberos.keytab",
        "serviceName": "sasl.kerberos.service.name",
    },
    "OAuthBearerLoginModule": {
        "clientId": "sasl.oauthbearer.client.id", "clientSecret": "sasl.oauthbearer.client.secret",
        "scope": "sasl.oauthbearer.scope",
    },
}  # fmt: skip
"""For each module of JAAS, librdkafka's names of its options."""
JAAS_OPTION: Final = re.compile(r"""(\w+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|([^\s;"']+))""")
"""NAME=VALUE. The value is in one of three groups: in double quotes, in single quotes, or bare."""
JAAS_ENTRY: Final = re.compile(
    r"\s*(?P<login_class>[\w.$]+)\s+(?i:required|requisite|sufficient|optional)"
    rf"(?P<options>(?:\s*+{JAAS_OPTION.pattern})*+)\s*;?\s*"
)
"""The class of a login module, its flag, and its options."""
WITHOUT_EFFECT: Final = re.compile(
    r"\w+ debug=.*|PlainLoginModule user_.*|OAuthBearerLoginModule extension_.*|ScramLoginModule tokenauth=false"
    r"|Krb5LoginModule (useKeyTab|storeKey|useTicketCache|renewTicket|renewTGT|doNotPrompt|refreshKrb5Config)=.*"
)
"""The other options that are understood: they don't change who logs in, or are passed on in another way."""
PLACEHOLDER: Final = re.compile(r"\$\{\w+:[^}]*\}")
"""A reference to a config provider, as in ${env:PASSWORD}."""
HOST_CHECK: Final = "ssl.endpoint.identification.algorithm"


def has_security(properties: Properties) -> bool:
    """Whether a file says how to connect."""
    return any(SYNONYMS.get(name, name) == PROTOCOL for name in properties)


def security_settings(properties: Properties) -> dict[str, str]:
    """The settings of librdkafka with which it connects as the client of a file does. Raises UserError."""
    given = {SYNONYMS.get(name, name): setting for name, setting in properties.items()}
    settings = {name: setting.value for name, setting in given.items() if UNCHANGED_SETTINGS.fullmatch(name)}
    for name, choices in CHOICES.items():
        if name in given:
            if given[name].value.upper() not in choices:
                given[name].refuse(f"logproof can connect with {', '.join(choices)}")
            settings[name] = given[name].value.upper()
    protocol = settings.get(PROTOCOL, "")
    if "SASL" in protocol and "sasl.jaas.config" in given:
        settings |= login_of(given["sasl.jaas.config"])
    if "sasl.oauthbearer.token.endpoint.url" in settings:
        settings.setdefault("sasl.oauthbearer.method", "oidc")
    if "SSL" in protocol:
        settings |= tls_settings(given)
    return settings


def login_of(jaas: Property) -> dict[str, str]:
    """The credentials in sasl.jaas.config."""
    entry = JAAS_ENTRY.fullmatch(jaas.value)
    module = entry["login_class"].split(".")[-1] if entry else ""
    if entry is None or module not in LOGIN_MODULES or PLACEHOLDER.search(jaas.value):
        requirement = (
            f"must have one of {', '.join(LOGIN_MODULES)}, a flag like required, and options without placeholders"
        )
        raise UserError(f"{jaas.place}: sasl.jaas.config {requirement}")
    options = jaas_options(entry["options"])
    for name, value in options.items():
        if name not in LOGIN_MODULES[module] and not WITHOUT_EFFECT.fullmatch(f"{module} {name}={value}"):
            known = ", ".join(LOGIN_MODULES[module])
            raise UserError(f"{jaas.place}: sasl.jaas.config: librdkafka has no option {name[:40]}; it takes {known}")
    settings = {setting: options[name] for name, setting in LOGIN_MODULES[module].items() if name in options}
    extensions = [
        f"{name.removeprefix('extension_')}={value}" for name, value in options.items() if name.startswith("extension_")
    ]
    if extensions:
        settings["sasl.oauthbearer.extensions"] = ",".join(extensions)
    return settings


def jaas_options(text: str) -> dict[str, str]:
    """The options of a login module, without their quotes and escapes."""
    options = {}
    for name, double_quoted, single_quoted, bare in JAAS_OPTION.findall(text):
        options[name] = re.sub(r"\\(.)", r"\1", double_quoted or single_quoted or bare)
    return options


def tls_settings(given: Properties) -> dict[str, str]:
    """Whom the client trusts, and its own key."""

    def value(name: str) -> str:
        return given[name].value if name in given else ""

    def store(name: str, password: str = "", *, needs_key: bool = False) -> Store:
        try:
            return read_store(Path(value(name)), password, needs_key=needs_key) if value(name) else Store("")
        except UserError as error:
            raise UserError(f"{given[name].place}: {given[name].name}: {error}") from None

    trusted = store("ssl.truststore.location", value("ssl.truststore.password"))
    key_store = store(
        "ssl.keystore.location", value("ssl.key.password") or value("ssl.keystore.password"), needs_key=True
    )
    inline = read_pem(value("ssl.certificate.pem") + value("ssl.key.pem"))
    tls = {
        "ssl.ca.pem": trusted.certificates or read_pem(value("ssl.truststore.certificates")).certificates,
        "ssl.certificate.pem": key_store.certificates
        or inline.certificates
        or store("ssl.certificate.location").certificates,
        "ssl.key.pem": key_store.key or inline.key or store("ssl.key.location").key,
        HOST_CHECK: "none" if HOST_CHECK in given and value(HOST_CHECK).lower() in ("", "none") else "",
    }
    return {name: text for name, text in tls.items() if text}
