"""Snapshots at the beginning of a trace and again and again, and a program's own events with the names of steps."""

import json
from random import Random  # noqa: TID251 - always with a seed

import pytest

import logproof
from logproof.systems.traces.contracts.skipped_records import SkippedRecords
from tests.systems.traces.short_traces import check, steps_of

LOADED = "load_snapshot a 500 d; load_snapshot b 500 d; load_snapshot c 400 e"
GOES_ON = "become_leader a 3; append a x 500 3; append b x 500 3; advance_high_watermark a 501"


@pytest.mark.parametrize("partial", [False, True])
@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        (f"{LOADED}; {GOES_ON}; load_snapshot c 501", "holds"),
        (f"{LOADED}; {GOES_ON}; load_snapshot c 502", "violated"),
        (f"load_snapshot a 500 d; load_snapshot b 500 other; {GOES_ON}", "violated"),
        ("load_snapshot c 5 d; restart a 0; restart b 0; become_leader a 1; append a x 0 1", "violated"),
        (f"{LOADED}; become_leader c 3; append c x 400 3", "violated"),
    ],
)
def test_a_trace_may_begin_with_snapshots(text, verdict, partial):
    assert check("majority_contract", text, partial=partial).verdict == verdict


def test_only_a_partial_trace_may_load_older_records_into_empty_logs():
    text = f"restart a 0; restart b 0; restart c 0; {LOADED}; {GOES_ON}"
    assert [check("majority_contract", text, partial=partial).verdict for partial in (False, True)] == [
        "violated",
        "holds",
    ]


STARTED = "load_snapshot a 490 d; restart a 500; load_snapshot b 490 d; restart b 500; load_snapshot c 400 e"


@pytest.mark.parametrize("spec", ["majority_contract", "isr_contract"])
@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        (f"{STARTED}; restart c 500; {GOES_ON}", "holds"),
        (f"{LOADED}; restart c 500; restart a 500; {GOES_ON}", "holds"),
        (f"{STARTED}; restart c 500; {GOES_ON}; restart b 502", "violated"),
        (f"{STARTED}; restart c 450; restart c 510", "violated"),
        (f"{STARTED}; truncate c 400; restart c 510", "violated"),
        (f"restart a 500; restart b 500; {GOES_ON}; load_snapshot c 501; restart c 502", "violated"),
    ],
)
def test_in_a_partial_trace_a_replica_may_find_records_after_its_first_snapshot(spec, text, verdict):
    text = text.replace("advance_high", "append c x 500 3; advance_high") if "restart c 500" in text else text
    assert check(spec, text, partial=True).verdict == verdict


def random_trace(chance):
    """Two replicas commit records of rising epochs. The third loads snapshots, loses records, and appends."""
    steps = ["restart c 0"]
    epochs = []
    end = 0
    for _ in range(25):
        kind = chance.choice(("commit", "commit", "load_snapshot", "restart", "append"))
        if kind == "commit":
            epoch = max(epochs, default=1) + chance.randrange(2)
            appends = (f"append {name} x {len(epochs)} {epoch}" for name in "ab")
            steps += [f"become_leader a {epoch}", *appends, f"advance_high_watermark a {len(epochs) + 1}"]
            epochs.append(epoch)
        elif kind == "append":
            steps.append(f"append c x {end} {chance.randint(0, max(epochs, default=1) + 1)}")
            end += 1
        else:
            end = chance.randint(0, end if kind == "restart" else len(epochs))
            steps.append(f"{kind} c {end}")
    return "; ".join(steps)


@pytest.mark.parametrize("seeds", [range(15), range(15, 300)])
def test_skipping_records_finds_what_copying_them_finds(monkeypatch, seeds):
    def violations():
        results = (check("majority_contract", random_trace(Random(seed))) for seed in seeds)  # noqa: S311 - seeded
        return [[(mismatch.rule, mismatch.places) for mismatch in result.violations] for result in results]

    skipping = violations()
    monkeypatch.setattr(SkippedRecords, "replacements", {})
    assert skipping == violations()
    assert any(rule == "epochs_grow" for found in skipping for rule, _ in found)


OWN_NAMES = ("report_state", "change_voters", "load_snapshot", "assign_offset", "report_status", "load_snapshots")
OWN_FIELDS = ({}, {"role": "follower"}, {"end_offset": "far"}, {"voters": 3}, {"path": "/snapshots/7"}, {"digest": "f"})
COMMITS = "restart c 0; become_leader a 1; append a x 0 1; append b x 0 1; advance_high_watermark a 1"


@pytest.mark.parametrize("key", ["msg", "event", "action"])
@pytest.mark.parametrize(("text", "verdict"), [(COMMITS, "holds"), (f"{COMMITS}; become_leader c 2", "violated")])
def test_own_events_change_no_verdict(tmp_path, key, text, verdict):
    steps = [{key: step["action"], **step["parameters"]} for step in steps_of(text)]
    for name in OWN_NAMES:
        for fields in OWN_FIELDS[1:] if key == "action" else OWN_FIELDS:
            own = {key: name, **({} if key == "action" else {"replica": "b"}), **fields}
            if key != "action" or "end_offset" not in fields:
                path = tmp_path / "trace.jsonl"
                path.write_text("".join(json.dumps(line) + "\n" for line in (*steps[:3], own, *steps[3:])))
                assert logproof.check_trace(path, "majority_contract").verdict == verdict, own
