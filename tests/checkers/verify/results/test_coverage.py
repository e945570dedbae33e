"""Which guarantees the evidence supports: by the docstrings of a spec's properties, and by what each check says."""

from __future__ import annotations

from dataclasses import replace

import pytest

from logproof.checkers.verify.check import Evidence
from logproof.checkers.verify.model_checking import evidence_of
from logproof.checkers.verify.results.coverage import coverage
from logproof.specs.catalogue import all_specs
from logproof.specs.catalogue.guarantees import GUARANTEES
from logproof.specs.language import Eventually, SpecError
from logproof.specs.language.instance import variants
from logproof.specs.language.properties import properties
from logproof.specs.replication.small.isr.protocol import SPEC
from tests.checkers import toys


def test_every_evidence_names_a_guarantee_and_a_property_that_is_there() -> None:
    evidence = [(one, spec) for spec in all_specs() for one in evidence_of(spec)]
    assert evidence
    for one, spec in evidence:
        assert one.guarantee in GUARANTEES
        assert (one.subject, one.property in properties(spec)) == (spec.name, True)


def test_every_variant_is_caught_by_the_evidence_that_names_it() -> None:
    for spec in all_specs():
        breaks = {(e.breaks, name) for name, variant in variants(spec).items() for e in variant.expects}
        for one in evidence_of(spec):
            assert {(one.property, name) for name in one.catches} <= breaks


def test_the_docstring_of_a_property_is_its_evidence() -> None:
    found = {(e.guarantee, e.property): e for e in evidence_of(SPEC)}
    strong_isr = found["REP-3", "strong_isr"]
    assert (strong_isr.kind, strong_isr.subject) == ("E", "replication")
    assert "truncate_to_own_high_watermark" in strong_isr.catches
    assert ("LOG-3", "replicas_agree_below_high_watermark") in found


def test_a_property_may_speak_for_several_guarantees_or_for_none() -> None:
    def both(s: toys.Count) -> bool:
        """LOG-1, REP-2: both."""
        return s.n >= 0

    def neither(s: toys.Count) -> bool:
        """KIP-320: is no guarantee."""
        return s.n >= 0

    spec = replace(toys.COUNTER, invariants=(both, neither), step_properties=(), refines=())
    assert [(e.guarantee, e.property) for e in evidence_of(spec)] == [("LOG-1", "both"), ("REP-2", "both")]


def test_liveness_names_its_guarantee_at_its_goal() -> None:
    def grows_back(s: toys.Count) -> bool:
        """REP-8: the ISR is whole."""
        return s.n > 0

    spec = replace(
        toys.COUNTER, invariants=(), step_properties=(), refines=(), liveness=(Eventually("whole", grows_back, ()),)
    )
    assert evidence_of(spec) == (Evidence("REP-8", "E", "counter", "whole"),)


def test_a_docstring_that_names_no_guarantee_of_ours_is_refused() -> None:
    def wrong(s: toys.Count) -> bool:
        """REP-99: does not exist."""
        return s.n >= 0

    with pytest.raises(
        SpecError, match=r"^counter\.wrong: its docstring names REP-99, which is no guarantee or clause$"
    ):
        evidence_of(replace(toys.COUNTER, invariants=(wrong,)))


def test_missing_evidence_is_shown_as_missing() -> None:
    covered = {c.guarantee.id: c for c in coverage([Evidence("REP-3", "E", "replication", "strong_isr")], {})}
    assert list(covered) == list(GUARANTEES)
    assert covered["REP-3"].missing == ("P", "S")
    assert covered["REP-4"].missing == ("E", "S")
    assert covered["REP-3"].evidence == (Evidence("REP-3", "E", "replication", "strong_isr"),)


def test_evidence_for_what_is_no_guarantee_is_refused() -> None:
    with pytest.raises(SpecError, match=r"^model\.x: REP-99 is no guarantee or clause$"):
        coverage([Evidence("REP-99", "S", "model", "x")], {})
