"""Model checking as evidence: the fixed version of each spec must hold, and each variant must break what it names.

A property whose docstring begins with the ids of clauses, such as `REP-3: every record below ...` or
`LOG-1.final, REP-4: ...`, is evidence for these clauses; for liveness and refinements, it is the docstring of the goal
and of the mapping. The variants that must break the property are the known bugs that it catches.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from shlex import quote

from logproof.checkers.counterexample.file_format import load
from logproof.checkers.counterexample.replay import Replayed, replay
from logproof.checkers.explore.check_spec import check_spec
from logproof.checkers.explore.options import Exploration, SearchOptions
from logproof.checkers.explore.selection import select
from logproof.checkers.host.cache_key.code import PACKAGE, folders
from logproof.checkers.prove.locality import require_locality
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import Holds, Unknown, UserError, Verdict, Violated
from logproof.checkers.verify.check import CheckOutcome, Evidence, GuaranteeCheck
from logproof.specs.catalogue import all_specs, find_spec, listing_of
from logproof.specs.catalogue.guarantees import AREAS, CLAUSES, GUARANTEES, ID_PATTERN
from logproof.specs.language import Expect, Spec, SpecError
from logproof.specs.language.instance import Instance, at, variants
from logproof.specs.language.properties import Property, properties

GUARANTEE_IDS = re.compile(rf"({ID_PATTERN}(?:, {ID_PATTERN})*): ")
PREFIXES = frozenset(name.partition("-")[0] for name in GUARANTEES) | frozenset(AREAS)


@dataclass(frozen=True, slots=True)
class ExpectedViolation:
    """What a variant of a spec must break, at which bounds, and by how long a counterexample."""

    spec: str
    variant: str
    expect: Expect

    @property
    def name(self) -> str:
        """The name of its check, and of its counterexample in the gallery."""
        return f"{self.spec}-{self.variant}-{self.expect.breaks}".replace(" ", "_")

    @property
    def instance(self) -> Instance:
        """The variant at these bounds."""
        return at(find_spec(self.spec), self.variant, **self.expect.bounds)


def checks() -> Iterator[GuaranteeCheck]:
    """The checks of all specs: the fixed version first, then what each variant must break, then liveness.

    The variants replay their stored counterexamples. One of each spec is also searched, as a control of the explorer.
    """
    for spec in all_specs():
        evidence = evidence_of(spec)
        fixed = fixed_check(spec, evidence)
        if select(spec, liveness=False).names:
            yield replace(fixed, effort="default") if listing_of(spec.name).is_slow else fixed
        violations = list(expected_violations(spec))
        searched = min(violations, key=partial(cost_of_search, fixed.group), default=None)
        for expected in violations:
            check = violation_check(expected, evidence)
            yield replace(check, group="gallery", family=None, run=partial(replay_variant, expected))
            if expected is searched:
                yield replace(check, name=f"{check.name}-searched", group=f"{check.group} searched", effort="gate")
        if spec.liveness:
            yield from liveness_checks(spec, evidence)


def cost_of_search(compiled: str, expected: ExpectedViolation) -> tuple[bool, bool, int]:
    """Orders the variants of a spec: one of a safety property that needs no other machine code is the cheapest."""
    is_liveness = any(promise.name == expected.expect.breaks for promise in expected.instance.spec.liveness)
    return is_liveness, compiled_group(expected.instance) != compiled, expected.expect.depth


def expected_violations(spec: Spec) -> Iterator[ExpectedViolation]:
    """What the variants of a spec must break."""
    for variant in variants(spec).values():
        for expect in variant.expects:
            yield ExpectedViolation(spec.name, variant.name, expect)


def evidence_of(spec: Spec) -> tuple[Evidence, ...]:
    """What the properties of a spec say on guarantees. Raises SpecError."""
    broken_by: dict[str, list[str]] = {}
    for expected in expected_violations(spec):
        broken_by.setdefault(expected.expect.breaks, []).append(expected.variant)
    return tuple(
        Evidence(name, "E", spec.name, promise.name, tuple(broken_by.get(promise.name, ())))
        for promise in properties(spec).values()
        for name in guarantees_named(spec, promise)
    )


def guarantees_named(spec: Spec, promise: Property) -> tuple[str, ...]:
    """The ids that a property's docstring starts with. SpecError for one that looks like a guarantee and is none."""
    match = GUARANTEE_IDS.match(promise.doc)
    ids = tuple(match[1].split(", ")) if match else ()
    ours = tuple(name for name in ids if name.partition("-")[0] in PREFIXES)
    for name in ours:
        if name not in GUARANTEES and name not in CLAUSES:
            raise SpecError(f"{spec.name}.{promise.name}: its docstring names {name}, which is no guarantee or clause")
    return ours


def evidence_for(spec: Spec, names: tuple[str, ...], evidence: tuple[Evidence, ...]) -> tuple[Evidence, ...]:
    """The evidence of a search for some properties. Raises SpecError if no property of the spec names a guarantee.

    `verify` runs only what concerns a guarantee. So properties that name none support all guarantees of their spec.
    """
    guarantees = dict.fromkeys(piece.guarantee for piece in evidence)
    if not guarantees:
        raise SpecError(
            f"{spec.name}: none of {', '.join(select(spec).names)} names a guarantee, so `verify` would not check it; "
            'begin the docstring of a property with the id of a clause, as in "OFF-1.fenced: ..."'
        )
    own = tuple(piece for piece in evidence if piece.property in names)
    return own or tuple(Evidence(guarantee, "E", spec.name, name) for guarantee in guarantees for name in names)


def fixed_check(spec: Spec, evidence: tuple[Evidence, ...]) -> GuaranteeCheck:
    """The check that all safety properties of a spec hold at its default bounds."""
    names = select(spec, liveness=False).names
    return GuaranteeCheck(
        name=spec.name,
        group=compiled_group(at(spec)),
        command=f"logproof explore {spec.name}{' --no-liveness' if spec.liveness else ''}",
        evidence=evidence_for(spec, names, evidence),
        run=partial(explore_fixed, spec.name),
        family=spec.name,
    )


def violation_check(expected: ExpectedViolation, evidence: tuple[Evidence, ...]) -> GuaranteeCheck:
    """The check that a variant breaks what it must."""
    breaks = expected.expect.breaks
    return GuaranteeCheck(
        name=expected.name,
        group=compiled_group(expected.instance),
        command=f"logproof explore {expected.spec} --bug {expected.variant}{options_for(expected)}",
        evidence=tuple(piece for piece in evidence if piece.property == breaks),
        run=partial(explore_variant, expected),
        family=expected.spec,
        is_control=True,
    )


def options_for(expected: ExpectedViolation) -> str:
    """The options of `logproof explore` for the bounds and the property of an expected violation."""
    breaks = expected.expect.breaks
    is_liveness = breaks in {promise.name for promise in find_spec(expected.spec).liveness}
    bounds = "".join(f" --set {name}={value}" for name, value in expected.expect.bounds.items())
    return f"{bounds} {'--liveness' if is_liveness else '--property'} {quote(breaks)}"


def liveness_checks(spec: Spec, evidence: tuple[Evidence, ...]) -> Iterator[GuaranteeCheck]:
    """One check for each search of liveness that the spec lists."""
    check = liveness_check(spec, evidence)
    for number, (effort, bounds) in enumerate(listing_of(spec.name).liveness):
        values = [f"{bound}={value}" for bound, value in bounds.items()]
        name = "-".join((check.name, *values)) if number else check.name
        command = " ".join((check.command, *(f"--set {value}" for value in values)))
        run = partial(explore_liveness, spec.name, **bounds)
        yield replace(check, name=name, group=name, command=command, run=run, effort=effort)


def liveness_check(spec: Spec, evidence: tuple[Evidence, ...]) -> GuaranteeCheck:
    """The check that the liveness properties of a spec hold in its whole state graph, at its default bounds."""
    names = select(spec).liveness
    return GuaranteeCheck(
        name=f"{spec.name}-liveness",
        group=f"{spec.name}-liveness",  # a graph is compiled apart, without symmetry
        command=f"logproof explore {spec.name} --liveness",
        evidence=evidence_for(spec, names, evidence),
        run=partial(explore_liveness, spec.name),
        family=spec.name,
    )


def compiled_group(instance: Instance) -> str:
    """A name for all instances that share a compiled spec, since compiling is most of the work."""
    return repr((instance.spec.name, instance.bounds, [action.__module__ for action in instance.declared_actions]))


def explore_fixed(spec: str, **bounds: int) -> CheckOutcome:
    """Explore the fixed version of a spec, at its default bounds but for those that are given."""
    instance = at(find_spec(spec), **bounds)
    require_locality(instance.spec)
    result = check_spec(instance, SearchOptions(liveness=False, workers=1))
    return outcome_of(instance, result, problem_of(result.verdict))


def search_violation(expected: ExpectedViolation) -> Exploration:
    """Explore a variant until it breaks the property that it must. The verdict is that on this property."""
    instance = expected.instance
    breaks = expected.expect.breaks
    symmetric = False if breaks in select(instance.spec).liveness else None
    return check_spec(instance, SearchOptions(properties=(breaks,), symmetric=symmetric, workers=1))


def explore_variant(expected: ExpectedViolation) -> CheckOutcome:
    """What a search for the violation by a variant has found."""
    instance = expected.instance
    result = search_violation(expected)
    return outcome_of(instance, result, difference(expected, result.verdict), caught=expected.variant)


def stored_violation(expected: ExpectedViolation) -> Violated | None:
    """The counterexample of the gallery, if it still shows what the variant must break. It runs in plain Python."""
    with suppress(UserError, OSError):
        result = replay(load(folders()[f"{PACKAGE}.reports"] / "gallery" / f"{expected.name}.json"))
        if (
            isinstance(result, Replayed)
            and is_same(result.instance, expected.instance)
            and not difference(expected, result.violated)
        ):
            return result.violated
    return None


def is_same(one: Instance, other: Instance) -> bool:
    return (one.spec.name, one.variant.name, one.bounds) == (other.spec.name, other.variant.name, other.bounds)


def replay_variant(expected: ExpectedViolation) -> CheckOutcome:
    """Show the violation of a variant by its stored counterexample. If that no longer fits, search."""
    if stored_violation(expected) is None:
        return explore_variant(expected)
    depth = expected.expect.depth
    summary = f"caught after {quantity(depth, 'step')} at {describe_bounds(expected.instance)}"
    figures = {"distinct_states": depth + 1, "depth": depth, "bounds": expected.instance.bounds, "is_replayed": True}
    return CheckOutcome("violated", summary, caught=expected.variant, figures=figures)


def verdict_on(expected: ExpectedViolation) -> Verdict:
    """The stored counterexample of a variant, or else the verdict of a search."""
    stored = stored_violation(expected)
    return search_violation(expected).verdict if stored is None else stored


def describe_bounds(instance: Instance) -> str:
    return " ".join(f"{name}={value}" for name, value in instance.bounds.items())


def outcome_of(instance: Instance, result: Exploration, problem: str | None, caught: str | None = None) -> CheckOutcome:
    """The outcome of a search, with its counts."""
    bounds = describe_bounds(instance)
    if isinstance(result.verdict, Violated):
        depth = result.verdict.trace.depth
        summary = f"caught after {quantity(depth, 'step')} at {bounds}"
    else:
        depth = result.max_depth
        states = f"{quantity(result.distinct_states, 'state')}{' up to symmetry' if result.symmetric else ''}"
        summary = f"holds at {bounds}: {states}, depth {depth}"
    figures = {"distinct_states": result.distinct_states, "depth": depth, "bounds": instance.bounds}
    return CheckOutcome(result.verdict.verdict, summary, problem, caught, figures)


def problem_of(verdict: Verdict) -> str | None:
    """Why something that must hold does not."""
    if isinstance(verdict, Violated):
        return f"{verdict.broken} is violated after {quantity(verdict.trace.depth, 'step')}"
    return verdict.reason if isinstance(verdict, Unknown) else None


def difference(expected: ExpectedViolation, verdict: Verdict) -> str | None:
    """How a verdict differs from the expected violation."""
    if isinstance(verdict, Unknown):
        return verdict.reason
    wanted = f"{expected.variant} must break {expected.expect.breaks} after {quantity(expected.expect.depth, 'step')}"
    if isinstance(verdict, Holds):
        return f"{wanted}, but it holds"
    if (verdict.broken, verdict.trace.depth) == (expected.expect.breaks, expected.expect.depth):
        return None
    return f"{wanted}, but breaks {verdict.broken} after {verdict.trace.depth}"


def explore_liveness(spec: str, **bounds: int) -> CheckOutcome:
    """Search, and check every liveness property on the graph."""
    result = check_spec(at(find_spec(spec), **bounds), SearchOptions(symmetric=False, refinements=False, workers=1))
    states = result.distinct_states
    summary = f"holds in a graph of {quantity(states, 'state')}"
    return CheckOutcome(
        result.verdict.verdict, summary, problem_of(result.verdict), figures={"distinct_states": states}
    )
