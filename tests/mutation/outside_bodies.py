"""Mutants of `model/` whose effect no record of calls shows: they are outside of function bodies, or run only once."""

import ast
from collections import defaultdict
from functools import cache
from typing import NamedTuple

from tests.mutation.mutants import Replace, functions_of, model_files, mutants_of, source_of, tree_with

FALSE_BOOL = "def __bool__(self): return False"


class Edit(NamedTuple):
    """`source` gives the text of the file with the mutant."""

    kind: str
    file: str
    line: int
    source: object


def other_number(node):
    return ast.Constant(not node.value if isinstance(node.value, bool) else int(node.value == 0))


def numbers_in(nodes):
    inner = (node for outer in nodes if outer is not None for node in ast.walk(outer))
    return [node for node in inner if isinstance(node, ast.Constant) and isinstance(node.value, int)]


def assignments_in(owner):
    return [node.value for node in owner.body if isinstance(node, ast.Assign | ast.AnnAssign)]


def changes_of(tree):
    """Each with its kind, a node, and what replaces that node."""
    classes = [node for node in tree.body if isinstance(node, ast.ClassDef)]
    yield from (("constant", node, other_number(node)) for node in numbers_in(assignments_in(tree)))
    for owner in classes:
        yield from (("class body", node, other_number(node)) for node in numbers_in(assignments_in(owner)))
        yield "new method", owner, ast.ClassDef(**{**vars(owner), "body": [*owner.body, *ast.parse(FALSE_BOOL).body]})
        yield from (("removed method", node, ast.Pass()) for node in owner.body if isinstance(node, ast.FunctionDef))
    for function in functions_of(tree).values():
        defaults = *function.args.defaults, *function.args.kw_defaults
        yield from (("default", node, other_number(node)) for node in numbers_in(defaults))
        if function.decorator_list:
            yield "decorator", function, ast.FunctionDef(**{**vars(function), "decorator_list": []})


def source_with(file, number):
    tree = ast.parse(source_of(file))
    _, node, replacement = list(changes_of(tree))[number]
    return ast.unparse(ast.fix_missing_locations(Replace(node, replacement).visit(tree)))


@cache
def names_called_at_import():
    names = set()
    for file in model_files():
        tree = ast.parse(source_of(file))
        for function in functions_of(tree).values():
            function.body = []
        calls = (node.func for node in ast.walk(tree) if isinstance(node, ast.Call))
        names |= {getattr(callee, "id", None) or getattr(callee, "attr", None) for callee in calls}
    return names


def kind_of_body(function):
    if any("cache" in ast.unparse(decorator) for decorator in function.decorator_list):
        return "cached function"
    return "run at import" if function.name in names_called_at_import() else "body"


def edits_by_kind(files):
    """All mutants of some files, also the ordinary ones, whose kind is "body"."""
    edits = defaultdict(list)
    for file in files:
        tree = ast.parse(source_of(file))
        for number, (kind, node, _) in enumerate(changes_of(tree)):
            edits[kind].append(Edit(kind, file, node.lineno, lambda file=file, at=number: source_with(file, at)))
        kinds = {name: kind_of_body(function) for name, function in functions_of(tree).items()}
        for mutant in mutants_of(file, source_of(file)):
            kind = kinds[mutant.function]
            edits[kind].append(Edit(kind, file, mutant.line, lambda mutant=mutant: ast.unparse(tree_with(mutant))))
    return edits
