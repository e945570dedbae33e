"""A clear sign of a fault is no pass, and the legal history next to it still holds."""

import sys

import pytest

from logproof import check_history as check_files
from logproof.reports.history_verdict.group_story import PLOTS, group_story, story_lines
from tests.checkers.history.anomalies.test_completeness import (
    ALL_KINDS,
    PAUSE,
    declare,
    slowly,
    tool_lines,
    without_generations,
)
from tests.checkers.history.anomalies.test_groups import (
    ARCHIVED,
    BEGUN,
    BEHIND,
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
    seek,
    sends,
    subscribe,
    write,
)
from tests.command_line import logproof


def quickly(events):
    return [event | {"time": number * 10**6} for number, event in enumerate(events)]


def reported(member, offset):
    """A commit that a callback reports within a poll."""
    invoke, completion = poll(member)
    return [invoke, *without_generations(commit(member, 1, offset)[1:]), completion]


def other_poll(process, *offsets):
    records = {"t-1": [[at, f"n{at}"] for at in offsets]}
    return call(process, "poll", [["poll"]], [["poll", records]], group="g")


def other_sends(*offsets):
    pairs = ([["send", "t-1", f"n{at}"], ["send", "t-1", [at, f"n{at}"]]] for at in offsets)
    return [event for sent, acknowledged in pairs for event in call("p", "send", [sent], [acknowledged])]


def observed(events):
    return [event | {"process": "o"} for event in events]


OBSERVED_HANDOVER = (
    sends(0, 1, 2)
    + subscribe("a")
    + observed(assigned("a", 1))
    + poll("a", 0)
    + observed(revoked("a", 1) + assigned("b", 2))
    + poll("b", 1)
    + poll("a")
    + poll("z", 0, 1, 2, group="h")
)
POLLED = sends(*range(4)) + assigned("a", 1) + poll("a", *range(4))
REGAINED = ARCHIVED + assigned("a", 1) + poll("a", 0) + PAUSE + revoked("a", 1) + assigned("a", 2)
TWO_PARTITIONS = sends(0, 1, 2) + other_sends(0, 1, 2) + poll("z", 0, 1, 2, group="h") + assigned("a", 1, "t-0", "t-1")
KEPT_COMMIT = call("a", "commit", {"t-1": 3}, group="g", member="a", generation=2)
BESIDE = TWO_PARTITIONS + other_poll("a", 0, 1, 2) + assigned("b", 2) + poll("b", 0, 1, 2) + poll("a", 0, 1, 2)
IN_TURNS = without_generations(
    sends(0, 1) + assigned("a", 1) + assigned("b", 2) + poll("a", 0) + poll("b", 0) + poll("a", 1) + poll("b", 1)
)
LOST = note("a", "revoked", ["t-0"], group="g", lost=True)
THERE_AND_BACK = [
    event
    for event in without_generations(
        assigned("a", 1) + commit("a", 1, 5) + revoked("a", 1) + assigned("b", 2) + commit("b", 2, 9) + revoked("b", 2)
    )
    if event["type"] == "ok"
] + without_generations(assigned("a", 3))


def fetch(offset):
    return call("monitor", "fetch", ["t-0"], {"t-0": offset}, group="g")


def lag(*ends):
    return [event for end in ends for event in end_offset(end) + poll("a")]


CASES = {
    "two members read in turns": (IN_TURNS, "unknown"),
    "both then close": (IN_TURNS + call("a", "close", None) + call("b", "close", None), "unknown"),
    "one of them was expelled": (IN_TURNS + LOST, "holds"),
    "its commit is refused": (IN_TURNS + without_generations(commit("a", 1, 2, "fail")), "holds"),
    "a former owner comes back with its old offset": (THERE_AND_BACK + commit("a", 3, 5)[1:], "violated"),
    "it comes back and goes on": (THERE_AND_BACK + commit("a", 3, 9)[1:], "holds"),
    "fetches show that reported commits go back": (
        READ + commit("a", 1, 1) + reported("a", 3) + fetch(3) + reported("a", 2) + fetch(2),
        "violated",
    ),
    "a fetch is ahead of the reports": (READ + fetch(3) + reported("a", 2) + reported("a", 3) + fetch(3), "holds"),
    "a timed-out commit does not let its member go back": (
        READ + commit("a", 1, 1, "info") + commit("a", 1, 3) + commit("a", 1, 2),
        "violated",
    ),
    "an expelled member's commit goes back": (
        READ + commit("a", 1, 3) + commit("c", 1, 1, "info") + fetch(1),
        "violated",
    ),
    "a reset from outside has timed out": (
        READ + commit("a", 1, 3) + call("admin", "commit", {"t-0": 0}, None, "info", group="g") + fetch(0),
        "holds",
    ),
    "retention has moved the next owner": (
        READ
        + sends(3)
        + commit("a", 1, 1)
        + revoked("a", 1)
        + call("admin", "delete_records", {"t-0": 3})
        + assigned("b", 2)
        + poll("b", 3),
        "holds",
    ),
    "it arrives late": (READ + commit("a", 1, 1, "info") + commit("a", 1, 3) + fetch(1), "holds"),
    "two commits overtake each other": (
        READ + commit("a/2", 1, 2)[:1] + commit("a", 1, 3) + commit("a/2", 1, 2)[1:] + fetch(2),
        "holds",
    ),
    "a commit is ahead of its poll": (BEGUN + poll("a", 0) + commit("a", 1, 3) + poll("a", 1, 2), "unknown"),
    "a subscriber without a listener starts over": (
        sends(0, 1) + subscribe("a") + poll("a", 0, 1) + call("a", "commit", {"t-0": 2}, group="g") + poll("a", 0, 1),
        "unknown",
    ),
    "it repeats what it has not committed": (
        sends(0, 1) + subscribe("a") + poll("a", 0, 1) + call("a", "commit", {"t-0": 1}, group="g") + poll("a", 1),
        "holds",
    ),
    "the lag grows": (slowly(assigned("a", 1) + poll("a", 0) + lag(4, 8, 12, 16)), "unknown"),
    "it grows without a listener": (slowly(subscribe("a") + poll("a", 0) + lag(4, 8, 12, 16)), "unknown"),
    "it grows from the group's start": (slowly(assigned("a", 1) + lag(4, 8, 12, 16, 20)), "unknown"),
    "the log ends with a marker": (slowly(assigned("a", 1) + poll("a", 0) + lag(2, 2, 2, 2)), "holds"),
    "the group has begun at the end of a quiet log": (slowly(assigned("a", 1) + lag(4, 4, 4, 4)), "holds"),
    "the partition is paused": (slowly(assigned("a", 1) + poll("a", 0) + PAUSE + lag(4, 8, 12, 16)), "holds"),
    "the owner catches up": (slowly(assigned("a", 1) + poll("a", 0) + lag(3, 3, 3, 3) + poll("a", 1, 2)), "holds"),
    "100 quick empty polls": (quickly(BEHIND + poll("a") * 100), "unknown"),
    "20 empty polls without times": (BEHIND + poll("a") * 20, "unknown"),
    "a short pause": (quickly(BEHIND + poll("a") * 20), "holds"),
    "a long pause that ends": (slowly(BEHIND + poll("a") * 20 + poll("a", 1, 2)), "holds"),
    "a long pause of the topic": (slowly(ALL_KINDS + BEHIND + call("a", "pause", ["t"]) + poll("a") * 5), "holds"),
    "the topic is resumed": (ALL_KINDS + BEHIND + PAUSE + call("a", "resume", ["t"]) + poll("a") * 5, "violated"),
    "a pause has ended with its revocation": (ALL_KINDS + REGAINED + poll("a", 1) + poll("a") * 3, "violated"),
    "a pause may have outlasted it": (slowly(ALL_KINDS + REGAINED + poll("a") * 5), "unknown"),
    "it is paused again": (slowly(ALL_KINDS + REGAINED + PAUSE + poll("a") * 5), "holds"),
    "a vanished owner hides no stall": (ALL_KINDS + BEHIND + assigned("b", 2) + poll("b") * 3, "violated"),
    "one partition is never served": (
        TWO_PARTITIONS + [one for at in range(3) for one in other_poll("a", at)],
        "unknown",
    ),
    "the group has begun at the end of both": (
        slowly(
            other_sends(0)
            + ARCHIVED
            + assigned("a", 1, "t-0", "t-1")
            + other_sends(1)
            + other_poll("a", 1)
            + poll("a") * 5
            + [one | {"group": "h"} for one in other_poll("y", 0, 1)]
        ),
        "holds",
    ),
    "a worker drops the first record": (POLLED + processed("w", 1, 2, 3) + commit("a", 1, 4), "unknown"),
    "a monitor counts": (POLLED + processed("w", 1, 2, 3, 4) + commit("a", 1, 4), "holds"),
    "a monitor counts part of a poll": (POLLED + processed("w", 1, 2) + commit("a", 1, 2), "holds"),
    "a monitor takes a sample": (POLLED + processed("w", 2) + commit("a", 1, 4), "holds"),
    "a reported commit goes back": (READ + reported("a", 3) + reported("a", 1), "violated"),
    "it goes back from an invoked one": (READ + commit("a", 1, 3) + poll("a") + reported("a", 1), "violated"),
    "it is older than the invoked one": (READ + commit("a", 1, 3) + reported("a", 1), "holds"),
    "two commits were in flight at a handover": (
        READ + revoked("a", 1) + assigned("a", 2, "t-1") + assigned("b", 2) + reported("a", 2) + reported("a", 3),
        "holds",
    ),
    "a handover before the revocation": (BESIDE + KEPT_COMMIT, "violated"),
    "the former owner was expelled": (
        BESIDE
        + note("a", "revoked", ["t-0", "t-1"], group="g", member="a", lost=True)
        + assigned("a", 3, "t-1")
        + call("a", "commit", {"t-1": 3}, group="g", member="a", generation=3),
        "holds",
    ),
    "it revokes in the next generation": (BESIDE + revoked("a", 2), "unknown"),
    "an observer is late": (
        quickly(
            sends(0)
            + subscribe("a")
            + [one | {"process": "o"} for one in assigned("a", 1, "t-1")]
            + poll("a", 0)
            + [one | {"process": "o"} for one in assigned("a", 2)]
        ),
        "holds",
    ),
    "an observer sees another owner to the end": (quickly(OBSERVED_HANDOVER + poll("a", 1, 2)), "unknown"),
    "that owner has closed": (
        quickly(OBSERVED_HANDOVER + call("b", "close", None, group="g") + poll("a", 2)),
        "holds",
    ),
    "a seek back is never served": (slowly(READ + seek("a", 0) + poll("a") * 5), "unknown"),
    "a seek to the end": (slowly(READ + seek("a", 3) + poll("a") * 5), "holds"),
}


@pytest.mark.parametrize("name", CASES)
def test_verdict(name):
    events, verdict = CASES[name]
    assert check(events).verdict == verdict


def test_a_lasting_stall_names_the_declaration_unless_the_history_ends_early():
    events, _ = CASES["100 quick empty polls"]
    assert "--complete pauses" in str(*check(events).scope_of_verdict.gaps)
    assert check(events, drained=False).verdict == "holds"


def test_an_observer_may_be_late_if_the_history_ends_early():
    events, _ = CASES["an observer sees another owner to the end"]
    assert check(events, drained=False).verdict == "holds"


@pytest.mark.parametrize(
    ("offsets", "revocation", "verdict"),
    [
        ((1, 2), revoked("a", 2), "unknown"),
        ((1, 2), revoked("a", 1), "holds"),  # an orderly handover of records that were not committed
        ((1, 2), revoked("a", 2, lost=True), "holds"),
        ((), revoked("a", 2), "holds"),
    ],
)
def test_generations_show_a_late_revocation_across_files(offsets, revocation, verdict, tmp_path):
    former = BEGUN + poll("a", 0) + commit("a", 1, 1) + poll("a", *offsets) + revocation
    successor = assigned("b", 2) + poll("b", 1, 2) + commit("b", 2, 3)
    result = check_files([write(tmp_path / "a.jsonl", former), write(tmp_path / "b.jsonl", successor)])
    assert result.verdict == verdict
    if verdict == "unknown":
        assert group_story(result, "two_owners", result.anomalies["two_owners"][0])


@pytest.mark.parametrize("offset", [0, 3])
def test_a_seek_that_no_poll_confirms_is_named(offset):
    result = check(READ + seek("a", offset) + poll("a"))
    assert result.verdict == "holds"
    assert "no poll has confirmed the seek" in " ".join(result.scope.lines())


@pytest.mark.parametrize(("value", "forbidden"), [("seeks", 1), ("pauses, seeks", 1), ("yes", 0), (True, 0)])
def test_a_declaration_may_be_a_text_and_is_never_ignored_silently(value, forbidden):
    declaration = [event | {"recorded_completely": value} for event in declare()]
    result = check(declaration + subscribe("a") + BEGUN + poll("a", 0, 1, 2) + poll("a", 1, 2))
    assert len(result.forbidden) == forbidden
    assert ("declares nothing" in " ".join(result.scope.lines())) == (not forbidden)


@pytest.mark.parametrize(
    ("steps", "complete", "forbidden"),
    [
        (("+", (0, 4), 5, 2), (), ("committed_offset_regression",)),
        (("+", (0, 4), 5, "-", "+", (0, 1), 2), (), ()),  # after a reset of the offset
        (((0, 4), 5), (), ()),  # the rebalances may be filtered out
        (((0, 4), 5), "rebalances", ("unassigned_commit", "unassigned_poll")),
    ],
)
def test_the_whole_life_of_a_verifiable_consumer(steps, complete, forbidden, tmp_path):
    result = check_files(write(tmp_path / "consumer.jsonl", tool_lines(*steps)), complete=complete)
    assert sorted(result.forbidden) == sorted(forbidden)


@pytest.mark.parametrize("has_generations", [True, False])
def test_the_work_grows_in_step_with_the_members_that_vanish(has_generations):
    def calls_for(count):
        events = sends(*range(count + 1)) + poll("z", *range(count + 1), group="h")
        for number in range(count):
            name = f"m{number}"
            events += subscribe(name) + assigned(name, number) + poll(name, number) + commit(name, number, number + 1)
        calls = []
        sys.setprofile(lambda *_: calls.append(None))
        try:
            assert check(events if has_generations else without_generations(events)).verdict == "holds"
        finally:
            sys.setprofile(None)
        return len(calls)

    calls_for(400)  # the first check of this size imports SciPy
    assert calls_for(400) < 4.5 * calls_for(100)


# -------------------------------------------------------------------------------------------------------------- stories


def test_the_story_of_a_commit_that_goes_back_names_member_time_and_rebalance(tmp_path):
    events = assigned("a", 1) + commit("a", 1, 9) + revoked("a", 1) + assigned("b", 2) + commit("b", 2, 4)
    path = str(write(tmp_path / "history.jsonl", slowly(events)))
    result = check_files(path)
    name = "committed_offset_regression"
    story = list(story_lines(group_story(result, name, result.anomalies[name][0])))
    assert story == [
        "  0.0 s  a is assigned t-0 in generation 1.",
        "120.0 s  a commits offset 9 of t-0 in generation 1.",
        "240.0 s  b is assigned t-0 in generation 2.",
        "360.0 s  b commits offset 4 of t-0 in generation 2. That is below offset 9.",
    ]
    _, lines = logproof("check", path, "--html", str(tmp_path / "page.html"))
    sentence = story[-1].partition("  ")[2]
    assert sentence in "\n".join(lines)
    assert sentence in (tmp_path / "page.html").read_text()
    assert sentence in "\n".join(logproof("check", path, "--json")[1])


@pytest.mark.parametrize("name", [*VIOLATED, *NOTED])
def test_each_anomaly_of_a_group_has_a_story(name):
    anomaly, events = VIOLATED.get(name) or NOTED[name]
    result = check(events)
    evidence = result.anomalies[anomaly][0]
    assert anomaly in PLOTS
    assert bool(group_story(result, anomaly, evidence)) == ("operations" in evidence)
    assert "operations" in evidence or name in NOTED


def test_a_verifiable_consumer_may_own_a_partition_without_records(tmp_path):
    lines = tool_lines("+", (0, 4), 5)
    lines[1]["partitions"].append({"topic": "t", "partition": 1})
    lines = [
        line | {"timestamp": 400_000 * number} for number, line in enumerate([*lines, *tool_lines((5, 9), 10)[1:]])
    ]
    assert check_files(write(tmp_path / "consumer.jsonl", lines)).verdict == "holds"
