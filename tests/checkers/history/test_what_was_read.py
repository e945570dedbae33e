"""Seeded properties: no change of a record passes without a word, and unrelated files change no finding."""

import json
from pathlib import Path

import numpy as np
import pytest

import logproof
from logproof.checkers.history.findings.failure_rule import FailureRule, apply_failure_rule
from logproof.checkers.results.verdict import UserError
from logproof.reports.history_verdict.json_form import losses_in
from tests.checkers.history.accounting.renderings import FORMS, record
from tests.checkers.history.accounting.world import DEFECTS, World
from tests.checkers.history.anomalies.test_plain_rules import Chaos
from tests.seed_blocks import deep_blocks

RECORDED = Path(__file__).parents[2] / "systems" / "lost_messages" / "recorded"
UNRELATED = {
    "history": '{"process":9,"type":"invoke","f":"send","value":[["send","other-0",{"id":0}]]}\n'
    '{"process":9,"type":"ok","f":"send","value":[["send","other-0",[0,{"id":0}]]]}\n'
    '{"process":8,"type":"invoke","f":"poll","value":[["poll"]]}\n'
    '{"process":8,"type":"ok","f":"poll","value":[["poll",{"other-0":[[0,{"id":0}]]}]]}\n',
    "consumer": '{"timestamp":1,"name":"record_data","value":{"id":0},"topic":"other","partition":0,"offset":0}\n',
}


def told(files):
    """The verdict and the account; None if the files are refused."""
    try:
        found = logproof.check_history(files)
    except UserError:
        return None
    return found.verdict, set(found.scope.not_examined)


def changes_of(line, chance):
    """The line removed, cut off, and with another digit in its offset."""
    at = line.lower().index("offset") + len("offset")
    digit = next(k for k in range(at, len(line)) if line[k].isdigit())
    return "", line[: chance.integers(1, digit)] + "\n", f"{line[:digit]}9{line[digit:]}"


@pytest.mark.parametrize("name", ["producer.jsonl", "kcat.jsonl", "console.txt", "dump.txt"])
@pytest.mark.parametrize("count", [4, pytest.param(100, marks=pytest.mark.deep)])
def test_any_change_of_a_record_changes_the_verdict_or_is_named(tmp_path, name, count):
    chance, path = np.random.default_rng(1), tmp_path / name
    lines = (RECORDED / name).read_text().splitlines(keepends=True)
    files = [RECORDED / ("kcat.jsonl" if name == "producer.jsonl" else "producer.jsonl"), path]
    path.write_text("".join(lines))
    verdict, named = told(files)
    assert verdict == "holds"
    records = [k for k, line in enumerate(lines) if "offset" in line.lower() and not line.startswith(("Log", "%"))]
    for k in chance.permutation(records)[:count]:
        for changed in changes_of(lines[k], chance):
            path.write_text("".join([*lines[:k], changed, *lines[k + 1 :]]))
            found = told(files)
            assert found is None or found[0] != verdict or found[1] - named, (k, changed)


def findings(files, **options):
    found = logproof.check_history(files, **options)
    assessment, losses = apply_failure_rule(found, FailureRule()), losses_in(found)
    counts = {each.name: each.count for each in (*assessment.failures, *assessment.tolerated)}
    return assessment.verdict, counts, losses.gone if losses else 0


def assert_unchanged(files, folder, **options):
    try:
        expected = findings(files, **options)
    except UserError:
        return
    assert findings(files[::-1], **options) == expected
    for name, text in UNRELATED.items():
        (folder / name).write_text(text)
        assert findings([folder / name, *files], **options) == expected, name


@pytest.mark.parametrize("seeds", [range(12), *deep_blocks(range(12, 200), 12)], ids=str)
def test_an_unrelated_file_changes_no_finding_of_a_wild_history(tmp_path, seeds):
    for seed in seeds:
        events = ({name: it for name, it in event.items() if name != "invoked"} for event in Chaos(seed).history(20))
        (tmp_path / "wild").write_text("".join(f"{json.dumps(event)}\n" for event in events))
        assert_unchanged([tmp_path / "wild"], tmp_path)


@pytest.mark.parametrize("seeds", [range(10), *deep_blocks(range(10, 200), 12)], ids=str)
def test_neither_an_unrelated_file_nor_the_order_changes_a_finding_of_a_run(tmp_path, seeds):
    for seed in seeds:
        recording = record(World(seed, list(DEFECTS)[seed % len(DEFECTS)]), FORMS[seed % len(FORMS)], tmp_path)
        assert_unchanged(recording.files, tmp_path, **recording.options)
