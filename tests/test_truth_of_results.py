"""`assert RESULT` passes only if the verdict is "holds"."""

import json

import msgspec
import pytest

import logproof
from logproof.reports.gallery import FOLDER
from logproof.simulator import Scenario, Send, Simulation, cluster_with

VERDICTS = "holds", "violated", "unknown"


def exploration(verdict):
    if verdict == "violated":
        return logproof.explore("alter_partition", ablations=["stale_version_accepted"])
    options = logproof.SearchOptions(max_states=2) if verdict == "unknown" else None
    return logproof.explore("log_order", options=options, log_size=2, max_records=2)


def history(verdict):
    ending = "info" if verdict == "unknown" else "ok"
    events = [
        ("invoke", "write", 1),
        ("ok", "write", 1),
        ("invoke", "read", None),
        (ending, "read", 1 + (verdict != "holds")),
    ]
    return logproof.check_history({"type": kind, "process": 0, "f": f, "value": value} for kind, f, value in events)


def trace(verdict):
    owned = [0], [int(verdict != "violated")]
    steps = [
        {"action": "assign", "parameters": {"member": member, "generation": 1, "partitions": partitions}}
        for member, partitions in zip("ab", owned, strict=True)
    ]
    return logproof.check_trace(steps, "group_contract", require=["revoke"] if verdict == "unknown" else [])


def simulation(verdict):
    system = cluster_with("orders", bug="high_watermark_is_furthest" if verdict == "violated" else None)
    run = Simulation(Scenario(system, workload=[Send(records=3)]))
    run.run_for(50)
    if verdict != "unknown":
        run.heal()
    return run.result


def passes(value):
    try:
        assert value
    except AssertionError:
        return False
    return True


@pytest.mark.parametrize("verdict", VERDICTS)
@pytest.mark.parametrize("check", [exploration, history, trace, simulation])
def test_a_result_and_its_verdict_are_true_only_if_it_holds(check, verdict):
    result = check(verdict)
    assert getattr(result.verdict, "verdict", result.verdict) == verdict
    assert bool(result) == passes(result.verdict) == (verdict == "holds")


def test_the_name_of_a_verdict_is_still_a_text():
    name = history("violated").verdict
    assert [repr(name), f"{name}", json.dumps(name), {"violated": 1}[name]] == [
        "'violated'",
        "violated",
        '"violated"',
        1,
    ]
    assert msgspec.json.encode(name) == b'"violated"'


def test_no_replay_passes_an_assertion():
    replayed = logproof.replay(FOLDER / "alter_partition-stale_version_accepted-valid_high_watermark.json")
    with pytest.raises(AssertionError, match="still violates valid_high_watermark"):
        bool(replayed)
    with pytest.raises(AssertionError, match="no verdict: the counterexample no longer applies: step 1"):
        bool(logproof.Stale(1, "it is not enabled"))
