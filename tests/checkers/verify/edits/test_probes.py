"""Rewritten code does what the plain code does, and each new outcome that its runs lack is named."""

import pytest

from logproof.checkers.verify.edits.edit import Edit
from logproof.checkers.verify.edits.probes import REACHED, missing_marks, probes_of
from logproof.checkers.verify.edits.rewriting import RECORDER, RewrittenModel

FILE = "model/example.py"


def function(body):
    return ("def f(x, switches=None):\n" + "".join(f"    {line}\n" for line in body.splitlines())).encode()


def gaps(old, new, inputs):
    """What is named after some calls of the new function, whose results must be those of the plain source."""
    sources = {FILE: function(new)}
    probes = probes_of(Edit({FILE: function(old)}, sources))
    model = RewrittenModel(sources, probes, {})
    plain, rewritten = {}, {RECORDER: model.recorder}
    exec(sources[FILE], plain)  # noqa: S102 - the source is in this file
    exec(model.code_of(FILE), rewritten)  # noqa: S102 - the source is in this file
    assert list(map(rewritten["f"], inputs)) == list(map(plain["f"], inputs))
    missing = missing_marks(probes, model.recorder.marks)
    return [f"{probes[n].text} {'unreached' if it == REACHED else probes[n].outcomes[it]}" for n, it in missing]


@pytest.mark.parametrize(
    ("new", "inputs", "named"),
    [
        ("return x", [], []),
        ("return x + 1", [], ["f unreached"]),
        ("if x > 9:\n    return min(x, 20)\nreturn x", [1, 2], ["x > 9 is never true"]),
        ("if x > 9:\n    return 0\nreturn x", [1, 10], []),
        ("return 0 < x < 9", [0, 1], ["x < 9 is never false"]),
        ("return 0 < x < 9", [0, 1, 9], []),
        ("items = [x, 5]\nreturn 0 < items.pop(0) < 9, items", [0, 1, 9], []),
        ("return 1 if x and not x & 8 else 0", [0, 1], ["x & 8 is never true"]),
        ("return x or 5", [0, 1], []),
        ("return [n for n in range(x) if n != 7]", [3], ["n != 7 is never false"]),
        ("return min(x, 9)", [1, 9], ["min(x, 9) is never decided by `9`"]),
        ("return max(x, -9, key=abs)", [1, 10], []),
        ("return [1, 2, 3][:x]", [3, 4], ["[1, 2, 3][:x] never leaves out an item at the end"]),
        ("return [1, 2, 3][-x:]", [3], ["[1, 2, 3][-x:] never leaves out an item at the start"]),
        ("items = [1, 2]\ndel items[:-x]\nreturn items", [2], ["items[:-x] never has an item"]),
        ("items = [1, 2]\nitems[x:] = [7]\nreturn items", [1], []),
        ("try:\n    return 1 // x\nexcept ZeroDivisionError:\n    return 0", [1], ["return 0 unreached"]),
        ("assert x < 9\nreturn x", [1], []),
        ("if x and switches.bug:\n    return min(x, 9)\nreturn x", [0], []),
    ],
)
def test_an_outcome_is_named_if_no_run_has_had_it(new, inputs, named):
    assert gaps("return x", new, inputs) == named


def test_a_condition_that_was_only_moved_is_not_named_but_its_copy_is():
    old = "if x > 9:\n    return 0\nreturn x"
    assert gaps(old, "y = x\nfor _ in 'a':\n    if x > 9:\n        return 0\nreturn y", [1]) == []
    assert gaps(old, "if x > 9:\n    return 0\nx += 1\nreturn 1 if x > 9 else x", [1]) == ["x > 9 is never true"]
