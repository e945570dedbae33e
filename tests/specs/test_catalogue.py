"""Specs and their properties by name."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import replace

import pytest

from logproof.specs.catalogue import NAMES, all_specs, find_modules, find_spec
from logproof.specs.language import SpecError
from logproof.specs.language.properties import first_sentence, properties
from tests.checkers import toys


def test_every_spec_is_found_under_its_own_name() -> None:
    assert tuple(spec.name for spec in all_specs()) == NAMES


def listed(name):
    return f'raise ImportError\nSPEC = Spec(\n    name="{name}",\n    doc="A spec.",\n)\nLISTING = Listing()\n'


def test_a_module_with_a_listing_is_found_without_an_import(tmp_path) -> None:
    (tmp_path / "area").mkdir()
    (tmp_path / "area" / "first.py").write_text(listed("queue"))
    (tmp_path / "second.py").write_text(listed("lock"))
    (tmp_path / "part.py").write_text(listed("part").replace("LISTING", "# LISTING"))
    assert list(find_modules(tmp_path).items()) == [("lock", "second"), ("queue", "area.first")]
    (tmp_path / "third.py").write_text(listed("lock"))
    with pytest.raises(SpecError, match=r"specs\.second and specs\.third both list a spec 'lock'"):
        find_modules(tmp_path)
    (tmp_path / "third.py").write_text("SPEC = spec_of(NAME)\nLISTING = Listing()\n")
    with pytest.raises(SpecError, match=r'specs\.third has a LISTING, so it must have name="\.\.\."'):
        find_modules(tmp_path)


def test_one_spec_is_loaded_without_the_others() -> None:
    code = (
        "import sys; from logproof.specs.catalogue import MODULES, find_spec; find_spec('log_order'); "
        "print(*(name for name, module in MODULES.items() if f'logproof.specs.{module}' in sys.modules))"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)  # noqa: S603
    assert done.stdout == "log_order\n"


def test_a_name_that_is_not_there_is_told_which_are() -> None:
    with pytest.raises(
        SpecError, match=r"^unknown spec 'catalogue'; choose from administration, .*path/to/file\.py:NAME"
    ):
        find_spec("catalogue")


def test_properties_are_listed_by_kind() -> None:
    assert {name: p.kind for name, p in properties(toys.COUNTER).items()} == {
        "below_two": "invariant",
        "by_one": "step",
        "refines upper": "refinement",
    }
    assert [p.kind for p in properties(toys.SWING).values()] == ["liveness"] * 7


def test_two_properties_of_one_name_are_refused() -> None:
    spec = replace(toys.COUNTER, invariants=(toys.below_two, toys.below_two))
    with pytest.raises(
        SpecError, match=r"^counter has two properties named 'below_two'; each needs a name of its own$"
    ):
        properties(spec)


def test_a_property_may_not_take_the_name_of_a_fault() -> None:
    def deadlock(s: toys.Count) -> bool:
        """Be called like what engines find."""
        return s.n >= 0

    with pytest.raises(SpecError, match="two properties named 'deadlock'"):
        properties(replace(toys.COUNTER, invariants=(deadlock,)))


@pytest.mark.parametrize(
    ("doc", "sentence"),
    [
        ("REP-3: it holds.", "REP-3: it holds."),
        ("One\n    line. And another.", "One line."),
        ("KIP 1.5 counts. So it does.", "KIP 1.5 counts."),
        ("", ""),
    ],
)
def test_the_first_sentence_ends_at_its_full_stop(doc: str, sentence: str) -> None:
    assert first_sentence(doc) == sentence
