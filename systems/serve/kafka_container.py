"""`KafkaContainer`: the served cluster for a test suite that was written for testcontainers.

Source: KafkaContainer and DockerContainer of testcontainers for Python, version 4.
Left out: all that needs a container, such as `exec`, networks and volumes.
"""

import re
from collections.abc import Mapping
from typing import Final, Self

from logproof.checkers.results.verdict import UserError
from logproof.systems.faults.process import LOOPBACK
from logproof.systems.serve.kafka_cluster import KafkaCluster
from logproof.systems.wire.differences import TUNING
from logproof.systems.wire.settings import BROKER_SETTINGS

CONTAINER_SETTINGS: Final = re.compile(
    r"listener|zookeeper|controller|\.opts$|^(broker|node|cluster)\.id$|^process\.roles$|^log4j|^kraft\.|^enable\.kraft$"
    r"|^(offsets\.topic|transaction\.state\.log|share\.coordinator\.state\.topic)\."
)
"""Settings that only set up a single broker in a container, and so are ignored."""


class KafkaContainer:
    """Stands in for the class of testcontainers, without Docker. The image and Docker's options are ignored."""

    def __init__(
        self,
        image: str = "",
        port: int = 9093,
        *,
        security_protocol: str = "PLAINTEXT",
        env: Mapping[str, object] | None = None,
        **_docker: object,
    ) -> None:
        if security_protocol != "PLAINTEXT":
            advice = "for TLS and logins, use KafkaCluster(tls=True, users=...)"
            raise UserError(f"KafkaContainer has only PLAINTEXT, not {security_protocol!r}; {advice}")
        self.image = image
        self.port = port
        self.env = dict(env or {})
        self._host_port = 0
        self._cluster: KafkaCluster | None = None

    def with_env(self, key: str, value: object) -> Self:
        """Give the brokers a setting, as in `KAFKA_NUM_PARTITIONS`. `start` refuses one that they can't follow."""
        self.env[key] = value
        return self

    def with_envs(self, **variables: object) -> Self:
        """Give the brokers several settings."""
        self.env.update(variables)
        return self

    def with_bind_ports(self, container: int | str, host: int | str | None = None) -> Self:
        """If `container` is `port`, listen on the port `host` and the next two."""
        if str(container).removesuffix("/tcp") == str(self.port):
            self._host_port = int(host or 0)
        return self

    def with_kraft(self) -> Self:
        """Has no effect."""
        return self

    def _ignore(self, *_arguments: object, **_options: object) -> Self:
        return self

    with_cluster_id = _ignore
    """Has no effect."""
    with_name = _ignore
    """Has no effect."""
    with_exposed_ports = _ignore
    """Has no effect."""
    with_kwargs = _ignore
    """Has no effect."""

    def start(self, timeout: float = 30) -> Self:  # noqa: ARG002 - as in testcontainers
        """Start the brokers, unless they run. `with` does so, too."""
        if self._cluster is None:
            self._cluster = KafkaCluster(settings=settings_in(self.env), port=self._host_port)
        return self

    def stop(self, force: bool = True, delete_volume: bool = True) -> None:  # noqa: ARG002, FBT001, FBT002 - the same
        """Stop the brokers, and drop their records."""
        cluster, self._cluster = self._cluster, None
        if cluster is not None:
            cluster.close()

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, *_exception: object) -> None:
        self.stop()

    @property
    def cluster(self) -> KafkaCluster:
        """The running cluster, with its faults and its history."""
        if self._cluster is None:
            raise UserError("the KafkaContainer is not running; call start() first, or use it in `with`")
        return self._cluster

    def get_bootstrap_server(self) -> str:
        """The host and the port of one broker."""
        return self.cluster.bootstrap_servers.partition(",")[0]

    def get_container_host_ip(self) -> str:
        """The host of the bootstrap server."""
        return LOOPBACK

    def get_exposed_port(self, port: int) -> int:
        """The port of the bootstrap server."""
        if int(port) != self.port:
            raise UserError(f"the KafkaContainer exposes the port {self.port}, not {port}")
        _, _, bootstrap_port = self.get_bootstrap_server().rpartition(":")
        return int(bootstrap_port)


def settings_in(variables: Mapping[str, object]) -> dict[str, object]:
    """The settings of brokers among the variables of an image. Raises UserError for those that it can't follow."""
    settings = {}
    unknown = []
    for variable, value in variables.items():
        if not variable.startswith("KAFKA_"):
            continue
        name = variable.removeprefix("KAFKA_").removeprefix("CFG_").lower().replace("_", ".")
        if name in BROKER_SETTINGS:
            settings[name] = value
        elif not CONTAINER_SETTINGS.search(name) and not TUNING.search(name):
            unknown.append(variable)
    if unknown:
        raise UserError(f"KafkaContainer can't follow {', '.join(unknown)}; leave out what the tests don't need")
    return settings
