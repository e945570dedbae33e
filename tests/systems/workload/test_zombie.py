"""A producer whose place another one has taken: it must be refused, and if it is not, the history shows it."""

from __future__ import annotations

from pathlib import Path

import pytest

from logproof.checkers.history.reading.detect import read_history
from logproof.checkers.results.verdict import EXIT_CODES
from logproof.systems.record.recipe_outcome import check_recording
from logproof.systems.workload.recipes import RECIPES
from tests.systems.messages import run
from tests.systems.toy_log import ToyLog


@pytest.mark.parametrize(("flaw", "code", "findings"), [("none", 0, ()), ("zombie", 1, ("zombie_write",))])
def test_a_zombie_that_writes_is_found(tmp_path: Path, flaw: str, code: int, findings: tuple[str, ...]) -> None:
    result, events = run(ToyLog(flaw), tmp_path / "h", 100, transactional_share=1, takeover_share=0.1)
    outcome = check_recording(RECIPES["zombie-producer"], read_history(tmp_path / "h"))
    assert result.complete
    assert any(event["f"] == "takeover" for event in events)
    assert (EXIT_CODES[outcome.verdict], outcome.findings) == (code, findings)
