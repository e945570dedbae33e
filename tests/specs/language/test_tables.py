"""Constant tables, tuples and sums mean the same plain, compiled and symbolic."""

from __future__ import annotations

import pytest

from logproof.specs.language import OutOfRange, SpecError
from logproof.specs.language.instance import at
from logproof.specs.language.tables import ConstantTable, table_of
from tests.checkers.prove.sampling import states_in_range
from tests.specs.language.scores import SPEC
from tests.specs.language.ways_to_run import compiled_differences, symbolic_figures

STATES = list(states_in_range(at(SPEC), 1, 400))


def test_tables_tuples_and_sums_mean_the_same_compiled() -> None:
    assert compiled_differences(at(SPEC), STATES) == []


def test_tables_tuples_and_sums_mean_the_same_on_symbolic_values() -> None:
    assert symbolic_figures(at(SPEC), STATES[:40]) == (400, 168, 6)


def test_an_index_outside_a_table_is_a_finding() -> None:
    table = table_of(((1, 2), (3, 4)), {})
    assert (table[1][0], table.shape) == (3, (2, 2))
    for index in (-1, 2):
        with pytest.raises(OutOfRange, match=f"index {index} is outside 0..1"):
            table[index]


def test_rows_of_different_lengths_are_refused() -> None:
    with pytest.raises(SpecError, match="the rows of a constant table must have one length"):
        table_of(((1, 2), (3,)), {})


def test_a_table_is_a_tuple_to_other_code() -> None:
    assert list(ConstantTable((1, 2))) == [1, 2]
    assert 2 in ConstantTable((1, 2))
