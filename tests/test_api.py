"""What `import logproof` offers: every name is there, its examples run, and nothing heavy is loaded before its use."""

from __future__ import annotations

import doctest
import subprocess
import sys
from pathlib import Path

import pytest

import logproof
from logproof import api
from logproof.specs import language

ROOT = Path(__file__).parents[1]


def test_neither_the_package_nor_its_pytest_plugin_loads_anything_heavy() -> None:
    heavy = "{'numpy', 'llvmlite', 'z3', 'msgspec', 'hypothesis', 'psutil'}"
    code = f"import sys, logproof.testing.pytest_plugin; print(sorted({heavy} & set(sys.modules)))"
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=True)  # noqa: S603
    assert done.stdout == "[]\n"


def test_every_name_is_there_and_the_language_is_complete() -> None:
    assert [name for name in logproof.__all__ if not hasattr(logproof, name)] == []
    exported = set(language.__all__) - {"Role"}  # `import *` must not hide the simulator's Role
    assert exported <= set(logproof.__all__) <= set(dir(logproof))
    assert logproof.Spec is language.Spec
    with pytest.raises(AttributeError, match="has no attribute 'exploer'"):
        _ = logproof.exploer  # type: ignore[attr-defined]


def test_examples_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    results = doctest.testmod(api)
    assert results.attempted > 0
    assert results.failed == 0


def test_a_history_without_events_is_refused() -> None:
    with pytest.raises(logproof.UserError, match="has no events"):
        logproof.check_history([])


def test_a_level_that_there_is_not_is_refused() -> None:
    with pytest.raises(logproof.UserError, match="unknown consistency level"):
        logproof.check_history([], level="perfect")
