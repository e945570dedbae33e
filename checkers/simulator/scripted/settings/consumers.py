"""What the settings make of the consumers and their group. Without members, processors take the settings of those.

Source: ConsumerConfig, GroupCoordinatorConfig and RackAwareReplicaSelector of Apache Kafka.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import count
from typing import Any, Final

from logproof.checkers.simulator.scripted.settings.fields import followed
from logproof.checkers.simulator.scripted.settings.given import PLACEHOLDER, Given, Setting
from logproof.checkers.simulator.scripted.settings.times import changed
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.processor import usual_consumer_settings
from logproof.model.deployment import System
from logproof.model.group.settings import Protocol
from logproof.model.group.settings import Settings as GroupSettings

ASSIGNORS: Final = {
    "RangeAssignor": "range",
    "RoundRobinAssignor": "roundrobin",
    "StickyAssignor": "sticky",
    "CooperativeStickyAssignor": "cooperative-sticky",
}
SERVER_ASSIGNORS: Final = {
    "uniform": "uniform",
    "range": "range",
    "UniformAssignor": "uniform",
    "RangeAssignor": "range",
}
STRATEGY: Final = "partition.assignment.strategy"
REMOTE_ASSIGNOR: Final = "group.remote.assignor"
ONLY_FOR: Final = {"classic": (STRATEGY, "session.timeout.ms", "heartbeat.interval.ms"), "consumer": (REMOTE_ASSIGNOR,)}
"""A consumer with the other protocol refuses to start with one of these."""
RACK_AWARE_SELECTOR: Final = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
OF_REQUESTS: Final = "request_timeout_ms", "retry_backoff_ms"
"""Java's consumer has one of each. The model has them again for the requests of a member."""


def with_consumer_settings(system: System, given: Given, protocol: str | None) -> System:
    """`protocol` is the argument of that name, if the test has passed it. Raises ValueError."""
    cluster = system.cluster
    transactions = cluster.transactions
    are_for_processors = bool(system.processors) and not cluster.groups
    if not cluster.groups and not are_for_processors:
        require_no_group(given)
    changes = given.fields("consumer", "consumer") | given.fields("group", "consumer")
    rack = rack_in(given, cluster.brokers)
    if "consumer" in given.roles:
        changes.setdefault("auto_offset_reset", given.value("consumer", "auto.offset.reset"))
        changes["client_rack"] = rack
    instances = instances_in(given)
    consumers = tuple(
        changed(one, "consumer", changes | ({"group_instance_id": next(instances)} if one.group_id else {}), given)
        for one in system.consumers
    )
    system = replace(system, consumers=consumers)
    if transactions is not None:
        if are_for_processors and changes:
            usual = usual_consumer_settings(transactions)
            system = replace(system, consumer_of_processors=consumer_of_processors(usual, changes, given))
        if are_for_processors:
            group = group_with(transactions.group, given, protocol, system.consumer_of_processors)
        else:
            group = (
                group_with(transactions.group, given.only("broker"), protocol, None)
                if system.processors
                else transactions.group
            )
        transactions = replace(transactions, group=group)
    groups = tuple(group_with(group, given, protocol, consumers[-1]) for group in cluster.groups)
    return replace(system, cluster=replace(cluster, groups=groups, transactions=transactions))


def require_no_group(given: Given) -> None:
    """Settings that need members are refused without any. Those of brokers are then harmless."""
    for setting in given:
        field = followed(setting.role).get(setting.name)
        is_of_group = field is not None and field.part in ("group", "kip_848")
        is_of_group |= setting.name in (STRATEGY, REMOTE_ASSIGNOR, "group.protocol", "group.instance.id")
        if is_of_group and setting.role != "broker":
            raise ValueError(f"{setting.role}_settings needs a group for {setting.spelling}; add members=1")


def consumer_of_processors(usual: ConsumerSettings, changes: dict[str, Any], given: Given) -> ConsumerSettings:
    if (instance := given.get("consumer", "group.instance.id")) is not None:
        raise ValueError(instance.problem("must be left out, since processors can't be static members"))
    if (commits := given.get("consumer", "enable.auto.commit")) is not None and commits.value:
        raise ValueError(commits.problem("must be false, since processors commit in their transactions"))
    if "consumer" in given.roles:
        changes = {"isolation_level": given.value("consumer", "isolation.level")} | changes
    return changed(usual, "consumer", changes, given)


def rack_in(given: Given, brokers: int) -> int | None:
    """Each broker is a rack. A number is that broker's, and a name is that of a named topic's last follower."""
    selector = given.get("broker", "replica.selector.class")
    if selector is not None and selector.value not in ("", RACK_AWARE_SELECTOR):
        raise ValueError(selector.problem(f"must be left out, or {RACK_AWARE_SELECTOR}"))
    rack = given.value("consumer", "client.rack") if "consumer" in given.roles else None
    if not rack or ("broker" in given.roles and not (selector and selector.value)):
        return None
    return int(rack) if rack in map(str, range(brokers)) else min(brokers, 3) - 1


def instances_in(given: Given) -> Iterator[int | None]:
    """The instance id of each member. All have the same one, unless a placeholder gives each its own."""
    text = given.value("consumer", "group.instance.id") if "consumer" in given.roles else None
    for number in count():
        if not text:
            yield None
        elif PLACEHOLDER in text:
            yield number
        else:
            yield int(text) if text.isascii() and text.isdecimal() else 0


def group_with(
    usual: GroupSettings, given: Given, protocol: str | None, member: ConsumerSettings | None
) -> GroupSettings:
    changes = protocol_in(given, usual, protocol)
    has_kip_848 = (changes | given.fields("group", "group"))["protocol"] is Protocol.CONSUMER
    of_consumers = given.fields("consumer", "consumer")
    if member is not None and of_consumers.get("fetch_max_wait_ms", 0) >= usual.request_timeout_ms:
        changes["request_timeout_ms"] = member.request_timeout_ms
    changes |= {name: of_consumers[name] for name in OF_REQUESTS if name in of_consumers}
    if has_kip_848 and given.roles.keys() & {"broker", "group"}:
        changes["assignment_interval_ms"] = given.value("group", "consumer.assignment.interval.ms")
    for role in "broker", "consumer", "group":
        changes |= given.fields(role, "group", "kip_848" if has_kip_848 else "classic")
    return changed(usual, "group", changes, given)


def protocol_in(given: Given, usual: GroupSettings, argument: str | None) -> dict[str, Any]:
    """The protocol and the assignor. Settings of consumers that contradict the argument `protocol` have no effect."""
    is_classic = usual.protocol is not Protocol.CONSUMER
    if argument is None and "consumer" in given.roles:
        kind = given.value("consumer", "group.protocol")
        is_classic = kind == "classic"
        other = "consumer" if is_classic else "classic"
        for name in ONLY_FOR[other]:
            if (setting := given.get("consumer", name)) is not None:
                raise ValueError(f"{setting.place}: {name} is for group.protocol={other}, but that is {kind}")
    enabled = given.get("broker", "group.coordinator.rebalance.protocols")
    if enabled is not None and (needed := "classic" if is_classic else "consumer") not in enabled.value:
        raise ValueError(enabled.problem(f"must include {needed}, which is the protocol of the group"))
    if not is_classic:
        return {"protocol": Protocol.CONSUMER, "assignor": f"server-{server_assignor_in(given)}"}
    strategy = given.get("consumer", STRATEGY)
    assignor = "range" if strategy is None else client_assignor_in(strategy)
    protocol = Protocol.COOPERATIVE if assignor == "cooperative-sticky" else Protocol.EAGER
    if argument in ("eager", "cooperative") and protocol is not usual.protocol:
        return {"protocol": usual.protocol, "assignor": usual.assignor}
    return {"protocol": protocol, "assignor": assignor}


def client_assignor_in(strategy: Setting) -> str:
    names = [ASSIGNORS.get(name.strip(" '\"[]").rpartition(".")[2]) for name in strategy.value]
    first = names[0] if names else None
    if first is None or None in names or (first == "cooperative-sticky" and len(set(names)) > 1):
        raise ValueError(strategy.problem(f"must be of {', '.join(ASSIGNORS)}; the last one first only if alone"))
    return first


def server_assignor_in(given: Given) -> str:
    """The one that the consumers name, or else the first of the brokers."""
    offered = given.get("broker", "group.consumer.assignors")
    names = ["uniform", "range"]
    if offered is not None:
        names = [SERVER_ASSIGNORS.get(name.rpartition(".")[2], "") for name in offered.value]
    remote = given.get("consumer", REMOTE_ASSIGNOR)
    if remote is not None and remote.value:
        if remote.value not in names:
            raise ValueError(remote.problem(f"must be {' or '.join(filter(None, names)) or 'offered by the brokers'}"))
        return str(remote.value)
    if offered is not None and not any(names[:1]):
        raise ValueError(offered.problem("must begin with uniform or range"))
    return names[0]
