"""Which constants of an edit are made small, where, and to which values."""

import pytest

from logproof.checkers.verify.edits.edit import Edit
from logproof.checkers.verify.edits.limits import limits_of

FILE, OTHER = "model/example.py", "model/other.py"
OLD = "def f(x):\n    y = x + 77\n    return y\n"


def limits(new, old=OLD):
    other = {OTHER: b"KIB = 1 << 10\nSIZE = 4 * KIB  # smallest: 61\n"}
    return limits_of(Edit({FILE: old.encode(), **other}, {FILE: new.encode(), **other}))


@pytest.mark.parametrize(
    ("new", "values"),
    [
        (OLD.replace("return y", "return y[:500]"), {"500": [2, 8, 128]}),
        (OLD.replace("return y", "return y[:20], 8, 1.5e3, True"), {"20": [2, 8]}),
        (OLD.replace("return y", "return y & 2**16 - 1"), {"2 ** 16 - 1": [1, 3, 127]}),
        (OLD.replace("return y", "return y[:500]  # smallest: 10"), {"500": [10, 128]}),
        (OLD.replace("return y", "return y[:61]  # smallest: 61"), {"61": []}),
        (OLD.replace("return y", "return y[:500]  # smallest: few"), {"500": []}),
        ("from logproof.model.other import SIZE as S\n" + OLD.replace("return y", "return S"), {"S": [61, 128]}),
        (OLD + "class Settings:\n    size: int = 100\n", {"100": [2, 8]}),
        (OLD + "class Error(IntEnum):\n    NEW = 100\n", {}),
        (OLD.replace("f(x)", "f(x, size=64)"), {"64": [2, 8]}),
        (OLD.replace("x + 77", "x + 77  # a comment"), {}),
    ],
)
def test_the_large_constants_of_the_changed_lines_get_small_values(new, values):
    assert {limit.text: limit.small_values for limit in limits(new)} == values


def test_a_line_in_which_only_a_function_has_another_name_has_no_new_limit():
    old = "def take(count):\n    return count\ndef f():\n    return take(500)\n"
    assert limits(old.replace("take", "drain"), old) == []
    assert [limit.text for limit in limits(old.replace("take", "drain").replace("500", "400"), old)] == ["400"]


def test_a_literal_that_gets_a_name_is_made_small_in_the_old_code_too():
    (limit,) = limits("STEP = 77\n" + OLD.replace("77", "STEP"))
    assert [span.line for span in limit.new_sources] == [1]
    assert [span.line for span in limit.old_sources] == [2]


def test_an_imported_constant_is_made_small_where_it_is_defined():
    (limit,) = limits("from logproof.model.other import SIZE\n" + OLD.replace("return y", "return y[:SIZE]"))
    assert limit.old_sources == limit.new_sources
    assert [span[:2] for span in limit.new_sources] == [(OTHER, 2)]
