"""Commands of models refuse what makes no sense, and draw what they print."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.command_line import logproof, logproof_json


@pytest.mark.parametrize(
    ("command", "problem"),
    [
        ("queue --rate 180 --service 10ms", "it is stable below 100 arrivals, or with 2 servers"),
        ("queue --rate 1 --service 10ms --servers 2 --room 3", "--room 3 needs --servers 1, not 2"),
        ("durability --lost 2", "the share of failures that lose records is 2; it must be 0 to 1"),
        ("throughput --replicas 4", "4 replicas need as many brokers, but there are 3"),
        ("latency --rate 0", "the rate and the number of replicas must be above 0"),
        ("latency --refused 5", "a share of 5 of the requests is refused; it must be 0 to 0.2"),
        ("latency --batch 1GiB", "records fit into a batch; the limit is 100,000"),
        ("partitions --partitions 10000", "both must be 1 or more, and 10,000 in all at most"),
        ("partitions --key x --serializer int", "is not valid for --serializer int"),
        ("throughput --in-flight 6", "6 requests are in flight; there must be 1 to 5"),
        (
            "queue --rate 1e11 --service 1s --servers 1000000000000",
            "1e+11 busy servers; it must be at most 10,000,000,000",
        ),
    ],
)
def test_what_makes_no_sense_is_refused(command: str, problem: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert (2, []) == logproof("model", *command.split())
    assert problem in capsys.readouterr().err


@pytest.mark.parametrize(
    ("command", "problem"),
    [
        (f"queue --rate 1 --service 1s --servers {10**400}", "must be at most 1e+18"),
        ("queue --rate 1e-320 --service 1s", "'1e-320' must be at least 1e-18"),
        (f"throughput --partitions {10**400}", "must be at most 1e+18"),
        (f"throughput --jitter {10**400}s", "must be at most 1e+18 s"),
        (f"durability --mttr 0.{'0' * 320}1s", "must be at least 1e-18 s"),
    ],
    ids=lambda text: text[:25],
)
def test_numbers_have_a_range(command: str, problem: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        logproof("model", *command.split())
    assert problem in capsys.readouterr().err


@pytest.mark.parametrize(
    "command",
    [
        "queue --rate 80 --service 10ms --servers 1000000000000",
        "queue --rate 1e18 --service 1s --room 3",
        "durability --lost 1e-320",
        "latency --rate 1e18",
        "latency --rate 1e-18 --rtt 0 --jitter 0 --replicas 1000000000000",
        "latency --network 0.000000000000000001B --rtt 30000000000y",
    ],
)
def test_extreme_numbers_give_finite_results(command: str) -> None:
    code, tables = logproof_json("model", *command.split())
    assert (code, "Infinity" in json.dumps(tables)) == (0, False)


def test_causality_refuses_too_many_processes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("logproof.systems.formulas.causality.PROCESSES_MAX", 2)
    events = [{"process": process, "type": "invoke", "f": "write", "value": 1} for process in range(3)]
    (tmp_path / "h.jsonl").write_text("".join(f"{json.dumps(event)}\n" for event in events))
    assert logproof("model", "causality", tmp_path / "h.jsonl") == (2, [])
    assert "3 processes are too many; the limit is 2" in capsys.readouterr().err


def test_json_has_numbers_with_their_units() -> None:
    code, (table,) = logproof_json("model", "queue", "--rate", 80, "--service", "10ms")
    assert (0, 0.8, 0.04) == (code, table["rows"][0]["busy"], round(table["rows"][0]["waiting, in seconds"], 9))


@pytest.mark.deep
@pytest.mark.parametrize("command", ["throughput", "latency --rate 50 --refused 0.2"])
def test_the_same_command_gives_the_same_plot(command: str, tmp_path: Path) -> None:
    pytest.importorskip("matplotlib")
    files = tmp_path / "one.svg", tmp_path / "other.svg"
    for file in files:
        assert 0 == logproof("model", *command.split(), "--plot", file)[0]
    assert files[0].read_bytes() == files[1].read_bytes()
    assert b"<svg" in files[0].read_bytes()
