"""The values that a setting may have if a scenario does not follow it.

Kafka's default is always taken, since it equals an omitted setting. Any other value needs a row here that says why it
can't change what a test shows. So a setting that a later release of Kafka adds is refused until it has one.
"""

import re
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any, Final, NamedTuple

from logproof.checkers.simulator.actions import Action
from logproof.checkers.simulator.faults.nodes import Kill
from logproof.checkers.simulator.scripted.settings.definitions import definitions
from logproof.checkers.simulator.scripted.settings.given import Given, Setting
from logproof.checkers.simulator.workload import DeleteTopic
from logproof.model.deployment import System

OF_PLUGINS: Final = re.compile(
    r"(config\.providers|listener\.name|schema\.registry|basic\.auth|bearer\.auth|apicurio\.registry|rsm\.config"
    r"|rlmm\.config|spring\.(json|deserializer)|confluent\.(metrics|monitoring|support)|cruise\.control\.metrics)\..+"
    r"|(key|value)\.subject\.name\.strategy|((key|value)\.)?(de)?serializer\.encoding|auto\.register\.schemas"
    r"|use\.latest\.version|latest\.compatibility\.strict|normalize\.schemas|specific\.(avro|protobuf)\..+"
    r"|super\.users|allow\.everyone\.if\.no\.acl\.found|confluent\.license"
)
"""Kafka's definitions lack these names. It hands them to serializers, listeners, its authorizer and other plugins."""

CONNECTIONS: Final = (
    r"(sasl|ssl|security|metrics?|bootstrap)\..+|config\.providers|enable\.metrics\.push|client\.(id|dns\.lookup)"
    r"|.*(send|receive)\.buffer\.bytes|metadata\.(cluster\.check\.enable|max\.idle\..+)"
)
CONTENTS: Final = r"(key|value)\.(de)?serializer|interceptor\.classes|.*compression\..+|check\.crcs"
FILES: Final = (
    r"(log\.)?(segment\..+|index\..+|preallocate)|log\.roll\..+|file\.delete\.delay\.ms|internal\.(metadata|segment)\..+"
    r"|min\.cleanable\.dirty\.ratio|(log\.cleaner\.)?max\.compaction\.lag\.ms|log\.initial\.task\.delay\.ms"
    r"|log\.cleaner\.(io\..+|dedupe\..+|backoff\.ms|min\.cleanable\.ratio)"
)
TIERS: Final = r"(log\.)?(remote\.(log|copy|fetch|list)|local\.retention)\..+|follower\.fetch\.last\.tiered\..+"
HARMLESS: Final[Mapping[str, tuple[str, ...]]] = {
    "producer": (
        CONNECTIONS,
        CONTENTS,
        r"partitioner\.(adaptive|availability|rack)\..+|client\.rack",  # records without a key take turns
        r"buffer\.memory\.allocation\.strategy",
    ),
    "consumer": (
        CONNECTIONS,
        CONTENTS,
        r"exclude\.internal\.topics|allow\.auto\.create\.topics",  # it subscribes to names, and these topics exist
        r"internal\.throw\..+",  # about brokers before 2.5
    ),
    "topic": (CONTENTS, FILES, TIERS, r".+\.throttled\.replicas"),  # a throttle needs a rate, which no file can set
    "broker": (
        CONNECTIONS,
        CONTENTS,
        FILES,
        TIERS,
        # Who may do what. The clients of a scenario may do all.
        r"authorizer\.class\.name|principal\..+|delegation\.token\..+|connection\.failed\..+|.+\.reauth\.ms",
        # Where the nodes are. The arguments of `start_cluster` say which there are.
        r".*listener.*|(broker|node)\.id|broker\.rack|process\.roles|log\.dirs?|metadata\.(log|max)\..+",
        r"controller\.quorum\.(voters|bootstrap\.servers|auto\.join\.enable)|log\.dir\.failure\.timeout\.ms",
        r"server\.max\.startup\.time\.ms|initial\.broker\.registration\.timeout\.ms",
        # What only a load needs, and how it is measured.
        r"(?!log\.cleaner).*\.threads.*|num\.replica\.fetchers|queued\..+|socket\.listen\..+|.*\.purgatory\..+",
        r".*quota\.window\..+|kafka\.metrics\..+|telemetry\..+|controller\.performance\..+|.*\.checkpoint\.interval\.ms",
        r".+\.(load\.buffer\.size|cached\.buffer\.max\.bytes)|max\.incremental\..+|max\.request\.partition\..+",
        r"(offsets\.topic|transaction\.state\.log|share\.coordinator\.state\.topic)\.(num\.partitions|segment\.bytes)",
        # What no client of a scenario uses.
        r"group\.streams\..+|group\.consumer\.(migration\.policy|regex\..+)|offset\.metadata\.max\.bytes",
        r"transaction\.two\.phase\.commit\.enable|transaction\.remove\.expired\..+|producer\.id\.expiration\.check\..+",
        # `BOUNDS` and `objection_to` have these.
        r"group\.(consumer\.|share\.)?(min|max)\..+\.ms|transaction\.max\.timeout\.ms",
        r"auto\.create\.topics\.enable|delete\.topic\.enable|log\.flush\.(scheduler\.)?interval\.ms",
        r"auto\.leader\.rebalance\.enable",  # within the least interval below, it moves no leader
    ),
    "group": (r"streams\..+",),
}
"""Any value is taken. A scenario has no connections, logins or files, few and small records, and one group. Its
retention and compaction act as early as Kafka's may, so nothing that only delays or hastens these has an effect."""
FLUSH_TIMES: Final = (
    ("topic", "flush.ms"), ("broker", "log.flush.interval.ms"), ("broker", "log.flush.scheduler.interval.ms"),
)  # fmt: skip
OF_SHARE_GROUPS: Final = re.compile(r"(group\.)?share\..+|errors\.deadletterqueue\..+")
OF_TRANSACTIONS: Final = re.compile(r"(transaction|transactional|add\.partitions\.to\.txn)\..+")
BATCH_BYTES: Final = 16_384
"""A scenario's records have some ten bytes, so its batches stay far below this."""
HOUR_MS: Final = 3_600_000
LEAST: Final[Mapping[str, int]] = {
    r".*fetch\.(response\.|snapshot\.)?max\.bytes|max\.partition\.fetch\.bytes|max\.request\.size": BATCH_BYTES,
    r"socket\.request\.max\.bytes|max\.decompressed\.message\.bytes": BATCH_BYTES,
    r"(log\.)?retention\.bytes": 1_000_000,
    r"(log\.flush\.interval|flush)\.messages": 1000,
    r"max\.connection(s|s\.per\.ip|\.creation\.rate)": 100,
    r"log\.cleaner\.threads": 1,
    r"connections\.max\.idle\.ms": 30_000,
    r"metadata\.recovery\.rebootstrap\.trigger\.ms": 300_000,
    r"default\.api\.timeout\.ms|offsets\.commit\.timeout\.ms|share\.coordinator\.write\.timeout\.ms": 5000,
    r".*socket\.(connection\.setup\.)?timeout\.(max\.)?ms|(controller\.quorum\.)?request\.timeout\.ms": 1000,
    r"(transactional|producer)\.id\.expiration\.ms|(log\.)?message\.timestamp\.(before|after)\.max\.ms": HOUR_MS,
}
"""Limits that a scenario does not reach if they are at least so high."""
UNLIMITED: Final = re.compile(r"(log\.)?retention\.bytes|connections\.max\.idle\.ms")
"""For these, -1 means no limit."""
DELAYS: Final = re.compile(r".+\.(append\.linger|retry\.backoff(\.max)?|cleanup\.interval)\.ms")
"""Waits of a broker that a scenario cuts short. They may be as long as Kafka's default, or shorter."""
BACKOFFS: Final = re.compile(r"(reconnect|retry)\.backoff(\.max)?\.ms")
OUTLASTED_BY: Final = {"producer": "delivery.timeout.ms", "consumer": "session.timeout.ms"}
"""A client's backoff only delays it, unless it outlasts this timeout."""
BOUNDS: Final = (
    ("group.{}.session.timeout.ms", "consumer", "session.timeout.ms"),
    ("transaction.{}.timeout.ms", "producer", "transaction.timeout.ms"),
    *(
        (f"group.{kind}.{{}}.{name}", role, f"{prefix}{kind}.{name}")
        for role, prefix in (("broker", "group."), ("group", "group."), ("group", ""))
        for kind, names in (
            ("consumer", ("session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms")),
            ("share", ("session.timeout.ms", "record.lock.duration.ms")),
        )
        for name in names
    ),
)
"""The settings of brokers that limit another one, with {} for "min" or "max"."""


class Requirement(NamedTuple):
    """What a value must be."""

    is_met: Callable[[Any], bool]
    text: str


@cache
def is_harmless(role: str, name: str) -> bool:
    """Whether no valid value of a setting can change a run."""
    if name not in definitions()[role]:
        return bool(OF_PLUGINS.fullmatch(name)) and role not in ("topic", "group")
    if (role, name) in FLUSH_TIMES or name.endswith("assignor.offload.enable"):  # which costs a heartbeat
        return True
    return any(re.fullmatch(pattern, name) for pattern in HARMLESS[role])


def requirement_for(setting: Setting, given: Given, system: System) -> Requirement | None:
    """What a setting must be that is neither followed nor always harmless. None if the system lacks its part."""
    role = setting.role
    name = setting.name
    default: Any = definitions()[role][name].default
    cluster = system.cluster
    for part, pattern in (cluster.share, OF_SHARE_GROUPS), (cluster.transactions, OF_TRANSACTIONS):
        if part is None and pattern.fullmatch(name) and role != "producer":
            return None
    if name == "leader.imbalance.check.interval.seconds":
        text = f"at least {default}, or auto.leader.rebalance.enable must be false"
        return Requirement(
            lambda value: value >= default or not given.value(role, "auto.leader.rebalance.enable"), text
        )
    for names, least in LEAST.items():
        if re.fullmatch(names, name):
            unlimited = -1 if UNLIMITED.fullmatch(name) else None
            return Requirement(lambda value: value >= least or value == unlimited, f"at least {least}")  # noqa: B023
    if role in OUTLASTED_BY and BACKOFFS.fullmatch(name):
        most = max(default, given.value(role, OUTLASTED_BY[role]))
        return Requirement(lambda value: value <= most, f"at most {most}, given {OUTLASTED_BY[role]}")
    if DELAYS.fullmatch(name):
        most = max(default, 25)  # a linger of -1 adapts itself
        return Requirement(lambda value: value <= most, f"at most {most}")
    text = "left out" if default in (None, ()) else f"Kafka's default, {definitions()[role][name].default_text}"
    return Requirement(lambda value: str(value or "").lower() == str(default or "").lower(), text)


def broken_bounds(given: Given) -> list[str]:
    """A message for each time that the given settings of the brokers forbid."""
    problems = []
    for template, role, name in BOUNDS:
        if (setting := given.get(role, name)) is None:
            continue
        for word, end, sign in ("least", "min", -1), ("most", "max", 1):
            bound = given.get("broker", template.format(end))
            if bound is not None and bound.value is not None and sign * setting.value > sign * bound.value:
                problems.append(setting.problem(f"must be at {word} {bound.value}, which is {bound.name}"))
    return problems


def objection_to(action: Action, given: Given) -> str | None:
    """Why Kafka would answer an action in another way under these settings. Without the action, they are harmless."""
    if isinstance(action, DeleteTopic) and "broker" in given.roles:
        if given.value("broker", "delete.topic.enable") is not True:
            return "the brokers would refuse it; broker_settings needs delete.topic.enable=true"
        if given.value("broker", "auto.create.topics.enable") is not False:
            advice = "broker_settings needs auto.create.topics.enable=false"
            return f"Kafka's clients would create the topic again, which a scenario does not follow; {advice}"
    if isinstance(action, Kill) and action.loses == "unflushed":
        for role, name in FLUSH_TIMES:
            if (time := given.get(role, name)) is not None and (time.value or 0) < HOUR_MS:
                return f"a scenario does not follow {name}, which limits that loss; leave it out of {role}_settings"
    return None
