"""The spec and the clients both find bugs in the same runs, and neither finds one where there is none."""

from __future__ import annotations

from logproof.checkers.reference.replication.schedules.checker_comparison import Findings, compare_spec_and_clients
from logproof.model.cluster.switches import NO_BUGS, Switches


def test_both_checkers_find_a_bug_that_loses_records() -> None:
    found = compare_spec_and_clients(Switches(high_watermark_is_furthest=True), range(20))
    assert found.spec[1] == "leader_advance_high_watermark"
    assert "unseen" in found.clients[1]


def test_no_checker_finds_anything_without_a_bug() -> None:
    assert compare_spec_and_clients(NO_BUGS, range(3)) == Findings((0, ""), (0, ""))
