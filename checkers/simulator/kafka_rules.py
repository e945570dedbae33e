"""The rules of Apache Kafka 4.4 that the reference corrects, and that a user's scenario has unless it says otherwise.

A `System` only names them. So its settings are the same on Kafka, and a saved run keeps the rules with which it ran.
"""

from collections.abc import Collection, Iterable, Mapping
from contextvars import ContextVar
from dataclasses import fields, is_dataclass, replace
from difflib import get_close_matches
from typing import Any, Final

from logproof.checkers.results.rule_names import RULE_NAMES
from logproof.checkers.results.violation import Violation
from logproof.checkers.simulator.bugs import FACTS, bugs_with
from logproof.model.cluster.partition import Partition
from logproof.model.declarations.bugs import Facts, declared_bugs
from logproof.model.group.settings import Protocol
from logproof.model.group.settings import Settings as GroupSettings

FACTS_OF_RULES: Final[Mapping[str, Facts]] = {
    name: facts for name, facts in {**FACTS, **declared_bugs(GroupSettings)}.items() if facts.get("faithful")
}
"""What the declaration of each faithful rule says."""
RULES: Final[Mapping[str, str]] = {name: facts.get("finding", name) for name, facts in FACTS_OF_RULES.items()}
"""Each faithful rule with its finding. Without a page, the name of the switch stands for the finding."""
ONLY_CLASSIC: Final = frozenset(name for name, facts in FACTS_OF_RULES.items() if facts["faithful"] == "classic")
IS_CORRECTED: Final = ContextVar("is corrected", default=False)
"""What `corrected` is for a cluster that does not say. Only the tests of the reference itself change it."""
HARMFUL_RULES: Final = frozenset(
    {
        "commits_are_asked_for",
        "committed_records_are_read",
        "inputs_are_processed_once",
        "leaders_have_acknowledged_records",
        "no_input_is_skipped",
        "only_committed_records_are_read",
        "transactions_are_atomic",
    }
)


def rules_for(*, corrected: bool | Collection[str] | None, bug: str | None) -> tuple[str, ...]:
    """The rules of Kafka that a cluster keeps. Raises ValueError for a wrong value of `corrected`."""
    if corrected is None:
        corrected = bug is not None or IS_CORRECTED.get()
    if corrected is True:
        return ()
    if bug is not None:
        raise ValueError(f"corrected={corrected!r}: bug={bug!r} needs the corrected rules; leave one of them out")
    if isinstance(corrected, str):
        corrected = [corrected]
    names = () if corrected is False else corrected
    if not isinstance(names, Collection):
        raise ValueError(f"corrected={corrected!r}: must be True, False, or a list of the names of findings")
    known = sorted({*RULES.values(), *bugs_with("finding").values()})
    for name in names:
        if name not in known:
            choices = get_close_matches(str(name), known, 1) or sorted(set(RULES.values()))
            raise ValueError(f"corrected={corrected!r}: the reference has no rule {name!r}; try {', '.join(choices)}")
    return tuple(rule for rule, finding in RULES.items() if finding not in names)


def with_switches(settings: Any, rules: Collection[str]) -> Any:
    """A copy of the description of a system, or of a part of it, in which some rules are switched on."""
    if type(settings) is tuple:
        return tuple(with_switches(part, rules) for part in settings)
    if not rules or not is_dataclass(settings) or isinstance(settings, type):
        return settings
    if isinstance(settings, GroupSettings) and settings.protocol is Protocol.CONSUMER:
        rules = set(rules) - ONLY_CLASSIC
    values = {field.name: getattr(settings, field.name) for field in fields(settings) if field.init}
    return replace(settings, **{name: name in rules or with_switches(value, rules) for name, value in values.items()})


def idle_rules(rules: Iterable[str], partitions: Iterable[Partition]) -> tuple[str, ...]:
    """Those that can't have changed a decision yet. A replay keeps them, since its events need their timing."""
    states = (partition.state().newest for partition in partitions)
    moved = {state.topic.name for state in states if state.leader_epoch > 0}
    return tuple(rule for rule in rules if is_idle(FACTS.get(rule, {}), moved))


def is_idle(rule: Facts, moved_topics: Collection[str]) -> bool:
    topic = rule.get("idle_until_fail_over_of")
    return rule.get("only_routes", False) or (topic is not None and topic not in moved_topics)


def outlasts_commit_interval(polls: int, group: GroupSettings) -> bool:
    """Whether an automatic commit falls into so many polls with records in a row, whatever the phase of its timer."""
    return (polls - 1) * group.processing_ms >= group.auto_commit_interval_ms


def is_harm(violation: Violation) -> bool:
    """Whether an application could see it, or a user's own check has found it."""
    is_internal = violation.check in ("spec", "journal") or violation.property in RULE_NAMES
    is_seen = violation.check in ("clients", "convergence", "time") or violation.property in HARMFUL_RULES
    return is_seen or not is_internal
