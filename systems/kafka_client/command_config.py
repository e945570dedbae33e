"""How commands connect to a cluster that the user runs: --bootstrap, and a properties file for SASL and TLS."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from logproof.systems.kafka_client.properties import Properties


def connection_settings(file: Path | None, clients: Iterable[Properties] = ()) -> dict[str, str]:
    """The settings of librdkafka from a file, or else from the first client that has any. Raises UserError."""
    from logproof.systems.kafka_client.properties import read_properties  # noqa: PLC0415 - --help starts without
    from logproof.systems.kafka_client.security import has_security, security_settings  # noqa: PLC0415

    if file:
        properties, _ = read_properties(file)
        return security_settings(properties)
    return security_settings(next(filter(has_security, clients), {}))
