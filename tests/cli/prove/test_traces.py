"""`logproof prove SPEC --max-steps N`: verdicts, exit codes and counterexamples."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.command_line import logproof, logproof_json

BROKEN = ("alter_partition", "--bug", "high_watermark_over_current_isr", "--set", "replicas=2")


def test_a_spec_holds_after_any_number_of_steps_if_the_induction_does() -> None:
    code, found = logproof_json("prove", "log_order", "--max-steps", 7)
    assert (0, "holds", 6, 7) == (code, found["verdict"], found["steps"], found["k"])
    code, lines = logproof("prove", "log_order", "--max-steps", 7)
    assert (0, "holds after any number of steps, by induction over 7 states in a row") == (code, lines[1])


def test_a_search_that_is_too_short_for_a_proof_is_unknown() -> None:
    code, found = logproof_json("prove", "log_order", "--max-steps", 4)
    reason = "no trace of up to 4 steps breaks it; longer ones were not searched"
    assert (2, "unknown", reason, 4) == (code, found["verdict"], found["reason"], found["steps"])


def test_a_proof_of_a_spec_whose_goals_are_not_reached_is_vacuous() -> None:
    code, found = logproof_json("prove", "log_order", "--max-steps", 4, "--property", "no_record_committed_twice")
    assert (2, "vacuous: no trace of up to 4 steps has log_is_full") == (code, found["reason"])


def test_a_counterexample_is_drawn_saved_and_replayed(tmp_path: Path) -> None:
    path = tmp_path / "broken.json"
    code, lines = logproof("prove", *BROKEN, "--max-steps", 6, "--save", path)
    assert (1, "violated: valid_high_watermark, by a counterexample of 5 steps") == (code, lines[2])
    drawing = logproof("replay", path)
    assert (1, lines[5:-1]) == drawing
    assert f"saved: logproof replay {path}" == lines[-1]
    assert "valid_high_watermark is false after step 5" == lines[-2]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--set", "replicas=2"), "--set needs one spec, not 0"),
        (("--max-steps", "3"), "--max-steps needs one spec, not 0"),
        (("log_order", "alter_partition", "--max-steps", "3"), "--max-steps needs one spec, not 2"),
        (("log_order", "--max-steps", "0"), "--max-steps 0: must be 1 or more"),
        (("log_order", "--max-steps", "3", "--deep"), "--deep can't be used with --max-steps"),
        (("log_order", "--max-steps", "3", "--property", "refines x"), "log_order has no property"),
    ],
)
def test_a_wrong_call_says_what_is_right(
    arguments: tuple[str, ...], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert (2, []) == logproof("prove", *arguments)
    assert capsys.readouterr().err.startswith(f"logproof: {message}")


SKIPS = """
from logproof import Eventually, Int, Record, Refinement, Spec

class Counter(Record):
    x = Int(0, 4)

def by_one(s):
    s.x = (s.x + 1) % 4
    return True

def by_two(s):
    s.x = (s.x + 2) % 4
    return True

def is_even(s):
    return s.x % 2 == 0

def same(s, upper):
    upper.x = s.x

UPPER = Spec("ones", "By one.", Counter, lambda s: None, (by_one,))
OTHERS = {"refines": (Refinement(UPPER, same, {}),), "liveness": (Eventually("evens", is_even, ()),)}
SPEC = Spec("twos", "By two.", Counter, lambda s: None, (by_two,), invariants=(is_even,), **OTHERS)
BARE = Spec("twos", "By two.", Counter, lambda s: None, (by_two,), **OTHERS)
"""


def test_refinements_and_liveness_are_checked_unless_they_are_left_out(tmp_path: Path) -> None:
    (tmp_path / "skips.py").write_text(SKIPS)
    for spec in "SPEC", "BARE":
        code, found = logproof_json("prove", f"{tmp_path}/skips.py:{spec}", "--max-steps", 3)
        assert (code, found["property"]) == (1, "refines ones")
    code, lines = logproof("prove", f"{tmp_path}/skips.py:SPEC", "--max-steps", 3, "--no-refine")
    assert (code, lines[2:4]) == (0, ["checked: is_even, evens", "not checked: refines ones"])
    code, found = logproof_json("prove", f"{tmp_path}/skips.py:BARE", "--max-steps", 3, "--no-refine", "--no-liveness")
    assert (2, "unknown", ["refines ones", "evens"]) == (code, found["verdict"], found["not_checked"])
