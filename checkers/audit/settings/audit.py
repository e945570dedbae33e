"""Applies the rules of `risks` to each topic of a cluster, once for each producer."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, Literal, NamedTuple

from logproof.checkers.audit.settings.clients import Client
from logproof.checkers.audit.settings.cluster import ClusterFacts, Placement, TopicFacts
from logproof.checkers.audit.settings.exposure import findings_for
from logproof.checkers.audit.settings.risks import (
    FAILURES,
    HARMS,
    Harm,
    Producer,
    Setup,
    failures_of,
    failures_survived,
)
from logproof.checkers.verdict import VerdictName
from logproof.model.protocol import OFFSETS_TOPIC, TRANSACTIONS_TOPIC

MIN_ISR, UNCLEAN = "min.insync.replicas", "unclean.leader.election.enable"
WRITTEN_BY_BROKERS: Final = frozenset({OFFSETS_TOPIC, TRANSACTIONS_TOPIC, "__share_group_state"})
"""Coordinators wait for all replicas in sync, and neither repeat nor reorder what they write."""


class Answer(NamedTuple):
    """All that is said of a topic."""

    setup: Setup
    is_elr_known: bool
    brokers: int
    """How many brokers may fail while writes are still acknowledged, if all replicas were in sync."""
    brokers_now: int
    """The same with the replicas that are in sync now. It is -1 if writes are refused."""
    racks: int | None
    """The same for racks. None unless the rack of every replica is known."""

    def failures(self, harm: Harm) -> list[str]:
        """The failures that do a harm."""
        return [name for name in failures_of(self.setup) if FAILURES[name].harm == harm]

    def says(self, harm: Harm) -> Literal["yes", "no", "unknown"]:
        """Whether a harm can happen."""
        if self.failures(harm):
            return "yes"
        return "unknown" if harm == "lost" and not self.is_elr_known else "no"


class Section(NamedTuple):
    """The topics by their answers, the worst first, if a client writes them. Without one, the brokers do."""

    client: Client | None
    topics: Mapping[Answer, Sequence[str]]


@dataclass(frozen=True, slots=True)
class SettingsAudit:
    """The result."""

    cluster: ClusterFacts
    clients: Sequence[Client]
    sections: Sequence[Section]
    unknown: Mapping[str, Sequence[str]]
    """The topics without an answer, by the reason."""
    findings: Mapping[str, Sequence[str]]
    """The names of the findings that apply, by the reason."""
    fail_on: Collection[Harm]

    def topics_where(self, harm: Harm, answer: str = "yes") -> set[str]:
        """The topics that have this answer with some producer."""
        lines = (line for section in self.sections for line in section.topics.items())
        return {name for found, names in lines if found.says(harm) == answer for name in names}

    @property
    def verdict(self) -> VerdictName:
        """Violated if a harm of `fail_on` can happen. It holds only if everything could be read."""
        if any(self.topics_where(harm) for harm in self.fail_on):
            return "violated"
        is_complete = self.sections and not (
            self.unknown or self.cluster.unread or self.topics_where("lost", "unknown")
        )
        return "holds" if is_complete else "unknown"


def audit_settings(
    cluster: ClusterFacts, clients: Sequence[Client], fail_on: Collection[Harm] = HARMS
) -> SettingsAudit:
    """Judge each topic as if each of the producers wrote it."""
    unknown, own, internal = defaultdict[str, list[str]](list), list[TopicFacts](), list[TopicFacts]()
    for topic in sorted(cluster.topics, key=lambda it: it.name):
        if problem := problem_of(topic):
            unknown[problem].append(topic.name)
        else:
            (internal if topic.name in WRITTEN_BY_BROKERS else own).append(topic)
    sections = [Section(it, answers_for(own, it.producer, cluster)) for it in clients if it.producer is not None]
    sections.append(Section(None, answers_for(internal, Producer(), cluster)))
    filled = [section for section in sections if section.topics]
    return SettingsAudit(cluster, clients, filled, unknown, findings_for(cluster, clients), fail_on)


def problem_of(topic: TopicFacts) -> str:
    """Why a topic can't be judged; or nothing."""
    if topic.problem:
        return topic.problem
    if not topic.partitions or not all(it.replicas for it in topic.partitions):
        return "the broker does not tell the replicas"
    min_isr = topic.config.get(MIN_ISR, "")
    if not min_isr.isdecimal() or int(min_isr) < 1:
        return f"the broker does not tell {MIN_ISR}"
    return "" if topic.config.get(UNCLEAN, "").lower() in ("true", "false") else f"the broker does not tell {UNCLEAN}"


def answers_for(topics: Sequence[TopicFacts], producer: Producer, cluster: ClusterFacts) -> dict[Answer, list[str]]:
    """The topics by their answers, the worst first."""
    found = defaultdict[Answer, list[str]](list)
    for topic in topics:
        for answer in answers_of(topic, producer, cluster):
            found[answer].append(topic.name)
    return dict(sorted(found.items(), key=lambda line: ([not line[0].failures(it) for it in HARMS], line[0].brokers)))


def answers_of(topic: TopicFacts, producer: Producer, cluster: ClusterFacts) -> Iterator[Answer]:
    """One answer for each number of replicas that its partitions have. The weakest partition counts."""
    by_size = defaultdict[int, list[Placement]](list)
    for partition in topic.partitions:
        by_size[len(partition.replicas)].append(partition)
    is_unclean = topic.config[UNCLEAN].lower() == "true"
    for replicas, partitions in sorted(by_size.items()):
        setup = Setup(replicas, int(topic.config[MIN_ISR]), is_unclean, cluster.has_elr is not False, producer)
        needed = setup.needed_for_write
        racks = {tuple(map(cluster.racks.get, partition.replicas)) for partition in partitions}
        yield Answer(
            setup,
            cluster.has_elr is not None,
            replicas - needed,
            max(min(len(partition.isr) for partition in partitions) - needed, -1),
            min(failures_survived(it, needed) for it in racks) if all(map(all, racks)) else None,
        )
