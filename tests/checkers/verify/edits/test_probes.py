"""Rewritten code does what the plain code does, and new code that its runs lack is named."""

import pytest

from logproof.checkers.verify.edits.edit import Edit
from logproof.checkers.verify.edits.probes import first_unreached, probes_of
from logproof.checkers.verify.edits.rewriting import RECORDER, RewrittenModel

FILE = "model/example.py"


def function(body):
    return ("def f(x, switches=None):\n" + "".join(f"    {line}\n" for line in body.splitlines())).encode()


def gaps(old, new, inputs):
    """What is named after some calls of the new function, whose results must be those of the plain source."""
    sources = {FILE: function(new)}
    probes = probes_of(Edit({FILE: function(old)}, sources))
    model = RewrittenModel(sources, probes, {})
    plain, rewritten = {}, {RECORDER: model.reached.add}
    exec(sources[FILE], plain)  # noqa: S102 - the source is in this file
    exec(model.code_of(FILE), rewritten)  # noqa: S102 - the source is in this file
    assert list(map(rewritten["f"], inputs)) == list(map(plain["f"], inputs))
    return [probe.text for probe in first_unreached(probes, model.reached)]


@pytest.mark.parametrize(
    ("new", "inputs", "named"),
    [
        ("return x", [], []),
        ("return x + 1", [], ["f"]),
        ("if x > 9:\n    x += 1\n    return 0\nreturn x", [1, 2], ["x += 1"]),
        ("if x > 9:\n    return 0\nreturn x", [1, 10], []),
        ("if x > 9:\n    return 0\nelif x:\n    return 1\nreturn x", [0, 10], ["return 1"]),
        ("try:\n    return 1 // x\nexcept ZeroDivisionError:\n    return 0", [1], ["return 0"]),
        ("match x:\n    case 2:\n        return 0\nreturn x", [1], ["return 0"]),
        ("def g():\n    return 0\nreturn x", [1], ["return 0"]),
        ("if x > 9:\n    assert x < 20\nreturn x", [1], []),
        ("if x and switches.bug:\n    return min(x, 9)\nreturn x", [0], []),
    ],
)
def test_new_code_is_named_if_no_run_has_reached_it(new, inputs, named):
    assert gaps("return x", new, inputs) == named


def test_a_statement_that_was_only_moved_is_not_named_but_its_copy_is():
    old = "if x > 9:\n    return 0\nreturn x"
    assert gaps(old, "y = x\nfor _ in 'a':\n    if x > 9:\n        return 0\nreturn y", [1]) == []
    assert gaps(old, "if x > 9:\n    return 0\nif x < 0:\n    return 0\nreturn x", [1]) == ["return 0"]
