"""A trace in logproof's own form may have keys of its own, whatever their names."""

import json

import pytest

from tests.command_line import logproof

STEPS = [
    ("become_leader", {"replica": "a", "epoch": 1}),
    ("append", {"replica": "a", "record": "x"}),
    ("become_leader", {"replica": "a", "epoch": 2}),
    ("append", {"replica": "a", "record": "y"}),
    ("append", {"replica": "b", "record": "x"}),
    ("append", {"replica": "b", "record": "y"}),
    ("advance_high_watermark", {"replica": "a", "high_watermark": 1}),
]
OWN_KEYS = [
    ("epoch", [1, 1, 2, 2, 2, 2, 2]),
    ("epoch", ["spring"] * 7),
    ("offset", [0, 40, 80, 120, 160, 200, 240]),
    ("log", ["a.log"] * 4 + ["b.log", "b.log", "a.log"]),
    ("time", [7, 6, 5, 4, 3, 2, 1]),
]


def check(folder, steps, key, values):
    lines = ({"action": a, "parameters": p, key: value} for (a, p), value in zip(steps, values, strict=True))
    (folder / "trace.jsonl").write_text("\n".join(map(json.dumps, lines)))
    code, output = logproof("check", folder / "trace.jsonl", "--spec", "isr_contract")
    return code, " ".join(" ".join(output).split())


@pytest.mark.parametrize(("key", "values"), OWN_KEYS)
def test_an_own_key_spoils_no_right_trace_and_mends_no_wrong_one(tmp_path, key, values):
    assert check(tmp_path, STEPS, key, values)[0] == 0
    wrong = [*STEPS[:-1], ("advance_high_watermark", {"replica": "a", "high_watermark": 3})]
    assert check(tmp_path, wrong, key, values)[0] != 0


def test_the_verdict_says_what_a_key_would_have_changed(tmp_path):
    _, text = check(tmp_path, STEPS, *OWN_KEYS[0])
    assert 'epoch=2), is refused; write a parameter inside "parameters"' in text


def test_the_same_key_counts_as_a_parameter(tmp_path):
    steps = [(action, {"epoch": 2} | values if action == "append" else values) for action, values in STEPS]
    steps[1] = "append", {"replica": "a", "record": "x", "epoch": 1}
    assert check(tmp_path, steps, "note", range(7))[0] == 1
