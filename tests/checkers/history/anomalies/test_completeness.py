"""What a history declares decides between a note and a violation, and the user's own events decide nothing."""

import json
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import UserError
from logproof import check_history as check_files
from logproof.checkers.history.anomalies.catalogue import SEVERITY_OF
from logproof.checkers.history.findings.examined import NEEDS
from logproof.checkers.history.findings.failure_rule import OTHER_FINDINGS, apply_failure_rule, parse_failure_rule
from logproof.checkers.simulator.history.recorder import build_history
from tests.checkers.history.anomalies.test_groups import (
    ARCHIVED,
    BEHIND,
    CLEAN,
    HANDED_OVER,
    NOTED,
    READ,
    VIOLATED,
    assigned,
    call,
    check,
    commit,
    end_offset,
    note,
    poll,
    processed,
    revoked,
    sends,
    subscribe,
    write,
)
from tests.command_line import logproof


def declare(*kinds):
    return note("recorder", "declare", None, "info", recorded_completely=list(kinds))


def slowly(events):
    """A minute passes between any two events."""
    return [event | {"time": number * 60 * 10**9} for number, event in enumerate(events)]


def other_partition(offset):
    """The member `a` gets a new record of t-1."""
    sent = call("p", "send", [["send", "t-1", f"n{offset}"]], [["send", "t-1", [offset, f"n{offset}"]]])
    return sent + call("a", "poll", [["poll"]], [["poll", {"t-1": [[offset, f"n{offset}"]]}]], group="g")


def without_generations(events):
    return [{name: value for name, value in event.items() if name not in ("generation", "member")} for event in events]


MEMBER = sends(0, 1, 2) + subscribe("a") + assigned("a", 1)
BUSY = other_partition(0) + other_partition(1) + other_partition(2)
STUCK = sends(0, 1, 2) + subscribe("a") + assigned("a", 1, "t-0", "t-1") + poll("a", 0)
NEEDS_DECLARATION = {
    "a rewind": ("seeks", "nonmonotonic_poll", MEMBER + poll("a", 0, 1, 2) + poll("a", 1, 2)),
    "a jump": ("seeks", "poll_skip", MEMBER + poll("a", 0) + poll("a", 2) + poll("z", 0, 1, 2, group="h")),
    "a kept partition goes back": (
        "seeks",
        "nonmonotonic_poll",
        MEMBER + poll("a", 0, 1, 2) + subscribe("a") + assigned("a", 2, "u-0") + poll("a", 1, 2),
    ),
    "a subscriber without any rebalance": (
        "rebalances,seeks",
        "nonmonotonic_poll",
        sends(0, 1, 2) + subscribe("a") + poll("a", 0, 1, 2) + poll("a", 1, 2),
    ),
    "the next owner starts over": ("seeks", "needless_repeat", HANDED_OVER + poll("b", 0, 1, 2)),
    "a silent member": ("pauses", "stalled_group", BEHIND + poll("a") * 3),
    "one partition stalls": ("pauses", "stalled_group", slowly(STUCK + BUSY + poll("z", 0, 1, 2, group="h"))),
    "a final reader assigns itself": (
        "pauses",
        "stalled_group",
        slowly(STUCK + BUSY + call("z", "assign", ["t-0"], group="g") + poll("z", 0, 1, 2)),
    ),
    "a final reader takes over": (
        "pauses",
        "stalled_group",
        slowly(STUCK + BUSY + call("a", "close", None) + subscribe("z") + assigned("z", 2) + poll("z", 0, 1, 2)),
    ),
    "a member that began in time gets nothing": (
        "pauses",
        "stalled_group",
        assigned("a", 1) + poll("a") * 3 + ARCHIVED + poll("a") * 4,
    ),
    "only revocations are recorded": (
        "rebalances",
        "unassigned_poll",
        sends(0) + subscribe("a") + revoked("a", 1) + poll("a", 0),
    ),
    "no producer is recorded": ("sends", "commit_beyond_end", end_offset(3) + commit("a", 1, 4)),
    "an observer's count": (
        "processing",
        "commit_before_processing",
        READ + processed("monitor", 3) + commit("a", 1, 3),
    ),
}


DOUBTS = {
    **dict.fromkeys(("a rewind", "a jump", "a kept partition goes back", "the next owner starts over"), "seeks"),
    **dict.fromkeys(("one partition stalls", "a final reader assigns itself", "a final reader takes over"), "pauses"),
    "a member that began in time gets nothing": "pauses",
    "only revocations are recorded": "rebalances",
}
"""The clear signs among them, each with the kind of event that would explain it."""


def test_a_kind_of_event_is_not_both_complete_and_missing():
    with pytest.raises(UserError, match="--missing seeks contradicts --complete seeks"):
        check_files(READ, complete="seeks,pauses", missing="seeks")
    with pytest.raises(UserError, match=r"--missing: 'sends' is no kind of event; .*seeks"):
        check_files(READ, missing="sends")


@pytest.mark.parametrize("name", NEEDS_DECLARATION)
def test_a_rule_that_needs_a_kind_of_event_names_it_and_waits_for_it(name, tmp_path):
    kinds, anomaly, events = NEEDS_DECLARATION[name]
    path = str(write(tmp_path / "history.jsonl", events))
    code, lines = logproof("check", path)
    missing = DOUBTS.get(name)
    output = " ".join(" ".join(lines).split())
    assert (code, f"--complete {kinds}" in output) == (2 if missing else 0, True), lines
    if missing:
        assert f"use --missing {missing}" in output
        assert check_files(path, missing=missing).verdict == "holds"
    assert logproof("check", path, "--fail-on", anomaly)[0] != 0
    assert anomaly in check_files(path, complete=kinds).forbidden
    assert anomaly in check(events + declare(*kinds.split(","))).forbidden


ALL_KINDS = declare("sends", "seeks", "pauses", "rebalances")
PAUSE = call("a", "pause", ["t-0"])
RESUME = call("a", "resume", ["t-0"])


@pytest.mark.parametrize(
    ("events", "verdict"),
    [
        (BEHIND + PAUSE + poll("a") * 3, "holds"),
        (BEHIND + PAUSE + poll("a") * 3 + RESUME + poll("a") * 2, "holds"),
        (BEHIND + PAUSE + RESUME + poll("a") * 3, "violated"),
        (BEHIND + call("a", "pause", ["t-1"]) + poll("a") * 3, "violated"),
        (STUCK + BUSY + poll("z", 0, 1, 2, group="h"), "holds"),  # a moment is no stall
        (slowly(BEHIND + poll("a") * 3 + PAUSE + poll("a")), "violated"),  # it had stalled before
        (slowly(BEHIND + poll("a") * 3 + revoked("a", 1) + call("a", "close", None)), "violated"),
        (slowly(BEHIND + PAUSE + poll("a") * 3 + revoked("a", 1) + call("a", "close", None)), "holds"),
        (BEHIND + poll("a") * 3 + PAUSE + poll("a"), "holds"),
    ],
)
def test_a_recorded_pause_excuses_its_partition(events, verdict):
    assert check(ALL_KINDS + events).verdict == verdict


@pytest.mark.parametrize(
    ("fields", "forbidden"), [({}, ("commit_before_processing",)), ({"delivery": "at-most-once"}, ())]
)
def test_a_group_that_declares_its_processing_and_has_none_commits_too_early(fields, forbidden):
    commits = [event | fields for event in commit("a", 1, 3)]
    assert check(READ + commits).forbidden == ()
    assert check(declare("processing") + READ + commits).forbidden == forbidden


def test_a_declaration_is_about_its_own_file(tmp_path):
    _, anomaly, events = NEEDS_DECLARATION["a rewind"]
    producer = [event for event in events if event["process"] == "p"]
    consumer = [event for event in events if event["process"] != "p"]
    for files, forbidden in (((ALL_KINDS + producer, consumer), ()), ((producer, ALL_KINDS + consumer), (anomaly,))):
        paths = [write(tmp_path / f"{number}.jsonl", own) for number, own in enumerate(files)]
        assert check_files(paths).forbidden == forbidden


def test_an_unknown_kind_is_refused_with_its_line(tmp_path):
    path = write(tmp_path / "history.jsonl", sends(0) + declare("seek"))
    with pytest.raises(UserError, match=r"line 3: recorded_completely: 'seek' is no kind of event; .*seeks"):
        check_files(path)


def test_the_fixture_records_a_pause_and_a_commit_within_a_poll(history):
    history.observe("assigned", ["t-0"], client="a", group="g")
    with history.call("pause", ["t-1"], client="a"):
        pass
    with history.call("poll", client="a", group="g") as polled:
        with history.call("commit", {"t-0": 0}, client="a", group="g"):
            pass
        polled.ok({"t-0": [(0, "x")]})
    history.assert_no(complete="pauses")


def test_the_fixture_declares(history):
    history.declare_complete("seeks", "rebalances")
    with history.call("subscribe", "t", client="a", group="g"):
        pass
    for _ in range(2):
        with history.call("poll", client="a", group="g") as polled:
            polled.ok({"t-0": [(0, "x"), (1, "y")]})
    with pytest.raises(AssertionError, match="nonmonotonic_poll"):
        history.assert_no()


# ------------------------------------------------------------------------------------------------ the user's own events

OWN_NAMES = ("processed", "pause", "resume", "seek", "declare", "close", "report_state", "lag")
OWN_VALUES = (
    None,
    3,
    "x",
    True,
    [],
    ["t-0"],
    [1, 2],
    {},
    {"t-0": 4},
    {"t-0": -1},
    {"t-0": "x"},
    {"count": 2},
    {"t": 3},
)
WELL_FORMED_SEEKS = (None, [], {}, {"t-0": 4}, {"count": 2})
CASES = {name: events for table in (VIOLATED, NOTED) for name, (_, events) in table.items()} | CLEAN


@pytest.mark.parametrize("name", CASES)
def test_own_events_change_no_verdict(name):
    chance = Random(name)  # noqa: S311 - a seeded test
    expected = check(CASES[name])
    for _ in range(3):
        events = list(CASES[name])
        for _ in range(6):
            function, value = chance.choice(OWN_NAMES), chance.choice(OWN_VALUES)
            fields = chance.choice(({}, {"group": "g"}, {"recorded_completely": True}))
            if function != "seek" or value not in WELL_FORMED_SEEKS:
                own = note("monitor", function, value, chance.choice(("ok", "info")), **fields)
                events.insert(chance.randrange(len(events) + 1), own[0])
        result = check(events)
        assert (result.verdict, result.forbidden) == (expected.verdict, expected.forbidden), events


def test_a_worker_that_names_polled_records_needs_no_declaration():
    assert check(READ + processed("worker", 0, 2) + commit("a", 1, 3)).forbidden == ("commit_before_processing",)


# --------------------------------------------------------------------------------------------------------- real clients

BOTH = READ + assigned("b", 2)


@pytest.mark.parametrize(
    ("events", "verdict"),
    [
        (BOTH + commit("b", 2, 3) + commit("a", 1, 3), "violated"),
        (BOTH + commit("b", 2, 3) + commit("a", 1, 3, "fail"), "holds"),  # a was expelled
        (BOTH + commit("a", 1, 3), "holds"),  # b was expelled before its listener ran
        (BOTH + commit("b", 2, 3) + revoked("b", 2) + revoked("a", 1) + assigned("a", 3) + commit("a", 3, 3), "holds"),
        (READ + commit("a", 1, 3)[:1] + assigned("b", 2) + commit("a", 1, 3)[1:] + commit("b", 2, 3), "holds"),
        (
            slowly(
                sends(0, 1, 2)
                + assigned("a", 1)
                + assigned("b", 1)
                + [event for offset in range(3) for name in "ab" for event in poll(name, offset)]
            ),
            "unknown",
        ),
    ],
)
def test_two_owners_without_generations(events, verdict):
    assert check(without_generations(events)).verdict == verdict


def test_a_poll_after_a_revocation_needs_no_assignment():
    assert check(READ + revoked("b", 1) + poll("b", 0)).forbidden == ("unassigned_poll",)


INVOKE, COMPLETION = poll("a")
COMMIT = commit("a", 1, 3)


@pytest.mark.parametrize(
    "events",
    [
        [INVOKE, *COMMIT, *revoked("a", 1), COMPLETION],
        [INVOKE, COMMIT[0], COMPLETION, COMMIT[1]],
        [COMMIT[0], INVOKE, COMMIT[1], COMPLETION],
        [COMMIT[0], INVOKE, COMPLETION, INVOKE, COMPLETION, COMMIT[1]],
        [INVOKE, COMMIT[1], COMPLETION],
        [call("a", "close", None)[0], *COMMIT, *revoked("a", 1), call("a", "close", None)[1]],
    ],
)
def test_a_commit_may_overlap_a_poll(events, tmp_path):
    assert (
        logproof("check", str(write(tmp_path / "h.jsonl", READ + events)), "--html", str(tmp_path / "h.html"))[0] == 0
    )
    assert check(READ + events + commit("a", 1, 2)).forbidden == ("committed_offset_regression",)


def test_an_automatic_commit_may_be_older_than_the_poll_that_reports_it():
    late = [INVOKE, commit("a", 1, 2)[1], COMPLETION]
    fetch = call("b", "fetch", ["t-0"], {"t-0": 3}, group="g")
    assert check(READ + revoked("a", 1) + assigned("b", 2) + commit("b", 2, 3) + late + fetch).verdict == "holds"


def test_two_polls_of_a_process_are_still_refused():
    with pytest.raises(UserError, match="one operation at a time"):
        build_history([COMMIT[0], INVOKE, INVOKE], "history")


def tool_lines(*steps):
    """The output of a verifiable consumer: "+" is an assignment, "-" a revocation, a pair a poll, a number a commit."""
    partition = {"topic": "t", "partition": 0}
    lines = [{"name": "startup_complete"}]
    for step in steps:
        if step in ("+", "-"):
            lines.append(
                {"name": "partitions_assigned" if step == "+" else "partitions_revoked", "partitions": [partition]}
            )
        elif isinstance(step, tuple):
            span = {"count": step[1] - step[0] + 1, "minOffset": step[0], "maxOffset": step[1]}
            lines.append({"name": "records_consumed", "count": span["count"], "partitions": [partition | span]})
        else:
            lines.append({"name": "offsets_committed", "offsets": [partition | {"offset": step}], "success": True})
    return [{"timestamp": number, **line} for number, line in enumerate(lines)]


@pytest.mark.parametrize(
    ("steps", "forbidden"),
    [
        (("+", (0, 4), 5, "-", "+", (5, 9), 10), ()),
        (("+", (0, 4), "-", 5), ()),  # the answer to an asynchronous commit
        (("+", (0, 4), 5, "-", (5, 9), 10), ("unassigned_poll",)),
    ],
)
def test_the_verifiable_consumer_reaches_the_model_of_groups(steps, forbidden, tmp_path):
    result = check_files(write(tmp_path / "consumer.jsonl", tool_lines(*steps)))
    assert result.forbidden == forbidden
    assert apply_failure_rule(result, parse_failure_rule("unassigned_poll")).verdict != "unknown"


@pytest.mark.parametrize(("second", "verdict"), [((0, 9), "violated"), ((5, 9), "holds")])
def test_two_verifiable_consumers_that_began_below_each_others_commit(second, verdict, tmp_path):
    paths = [
        write(tmp_path / "a.jsonl", tool_lines("+", (0, 4), 5, "-")),
        write(tmp_path / "b.jsonl", tool_lines("+", second, 10)),
    ]
    rule = parse_failure_rule("two_owners")
    assert apply_failure_rule(check_files(paths, group="g"), rule).verdict == verdict
    assert check_files(paths, group="g", complete="seeks").verdict == verdict
    assert apply_failure_rule(check_files(paths), rule).verdict == "unknown"  # they may be of two groups


# ------------------------------------------------------------------------------------------------------------ --fail-on


def test_each_finding_says_what_it_needs():
    assert {*SEVERITY_OF, *OTHER_FINDINGS} - NEEDS.keys() == {"inconsistent", "wrong_final_read"}


@pytest.mark.parametrize("name", NEEDS)
def test_a_named_finding_is_unknown_for_a_register(name):
    result = check_files(call("a", "write", 1) + call("a", "read", None, 1))
    assert apply_failure_rule(result, parse_failure_rule(name)).verdict == ("holds" if "linear" in name else "unknown")


def test_only_some_findings_are_examined_in_the_output_of_kcat(tmp_path):
    path = tmp_path / "kcat.jsonl"
    path.write_text(json.dumps({"topic": "t", "partition": 0, "offset": 0, "tstype": "create", "payload": "x"}) + "\n")
    result = check_files(path)
    examined = {name for name in NEEDS if apply_failure_rule(result, parse_failure_rule(name)).verdict == "holds"}
    assert examined == {"inconsistent_offsets", "passed_over", "offset_jump", "repeated_payload"}


@pytest.mark.parametrize("name", ["stalled_group", "phantom_read"])
def test_what_partial_switches_off_is_unknown_if_it_is_named(name):
    rule = parse_failure_rule(name)
    assert [apply_failure_rule(check(READ, partial=partial), rule).verdict for partial in (False, True)] == [
        "holds",
        "unknown",
    ]
