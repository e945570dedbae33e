"""What interrupts a group's reading: a transaction that times out, a crash within a call, a pause, and a reset."""

import pytest

from logproof import UserError, check_history
from tests.checkers.history.anomalies.groups.forms import as_rows
from tests.checkers.history.anomalies.test_completeness import ALL_KINDS, PAUSE, RESUME, slowly
from tests.checkers.history.anomalies.test_groups import (
    BEGUN,
    READ,
    assigned,
    call,
    commit,
    note,
    poll,
    revoked,
    sends,
    subscribe,
    write,
)

CRASH = note("a", "crash", None, "info", group="g")
CLOSE = call("a", "close", None, group="g")


def outcome_of(folder, *files, **options):
    """The anomalies that fail the check, or else the verdict."""
    paths = [write(folder / f"{number}.jsonl", events) for number, events in enumerate(files)]
    result = check_history(paths, **options)
    return " ".join(result.forbidden) or result.verdict


def transform(process, offset, outcome="ok", *, has_offset=True):
    """A transaction that turns one input into one output."""
    output = f"r{offset}"
    steps = [["send", "out-0", output], ["commit", {"t-0": offset + 1}]]
    written = ["send", "out-0", [2 * offset, output]] if has_offset else steps[0]
    result = [["poll", {"t-0": [[offset, f"m{offset}"]]}], written, steps[1]]
    return call(process, "txn", [["poll"], *steps], result, outcome, group="g")


def read_outputs(*inputs):
    return call("r", "poll", [["poll"]], [["poll", {"out-0": [[2 * at, f"r{at}"] for at in inputs]}]], group="down")


@pytest.mark.parametrize("has_offset", [True, False])
@pytest.mark.parametrize("successor", ["a", "b"])
@pytest.mark.parametrize("files", [1, 2])
def test_the_inputs_of_a_transaction_that_times_out_are_lost_only_if_it_aborts(has_offset, successor, files, tmp_path):
    timed_out = transform("a", 1, "info", has_offset=has_offset)
    events = ALL_KINDS + sends(0, 1, 2) + transform("a", 0) + timed_out + transform(successor, 2)

    def outcome(reads):
        return outcome_of(tmp_path, *([events + reads] if files == 1 else [events, reads]), partial=False)

    assert outcome(read_outputs(0, 1, 2)) == "holds"
    assert "lost_write" in outcome(read_outputs(0, 2))


def test_the_last_transaction_may_stay_undecided(tmp_path):
    events = sends(0, 1) + transform("a", 0) + transform("a", 1, "info") + read_outputs(0)
    assert outcome_of(tmp_path, events) == "holds"
    assert (
        outcome_of(tmp_path, sends(0, 1) + transform("a", 0) + transform("a", 1, "fail") + read_outputs(0)) == "unseen"
    )


def test_a_poll_that_times_out_excuses_only_its_own_records(tmp_path):
    begun = ALL_KINDS + sends(0, 1, 2, 3) + poll("z", 0, 1, 2, 3, group="h") + poll("a", 0)
    assert outcome_of(tmp_path, begun + poll("a", 1, outcome="info") + poll("a", 2, 3)) == "holds"
    assert outcome_of(tmp_path, begun + poll("a", 1, outcome="info") + poll("a", 1, 2, 3)) == "holds"
    assert "poll_skip" in outcome_of(tmp_path, begun + poll("a", 1, outcome="info") + poll("a", 3))
    assert "poll_skip" in outcome_of(tmp_path, begun + poll("y", 1, group="i", outcome="info") + poll("a", 2, 3))


OPEN_CALLS = {
    "commit": commit("a", 1, 3)[:1],
    "poll": poll("a")[:1],
    "close": CLOSE[:1],
    "commit within poll": poll("a")[:1] + commit("a", 1, 3)[:1],
    "commit, completed by the recorder": commit("a", 1, 3)[:1],
}


@pytest.mark.parametrize("name", OPEN_CALLS)
@pytest.mark.parametrize("crash", [CRASH, call("a", "crash", None, outcome="info", group="g")], ids=["event", "call"])
def test_a_process_may_crash_within_a_call_and_begin_again(name, crash, tmp_path):
    late = commit("a", 1, 3, "info")[1:] if "recorder" in name and crash is CRASH else []
    crashed = READ + commit("a", 1, 1) + OPEN_CALLS[name] + crash + late
    again = subscribe("a") + assigned("a", 2) + poll("a", 1, 2) + commit("a", 2, 3)
    events = [
        event | {"time": number + 10**12 * (number >= len(crashed))} for number, event in enumerate(crashed + again)
    ]
    assert outcome_of(tmp_path, events) == "holds"


@pytest.mark.parametrize(("fetched", "holds"), [(1, True), (3, True), (2, False)])
def test_a_commit_that_a_crash_cuts_off_may_have_happened(fetched, holds, tmp_path):
    events = READ + commit("a", 1, 1) + OPEN_CALLS["commit"] + CRASH
    events += call("m", "fetch", ["t-0"], {"t-0": fetched}, group="g")
    assert (outcome_of(tmp_path, events) == "holds") == holds


def test_a_row_without_an_end_may_precede_a_crash(tmp_path):
    rows = as_rows([event | {"time": number} for number, event in enumerate(READ)])
    rows += [{"process": "a", "f": "commit", "value": {"t-0": 3}, "group": "g", "start": 100}, CRASH[0] | {"time": 101}]
    rows += as_rows([event | {"time": 102 + number} for number, event in enumerate(subscribe("a"))])
    assert outcome_of(tmp_path, rows) == "holds"


def test_only_a_crash_ends_an_open_call(tmp_path):
    with pytest.raises(UserError, match="is still open"):
        outcome_of(tmp_path, READ + poll("a")[:1] + CRASH + poll("a")[:1] + poll("a"))
    assert outcome_of(tmp_path, slowly(READ + CLOSE[:1] + sends(3, 4) + poll("b", 3, 4) + CRASH)) == "unfinished_close"


FIRST = BEGUN + poll("a", 0)
REST = poll("a", 1, 2)
SUBSCRIBED = sends(0, 1, 2) + subscribe("a") + poll("a", 0)
PAUSES = {
    "declared": (ALL_KINDS + FIRST + PAUSE + REST, "poll_ignores_pause"),
    "resumed later": (FIRST + PAUSE + REST + RESUME, "poll_ignores_pause"),
    "the topic": (ALL_KINDS + FIRST + call("a", "pause", ["t"]) + REST, "poll_ignores_pause"),
    "another partition comes": (ALL_KINDS + FIRST + PAUSE + assigned("a", 2, "t-1") + REST, "poll_ignores_pause"),
    "another member resumes": (
        ALL_KINDS + FIRST + PAUSE + poll("b") + call("b", "resume", ["t-0"]) + REST,
        "poll_ignores_pause",
    ),
    "assigned by itself": (
        sends(0, 1, 2) + call("a", "assign", ["t-0"]) + PAUSE + poll("a", 0, 1, 2) + RESUME,
        "poll_ignores_pause",
    ),
    "no resume is recorded": (FIRST + PAUSE + REST, "unknown"),
    "no listener": (SUBSCRIBED + PAUSE + REST + RESUME, "unknown"),
    "resumed": (ALL_KINDS + FIRST + PAUSE + RESUME + REST, "holds"),
    "resumed within the poll": (ALL_KINDS + FIRST + PAUSE + REST[:1] + RESUME + REST[1:], "holds"),
    "paused within the poll": (ALL_KINDS + FIRST + REST[:1] + PAUSE + REST[1:], "holds"),
    "the pause times out": (ALL_KINDS + FIRST + call("a", "pause", ["t-0"], outcome="info") + REST, "holds"),
    "another partition": (ALL_KINDS + FIRST + call("a", "pause", ["t-1"]) + REST, "holds"),
    "a rebalance": (ALL_KINDS + FIRST + PAUSE + revoked("a", 1) + assigned("a", 2) + REST, "holds"),
}


@pytest.mark.parametrize("name", PAUSES)
def test_a_poll_returns_no_paused_partition(name, tmp_path):
    events, expected = PAUSES[name]
    assert outcome_of(tmp_path, events) == expected
    if expected == "unknown":
        assert outcome_of(tmp_path, events, missing="pauses,rebalances") == "holds"
        assert outcome_of(tmp_path, events, complete="pauses,rebalances") == "poll_ignores_pause"


def reset(offset, **fields):
    return call("admin", "commit", {"t-0": offset}, group="g", **fields)


DONE = ALL_KINDS + READ + commit("a", 1, 3)
LEFT = DONE + revoked("a", 1) + CLOSE
AGAIN = assigned("b", 3) + poll("b", 1) + commit("b", 3, 2) + poll("b", 2)
REGRESSION = "committed_offset_regression"
RESETS = {
    "after a close": ([LEFT + reset(1) + AGAIN], "holds"),
    "after a crash": ([DONE + CRASH + reset(1) + AGAIN], "holds"),
    "twice": ([LEFT + reset(2) + reset(1) + AGAIN], "holds"),
    "in a file of its own": ([LEFT + AGAIN, reset(1)], "holds"),
    "no member is recorded": ([reset(3, generation=-1) + reset(1, generation=-1)], "holds"),
    "nothing tells of an outsider": ([reset(3) + reset(1)], REGRESSION),
    "the owner is there": ([DONE + reset(1) + revoked("a", 1) + CLOSE], REGRESSION),
    "a member without partitions is there": ([DONE + revoked("a", 1) + reset(1) + CLOSE], REGRESSION),
    "a reader without a listener never leaves": (
        [sends(0, 1, 2) + poll("a", 0, 1, 2) + reset(3) + reset(1)],
        REGRESSION,
    ),
    "an observer": ([READ + reset(3) + revoked("a", 1) + CLOSE + reset(1)], REGRESSION),
    "the next owner begins below it": ([LEFT + reset(2) + assigned("b", 3) + poll("b", 1, 2)], "needless_repeat"),
}


@pytest.mark.parametrize("name", RESETS)
def test_an_outsider_may_reset_an_empty_group(name, tmp_path):
    files, expected = RESETS[name]
    assert outcome_of(tmp_path, *files) == expected


@pytest.mark.parametrize(("generation", "is_violated"), [(3, True), (0, False)])
def test_a_later_generation_finds_the_offset_of_another_file(generation, is_violated, tmp_path):
    later = assigned("b", generation) + call("b", "fetch", ["t-0"], {"t-0": None}, group="g") + poll("b", 0, 1, 2)
    assert (REGRESSION in outcome_of(tmp_path, LEFT, later)) == is_violated
    assert REGRESSION not in outcome_of(tmp_path, LEFT, later, partial=True)
