"""Rules for the source that import-linter and ruff do not state. Each test lists all offenders."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import cast

import pytest

from tests.long_tests import ask_git

ROOT = Path(__file__).parents[1]
PACKAGES = ("logproof", "reports", "systems", "checkers", "specs", "model")
FUNCTION_LINES_MAX = 45
EXAMPLES = {
    *(Path("logproof/testing", name) for name in ("replicated_log", "own_scenarios")),
    *(Path("systems", tool, "example") for tool in ("applications", "assignors", "nodes")),
}
"""Projects as a user would write them, which import what users import."""
TESTS_OF_THE_WHOLE = set(map(Path, ("", "benchmarks", "guarantees", "guarantees/conformance", "mutation", "released")))
"""Folders of tests that belong to no package."""
CLOCKS_AND_CHANCE = {"time", "datetime", "random", "secrets"}
OWNERS = {
    ("checkers/host/clock.py", "time"),
    ("checkers/host/files/atomic_write.py", "secrets"),
    ("systems/event_loop/world.py", "random"),
    ("systems/event_loop/stalls.py", "time"),
    ("systems/event_loop/kept_clocks.py", "datetime"),
    *(("systems/event_loop/replacements.py", name) for name in ("time", "datetime", "random")),
    ("checkers/history/formats/call_fields.py", "datetime"),
    ("systems/traces/logged_values.py", "datetime"),
    ("systems/wire/codec.py", "datetime"),
    ("systems/reproductions/copying_workers.py", "datetime"),
}
"""The modules that own the clock and chance, real or virtual. The last four only parse times or have durations."""
LOADERS_OF_CODE = {"pickle", "marshal", "shelve", "dill"}
RUNNERS_OF_CODE = {"eval", "exec", "compile", "__import__"}
RUN_SPECS = {
    "checkers/compiler/translation/source.py",
    "checkers/compiler/translation/overflow.py",
    "checkers/counterexample/conditions.py",
    "checkers/explore/omissions.py",
    "checkers/explore/property_parts/parts.py",
    "checkers/verify/edits/rewriting.py",
    "checkers/prove/mining/atoms.py",
    "specs/language/generated.py",
    "systems/traces/split_properties.py",
}
"""The modules that compile functions of a spec, which Python has run already, calls of such functions, invariants
guessed from its fields, or another version of the model."""
LOOK_UP_BY_NAME = {"getattr", "setattr", "attrgetter", "methodcaller"}
CHECK_THEIR_FIELDS = {
    "model/declarations/settings.py",
    "model/log/config.py",
    "systems/formulas/capacity.py",
    "model/theory/durability.py",
}
"""The modules of the model that go over the numbers in their own settings."""


@cache
def sources() -> dict[str, list[ast.AST]]:
    """The nodes of every module of the packages, by its path. The first node of each is the module."""
    paths = sorted(
        path
        for package in PACKAGES
        for path in (ROOT / package).rglob("*.py")
        if path.parent.relative_to(ROOT) not in EXAMPLES
    )
    return {
        path.relative_to(ROOT).as_posix(): list(ast.walk(ast.parse(path.read_text(encoding="utf-8")))) for path in paths
    }


def imported(nodes: Iterable[ast.AST]) -> Iterator[str]:
    """The names of all modules that a module imports from, anywhere in it."""
    for node in nodes:
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            assert node.level == 0, "imports are absolute"
            yield from (
                f"{node.module}.{alias.name}" if node.module == "logproof" else str(node.module) for alias in node.names
            )


def called(nodes: Iterable[ast.AST]) -> Iterator[str]:
    """The bare names that a module calls."""
    for node in nodes:
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
            yield node.func.id


def test_the_parts_are_imported_through_logproof() -> None:
    wrong = [
        f"{path} imports {name}"
        for path, nodes in sources().items()
        for name in imported(nodes)
        if name.partition(".")[0] in {*PACKAGES[1:], "tests"}
    ]
    assert wrong == [], "\n".join(wrong)


def test_clocks_chance_and_code_are_left_to_the_modules_that_own_them() -> None:
    wrong = [
        f"{path} imports {name}"
        for path, nodes in sources().items()
        for name in {name.partition(".")[0] for name in imported(nodes)}
        if name in LOADERS_OF_CODE or (name in CLOCKS_AND_CHANCE and (path, name) not in OWNERS)
    ]
    running = [
        f"{path} calls {name}"
        for path, nodes in sources().items()
        for name in RUNNERS_OF_CODE.intersection(called(nodes))
        if path not in RUN_SPECS or name not in {"exec", "compile"}
    ]
    assert wrong + running == [], "\n".join(wrong + running)


def test_the_model_calls_nothing_that_it_has_looked_up_by_name() -> None:
    """Neither mypy nor an editor can follow that. Events and requests have tables of handlers."""
    wrong = [
        f"{path} calls {name}"
        for path, nodes in sources().items()
        for name in LOOK_UP_BY_NAME.intersection(called(nodes))
        if path.startswith("model/") and path not in CHECK_THEIR_FIELDS
    ]
    assert wrong == [], "\n".join(wrong)


def optional_attributes(nodes: Iterable[ast.AST]) -> Iterator[tuple[int, str]]:
    """The line and the name of each `hasattr`, and of each `getattr` with a default."""
    for node in nodes:
        match node:
            case ast.Call(ast.Name("hasattr"), [_, ast.Constant(str(name))]) | ast.Call(
                ast.Name("getattr"), [_, ast.Constant(str(name)), _]
            ):
                yield node.lineno, name


def test_no_checker_asks_by_a_string_for_an_attribute_that_is_gone() -> None:
    """An editor's rename leaves strings as they are. These calls would then find nothing, and raise no error."""
    used = {node.attr for nodes in sources().values() for node in nodes if isinstance(node, ast.Attribute)}
    wrong = [
        f"{path}:{line} asks for `{name}`, which nothing has any more; rename it there too"
        for path, nodes in sources().items()
        if path.startswith(("checkers/reference/", "checkers/simulator/"))
        for line, name in optional_attributes(nodes)
        if name not in used and not name.startswith("_")
    ]
    assert wrong == [], "\n".join(wrong)


def test_modules_say_what_they_are_and_functions_stay_short() -> None:
    wrong = [
        f"{path} has no docstring"
        for path, nodes in sources().items()
        if not ast.get_docstring(cast("ast.Module", nodes[0]))
    ]
    for path, nodes in sources().items():
        functions = [n for n in nodes if isinstance(n, ast.FunctionDef | ast.AsyncFunctionDef)]
        wrong += [f"{path}: {f.name} has {lines_of(f)} lines" for f in functions if lines_of(f) > FUNCTION_LINES_MAX]
    assert wrong == [], "\n".join(wrong)


def test_only_the_module_of_reports_asks_whether_json_is_wanted():
    asking = {
        path
        for path, nodes in sources().items()
        for node in nodes
        if isinstance(node, ast.Attribute) and node.attr == "json" and isinstance(node.ctx, ast.Load)
        if ast.unparse(node.value).endswith("arguments")
    }
    assert asking == {"logproof/cli/report.py"}


def lines_of(function: ast.FunctionDef | ast.AsyncFunctionDef) -> int:
    """The lines of a function, its docstring not counted."""
    first = function.body[0]
    has_docstring = isinstance(first, ast.Expr) and isinstance(first.value, ast.Constant)
    docstring = (first.end_lineno or first.lineno) - first.lineno + 1 if has_docstring else 0
    return (function.end_lineno or function.lineno) - function.lineno + 1 - docstring


def test_every_directory_of_code_is_a_package() -> None:
    there = {path.name for path in ROOT.iterdir() if path.is_dir() and any(path.glob("*.py"))}
    assert there - {"tests", "tools"} == set(PACKAGES)


def test_tests_are_in_the_same_folders_as_what_they_test() -> None:
    files = [path.relative_to(ROOT / "tests") for path in (ROOT / "tests").rglob("*.py")]
    files = [file for file in files if not file.is_relative_to("released") or len(file.parts) == 2]  # not their files
    packages = {Path(path).parent for path in sources()} | EXAMPLES
    packages |= {package.relative_to("logproof") for package in packages if package.is_relative_to("logproof")}
    with_tests = {file.parent for file in files if file.name.startswith("test_")}
    in_use = {folder for file in files if file.name != "__init__.py" for folder in file.parents}
    wrong = [f"there is tests/{folder}, but no {folder}" for folder in with_tests - packages - TESTS_OF_THE_WHOLE]
    wrong += [f"tests/{folder} is empty" for folder in {file.parent for file in files} - in_use]
    assert wrong == [], "\n".join(wrong)


def test_no_output_of_a_command_is_committed_at_the_top_of_the_tree() -> None:
    """Commands save failing runs in the current directory, and a run may show a fault that is not yet public."""
    tracked = ask_git(ROOT, "ls-files")
    if not tracked:
        pytest.skip("this is no git checkout")
    folders = {*PACKAGES, ".ci", ".github", "docs", "tests", "tools"}
    files = {".gitignore", ".python-version", "CHANGELOG.md", "README.md", "pyproject.toml"}
    assert {Path(name).parts[0] for name in tracked} == folders | files


def late_imports(nodes: Iterable[ast.AST]) -> Iterator[int]:
    """The lines of the imports that are within a function, or depend on `TYPE_CHECKING`."""
    for node in nodes:
        is_for_types = isinstance(node, ast.If) and "TYPE_CHECKING" in ast.unparse(node.test)
        if is_for_types or isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield from (inner.lineno for inner in ast.walk(node) if isinstance(inner, ast.Import | ast.ImportFrom))


def test_a_late_import_is_a_lazy_import() -> None:
    """Unlike the rule of ruff, this one can't be suppressed."""
    sample = "def run():\n    import a\nif typing.TYPE_CHECKING:\n    from b import c\nlazy import d"
    assert list(late_imports(ast.walk(ast.parse(sample)))) == [2, 4]
    wrong = [
        f"{path}:{line}: write `lazy import` or `lazy from` at the top of the file"
        for path, nodes in sources().items()
        for line in late_imports(nodes)
    ]
    assert wrong == [], "\n".join(wrong)
