"""A failing run of the cluster is saved, and replayed by one command. A damaged file is refused."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import fields
from pathlib import Path
from typing import Any

import pytest

from logproof.checkers.simulator.reproduce import Search
from logproof.checkers.simulator.saved.file import known_run, save
from logproof.checkers.simulator.scenario import WITHOUT_SPECS
from logproof.model.cluster.settings import Settings
from tests.command_line import logproof, logproof_json

RELEASED = Path(__file__).parents[1] / "released" / "5e26a40" / "files"
COMMAND = "simulate", "cluster", "--seeds", 20, "--bug", "stale_fetch_response"


@pytest.fixture(scope="module")
def saved(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A run that has gone on from a wrong step to a property of the spec."""
    file = tmp_path_factory.mktemp("run") / "run.json"
    assert logproof(*COMMAND, "--save", file)[0] == 1
    return file


def test_a_saved_run_replays_to_the_same_violation(saved: Path) -> None:
    code, lines = logproof("replay", saved)
    run = json.loads(saved.read_bytes())
    assert code == 1
    assert lines[0] == "violated: LOG-3 (log_matching) at t-0"
    assert run["property"] == "log_matching"
    assert [name for name, is_on in run["settings"]["cluster"]["switches"].items() if is_on] == ["stale_fetch_response"]


def test_a_saved_run_has_all_settings_and_the_seed_that_gives_it_again(saved: Path, tmp_path: Path) -> None:
    run, again = json.loads(saved.read_bytes()), tmp_path / "again.json"
    assert (run["format"], run["version"]) == ("logproof-run", 7)
    assert list(run["settings"]["cluster"]) == [field.name for field in fields(Settings)]
    options = [
        word
        for name, value in run["origin"].items()
        if value not in (None, [], "cluster")
        for word in ("--bug" if name == "mutant" else f"--{name}", value)
    ]
    assert logproof("simulate", "cluster", *options, "--save", again)[0] == 1
    assert again.read_bytes() == saved.read_bytes()


@pytest.mark.parametrize(
    ("kind", "code"),
    [("spec", 1), ("clients", 1), ("convergence", 2), pytest.param("quorum", 1, marks=pytest.mark.deep)],
)
def test_the_evidence_of_a_run_outlives_the_cluster(tmp_path: Path, kind: str, code: int) -> None:
    file = tmp_path / "run.json"
    assert logproof("replay", RELEASED / f"run-{kind}.json", "--save", file)[0] == 1
    run = json.loads(file.read_bytes())
    file.write_text(json.dumps(run | {"cluster_version": 0, "settings": {"brokers": 3}, "events": [{"type": "tick"}]}))
    found, lines = logproof("replay", file)
    assert (found, run["property"] in lines[0 if code == 1 else -1]) == (code, True)


def test_a_trace_is_checked_and_not_believed(saved: Path, tmp_path: Path) -> None:
    run, other = json.loads(saved.read_bytes()), tmp_path / "other"
    code = 1
    while code == 1:  # the event that has the wrong step may have further ones
        last = run["trace"]["steps"].pop()
        other.write_text(json.dumps(run))
        code, lines = logproof("replay", other, "--evidence")
    assert last["action"] == "follower_take_response"
    assert (code, "no longer applies: the evidence does not violate" in lines[0]) == (2, True)
    run["trace"]["steps"][0]["changed"] = {}
    other.write_text(json.dumps(run))
    code, lines = logproof("replay", other, "--evidence")
    assert (code, "the evidence does not violate log_matching" in lines[0]) == (2, True)


@pytest.mark.parametrize(
    ("path", "value", "message"),
    [
        (("trace", "bounds", "log_size"), 10**9, "trace.bounds.log_size = 1000000000: must be from 1 to 4096"),
        (("trace", "subject"), "own.py:SPEC", "must be one of whole_replication, quorum"),
        (("trace", "steps", 0, "action"), "vote", "trace.steps[0].action = vote: "),
        (("version",), 8, "version = 8: a newer logproof has written this file"),
    ],
)
def test_damaged_evidence_is_refused(
    saved: Path, capsys: pytest.CaptureFixture[str], path: tuple[str | int, ...], value: object, message: str
) -> None:
    run, other = json.loads(saved.read_bytes()), saved.with_name("damaged.json")
    set_at(*path, to=value)(run)
    other.write_text(json.dumps(run))
    assert logproof("replay", other, "--evidence")[0] == 2
    assert message in capsys.readouterr().err


def test_a_run_with_a_warning_of_clients_can_be_saved(tmp_path: Path) -> None:
    """`simulate` would stop at the step that a spec refuses, so the run has only the other checks."""
    file = tmp_path / "run.json"
    known = known_run("commit_of_prefetched_records")
    save(Search(known.broken, checks=WITHOUT_SPECS).reproduce(known.read_plan()), file)
    assert json.loads(file.read_bytes())["judge"] == "clients"
    assert logproof("replay", file)[0] == 1


def test_a_run_that_only_gets_stuck_can_be_saved(tmp_path: Path) -> None:
    file = tmp_path / "run.json"
    command = "simulate", "cluster", "--events", 200, "--bug", "unfenced_only_at_log_end", "--seeds", 20
    assert logproof(*command, "--save", file)[0] == 1
    run = json.loads(file.read_bytes())
    assert run["judge"] in ("convergence", "time")
    assert len(run["events"]) < 30
    assert logproof("replay", file)[1][0] == f"violated: REP-8 ({run['property']}) at t-0"
    del run["settings"]["cluster"]["switches"]
    file.write_text(json.dumps(run))
    assert logproof("replay", file)[0] == 2


def test_a_run_without_its_bug_no_longer_applies(saved: Path, tmp_path: Path) -> None:
    run, other = json.loads(saved.read_bytes()), tmp_path / "other"
    del run["settings"]["cluster"]["switches"]
    other.write_text(json.dumps(run))
    code, lines = logproof("replay", other)
    assert code == 2
    assert "no longer applies" in lines[0]
    assert "the violation is gone" in " ".join(lines)
    assert json.dumps(run["events"][-1]) in lines[-1]


@pytest.mark.parametrize("writer", [{"version": 5, "logproof": ""}, {"logproof": "0.11.0"}, {"logproof": "9.0.0"}])
def test_a_passing_run_of_another_release_is_not_called_gone(writer, saved: Path, tmp_path: Path) -> None:
    run, other = json.loads(saved.read_bytes()), tmp_path / "other"
    del run["settings"]["cluster"]["switches"]
    other.write_text(json.dumps(run | writer))
    code, lines = logproof("replay", other)
    assert (code, "is gone" in " ".join(lines), "may just no longer reach its bug" in lines[0]) == (2, False, True)


def test_a_run_that_violates_another_property_now_is_not_called_gone(saved: Path, tmp_path: Path, monkeypatch) -> None:
    run, other = json.loads(saved.read_bytes()), tmp_path / "other"
    other.write_text(json.dumps(run | {"property": "another_property"}))
    monkeypatch.setattr("logproof.cli.replay_run.bugs_in", lambda _: [])  # as if the bug were in the code
    code, lines = logproof("replay", other)
    assert (code, "; it violates " in lines[0], "is gone" in lines[0]) == (2, True, False)


def test_a_run_whose_bug_is_still_injected_is_not_said_to_be_repaired(saved: Path, tmp_path: Path) -> None:
    run, other = json.loads(saved.read_bytes()), tmp_path / "other"
    other.write_text(json.dumps(run | {"events": run["events"][:1]}))
    code, lines = logproof("replay", other)
    assert (code, "is still injected, so the run no longer fits" in " ".join(lines)) == (2, True)


def set_at(*path: str | int, to: object) -> Callable[[Any], None]:
    """Damage one value of a file."""

    def damage(run: Any) -> None:
        for part in path[:-1]:
            run = run[part]
        run[path[-1]] = to

    return damage


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (set_at("events", 0, to={"event": "fence", "broker": 0, "at": 0}), "this event is impossible here"),
        (set_at("events", 0, to={"event": "fetch", "partition": 0, "follower": 99, "at": 0}), "is impossible here"),
        (set_at("events", 0, "event", to="vote"), 'events[0].event = "vote": is not an event of the cluster'),
        (set_at("events", 0, to={"event": "elect", "at": 0}), "missing required field `partition`"),
        (set_at("events", 0, "at", to="x"), 'events[0].at = "x": must be an integer'),
        (set_at("settings", "cluster", "brokers", to=1000), "brokers must be from 1 to 8"),
        (set_at("settings", "fetch_sise", to=1), "settings.fetch_sise = 1: unknown field; the fields are "),
        (set_at("settings", "cluster", "switches", "stale_fetch_response", to=1), "= 1: must be true or false"),
        (set_at("kind", to="CLUSTER"), 'kind = "CLUSTER": must be "cluster"'),
        (set_at("judge", to="nobody"), 'judge = "nobody": must be one of spec, '),
        (set_at("verdict", to="holds"), 'verdict = "holds": must be "violated"'),
    ],
)  # fmt: skip
def test_a_damaged_file_is_refused(
    saved: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str], damage: Callable[[Any], None], message: str
) -> None:
    run, other = json.loads(saved.read_bytes()), tmp_path / "other"
    damage(run)
    other.write_text(json.dumps(run))
    assert logproof("replay", other)[0] == 2
    assert message in capsys.readouterr().err


def test_a_run_with_an_impossible_event_is_shown_whole(saved, tmp_path, capsys):
    run, other = json.loads(saved.read_bytes()), tmp_path / "other"
    run["events"].insert(1, {"event": "take_response", "partition": 0, "broker": 0, "at": 0})
    other.write_text(json.dumps(run))
    code, lines = logproof("replay", other)
    assert code == 2
    assert "events[1] = " in capsys.readouterr().err
    assert [json.loads(line.partition(": ")[2]) for line in lines if line.startswith("  events[")] == run["events"]
    assert sum(line.startswith("    steps[") for line in lines) == len(run["trace"]["steps"])


def test_two_workers_print_the_same_as_one() -> None:
    command = "simulate", "cluster", "--seeds", 4, "--events", 200
    assert logproof_json(*command, "--jobs", 2) == logproof_json(*command)


def test_the_page_of_a_run_has_the_command_that_repeats_it(tmp_path):
    page = tmp_path / "run.html"
    _, lines = logproof("simulate", "cluster", "--seeds", 20, "--bug", "append_below_min_isr", "--html", page)
    (command,) = (line.removeprefix("to run it again: ") for line in lines if line.startswith("to run it again: "))
    assert "--bug append_below_min_isr" in command
    assert command in page.read_text(encoding="utf-8")
