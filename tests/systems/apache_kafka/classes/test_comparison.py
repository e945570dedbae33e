"""`verify --kafka NEW --against OLD`. The `real` tests change the driver of the new build, with an adapter."""

import json
from dataclasses import replace
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest

from logproof.reports.gallery import FOLDER
from logproof.systems.apache_kafka import command as verify_kafka
from logproof.systems.apache_kafka.classes.adapter import ADAPTER
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.classes.recorder import DriverEvent, Recorder
from logproof.systems.apache_kafka.comparison.observations import RandomIds, find_differences
from logproof.systems.apache_kafka.comparison.report import KafkaDifferences
from logproof.systems.apache_kafka.comparison.search import Comparer, Comparison, Example
from logproof.systems.apache_kafka.expected import read_expected
from logproof.systems.apache_kafka.parts import list_parts
from tests.command_line import logproof

FIRST = ["PartitionRecord", {"partitionId": 0, "isr": [0, 1]}]
SECOND = ["PartitionRecord", {"partitionId": 1, "isr": [0, 1]}]
LISTED = ["ListGroupsResponse", {"groups": [{"groupId": "a"}, {"groupId": "b"}], "errorCode": 0}]


def text_of(*observations):
    return json.dumps(observations).encode()


@pytest.mark.parametrize(
    ("old", "new", "kinds"),
    [
        ([LISTED], [[LISTED[0], {"groups": LISTED[1]["groups"][::-1], "errorCode": 0}]], []),
        ([LISTED], [[LISTED[0], {"groups": [], "errorCode": 15}]], ["ListGroupsResponse.errorCode"]),
        (
            [LISTED],
            [[LISTED[0], {"groups": [{"groupId": "a"}, {"groupId": "c"}], "errorCode": 0}]],
            ["ListGroupsResponse.groups.groupId"],
        ),
        ([FIRST], [[FIRST[0], {"partitionId": 0, "isr": [1, 0]}]], ["PartitionRecord.isr"]),
        ([FIRST, SECOND], [SECOND, FIRST], ["PartitionRecord.order"]),
        ([FIRST, LISTED], [LISTED, FIRST], []),
        ([FIRST], [FIRST, FIRST], ["PartitionRecord"]),
        ([LISTED], [], ["ListGroupsResponse"]),
    ],
)
def test_a_difference_is_named_by_its_first_field(old, new, kinds):
    assert [one.kind for one in find_differences(text_of(*old), text_of(*new))] == kinds


@pytest.mark.parametrize(
    ("fields", "kinds"),
    [
        ({"interval": 2, "owned": [1]}, ["interval", "owned"]),
        ({"errorCode": 25, "interval": 0, "owned": []}, ["errorCode"]),
        ({"interval": 2, "parts": [{"errorCode": 3, "offset": -1}]}, ["parts.errorCode", "interval"]),
    ],
)
def test_one_field_of_a_response_hides_no_other_unless_it_is_an_error(fields, kinds):
    old = {"errorCode": 0, "interval": 1, "owned": [0], "parts": [{"errorCode": 0, "offset": 5}]}
    differences = find_differences(text_of(["SomeResponse", old]), text_of(["SomeResponse", old | fields]))
    assert [one.kind for one in differences] == [f"SomeResponse.{kind}" for kind in kinds]


def test_a_different_response_does_not_hide_the_order_of_records():
    old = text_of(["SomeResponse", {"interval": 1}], FIRST, SECOND)
    new = text_of(["SomeResponse", {"interval": 2}], SECOND, FIRST)
    assert [one.kind for one in find_differences(old, new)] == ["SomeResponse.interval", "PartitionRecord.order"]


def test_a_random_id_is_renamed_only_when_it_is_first_drawn():
    old, new, other = (b'"c-%s0b420bb-3851-49d4-bacb-933dbe70399b"' % digit for digit in (b"1", b"2", b"3"))
    ids = RandomIds()
    assert ids.as_of_old_build(old, new) == old
    assert ids.for_new_build(old) == new
    assert ids.as_of_old_build(old, other) == other


def test_each_event_has_its_number_in_its_episode_as_its_seed():
    recorder = Recorder()
    for event in b'{"do":"begin"}', b'{"do":"wait"}', b'{"call":"Begin"}':
        recorder.note((), recorder.with_seed(event), b"[]\n")
    assert [[json.loads(step.event)["seed"] for step in episode.steps] for episode in recorder.take()] == [[0, 1], [0]]


@pytest.mark.parametrize(
    ("expected", "has_difference", "verdict", "end"),
    [
        ("", False, "holds", "the builds do not differ."),
        ("", True, "violated", "The builds differ in PartitionRecord."),
        ("differs PartitionRecord\nremoved-replica", True, "holds", "differ only as expected."),
        ("differs PartitionRecord", False, "violated", "out of date."),
        ("differs PartitionRecord sometimes", False, "holds", "the builds do not differ."),
    ],
)
def test_a_difference_fails_unless_it_is_expected(tmp_path, expected, has_difference, verdict, end):
    (tmp_path / "expected").write_text(expected, encoding="utf-8")
    comparison = Comparison(list_parts(FOLDER)["controller"], runs=1, compared_events=1)
    if has_difference:
        (difference,) = find_differences(text_of(FIRST), text_of())
        comparison.examples[difference.kind] = Example(
            (), [DriverEvent(b'{"call":"Begin"}', text_of(FIRST))], difference
        )
        comparison.counts[difference.kind] = 1
    build = KafkaBuild("4.4.0", "4.4.0", ())
    entries = read_expected(tmp_path / "expected", ())
    differences = KafkaDifferences(build, build, "", entries, [comparison], is_whole=True)
    assert (differences.verdict, differences.as_json()["verdict"]) == (verdict, verdict)
    assert list(differences.lines())[-1].endswith(end)
    assert replace(differences, comparisons=[], is_whole=False).verdict == "unknown", "nothing was compared"


def heartbeat(time, owner):
    return ["HeartbeatResponse", {"throttleTimeMs": time, "owner": owner}]


def compare(old, new, accepted=()):
    """Compare two builds, each of which is a function from the number of an event and a random number to a response."""
    draws = count()

    def play_by(build):
        return lambda _, event: text_of(*build(json.loads(event)["seed"], next(draws)))

    def record(sources, steps):
        return [DriverEvent(step.event, play_by(old)(sources, step.event)) for step in steps]

    comparer = object.__new__(Comparer)
    comparison = Comparison(list_parts(FOLDER)["controller"], accepted, runs=1)
    comparer.comparison = comparison
    comparer.new = SimpleNamespace(play=play_by(new))
    comparer.old = SimpleNamespace(record=record)
    steps = record((), [DriverEvent(b'{"call":"Beat","seed":%d}' % number, b"") for number in range(10)])
    comparison.counts.update(comparer.compare_episode(SimpleNamespace(sources=(), steps=steps)))
    comparison.conclude()
    build = KafkaBuild("4.4.0", "4.4.0", ())
    expected = {f"differs {kind}": None for kind in accepted}
    return KafkaDifferences(build, build, "", expected, [comparison]).verdict, comparison.skipped_events


def steady(_event, _draw):
    return [heartbeat(0, "a")]


def with_time(_event, draw):
    return [heartbeat(draw, "a")]


def with_records(event, draw):
    return [FIRST] * (draw if event > 2 else 0)


@pytest.mark.parametrize(
    ("old", "new", "verdict"),
    [
        (with_time, with_time, "holds"),
        (with_time, lambda event, draw: [heartbeat(draw, "b" if event == 9 else "a")], "violated"),
        (steady, with_time, "unknown"),
        (with_records, with_records, "unknown"),
    ],
)
def test_only_a_field_in_which_the_old_build_differs_from_itself_is_left_out(old, new, verdict):
    actual, skipped = compare(old, new)
    assert (actual, skipped > 0) == (verdict, verdict == "unknown")


@pytest.mark.parametrize(("first_record", "verdict"), [(8, "holds"), (2, "unknown")])
def test_an_expected_difference_may_not_hide_most_events(first_record, verdict):
    def new(event, draw):
        return steady(event, draw) + [FIRST] * (event == first_record)

    assert compare(steady, new, accepted={"PartitionRecord"})[0] == verdict


def test_wrong_options_are_refused(monkeypatch, capsys):
    monkeypatch.setattr(verify_kafka, "java", str)
    monkeypatch.setattr(verify_kafka, "find_build", lambda version: KafkaBuild(version, version, ()))
    for arguments, message in {
        ("--against", "4.4.0"): "--against needs --kafka",
        ("--kafka", "4.4.0", "--against", "nowhere"): "'nowhere' is neither a version",
        ("--kafka", "4.4.0", "--against", "4.4.0", "--part", "clients"): "and not the part clients",
    }.items():
        assert logproof("verify", *arguments)[0] == 2
        assert message in " ".join(capsys.readouterr().err.split())


@pytest.fixture
def fork(kafka_build, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("fork").mkdir()
    for jar in kafka_build.jars:
        Path("fork", jar.name).symlink_to(jar)

    def compare(old, new, *arguments):
        Path("fork", ADAPTER.name).write_text(f"[always]\n'{old}' = '{new}'", encoding="utf-8")
        code, lines = logproof("verify", "--kafka", "fork", "--against", kafka_build.version, "--quick", *arguments)
        return code, lines

    return compare


@pytest.mark.real
def test_a_build_does_not_differ_from_itself_even_if_it_draws_more_ids(fork):
    begin = "Object result = perform(seeded(MAPPER.readTree(line)));"
    draws = (
        "JsonNode event = seeded(MAPPER.readTree(line)); java.util.UUID.randomUUID(); Object result = perform(event);"
    )
    code, lines = fork(begin, begin)
    assert (code, lines[-1]) == (0, "The comparison has passed: the builds do not differ.")
    assert not any("differs from itself" in line for line in lines)
    assert fork(begin, draws, "--part", "counterexamples")[0] == 0


@pytest.mark.real
def test_a_difference_is_shrunk_and_can_be_accepted(fork):
    change = "SESSION_MS = 9_000", "SESSION_MS = 5_000", "--part", "controller"
    code, lines = fork(*change, "--html", "page.html", "--junit", "junit.xml")
    assert (code, "A difference shows a change, and not a harm: no property was checked." in lines) == (1, True)
    assert min(int(line.split()[0]) for line in lines if line.endswith(" events:")) <= 6
    assert "differs in" in Path("junit.xml").read_text(encoding="utf-8")
    entries = [line for line in lines if line.startswith("  differs ")]
    Path("expected.txt").write_text("\n".join(entries), encoding="utf-8")
    _, lines = fork(*change, "--expected-failures", "expected.txt")
    assert not set(entries).intersection(lines)
    assert any(line.endswith("(expected)") for line in lines)


def test_an_expected_exception_of_a_transactional_call_may_have_its_former_guarantee(tmp_path):
    names = "no_illegal_state_exception_from_commit_transaction", "no_illegal_state_exception_from_send"
    (tmp_path / "expected").write_text("".join(f"CLI-3 {name}\n" for name in names))
    assert list(read_expected(tmp_path / "expected", ())) == [f"TXN-6 {names[0]}", f"CLI-3 {names[1]}"]
