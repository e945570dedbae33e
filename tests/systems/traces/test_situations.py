"""A clause counts as examined only if a situation has occurred in which it matters."""

import json

import pytest

from logproof import UserError, check_trace
from logproof.specs.contract_rules import Rule
from logproof.specs.contract_situations import SITUATIONS
from logproof.systems.traces.report import trace_lines
from tests.systems.traces.short_traces import check, steps_of
from tests.tree import ROOT

STARTED = "restart a 0; restart b 0; restart c 0; become_leader a 1"
COMMITTED = f"{STARTED}; append a x; append b x; append c x; advance_high_watermark a 1"
REPLACED = "become_leader b 2; append b z; append c z; advance_high_watermark b 2"
MOVED = "assign m 1 [0]; commit m 1 0 1; assign n 2 [0]"
EXAMPLES = {
    "failover": ("majority", f"{COMMITTED}; become_leader {{}} 2", "b", "a"),
    "lagging_replica": (
        "majority",
        f"{STARTED}; append a x; append b x; append c {{}}; advance_high_watermark a 1; become_leader b 2",
        "y",
        "x",
    ),
    "deposed_leader": ("majority", f"{COMMITTED}; append a y; append {{}} y; become_leader b 2", "c", "b"),
    "inherited_records": ("majority", f"{COMMITTED}; append a y; append {{}} y; become_leader b 2", "b", "c"),
    "restart_after_vote": ("majority", f"{COMMITTED}; become_leader b 2; append {{}} y; restart c 1", "b", "a"),
    "restart_with_records": ("isr", "{}; restart b 0", COMMITTED, f"{STARTED}; become_leader a 2"),
    "divergent_snapshot": (
        "majority",
        f"{COMMITTED}; {{}}; {REPLACED}; load_snapshot a 2",
        "append a y",
        "step_down a",
    ),
    "isr_expansion": ("isr", f"{COMMITTED}; change_isr ['a','b']; change_isr {{}}", "['a','b','c']", "['a']"),
    "small_isr": ("isr", f"{COMMITTED}; change_isr ['a','b'] {{}}", "3", "2"),
    "fenced_broker": ("isr", f"{COMMITTED}; change_isr ['a','b'] 1 {{}}", "['c']", "[]"),
    "partition_move": ("group", "assign m 1 [0]; assign {} 2 [0]", "n", "m"),
    "coordinator_restart": ("group", "expel_all; assign m 1 [0]; {}", "expel_all", "expel m"),
    "late_commit": ("offsets", f"{MOVED}; reject_commit m 1 {{}} 2", "0", "1"),
    "expelled_commit": ("offsets", f"{MOVED}; expel {{}}; reject_commit m 1 0 2", "m", "n"),
}
"""A contract and a trace, with what brings the situation about, and with what just misses it."""


@pytest.mark.parametrize("name", SITUATIONS)
def test_a_situation_is_told_from_a_near_miss(name):
    contract, text, *fillings = EXAMPLES[name]
    results = [check(f"{contract}_contract", text.format(filling)) for filling in fillings]
    assert [(result.verdict, result.situations[name]) for result in results] == [("holds", 1), ("holds", 0)]


def test_each_situation_is_for_clauses_that_a_rule_checks_and_is_in_the_manual():
    page = (ROOT / "docs" / "reference" / "traces.md").read_text(encoding="utf-8")
    for name, situation in SITUATIONS.items():
        assert set(situation.clauses) <= {clause for rule in Rule for clause in rule.clauses}
        assert f"| `{name}` | {situation.sentence} | {', '.join(situation.clauses)} |" in page


def test_fencing_is_examined_only_by_a_late_commit():
    without = check_trace(steps_of(MOVED), "offsets_contract")
    assert without.verdict == "holds"
    assert without.clauses_not_examined["OFF-1.fenced"] == "needs the situation late_commit or expelled_commit"
    assert "situation that never occurred: late_commit" in "\n".join(trace_lines(without))
    late = check_trace(steps_of(f"{MOVED}; reject_commit m 1 0 2"), "offsets_contract")
    assert "OFF-1.fenced" in late.clauses_examined


@pytest.mark.parametrize("name", ["OFF-1.fenced", "late_commit"])
def test_what_is_required_and_was_not_examined_gives_no_verdict(name):
    lacking = check("offsets_contract", MOVED, require=[name])
    assert (lacking.verdict, lacking.reason.startswith(f"required, but not examined: {name} (")) == ("unknown", True)
    assert check("offsets_contract", f"{MOVED}; reject_commit m 1 0 2", require=[name]).verdict == "holds"
    assert check("offsets_contract", f"{MOVED}; commit m 1 0 2", require=[name]).verdict == "violated"


def test_a_clause_of_another_contract_can_not_be_required():
    with pytest.raises(UserError, match="has no action, clause or situation to require by the name 'REP-1'"):
        check("offsets_contract", MOVED, require=["REP-1"])


def test_a_programs_own_event_with_the_name_of_the_step_is_skipped(tmp_path):
    lines = [*steps_of(MOVED), {"msg": "reject_commit", "member": "m", "reason": "stale"}]
    (tmp_path / "log.jsonl").write_text("\n".join(map(json.dumps, lines)))
    assert check_trace(tmp_path / "log.jsonl", "offsets_contract").verdict == "holds"
