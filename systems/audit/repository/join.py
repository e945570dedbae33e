"""Gives each declared topic the defaults of its cluster, and adds the topics that brokers create themselves."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from logproof.checkers.host.files.properties import Property, split_place
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import NotExamined, Scope
from logproof.model.protocol import OFFSETS_TOPIC, TRANSACTIONS_TOPIC
from logproof.systems.audit.repository.declarations import (
    AUTO_CREATE,
    DEFAULT_REPLICAS,
    OFFSETS_REPLICAS,
    TRANSACTIONS_MIN_ISR,
    TRANSACTIONS_REPLICAS,
    Declaration,
    DeclaredCluster,
    DeclaredTopic,
    UnreadDeployment,
    UnreadOverlay,
    number_in,
)
from logproof.systems.audit.repository.rendering import compose_advice, terraform_advice
from logproof.systems.audit.settings.cluster import MIN_ISR, REPLICAS, UNCLEAN, ClusterFacts, Placement, TopicFacts

SHOWN_LENGTH_MAX = 60
"""How many characters of an unresolved value a message quotes."""


def join(declarations: Sequence[Declaration]) -> tuple[ClusterFacts, Scope]:
    """The topics with the settings that take effect, and what was left out."""
    clusters = [declaration for declaration in declarations if isinstance(declaration, DeclaredCluster)]
    topics = [declaration for declaration in declarations if isinstance(declaration, DeclaredTopic)]
    skipped = [declaration for declaration in declarations if isinstance(declaration, NotExamined)]

    # Put each declared topic into the clusters to which it may belong.
    pairs = [(topic, cluster) for topic in topics for cluster in _clusters_of(topic, clusters)]
    notes = [*map(_describe, clusters), *(text for pair in pairs for text in _assumptions(*pair))]

    # Add the topics that the brokers create themselves.
    for cluster in clusters:
        has_topics = any(topic_cluster is cluster for _, topic_cluster in pairs)
        pairs += [(topic, cluster) for topic in _topics_created_by(cluster, has_topics=has_topics)]

    # Clusters for development are audited only if there is nothing else.
    deployed = [(topic, cluster) for topic, cluster in pairs if cluster is None or not cluster.is_for_development]
    for_development = {cluster.name for cluster in clusters if cluster.is_for_development}
    unread_deployments = (omission for omission in skipped if isinstance(omission, UnreadDeployment))
    if deployed or any(split_place(omission.what)[0] not in for_development for omission in unread_deployments):
        skipped = [
            omission
            for omission in skipped
            if isinstance(omission, UnreadOverlay) or split_place(omission.what)[0] not in for_development
        ]
        skipped += [_skipped_for_development(cluster) for cluster in clusters if cluster.is_for_development]
        pairs = deployed

    facts = ClusterFacts(
        racks={},
        topics=_facts_with_unique_names(pairs),
        features=None,
        is_declared=True,
        notes=tuple(dict.fromkeys(notes)),
    )
    return facts, Scope((), tuple(skipped))


def _skipped_for_development(cluster: DeclaredCluster) -> NotExamined:
    why_harmless = "other files say what is deployed; to audit it, name it alone"
    reason = "it is one node for development" if cluster.brokers == 1 else "by its name, it is for development"
    return NotExamined(f"the cluster of {cluster.name}", reason, why_harmless)


def _facts_with_unique_names(pairs: Sequence[tuple[DeclaredTopic, DeclaredCluster | None]]) -> list[TopicFacts]:
    """The facts of each topic in its cluster. A name that several topics have gets their places added."""
    name_counts = Counter(topic.name for topic, _ in pairs)
    facts = []
    for topic, cluster in pairs:
        places = [topic.place, cluster.place] if cluster else [topic.place]
        where = " in ".join(dict.fromkeys(places))
        name = topic.name if name_counts[topic.name] == 1 else f"{topic.name} ({where})"
        facts.append(_facts(replace(topic, name=name), cluster))
    return facts


def with_any_topic(cluster: ClusterFacts) -> ClusterFacts:
    """Add a stand-in for topics that no file declares. It shows what producers risk even with the best topic."""
    replicas = (0, 1, 2)
    problem = (
        "no file declares a broker or a topic, so 3 replicas were assumed; add the output of kafka-topics --describe"
    )
    return replace(cluster, topics=[TopicFacts("(any topic)", [Placement(replicas, replicas)], problem=problem)])


def with_only(cluster: ClusterFacts, names: Sequence[str]) -> ClusterFacts:
    """The cluster with only the named topics, if any is named."""
    topics = []
    for name in dict.fromkeys(names):
        # `join` puts " (place)" after a name that several topics have.
        named_topics = [topic for topic in cluster.topics if topic.name.partition(" ")[0] == name]
        topics += named_topics or [TopicFacts(name, problem="no file declares it")]
    return replace(cluster, topics=topics or cluster.topics)


def _clusters_of(topic: DeclaredTopic, clusters: Sequence[DeclaredCluster]) -> Sequence[DeclaredCluster | None]:
    """The candidate clusters of a topic whose files are nearest to the topic's own file, or only None."""
    file = Path(split_place(topic.place)[0])

    def nearness(cluster: DeclaredCluster) -> int:
        cluster_path = Path(split_place(cluster.place)[0])
        return len({file, *file.parents} & {cluster_path, *cluster_path.parents})

    if topic.cluster is None:
        # Only a shell script is taken to create topics in a cluster for development.
        possible = [candidate for candidate in clusters if not candidate.is_for_development or file.suffix == ".sh"]
    else:
        possible = [candidate for candidate in clusters if candidate.name == topic.cluster]
    if not possible:
        return [None]
    nearest = max(map(nearness, possible))
    return [candidate for candidate in possible if nearness(candidate) == nearest]


def _describe(cluster: DeclaredCluster) -> str:
    if cluster.brokers == 1:
        return f"{cluster.place}: a cluster of one node, as for development. No setting protects it from a lost disk."
    size = "unknown size" if cluster.brokers is None else quantity(cluster.brokers, "broker")
    return f"{cluster.place}: a cluster of {size}."


def _assumptions(topic: DeclaredTopic, cluster: DeclaredCluster | None) -> Iterator[str]:
    file = split_place(topic.place)[0]
    if cluster is None and UNCLEAN not in topic.settings:
        yield f"{UNCLEAN}=false was assumed for topics whose brokers no file has. Set it, or add that file."
    elif cluster is not None and topic.cluster is None:
        yield f"The topics of {file} were assumed to be in the cluster {cluster.name}. If not, audit that file alone."


def _topics_created_by(cluster: DeclaredCluster, *, has_topics: bool) -> Iterator[DeclaredTopic]:
    if not has_topics or cluster.setting(AUTO_CREATE).value.lower() != "false":
        yield DeclaredTopic("(new topics)", cluster.place, {})
    if cluster.brokers is None or cluster.brokers >= (number_in(cluster.setting(OFFSETS_REPLICAS)) or 0):
        yield DeclaredTopic(OFFSETS_TOPIC, cluster.place, {REPLICAS: cluster.setting(OFFSETS_REPLICAS)})
    if any(TRANSACTIONS_REPLICAS in node or TRANSACTIONS_MIN_ISR in node for node in cluster.nodes):
        settings = {REPLICAS: cluster.setting(TRANSACTIONS_REPLICAS), MIN_ISR: cluster.setting(TRANSACTIONS_MIN_ISR)}
        yield DeclaredTopic(TRANSACTIONS_TOPIC, cluster.place, settings)


def _advice(setting: Property, cluster: DeclaredCluster | None) -> str:
    """How to let the tool of a file resolve a value."""
    file = Path(split_place(setting.place)[0])
    if file.suffix in (".tf", ".tfvars"):
        return f"; {terraform_advice()}"
    is_of_compose = cluster is not None and cluster.services and cluster.name == str(file)
    return f"; {compose_advice(file)}" if is_of_compose and "$" in setting.value else ""


def _facts(topic: DeclaredTopic, cluster: DeclaredCluster | None) -> TopicFacts:
    settings = {}
    problems = []
    for name, broker_setting in ((REPLICAS, DEFAULT_REPLICAS), (MIN_ISR, MIN_ISR), (UNCLEAN, UNCLEAN)):
        setting = topic.settings.get(name)
        if setting is None or setting.value == "-1":  # -1 asks for the default of the brokers
            assumed = Property(name, "false" if name == UNCLEAN else "", topic.place)
            setting = cluster.setting(broker_setting) if cluster else assumed
        is_resolved = setting.value.lower() in ("true", "false") if name == UNCLEAN else number_in(setting)
        if is_resolved:
            settings[name] = setting
        elif setting.value:
            shown_value = setting.value.splitlines()[0][:SHOWN_LENGTH_MAX]
            problems.append(
                f"{setting.place}: {name} is {shown_value}, which can't be resolved{_advice(setting, cluster)}"
            )
        else:
            problems.append(f"no file has its {name}; set it, or add the file of the brokers")
    replicas = tuple(range(number_in(settings.get(REPLICAS)) or 0))
    brokers = cluster.brokers if cluster else None
    if brokers is not None and brokers < len(replicas):
        problems.append(f"it can't be created with {len(replicas)} replicas on {quantity(brokers, 'broker')}")
    config = {name: setting.value for name, setting in settings.items()}
    return TopicFacts(
        topic.name,
        partitions=[Placement(replicas, isr=replicas)],
        config=config,
        problem="; ".join(problems),
        declared=settings,
        cluster_size=brokers,
        has_elr=cluster.has_elr if cluster else None,
    )
