"""What counts as a broken promise, and how records and scenarios are read."""

import json
from itertools import pairwise, product

import pytest

from logproof.cli.main import main
from logproof.systems.applications.application import Message, Task, identity_of, messages_of, read_values
from logproof.systems.applications.faults import Fault, Point, in_the_order_of, plan
from logproof.systems.applications.scenario_file import load_scenario, save_scenario

MESSAGES = tuple(Message(key, name, name) for key, name in zip("kkjk", "abcd", strict=True))
REQUESTS = [Point("Fetch", 1), *(Point(api, n) for n in range(1, 7) for api in ("Produce", "OffsetCommit"))]


def test_breaches_are_those_of_the_definitions():
    ordered, once = (Task("in", ("out",), (promise,), MESSAGES) for promise in ("order", "at-most-once"))
    for output in product("abcdx", repeat=4):
        firsts = [output.index(name) for name in "abd" if name in output]
        assert bool(ordered.breach_in([output])) == any(a > b for a, b in pairwise(firsts))
        assert bool(once.breach_in([output[:2], output[2:]])) == any(output.count(name) > 1 for name in "abcd")


@pytest.mark.parametrize(
    ("one", "other", "field"),
    [
        (b'{"a":1,"b":"\\u00e9"}', '{"b": "é", "a": 1}', None),
        ('{"order": {"id": 7}, "n": 1}', b'{"order": {"id": "7"}}', "order.id"),
        ('{"id": 7.0}', 7, "id"),
        ('{"id": "x"}', "x", "id"),
    ],
)
def test_an_output_is_known_however_it_is_written(one, other, field):
    assert identity_of(one, field) == identity_of(other, field) != identity_of('{"id": 8}', field)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_records_are_read_as_people_save_them(tmp_path, encoding):
    (tmp_path / "records").write_bytes('{"id": "é"}\r\n\r\n{"id": 2}'.encode(encoding))
    messages = messages_of(read_values(tmp_path / "records"), "id", None)
    assert [(it.value, it.identity, it.partition) for it in messages] == [
        ('{"id": "é"}', "é", 0),
        ('{"id": 2}', "2", 1),
    ]


def test_a_kill_before_a_write_waits_for_the_commit_that_came_first(tmp_path):
    kills = tuple(Fault("kill before", Point("Produce", number)) for number in (1, 3))
    ordered = in_the_order_of(REQUESTS, kills)
    assert [fault.until for fault in ordered] == [None, Point("OffsetCommit", 2)]
    save_scenario(tmp_path / "saved.json", Task("in", ("out",), ("order",), MESSAGES), ordered)
    assert load_scenario(tmp_path / "saved.json")[1] == ordered


def test_every_planned_scenario_can_be_saved(tmp_path):
    task, scenarios = Task("in", ("out",), ("order",), MESSAGES), plan(REQUESTS, "JoinGroup")
    for scenario in scenarios:
        save_scenario(tmp_path / "saved.json", task, scenario)
        assert load_scenario(tmp_path / "saved.json") == (task, scenario)
    assert len(plan(REQUESTS, None)) < len(scenarios) < len(plan(REQUESTS, "JoinGroup", is_thorough=True))


@pytest.mark.parametrize(
    ("arguments", "content", "message"),
    [
        ("--input in --output out", "", "name the command"),
        ("--input in --output out -- no-such-program", "", "is no program"),
        ("--input in -- true", "", "--output out"),
        ("--input in --output in -- true", "", "both the input and an output"),
        ("--input in --output out --jobs 0 -- true", "", "must be 1 to 64"),
        ("--input in --output a/b -- true", "", "letters, digits"),
        ("--input in --output out --records FILE -- true", "\n", "has no record"),
        ("--input in --output out --records FILE -- true", "a\nb\na", "line 3: a is also in"),
        ("--input in --output out --records FILE -- true", "\n".join(map(str, range(1001))), "1,000 records at most"),
        ("--input in --output out --records FILE --id id -- true", '{"id": 1}\n[]', "line 2: '[]' must be a JSON"),
        ("--scenario FILE -- true", json.dumps({"command": "true"}), "unknown field `command`"),
        ("--scenario FILE --input in -- true", "", "--input does not go with --scenario"),
    ],
    ids=lambda value: value[:30],
)
def test_bad_input_is_explained(tmp_path, monkeypatch, capsys, arguments, content, message):  # noqa: PLR0913, PLR0917
    monkeypatch.chdir(tmp_path)
    (tmp_path / "FILE").write_text(content)
    assert main(["app", *arguments.split()]) == 2
    assert message in capsys.readouterr().err
