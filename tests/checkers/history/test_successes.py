"""A history that holds says how little has succeeded."""

import json

import logproof


def call(function, outcome):
    return [
        {"process": 0, "type": kind, "f": function, "value": None if (function, kind) == ("read", "invoke") else 1}
        for kind in ("invoke", outcome)
    ]


def during_a_fault(events):
    start, stop = ({"process": "nemesis", "type": "info", "f": name} for name in ("start", "stop"))
    return [start, *events, stop]


def never_happened(folder, events):
    (folder / "history.jsonl").write_text("\n".join(map(json.dumps, events)))
    result = logproof.check_history(folder / "history.jsonl")
    assert result.verdict == "holds"
    return result.scope.as_json().get("never_happened", [])


def test_a_thin_history_names_its_gaps(tmp_path):
    events = call("write", "info") + call("read", "ok") + during_a_fault(call("write", "fail") + call("read", "info"))
    assert never_happened(tmp_path, events) == [
        "a success of most calls (only 1 of 4 succeeded)",
        "a successful write (in 2 calls)",
        "a successful call during a fault (1 of 1 fault: start)",
    ]


def test_a_history_with_successes_has_none(tmp_path):
    events = call("write", "ok") + during_a_fault(call("read", "ok") + call("write", "fail"))
    assert never_happened(tmp_path, events) == []
