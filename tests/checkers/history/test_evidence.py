"""A history holds only if some rule could have failed on it. Each thin or misread one stands beside one that holds."""

import json
from collections import defaultdict

import pytest

from logproof import Int, Record, Spec, UserError, action, check_history, check_trace
from tests.checkers.history.anomalies.groups.test_signs import fetch, quickly, reported
from tests.checkers.history.anomalies.test_completeness import declare
from tests.checkers.history.anomalies.test_groups import (
    ARCHIVED,
    FAULT,
    HEAL,
    READ,
    assigned,
    call,
    commit,
    end_offset,
    note,
    poll,
    seek,
    sends,
    subscribe,
    write,
)
from tests.checkers.history.object_runs import SPEC, Register
from tests.command_line import logproof
from tests.systems.traces.short_traces import steps_of

pytestmark = pytest.mark.ignores_notes


def put(value, outcome="ok", function="write", process=0, **fields):
    return call(process, function, value, None, outcome, **fields)


def got(value, function="read", process=1, **fields):
    return note(process, function, None, "invoke", **fields) + note(process, function, value, **fields)


def without(name, events):
    return [{field: value for field, value in event.items() if field != name} for event in events]


def every(seconds, events):
    return [event | {"time": int(number * seconds * 10**9)} for number, event in enumerate(events)]


def queued(*values):
    return [event for value in values for event in put(value, function="enqueue")]


def taken(*values):
    return [event for value in values for event in got(value, "dequeue")]


def lock(process, outcome="ok", function="acquire", result=None):
    return call(process, function, None, result, outcome)


class Balances:
    """A look at an account creates it."""

    def __init__(self):
        self.of = defaultdict(int)

    def deposit(self, account):
        self.of[account] += 1

    def balance(self, account):
        return self.of[account]


class Purse:
    """Small payments all succeed."""

    def __init__(self):
        self.left = 100

    def pay(self, amount):
        self.left -= amount
        return self.left >= 0


DELETE = call(0, "delete", None)
SWAP = put([1, 2], function="cas")
TWO_KEYS = {"x": put(1, slot="x") + put(2, slot="y"), "node": put(1, node="n1") + put(2, node="n2")}
OBJECTS = {
    "all puts time out": (put("a", "info", "put") + got("", "get"), {}, "unknown"),
    "one of them is read": (put("a", "info", "put") + got("a", "get"), {}, "holds"),
    "all adds to a set fail": (put(1, "fail", "add") + got([]), {}, "unknown"),
    "all adds to a counter fail": (put(1, "fail", "add") + got(7), {"initial": 7}, "unknown"),
    "two adds cancel each other": (put(1, function="add") + put(-1, function="add") + got(0), {}, "holds"),
    "all enqueues fail": (put(1, "fail", "enqueue") + taken(None) + got([], "drain"), {}, "unknown"),
    "each cas fails": (put([0, 1], "fail", "cas") + got(0), {"initial": 0}, "unknown"),
    "one cas wins": (put([None, 1], "ok", "cas") + put([None, 2], "fail", "cas", 1), {}, "holds"),
    "only another key is read": (put(1, key="x") + got(None, key="y"), {}, "unknown"),
    "the read precedes the write": (got(None) + put(1), {}, "unknown"),
    "the read follows a delete": (put(1) + DELETE + got(None), {}, "holds"),
    "a mutex is acquired once": (lock(0), {}, "unknown"),
    "a rival is refused": (lock(0) + lock(1, "fail"), {}, "holds"),
    "a rival gets false": (lock(0) + lock(1, result=False), {}, "holds"),
    "no read has the field value": (put(1) + without("value", got(None)), {}, "unknown"),
    "all reads return null": (put(1) + got(None), {}, "violated"),
    "some leave the field out": (put(1) + got(1) + without("value", got(None)), {}, "violated"),
    "the result has another name": (put(1) + got(None)[:1] + note(1, "read", None, got=1), {}, "unknown"),
    "the argument has another name": (put(None, arg=1) + got(1), {}, "unknown"),
    "a counter's reads lack their sums": (
        put(1, function="add") + without("value", got(None)),
        {"model": "counter"},
        "unknown",
    ),
    "reads return a wrapper": (put(1) + got({"data": 1, "revision": 7}), {}, "unknown"),
    "a batch is dequeued": (queued("a", "b") + taken(["a", "b"]), {}, "unknown"),
    "some dequeues are batches": (queued(1, 2, 3) + taken(1, [2, 3]), {"model": "unordered-queue"}, "unknown"),
    "a batch is enqueued": (queued([1, 2]) + taken(1, 2), {}, "unknown"),
    "batches are split": (queued([1, 2, 3]) + taken([1], [2, 3]), {}, "unknown"),
    "a batch has envelopes": (queued(1) + taken([{"body": 1}]), {}, "unknown"),
    "the values are pairs": (queued([1, 2]) + taken([1, 2]), {}, "holds"),
    "a pair comes back reversed": (queued([1, 2]) + taken([2, 1]), {}, "violated"),
    "a field tells two keys apart": (TWO_KEYS["x"] + got(2, slot="x"), {}, "unknown"),
    "it explains a stale read": (TWO_KEYS["x"] + got(1, slot="x"), {}, "unknown"),
    "it changes nothing": (TWO_KEYS["x"] + got(2, slot="y"), {}, "holds"),
    "it is ignored": (TWO_KEYS["x"] + got(1, slot="x"), {"ignore": "slot"}, "violated"),
    "it adds to the key": (
        put(1, key="k", tenant=1) + put(2, key="k", tenant=2) + got(2, key="k", tenant=1),
        {},
        "unknown",
    ),
    "it is left out if it is 0": (put(1) + put(2, shard=1) + got(2), {}, "unknown"),
    "it is a list": (put(1, path=["a"]) + put(2, path=["b"]) + got(2, path=["a"]), {}, "unknown"),
    "two fields make the key": (
        put(1, table="t", row=1) + put(2, table="t", row=2) + put(3, table="u", row=1) + got(1, table="t", row=1),
        {},
        "unknown",
    ),
    "it is called group": (put(1, group="a") + put(2, group="b") + got(2, group="a"), {}, "unknown"),
    "a class has objects for it": (TWO_KEYS["x"] + got(2, slot="x"), {"model": Register}, "unknown"),
    "a spec has objects for it": (TWO_KEYS["x"] + got(2, slot="x"), {"model": SPEC}, "unknown"),
    "a node serves another one's write": (TWO_KEYS["node"] + got(2, node="n1"), {}, "holds"),
    "a node serves a stale value": (TWO_KEYS["node"] + got(1, node="n1"), {}, "violated"),
    "each call has an id": (put(1, id=1) + put(2, id=2) + got(1, id=3), {}, "violated"),
    "a class only looks into a defaultdict": (
        put("a", "fail", "deposit") + call(1, "balance", "a", 0) * 2,
        {"model": Balances},
        "unknown",
    ),
    "a deposit shows": (put("a", "ok", "deposit") + call(1, "balance", "a", 1), {"model": Balances}, "holds"),
    "a class accepts each payment": (call(0, "pay", 5, result=True) * 2, {"model": Purse}, "holds"),
    "it gets a read after a reset": (put(1) + put(None) + got(None), {"model": Register}, "holds"),
}

REFUSED_SEND = call("p", "send", [["send", "t-0", "m"]], None, "fail")
OPEN_SEND = call("q", "send", [["send", "t-0", "m3"]], None, "info")
ALL_SENDS = declare("sends")
LATE = sends(0, 1) + poll("z", 0, 1, group="archive") + poll("a", 1)
WAITING = poll("a") * 3


def in_partition(number, events):
    return [event | {"partition": number} for event in events]


def renamed_group(events):
    return [{"team" if name == "group" else name: value for name, value in event.items()} for event in events]


LOGS = {
    "the end of an empty log": (REFUSED_SEND + end_offset(0), {}, "unknown"),
    "members poll an empty log": (REFUSED_SEND + assigned("a", 1) + assigned("b", 1, "t-1") + poll("a"), {}, "unknown"),
    "nobody has read yet": (sends(0) + assigned("a", 1) + poll("a"), {"ends_early": True}, "unknown"),
    "all commits fail": (commit("a", 1, 3, "fail") + fetch(None), {}, "unknown"),
    "one commit stands alone": (commit("a", 1, 3), {}, "unknown"),
    "it is fetched": (commit("a", 1, 3) + fetch(3), {}, "holds"),
    "a commit is one beyond the declared sends": (ALL_SENDS + READ + commit("a", 1, 4), {}, "violated"),
    "also in a partial history": (ALL_SENDS + READ + commit("a", 1, 4), {"partial": True}, "violated"),
    "the sends are not declared": (READ + commit("a", 1, 50), {}, "unknown"),
    "other producers may send": (READ + commit("a", 1, 50), {"partial": True}, "holds"),
    "a timed-out send may be there": (ALL_SENDS + READ + OPEN_SEND + commit("a", 1, 4), {}, "holds"),
    "it does not fill the gap": (ALL_SENDS + READ + OPEN_SEND + commit("a", 1, 50), {}, "unknown"),
    "a broker shows a longer log": (READ + note("b", "high_watermark", {"t-0": 9}) + commit("a", 1, 9), {}, "holds"),
    "the log has the highest end": (
        READ + OPEN_SEND + note("b", "high_watermark", {"t-0": 2**63 - 1}) + commit("a", 1, 3),
        {},
        "holds",
    ),
    "only a fetch shows the commit": (ALL_SENDS + READ + fetch(50), {}, "violated"),
    "an owner waits, and misses the first": (every(1, assigned("a", 1) + WAITING + LATE), {}, "unknown"),
    "it does so without times": (assigned("a", 1) + WAITING + LATE, {}, "unknown"),
    "it has assigned itself": (every(1, call("a", "assign", ["t-0"], group="g") + WAITING + LATE), {}, "unknown"),
    "it has no listener": (every(10, subscribe("a") + WAITING + LATE), {}, "unknown"),
    "it only commits": (
        every(1, assigned("a", 1) + WAITING + ARCHIVED + commit("a", 1, 3)),
        {},
        "unknown",
    ),
    "it may still be looking up the end": (quickly(assigned("a", 1) + WAITING + LATE), {}, "holds"),
    "it may still be joining": (every(1, subscribe("a") + WAITING + LATE), {}, "holds"),
    "a fault has delayed it": (every(1, assigned("a", 1) + FAULT + WAITING + HEAL + LATE), {}, "holds"),
    "it seeks": (every(1, assigned("a", 1) + WAITING + LATE[:-2] + seek("a", 1) + LATE[-2:]), {}, "holds"),
    "it has begun at the end": (
        every(1, sends(0) + assigned("a", 1) + WAITING + sends(1) + LATE[4:]),
        {},
        "holds",
    ),
    "a report goes back from a further process": (
        READ + commit("a/2", 1, 3) + poll("a") + reported("a", 1),
        {},
        "violated",
    ),
    "it is older than that commit": (READ + commit("a/2", 1, 3) + reported("a", 1), {}, "holds"),
    "the partition is a field of its own": (
        in_partition(0, sends(0, 1) + poll("a", 0, 1)) + in_partition(1, sends(0) + poll("b", 0)),
        {},
        "unknown",
    ),
    "the group has an unusual name": (
        renamed_group(ARCHIVED + subscribe("a") + poll("a", 0) + commit("a", 1, 3)),
        {},
        "unknown",
    ),
}


@pytest.mark.parametrize("name", [*OBJECTS, *LOGS])
def test_verdict(name):
    events, options, verdict = (OBJECTS | LOGS)[name]
    assert check_history(events, **options).verdict == verdict


@pytest.mark.parametrize(
    ("name", "advice"),
    [
        ("all puts time out", "No operation of the model kv shows what became of a write"),
        ("the result has another name", 'no read has a value. If the data is in "got", rename that field'),
        ("the argument has another name", 'no write has a value. If the data is in "arg", rename that field'),
        ("a batch is dequeued", 'batches, such as ["a", "b"]. Record each value as a call of its own'),
        ("a field tells two keys apart", "violated (not_linearizable) with slot as key. Rename what is meant so"),
        ("the sends are not declared", "commit_beyond_end"),
        ("an owner waits, and misses the first", "a begins at offset 1 of t-0"),
    ],
)
def test_the_command_says_what_is_missing_and_calls_no_such_field_harmless(name, advice, tmp_path):
    events, _, _ = (OBJECTS | LOGS)[name]
    code, lines = logproof("check", write(tmp_path / "history.jsonl", events), "--html", tmp_path / "page.html")
    assert code == 2
    assert advice in "\n".join(lines)
    assert not [line for line in lines if "the field " in line.partition(": no rule reads it")[0][:30]]


def test_a_commit_beyond_the_sends_of_another_file_is_no_pass(tmp_path):
    member = assigned("a", 1) + poll("a", 0, 1, 2)
    for offset, verdict in (3, "holds"), (50, "unknown"):
        files = (
            write(tmp_path / "p.jsonl", sends(0, 1, 2)),
            write(tmp_path / "a.jsonl", member + commit("a", 1, offset)),
        )
        assert check_history(files).verdict == verdict


def test_reads_without_a_value_are_noticed_in_a_long_file(tmp_path):
    events = [event for value in range(2000) for event in put(value)] + got(None, process=0) * 2000
    early_read = note(0, "read", None, "invoke") + note(0, "read", None, "fail")
    for reads, verdict in (events[4000:], "violated"), (without("value", events[4000:]), "unknown"):
        assert check_history(write(tmp_path / "history.jsonl", early_read + events[:4000] + reads)).verdict == verdict


# ------------------------------------------------------------------------------------------- calls that have no effect


def cas_row(start, **fields):
    return {"process": 0, "f": "cas", "value": [start, start + 1], "start": start, "end": start, **fields}


def cas_operation(start, output):
    return {
        "ClientId": 0,
        "Input": {"op": "cas", "old": start, "new": 9},
        "Call": start,
        "Return": start,
        "Output": output,
    }


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ([cas_row(1, swapped=True), cas_row(5)], '"swapped" is empty'),
        ([cas_row(1, result=True), cas_row(5)], '"result" is empty'),
        ([cas_row(1, status="ok", applied=True), cas_row(5, status="ok")], '"applied" is empty'),
        ([cas_row(1, http_status=200, succeeded=True), cas_row(5, http_status=200)], '"succeeded" is empty'),
        ([cas_operation(1, {"ok": True}), cas_operation(5, {})], "line 2: the cas does not say that it has swapped"),
        (put([1, 2], function="cas", swapped=True) + SWAP, 'index 3: the cas lacks "swapped"'),
        (SWAP[:1] + note(0, "cas", [1, 2], result=False), '"result" = false: contradicts the type "ok"'),
        (SWAP[:1] + note(0, "cas", [1, 2], output={"ok": False}), 'contradicts the type "ok"'),
        (
            [*note(0, "write", 1, t0=1, t1=2), *note(1, "read", 0, t0=3, t1=4)],
            'has no invokes, and times in "t0" and "t1"',
        ),
    ],
)
def test_a_call_whose_outcome_or_time_is_in_doubt_is_refused(lines, message, tmp_path):
    path = tmp_path / "history"
    path.write_text("\n".join(map(json.dumps, lines)))
    with pytest.raises(UserError, match=message):
        check_history(path, initial=1)


@pytest.mark.parametrize("result", [False, 0, (False, 1), {"succeeded": False}, "FAILED"], ids=str)
@pytest.mark.parametrize(("last_read", "verdict"), [(1, "holds"), (2, "violated")])
def test_a_cas_that_reports_a_failure_has_no_effect(result, last_read, verdict, history, tmp_path):
    with history.call("write", "x", 1):
        pass
    with history.call("cas", "x", 1, 2) as swap:
        swap.ok(result)
    with history.call("read", "x") as read:
        read.ok(last_read)
    history.save(tmp_path / "saved.jsonl")
    assert history.check().verdict == check_history(tmp_path / "saved.jsonl").verdict == verdict


def test_a_class_compares_the_false_of_a_cas(history):
    class Swapping(Register):
        def cas(self, old, new):
            is_equal = self.value == old
            self.value = new if is_equal else self.value
            return is_equal

    with history.call("write", 1):
        pass
    with history.call("cas", 1, 2) as swap:
        swap.ok(False)  # noqa: FBT003 - a result
    assert history.check(Swapping).verdict == "violated"


@pytest.mark.parametrize(
    ("function", "argument", "reading", "value"),
    [("enqueue", 2, "drain", [1]), ("put", 2, "get", 1), ("put", False, "get", False)],
)
def test_a_write_that_returns_false_has_failed_unless_that_may_be_its_value(
    function, argument, reading, value, history
):
    with history.call(function, 1):
        pass
    with history.call(function, argument) as second:
        second.ok(False)  # noqa: FBT003 - a result
    with history.call(reading) as read:
        read.ok(value)
    history.assert_linearizable()


def test_the_result_of_a_cas_must_be_understood(history, tmp_path):
    with history.call("cas", None, 2) as swap:
        swap.ok(7)
    history.save(tmp_path / "saved.jsonl")
    with pytest.raises(UserError, match="the result 7 does not say whether the cas has succeeded"):
        check_history(tmp_path / "saved.jsonl")


@pytest.mark.parametrize(
    ("calls", "advice"),
    [
        ([("read", (), "new"), ("write", ("a",), None)], "starts with 'new': use initial='new'"),
        ([("enqueue", (1,), None), ("enqueue", (2,), None), ("dequeue", (), 2)], 'linearizable\\("unordered-queue"'),
    ],
)
def test_the_assertion_names_the_argument_with_which_it_would_hold(calls, advice, history):
    for function, arguments, result in calls:
        with history.call(function, *arguments) as one:
            one.ok(result)
    if calls[0][0] == "read":
        with history.call("read") as one:
            one.ok("a")
    with pytest.raises(AssertionError, match=advice):
        history.assert_linearizable()


# --------------------------------------------------------------------------------------------------------------- traces


@pytest.mark.parametrize(
    ("spec", "text", "verdict"),
    [
        ("log_contract", "send x p; send y p; begin_final_read", "unknown"),
        ("log_contract", "send x; settle", "unknown"),
        ("log_contract", "reach_end 0", "unknown"),
        ("log_contract", "send; acknowledge; read", "unknown"),
        ("log_contract", "send x; acknowledge x", "holds"),
        ("isr_contract", "restart a 0; become_leader a 1", "unknown"),
        ("isr_contract", "become_leader a 1; become_leader b 2", "holds"),
        (
            "majority_contract",
            "become_leader a 1; append a x; become_leader b 2; advance_high_watermark b 0",
            "unknown",
        ),
        ("isr_contract", "restart a 0; append a x; restart a 1", "holds"),
        ("group_contract", "assign a 1 [0]", "unknown"),
        ("group_contract", "stop a; expel b", "unknown"),
        ("offsets_contract", "assign a 1 [0]; assign b 2 [0]; reject_commit b 2 0 5", "unknown"),
        ("offsets_contract", "fetch_offset 0 None", "unknown"),
    ],
)
def test_a_contract_needs_a_step_that_it_could_refuse(spec, text, verdict):
    assert check_trace(steps_of(text), spec).verdict == verdict


class Box(Record):
    """A letter box."""

    letters = Int(0, 3)


def empty(s: Box) -> None:
    """No letter."""


@action()
def post(s: Box) -> bool:
    s.letters = 1
    return True


@action()
def collect(s: Box) -> bool:
    return s.letters == 1


def test_a_spec_of_your_own_needs_a_guard_or_a_field():
    spec = Spec("box", "A letter box.", Box, empty, (post, collect))
    traces = [
        [{"action": "post"}],
        [{"action": "post", "state": {"letters": 1}}],
        [{"action": "post"}, {"action": "collect"}],
    ]
    assert [check_trace(trace, spec).verdict for trace in traces] == ["unknown", "holds", "holds"]


def test_a_read_whose_value_is_in_another_field_is_not_accused():
    first = [*put(1), *got(1), *put(2)]
    invoke, result = got(2)
    assert check_history([*first, invoke, result]).verdict == "holds"
    assert check_history([*first, invoke, result | {"value": None}]).verdict == "violated"
    assert check_history([*first, invoke, result | {"value": None, "val": 2}]).verdict == "unknown"
    noted = [event | {"val": index} for index, event in enumerate((*first, invoke, result | {"value": None}))]
    assert check_history(noted).verdict == "violated"
