"""Small inputs that once got a wrong result, or none, each with the result that it must get from the command line."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.command_line import logproof

HERE = Path(__file__).parent / "field_inputs"
HOLDS, VIOLATED, NO_VERDICT = 0, 1, 2

SPECS = {
    "abs_of_lowest": (VIOLATED, "violated: is_near, by a counterexample of 2 steps"),
    "assert_with_ids": (VIOLATED, "violated: assertion, by a counterexample of 3 steps"),
    "decorator_dropped": (VIOLATED, "violated: at_most_three, by a counterexample of 0 steps"),
    "field_name_typo": (NO_VERDICT, "field_name_typo.py:14: step: State has no field 'xx'; did you mean 'x'?"),
    "field_without_parentheses": (NO_VERDICT, "State.flag = Bool: a field is declared with parentheses, as in Bool()"),
    "initial_guard_ignored": (HOLDS, "3 distinct states"),
    "many_initial_states": (HOLDS, "1,000,000 distinct states"),
    "maybe_set_of_ids": (HOLDS, "4 distinct states up to symmetry"),
    "missing_comma": (NO_VERDICT, "write actions=(step,), with the comma"),
    "missing_return": (NO_VERDICT, "missing_return.py:17: step: a path ends here without a return"),
    "one_kind_two_counts": (NO_VERDICT, "State.a is of 3 ids of kind 'node', and State.b of 2"),
    "predicate_calls_action": (NO_VERDICT, "write enabled(up, state)"),
    "predicate_default_argument": (HOLDS, "holds: predicate_5, predicate_6"),
    "property_with_wrong_parameters": (NO_VERDICT, "grows: takes s; a step property takes two states"),
    "refinement_mapping_backwards": (NO_VERDICT, "a mapping writes its second parameter"),
    "side_effects": (VIOLATED, "violated: not_three_used, by a counterexample of 3 steps"),
    "sum_overflow": (NO_VERDICT, "sum_overflow.py:21: 9223372036854775808 takes more than 64 bits"),
    "sym_deep": (VIOLATED, "violated: node_2_never_leads, by a counterexample of 51 steps"),
    "sym_step": (VIOLATED, "violated: only_0_resigns, by a counterexample of 2 steps"),
    "symmetry_false_holds": (VIOLATED, "violated: never_the_highest, by a counterexample of 13 steps"),
    "tie_break_by_id": (HOLDS, "724,274 distinct states"),
    "times_lowest": (HOLDS, "3 distinct states"),
}

HISTORIES = {
    "10_log_only_assigned.edn": (NO_VERDICT, "unknown: no operation succeeded that could show a violation"),
    "10_nothing_succeeded.edn": (NO_VERDICT, "unknown: no operation succeeded that could show a violation"),
    "11_error_text_in_log.log": (HOLDS, "holds"),
    "12_reads_from_the_start_again.jsonl": (HOLDS, "holds"),
    "13_long_explanation.edn": (VIOLATED, "the first 403 events are linearizable"),
    "14_unordered_queue.edn": (VIOLATED, "It holds as unordered-queue: use --model unordered-queue."),
    "16_slow_to_hold.edn": (HOLDS, "holds"),
    "1_holds_though_drain_lost_one.edn": (VIOLATED, "the first 5 events are linearizable"),
    "1_register_with_delete.edn": (HOLDS, "holds"),
    "1_set_adds_then_read.edn": (HOLDS, "holds"),
    "2_register_starts_at_0.edn": (VIOLATED, "use --initial 0"),
    "3_read_invoked_with_its_value.edn": (HOLDS, "holds"),
    "4_history.txt": (HOLDS, "holds"),
    "5_jepsen_0.3.11_control.log": (HOLDS, "holds"),
    "5_jepsen_0.3.12.log": (HOLDS, "holds"),
    "6_array.json": (NO_VERDICT, "unknown: no operation succeeded that could show a violation"),
    "7_elle_list_append.edn": (NO_VERDICT, "Elle can check these"),
    "7_elle_reads_in_f_read.edn": (NO_VERDICT, "Elle can check these"),
    "7_elle_without_f.edn": (NO_VERDICT, "Elle can check these"),
    "8_cas_flat_with_key.edn": (HOLDS, "holds"),
    "9_porcupine_operations.jsonl": (HOLDS, "holds"),
    "9_s2_stream.jsonl": (NO_VERDICT, "a history of S2's streams, which no model covers"),
}


DEEP = {"tie_break_by_id"}
"""Those that take some seconds to search."""


def respond(*arguments: str) -> tuple[int, str]:
    """The exit code of a command, and all that it prints."""
    code, lines = logproof(*arguments)
    return code, "\n".join(lines)


def test_every_input_has_its_result() -> None:
    assert set(SPECS) == {path.stem for path in (HERE / "specs").glob("*.py")}
    assert set(HISTORIES) == {path.name for path in (HERE / "histories").iterdir()}


@pytest.mark.parametrize("name", [pytest.param(n, marks=pytest.mark.deep if n in DEEP else ()) for n in SPECS])
def test_a_spec_gets_its_result(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    code, text = respond("explore", f"{HERE / 'specs' / name}.py:SPEC")
    assert (code, SPECS[name][1] in text + capsys.readouterr().err) == (SPECS[name][0], True), text


@pytest.mark.parametrize("name", HISTORIES)
def test_a_history_gets_its_result(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    code, text = respond("check", str(HERE / "histories" / name))
    assert (code, HISTORIES[name][1] in text + capsys.readouterr().err) == (HISTORIES[name][0], True), text


def test_a_core_of_two_operations_is_explained_in_few_lines() -> None:
    _, text = respond("check", str(HERE / "histories" / "13_long_explanation.edn"))
    assert len(text.splitlines()) < 30
