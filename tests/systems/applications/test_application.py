"""What counts as a broken promise, how records and scenarios are read, and which faults are planned."""

import asyncio
import json
from dataclasses import replace
from itertools import pairwise, product

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.cli.main import main
from logproof.systems.applications.application import Message, Task, identity_of
from logproof.systems.applications.faults import Planner, Point, RequestFault, Script, in_the_order_of
from logproof.systems.applications.ledger import ExpectedOutput, Ledger, Output, expected_like_input
from logproof.systems.applications.records import read_lines, with_input
from logproof.systems.applications.scenario_file import load_scenario, save_scenario
from logproof.systems.applications.topics import Topics
from logproof.systems.wire.control import Control
from logproof.version import __version__

MESSAGES = tuple(Message("in", key.encode(), name.encode()) for key, name in zip("kkjk", "abcd", strict=True))
REQUESTS = [Point("Fetch", 1), *(Point(api, n) for n in range(1, 7) for api in ("Produce", "OffsetCommit"))]
IN_A_GROUP = {"acks=all", "group", "classic group"}


def task_with(promise="at-least-once", **more):
    return Task(("in",), ("out",), (promise,), MESSAGES, **more)


def ledger_after(task, outputs, due=None):
    ledger = Ledger(task)
    ledger.begin(due or expected_like_input(task, MESSAGES))
    ledger.see(outputs)
    return ledger


def outputs_of(names, partition=0, key=None):
    return [Output("out", partition, key, name.encode()) for name in names]


def test_violations_are_those_of_the_definitions():
    for output in product("abcdx", repeat=4):
        firsts = [output.index(name) for name in "abd" if name in output]
        ordered = ledger_after(task_with("order"), outputs_of(output))
        assert bool(ordered.violation()) == any(a > b for a, b in pairwise(firsts))
        assert [it.name for it in ordered.missing] == [name for name in "abcd" if name not in output]
        once = ledger_after(task_with("at-most-once"), outputs_of(output[:2]) + outputs_of(output[2:], 1))
        assert bool(once.violation()) == any(output.count(name) > 1 for name in "abcd")


def test_an_output_of_an_earlier_round_does_not_count_again():
    ledger = ledger_after(task := task_with("exactly-once"), outputs_of("abcd"))
    ledger.begin(expected_like_input(task, MESSAGES))
    ledger.see(outputs_of("abcdabc"))
    assert ([it.name for it in ledger.missing], ledger.violation()) == (["d"], None)
    ledger.begin([ExpectedOutput("e", None)])
    ledger.see(outputs_of("abcdabcea"))
    assert ledger.violation()[:2] == ("repeated", ("a",))


def test_a_copy_in_one_topic_does_not_make_up_for_another():
    task, right = task_with(expect="baseline"), [Output(topic, 0, b"k", b"a") for topic in ("out", "audit")]
    ledger = ledger_after(task, [right[0], right[0]], ledger_after(task, right).as_expected())
    assert [it.name for it in ledger.missing] == ["audit[k] = a"]


@pytest.mark.parametrize(("promise", "kind"), [("exactly-once", "unexpected"), ("at-least-once", None)])
def test_an_output_that_the_baseline_lacks_breaks_exactly_once(promise, kind):
    task = task_with(promise, expect="baseline")
    found = ledger_after(task, outputs_of("1234"), ledger_after(task, outputs_of("123")).as_expected()).violation()
    assert (found and found.kind) == kind


@pytest.mark.parametrize(("values", "found"), [("123", None), ("3", None), ("1234", "4"), ("12", "2")])
def test_only_the_last_value_of_a_key_counts(values, found):
    task = task_with("exactly-once", expect="last-per-key")
    ledger = ledger_after(
        task, outputs_of(values, key=b"k"), ledger_after(task, outputs_of("13", key=b"k")).as_expected()
    )
    wrong = ledger.loss_of(ledger.missing) if ledger.missing else None
    assert wrong == (found and ("wrong", ("out[k] = 3",), (f"out[k] = {found}",)))


@pytest.mark.parametrize(
    ("letter", "is_tolerated"),
    [
        (b'{"id":1}', True),
        (rb'{"error": "x", "record": "{\"id\": 1}"}', True),
        (b'{"id": 11}', False),
        (b"1 failed", False),
    ],
)
def test_a_dead_letter_must_have_its_message(letter, is_tolerated):
    task, messages = task_with(id_field="id"), [Message("in", None, b'{"id": 1}')]
    ledger = ledger_after(task, [], expected_like_input(task, messages))
    ledger.see_dead_letters([letter], messages, ["1"])
    assert (not ledger.missing) == is_tolerated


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
    task = with_input(task_with(id_field="id"), read_lines(tmp_path / "records"))
    assert [it.value.decode() for it in task.messages] == ['{"id": "é"}', '{"id": 2}']
    assert task.messages[0].key != task.messages[1].key


def test_binary_records_and_headers_are_read_and_saved(tmp_path):
    kcat = b'{"topic":"b","partition":3,"offset":7,"headers":["h","\xfe","n",null],"key":null,"payload":"\\u0000\xff"}'
    (tmp_path / "records").write_bytes(kcat + b'\n{"key_base64": "gA==", "value_base64": null, "headers": {"h": "1"}}')
    task = with_input(Task(("a", "b"), ("out",), ("order",), topics={"a": 3}), read_lines(tmp_path / "records"))
    assert task.messages == (
        Message("b", None, b"\0\xff", (("h", b"\xfe"), ("n", None))),
        Message("b", b"\x80", None, (("h", b"1"),)),
    )
    save_scenario(tmp_path / "saved.json", task, script := Script(((), (RequestFault("expel", Point("Fetch", 1)),)), 1))
    assert load_scenario(tmp_path / "saved.json") == (task, script)


def test_plain_text_goes_with_numbers_brackets_and_whole_records(tmp_path):
    (tmp_path / "records").write_text('one\n2\n[INFO] three\n{"value_base64": "eyJh"}')
    task = with_input(task_with(), read_lines(tmp_path / "records"))
    assert [message.value for message in task.messages] == [b"one", b"2", b"[INFO] three", b'{"a']


@pytest.mark.parametrize(
    "change", [{}, {"inputs": ()}, {"output_id_field": "a.id"}, {"schemas": {"out-value": '"int"'}}]
)
def test_a_scenario_is_read_as_it_was_saved_and_names_its_writer(tmp_path, change):
    task, path = with_input(replace(task_with(), **change), None), tmp_path / "saved.json"
    save_scenario(path, task, script := Script(((),)))
    assert (load_scenario(path), json.loads(path.read_text())["logproof"]) == ((task, script), __version__)


def test_a_record_that_was_offered_twice_may_arrive_twice():
    ledger = ledger_after(task_with("exactly-once"), outputs_of("aabcd"))
    ledger.allow_copy(MESSAGES[0])
    assert (ledger.violation(), ledger.missing) == (None, [])
    ledger.see(outputs_of("aabcdab"))
    assert ledger.violation().names == ("a", "b")


def test_the_input_is_written_once_if_a_response_is_lost():
    async def feed():
        topics = Topics(task_with(), control := Control(is_checked=False))
        await topics.create()
        write, failures = control.write, [UserError("the leader has changed")]

        async def write_and_fail_once(*arguments):
            offset = await write(*arguments)
            if failures:
                raise failures.pop()
            return offset

        control.write = write_and_fail_once
        await topics.feed(MESSAGES)
        control.cluster.close()
        return sorted(it.value for it in topics.read(["in"])), topics.ends.total()

    assert asyncio.run(feed()) == ([b"a", b"b", b"c", b"d"], 4)


def test_a_kill_before_a_write_waits_for_the_commit_that_came_first():
    kills = tuple(RequestFault("kill before", Point("Produce", number)) for number in (1, 3))
    assert [fault.until for fault in in_the_order_of(REQUESTS, kills)] == [None, Point("OffsetCommit", 2)]


def test_every_planned_scenario_can_be_saved(tmp_path):
    task, scripts = task_with(), Planner(REQUESTS, IN_A_GROUP).plan()
    for script in scripts:
        save_scenario(tmp_path / "saved.json", task, script)
        assert load_scenario(tmp_path / "saved.json") == (task, script)
    thorough = Planner(REQUESTS, IN_A_GROUP, is_thorough=True).plan()
    assert len(Planner(REQUESTS, {"acks=all"}).plan()) < len(scripts) < len(thorough)


def planned_faults(*arguments, **more):
    return [fault for script in Planner(REQUESTS, *arguments, **more).plan() for fault in script.rounds[0]]


@pytest.mark.parametrize("acks", ["acks=0", "acks=1", "acks=all"])
def test_only_what_apache_kafka_can_do_is_planned(acks):
    writes = [fault for fault in planned_faults({acks, "group"}) if fault.at.api == "Produce"]
    assert any(it.error in ("NOT_ENOUGH_REPLICAS", "REQUEST_TIMED_OUT") for it in writes) == (acks == "acks=all")
    assert any(it.action in ("lose response", "delay response") for it in writes) == (acks != "acks=0")
    assert {"outage", "stall", "refuse always"} <= {it.action for it in writes}


def test_an_outage_outlasts_the_commit_interval_and_the_time_outs():
    def longest(**more):
        return max(it.seconds for it in planned_faults(IN_A_GROUP, **more) if it.action == "stall")

    assert longest() > 30
    assert longest(commit_seconds=60) > 60
    assert longest(is_thorough=True) > 300


def test_a_process_dies_after_the_transaction_that_follows_an_abort():
    requests = [Point(api, 1) for api in ("Fetch", "Produce", "TxnOffsetCommit", "EndTxn")]
    planned = [[(it.action, it.at) for it in script.rounds[0]] for script in Planner(requests, IN_A_GROUP).plan()]
    assert [("refuse", ("TxnOffsetCommit", 1)), ("kill after", ("EndTxn", 2))] in planned


def test_transactions_of_version_2_are_also_tried_with_version_1():
    for traits, versions in ((IN_A_GROUP, {2}), (IN_A_GROUP | {"transactions of version 2"}, {1, 2})):
        assert {script.transaction_version for script in Planner(REQUESTS, traits).plan()} == versions


@pytest.mark.parametrize(
    ("arguments", "content", "message"),
    [
        ("--input in --output out", "", "name the command"),
        ("--input in --output out -- no-such-program", "", "is not a program"),
        ("--input in -- true", "", "--output out"),
        ("--input in --output in -- true", "", "both the input and an output"),
        ("--input in --output out --jobs 0 -- true", "", "must be 1 to 64"),
        ("--input in --output a/b -- true", "", "letters, digits"),
        ("--input in --output out --records FILE -- true", "\n", "has no record"),
        ("--input in --output out --records FILE -- true", "a\nb\na", "line 3: a is also in"),
        ("--input in --output out --records FILE -- true", "\n".join(map(str, range(1001))), "1,000 records at most"),
        ("--input in --output out --records FILE --id id -- true", '{"id": 1}\n[]', "line 2: '[]' must be a JSON"),
        ("--input in --output out --records FILE -- true", '{"value_base64": "!"}', "line 1: value_base64 is '!'"),
        ("--input in --output out --records FILE -- true", '{"value_base64": "", "headers": [1]}', "headers is [1]"),
        ("--input in --output out --records FILE -- true", '{"id": 1}\n{"id": 2', "line 2: '{\"id\": 2' is not JSON"),
        ("--input in --output out --records FILE -- true", 'id\n{"id": 1}', "line 1: 'id' is not JSON"),
        ("--input in --output out --records FILE -- true", "{'id': 1}", "is not JSON"),
        ("--input in --output out --records FILE -- true", '{\n "id": 1\n}', "line 1: '{' is not JSON"),
        ("--input in --output out --records FILE --id id -- true", '{"value_base64": "CAE="}', "with --decode"),
        ("--input in --output out --records FILE --decode false -- true", '{"value_base64": "CAE="}', "exits with 1"),
        ("--input in --output out --records FILE --decode cat -- true", '{"value_base64": "CAE="}', "must print JSON"),
        ("--input in --output out --schema FILE -- true", '{"type": "recrod"}', "FILE: not an Avro schema"),
        ("--input in --output out --schema FILE -- true", '"long"', "default input: it must be JSON that fits"),
        ("--input in --output out --registry-port 70000 -- true", "", "can't listen on 127.0.0.1, port 70000"),
        ("--output out -- true", "", "as in --input in, or use --feed"),
        ("--input in --feed true --output out -- true", "", "--feed does not go with the input 'in'"),
        ("--feed true --output out --simulate -- true", "", "do not go with --simulate"),
        ("--input in --output out --topic in:0 -- true", "", "must be 1 to 200"),
        ("--input in --output out --port 9092 --jobs 2 -- true", "", "must be 1 with a fixed port"),
        ("--input in --output out --max-seconds -1 -- true", "", "seconds above 0"),
        ("--input in --output out --keep FILE -- true", "", "can't be made as a directory"),
        ("--input in --output out --expect last-per-key --promise order -- true", "", "needs the promise"),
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
