"""However trusted code reaches a function or a number, an edit of that changes the fingerprint, or is refused."""

import importlib.util
import sys

import pytest

from logproof.checkers.prove.programs.fingerprints import fingerprint
from logproof.checkers.prove.translation.shapes import Unsupported

HEAD = """
import contextlib, dataclasses, enum, functools, typing
LIMIT = {number}
def inner():
    return LIMIT
"""
UNDERSTOOD = [
    "@functools.cache\ndef f():\n    return inner()\ndef root():\n    return f()",
    "class C:\n    @staticmethod\n    def f():\n        return inner()\ndef root():\n    return C.f()",
    "class C:\n    @classmethod\n    def f(cls):\n        return inner()\ndef root():\n    return C.f()",
    "class C:\n    def f(self):\n        return self.g()\n    g = staticmethod(inner)\nroot = lambda: C().f()",
    "class B:\n    def f(self):\n        return inner()\nclass C(B):\n    pass\ndef root():\n    return C().f()",
    "class C:\n    @functools.cached_property\n    def f(self):\n        return inner()\ndef root():\n    return C().f",
    "class C:\n    @functools.cache\n    def __call__(self):\n        return inner()\ndef root():\n    return C()()",
    "class C:\n    size = LIMIT\ndef root():\n    return C.size",
    "@dataclasses.dataclass(slots=True)\nclass C:\n    size: int = LIMIT\ndef root():\n    return C().size",
    "class C(typing.NamedTuple):\n    size: int = LIMIT\ndef root():\n    return C().size",
    "class E(enum.Enum):\n    A = LIMIT\ndef root():\n    return E.A.value",
    "f = functools.partial(max, LIMIT)\ndef root():\n    return f(0)",
    "def make(size):\n    def f():\n        return size\n    return f\nroot = make(LIMIT)",
    "def root(f=inner):\n    return f()",
    "TABLE = (inner,)\ndef root():\n    return TABLE[0]()",
    "@contextlib.contextmanager\ndef f():\n    yield inner()\ndef root():\n    with f() as size:\n        return size",
]
REFUSED = [
    "TABLE = dict(f=inner)\ndef root():\n    return TABLE['f']()",
    "class C:\n    def f(self):\n        return inner()\nf = C().f\ndef root():\n    return f()",
    "@functools.singledispatch\ndef f(x):\n    return inner()\ndef root():\n    return f(0)",
    "def root():\n    return globals()['inner']()",
    "def root():\n    from os import sep\n    return sep",
    "def shrink():\n    global LIMIT\n    LIMIT = 0\ndef root():\n    return inner()",
    "def shrink():\n    globals().update(LIMIT=0)\ndef root():\n    return inner()",
    "class C:\n    size = 1\ndef shrink():\n    C.size = 0\ndef root():\n    return C.size",
]


def fingerprint_of(text, file, monkeypatch, number=1):
    file.write_text(HEAD.format(number=number) + text + "\n")
    spec = importlib.util.spec_from_file_location("trusted", file)
    module = importlib.util.module_from_spec(spec)
    monkeypatch.setitem(sys.modules, "trusted", module)
    spec.loader.exec_module(module)
    return fingerprint(module.root)


@pytest.mark.parametrize("text", UNDERSTOOD)
def test_an_edit_behind_any_call_changes_the_fingerprint(text, tmp_path, monkeypatch):
    first, again, edited = (
        fingerprint_of(text, tmp_path / f"version_{index}.py", monkeypatch, number)
        for index, number in enumerate((1, 1, 2))
    )
    assert first == again != edited


@pytest.mark.parametrize("text", REFUSED)
def test_what_is_not_understood_is_refused(text, tmp_path, monkeypatch):
    with pytest.raises(Unsupported):
        fingerprint_of(text, tmp_path / "trusted.py", monkeypatch)


CALLS = """
class C:
    def {method}(self, values):
        return {first}() - {second}(values.{other}(1))
def {one}(*_):
    return 1
def {two}(*_):
    return inner()
def root():
    return C().{method}([1])"""
NAMES = {"method": "total", "one": "a", "two": "b", "first": "a", "second": "b", "other": "count"}


@pytest.mark.parametrize(
    ("before", "after", "is_same"),
    [
        ({}, {"method": "amount", "one": "z", "first": "z"}, True),
        ({}, {"first": "b", "second": "a"}, False),
        ({}, {"one": "b", "two": "a"}, False),
        ({"method": "count"}, {"method": "index", "other": "index"}, False),
    ],
)
def test_only_a_rename_that_keeps_the_meaning_keeps_the_fingerprint(before, after, is_same, tmp_path, monkeypatch):
    old, new = (
        fingerprint_of(CALLS.format(**NAMES | names), tmp_path / f"version_{index}.py", monkeypatch)
        for index, names in enumerate((before, after))
    )
    assert (old == new) == is_same
