"""How commands connect to a cluster that the user runs: --bootstrap, and a properties file for SASL and TLS."""

from collections.abc import Iterable
from pathlib import Path

lazy from logproof.checkers.host.files.properties import Properties, read_properties
lazy from logproof.systems.kafka_client.security import has_security, security_settings


def connection_settings(file: Path | None, clients: Iterable[Properties] = ()) -> dict[str, str]:
    """The settings of librdkafka from a file, or else from the first client that has any. Raises UserError."""
    if file:
        properties, _ = read_properties(file)
        return security_settings(properties)
    return security_settings(next(filter(has_security, clients), {}))
