"""Checks that the proof of the main spec of replication needs each guard of its actions, unless there is a reason.

A proof may also fail because Z3 gives up. So "needed" can be wrong, but a guard that is reported is really not needed.

Left out: effects. The runs that follow the spec compare most of them with the reference.
"""

from __future__ import annotations

import tomllib
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from logproof.checkers.explore.omissions import Omission, omissions_of
from logproof.checkers.prove.every_size.included import read_table
from logproof.checkers.prove.every_size.obligations import Obligation, Obligations
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.logic.hints import Hints
from logproof.checkers.prove.logic.solving import USUAL
from logproof.checkers.prove.proof import Share, shares_for
from logproof.checkers.prove.proofs.replication_messages import EVERY_SIZE
from logproof.checkers.verify.check import LEMMA, CheckOutcome, Evidence, GuaranteeCheck
from logproof.specs.catalogue.guarantees import guarantee_id
from logproof.specs.language.instance import FIXED
from logproof.specs.replication.whole_replication.spec import SPEC

REASONS: Final = Path(__file__).with_name("unneeded_guards.toml")
SHARES: Final = 4


class Needs:
    """Tells which guards the proof needs. It translates the invariant once, and each changed action again."""

    def __init__(self) -> None:
        self.obligations = Obligations(EVERY_SIZE.theorem(FIXED))
        self.hypotheses = read_table(EVERY_SIZE.file)
        self.prover = Prover(effort=USUAL, hints=Hints(read_table(EVERY_SIZE.cores_file)))

    def is_proved_without(self, omission: Omission) -> bool:
        theorem = self.obligations.theorem
        weaker = Obligations(replace(theorem, instance=omission.applied_to(theorem.instance)), self.obligations.system)
        sections = (action.__name__ for action in SPEC.actions if omission.is_in(action))
        return all(self.is_proved(obligation) for section in sections for obligation in weaker.of_section(section))

    def is_proved(self, obligation: Obligation) -> bool:
        return self.prover.follows_at_last(obligation, self.hypotheses.get(obligation.key, ()))


def name_of(omission: Omission) -> str:
    """How the list of reasons names a guard."""
    return f"{omission.function.__name__}: {omission.text}"


def guards_with_reasons() -> set[str]:
    groups = tomllib.loads(REASONS.read_text(encoding="utf-8"))["group"]
    return {guard for group in groups for guard in group["guards"]}


def find_unneeded(omissions: Sequence[Omission]) -> list[Omission]:
    """Select the guards that have no reason, and that the proof does not need."""
    needs = Needs()
    with_reasons = guards_with_reasons()
    return [one for one in omissions if name_of(one) not in with_reasons and needs.is_proved_without(one)]


def check_share(share: Share) -> CheckOutcome:
    """A guard that nothing needs violates no guarantee, so the verdict is then unknown."""
    omissions = list(share.of(one for one in omissions_of(SPEC) if one.kind == "guard"))
    if unneeded := find_unneeded(omissions):
        problems = (f"nothing needs {omission}: delete it, or give a reason in {REASONS.name}" for omission in unneeded)
        return CheckOutcome("unknown", "", "\n".join(problems))
    return CheckOutcome("holds", f"each of {len(omissions)} guards is needed, or has a reason")


def checks() -> Iterator[GuaranteeCheck]:
    """They are lemmas of each guarantee of the proof: they can fail it, but give it no letter."""
    guarantees = dict.fromkeys(map(guarantee_id, EVERY_SIZE.clauses))
    for share in shares_for(SHARES):
        name = f"needed-guards-{SPEC.name}-{share.number + 1}"
        yield GuaranteeCheck(
            name=name,
            group=name,
            command="logproof verify REP-1 --deep",
            evidence=tuple(Evidence(guarantee, "P", LEMMA, EVERY_SIZE.name) for guarantee in guarantees),
            run=partial(check_share, share),
            effort="deep",
        )
