"""`logproof simulate counterexamples` and `simulate bugs cluster` tell which checker finds which bug."""

from __future__ import annotations

import pytest

from logproof.cli.simulate import bugs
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


def test_a_bug_that_both_checkers_find() -> None:
    code, (found,) = logproof_json(*COMMAND, "high_watermark_below_min_isr")
    assert code == 0
    assert (found["found_at"], found["found_without_bug"]) == (found["refused_step"], None)
    assert found["clients"] == ["unseen"]


def test_a_bug_without_a_counterexample_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    assert logproof(*COMMAND, "high_watermark_is_furthest") == (2, [])
    assert "--bug high_watermark_is_furthest: the spec has no counterexample of it" in capsys.readouterr().err


def test_a_bug_that_random_runs_miss_is_shown_by_its_saved_run(monkeypatch: pytest.MonkeyPatch) -> None:
    row = {"mutant": "deposed_controller_refuses", "spec": "isr_grows_back (saved run)", "clients": "nothing"}
    monkeypatch.setattr(bugs, "bug_names", lambda _: (row["mutant"],))
    assert logproof_json("simulate", "bugs", "cluster") == (0, [row])
    monkeypatch.setattr(bugs, "known_run", lambda _: None)
    assert logproof_json("simulate", "bugs", "cluster") == (1, [row | {"spec": "nothing"}])
