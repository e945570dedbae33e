"""Sends in flight, rebalance listeners, seeks, and groups that resume: each rule at its boundary."""

# ruff: noqa: F811 - the tests take the imported fixture

from contextlib import ExitStack
from itertools import permutations

import pytest

from tests.checkers.history.test_consumers_alone import call, check, poll  # noqa: F401 - a fixture

SUBSCRIBE = call("a", "subscribe", ["t"], ["t"], group="g")
JUMPS = "--partial", "--fail-on", "order,offset_jump"


def sends(count):
    values = ([["send", "t-0", f"m{at}"], ["send", "t-0", [at, f"m{at}"]]] for at in range(count))
    return [event for sent, acknowledged in values for event in call("p", "send", [sent], [acknowledged])]


def listener(function, key="t-0"):
    return [{"process": "a", "type": "ok", "f": function, "value": [key], "group": "g"}]


def seek(offset):
    return call("a", "seek", {"t-0": offset}, {"t-0": offset})


ASSIGNED = listener("assigned")
REVOKED = listener("revoked")


@pytest.mark.parametrize("offsets", list(permutations(range(3))))
@pytest.mark.parametrize("responses", [(0, 1, 2), (2, 0, 1)])
@pytest.mark.parametrize("clients", ["ppp", "pqp"])
def test_sends_in_flight_keep_the_order_of_their_producer(history, offsets, responses, clients):
    with ExitStack() as stack:
        calls = [stack.enter_context(history.call("send", "t-0", at, client=name)) for at, name in enumerate(clients)]
        for number in responses:
            calls[number].ok(offsets[number])
    own = [offset for offset, name in zip(offsets, clients, strict=True) if name == "p"]
    assert ("nonmonotonic_send" in history.check().forbidden) == (own != sorted(own))


@pytest.mark.parametrize("start", [SUBSCRIBE, []])
@pytest.mark.parametrize(
    ("between", "code"), [([], 1), (listener("assigned", "t-1"), 1), (REVOKED + ASSIGNED, 0), (seek(None), 0)]
)
def test_only_a_recorded_rebalance_or_seek_excuses_a_member_with_a_listener(check, start, between, code):
    events = start + sends(3) + ASSIGNED + poll("a", 0) + between + poll("a", 2) + between + poll("a", 1)
    actual, output = check(seek(0) + events)
    assert actual == code, output
    if start:
        assert check(events)[0] == 2 * code  # without any seek, its recorder may leave them out
        assert check(events, "--missing", "seeks")[0] == 0


@pytest.mark.parametrize("value", [{"t-0": "0"}, {"t-0": -2}, {"t": 0}, {"partition": 0, "offset": 0}, [["t-0", 0]], 0])
def test_a_seek_of_another_form_is_no_pass(check, value):
    events = SUBSCRIBE + sends(2) + ASSIGNED + poll("a", 0, 1) + call("a", "seek", value, value) + poll("a", 1)
    code, output = check(events)
    assert (code, "A seek in a log has the value {key: offset}" in output) == (2, True), output


@pytest.mark.parametrize(
    ("events", "code"),
    [
        (ASSIGNED + REVOKED + poll("a", 0), 1),
        (listener("assigned", "t-1") + poll("a", 0), 1),
        (ASSIGNED + poll("a", 0)[:1] + REVOKED + poll("a", 0)[1:], 0),
        (ASSIGNED + REVOKED + poll("a", 0)[:1] + ASSIGNED + poll("a", 0)[1:], 0),
        (ASSIGNED + REVOKED + call("a", "assign", ["t-0"], ["t-0"]) + poll("a", 0), 0),
    ],
)
def test_a_member_polls_only_what_it_owns(check, events, code):
    actual, output = check(sends(1) + SUBSCRIBE + events)
    assert (actual, "unassigned_poll" in output) == (code, code == 1), output


def test_a_member_that_records_only_revocations_may_have_been_assigned_again(check):
    events = sends(1) + SUBSCRIBE + REVOKED + poll("a", 0)
    code, output = check(events)
    assert (code, "without --complete rebalances" in output) == (2, True), output
    assert [check(events, option, "rebalances")[0] for option in ("--complete", "--missing")] == [1, 0]


@pytest.mark.parametrize("options", [(), JUMPS])
@pytest.mark.parametrize(("target", "offset", "code"), [(1, 0, 1), (1, 1, 0), (1, 2, 1), (99, 0, 0)])
def test_a_poll_begins_where_the_seek_went(check, options, target, offset, code):
    actual, output = check(sends(3) + ASSIGNED + poll("a", 0, 1, 2) + seek(target) + poll("a", offset), *options)
    assert (actual, "poll_ignores_seek" in output) == (code, code == 1), output


@pytest.mark.parametrize("function", ["fetch", "commit"])
@pytest.mark.parametrize("earlier", [[], poll("a", 0) + poll("b", 1)])
@pytest.mark.parametrize(("sent", "resumed", "code"), [(0, 2, 0), (0, 3, 0), (0, 4, 1), (5, 2, 0), (5, 3, 1)])
def test_a_group_resumes_at_its_commit(check, function, earlier, sent, resumed, code):  # noqa: PLR0913, PLR0917
    committed = call("a", function, ["t-0"] if function == "fetch" else {"t-0": 2}, {"t-0": 2}, group="g")
    events = sends(sent) + earlier + committed + ASSIGNED
    assert check(events + poll("a", resumed), *JUMPS)[0] == code
    assert check(events + seek(resumed) + poll("a", resumed), *JUMPS)[0] == 0


FETCH = call("admin", "commit", {"t-0": 1}, {"t-0": 1}, group="g") + call("a", "fetch", ["t-0"], {"t-0": 1}, group="g")
COMMIT = call("a", "commit", {"t-0": 1}, {"t-0": 1}, group="g")
HAND_OVER = ASSIGNED + poll("a", 0) + COMMIT + REVOKED


def delete_below(offset):
    return call("admin", "delete_records", {"t-0": offset}, {"t-0": offset})


@pytest.mark.parametrize(
    ("events", "whole", "partial"),
    [
        (ASSIGNED + FETCH + poll("a", 1), 0, 0),
        (ASSIGNED + FETCH + poll("a", 2), 2, 2),
        (ASSIGNED + FETCH + seek(2) + poll("a", 2), 0, 0),
        (ASSIGNED + FETCH + seek(None) + poll("a", 2), 0, 0),
        (ASSIGNED + FETCH + delete_below(2) + poll("a", 2), 0, 0),
        (ASSIGNED + FETCH + delete_below(1) + poll("a", 2), 2, 2),
        (ASSIGNED + FETCH + poll("a", 2) + delete_below(2), 2, 2),
        (HAND_OVER + poll("b", 2), 2, 2),
        (HAND_OVER + ASSIGNED + poll("a", 2), 2, 0),
        (HAND_OVER + call("admin", "fetch", ["t-0"], {"t-0": 1}, group="g") + ASSIGNED + poll("a", 2), 2, 2),
        (HAND_OVER + poll("b", 1) + ASSIGNED + poll("a", 2), 2, 0),  # b has not committed what it has read
    ],
)
def test_a_group_that_resumes_beyond_an_acknowledged_message_does_not_hold(check, events, whole, partial):
    other_group = [event | {"group": "other"} for event in poll("z", 0, 1, 2)]
    recording = sends(3) + other_group + events
    assert (check(recording)[0], check(recording, "--partial")[0]) == (whole, partial)


@pytest.mark.parametrize(("process", "function"), [("a", "fetch"), ("admin", "fetch"), ("admin", "commit")])
@pytest.mark.parametrize(("before", "after"), [([], []), (ASSIGNED, []), ([], ASSIGNED), ([], SUBSCRIBE)])
def test_the_committed_offset_counts_whoever_has_recorded_it(check, process, function, before, after):
    committed = call(process, function, ["t-0"] if function == "fetch" else {"t-0": 1}, {"t-0": 1}, group="g")
    events = sends(3) + before + committed + after
    assert check(events + poll("a", 1), "--partial")[0] == 0
    code, output = check(events + poll("a", 2), "--partial")
    assert (code, "beyond the group's committed offset" in output) == (2, True), output


@pytest.mark.parametrize(("end", "code"), [(41, 1), (42, 0)])
def test_an_end_below_a_record_of_an_unrecorded_producer_is_stale(check, end, code):
    events = poll("a", 41) + call("b", "end_offset", ["t-0"], {"t-0": end}) + poll("c", 41)
    assert check(events, "--partial", "--fail-on", "staleness")[0] == code
    assert check(events, "--partial")[0] == 0


class Lamps:
    """Its writes have no arguments."""

    def __init__(self):
        self.lit = [False, False]

    def red(self):
        self.lit[0] = True

    def green(self):
        self.lit[1] = True

    def look(self):
        return list(self.lit)


def test_an_explanation_shows_a_write_without_arguments(history):
    with history.call("look", client="reader") as look:
        for function in ("red", "green"):
            with history.call(function):
                pass
        look.ok([False, True])
    with pytest.raises(AssertionError, match="green"):
        history.assert_linearizable(Lamps)


def test_sends_of_different_clients_say_nothing_of_a_producers_order(history):
    for offset, client in enumerate("pq"):
        with history.call("send", "t-0", offset, client=client) as sent:
            sent.ok(offset)
    with pytest.raises(AssertionError, match="no verdict: nonmonotonic_send: no two sends"):
        history.assert_no("nonmonotonic_send")
