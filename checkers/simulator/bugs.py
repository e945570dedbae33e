"""The tables of the bugs that can be injected into a simulated system. They are derived from the model's switches.

This module imports nothing that runs a system, so that commands start quickly.
"""

from collections.abc import Mapping
from dataclasses import fields, replace
from pathlib import Path
from typing import Any, Final, NamedTuple

from logproof.model.client.fetcher import ConsumerSwitches
from logproof.model.client.settings import ProducerSwitches
from logproof.model.cluster.controller_switches import ControllerSwitches
from logproof.model.cluster.producer_state import ProducerStateSwitches
from logproof.model.cluster.switches import ScenarioSwitches, Switches
from logproof.model.declarations.bugs import Facts, declared_bugs
from logproof.model.declarations.bugs import Profile as Profile  # noqa: PLC0414 - the simulator takes it from here
from logproof.model.group.switches import MemberSwitches
from logproof.model.group.switches import Switches as GroupSwitches
from logproof.model.log.config import LogSwitches
from logproof.model.quorum.switches import Switches as QuorumSwitches
from logproof.model.share.settings import ShareSwitches
from logproof.model.transactions.settings import TransactionSwitches


class SystemSwitches(NamedTuple):
    """The bugs of each part of a system."""

    cluster: Switches = Switches()
    producer: ProducerSwitches = ProducerSwitches()
    consumer: ConsumerSwitches = ConsumerSwitches()
    state: ProducerStateSwitches = ProducerStateSwitches()
    quorum: QuorumSwitches = QuorumSwitches()
    group: GroupSwitches = GroupSwitches()
    transactions: TransactionSwitches = TransactionSwitches()
    share: ShareSwitches = ShareSwitches()


KNOWN_RUNS: Final = Path(__file__).parent / "known"
"""Has short runs of injected bugs, so that checks need not look for seeds. Any other bug is searched from seeds."""
FURTHER_RUNS: Final = KNOWN_RUNS / "further"
"""Has runs named BUG-PROPERTY, in which a bug is the control of one more clause."""
NO_BUGS: Final = SystemSwitches()
PARTS: Final[Mapping[str, str]] = {
    field.name: part for part in SystemSwitches._fields for field in fields(getattr(NO_BUGS, part))
}
"""The part that can have each bug."""
FACTS: Final[Mapping[str, Facts]] = {
    name: facts
    for switches in (*NO_BUGS, ControllerSwitches(), LogSwitches(), ScenarioSwitches(), MemberSwitches())
    for name, facts in declared_bugs(type(switches)).items()
}
"""What the declaration of each bug says, also of the bugs of a controller or a log alone, and of scenarios."""
HARMLESS: Final = frozenset(name for name in PARTS if FACTS[name].get("is_harmless"))
"""Published bugs that only cause a delay which the specs allow. No run fails with them, so none has a saved run."""
OF_FUZZERS: Final[Mapping[str, str]] = {name: facts["fuzzer"] for name, facts in FACTS.items() if "fuzzer" in facts}
"""The bugs that no run of a cluster can show, each with the fuzzer that can."""
PROFILES_OF_PARTS: Final[Mapping[str, Profile]] = {
    "cluster": "replication",
    "quorum": "controllers",
    "group": "groups",
    "transactions": "transactions",
    "share": "share_groups",
}
PROFILES: Final[Mapping[str, Profile]] = {
    name: FACTS[name].get("profile", PROFILES_OF_PARTS.get(part, "cluster")) for name, part in PARTS.items()
}
"""The way to draw runs that shows each bug soonest."""


def bugs_with(fact: str) -> dict[str, Any]:
    """The bugs that declare one of the `Facts`, such as "refused_step", each with its value."""
    assert fact in Facts.__optional_keys__, fact
    return {name: facts.get(fact) for name, facts in FACTS.items() if fact in facts}


def version_for(bugs: SystemSwitches) -> int | None:
    """The version of transactions that some bugs need, if they need one."""
    versions = bugs_with("transaction_version")
    return min((version for name, version in versions.items() if getattr(bugs.transactions, name)), default=None)


def bug_names(*profiles: str) -> tuple[str, ...]:
    """The names of the bugs that some kinds of runs are for."""
    return tuple(name for name, profile in PROFILES.items() if profile in profiles and name not in OF_FUZZERS)


def bugs_of(name: str | None) -> SystemSwitches:
    """One bug, or none."""
    if name is None:
        return NO_BUGS
    part = PARTS[name]
    switches = replace(getattr(NO_BUGS, part), **{name: True})
    return NO_BUGS._replace(**{part: switches})


def log_switches(bug: str | None) -> LogSwitches:
    """The switches of a log that has one bug, or none."""
    return LogSwitches() if bug is None else LogSwitches(**{bug: True})
