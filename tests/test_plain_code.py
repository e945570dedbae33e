"""The source has none of the tricks that save a line and cost the reader."""

import ast

import pytest

from tests.test_source_rules import ROOT, sources

TAKE_ANY_NUMBER = {
    "zip",
    "pack",
    "pack_into",
    "And",
    "Or",
    "max",
    "min",
    "partial",
    "chain",
    "product",
    "upholds",
    "_guarantee",
}


def is_text_or_list(node):
    is_literal = isinstance(node, ast.Constant) and isinstance(node.value, str | bytes)
    return is_literal or isinstance(node, ast.List | ast.Tuple | ast.JoinedStr)


def is_condition(node):
    if isinstance(node, ast.Call):
        return ast.unparse(node.func) in ("bool", "any", "all", "isinstance")
    is_negation = isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not)
    return is_negation or isinstance(node, ast.Compare | ast.BoolOp)


def is_something_or_nothing(node):
    return isinstance(node, ast.IfExp) and any(ast.unparse(side) in ("[]", "()") for side in (node.body, node.orelse))


def multiplies_by_a_condition(node):
    if not (isinstance(node, ast.BinOp) and isinstance(node.op, ast.Mult)):
        return False
    sides = node.left, node.right
    return any(map(is_text_or_list, sides)) and any(map(is_condition, sides))


def loops_over_something_or_nothing(node):
    return isinstance(node, ast.For | ast.comprehension) and is_something_or_nothing(node.iter)


def adds_something_or_nothing(node):
    return isinstance(node, ast.AugAssign) and is_something_or_nothing(node.value)


def names_a_variable_it(node):
    return (isinstance(node, ast.Name) and node.id == "it") or (isinstance(node, ast.arg) and node.arg == "it")


def has_three_assignments_in_one(node):
    is_of_tuples = isinstance(node, ast.Assign) and {type(node.targets[0]), type(node.value)} == {ast.Tuple}
    return is_of_tuples and len(node.value.elts) > 2


def has_unrelated_assignments_in_one(node):
    """A swap, or any other pair of which one value reads a target, must be one statement."""
    if not (isinstance(node, ast.Assign) and {type(node.targets[0]), type(node.value)} == {ast.Tuple}):
        return False
    targets = set(map(ast.unparse, node.targets[0].elts))
    return targets.isdisjoint(map(ast.unparse, ast.walk(node.value)))


def chains_assignments(node):
    return isinstance(node, ast.Assign) and len(node.targets) > 1


def loops_over_a_generator_expression(node):
    return isinstance(node, ast.For) and isinstance(node.iter, ast.GeneratorExp)


def nests_conditional_expressions(node):
    return isinstance(node, ast.IfExp) and sum(isinstance(part, ast.IfExp) for part in ast.walk(node)) > 1


def passes_six_unnamed_values(node):
    """A plain variable names its value, and some functions take any number of like values."""
    if not isinstance(node, ast.Call) or len(node.args) < 6:
        return False
    function = ast.unparse(node.func).split(".")[-1]
    if function in TAKE_ANY_NUMBER or any(isinstance(argument, ast.Starred) for argument in node.args):
        return False
    return sum(not isinstance(argument, ast.Name) for argument in node.args) >= 3


def has_a_docstring_that_needs_another(node):
    is_documented = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef)
    return is_documented and (ast.get_docstring(node) or "").startswith(("The same", "That of", "Those of"))


EXAMPLES = {
    multiplies_by_a_condition: "'s' * (count > 1)",
    loops_over_something_or_nothing: "for line in lines if verbose else (): pass",
    adds_something_or_nothing: "words += [word] if word else []",
    names_a_variable_it: "[it.name for it in topics]",
    has_three_assignments_in_one: "a, b, c = 1, 2, 3",
    has_a_docstring_that_needs_another: "def read(): 'The same for a file.'",
    has_unrelated_assignments_in_one: "low, high = 0, len(log)",
    chains_assignments: "batch = batches[offset] = read()",
    loops_over_a_generator_expression: "for header in (batch.header for batch in log): pass",
    nests_conditional_expressions: "1 if leads else 2 if follows else 3",
    passes_six_unnamed_values: "Member(number, None, 0, 0, (), False)",
}


def places_of(is_trick, modules):
    found = ((path, node) for path, nodes in modules.items() for node in filter(is_trick, nodes))
    return [f"{path}:{getattr(node, 'iter', node).lineno}" for path, node in found]


def packed_statements(text):
    """The first lines of the statements within functions and classes that keep the formatter from spreading them."""
    lines = text.splitlines()
    statements = [node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.stmt)]
    inner = [node for node in statements if node.col_offset > 0 and not hasattr(node, "body")]
    return [node.lineno for node in inner if lines[node.end_lineno - 1].endswith("# fmt: skip")]


@pytest.mark.parametrize("is_trick", EXAMPLES)
def test_no_source(is_trick):
    assert any(map(is_trick, ast.walk(ast.parse(EXAMPLES[is_trick]))))
    assert places_of(is_trick, sources()) == []


def test_only_the_tables_of_a_module_are_packed():
    assert packed_statements("TABLE = 1,  2  # fmt: skip\ndef call():\n    send(1,  2)  # fmt: skip\n") == [3]
    texts = {path: (ROOT / path).read_text(encoding="utf-8") for path in sources()}
    with_skips = {path: text for path, text in texts.items() if "# fmt: skip" in text}
    assert [f"{path}:{line}" for path, text in with_skips.items() for line in packed_statements(text)] == []
