"""The searches of the main specs with Apache Kafka's rules. Each counterexample must be that of a known finding.

A search stops at its first counterexample. The check finds the fewest of Kafka's rules that this counterexample needs.
One of them must have a finding whose page says that it breaks the violated guarantee. The check then applies the
remedy, which is to drop that rule, and searches again. So a known counterexample hides no new one.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Final

from logproof.checkers.counterexample.shrink import steps_of, violating_prefix
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.selection import select
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import Violated
from logproof.checkers.verify.check import CheckOutcome, GuaranteeCheck
from logproof.checkers.verify.model_checking import (
    describe_bounds,
    evidence_of,
    fixed_check,
    guarantees_named,
    problem_of,
)
from logproof.specs.catalogue import NAMES, find_spec, listing_of
from logproof.specs.catalogue.guarantees import guarantee_id
from logproof.specs.catalogue.kafka_rules import KAFKA_VARIANT, kafka_rules_of, variant_with
from logproof.specs.language import SpecError
from logproof.specs.language.instance import Instance, at
from logproof.specs.language.properties import properties
lazy from logproof.specs.catalogue.findings import findings_that_break  # or every check would depend on the pages

FIRST_SIGNS: Final[Mapping[str, str]] = {
    "returning-leader": "follower_prefix",
    "deleted-divergence": "follower_prefix",
    "forgotten-expansion": "replication_quorum_covers_election_quorum",
    "unregistered-leader": "high_watermark_never_regresses",
}
"""For a finding, a property of the brokers' inner state that fails some steps before the harm which its page tells."""


def checks() -> Iterator[GuaranteeCheck]:
    searches = ((name, *search) for name in NAMES for search in listing_of(name).with_kafka_rules)
    for name, effort, bounds in searches:
        spec = find_spec(name)
        values = [f"{bound}={value}" for bound, value in bounds.items()]
        check_name = "-".join((name, KAFKA_VARIANT, *values))
        yield replace(
            fixed_check(spec, evidence_of(spec)),
            name=check_name,
            group=check_name,
            family=None,
            command=" ".join((f"logproof explore {name} --bug {KAFKA_VARIANT}", *(f"--set {one}" for one in values))),
            run=partial(search_with_remedies, name, **bounds),
            effort=effort,
        )


def with_rules(fixed: Instance, rules: Sequence[str]) -> Instance:
    return Instance(fixed.spec, fixed.bounds, variant_with(fixed.spec, rules))


def needed_rules(fixed: Instance, rules: Sequence[str], violated: Violated) -> list[str]:
    """The fewest of some rules without which the steps of a counterexample are not possible, or do no harm."""
    trace = violated.trace
    needed = list(rules)
    for rule in rules:
        others = [other for other in needed if other != rule]
        with suppress(SpecError):  # a step may be one that only this rule adds
            if violating_prefix(with_rules(fixed, others), trace.initial, violated.broken, steps_of(trace)):
                needed = others
    return needed


def explaining_rule(fixed: Instance, needed: Sequence[str], broken: str) -> str | None:
    """The last of the needed rules whose finding is known to break a guarantee of the violated property."""
    promise = properties(fixed.spec).get(broken)
    clauses = () if promise is None else guarantees_named(fixed.spec, promise)
    known = {finding for clause in clauses for finding in findings_that_break(guarantee_id(clause))}
    known |= {finding for finding, sign in FIRST_SIGNS.items() if sign == broken}
    return next((rule for rule in reversed(needed) if kafka_rules_of(fixed.spec)[rule] in known), None)


def search_with_remedies(spec: str, **bounds: int) -> CheckOutcome:
    """Search the variant of Kafka, and after each known counterexample search again with its remedy.

    At these small bounds, some actions may never fire. The search is vacuous only if it shows no finding.
    """
    whole = find_spec(spec)
    fixed = at(replace(whole, may_be_vacuous=(*whole.actions, *whole.reachable)), **bounds)
    options = SearchOptions(properties=select(fixed.spec, liveness=False).names, workers=1)
    rules = list(kafka_rules_of(whole))
    found = list[str]()
    result = explore(with_rules(fixed, rules), options)
    while isinstance(result.verdict, Violated):
        needed = needed_rules(fixed, rules, result.verdict)
        rule = explaining_rule(fixed, needed, result.verdict.broken)
        if rule is None:
            causes = ", ".join(needed) or "none of Kafka's rules"
            problem = f"{problem_of(result.verdict)} with {causes}, and no finding is known to do that"
            return CheckOutcome("violated", f"a new counterexample at {describe_bounds(fixed)}", problem)
        found.append(f"{kafka_rules_of(whole)[rule]} ({result.verdict.broken})")
        rules.remove(rule)
        result = explore(with_rules(fixed, rules), options)
    if not found:
        return CheckOutcome("unknown", f"at {describe_bounds(fixed)}", "none of Kafka's rules has a counterexample")
    shown = f"shows {', '.join(dict.fromkeys(found))}; with their remedies it holds"
    summary = f"{shown} at {describe_bounds(fixed)}: {quantity(result.distinct_states, 'state')}"
    figures = {"distinct_states": result.distinct_states, "bounds": fixed.bounds, "findings": found}
    return CheckOutcome(result.verdict.verdict, summary, problem_of(result.verdict), figures=figures)
