"""The sentences, titles and sources in the catalogue of guarantees. They count only for a process that reads one.

The catalogue is one table that every check imports. Its texts go from there into fields of `Clause` and `Guarantee`,
and nowhere else. So a process can learn of a text only by reading such a field, and each read passes the descriptor of
that field, also one by `repr`, `==` or `getattr`. `watch` puts a descriptor there that reports the read.
"""

import ast
from collections.abc import Callable, Iterator
from importlib import import_module
from typing import Any, Final

from logproof.checkers.host.cache_key.code import PACKAGE

FILE: Final = "specs/catalogue/guarantees.py"
MODULE: Final = f"{PACKAGE}.specs.catalogue.guarantees"
PART: Final = "<prose>"
"""The name under which the texts count, like the body of a function."""
FIELDS: Final = {"Clause": ("sentence",), "Guarantee": ("statement", "title", "source")}
FLOW: Final = (
    "source=source", "statement=' '.join((clause.sentence for clause in clauses))", "title=title",
)  # fmt: skip
"""All that the file does with the texts. If it does anything else, they count like any other constant."""


def watch(on_read: Callable[[], None]) -> None:
    """Import the catalogue, and report each later read of a text."""
    module = import_module(MODULE)
    for class_name, fields in FIELDS.items():
        owner = getattr(module, class_name)
        for name in fields:
            setattr(owner, name, reporting(vars(owner)[name], on_read))


def reporting(slot: Any, on_read: Callable[[], None]) -> property:
    def read(instance: object) -> Any:
        on_read()
        return slot.__get__(instance)

    return property(read, slot.__set__)


def take_from(tree: ast.Module) -> str:
    """Remove the texts from the syntax tree of the catalogue, and return them."""
    names = {name for fields in FIELDS.values() for name in fields}

    def count_reads(root: ast.AST) -> int:
        nodes = (node for node in ast.walk(root) if isinstance(getattr(node, "ctx", None), ast.Load))
        return sum(getattr(node, "id", None) in names or getattr(node, "attr", None) in names for node in nodes)

    flow = [node for node in ast.walk(tree) if isinstance(node, ast.keyword) and count_reads(node)]
    if tuple(sorted(map(ast.unparse, flow))) != FLOW or count_reads(tree) != len(FLOW):
        return ""
    constants = [node for node in texts_in(tree) if isinstance(node, ast.Constant) and isinstance(node.value, str)]
    texts = repr([constant.value for constant in constants])
    for constant in constants:
        constant.value = ""
    return texts


def texts_in(tree: ast.Module) -> Iterator[ast.expr]:
    for node in ast.walk(tree):
        match node:
            case ast.Call(ast.Name("Clause"), [_, sentence, *_]):
                yield sentence
            case ast.Call(ast.Name("_guarantee"), [title, *_], keywords):
                yield title
                yield from (keyword.value for keyword in keywords if keyword.arg == "source")
