"""Prints the table with which `.ci/release` ends, from the files that its shards have written to a folder.

It exits with 0 only if nothing has failed, and everything has run or was skipped with a reason.
"""

from __future__ import annotations

import json
import sys
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final, NamedTuple
from xml.etree.ElementTree import Element, parse

PASSED: Final = "passed"
FAILED: Final = "failed"
SKIPPED: Final = "skipped"
NOT_RUN: Final = "not run"
OUTCOMES: Final = PASSED, FAILED, SKIPPED, NOT_RUN
NOT_RUN_MESSAGES: Final = "no shard", "not done within"
NAMED_MAX: Final = 20
"""How many cases are listed for one outcome and one reason."""


class Case(NamedTuple):
    """A check or a test."""

    name: str
    outcome: str
    reason: str = ""


def cases_of_verify(folder: Path) -> list[Case]:
    """The checks, and the verdict on all guarantees, which also needs enough evidence."""
    report = folder / "verify.xml"
    verdict = folder / "verify"
    if not (report.exists() and verdict.exists()):
        return [Case("verify", NOT_RUN)]
    checks = map(case_of_check, parse(report).iter("testcase"))  # noqa: S314 - logproof has written it
    return [*checks, Case("the verdict of verify", verdict.read_text(encoding="utf-8").strip())]


def case_of_check(element: Element) -> Case:
    """A check without a verdict has failed, unless it has not run."""
    name = element.attrib["name"]
    for tag, outcome in {"failure": FAILED, "error": FAILED, "skipped": SKIPPED}.items():
        if (problem := element.find(tag)) is not None:
            reason = problem.attrib["message"]
            return Case(name, NOT_RUN if reason.startswith(NOT_RUN_MESSAGES) else outcome, reason)
    return Case(name, PASSED)


def cases_of_tests(folder: Path) -> list[Case]:
    """The last result of each test that some shard has planned. Each shard plans the tests of all."""
    last: dict[str, Case] = {}
    for path in sorted(folder.glob("tests-*.jsonl")):
        results = (json.loads(line) for line in path.read_text(encoding="utf-8").splitlines() if line.endswith("}"))
        last |= {one["test"]: Case(one["test"], one["outcome"], one.get("reason", "")) for one in results}
    plans = (path.read_text(encoding="utf-8") for path in sorted(folder.glob("tests-*.planned")))
    planned = dict.fromkeys(test for plan in plans for test in plan.splitlines())
    return [last.get(test, Case(test, NOT_RUN)) for test in planned] or [Case("pytest --long", NOT_RUN)]


def table_lines(parts: Mapping[str, Sequence[Case]]) -> Iterator[str]:
    width = max(map(len, parts))
    yield " " * width + "".join(f"{outcome:>9}" for outcome in OUTCOMES)
    for part, cases in parts.items():
        counts = Counter(case.outcome for case in cases)
        yield part.ljust(width) + "".join(f"{counts[outcome]:>9}" for outcome in OUTCOMES)
    names_by_cause: dict[tuple[str, str], list[str]] = {}
    for case in (case for cases in parts.values() for case in cases if case.outcome != PASSED):
        names_by_cause.setdefault((case.outcome, case.reason), []).append(case.name)
    for (outcome, reason), names in sorted(names_by_cause.items()):
        yield f"\n{len(names)} {outcome}{reason and ': '}{reason}"
        yield from (f"    {name}" for name in names[:NAMED_MAX])


def main(folder: Path) -> int:
    parts = {"verify": cases_of_verify(folder), "long tests": cases_of_tests(folder)}
    print("\n".join(table_lines(parts)))
    return int(any(case.outcome in (FAILED, NOT_RUN) for cases in parts.values() for case in cases))


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
