"""Compiled functions do what Python does with the same source, or meet the fault that they say."""

from __future__ import annotations

from collections.abc import Callable
from itertools import product
from pathlib import Path
from typing import Any, cast

import numpy as np
import pytest

from logproof.checkers.compiler.llvm import arithmetic, entry
from logproof.checkers.compiler.llvm.arithmetic import LARGEST, SMALLEST
from logproof.checkers.compiler.llvm.kernel import Marked, machine_code
from logproof.checkers.compiler.llvm.kinds import CompileError
from logproof.checkers.results.verdict import UserError

EDGES = (SMALLEST, SMALLEST + 1, -7, -2, -1, 0, 1, 2, 7, 62, 63, 64, LARGEST - 1, LARGEST)


def outcome(function: Callable[..., Any], *arguments: Any) -> Any:
    """What a call comes to."""
    try:
        return function(*arguments)
    except (ArithmeticError, AssertionError, IndexError) as error:
        return type(error)


def of_python(function: Callable[..., Any]) -> Callable[..., Any]:
    """The function as Python runs it."""
    return cast("Marked", function).function


@machine_code
def floor_division(left: int, right: int) -> int:
    """The quotient rounded down."""
    return left // right


@machine_code
def rest(left: int, right: int) -> int:
    """The rest, which has the sign of the divisor."""
    return left % right


@machine_code
def bits(left: int, right: int) -> tuple[int, int, int, int]:
    """Operations on bits."""
    return left & right, left | right, left ^ +right, ~left


@machine_code
def order(left: int, right: int) -> int:
    """Comparisons, in a row and joined."""
    between = left < right <= 7 or not left > right
    return 2 * between + (left == -1 and right) if left >= right else min(left, right, 3) - max(0, left)


@pytest.mark.parametrize("function", [rest, bits, order], ids=["rest", "bits", "order"])
def test_every_pair_of_edge_values_gives_what_python_gives(function: Callable[..., Any]) -> None:
    for left, right in product(EDGES, repeat=2):
        if function is order and abs(left) > 1 << 62:
            continue  # its sums would leave 64 bits, where unchecked arithmetic wraps
        assert outcome(function, left, right) == outcome(of_python(function), left, right), (left, right)


@pytest.mark.parametrize("name", ["quotient", "shift_left", "shift_right"])
def test_checked_arithmetic_is_exact_or_says_that_64_bits_are_too_few(name: str) -> None:
    function: Callable[..., Any] = getattr(arithmetic, name)
    exact = {"quotient": lambda a, b: a // b, "shift_left": lambda a, b: a << b, "shift_right": lambda a, b: a >> b}
    for left, right in product(EDGES, repeat=2):
        if name != "quotient" and (right < 0 or (name == "shift_left" and right > 62)):
            wanted: object = OverflowError
        elif right == 0 and name == "quotient":
            wanted = ZeroDivisionError
        else:
            result = exact[name](left, min(right, 100) if name != "quotient" else right)
            wanted = result if SMALLEST <= result <= LARGEST else OverflowError
        assert outcome(function, left, right) == wanted, (left, right)


def test_division_by_zero_is_a_fault() -> None:
    assert outcome(floor_division, -7, 2) == -4
    assert outcome(floor_division, 7, 0) is ZeroDivisionError


@machine_code
def walk(values: Any, limit: int) -> int:
    """Loops that are left, continued and gone through, downwards, with a variable that the body changes."""
    total = 0
    for k in range(values.shape[0] - 1, -1, -1):
        if values[k] < 0:
            continue
        if total > limit:
            break
        total += values[k]
        k = 100  # noqa: PLW2901 - Python goes on with the next number all the same
    while total % 5:
        total += 1
    return total


def test_loops_run_as_in_python() -> None:
    generator = np.random.default_rng(1)
    for _ in range(50):
        values = generator.integers(-20, 50, generator.integers(0, 9))
        limit = int(generator.integers(0, 100))
        assert walk(values, limit) == of_python(walk)(values, limit)


INNER = np.dtype([("a", np.int8), ("b", np.int8, (2,))])
OUTER = np.dtype([("x", np.int8), ("inner", INNER, (2, 2))])


@machine_code
def equal(records: Any) -> bool:
    """Records that hold arrays of records that hold arrays."""
    return records[0] == records[1]  # type: ignore[no-any-return]


def test_records_are_equal_if_all_that_they_hold_is() -> None:
    records = np.zeros(2, OUTER)
    assert equal(records)
    records[1]["inner"][1, 0]["b"][1] = 1
    assert not equal(records)


@machine_code
def mixed(value: int, word: np.uint64) -> int:
    """A signed and an unsigned number together, which has no meaning that all would expect."""
    return value + word  # type: ignore[no-any-return]


@machine_code
def unknown(value: int) -> int:
    """A name that stands for nothing."""
    return value + nowhere  # type: ignore[name-defined,no-any-return]  # noqa: F821


@pytest.mark.parametrize(
    ("function", "arguments", "why"),
    [
        (mixed, (1, np.uint64(2)), "a signed and an unsigned number meet, in mixed: return value \\+ word"),
        (unknown, (1,), "nowhere has no value, in unknown"),
    ],
    ids=["signs are mixed", "a name has no value"],
)
def test_what_has_no_clear_meaning_is_refused_with_its_place(
    function: Callable[..., Any], arguments: tuple[object, ...], why: str
) -> None:
    with pytest.raises(CompileError, match=why):
        function(*arguments)


def test_code_for_all_processors_is_made_if_asked_for(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path))
    native = entry.toolchain()
    for cached in (entry.toolchain, entry.target_machine, entry.processor):
        monkeypatch.setattr(entry, cached.__name__, cached.__wrapped__)
    monkeypatch.setenv("LOGPROOF_CPU", "generic")
    assert entry.toolchain() != native
    marked = cast("Marked", order)
    compiled = entry.Entry("generic", "order", marked.text, lambda: marked.source)
    assert [compiled(left, right) for left, right in product(EDGES, repeat=2)] == [
        of_python(order)(left, right) for left, right in product(EDGES, repeat=2)
    ]
    monkeypatch.setenv("LOGPROOF_CPU", "z80")
    with pytest.raises(UserError, match=r"^LOGPROOF_CPU=z80: must be generic, or not set"):
        entry.toolchain()


@pytest.mark.parametrize("kept", [0, 10, 30, -1, None], ids=["empty", "in its seal", "its start", "most", "one bit"])
def test_a_damaged_file_in_the_cache_is_compiled_again(monkeypatch, tmp_path, kept):
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path))
    assert entry.Entry("own", "order", order.text, lambda: order.source)(1, 2) == of_python(order)(1, 2)
    (path,) = (tmp_path / "own").iterdir()
    whole = path.read_bytes()
    path.write_bytes(whole[:-99] + bytes([whole[-99] ^ 1]) + whole[-98:] if kept is None else whole[:kept])
    assert entry.Entry("own", "order", order.text, lambda: order.source)(1, 2) == of_python(order)(1, 2)
    assert path.read_bytes() == whole
