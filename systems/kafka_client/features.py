"""Asks a broker for the finalized features of its cluster (KIP-584), which librdkafka does not report.

Brokers respond to ApiVersions before any login, so only TLS is needed.

Source: ApiVersionsResponse.json of Apache Kafka.
"""

from __future__ import annotations

import os
import socket
import ssl
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from logproof.checkers.results.verdict import UserError
from logproof.systems.kafka_client.key_stores import lock_key
from logproof.systems.kafka_client.requests import exchange
from logproof.systems.kafka_client.scram import log_in_by_scram
from logproof.systems.kafka_client.security import HOST_CHECK, PROTOCOL

VERSIONS: Final = 4, 3
"""The versions of ApiVersions that are tried. Brokers that know neither have no features."""
CLIENT: Final = {"client_software_name": "logproof", "client_software_version": "0"}
UNSUPPORTED_VERSION: Final = 35


def read_features(host: str, port: int, settings: Mapping[str, str], seconds: float) -> dict[str, int]:
    """The level of each feature. `settings` are those of `security_settings`. Raises OSError or ValueError."""
    for version in VERSIONS:
        with connect(host, port, settings, seconds) as connection:
            try:
                response = exchange(connection, "ApiVersions", version, CLIENT)
            except UserError as error:  # kio is missing
                raise ValueError(str(error)) from error
        if not response["error_code"]:
            return {feature["name"]: feature["max_version_level"] for feature in response.get("finalized_features", ())}
        if response["error_code"] != UNSUPPORTED_VERSION:
            raise ValueError(f"ApiVersions is refused with error {response['error_code']}")
    return {}


def connect(host: str, port: int, settings: Mapping[str, str], seconds: float) -> socket.socket:
    """A connection, with TLS if the settings ask for it."""
    context = tls_context(settings) if "SSL" in settings.get(PROTOCOL, "") else None
    connection = socket.create_connection((host, port), timeout=seconds)
    return connection if context is None else context.wrap_socket(connection, server_hostname=host)


def log_in(connection: socket.socket, settings: Mapping[str, str]) -> None:
    """Log in by SASL with PLAIN or SCRAM, if the settings ask for it. Raises UserError if that is refused."""
    if "SASL" not in settings.get(PROTOCOL, ""):
        return
    mechanism, user, password = (settings.get(f"sasl.{name}", "") for name in ("mechanism", "username", "password"))
    if mechanism not in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
        raise UserError(f"sasl.mechanism={mechanism}: this command logs in with PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")

    def send_request(api: str, fields: Mapping[str, object]) -> str:
        response = exchange(connection, api, version=1, fields=fields)
        if response["error_code"]:
            raise UserError(f"the login of {user} with {mechanism} is refused with error {response['error_code']}")
        return str(response.get("auth_bytes", b"").decode(errors="replace"))

    def authenticate(message: str) -> str:
        return send_request("SaslAuthenticate", {"auth_bytes": message.encode()})

    send_request("SaslHandshake", {"mechanism": mechanism})
    if mechanism == "PLAIN":
        authenticate(f"\0{user}\0{password}")
        return
    try:
        log_in_by_scram(mechanism, user, password, authenticate)
    except ValueError as error:
        raise UserError(f"the login of {user} with {mechanism} fails: {error}") from error


def tls_context(settings: Mapping[str, str]) -> ssl.SSLContext:
    """A context with the trust and the key that librdkafka would have."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    is_verified = settings.get("enable.ssl.certificate.verification", "").lower() not in ("false", "f", "0")
    context.check_hostname = is_verified and settings.get(HOST_CHECK) != "none"
    context.verify_mode = ssl.CERT_REQUIRED if is_verified else ssl.CERT_NONE
    location = settings.get("ssl.ca.location", "probe")  # librdkafka's word for the system's certificates
    if "ssl.ca.pem" in settings:
        context.load_verify_locations(cadata=settings["ssl.ca.pem"])
    elif location == "probe":
        context.load_default_certs()
    elif Path(location).is_dir():
        context.load_verify_locations(capath=location)
    else:
        context.load_verify_locations(cafile=location)
    if "ssl.key.pem" in settings:
        # Python reads keys only from files. This one is locked with a password that is only in memory.
        password = os.urandom(32).hex().encode()
        key = lock_key(settings["ssl.key.pem"], settings.get("ssl.key.password", ""), password)
        with TemporaryDirectory() as directory:
            file = Path(directory, "client.pem")
            file.write_text(key + settings.get("ssl.certificate.pem", ""), "ascii")
            context.load_cert_chain(file, password=password)
    return context
