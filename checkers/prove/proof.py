"""Proofs and their results, which are the same for all engines.

Every proof has negative controls: the same proof is done for something that was broken on purpose, and must fail.
"""

import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain, islice, zip_longest
from typing import NamedTuple, Protocol, cast

from logproof.checkers.host.clock import now
from logproof.checkers.results.verdict import VerdictName, worst
lazy from logproof.checkers.prove.stated_claims import changed_claims, with_advice

SHARES_MAX = 8
"""Each share translates the whole spec or program again, so more of them would gain little."""


class Share(NamedTuple):
    """The part of a proof that one of several processes does: every `total`-th obligation and control."""

    number: int = 0
    total: int = 1
    has_obligations: bool = True
    has_controls: bool = True
    only: tuple[str, ...] = ()
    """If there are any, the keys of the only obligations of a protocol's proof that are tried. It then can't hold."""
    has_diagnosis: bool = True
    """Whether a protocol's proof goes on to examine its open obligations. Without that, they leave it unknown."""
    tell: Callable[[str], None] | None = None
    """Gets each open obligation of a protocol's proof as soon as it is known, and the progress of the diagnosis."""

    def of[T](self, items: Iterable[T]) -> Iterator[T]:
        return islice(items, self.number, None, self.total)

    def of_controls[T](self, controls: Iterable[T]) -> Iterator[T]:
        return self.of(controls if self.has_controls else ())


WHOLE = Share()
OBLIGATIONS = Share(has_controls=False)
CONTROLS = Share(has_obligations=False)


def shares_for(processes: int, part: Share = WHOLE) -> list[Share]:
    """The shares that together are a whole proof, or all its obligations."""
    total = max(1, min(processes, SHARES_MAX))
    return [part._replace(number=number, total=total) for number in range(total)]


@dataclass(frozen=True, slots=True)
class NegativeControl:
    """Something that was broken on purpose, and whether the proof failed for it, as it must."""

    broken: str
    """What was broken, for example the name of an ablation."""
    failed: bool
    detail: str = ""
    """Where the proof failed, for example the action and the conjunct."""
    clauses: tuple[str, ...] = ()
    """The clauses that the broken code violates."""
    violated_property: str = ""
    """The property of the proof's spec that a real trace of the broken spec violates, if there is such a trace."""


@dataclass(frozen=True, slots=True)
class ProofResult:
    """The result of a proof. If Z3 gives up, the verdict is "unknown", never "holds"."""

    verdict: VerdictName
    obligations: int
    """How many queries the solver was asked. All of them must be unsat."""
    paths: int
    """On how many paths the code was run."""
    seconds: float
    controls: tuple[NegativeControl, ...] = ()
    detail: str = ""
    """If the proof fails: what fails, with the counterexample if there is one."""
    divided: tuple[str, ...] = field(default=(), repr=False)
    """Of a share: the names of all that was divided, in order. If shares disagree on them, some may be left out."""
    open_obligations: tuple[str, ...] = ()
    """The keys of the obligations of a protocol's proof that are not proved."""

    @property
    def is_sound(self) -> bool:
        """Whether something was proved, and all negative controls failed."""
        holds = self.verdict == "holds" and self.obligations > 0
        return holds and bool(self.controls) and all(control.failed for control in self.controls)


class RunProof(Protocol):
    """The function that does a proof."""

    def __call__(self, *, deep: bool) -> ProofResult:
        """Do the proof with its negative controls. If `deep`, it may take longer, for more controls or larger sizes."""


class RunShare(Protocol):
    """The function of a proof that several processes can share."""

    def __call__(self, *, deep: bool, share: Share) -> ProofResult:
        """Do one share. Its verdict and its counts are only about that share."""


@dataclass(frozen=True, slots=True)
class Proof:
    """A proof, with a unique name."""

    name: str
    guarantees: tuple[str, ...]
    """The ids of the guarantees that fail if the proof fails."""
    statement: str
    """What is proved, in one sentence."""
    bounds: Mapping[str, int | str]
    """The sizes for which it is proved, or "any" if there is no limit."""
    run: RunProof
    deep_only: bool = False
    """Whether the proof takes too long to be done by default."""
    bounds_deep: Mapping[str, int | str] = field(default_factory=dict)
    """The bounds that differ in a deep run."""
    assumptions: tuple[str, ...] = ()
    """What the proof assumes about the input or the configuration. They are printed with every verdict."""
    trusted: tuple[str, ...] = ()
    """The functions and classes that the proof relies on without following them. An edit of one voids the proof."""
    clauses: tuple[str, ...] = ()
    """The clauses that it proves at its bounds. A lemma about a part of the code, or about a simpler spec, has none."""
    is_slow: bool = False
    """Whether `verify --quick` leaves it out."""
    spec: str | None = None
    """The name of the spec that it is about, if it is about a spec and not about code."""
    left_out: tuple[str, ...] = ()
    """The actions that an implementation may take, and that the proof does not cover."""
    is_divisible: bool = False
    """Whether `run` is also a `RunShare`."""
    unfounded: tuple[str, ...] = ()
    """What it takes for granted without a proof or a declared assumption; see `hypotheses`. Then it is unknown."""
    violated_by_controls: tuple[str, ...] = ()
    """The properties of its spec that its controls must violate."""
    part: str | None = None
    """The proof from which it takes invariants. It holds only if that one does."""
    rests_on: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """For each guarantee, the proofs of its part and of its conditions, and those on which these rest in turn."""
    stated_in: tuple[str, ...] = ()
    """Of a proof about code: the modules that say what it claims. See `stated_claims`."""

    def with_controls_required(self, result: ProofResult) -> ProofResult:
        """A proof of several clauses is unknown unless each of them has a control of its own."""
        controlled = {clause for control in result.controls for clause in control.clauses}
        lacking = [clause for clause in self.clauses if clause not in controlled]
        if result.verdict == "holds" and lacking and len(self.clauses) > 1:
            return replace(result, verdict="unknown", detail=f"no negative control violates {', '.join(lacking)}")
        return result

    def bounds_of(self, *, deep: bool) -> Mapping[str, int | str]:
        """The bounds of a normal or a deep run."""
        return {**self.bounds, **self.bounds_deep} if deep else self.bounds

    def limits_of(self, *, deep: bool) -> dict[str, int | str]:
        """The bounds that have a limit. Without any, the proof holds for every size."""
        return {name: value for name, value in self.bounds_of(deep=deep).items() if not str(value).startswith("any")}

    def scope(self, *, deep: bool) -> str:
        """For which sizes and under which assumptions the proof holds, to follow the word "proved"."""
        limits = ", ".join(f"{name}={value}" for name, value in self.limits_of(deep=deep).items())
        sizes = f"only for {limits}" if limits else "for every size"
        conditions = f", if {', and '.join(self.assumptions)}" if self.assumptions else ""
        trust = f" (trusted without a proof: {', '.join(self.trusted)})" if self.trusted else ""
        actions = f", without the actions {', '.join(self.left_out)}" if self.left_out else ""
        part = f", with invariants from {self.part}" if self.part else ""
        return f"{sizes}{part}{conditions}{actions}{trust}"


def carry_out(proof: Proof, *, deep: bool) -> ProofResult:
    """Do a proof. If the engine fails with any error, nothing is proved, so the result is "unknown"."""
    return join_shares(proof, [carry_out_share(proof, WHOLE, deep=deep)])


def carry_out_share(proof: Proof, share: Share, *, deep: bool) -> ProofResult:
    """Do a share of a proof. Only `join_shares` gives a verdict on the proof."""
    started = now()
    try:
        result = proof.run(deep=deep) if share == WHOLE else cast("RunShare", proof.run)(deep=deep, share=share)
        is_first = share.number == 0 and share.has_obligations
        if result.verdict == "holds" and is_first and proof.stated_in and (lost := changed_claims(proof.stated_in)):
            return replace(result, verdict="unknown", detail="\n".join(map(with_advice, lost)))
    except Exception as error:  # noqa: BLE001 - an error here must not be taken for a verdict, nor end other proofs
        message = traceback.format_exception_only(error)[-1].strip()
        place = traceback.extract_tb(error.__traceback__)[-1]
        detail = f"the proof has failed with an error: {message} (at {place.filename}:{place.lineno}, in {place.name})"
        return ProofResult("unknown", obligations=0, paths=0, seconds=now() - started, detail=detail)
    return result


def join_shares(proof: Proof, results: Sequence[ProofResult], part: Share = WHOLE) -> ProofResult:
    """The result of a proof, or of a part of it, from those of all its shares. They have run at the same time."""
    whole = ProofResult(
        worst(result.verdict for result in results),
        obligations=sum(result.obligations for result in results),
        paths=max(result.paths for result in results),
        seconds=max(result.seconds for result in results),
        controls=tuple(filter(None, chain(*zip_longest(*(result.controls for result in results))))),
        detail="\n\n".join(dict.fromkeys(text for result in results for text in result.detail.split("\n\n") if text)),
        open_obligations=tuple(key for result in results for key in result.open_obligations),
    )
    if whole.verdict == "holds" and part.only:
        detail = "no obligation that was open is open now, but the others were not checked: run the whole proof"
        return replace(whole, verdict="unknown", detail=detail)
    if whole.verdict == "holds" and len({result.divided for result in results}) > 1:
        return replace(whole, verdict="unknown", detail="its processes have found different obligations")
    if whole.verdict == "holds" and proof.unfounded:
        return replace(whole, verdict="unknown", detail="\n".join(proof.unfounded))
    return proof.with_controls_required(whole) if part.has_controls else whole
