"""`verify` runs each property of an included spec, or refuses the spec."""

from dataclasses import replace

import pytest

from logproof.checkers.verify import model_checking
from logproof.specs.catalogue import find_spec
from logproof.specs.language import Eventually, SpecError


def is_anything(s):
    return s == s  # noqa: PLR0124 - it names no guarantee, and that is all that matters


def checks_of(spec, monkeypatch):
    monkeypatch.setattr(model_checking, "all_specs", lambda: [spec])
    return {check.name: check for check in model_checking.checks()}


def test_a_property_that_names_no_guarantee_is_checked_for_those_of_its_spec(monkeypatch):
    spec = replace(find_spec("cooperative_rebalance"), liveness=(Eventually("unnamed", is_anything, ()),))
    checks = checks_of(spec, monkeypatch)
    assert "ASSIGN-5" in checks["cooperative_rebalance-liveness"].guarantees
    assert {piece.clause for piece in checks["cooperative_rebalance-liveness"].evidence} == checks[spec.name].guarantees


def test_a_spec_that_names_no_guarantee_is_refused(monkeypatch):
    spec = replace(find_spec("log_order"), invariants=(is_anything,), step_properties=())
    with pytest.raises(SpecError, match="none of is_anything names a guarantee"):
        checks_of(spec, monkeypatch)
