"""What an audit could read of a cluster."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, NamedTuple

from logproof.checkers.host.files.properties import Properties

ELR_FEATURE: Final = "eligible.leader.replicas.version"
REPLICAS: Final = "replication.factor"
MIN_ISR = "min.insync.replicas"
UNCLEAN = "unclean.leader.election.enable"


class Placement(NamedTuple):
    """The brokers that have a partition, and those of them that are in sync and alive."""

    replicas: tuple[int, ...]
    isr: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class TopicFacts:
    """A topic with the settings that take effect. If it could not be read, `problem` says why."""

    name: str
    partitions: Sequence[Placement] = ()
    config: Mapping[str, str] = field(default_factory=dict)
    problem: str = ""
    declared: Properties = field(default_factory=dict)
    """Where files set its settings, or leave them at their defaults."""
    cluster_size: int | None = None
    """The number of brokers that files declare for it."""
    has_elr: bool | None = None
    """Whether a new cluster of the image that files declare for it has eligible leader replicas."""
    inherited: Sequence[str] = ()
    """The settings for which a running broker has reported its own default."""


@dataclass(frozen=True)
class ClusterFacts:
    """The topics of a cluster, and what else decides their assessments."""

    racks: Mapping[int, str | None]
    """The rack of each broker that is alive."""
    topics: Sequence[TopicFacts]
    features: Mapping[str, int] | None
    """The level of each finalized feature (KIP-584). None if they could not be read."""
    has_modern_groups: bool = False
    """Whether a group was seen that has the protocol of KIP-848."""
    unread: Sequence[str] = ()
    """What could not be read beside the settings of these topics, each as "WHAT: WHY"."""
    cluster_id: str = ""
    features_problem: str = ""
    """Why the features could not be read."""
    is_declared: bool = False
    """Whether these facts are what the files of a repository say, perhaps of several clusters."""
    notes: Sequence[str] = ()
    """How these files were understood, and what was assumed."""
    commits: int = 0
    commits_beyond_end: Sequence[str] = ()
    """A sentence for each of the committed offsets that is beyond the end of its log."""

    @cached_property
    def is_kafka(self) -> bool:
        """Whether the brokers are known to be Apache Kafka's, by what they report. Others replicate in other ways."""
        configs = [topic.config for topic in self.topics]
        setting_names = (name for config in configs for name in config)
        if self.cluster_id.startswith("redpanda") or any(name.startswith("redpanda.") for name in setting_names):
            return False
        return self.is_declared or bool(self.features) or any(config.get(MIN_ISR) for config in configs)

    @property
    def has_elr(self) -> bool | None:
        """Whether the cluster has eligible leader replicas (KIP-966)."""
        return None if self.features is None or not self.is_kafka else self.features.get(ELR_FEATURE, 0) > 0
