"""The events of groups and transactions are read many at once, and give what they give one by one."""

import json
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import UserError
from logproof.checkers.history.formats import json_lines
from logproof.checkers.history.formats.bulk_events import BulkEvents
from tests.benchmarks.recorded_logs import KINDS, write
from tests.checkers.history import object_runs
from tests.checkers.history.anomalies.groups.forms import draw_form, history_files
from tests.checkers.history.anomalies.groups.short_runs import generate
from tests.checkers.history.any_history import LOGS, Chance
from tests.checkers.history.formats.test_json_lines import content

ODD_CHANGES = (
    {"group": 1}, {"group": None}, {"group": "a:b"}, {"generation": 1.0}, {"generation": "1"}, {"generation": True},
    {"generation": 2**63}, {"end": "later"}, {"colour": "red"}, {"value": None}, {"value": {}}, {"value": []},
    {"value": {"orders-0": 1}}, {"value": {"orders-0": -1}}, {"value": {"orders-0": None}}, {"value": ["orders-0"]},
    {"value": [True]}, {"value": [["commit", {"orders-0": 2}]]}, {"value": [["commit"]]}, {"type": "invoke"},
    {"type": "info"}, {"f": "txn"}, {"f": "commit"}, {"f": "processed"}, {"f": "fetch"},
)  # fmt: skip


def draw_events(seed):
    chance = Random(seed)  # noqa: S311 - a seeded test
    if seed % 3 == 0:
        return Chance([seed]).history([(*LOGS, "assigned", "revoked")])
    if seed % 3 == 1:
        rounds = KINDS["transactions"]()
        events = [event for _ in range(16) for event in next(rounds)]
    else:
        form = draw_form(chance)
        events = max(history_files(generate(seed), type(form)(commits=form.commits, listener=form.listener)).values())
    for _ in range(chance.randrange(3)):
        events[chance.randrange(len(events) // 2, len(events))] |= chance.choice(ODD_CHANGES)
    return events


def read(blocks):
    try:
        return content(json_lines.JsonLinesReader("f").read(blocks))
    except UserError as error:
        return str(error)


@pytest.mark.parametrize(
    "seeds", [range(45), pytest.param(range(45, 1500), marks=pytest.mark.deep)], ids=["few", "many"]
)
def test_blocks_of_any_size_give_what_single_lines_give(seeds, monkeypatch):
    for seed in seeds:
        lines = [json.dumps(event).encode() + b"\n" for event in draw_events(seed)]
        size = (1, 2, 5, 11)[seed % 4]
        blocks = [b"".join(lines[at : at + size]) for at in range(0, len(lines), size)]
        at_once = read(blocks)
        with monkeypatch.context() as patch:
            patch.setattr(BulkEvents, "add", lambda *_: False)
            assert read(blocks) == at_once, seed


@pytest.mark.parametrize(
    "odd",
    [
        {},
        {"node": None},
        {"node": "a:b"},
        {"node": [1]},
        {"node": 2**70},
        {"version": 3},
        {"version": "3"},
        {"end": 1},
        {"lag": 0.5},
    ],
    ids=str,
)
def test_the_own_fields_of_accesses_are_read_as_in_single_lines(odd, monkeypatch):
    calls = object_runs.generate("register", 1)
    events = [event | {"node": f"n{event['process']}"} for event in object_runs.as_events(calls) * 3]
    events[-3] |= odd
    lines = [json.dumps(event).encode() + b"\n" for event in events]
    blocks = [b"".join(lines[at : at + 5]) for at in range(0, len(lines), 5)]
    at_once = read(blocks)
    monkeypatch.setattr(BulkEvents, "add", lambda *_: False)
    assert read(blocks) == at_once


@pytest.mark.parametrize("kind", KINDS)
def test_few_lines_of_a_long_history_are_read_one_by_one(kind, tmp_path, monkeypatch):
    singly = []
    add_line = json_lines.JsonLinesReader._add_line
    monkeypatch.setattr(json_lines.JsonLinesReader, "_add_line", lambda *line: singly.append(add_line(*line)))
    history = json_lines.read_json_lines([write(kind, 3000, tmp_path / "history").read_bytes()], "history")
    assert 10 * len(singly) < len(history)
