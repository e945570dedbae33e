"""What the tests themselves write: the generated parts of the manual, and the recorded times of the tests."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from typing import Final

from tools.derived import ROOT, DerivedFiles

TESTS_OF_PAGES: Final = (
    "tests/test_reference.py::test_the_reference_is_up_to_date",
    "tests/test_reference.py::test_counts_are_those_of_the_catalogues",
    "tests/test_specs_page.py",
    "tests/test_docs.py::test_drawings_are_what_the_commands_above_them_print",
    "tests/test_docs.py::test_the_picture_of_the_readme_is_its_counterexample",
    "tests/specs/test_findings_pages.py",
    "tests/systems/formulas/test_models_page.py",
    "tests/cli/test_group_recipes.py::test_the_drawing_in_the_docs_is_what_the_command_prints",
)
"""Each compares a page with the code, and writes that page with `--rewrite-scenarios`."""
OF_PAGES: Final = "derived or not (deep or real)"
FAILED_TEST: Final = re.compile(r"^(?:FAILED|ERROR) (\S+?(?:\[.*?\])?)(?: - .*)?$", re.MULTILINE)
WITHOUT_RECORD: Final = re.compile(r"^no recorded time: (.+)$", re.MULTILINE)


def run_pytest(*arguments: str) -> str:
    """The output of pytest. Raises SystemExit if it could not run the tests at all."""
    command = [sys.executable, "-m", "pytest", "-q", "-n", "0", "-rfE", "--tb=no", "--color=no", *arguments]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)  # noqa: S603 - our own tests
    if done.returncode not in (0, 1):
        raise SystemExit(f"pytest {' '.join(arguments)} has ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def find_outdated_pages() -> list[str]:
    return FAILED_TEST.findall(run_pytest("-m", OF_PAGES, *TESTS_OF_PAGES))


def write_pages(tests: Sequence[str]) -> Iterator[str]:
    for test in FAILED_TEST.findall(run_pytest("-m", OF_PAGES, "--rewrite-scenarios", *tests)):
        yield f"{test} still fails; pytest says why"


def files_of_tests() -> list[str]:
    files = (ROOT / "tests").rglob("test_*.py")
    return sorted(file.relative_to(ROOT).as_posix() for file in files if "files" not in file.parts)


def find_untimed_tests() -> list[str]:
    return WITHOUT_RECORD.findall(run_pytest("--collect-only", "--without-times", "--tier", "ci"))


def record_times(tests: Sequence[str]) -> Iterator[str]:
    for test in FAILED_TEST.findall(run_pytest("--record-times", *tests)):
        yield f"{test} fails"
    yield from exceeded_budgets()


def exceeded_budgets(*files: str) -> Iterator[str]:
    for test in FAILED_TEST.findall(run_pytest("-m", "derived", "-k", "keeps_its_budget", *files)):
        yield f"{test} fails with the new times; make something faster, or move it to a larger budget"


PAGES = DerivedFiles(lambda: TESTS_OF_PAGES, find_outdated_pages, write_pages)
TIMES_OF_TESTS = DerivedFiles(files_of_tests, find_untimed_tests, record_times)
