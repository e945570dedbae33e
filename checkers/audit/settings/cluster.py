"""What an audit could read of a cluster."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

ELR_FEATURE: Final = "eligible.leader.replicas.version"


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


@dataclass(frozen=True, slots=True)
class ClusterFacts:
    """The topics of a cluster, and what else decides their answers."""

    racks: Mapping[int, str | None]
    """The rack of each broker that is alive."""
    topics: Sequence[TopicFacts]
    features: Mapping[str, int] | None
    """The level of each finalized feature (KIP-584). None if they could not be read."""
    has_modern_groups: bool = False
    """Whether a group was seen that has the protocol of KIP-848."""
    unread: Sequence[str] = ()
    """What could not be read beside the settings of these topics, and why."""

    @property
    def has_elr(self) -> bool | None:
        """Whether it has eligible leader replicas (KIP-966)."""
        return None if self.features is None else self.features.get(ELR_FEATURE, 0) > 0
