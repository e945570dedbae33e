"""The fixture `history`: who calls, what is recorded, and what its assertions say."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator
from pathlib import Path
from threading import Thread

import pytest

from logproof import RecordedHistory, UserError
from logproof.testing.notes import take_notes

STALE_READ = """\
Not linearizable as register at key "x": the first 5 events are linearizable.
No order explains these 2 operations together; without any one of them there is an order:"""


@pytest.fixture
def history(tmp_path: Path) -> Iterator[RecordedHistory]:
    recorded = RecordedHistory(tmp_path / "kept.jsonl")
    yield recorded
    recorded.close(keep=False)
    assert list(tmp_path.iterdir()) == []


def lines(history: RecordedHistory) -> list[list[object]]:
    """What was recorded: the process, the type, the function and the value of each event, and other fields."""
    events = [json.loads(line) for line in history.path.with_name("kept.jsonl.partial").read_text().splitlines()]
    for event in events:
        event.pop("call_v1", None)  # the tests of classes as models are about it
    return [[e["process"], e["type"], e["f"], e["value"], *list(e.values())[6:]] for e in events]


@pytest.mark.ignores_notes
def test_calls_are_recorded_in_the_format_of_histories(history: RecordedHistory) -> None:
    with history.call("send", "orders", 7) as call:
        call.ok(0)
    with history.call("poll", client="reader") as call:
        call.ok({"orders": [(0, 7)]})
    with history.call("commit", {"orders": 1}, client="reader", group="g"):
        pass
    with history.call("fetch", "orders", client="reader", group="g") as call:
        call.ok({"orders": 1})
    with history.call("cas", "x", 1, 2) as call:
        call.fail("it is 3")
    with history.call("read") as call:
        call.ok(3, version=4)
    history.observe("high_watermark", {"orders": 1}, client="broker-1")
    assert lines(history) == [
        ["client-0", "invoke", "send", [["send", "orders", 7]], "client-0"],
        ["client-0", "ok", "send", [["send", "orders", [0, 7]]]],
        ["reader", "invoke", "poll", [["poll"]]],
        ["reader", "ok", "poll", [["poll", {"orders": [[0, 7]]}]]],
        ["reader", "invoke", "commit", {"orders": 1}, "g"],
        ["reader", "ok", "commit", {"orders": 1}, "g"],
        ["reader", "invoke", "fetch", ["orders"], "g"],
        ["reader", "ok", "fetch", {"orders": 1}, "g"],
        ["client-0", "invoke", "cas", [1, 2], "x"],
        ["client-0", "fail", "cas", [1, 2], "it is 3", "x"],
        ["client-0", "invoke", "read", None],
        ["client-0", "ok", "read", 3, 4],
        ["broker-1", "ok", "high_watermark", {"orders": 1}],
    ]
    assert history.check().operations == 6


def test_each_thread_and_each_task_is_a_client(history: RecordedHistory) -> None:
    async def write(value: int) -> None:
        with history.call("write", value):
            await asyncio.sleep(0)

    async def write_twice() -> None:
        await asyncio.gather(write(1), write(2))

    asyncio.run(write_twice())
    for value in (3, 4):
        thread = Thread(target=lambda value=value: asyncio.run(write(value)))
        thread.start()
        thread.join()
    assert [event[:2] for event in lines(history)[:4]] == [
        ["client-0", "invoke"],
        ["client-1", "invoke"],
        ["client-0", "ok"],
        ["client-1", "ok"],
    ]
    assert {event[0] for event in lines(history)} == {"client-0", "client-1", "client-2", "client-3"}


@pytest.mark.ignores_notes
def test_after_an_unknown_outcome_the_client_is_a_new_one_and_the_call_may_take_effect_later(
    history: RecordedHistory,
) -> None:
    with pytest.raises(TimeoutError), history.call("write", "x", 1):
        raise TimeoutError("no response")
    for value in (None, 1):
        with history.call("read", "x") as call:
            call.ok(value)
    assert lines(history)[1:3] == [
        ["client-0", "info", "write", 1, "TimeoutError: no response", "x"],
        ["client-0/2", "invoke", "read", None, "x"],
    ]
    history.assert_linearizable("register")


def test_a_stale_read_is_drawn(history: RecordedHistory) -> None:
    for value in (1, 2):
        with history.call("write", "x", value):
            pass
    with history.call("read", "x") as call:
        call.ok(1)
    with pytest.raises(AssertionError) as failed:
        history.assert_linearizable("register")
    assert str(failed.value).startswith(STALE_READ)
    assert "|== read x -> 1 ==|" in str(failed.value)
    assert str(failed.value).endswith("kept.jsonl --model register --html page.html")


@pytest.mark.ignores_notes
def test_a_lost_write_is_drawn(history: RecordedHistory) -> None:
    for value in range(3):
        with history.call("send", "orders", value) as call:
            call.ok(value)
    with history.call("poll", client="reader") as call:
        call.ok({"orders": [(0, 0), (2, 2)]})
    history.assert_no("duplicate", "phantom_read")
    with pytest.raises(AssertionError, match=r"^1 of 3 acknowledged messages is gone") as failed:
        history.assert_no("lost_write")
    assert "|-- send orders 1 -> @1 --|" in str(failed.value)
    with pytest.raises(AssertionError, match=r"(?s)lost_write \(1\).*unseen \(1\).*int_poll_skip \(1\)"):
        history.assert_no()


@pytest.mark.ignores_notes
def test_lost_write_has_no_verdict_if_the_last_message_was_never_read(history: RecordedHistory) -> None:
    for offset, value in enumerate("abc"):
        with history.call("send", "log", value) as call:
            call.ok(offset)
    with history.call("poll", client="reader") as call:
        call.ok({"log": [(0, "a"), (1, "b")]})
    history.assert_no("duplicate")
    assert take_notes() == ["found in the history, and left out by the assertion: unseen"]
    with pytest.raises(AssertionError, match=r"no verdict: lost_write: nobody has read .* use ends_early=True"):
        history.assert_no("lost_write")
    history.assert_no("lost_write", ends_early=True)
    with pytest.raises(AssertionError, match="1 of 3 acknowledged messages"):
        history.assert_no("lost_write", "unseen")
    with history.call("poll", client="reader") as call:
        call.ok({"log": [(2, "c")]})
    history.assert_no("lost_write")


def test_a_history_that_cannot_be_saved_is_refused(history: RecordedHistory, tmp_path: Path) -> None:
    with pytest.raises(UserError, match=r"missing/a.jsonl: can't be written: there is no directory"):
        history.save(tmp_path / "missing" / "a.jsonl")


def test_a_history_that_could_not_show_an_anomaly_is_no_pass(history: RecordedHistory) -> None:
    with pytest.raises(AssertionError, match="no verdict: the history is empty"):
        history.assert_no("lost_write")
    with history.call("send", "orders", 7) as call:
        call.ok(0)
    history.assert_no("nonmonotonic_send")
    with pytest.raises(AssertionError, match=r"no verdict: lost_write: no message was read\nduplicate: no message"):
        history.assert_no("lost_write", "duplicate")
    with pytest.raises(AssertionError, match=r"regression: no history has a commit\nunseen: no poll has succeeded"):
        history.assert_no("committed_offset_regression", "unseen")


def test_only_the_part_before_an_unknown_call_is_checked_which_is_no_pass(history: RecordedHistory) -> None:
    with history.call("truncate", 0):
        pass
    for offset in (0, 1):
        with history.call("send", "orders", 7) as call:
            call.ok(offset)
    with pytest.raises(AssertionError, match=r"no verdict: No model has these operations, .*: truncate \(1\)"):
        history.assert_no("duplicate")


@pytest.mark.ignores_notes
def test_operations_without_success_are_no_pass(history: RecordedHistory) -> None:
    with history.call("write", 1) as call:
        call.fail("read-only")
    with pytest.raises(AssertionError, match="no verdict: No operation of the model register succeeded"):
        history.assert_linearizable()


def test_messages_that_nobody_polled_are_no_pass(history: RecordedHistory) -> None:
    with history.call("send", "orders", 7) as call:
        call.ok(0)
    with pytest.raises(AssertionError, match="no verdict: No operation of the model log succeeded that could show"):
        history.assert_no()


def test_messages_that_vanish_after_they_were_polled_are_lost(history: RecordedHistory) -> None:
    with history.call("send", "orders", 7) as call:
        call.ok(0)
    with history.call("poll") as call:
        call.ok({"orders": [(0, 7)]})
    history.assert_no()
    with history.call("end_offset", "orders") as call:
        call.ok({"orders": 0})
    with pytest.raises(
        AssertionError, match="an end offset below messages that had been written, and nobody saw them again"
    ):
        history.assert_no()


def test_a_history_without_logs_gets_its_verdict_from_either_assertion(history: RecordedHistory) -> None:
    with history.call("write", "x", 1) as call:
        call.ok()
    with history.call("read", "x") as call:
        call.ok(None)
    with pytest.raises(AssertionError, match="Not linearizable as register"):
        history.assert_no()


@pytest.mark.parametrize(
    ("function", "arguments", "right"),
    [
        ("send", (1,), r"history.call\('send', 1\): the arguments must be those of send\(key, value\)"),
        ("cas", (1,), r"must be those of cas\(key, old, new\), or without the key if there is only one object"),
        ("transfer", (1, 2), r"one value at most; name the others, as in history.call\('transfer', amount=3\)"),
        ("write", (object(),), r"type object is not JSON serializable; use numbers, text, lists and dicts that stand"),
    ],
)
def test_wrong_arguments_are_refused(
    history: RecordedHistory, function: str, arguments: tuple[object, ...], right: str
) -> None:
    def record_and_check() -> None:
        with history.call(function, *arguments):
            pass
        history.assert_linearizable()

    with pytest.raises(UserError, match=right):
        record_and_check()


def test_a_read_without_a_result_is_refused(history: RecordedHistory) -> None:
    right = r"the block ended without a result; end it with call.ok\(RESULT\)"
    with pytest.raises(UserError, match=right), history.call("read", "x"):
        pass
    with history.call("write", "x", 1) as call:
        call.ok()
    with pytest.raises(UserError, match="the outcome of a call is recorded once"):
        call.ok()


def test_an_anomaly_that_there_is_not_is_refused(history: RecordedHistory) -> None:
    with history.call("write", 1):
        pass
    with pytest.raises(UserError, match="unknown anomaly 'lost_writes'; choose from inconsistent_offsets, "):
        history.assert_no("lost_writes")


def test_the_options_for_logs_are_those_of_the_command(history: RecordedHistory) -> None:
    for offset in range(3):
        with history.call("send", "in-0", offset) as call:
            call.ok(offset)
    with history.call("poll", client="app", group="g") as call:
        call.ok({"in-0": [(1, 1), (2, 2)]})
    with history.call("send", "out-0", 2, client="app") as call:
        call.ok(0)
    with history.call("commit", {"in-0": 3}, client="app", group="g"):
        pass
    with pytest.raises(AssertionError, match=r"(?s)What became of one.*part of a running system: use partial=True\."):
        history.assert_no()
    history.assert_no(partial=True)
    history.assert_no("missed_by_group", "lost_write", compacted="in", ends_early=True)
    assert "holds" == history.check(partial=True).verdict
    with pytest.raises(AssertionError, match=r"(?s)missing_output \(1\).* --partial --pipeline in:out --html"):
        history.assert_no(partial=True, pipeline="in:out")
    with pytest.raises(UserError, match="missing_output is about a pipeline"):
        history.assert_no("missing_output")
    with pytest.raises(TypeError, match="unknown option 'partal'"):
        history.assert_no(partal=True)


def test_a_field_named_call_stays_the_users(history: RecordedHistory) -> None:
    with history.call("write", 1, call=7):
        pass
    assert [line[4:] for line in lines(history)] == [[7], [7]]


def test_a_register_ignores_whatever_a_write_returns(history: RecordedHistory) -> None:
    cycle: list[object] = []
    cycle.append(cycle)
    for result in (cycle, "\udc80", "x" * (1 << 24)):
        with history.call("write", 1) as call:
            call.ok(result)
    with history.call("read") as call:
        call.ok(1)
    history.assert_linearizable("register")


def test_assignments_without_a_member_say_nothing_of_two_owners(history):
    with history.call("send", "orders-0", 1) as call:
        call.ok(0)
    with history.call("poll") as call:
        call.ok({"orders-0": [[0, 1]]})
    for client in ("a", "b"):
        history.observe("assigned", ["orders-0"], client=client)
    with pytest.raises(AssertionError, match="member or generation is missing"):
        history.assert_no("two_owners")
