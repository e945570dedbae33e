"""Which evidence there is for each clause of each guarantee, under which assumptions, and what is missing."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from logproof.checkers.reference.assumed import assumptions_of
from logproof.checkers.results.clauses import IN_PART, ClauseVerdict, Status, judge_clauses
from logproof.checkers.results.verdict import VerdictName
from logproof.checkers.verify.check import FAILED, LEMMA, UNKNOWN, Evidence, Excused, GuaranteeCheck, simulated
from logproof.checkers.verify.results.runner import Result
from logproof.specs.catalogue.assumptions import ASSUMPTIONS
from logproof.specs.catalogue.guarantees import CLAUSES, GUARANTEES, KINDS, Guarantee, Kind
from logproof.specs.language import SpecError

SUPPORTING: Final = "it is a supporting rule, and states no clause"
EXCUSED_BY_CHANCE: Final = 3
"""Extra runs that an assumption may excuse above its limit, because small samples vary."""


@dataclass(frozen=True, slots=True)
class Coverage:
    """A guarantee with the evidence there is."""

    guarantee: Guarantee
    evidence: tuple[Evidence, ...]
    refuted: Mapping[Evidence, str] = field(default_factory=dict)
    """What was tried and does not count, and why."""
    left_out: tuple[Kind, ...] = ()
    """The kinds of evidence of which some checks were not run."""
    is_of_reference: bool = False
    """Whether the evidence is about the specs and the reference implementation, and not about another system."""
    excused: tuple[Excused, ...] = ()
    """The assumptions of its clauses, with their counts."""
    left_out_clauses: frozenset[str] = frozenset()
    """The clauses of which some checks were not run."""
    left_out_controls: tuple[Kind, ...] = ()
    """The kinds of evidence that count for some clause although its control was left to a larger budget."""

    def clauses(self, kind: Kind | None = None) -> ClauseVerdict:
        """The clauses with and without evidence of a kind, or of any kind."""
        supported = {piece.clause for piece in self.evidence if kind in (None, piece.kind)}
        return judge_clauses(self.guarantee.id, supported, kind)

    @property
    def lacking_clauses(self) -> list[str]:
        """The clauses without evidence, although the reference can examine them all and no check was left out."""
        unexamined = self.clauses().unexamined if self.is_of_reference else ()
        return [clause.id for clause in unexamined if clause.id not in self.left_out_clauses]

    @property
    def assumed(self) -> list[Excused]:
        """The assumptions about the world, such as clean elections. A clause may be false without one of them."""
        return [count for count in self.excused if not ASSUMPTIONS[count.assumption].limits_the_check]

    @property
    def limits(self) -> list[Excused]:
        """The assumptions that limit only what is checked."""
        return [count for count in self.excused if ASSUMPTIONS[count.assumption].limits_the_check]

    @property
    def overused(self) -> list[Excused]:
        """The assumptions that have excused more than their share of the runs, or all of a few runs."""
        return [
            count
            for count in self.excused
            if count.excused_runs > ASSUMPTIONS[count.assumption].share_max * count.runs + EXCUSED_BY_CHANCE
            or count.excused_runs == count.runs >= EXCUSED_BY_CHANCE
        ]

    @property
    def missing(self) -> tuple[Kind, ...]:
        """The kinds of evidence that it needs and lacks, in the order of KINDS."""
        present = {piece.kind for piece in self.evidence}
        return tuple(kind for kind in KINDS if kind in self.guarantee.needed and kind not in present)

    @property
    def lacking(self) -> tuple[Kind, ...]:
        """The kinds that are missing although no check of them was left out. Then the guarantee is unknown."""
        return tuple(kind for kind in self.missing if kind not in self.left_out)

    @property
    def untried(self) -> tuple[Kind, ...]:
        """The kinds that are missing only because `--quick` has left out their checks."""
        tried = {evidence.kind for evidence in self.refuted}
        return tuple(kind for kind in self.missing if kind in self.left_out and kind not in tried)


def all_evidence(checks: Sequence[GuaranteeCheck]) -> tuple[Evidence, ...]:
    """What the checks support, each piece of evidence once."""
    return tuple(dict.fromkeys(evidence for check in checks for evidence in check.evidence))


def coverage(
    evidence: Iterable[Evidence], refuted: Mapping[Evidence, str], left_out: Collection[Evidence] = ()
) -> tuple[Coverage, ...]:
    """Every guarantee in order, with its evidence or without. Raises SpecError for an id that is no guarantee.

    `refuted` is the part of the evidence that does not count, and `left_out` is further evidence that was not checked.
    """
    by_guarantee: dict[str, list[Evidence]] = {name: [] for name in GUARANTEES}
    for piece in evidence:
        if piece.clause not in GUARANTEES and piece.clause not in CLAUSES:
            raise SpecError(f"{piece.subject}.{piece.property}: {piece.clause} is no guarantee or clause")
        by_guarantee[piece.guarantee].append(piece)
    return tuple(
        Coverage(
            GUARANTEES[name],
            evidence=tuple(piece for piece in pieces if piece not in refuted),
            refuted={piece: refuted[piece] for piece in pieces if piece in refuted},
            left_out=tuple(sorted({omitted.kind for omitted in left_out if omitted.guarantee == name})),
            is_of_reference=True,
            left_out_clauses=frozenset(omitted.clause for omitted in left_out if omitted.guarantee == name),
        )
        for name, pieces in by_guarantee.items()
    )


def coverage_of(
    results: Sequence[Result], left_out: Collection[Evidence] = (), left_out_controls: Collection[Evidence] = ()
) -> tuple[Coverage, ...]:
    """The evidence that some results give to each guarantee.

    Seeds that were left out name no property. They could only have supported the clauses that have a control.
    """
    controls = (evidence for result in results if result.outcome.caught for evidence in result.evidence)
    controlled = {evidence.clause for evidence in (*controls, *left_out_controls) if evidence.kind == "S"}
    left_out = [piece for piece in left_out if piece.property or controlled & {piece.clause, piece.guarantee}]
    evidence = dict.fromkeys(evidence for result in results for evidence in result.evidence)
    refuted = refuted_evidence(results, left_out_controls)
    uncontrolled = refuted_evidence(results).keys() - refuted.keys() if left_out_controls else set()
    uncontrolled |= {piece for piece in left_out_controls if piece.kind == "P"}
    return tuple(
        replace(
            covered,
            excused=tuple(count_excused(one.name, results) for one in assumptions_of(covered.guarantee.id)),
            left_out_controls=tuple(sorted({piece.kind for piece in uncontrolled.intersection(covered.evidence)})),
        )
        for covered in coverage(evidence, refuted, left_out)
    )


def coverage_without(left_out: Sequence[GuaranteeCheck], results: Sequence[Result]) -> tuple[Coverage, ...]:
    """The evidence of some results, if `--quick` has left other checks to a larger budget."""
    searches = [check for check in left_out if not check.is_control]
    examinable = sorted({guarantee for check in searches for guarantee in check.may_examine})
    clauses = (clause.id for guarantee in examinable for clause in GUARANTEES[guarantee].clauses)
    omitted = *all_evidence(searches), *(simulated(clause, "") for clause in clauses)
    controls = (check for check in left_out if check.is_control)
    return coverage_of(results, omitted, {piece for one in controls for piece in (*one.evidence, *one.also_controls)})


def count_excused(assumption: str, results: Sequence[Result]) -> Excused:
    counts = [count for result in results for count in result.outcome.excused if count.assumption == assumption]
    return Excused(assumption, sum(count.excused_runs for count in counts), sum(count.runs for count in counts))


def refuted_evidence(results: Sequence[Result], left_out_controls: Collection[Evidence] = ()) -> dict[Evidence, str]:
    """The evidence that does not count, and why.

    A property that no bug violates may be unable to fail. So a kind of evidence counts for a clause only if it has
    examined one of the clause's properties that a control violates. A proof has its own controls. Runs count only if
    none that could examine the guarantee has ended early. A control that was left to a larger budget is trusted.
    """
    failed = set[Evidence]()
    held = set[Evidence]()
    violated_by_bugs = set[Evidence]()
    unfinished_guarantees = set[str]()
    for result in results:
        if result.outcome.problem is not None:
            failed.update(result.evidence)
            unfinished_guarantees |= result.undecided
        elif result.outcome.caught is None:
            held.update(result.evidence)
        else:
            violated_by_bugs.update(result.evidence)
    may_fail = violated_by_bugs.union(piece for piece in held if is_among(piece, left_out_controls))
    controlled = {(evidence.clause, evidence.kind) for evidence in (held & may_fail) - failed}
    controlled |= {(evidence.clause, evidence.kind) for evidence in controlled_by_proofs(held - failed, results)}
    reasons = dict.fromkeys(violated_by_bugs - held, "only injected bugs were checked")
    for evidence in held:
        if evidence.clause not in CLAUSES or evidence.subject == LEMMA:
            reasons[evidence] = SUPPORTING
        elif evidence.kind == "S" and evidence.guarantee in unfinished_guarantees:
            reasons[evidence] = "other runs have not passed"
        elif evidence.kind != "P" and (evidence.clause, evidence.kind) not in controlled:
            reasons[evidence] = f"no injected bug has violated {evidence.clause}"
    return reasons | dict.fromkeys(failed, "a check has not passed")


def is_among(piece: Evidence, controls: Collection[Evidence]) -> bool:
    """A control that has not run may name only the guarantee of the property that it violates, or only its clause."""
    vaguer = replace(piece, clause=piece.guarantee, catches=()), replace(piece, property="", catches=())
    return any(one in controls for one in (piece, *vaguer))


def controlled_by_proofs(held: Iterable[Evidence], results: Sequence[Result]) -> list[Evidence]:
    """The explored properties that a control of their spec's proof violates, in a trace that the proof has replayed."""
    figures = (result.outcome.figures for result in results if result.outcome.problem is None)
    violated = {(one["spec"], name) for one in figures for name in one.get("violated_by_controls", ())}
    return [evidence for evidence in held if evidence.kind == "E" and (evidence.subject, evidence.property) in violated]


def verdict_of(covered: Coverage, results: Sequence[Result]) -> VerdictName:
    """A guarantee holds if all its checks have passed, and its clauses have the evidence that they need."""
    name = covered.guarantee.id
    codes = {result.outcome.exit_code_for(name) for result in results if result.concerns(name)}
    if FAILED in codes:
        return "violated"
    has_gap = covered.lacking or covered.lacking_clauses or covered.overused or not covered.evidence
    return "unknown" if UNKNOWN in codes or has_gap else "holds"


def status_of(covered: Coverage, results: Sequence[Result]) -> VerdictName | Status:
    """The verdict for people. It is "holds in part" if a target or a budget can't examine all clauses."""
    verdict = verdict_of(covered, results)
    return IN_PART if verdict == "holds" and covered.clauses().unexamined else verdict


def overall_verdict(results: Sequence[Result], *, has_enough_evidence: bool) -> VerdictName:
    """The verdict on a whole run. A check can fail without violating a guarantee, and an expected failure passes."""
    codes = {result.outcome.exit_code for result in results}
    if FAILED in codes:
        return "violated"
    return "holds" if has_enough_evidence and UNKNOWN not in codes else "unknown"
