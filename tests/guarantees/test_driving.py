"""The gate's examples depend on its seed alone."""

import importlib.util
import sys

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.guarantees.driving import OPTIONS, gate_settings, with_gate_seed


def draw_numbers():
    numbers = []

    @gate_settings(max_examples=500)
    @with_gate_seed
    @given(st.integers(7_654_000, 7_655_000))
    def collect(number):
        numbers.append(number)

    collect()
    return numbers


@pytest.mark.skipif(any(OPTIONS.values()), reason="an option replaces the gate's seed")
def test_an_import_by_another_test_does_not_change_the_examples(tmp_path, monkeypatch):
    before = draw_numbers()
    path = tmp_path / "limits.py"
    path.write_text("LIMIT = 7_654_321\n")
    module = importlib.util.module_from_spec(importlib.util.spec_from_file_location("limits", path))
    monkeypatch.setitem(sys.modules, "limits", module)
    assert draw_numbers() == before
