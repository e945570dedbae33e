"""Shards together have each check once, and a merge passes only if shards of this code have passed all checks."""

import json
from argparse import Namespace
from dataclasses import replace
from itertools import chain

import pytest

from logproof.checkers.host.cache_key.derived_values import code_version
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.verify.catalogue import all_checks
from logproof.checkers.verify.check import CheckOutcome
from logproof.checkers.verify.fuzzing import seeds_of
from logproof.checkers.verify.results import shards
from logproof.checkers.verify.results.costs import expected_seconds
from logproof.checkers.verify.results.runner import Result
from logproof.cli.verify_selection import checks_for, select_checks
from logproof.reports.evidence.tally import Tally
from tests.command_line import logproof, logproof_json

SELECTION = "verify", "CAP-1", "--quick", "--jobs", "1"


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_four_shards_have_each_check_once_and_equal_costs():
    checks, _ = select_checks((), "default", pairs="most")
    parts = [shards.checks_of(shards.Shard(number, 4), checks) for number in range(1, 5)]
    assert sorted(check.name for part in parts for check in part) == sorted(check.name for check in checks)
    assert sum(len({check.group for check in part}) for part in parts) == len({check.group for check in checks})
    seconds = [sum(expected_seconds(check.name) for check in part) for part in parts]
    assert max(seconds) < 1.05 * min(seconds)


def test_a_merge_has_the_verdict_of_one_run_but_not_without_a_shard_or_with_other_code(folder):
    for number in (1, 2):
        code, lines = logproof(*SELECTION, "--shard", f"{number}/2")
        assert (code, any("holds" in line for line in lines)) == (0, False)
    code, merged = logproof_json(*SELECTION, "--merge", ".")
    _, whole = logproof_json(*SELECTION)
    assert code == 0
    assert [one["verdict"] for one in merged["guarantees"]] == ["holds"]
    assert merged.keys() == whole.keys()

    code, lines = logproof(*SELECTION, "--merge", "logproof-shard-1-of-2.json")
    assert (code, "is a shard missing" in " ".join(map(str.strip, lines))) == (2, True)

    second = folder / "logproof-shard-2-of-2.json"
    second.write_text(json.dumps(json.loads(second.read_text()) | {"code": "other"}))
    code, lines = logproof(*SELECTION, "--merge", ".")
    assert (code, "is of other code" in " ".join(map(str.strip, lines))) == (2, True)


@pytest.mark.usefixtures("folder")
def test_the_results_of_fuzzers_and_proofs_are_merged():
    selection = "verify", "PART-2", "--quick", "--jobs", "1"
    assert logproof(*selection, "--fresh", "--shard", "1/1")[0] == 0
    assert any(outcome.examined for outcome, _ in shards.read_shard(shards.Shard(1, 1).file).checks.values())
    assert logproof(*selection, "--merge", ".")[0] == 0


def test_a_merge_with_a_smaller_budget_keeps_each_violation(folder, capsys):
    quick, left_out = select_checks(["PART-3"], "quick")
    passes = [Result(check, CheckOutcome("holds", "fine")) for check in quick]
    violation = CheckOutcome("violated", "", "a key has moved", breaks="PART-3")
    merge = "verify", "PART-3", "--quick", "--merge", "shard"
    shards.write_shard(folder / "shard", code_version(), [*passes, Result(left_out[0], violation)])
    code, lines = logproof(*merge)
    assert (code, "a key has moved" in " ".join(lines)) == (1, True)

    unknown = Result(replace(left_out[0], name="of-an-edit"), violation)
    shards.write_shard(folder / "shard", code_version(), [*passes, unknown])
    assert logproof(*merge)[0] == 2
    assert "of-an-edit has failed in a shard" in capsys.readouterr().err


def test_a_violation_in_one_attempt_of_a_shard_wins(folder):
    check = all_checks()[0]
    passed, violated = CheckOutcome("holds", "fine"), CheckOutcome("violated", "", "a record is lost")
    for name, outcome in {"a": passed, "b": violated, "c": passed}.items():
        shards.write_shard(folder / name, "code", [Result(check, outcome)])
    files = {path: shards.read_shard(path) for path in sorted(folder.iterdir())}
    assert [result.outcome for result in shards.merge([check], files, "code")] == [violated]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--shard", "0/4"], "--shard 0/4: must be I/N"),
        (["--shard", "5/4"], "--shard 5/4: must be I/N"),
        (["--shard", "1/2", "--junit", "out.xml"], "give it to `logproof verify --merge`"),
        (["--shard", "1/2", "--kafka", "4.4.0"], "--shard is about the reference"),
        (["--merge", "."], "there is no file logproof-shard-*.json"),
        (["--merge", "other.json"], "other.json: is no file of `logproof verify --shard`"),
    ],
)
def test_wrong_arguments(folder, arguments, message, capsys):
    (folder / "other.json").write_text("{}")
    code, _ = logproof(*SELECTION, *arguments)
    error = capsys.readouterr().err
    assert (code, message in " ".join(error.split())) == (2, True), error


def selected(**changes):
    defaults = {"ids": [], "effort": "default", "max_seconds": None, "pairs": None, "seed": None}
    return checks_for(Namespace(**defaults | changes))[0]


@pytest.mark.parametrize(
    ("changes", "pairs"),
    [
        ({}, "most"),
        ({"ids": ["core"]}, "most"),
        ({"ids": ["REP-3", "GRP-1"]}, "some"),
        ({"ids": ["REP-3", "GRP-1"], "pairs": "all"}, "all"),
        ({"ids": ["REP-3", "GRP-1"], "effort": "deep"}, "most"),
        ({"effort": "quick"}, "some"),
        ({"effort": "quick", "pairs": "all"}, "all"),
        ({"max_seconds": 900}, "some"),
        ({"pairs": "some"}, "some"),
    ],
)
def test_which_selections_try_all_pairs(changes, pairs):
    names = {check.name for check in selected(**changes)}
    assert "scene-produce" in names
    assert ({"scene-produce-pairs", "scene-produce-all-pairs", "scene-join-eager-more-pairs"} <= names) == (
        pairs != "some"
    )
    assert ("scene-join-eager-all-pairs" in names) == (pairs == "all")


def test_each_seed_of_a_deep_run_takes_the_next_seeds_of_a_fuzzer():
    def seeds_in(checks):
        return [seed for name, own in filter(None, map(seeds_of, checks)) if name == "replication" for seed in own]

    usual = seeds_in(selected())
    further = [seeds_in(selected(effort="deep", seed=seed))[len(usual) :] for seed in (None, 1, 2, 3)]
    assert list(chain(usual, *further)) == list(range(FUZZERS["replication"].seeds.deep))


def test_the_table_fills_in_and_an_area_gets_a_line_when_a_kind_is_done():
    first, second = [check for check in all_checks() if check.name in ("scene-produce", "scene-election")]
    tally = Tally([first, second], {"REP-1", "REP-2", "LOG-1"})
    assert tally.add(Result(first, CheckOutcome("holds", ""))) == []
    assert [line.split() for line in tally.table(20)][1] == ["LOG-1", "-", "-", "1/2", "-", "-"]
    lines = tally.add(Result(second, CheckOutcome("violated", "", "lost", breaks="REP-1")))
    assert lines == ["LOG, scenes: unknown (2 checks)", "REP, scenes: FAILED (2 checks)"]
    assert [line.split()[0] for line in tally.table(3)] == ["specs", "LOG", "REP"]
