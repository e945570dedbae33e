"""`logproof simulate counterexamples` tells which judge finds which bug."""

from __future__ import annotations

import pytest

from tests.command_line import logproof, logproof_json

COMMAND = "simulate", "counterexamples", "--bug"


def test_a_bug_that_only_the_spec_finds_is_a_gap() -> None:
    code, lines = logproof(*COMMAND, "fenced_replica_rejoins_isr")
    assert code == 0
    row = next(line for line in lines if line.startswith("fenced_replica_rejoins_isr"))
    assert [cell.strip() for cell in row.split("│")] == [
        "fenced_replica_rejoins_isr", "isr_is_unfenced", "8", "8: controller_alter_partition", "0", "nothing",
    ]  # fmt: skip
    assert "gap: clients see nothing of fenced_replica_rejoins_isr" in lines


def test_a_bug_that_both_judges_find() -> None:
    code, (found,) = logproof_json(*COMMAND, "high_watermark_below_min_isr")
    assert code == 0
    assert (found["found_at"], found["found_without_bug"]) == (found["refused_step"], None)
    assert found["clients"] == ["unseen"]


def test_a_bug_without_a_counterexample_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    assert logproof(*COMMAND, "high_watermark_is_furthest") == (2, [])
    assert "--bug high_watermark_is_furthest: the spec has no counterexample of it" in capsys.readouterr().err
