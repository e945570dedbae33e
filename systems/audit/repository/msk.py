"""The clusters of Amazon MSK, from Terraform's files or from its JSON.

Source: the default configuration in the manual of Amazon MSK, and its page on Express brokers.
"""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from logproof.checkers.host.files.properties import Properties, Property
from logproof.systems.audit.repository.declarations import AUTO_CREATE, DEFAULT_REPLICAS, DeclaredCluster
from logproof.systems.audit.settings.cluster import MIN_ISR, UNCLEAN

CLUSTER: Final = "aws_msk_cluster"
CONFIGURATION: Final = "aws_msk_configuration"
DEFAULTS_BY_ZONES: Final = {2: {DEFAULT_REPLICAS: "2", MIN_ISR: "1"}, 3: {DEFAULT_REPLICAS: "3", MIN_ISR: "2"}}
UNCLEAN_BY_STORAGE_MODE: Final[dict[str | None, str]] = {"TIERED": "false", "LOCAL": "true", "": "true"}
OF_EXPRESS_BROKERS: Final = {DEFAULT_REPLICAS: "3", MIN_ISR: "2", UNCLEAN: "false"}


class Configuration(NamedTuple):
    """An aws_msk_configuration. `settings` is None if its text can't be resolved."""

    name: str
    place: str
    settings: Properties | None


class Cluster(NamedTuple):
    """An aws_msk_cluster. What is not known is None."""

    name: str
    place: str
    brokers: int | None = None
    zones: int | None = None
    configuration: str | None = None
    """The text that refers to its configuration. It is empty for a cluster without one."""
    storage_mode: str | None = None
    instance_type: str = ""


def msk_clusters(clusters: Sequence[Cluster], configurations: Sequence[Configuration]) -> Iterator[DeclaredCluster]:
    """The clusters of one module. A configuration without a cluster stands for one."""
    for cluster in clusters or [Cluster(found.name, found.place, configuration=found.name) for found in configurations]:
        words = (cluster.configuration or "").split(".")
        candidates = [found for found in configurations if found.name in words] or configurations
        used = [] if cluster.configuration == "" else candidates
        is_unread = (cluster.configuration != "" and not used) or any(found.settings is None for found in used)
        place = used[0].place if used else cluster.place
        defaults = {} if is_unread else defaults_of(cluster, place)
        nodes = [defaults | dict(found.settings or {}) for found in used] or [defaults]
        yield DeclaredCluster(cluster.name, cluster.place, cluster.brokers, nodes, has_unread_settings=is_unread)


def zones_of(cluster: Cluster) -> int | None:
    """MSK spreads its brokers evenly over two or three zones. So 4 brokers mean two zones, and 6 leave it open."""
    possible = [zones for zones in DEFAULTS_BY_ZONES if (cluster.brokers or 0) % zones == 0]
    return cluster.zones or (possible[0] if len(possible) == 1 else None)


def defaults_of(cluster: Cluster, place: str) -> dict[str, Property]:
    by_zones = DEFAULTS_BY_ZONES.get(zones_of(cluster) or 0) or dict.fromkeys(
        (DEFAULT_REPLICAS, MIN_ISR), "by the zones"
    )
    unclean = UNCLEAN_BY_STORAGE_MODE.get(cluster.storage_mode, "by the storage mode")
    values = OF_EXPRESS_BROKERS if cluster.instance_type.startswith("express.") else by_zones | {UNCLEAN: unclean}
    return {name: Property(name, value, place) for name, value in (values | {AUTO_CREATE: "false"}).items()}
