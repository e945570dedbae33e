"""A further file, which only reads a record again, changes no verdict on a log that misbehaves at random."""

import json

import pytest

import logproof
from tests.checkers.history.anomalies.test_plain_rules import Chaos

SHOWING = {132: "unseen", 177: "nonmonotonic_poll", 280: "duplicate", 301: "precommitted_read", 345: "unseen"}
"""Seeds with a finding that needs the rules for failed polls, for sends of unknown outcome, or for whole histories."""


def poll(process, records):
    return [
        {"process": process, "f": "poll", "type": "invoke", "value": [["poll"]]},
        {"process": process, "f": "poll", "type": "ok", "value": [["poll", records]]},
    ]


def write(path, events):
    path.write_text("".join(json.dumps({n: it for n, it in each.items() if n != "invoked"}) + "\n" for each in events))
    return path


def compare(folder, seed):
    """The findings with the further file; None if the history has no record to read again."""
    chaos = Chaos(seed)
    events = chaos.history(6 + seed % 14)
    if seed % 3:
        logs = {key: [[at, it] for at, it in enumerate(log) if it is not None] for key, log in chaos.logs.items()}
        events += poll("last", logs)
    steps = (step for each in events if each["type"] == "ok" and each["f"] in ("txn", "poll") for step in each["value"])
    read = [{key: rows[:1]} for step in steps if step[0] == "poll" for key, rows in step[1].items() if rows]
    if not read:
        return None
    files = [write(folder / "a.jsonl", events), write(folder / "b.jsonl", poll("further", read[0]))]
    both = logproof.check_history(files)
    assert both.verdict == logproof.check_history(files[0]).verdict, seed
    return both.forbidden


@pytest.mark.parametrize("seed", SHOWING)
def test_a_finding_stays(tmp_path, seed):
    assert SHOWING[seed] in compare(tmp_path, seed)


def test_a_log_stays_not_linearizable(tmp_path):
    assert compare(tmp_path, 308) == ()
    notes = logproof.check_history([tmp_path / "a.jsonl", tmp_path / "b.jsonl"]).account.notes
    assert any("a.jsonl is not linearizable by itself" in note for note in notes)


def test_a_further_reader_may_have_the_rest_of_a_transaction(tmp_path):
    events = [
        {"process": 0, "f": "txn", "type": "invoke", "value": [["send", "x", 1], ["send", "y", 2], ["send", "y", 3]]},
        {"process": 0, "f": "txn", "type": "ok",
         "value": [["send", "x", [0, 1]], ["send", "y", [0, 2]], ["send", "y", [1, 3]]]},
        *poll(1, {"x": [[0, 1]], "y": [[1, 3]]}),
    ]  # fmt: skip
    files = [write(tmp_path / "a.jsonl", events), write(tmp_path / "b.jsonl", poll(2, {"y": [[0, 2]]}))]
    assert "torn_transaction" in logproof.check_history(files[0]).forbidden
    assert logproof.check_history(files).verdict == "holds"


@pytest.mark.deep
def test_the_verdict_stays(tmp_path):
    assert sum(compare(tmp_path, seed) is not None for seed in range(450)) > 400
