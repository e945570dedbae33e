"""`logproof check`: verdicts, evidence and exit codes on files as users have them."""

from __future__ import annotations

import gzip
import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from logproof.checkers.verify.histories import MINIMAL, anomaly_evidence, check_recording, load_recordings
from logproof.specs.catalogue.guarantees import GUARANTEES
from tests.checkers.history.anomalies.calls import Event, call
from tests.checkers.history.anomalies.test_minimal import CASES, minimal
from tests.checkers.history.histories import before_account, events
from tests.command_line import logproof

LOST = minimal("lost_write")
KEPT = [*call(0, "send", ("x", "a", 0), ("x", "b", 1)), *call(1, "poll", {"x": [[0, "a"], [1, "b"]]})]
STALE = [
    (0, "invoke", "write", 1),
    (0, "ok", "write", 1),
    (1, "invoke", "read"),
    (1, "ok", "read", 1),
    (0, "invoke", "write", 2),
    (0, "ok", "write", 2),
    (1, "invoke", "read"),
    (1, "ok", "read", 1),
]


def write_events(path: Path, *history: Event) -> Path:
    """A file of these events."""
    lines = [json.dumps({"index": index, **event}) for index, event in enumerate(events(*history))]
    path.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
    return path


def check(*arguments: object) -> tuple[int, list[str]]:
    """The exit code and the lines."""
    return logproof("check", *arguments)


def as_json(*arguments: object) -> tuple[int, dict[str, Any]]:
    """The exit code and the one object."""
    code, lines = check(*arguments, "--json")
    return code, json.loads("\n".join(lines))


def test_a_log_that_keeps_everything_holds(tmp_path: Path) -> None:
    code, found = as_json(write_events(tmp_path / "kept.jsonl", *KEPT))
    assert (code, found["verdict"], found["model"], found["operations"], found["anomalies"]) == (
        0,
        "holds",
        "log",
        2,
        {},
    )
    assert found["linearizability"]["verdict"] == "holds"


def test_a_lost_write_is_shown_with_its_evidence(tmp_path: Path) -> None:
    path = write_events(tmp_path / "lost.jsonl", *LOST)
    code, found = as_json(path)
    assert (code, found["verdict"]) == (1, "violated")
    assert found["anomalies"]["lost_write"] == [CASES["lost_write"].evidence]
    assert "int_send_skip" in found["allowed"]
    code, lines = check(path)
    assert (code, lines[0]) == (1, "violated: 1 of 2 acknowledged messages is gone")
    assert not any("max_read_index" in line for line in lines)
    assert any('value="a", offset=0' in line for line in check(path, "--verbose")[1])


def test_allowed_anomalies_are_marked(tmp_path: Path) -> None:
    aborted = [*call(0, "txn", ("x", "a"), type="fail"), *call(1, "poll", {"x": [[0, "a"]]})]
    path = write_events(tmp_path / "aborted.jsonl", *aborted)
    assert as_json(path)[1]["verdict"] == "violated"
    code, found = as_json(path, "--isolation", "read_uncommitted")
    assert (code, list(found["anomalies"])) == (0, ["aborted_read"])
    assert found["allowed"]["aborted_read"].startswith("with read_uncommitted: ")
    said = ("run", "info", "workload", {"isolation": "read_uncommitted"})
    assert check(write_events(tmp_path / "said.jsonl", said, *aborted))[0] == 0


def test_ends_that_open_transactions_hold_back_do_not_count(tmp_path: Path) -> None:
    behind = [*call(0, "send", ("x", "a", 0)), (1, "invoke", "end_offset", ["x"]), (1, "ok", "end_offset", {"x": 0})]
    seen = call(2, "poll", {"x": [[0, "a"]]})
    strict = ("--fail-on", "staleness")
    assert check(write_events(tmp_path / "plain.jsonl", *behind, *seen), *strict)[0] == 1
    code, lines = check(tmp_path / "plain.jsonl")
    assert (code, lines[0]) == (0, "holds, tolerating stale end offset")
    assert any(line.startswith("  stale end offset (1), tolerated: A client got") for line in lines)
    opened = [(3, "invoke", "txn", [["send", "x", "b"]])]
    path = write_events(tmp_path / "open.jsonl", *opened, *behind, *seen)
    assert check(path, *strict)[0] == 0
    assert check(path, *strict, "--isolation", "read_uncommitted")[0] == 1


def test_a_recording_that_ends_early_may_leave_messages_unseen(tmp_path: Path) -> None:
    seen = [*call(0, "send", ("y", "b", 0)), *call(1, "poll", {"y": [[0, "b"]]})]
    path = write_events(tmp_path / "unseen.jsonl", *minimal("unseen"), *seen)
    assert [check(path)[0], check(path, "--ends-early")[0]] == [1, 0]
    hint = "If the consumers stopped before they had polled everything, use --ends-early."
    assert [hint in check(path, *options)[1] for options in ((), ("--ends-early",))] == [True, False]


def test_a_stale_read_is_explained_and_drawn(tmp_path: Path) -> None:
    path, page = write_events(tmp_path / "stale.jsonl", *STALE), tmp_path / "page.html"
    code, lines = check(path, "--html", page)
    assert (code, lines[0]) == (1, "violated: not linearizable")
    assert before_account(lines)[-1].startswith("index 6, process 1: read -> 1: ")
    assert "No order of the operations explains what they returned." in page.read_text(encoding="utf-8")
    failure = as_json(path)[1]["linearizability"]["failure"]
    assert (failure["prefix"], failure["core"], failure["core_is_minimal"]) == (7, [4, 6], True)


def test_a_history_is_checked_against_a_custom_specification(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    counts = [(0, kind, "increment", value) for value in (1, 3) for kind in ("invoke", "ok")]
    path = write_events(tmp_path / "counts.jsonl", *counts)
    model = f"{Path(__file__).with_name('own_specs.py')}:COUNTER"
    code, lines = check(path, "--model", model)
    assert (code, lines[:2]) == (
        1,
        ["violated: not linearizable", f"{path}: 2 operations of 1 process (counter), --fail-on order"],
    )
    assert "the first 3 events are linearizable" in "\n".join(lines)
    assert check(path, "--model", model, "--set", "limit=2")[0] == 2
    assert "value = 3: must be an integer from -1 to 2, or null" in capsys.readouterr().err
    assert check(path, "--set", "limit=2")[0] == 2
    assert "--set limit=2 needs a spec of your own" in capsys.readouterr().err


COMMITTED = [
    (0, "invoke", "commit", {"x": 1}),
    (0, "ok", "commit", {"x": 1}),
    (0, "invoke", "fetch", ["x"]),
    (0, "ok", "fetch", {"x": 99}),
]


def test_every_model_that_has_the_operations_is_checked(tmp_path: Path) -> None:
    path = write_events(tmp_path / "mixed.jsonl", *KEPT, *COMMITTED, *call(2, "poll", {}))
    code, found = as_json(path)
    assert (code, found["verdict"], found["model"], list(found["others"])) == (1, "violated", "log", ["offsets"])
    assert ["holds", "violated"] == [found["linearizability"]["verdict"], found["others"]["offsets"]["verdict"]]
    assert {} == found["not_judged"]
    lines = check(path)[1]
    about = f"{path}: 5 operations of 3 processes (log, offsets), --fail-on order"
    assert ["violated: not linearizable", about] == lines[:2]
    assert "no acknowledged message is gone: 2 of 2 were polled" in lines
    assert 'Not linearizable as offsets at key "x": the first 7 events are linearizable.' in lines
    code, found = as_json(write_events(tmp_path / "stale.jsonl", *KEPT, *STALE))
    assert (code, found["model"], list(found["others"])) == (1, "log", ["register"])


def test_what_no_model_covers_is_counted(tmp_path: Path) -> None:
    path = write_events(
        tmp_path / "misspelt.jsonl", *STALE[:4], (0, "invoke", "wriet", 2), (0, "ok", "wriet", 2), *STALE[6:]
    )
    code, found = as_json(path)
    assert (code, found["operations"], found["not_judged"]) == (2, 4, {"wriet": 1})
    assert "unknown: operations that no model covers" == check(path)[1][0]
    assert (0, "holds") == (check(path, "--ignore", "wriet")[0], check(path, "--ignore", "wriet")[1][0])
    mixed = write_events(tmp_path / "mixed.jsonl", *KEPT, *COMMITTED)
    assert [*as_json(mixed, "--model", "log")[1]["others"]] == ["offsets"]
    _, found = as_json(mixed, "--model", "log", "--ignore", "commit", "--ignore", "fetch")
    assert found["not_judged"] == {"commit": 1, "fetch": 1}


def test_completions_without_invocations_are_operations(tmp_path: Path) -> None:
    code, found = as_json(write_events(tmp_path / "alone.jsonl", (0, "ok", "read", 9), (0, "ok", "read", 8)))
    assert (code, found["verdict"], found["operations"]) == (1, "violated", 2)


def test_a_model_with_nothing_to_check_is_refused(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = write_events(tmp_path / "stale.jsonl", *STALE, (5, "invoke", "wriet"))
    said = "covers none of the operations of this history: write (register), read (register), wriet (of no model)"
    own = f"{Path(__file__).with_name('own_specs.py')}:COUNTER"
    for model, name in (("mutex", "mutex"), ("log", "log"), (own, "counter")):
        assert check(path, "--model", model) == (2, [])
        assert f"the model {name} {said}" in capsys.readouterr().err


def test_a_model_that_there_is_not_is_refused_with_those_there_are(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert check(write_events(tmp_path / "stale.jsonl", *STALE), "--model", "bank") == (2, [])
    assert "unknown model 'bank'; choose from register, " in capsys.readouterr().err


def test_ambiguous_adds_make_the_verdict_unknown(tmp_path: Path) -> None:
    spoken = [(0, "invoke", "add", 1), (0, "ok", "add", 1), (1, "invoke", "read"), (1, "ok", "read", [1, 1])]
    code, lines = check(write_events(tmp_path / "twice.jsonl", *spoken))
    assert (code, lines[0]) == (2, "unknown: operations that no model covers")
    assert any("a set if every read returned a list without repeated elements" in line for line in lines)


def test_sends_of_which_nothing_tells_the_offset_are_counted(tmp_path: Path) -> None:
    sent = [(0, "invoke", "send", [["send", "x", "c"]]), (0, "ok", "send", [["send", "x", [None, "c"]]])]
    path = write_events(tmp_path / "sent.jsonl", *KEPT, *sent)
    code, found = as_json(path, "--ends-early")
    assert (code, found["linearizability"]["unplaced_sends"]) == (0, 1)
    said = "Not examined: the real-time order of 1 acknowledged send: no operation reveals the offset."
    assert said in "".join(check(path, "--ends-early")[1])
    seen = [*sent, *call(1, "poll", {"x": [[2, "c"]]})]
    assert as_json(write_events(tmp_path / "seen.jsonl", *KEPT, *seen))[1]["linearizability"]["unplaced_sends"] == 0


def test_a_level_says_what_linearizability_leaves_out(tmp_path: Path) -> None:
    inside = [
        (0, "invoke", "txn", [["send", "x", "a"], ["send", "x", "b"]]),
        (0, "ok", "txn", [["send", "x", [1, "a"]], ["send", "x", [0, "b"]]]),
    ]
    path = write_events(tmp_path / "inside.jsonl", *inside, *call(1, "poll", {"x": [[0, "b"], [1, "a"]]}))
    code, found = as_json(path, "--level", "linearizable")
    levels = {v["level"] for v in found["consistency"]["violations"]}
    assert (code, found["linearizability"]["verdict"], "monotonic_writes" in levels) == (1, "holds", True)
    assert any(
        line.startswith("linearizability checks each record") for line in check(path, "--level", "linearizable")[1]
    )


@pytest.mark.parametrize("steps", [1, 1000])
def test_explaining_is_bounded_and_claims_no_more_than_it_knows(steps: int, tmp_path: Path) -> None:
    pending = [(p, "invoke", "write", p % 5) for p in range(8)]
    values = [(9, kind, "write", value) for value in (6, 7, 8, 7, 8) for kind in ("invoke", "ok")]
    path = write_events(tmp_path / "stale.jsonl", *pending, *values, (9, "invoke", "read"), (9, "ok", "read", 6))
    code, reported = as_json(path, "--max-steps", steps)
    assert code == 1
    cut_short = steps == 1
    failure = reported["linearizability"]["failure"]
    assert (not cut_short, not cut_short) == (failure["prefix_is_longest"], failure["core_is_minimal"])
    lines = "\n".join(check(path, "--max-steps", steps)[1])
    assert cut_short == ("at most the first" in lines)
    assert cut_short == ("Fewer may be enough" in lines)
    assert cut_short != ("without any one of them" in lines)


def test_too_few_steps_leave_it_unknown(tmp_path: Path) -> None:
    # values that are not unique, and reads each of which may find what it does, but not all
    pending = [(p, "invoke", "write", p % 2) for p in range(4)]
    reads = [
        (9, kind, "read", value if kind == "ok" else None) for value in (0, 1, 0, 1, 0) for kind in ("invoke", "ok")
    ]
    path = write_events(tmp_path / "stale.jsonl", *pending, *reads)
    code, found = as_json(path, "--max-steps", 1)
    assert (code, found["verdict"]) == (2, "unknown")
    assert "no verdict within 1 configurations" == found["linearizability"]["reason"]
    assert as_json(path)[0] == 1


def test_a_level_of_consistency_can_be_asked_for(tmp_path: Path) -> None:
    behind = [
        *call(0, "send", ("x", "a", 1)),
        *call(0, "send", ("x", "b", 0)),
        *call(1, "poll", {"x": [[0, "b"], [1, "a"]]}),
    ]
    code, found = as_json(write_events(tmp_path / "behind.jsonl", *behind), "--level", "monotonic_writes")
    assert code == 1
    assert [v["level"] for v in found["consistency"]["violations"]] == ["monotonic_writes"]


def test_figures_are_added_when_asked_for(tmp_path: Path) -> None:
    figures = as_json(write_events(tmp_path / "lost.jsonl", *LOST), "--verbose")[1]["figures"]
    assert set(figures) == {"worst_realtime_lag", "consume_counts", "unseen"}


def test_figures_are_there_where_no_offset_is_known(tmp_path: Path) -> None:
    path = write_events(tmp_path / "w.jsonl", *call(0, "send", ("x", "a")))
    assert as_json(path, "--verbose")[1]["figures"] == {
        "worst_realtime_lag": None,
        "consume_counts": {"distribution": {}, "repeated": []},
        "unseen": [{"time": None, "key": "x", "count": 1}],
    }


def test_compressed_histories_are_read(tmp_path: Path) -> None:
    plain = write_events(tmp_path / "lost.jsonl", *LOST)
    packed = tmp_path / "lost.jsonl.gz"
    packed.write_bytes(gzip.compress(plain.read_bytes()))
    assert json.dumps(as_json(packed)[1]).replace(".gz", "") == json.dumps(as_json(plain)[1])


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ('{"process": 0, "type": "done", "f": "send"}\n', "line 1"),
        ("", "has no events"),
    ],
)
def test_what_is_no_history_is_refused(
    text: str, said: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "history.jsonl"
    path.write_text(text, encoding="utf-8")
    assert check(path, "--format", "json-lines") == (2, [])
    error = capsys.readouterr().err
    assert error.startswith(f"logproof: {path}")
    assert said in error


def test_a_file_that_is_not_there_is_refused(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert check(tmp_path / "none.jsonl") == (2, [])
    assert "none.jsonl" in capsys.readouterr().err


# --------------------------------------------------------------------------------------- the recordings that come along


def test_every_anomaly_comes_with_its_minimal_history() -> None:
    there = {recording.name for recording in load_recordings()}
    assert {f"{MINIMAL}{name}" for name in CASES} <= there


def test_recordings_speak_for_guarantees_that_there_are() -> None:
    evidence = anomaly_evidence(load_recordings())
    assert {e.guarantee for e in evidence} <= set(GUARANTEES)
    assert {"REP-1", "LOG-1", "TXN-3"} <= {e.guarantee for e in evidence}


def test_a_recording_that_no_longer_shows_what_it_must_is_a_warning() -> None:
    recording = next(one for one in load_recordings() if one.name == "minimal_lost_write")
    assert check_recording(recording).problem is None
    problem = check_recording(replace(recording, anomalies=("duplicate",))).problem
    assert problem is not None
    assert "anomalies duplicate" in problem
