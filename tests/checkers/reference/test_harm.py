"""A run that ends at a step that a spec refuses goes on to the harm."""

from __future__ import annotations

import pytest

from logproof.checkers.reference import bugs
from logproof.checkers.simulator.plan import Plan
from logproof.checkers.simulator.reproduce import Search
from logproof.checkers.simulator.saved.file import known_run, save
from logproof.checkers.simulator.shrinking.repair import without_bug
from tools import refresh_known_runs as tool


@pytest.mark.parametrize("name", ["fetch_before_flush", "diverging_fetch_counts", "second_join_refused"])
def test_refreshing_goes_on_from_the_first_wrong_step(name, tmp_path, monkeypatch):
    first = Search().reproduce(known_run(name).read_plan())
    assert not tool.is_harm(first.violation)
    monkeypatch.setattr(bugs, "KNOWN_RUNS", tmp_path)
    path = tmp_path / f"{name}.json"
    save(first, path)
    monkeypatch.setattr(tool, "SHRINK_BUDGET", 0)
    assert tool.refresh(bugs.read_bug(path), is_named=True)
    assert tool.is_harm(bugs.read_bug(path).replay())


@pytest.mark.parametrize("name", ["fetch_before_flush", "voters_changed_before_commit", "diverging_fetch_counts"])
def test_walks_do_no_harm_without_a_bug(name):
    plan = known_run(name).read_plan()
    correct = Plan(without_bug(plan.system, name))
    assert [violation for seed in range(20) for violation in tool.walk(correct, seed).violations] == []
