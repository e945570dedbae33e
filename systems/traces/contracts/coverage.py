"""Which rules a trace has given something to examine, and which clauses of the guarantees these rules check."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

from logproof.checkers.history.linearizability.models.guards import has_guard
from logproof.checkers.results.clauses import judge_clauses
from logproof.checkers.results.verdict import UserError
from logproof.specs.contract_rules import RULES, Rule
from logproof.specs.contract_situations import SITUATIONS, situations_of
from logproof.specs.language.instance import Instance
from logproof.systems.traces.contracts.catalogue import CONTRACTS, NEEDS_ALL_PARAMETERS, contract_of
from logproof.systems.traces.contracts.given_offsets import is_given
from logproof.systems.traces.contracts.vocabulary import vocabulary_of
from logproof.systems.traces.contracts.watcher import Context
from logproof.systems.traces.ids import name_of
from logproof.systems.traces.lines import Line
from logproof.systems.traces.machine import INITIAL
from logproof.systems.traces.results import SpecResult

IDLE: Final = "the system has done nothing"
"""How the reason begins if a trace has no verdict for that."""
NO_RULE: Final = "no contract has a rule for it"
AFTER: Final = {
    Rule.SETTLED_LOG_TAKES_WRITES: ("settle", "send"),
    Rule.RESTART_ADDS_NOTHING: ("append", "restart"),
    Rule.PRODUCER_ORDER: ("acknowledge", "acknowledge"),
    Rule.ONE_LEADER_PER_EPOCH: ("become_leader", "become_leader"),
    Rule.RESUMES_AT_COMMIT: ("commit", "resume"),
    Rule.FETCH_RETURNS_LAST_COMMIT: ("commit", "fetch_offset"),
}
"""The rules that examine something only if the second action occurs after the first."""


class Survey:
    """What the lines of a partition or a group have logged."""

    def __init__(self, lines: Sequence[Line], instances: Sequence[Instance], hidden: Collection[str]) -> None:
        self.instances = instances
        self.uncertain = set(hidden)
        """The actions for which the spec needs a search."""
        self._logged = set[str]()
        vocabulary = vocabulary_of(instances)
        for (action, names), line in {(line.action, line.names): line for line in lines}.items():
            self._logged.update(f"{action}.{name}" for name in names)
            if action != INITIAL and vocabulary[action].required.keys() <= set(names):
                self._logged.add(action)
            elif action in NEEDS_ALL_PARAMETERS:
                raise UserError(f"{line.place}: {action} needs all of {', '.join(vocabulary[action].required)}")
            else:
                self.uncertain.add(action)
        self._logged.difference_update(hidden)

    def examines(self, rule: Rule, context: Context) -> bool:
        """Whether a rule has had a case. Call it after the last line."""
        if any(self._logged.isdisjoint(need.split("|")) for need in rule.needs):
            return False
        if "advance_high_watermark" in rule.needs and not context.logs.committed.records:
            return False
        if rule is Rule.STATES_AGREE and max(digest_counts(context.lines).values(), default=0) < 2:
            return False
        if rule is Rule.FENCED_WRITER_STORES_NOTHING and len(context.logs.replicas) > 1:
            return False
        actions = ("commit" if is_given(line, context.lines) else line.action for line in context.lines)
        return all(action in actions for action in AFTER.get(rule, ()))  # each search goes on where the last one ended


def digest_counts(lines: Sequence[Line]) -> Counter[int]:
    """For each offset, the number of lines that give the state there."""
    return Counter(line.parameters.get("end_offset", 0) for line in lines if "digest" in line.names)


def uncompared_snapshots(lines: Sequence[Line]) -> int:
    """The number of loaded snapshots for which neither their state nor a later one of the replica can be compared."""
    counts = digest_counts(lines)
    uncompared = 0
    has_later_state: dict[str, bool] = {}
    for line in reversed(lines):
        if line.action in ("load_snapshot", "report_state"):
            step = line.parameters
            replica = name_of(step.get("replica"))
            is_compared = "digest" in step and counts[step.get("end_offset", 0)] > 1
            has_later_state[replica] = is_compared or has_later_state.get(replica, False)
            if line.action == "load_snapshot":
                uncompared += not has_later_state.pop(replica)
    return uncompared


def find_idleness(instance: Instance, result: SpecResult, lines: Sequence[Line]) -> Iterator[str]:
    """Why a trace that breaks no rule is still no pass, if it shows a system that does nothing."""
    spec = instance.spec
    counts = result.actions
    contract = contract_of(spec)
    if contract is None:
        guarded = {action.__name__ for action in instance.declared_actions if has_guard(action)}
        if not (result.compared_fields or result.properties or any(map(counts.get, guarded))):
            yield f"{IDLE} that {spec.name} could refuse: no step has a guard or a field, and the spec has no property"
        return
    if counts.get("send") and not counts["acknowledge"] and not counts["read"]:
        yield f"{IDLE}: no record that was sent was acknowledged or read"
    ends = (line.parameters.get("high_watermark", True) for line in lines if line.action == "advance_high_watermark")
    if counts.get("append") and counts["become_leader"] and not counts.get("load_snapshot") and not any(ends):
        yield f"{IDLE}: no leader has committed a record"
    if counts.get("reject_commit") and not counts.get("commit"):
        yield f"{IDLE}: each commit was refused"
    assignments = (line.parameters.get("partitions", True) for line in lines if line.action == "assign")
    if counts.get("assign") and not counts.get("commit") and not any(assignments):
        yield f"{IDLE}: no member was assigned a partition"
    is_searched = result.guessed_parameters or result.hidden
    has_parameters = any(line.parameters and contract.guards.get(line.action) for line in lines)
    is_one_assignment = len(lines) == 1 and lines[0].action == "assign"  # nothing can contradict it
    is_examined = (result.examined_rules or (is_searched and has_parameters)) and not is_one_assignment
    if not is_examined and not result.compared_fields:
        yield f"{IDLE} that a rule of {spec.name} could refuse"


def needs_text(rule: Rule) -> str:
    """What to log, such as "send with producer, and acknowledge"."""
    if len(set(AFTER.get(rule, ()))) > 1:
        return " after ".join(reversed(AFTER[rule]))
    return ", and ".join(need.replace("|", " or ").replace(".", " with ") for need in rule.needs)


def requirable_names(instance: Instance) -> list[str]:
    """The clauses and situations of a contract."""
    contract = contract_of(instance.spec)
    if contract is None:
        return []
    clauses = sorted({clause for rule in contract.rules for clause in rule.clauses})
    return [*clauses, *(situation.label for situation in contract.situations)]


def count_situations(results: Sequence[SpecResult], caused: Collection[str]) -> dict[str, int]:
    """Two contracts may have counted the same lines."""
    counts: dict[str, int] = {}
    for counted in (*(result.situations for result in results), dict.fromkeys(caused, 1)):
        for name, count in counted.items():
            counts[name] = max(count, counts.get(name, 0))
    return counts


def missing_situation(clause: str, counts: Mapping[str, int]) -> str:
    """What must happen for a clause to be examined, unless it has."""
    names = [situation.label for situation in situations_of(clause)]
    if not names or any(map(counts.get, names)):
        return ""
    if visible := [name for name in names if name in counts]:
        return f"needs the situation {' or '.join(visible)}"
    return f"needs the situation {names[0]}, which only the step {SITUATIONS[names[0]].action} shows"


def account_for_clauses(
    instances: Sequence[Instance], results: Sequence[SpecResult], situations: Mapping[str, int]
) -> tuple[tuple[str, ...], dict[str, str]]:
    """The clauses that were examined, and the other clauses of the contracts' guarantees, each with the reason."""
    rules = [rule for instance in instances if (contract := contract_of(instance.spec)) for rule in contract.rules]
    checked = {clause for result in results for name in result.examined_rules for clause in RULES[name].clauses}
    examined = {clause for clause in checked if not missing_situation(clause, situations)}
    not_examined = {}
    for guarantee in sorted({guarantee for rule in rules for guarantee in rule.guarantees}):
        for clause in judge_clauses(guarantee, examined).unexamined:
            if clause.id in checked:
                not_examined[clause.id] = missing_situation(clause.id, situations)
                continue
            own = [f"needs {needs_text(rule)}" for rule in rules if clause.id in rule.clauses]
            others = [
                f"needs {contract.spec.name}"
                for contract in CONTRACTS
                if any(clause.id in rule.clauses for rule in contract.rules)
            ]
            not_examined[clause.id] = (*own, *others, NO_RULE)[0]
    return tuple(sorted(examined)), not_examined
