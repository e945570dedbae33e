"""Asks a broker for the finalized features of its cluster (KIP-584), which librdkafka does not tell.

Brokers answer ApiVersions before any login, so only TLS is needed.

Source: ApiVersionsResponse.json of Apache Kafka.
"""

from __future__ import annotations

import os
import socket
import ssl
import struct
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from logproof.systems.kafka_client.key_stores import lock_key
from logproof.systems.kafka_client.requests import CORRELATION_ID_BYTES, Answer
from logproof.systems.kafka_client.security import HOST_CHECK, PROTOCOL

API_VERSIONS, UNSUPPORTED_VERSION, FINALIZED_FEATURES = 18, 35, 2
VERSIONS: Final = 4, 3
"""Brokers that know neither have no features."""
CLIENT: Final = b"\x09logproof\x020\0"
"""The name and the version of the client, as compact strings."""
ANSWER_BYTES_MAX: Final = 1 << 20


def read_features(host: str, port: int, settings: Mapping[str, str], seconds: float) -> dict[str, int]:
    """The level of each feature. `settings` are those of `security_settings`. Raises OSError or ValueError."""
    for version in VERSIONS:
        request = struct.pack(">hhihb", API_VERSIONS, version, 0, 0, 0) + CLIENT
        with connect(host, port, settings, seconds) as connection, connection.makefile("rb") as stream:
            connection.sendall(struct.pack(">i", len(request)) + request)
            data = stream.read(min(int.from_bytes(stream.read(4)), ANSWER_BYTES_MAX))
        try:
            answer = Answer(data[CORRELATION_ID_BYTES:], flexible=True)
            if (error := answer.number("h")) != UNSUPPORTED_VERSION:
                if error:
                    raise ValueError(f"ApiVersions is refused with error {error}")
                return features_in(answer)
        except (struct.error, IndexError):
            raise ValueError("the answer to ApiVersions is cut off") from None
    return {}


def features_in(answer: Answer) -> dict[str, int]:
    """Read a response after its error code."""
    for _ in range(answer.length()):
        _key, _lowest, _highest = (answer.number("h") for _ in range(3))
        answer.tags()
    answer.number("i")
    listed = answer.tags().get(FINALIZED_FEATURES, Answer(b"\0", flexible=True))
    found = dict[str, int]()
    for _ in range(listed.length()):
        name, level, _lowest = listed.text(), listed.number("h"), listed.number("h")
        listed.tags()
        found[name] = level
    return found


def connect(host: str, port: int, settings: Mapping[str, str], seconds: float) -> socket.socket:
    """A connection, with TLS if the settings ask for it."""
    context = tls_context(settings) if "SSL" in settings.get(PROTOCOL, "") else None
    connection = socket.create_connection((host, port), timeout=seconds)
    return connection if context is None else context.wrap_socket(connection, server_hostname=host)


def tls_context(settings: Mapping[str, str]) -> ssl.SSLContext:
    """The same trust and the same key as librdkafka has."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    is_verified = settings.get("enable.ssl.certificate.verification", "").lower() not in ("false", "f", "0")
    context.check_hostname = is_verified and settings.get(HOST_CHECK) != "none"
    context.verify_mode = ssl.CERT_REQUIRED if is_verified else ssl.CERT_NONE
    location = settings.get("ssl.ca.location", "probe")
    if "ssl.ca.pem" in settings:
        context.load_verify_locations(cadata=settings["ssl.ca.pem"])
    elif location == "probe":
        context.load_default_certs()
    else:
        context.load_verify_locations(*((None, location) if Path(location).is_dir() else (location,)))
    if "ssl.key.pem" in settings:
        # Python reads keys only from files. This one is locked with a password that is only in memory.
        password = os.urandom(32).hex().encode()
        key = lock_key(settings["ssl.key.pem"], settings.get("ssl.key.password", ""), password)
        with TemporaryDirectory() as directory:
            (file := Path(directory, "client.pem")).write_text(key + settings.get("ssl.certificate.pem", ""), "ascii")
            context.load_cert_chain(file, password=password)
    return context
