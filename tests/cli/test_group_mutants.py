"""`logproof simulate groups --mutant all`: which judge finds each known bug of groups, and how small the run becomes.

Which runs show a bug depends on what they draw. So no test expects certain seeds.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from logproof.checkers.runs.known_runs import known_run
from logproof.checkers.runs.known_switches import PARTS
from logproof.checkers.simulation.world.faults import EVENTS
from logproof.cli.simulate import mutants
from logproof.cli.simulate.arguments import GROUP_MUTANTS
from logproof.cli.simulate.mutants import JUDGES, Found, sources
from tests.command_line import logproof, logproof_json

DOCS = Path(__file__).parents[2] / "docs" / "reference-cluster.md"
HEADER = "| bug | published as | found by | events | what is wrong |\n|---|---|---|---|---|\n"
TABLE = re.compile(rf"{re.escape(HEADER)}(\|.*\n)*")
EASY, RUNS = "revocation_forgotten", 50
"""A bug that many runs show, and more than enough of them."""


def row_of(mutant: str) -> str:
    """What the docs say of a bug and of the run that is kept of it."""
    saved = known_run(mutant)
    assert saved is not None
    what = saved.broken.partition("(")[0].partition(",")[0]
    return f"| `{mutant}` | {sources(PARTS[mutant])[mutant]} | {JUDGES[saved.judge]} | {len(saved.plan)} | {what} |\n"


def test_the_docs_have_the_known_bugs_of_groups_with_their_sources(request: pytest.FixtureRequest) -> None:
    """With --rewrite-scenarios, the docs get the new numbers."""
    table = HEADER + "".join(map(row_of, GROUP_MUTANTS))
    if request.config.getoption("--rewrite-scenarios"):
        DOCS.write_text(TABLE.sub(lambda _: table, DOCS.read_text(encoding="utf-8")), encoding="utf-8")
    assert table in DOCS.read_text(encoding="utf-8")


@pytest.mark.slow
def test_a_bug_is_found_and_shrunk(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mutants, "mutants_of", lambda _: (EASY,))
    code, measured = logproof_json("simulate", "groups", "--mutant", "all", "--seeds", RUNS)
    (found,) = (Found(**one) for one in measured["found"])
    assert (code, measured["missed"]) == (0, [])
    assert (found.mutant, found.published_as, found.judge) == (EASY, "KAFKA-16147", "the spec")
    assert found.runs <= RUNS
    assert found.events < EVENTS / 10


def test_bugs_that_no_run_shows_are_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mutants, "mutants_of", lambda _: (EASY,))
    code, lines = logproof("simulate", "groups", "--mutant", "all", "--events", 1)
    assert (code, lines[-1]) == (1, f"nothing is wrong in 1 run with {EASY}")


@pytest.mark.deep
def test_every_bug_is_found_and_shrunk() -> None:
    _, measured = logproof_json("simulate", "groups", "--mutant", "all", "--seeds", 1000, "--workers", 2)
    assert measured["missed"] == []
