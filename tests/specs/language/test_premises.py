"""A declaration may test a bound. Only values for which it has got the wrong answer are refused."""

import runpy

import pytest

import logproof
from logproof.reports.spec_proof import scope_of
from logproof.specs.language import SpecError
from logproof.specs.language.instance import at

MODULE = """
from logproof import Int, Record, Spec, ablation, action, bound
import runpy, types
A = bound("a", 3, low=0, high=5, doc="a")
B = bound("b", 4, low=1, high=5, doc="b")
other = types.SimpleNamespace(**runpy.run_path(__file__.replace('top.py', 'other.py')))
frozen = frozendict({4: 1})
BUG = ablation("bug", "A bug.")
def default(size=None):
    return size or 2
ANSWER = TEST
class State(Record):
    end = Int(0, A + B)
@action()
def append(s):
    if s.end == A and not BUG:
        return False
    s.end = min(s.end + 1, A + B)
    return True
def within(s):
    return s.end <= A + B
def initial(s):
    s.end = 0
SPEC = Spec("log", "A log.", State, initial, (append,), invariants=(within,))
"""
OTHER = """
from collections import ChainMap, Counter, UserDict
from fractions import Fraction
from functools import cache
TABLE = {4: 1}
CHAINED = ChainMap({}, TABLE)
class Sizes:
    TABLE = frozendict(TABLE)
    @property
    def table(self):
        return TABLE
def look_up(size):
    return TABLE.get(size)
@cache
def same(size):
    return size
"""


def spec_with(test, folder):
    (folder / "other.py").write_text(OTHER)
    (folder / "top.py").write_text(MODULE.replace("TEST", test))
    return runpy.run_path(str(folder / "top.py"))["SPEC"]


@pytest.mark.parametrize(
    ("test", "wrong"),
    [
        ("A == 1", 1),
        ("1 != A", 1),
        ("not A", 0),
        ("A in (0, 1)", 1),
        ("A + 1 == 2", 1),
        ("A == B", 4),
        ("default(A)", 0),
        ("A in {0, 1}", 1),
        ("{1: 7}.get(A)", 1),
        ("(lambda table: A not in table)({4: 0})", 4),
        ("(lambda a, b: a == b)(A, B)", 4),
        ("frozen.get(A, A)", 4),
        ("A in other.TABLE", 4),
        ("other.Sizes.TABLE.get(A)", 4),
        ("other.look_up(A)", 4),
        ("(A, 'x') in {(4, 'x')}", 4),
        ("A in {4.0}", 4),
        ("A == other.Fraction(4)", 4),
        ("4 in {A}", 4),
        ("{B: 7}.get(A)", 4),
        ("other.CHAINED.get(A)", 4),
    ],
)
def test_a_test_of_a_bound_refuses_the_values_for_which_it_was_wrong(test, wrong, tmp_path):
    spec = spec_with(test, tmp_path)
    assert at(spec, a=2).bounds == {"a": 2, "b": 4}
    with pytest.raises(SpecError, match=r"(top.py:1[01]|other.py:13): .* has no value here: test it inside an action"):
        at(spec, a=wrong)


@pytest.mark.parametrize("helper", ["size == A", "A != size", "size in (A, A + 1)[:1]", "[A, B].index(size)"])
def test_a_helper_may_ask_which_bound_it_has_got(helper, tmp_path):
    assert at(spec_with(f"(lambda size: {helper})(B)", tmp_path), a=4).bounds == {"a": 4, "b": 4}


@pytest.mark.parametrize(
    "use",
    [
        "{A: 1}",
        "len({A, 4})",
        "other.Counter([A, 4])",
        "other.UserDict({4: 1}).get(A)",
        "other.Sizes().table.get(A)",
        "dict(other.TABLE).get(A)",
        "other.TABLE.setdefault(A, 1)",
        "[other.TABLE][0].get(A)",
        "{4}.isdisjoint([A])",
        "{A: 1}.get(2 + 2)",
    ],
)
def test_any_other_use_of_a_bound_as_a_key_is_refused(use, tmp_path):
    with pytest.raises(SpecError, match=r"top.py:11: a is a key of a set or a dict, but has no value here"):
        spec_with(use, tmp_path)


@pytest.mark.parametrize("use", ["str(A)", "f'{A}'", "'%s' % (A + 1)", "'{}'.format(A)", "other.same(str)(A)"])
def test_a_bound_cannot_become_text(use, tmp_path):
    with pytest.raises(SpecError, match=r"top.py:11: .* becomes text, but has no value here"):
        spec_with(f"{{'3': 1}}.get({use})", tmp_path)


def test_an_order_of_bounds_is_refused_with_its_place(tmp_path):
    with pytest.raises(SpecError, match=r"top.py:11: a has no value here: test it inside an action"):
        spec_with("max(A, 2)", tmp_path)


def test_a_cached_helper_may_take_a_bound(tmp_path):
    assert at(spec_with("other.same(A)", tmp_path), a=4).bounds == {"a": 4, "b": 4}


def test_a_bound_may_be_the_key_of_a_table(tmp_path):
    assert at(spec_with("{A: 1, B: 2}[A]", tmp_path), a=1).bounds == {"a": 1, "b": 4}


@pytest.mark.parametrize("lookup", ["{5: 7}.get(A, 1)", "{5: 1}.get(A)", "{5: 1, 6: 1}.get(A)"])
def test_the_values_of_a_lookup_are_no_keys(lookup, tmp_path):
    assert at(spec_with(lookup, tmp_path), a=1).bounds == {"a": 1, "b": 4}


def test_a_test_of_an_ablation_refuses_the_variant_for_which_it_was_wrong(tmp_path):
    spec = spec_with("BUG == True", tmp_path)
    assert not at(spec).active_ablations
    with pytest.raises(SpecError, match="ablation bug has no value here"):
        at(spec, "bug")


def test_an_action_outside_an_instance_has_no_bounds(tmp_path):
    spec = spec_with("0", tmp_path)
    with pytest.raises(SpecError, match="a has no value here: call the function of an instance"):
        spec.actions[0](next(at(spec).initial_states()))


@pytest.mark.parametrize(("test", "fixed"), [("default(B)", {}), ("default(A)", {"a": 3}), ("B == 9", {"b": 4})])
def test_a_proof_leaves_a_bound_open_only_if_the_answer_is_right_for_every_size(test, fixed, tmp_path):
    assert logproof.assert_proved(spec_with(test, tmp_path)).fixed == fixed


@pytest.mark.parametrize(("comparison", "scope"), [("==", "for any a, b with a != b"), ("is", "for every size")])
def test_a_proof_says_which_bounds_a_helper_has_taken_to_differ(comparison, scope, tmp_path):
    proof = logproof.assert_proved(spec_with(f"(lambda acks: 0 if acks {comparison} B else 1)(A)", tmp_path))
    assert (scope_of(proof), proof.is_for_every_size) == (scope, comparison == "is")
