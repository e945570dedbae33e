"""A proof for every size that comes with logproof: its stored hypotheses, its checks, and its negative controls."""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

from logproof.checkers.host.clock import now
from logproof.checkers.prove.every_size import each_value
from logproof.checkers.prove.every_size.clause_controls import BrokenTheorem, Control, StoredTrace
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Obligation, Obligations, Theorem
from logproof.checkers.prove.every_size.part_steps import obligations_towards
from logproof.checkers.prove.every_size.prover import Outcome, Prover
from logproof.checkers.prove.every_size.small_sizes import small_proofs
from logproof.checkers.prove.logic.hints import Hints
from logproof.checkers.prove.logic.solving import GLANCE, THOROUGH
from logproof.checkers.prove.proof import WHOLE, NegativeControl, Proof, ProofResult, Share
from logproof.checkers.prove.translation.comparison import compare_on_walks
from logproof.checkers.prove.translation.shapes import is_switch
from logproof.checkers.prove.weakening import Claimed, weakened_claims
from logproof.checkers.results.verdict import VerdictName
from logproof.specs.catalogue import find_spec
from logproof.specs.catalogue.guarantees import guarantee_id
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED, Instance, at
lazy from logproof.checkers.prove.diagnosis import Diagnosis

HYPOTHESES: Final = Path(__file__).with_name("proofs") / "hypotheses"
"""A file for each proof has the conjuncts that its obligations need. They are only hints: Z3 checks each again."""
CONTROLS: Final = HYPOTHESES.with_name("controls")
"""A file for each proof has the traces of its controls. They are hints too: each is replayed, or searched again."""
CORES: Final = HYPOTHESES.with_name("cores")
"""A file for each proof has the `Hints` of its solver. A deep run does without them."""
EFFORT: Final = (*THOROUGH, 2_000_000, 4_000_000)
"""Stored hypotheses are known to suffice, so an unlucky seed of Z3 gets two more rounds."""
COMPARED_STATES: Final = 20
"""In how many states a deep run compares the formulas with plain Python."""


class Outline(NamedTuple):
    """The names of a spec and of its actions. Unlike a spec, they can be sent to another process."""

    name: str
    actions: tuple[str, ...]

    @classmethod
    def of(cls, spec: Spec) -> Outline:
        return cls(spec.name, tuple(action.__name__ for action in spec.actions))


@dataclass(frozen=True, slots=True)
class ProtocolProof:
    """A theorem about a protocol. `name` is also that of its file of hypotheses."""

    name: str
    theorem: Callable[[str], Theorem]
    """Gives the theorem for a variant of the spec. It must be a function of a module."""
    sizes: Sequence[Mapping[str, int]] = field(default=({},))
    """The bounds at which hypotheses are chosen, if they differ from those of the theorem's instance."""
    clauses: Mapping[str, Control] = field(default_factory=dict)
    """The clauses that the theorem proves, each with a bug that violates it."""
    deep_controls: Sequence[Control] = ()
    effects: Mapping[str, DroppedEffect] = field(default_factory=dict)
    """For each clause that promises an effect, a bug that leaves it out."""
    oracle: Outline | None = None
    """The spec that checks implementations. The verdict names its actions that the theorem lacks."""
    builds_on: tuple[ProtocolProof | str, ...] = ()
    """What this one's spec includes or extends: proofs, or the names of specs. Its claim leaves their steps to them."""

    @property
    def file(self) -> Path:
        return HYPOTHESES / f"{self.name}.json"

    @property
    def cores_file(self) -> Path:
        return CORES / self.file.name

    def as_proof(
        self,
        statement: str,
        assumptions: tuple[str, ...] = (),
        supports: tuple[str, ...] = (),
        *,
        is_slow: bool = False,
    ) -> Proof:
        """The entry for the catalogue. `assumptions` must explain each fixed bound that is a choice and not a size.

        `supports` are further guarantees that fail with the proof, although it proves none of their clauses.
        """
        theorem = self.theorem(FIXED)
        sizes = (bound.name for bound in theorem.instance.spec.bounds if not is_switch(bound))
        bounds: dict[str, int | str] = {name: "any" for name in sizes if name not in theorem.fixed}
        guarantees = tuple(dict.fromkeys((*supports, *map(guarantee_id, self.clauses))))
        return Proof(
            self.name,
            guarantees,
            statement,
            {**bounds, "steps": "any"},
            self,
            is_slow=is_slow,
            assumptions=assumptions,
            clauses=tuple(self.clauses),
            spec=(self.oracle or theorem.instance.spec).name,
            left_out=self._actions_left_out(theorem),
            is_divisible=True,
            part=None if theorem.part is None else theorem.part.proof,
            violated_by_controls=tuple(dict.fromkeys(control.violates for _, control in self._clause_controls())),
        )

    def _actions_left_out(self, theorem: Theorem) -> tuple[str, ...]:
        actions = () if self.oracle is None else self.oracle.actions
        proved = {action.__name__ for action in theorem.instance.spec.actions}
        return tuple(action for action in actions if action not in proved)

    def theorem_of(self, variant: str) -> Theorem:
        """The theorem in a variant of the spec, or without an effect. A dropped effect may break what is given."""
        effect = next((effect for effect in self.effects.values() if effect.control.variant == variant), None)
        if effect is None:
            return self.theorem(variant)
        theorem = self.theorem(FIXED)
        return effect.applied_to(replace(theorem, conjuncts=(*theorem.given, *theorem.conjuncts), given=(), part=None))

    def _clause_controls(self) -> list[tuple[str, Control]]:
        return [*self.clauses.items(), *((clause, effect.control) for clause, effect in self.effects.items())]

    def __call__(self, *, deep: bool, seed: int = 0, share: Share = WHOLE) -> ProofResult:
        started = now()
        result = self._prove(share, seed, deep=deep) if share.has_obligations else ProofResult("holds", 0, 0, 0)
        controls = () if result.open_obligations else tuple(self.traced_controls(deep=deep, share=share))
        return replace(result, controls=controls, seconds=now() - started)

    def _prove(self, share: Share, seed: int, *, deep: bool) -> ProofResult:
        """The obligations and the stored claims."""
        obligations = Obligations(self.theorem(FIXED))
        theorem = obligations.theorem
        is_first, is_last = (share.number == number and not share.only for number in (0, share.total - 1))
        if deep and is_first:
            compare_on_walks(
                obligations.system, theorem.state_predicates, theorem.step_predicates, COMPARED_STATES, seed
            )
        every = list(obligations.among(share.only) if share.only else obligations.all())
        own = list(share.of(every))
        tell = share.tell or (lambda _: None)
        failed = []
        for outcome in self._outcomes(theorem, own, seed, deep=deep):
            if outcome.hypotheses is None:
                tell(f"open: {outcome}")
                failed.append(outcome)
        problems = weakened_claims(self.claim(theorem), deep=deep) if is_first and not failed else []
        further = list(beside_induction(obligations)) if is_last else []
        problems += (f"{one.key}: not proved" for one in further if not Prover(seed=seed).follows(one, (), THOROUGH))
        verdict: VerdictName = "unknown" if problems or failed else "holds"
        paragraphs: list[str] = []
        if failed and share.has_diagnosis:
            verdict, paragraphs = self._diagnose(theorem, failed, tell)
        return ProofResult(
            verdict,
            obligations=len(own) + len(further),
            paths=0,
            seconds=0,
            detail="\n\n".join(("\n".join((*map(str, failed), *problems)), *paragraphs)),
            divided=tuple(obligation.key for obligation in every),
            open_obligations=tuple(outcome.obligation.key for outcome in failed),
        )

    def claim(self, theorem: Theorem | None = None) -> Claimed:
        bases = (claim_of_spec(base) if isinstance(base, str) else base.claim() for base in self.builds_on)
        return Claimed(self.name, theorem or self.theorem(FIXED), tuple(bases))

    def _outcomes(self, theorem: Theorem, own: Sequence[Obligation], seed: int, *, deep: bool) -> Iterator[Outcome]:
        stored = read_table(self.file)
        prover = self.prover(theorem, seed)
        hasty = replace(prover, hints=self.hints())
        check = prover.check if deep else hasty.check_after_edit
        return (check(obligation, stored.get(obligation.key)) for obligation in own)

    def _diagnose(
        self, theorem: Theorem, failed: Sequence[Outcome], tell: Callable[[str], None]
    ) -> tuple[VerdictName, list[str]]:
        traces = {key: StoredTrace(*trace) for key, trace in read_table(CONTROLS / self.file.name).items()}
        keys = {outcome.obligation.key for outcome in failed}
        sections = {outcome.obligation.section for outcome in failed}
        controls = [(traces[key], one) for key, one in self.controls(deep=True).items() if key in traces]
        controls.sort(key=lambda pair: f"{pair[0].section}: {pair[0].goal}" not in keys)
        promising = [control.bounds_in(theorem) for trace, control in controls if trace.section in sections]
        return Diagnosis(theorem, failed, self.prover, read_table(self.file), promising, tell).verdict_and_paragraphs()

    def prover(self, theorem: Theorem, seed: int = 0) -> Prover:
        return Prover(list(small_proofs(theorem, self.sizes)), seed, EFFORT)

    def controls(self, *, deep: bool) -> dict[str, Control]:
        of_clauses = (control for _, control in self._clause_controls())
        return {control.key: control for control in (*of_clauses, *(self.deep_controls if deep else ()))}

    def trace_of(self, control: Control, broken: BrokenTheorem) -> StoredTrace | None:
        stored = read_table(CONTROLS / self.file.name).get(control.key)
        return StoredTrace(*stored) if stored and broken.is_shown_by(StoredTrace(*stored)) else broken.search()

    def loses_a_control(self, change: Callable[[Instance], Instance]) -> bool:
        """Whether a bug no longer violates its property in a changed spec, as when the theorem has become vacuous."""
        for control in self.clauses.values():
            theorem = self.theorem(control.variant)
            changed = replace(theorem, instance=change(theorem.instance))
            if self.trace_of(control, BrokenTheorem(changed, control)) is None:
                return True
        return False

    def traced_controls(self, *, deep: bool, share: Share = WHOLE) -> Iterator[NegativeControl]:
        """A bug counts if a real trace violates its property, and Z3 does not prove the first false obligation."""
        is_proved = cache(self._is_proved)
        for control in share.of_controls(self.controls(deep=deep).values()):
            broken = BrokenTheorem(self.theorem_of(control.variant), control)
            trace = self.trace_of(control, broken)
            clauses = tuple(clause for clause, own in self._clause_controls() if own == control)
            if trace is None or not all(map(broken.states_clause, clauses)):
                detail = f"{control.violates} is not violated, or does not state {', '.join(clauses)}"
                yield NegativeControl(control.variant, failed=False, detail=detail, clauses=clauses)
            else:
                has_failed = not is_proved(control.variant, trace.section, trace.goal)
                detail = f"{trace.section}: {trace.goal}"
                yield NegativeControl(control.variant, has_failed, detail, clauses, control.violates)

    def _is_proved(self, variant: str, section: str, goal: str) -> bool:
        hypotheses = read_table(self.file).get(f"{section}: {goal}", ())
        theorem = self.theorem_of(variant).reduced_to((goal, *hypotheses))
        broken = (one for one in Obligations(theorem).of_section(section) if one.name == goal)
        prover = Prover(hints=self.hints(is_control=True))
        return all(
            prover.follows_pointwise(one, hypotheses) or prover.follows(one, hypotheses, GLANCE) for one in broken
        )

    def hints(self, *, is_control: bool = False) -> Hints:
        """The obligations and the negative controls both get these, so that a solver that proves too much shows."""
        return Hints(read_table(self.cores_file), is_hasty=True, is_control=is_control)


def claim_of_spec(name: str) -> Claimed:
    """For a spec that checks implementations, and whose proofs are about versions of it."""
    spec = find_spec(name)
    return Claimed(name, Theorem(at(spec), spec.invariants, step_properties=spec.step_properties))


def beside_induction(obligations: Obligations) -> Iterator[Obligation]:
    """The obligations that justify what a theorem takes from its part, and what it generalises."""
    theorem = obligations.theorem
    if theorem.part is not None:
        yield from obligations_towards(theorem.part, theorem, obligations.system)
    for general in theorem.generalised:
        yield from each_value.obligations_of(general, obligations.system)


def read_table(file: Path) -> dict[str, Any]:
    return dict(json.loads(file.read_text(encoding="utf-8"))) if file.exists() else {}
