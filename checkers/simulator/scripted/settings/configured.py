"""A system with the settings of a test, and what its cluster has to know of them while it runs."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from logproof.checkers.simulator.actions import Action
from logproof.checkers.simulator.scripted.settings.consumers import RACK_AWARE_SELECTOR, with_consumer_settings
from logproof.checkers.simulator.scripted.settings.definitions import definitions
from logproof.checkers.simulator.scripted.settings.fields import followed
from logproof.checkers.simulator.scripted.settings.given import (
    PLACEHOLDER,
    Given,
    Setting,
    Sources,
    describe_unknown,
    read_role,
    with_value,
)
from logproof.checkers.simulator.scripted.settings.producers import with_producer_settings
from logproof.checkers.simulator.scripted.settings.times import changed
from logproof.checkers.simulator.scripted.settings.topics import with_topic_settings
from logproof.checkers.simulator.scripted.settings.unfollowed import (
    broken_bounds,
    is_harmless,
    objection_to,
    requirement_for,
)
from logproof.model.deployment import System
from logproof.model.group.settings import Protocol
from logproof.model.protocol import Topic


@dataclass(frozen=True, slots=True, repr=False)
class Configuration:
    """What a test has passed to `start_cluster`."""

    topics: Sequence[Topic | str] = ()
    options: Mapping[str, Any] = field(default_factory=dict)
    """The further arguments of `cluster_with`."""
    given: Given = field(default_factory=Given)

    def apply_to(self, system: System) -> System:
        """Takes what `cluster_with` has made of the topics and the options. Raises ValueError."""
        given = self.given
        if not given.roles:
            return system
        cluster = changed(system.cluster, "broker", given.fields("broker", "broker"), given)
        of_share = given.fields("broker", "share") | given.fields("group", "share")
        cluster = replace(
            cluster,
            quorum=cluster.quorum and changed(cluster.quorum, "quorum", given.fields("broker", "quorum"), given),
            share=cluster.share and changed(cluster.share, "share", of_share, given),
        )
        system = replace(system, cluster=with_topic_settings(cluster, self.topics, given))
        system = with_producer_settings(system, given, has_chosen_acks="acks" in self.options)
        return with_consumer_settings(system, given, self.options.get("protocol"))

    def require_followed(self, action: Action) -> None:
        """Raises ValueError if the outcome of an action depends on a setting that a scenario does not follow."""
        if self.given.roles and (objection := objection_to(action, self.given)):
            raise ValueError(f"{action.name}: {objection}")

    def describe_differences(self, system: System) -> list[str]:
        """A line for a failure, if the system has values that are neither Kafka's defaults nor chosen by the test."""
        found = []
        for role, name, value in self._unchosen_values(system):
            default = definitions()[role][name].default_text
            if str(value) != default and not self.given.get(role, name):
                found.append(f"{name}={value} (Kafka: {default or 'none'})")
        return (
            [f"defaults of this run that are not Kafka's, besides its short times: {', '.join(found)}"] if found else []
        )

    def _unchosen_values(self, system: System) -> Iterator[tuple[str, str, object]]:
        """The values for which no argument is responsible, each with its role and its name."""
        cluster = system.cluster
        roles = self.given.roles
        chosen = {one.name: one.chosen_fields() for one in self.topics if isinstance(one, Topic)}
        own = [one for one in cluster.topics if not one.name.startswith("__")]
        if named := [one for one in own if one.name not in chosen]:
            yield "broker", "default.replication.factor", named[0].replication_factor
        usual = [one for one in own if "min_insync_replicas" not in chosen.get(one.name, ())]
        if usual and not self.given.get("topic", "min.insync.replicas"):
            yield "broker", "min.insync.replicas", usual[0].min_insync_replicas
        if "broker" not in roles:
            yield "broker", "auto.create.topics.enable", "false"
        if system.producers:
            yield "producer", "batch.size", system.producers[0].batch_size
        is_chosen = "consumer" in roles or self.given.get("group", "auto.offset.reset")
        if (system.consumers or system.processors) and not is_chosen:
            yield "consumer", "auto.offset.reset", "earliest"
        if any(one.client_rack is not None for one in system.consumers):
            yield "broker", "replica.selector.class", RACK_AWARE_SELECTOR
        group = next(iter(cluster.all_groups if system.processors else cluster.groups), None)
        if group is not None and group.protocol is Protocol.CONSUMER:
            if "protocol" not in self.options:
                yield "consumer", "group.protocol", "consumer"
            if "group" not in roles:
                yield "broker", "group.consumer.assignment.interval.ms", group.assignment_interval_ms


def read_settings(sources: Mapping[str, Sources], system: System) -> Given:
    """The settings of each role. Raises one ValueError for all wrong names and values."""
    given = Given()
    problems = list[str]()
    for role, source in sources.items():
        if (settings := read_role(role, source)) is None:
            continue
        given.roles[role] = {}
        for name, setting in settings.items():
            try:
                given.roles[role][name] = checked(setting)
            except ValueError as problem:
                problems.append(str(problem))
    for setting in given:
        if setting.name not in followed(setting.role) and not is_harmless(setting.role, setting.name):
            needed = requirement_for(setting, given, system)
            if needed is not None and not needed.is_met(setting.value):
                problems.append(setting.problem(f"a scenario does not follow it, so it must be {needed.text}"))
    if problems := problems + broken_bounds(given):
        raise ValueError("\n".join(problems))
    return given


def checked(setting: Setting) -> Setting:
    """A setting with its typed value. A harmless one has none if a plugin reads or provides it. Raises ValueError."""
    role = setting.role
    name = setting.name
    if name not in followed(role):
        is_defined = name in definitions()[role]
        if is_harmless(role, name) and (not is_defined or PLACEHOLDER in str(setting.written)):
            return setting
        if not is_defined:
            raise ValueError(describe_unknown(setting))
    try:
        return with_value(setting)
    except ValueError as requirement:
        raise ValueError(setting.problem(str(requirement))) from None
