"""The model of groups: each rule beside a legal history, and the changes of a history that must hide no violation."""

import json
from dataclasses import replace
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import check_history as check_files
from logproof import check_trace
from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.logs.settings import settings_of
from logproof.checkers.simulator.history.recorder import build_history
from tests.command_line import logproof

LISTENER = ("assigned", "revoked")


def note(process, function, value, outcome="ok", **fields):
    return [{"process": process, "type": outcome, "f": function, "value": value, **fields}]


def call(process, function, argument, result=None, outcome="ok", **fields):
    invoke = note(process, function, argument, "invoke", **fields)
    return invoke + note(process, function, argument if result is None else result, outcome, **fields)


def sends(*offsets):
    values = ([["send", "t-0", f"m{at}"], ["send", "t-0", [at, f"m{at}"]]] for at in offsets)
    return [event for sent, acknowledged in values for event in call("p", "send", [sent], [acknowledged])]


def poll(process, *offsets, group="g", outcome="ok"):
    records = {"t-0": [[at, f"m{at}"] for at in offsets]} if offsets else {}
    return call(process, "poll", [["poll"]], [["poll", records]], outcome, group=group)


def assigned(member, generation, *keys, group="g"):
    return note(member, "assigned", list(keys or ["t-0"]), group=group, member=member, generation=generation)


def revoked(member, generation, **fields):
    return note(member, "revoked", ["t-0"], group="g", member=member, generation=generation, **fields)


def commit(member, generation, offset, outcome="ok", group="g"):
    return call(member, "commit", {"t-0": offset}, None, outcome, group=group, member=member, generation=generation)


def seek(process, offset):
    return call(process, "seek", {"t-0": offset})


def end_offset(offset):
    return call("admin", "end_offset", ["t-0"], {"t-0": offset})


def processed(process, *offsets, **fields):
    return [event for at in offsets for event in note(process, "processed", {"t-0": at}, **fields)]


def subscribe(process):
    return call(process, "subscribe", ["t"], group="g")


def check(events, **settings):
    history = build_history(events, "history")
    return check_history(history, CheckOptions(settings=replace(settings_of(history), **settings)))


FAULT = note("faults", "fault", "kill the leader", "info")
HEAL = note("faults", "heal", "all is well", "info")
BEGUN = sends(0, 1, 2) + assigned("a", 1)
READ = BEGUN + poll("a", 0, 1, 2)
HANDED_OVER = READ + commit("a", 1, 2) + revoked("a", 1) + assigned("b", 2)
SEEKS_ARE_RECORDED = seek("z", 0)
NEVER_PAUSES = note("recorder", "declare", None, "info", recorded_completely=["pauses"])
ARCHIVED = sends(0, 1, 2) + poll("z", 0, 1, 2, group="archive")
BEHIND = ARCHIVED + assigned("a", 1) + poll("a", 0)
CLOSE = note("a", "close", None, "invoke", time=0)
MUCH_LATER = note("faults", "tick", None, "info", time=61 * 10**9)

VIOLATED = {
    "the keeper reports first": ("two_owners", READ + assigned("a", 2, "t-1") + assigned("b", 2)),
    "the keeper only commits": ("two_owners", READ + commit("a", 2, 3) + assigned("b", 2)),
    "the keeper revokes too late": ("two_owners", READ + assigned("a", 2, "t-1") + revoked("a", 3) + assigned("b", 2)),
    "both are assigned it": ("two_owners", READ + assigned("b", 1)),
    "a poll after the revocation": ("unassigned_poll", BEGUN + revoked("a", 1) + poll("a", 0, 1, 2)),
    "the listener has called assign": (
        "unassigned_poll",
        BEGUN + call("a", "assign", ["t-0"]) + revoked("a", 1) + poll("a", 0, 1, 2),
    ),
    "a commit of the former owner": ("unassigned_commit", HANDED_OVER + commit("a", 2, 3)),
    "its successor reports late": ("unassigned_commit", READ + revoked("a", 1) + commit("a", 2, 3) + assigned("b", 2)),
    "a commit after the next assignment": (
        "unassigned_commit",
        READ + revoked("a", 1) + assigned("a", 2, "t-1") + commit("a", 2, 3),
    ),
    "a commit of what it never had": (
        "unassigned_commit",
        READ + subscribe("b") + assigned("b", 1, "t-1") + commit("b", 1, 3),
    ),
    "one too far": ("commit_beyond_end", READ + commit("a", 1, 4) + end_offset(3)),
    "one too far, and the end is known before": ("commit_beyond_end", READ + end_offset(3) + commit("a", 1, 4)),
    "one too far, and the log grows later": (
        "commit_beyond_end",
        READ + commit("a", 1, 4) + end_offset(3) + sends(3) + poll("a", 3) + end_offset(4),
    ),
    "a commit comes first": ("commit_before_processing", READ + commit("a", 1, 3) + processed("a", 0, 1, 2)),
    "a worker is slow": ("commit_before_processing", READ + processed("a", 0, 2) + commit("a", 1, 3)),
    "the next owner starts over": ("needless_repeat", SEEKS_ARE_RECORDED + HANDED_OVER + poll("b", 0, 1, 2)),
    "a seek is ignored": ("poll_ignores_seek", BEGUN + poll("a", 0, 1) + seek("a", 0) + poll("a", 2)),
    "an owner gets nothing": ("stalled_group", BEHIND + poll("a") * 3 + NEVER_PAUSES),
    "a subscriber gets nothing": (
        "stalled_group",
        ARCHIVED + subscribe("a") + poll("a", 0) + poll("a") * 3 + NEVER_PAUSES,
    ),
    "nobody is given the partition": ("stalled_group", subscribe("a") + BEHIND + revoked("a", 1) + poll("a") * 3),
    "polls fail after the fault": ("stalled_group", BEHIND + FAULT + HEAL + poll("a", outcome="fail") * 3),
    "a close hangs": ("unfinished_close", READ + CLOSE + MUCH_LATER),
}
NOTED = {
    "a commit within the listener": (
        "unassigned_commit",
        READ + revoked("a", 1) + commit("a", 1, 3) + assigned("b", 2),
    ),
    "a repeat of what was not committed": ("needless_repeat", SEEKS_ARE_RECORDED + HANDED_OVER + poll("b", 2)),
    "a commit that timed out arrives late": (
        "needless_repeat",
        SEEKS_ARE_RECORDED + commit("c", 1, 1, "info") + HANDED_OVER + poll("b", 1, 2),
    ),
    "a group stops polling": ("stalled_group", BEHIND),
    "its empty polls are before the heal": ("stalled_group", BEHIND + FAULT + poll("a") * 3 + HEAL),
    "only a member without the partition polls": ("stalled_group", BEHIND + assigned("b", 1, "t-1") + poll("b") * 3),
    "the empty polls are before the other member leaves": (
        "stalled_group",
        ARCHIVED + subscribe("a") + subscribe("b") + poll("b", 0) + poll("a") * 3 + call("b", "close", None),
    ),
    "a pause may be missing": ("stalled_group", BEHIND + poll("a") * 3),
    "two empty polls": ("stalled_group", BEHIND + poll("a") * 2),
    "a transaction may be open": (
        "stalled_group",
        call("q", "txn", [["send", "t-0", "x"]], outcome="info") + BEHIND + poll("a") * 3,
    ),
    "a close fails": ("unfinished_close", READ + call("a", "close", None, outcome="fail")),
}
UNKNOWN = {
    "a seek may be missing": HANDED_OVER + poll("b", 0, 1, 2),
    "a rebalance may be missing": sends(0, 1, 2) + subscribe("a") + poll("a", 0, 1) + seek("a", 0) + poll("a", 2),
    "a fault may have reset the offset": SEEKS_ARE_RECORDED + HANDED_OVER + FAULT + HEAL + poll("b", 0, 1, 2),
    "processing has another form": READ + note("a", "processed", {"partition": 0, "offset": 0}) + commit("a", 1, 3),
}
CLEAN = {
    "a cooperative handover": READ + revoked("a", 2) + assigned("a", 2, "t-1") + assigned("b", 3),
    "an expelled member lingers": READ + assigned("b", 2) + revoked("a", 1, lost=True),
    "a static member restarts": READ + note("a", "crash", None, "info") + assigned("b", 1),
    "a commit is under way": READ + commit("a", 1, 3)[:1] + revoked("a", 1) + assigned("b", 2) + commit("a", 1, 3)[1:],
    "a late commit is refused": HANDED_OVER + commit("a", 2, 3, "fail"),
    "a commit at the end": READ + commit("a", 1, 3) + end_offset(3),
    "the log has grown since its end was asked": READ + end_offset(3) + sends(3) + poll("a", 3) + commit("a", 1, 4),
    "each commit follows its records": READ + processed("a", 1, 0) + commit("a", 1, 2) + processed("a", 2),
    "at most once": READ + commit("a", 1, 3) + processed("a", 0, delivery="at-most-once"),
    "the next owner seeks": HANDED_OVER + seek("b", 0) + poll("b", 0, 1, 2),
    "a fault explains a repeat of what was not committed": HANDED_OVER + FAULT + HEAL + poll("b", 2),
    "a commit after a seek back": READ + commit("a", 1, 3) + seek("a", 0) + poll("a", 0) + commit("a", 1, 1),
    "a group catches up": BEHIND + poll("a") * 3 + poll("a", 1, 2) + poll("a") * 3,
    "the fault never ends": BEHIND + FAULT + poll("a") * 3,
    "a group may begin at the end": ARCHIVED + assigned("a", 1) + poll("a") * 3 + NEVER_PAUSES,
    "a close has not returned": READ + CLOSE,
    "a close returns": READ + call("a", "close", None),
}


@pytest.mark.parametrize("name", VIOLATED)
def test_a_violation_is_found(name):
    anomaly, events = VIOLATED[name]
    assert check(events).forbidden == (anomaly,)


@pytest.mark.parametrize("name", NOTED)
def test_what_may_be_legal_is_a_note(name):
    anomaly, events = NOTED[name]
    result = check(events)
    assert (result.verdict, anomaly in result.anomalies) == ("holds", True)


@pytest.mark.parametrize("name", UNKNOWN)
def test_what_the_history_leaves_open_is_no_pass(name):
    assert check(UNKNOWN[name]).verdict == "unknown"


@pytest.mark.parametrize("name", CLEAN)
def test_a_legal_history_has_no_finding(name):
    result = check(CLEAN[name])
    assert (result.verdict, list(result.anomalies)) == ("holds", [])


def test_a_stale_end_offset_does_not_accuse_a_commit():
    assert "commit_beyond_end" not in check(READ + commit("a", 1, 3) + end_offset(2)).anomalies


@pytest.mark.parametrize("settings", [{"drained": False}, {"partial": True}])
@pytest.mark.parametrize("name", ["an owner gets nothing", "a close hangs"])
def test_a_history_that_ends_early_need_not_make_progress(name, settings):
    _, events = VIOLATED[name]
    assert check(events, **settings).verdict == "holds"


def are_independent(first, second):
    """Whether two lines may be swapped: the history then says of no two operations any longer that one came first."""
    if first["process"] == second["process"] or "faults" in (first["process"], second["process"]):
        return False
    are_reports = first["f"] in LISTENER and second["f"] in LISTENER
    return are_reports or (first["type"] == "invoke") == (second["type"] == "invoke")


@pytest.mark.parametrize("name", VIOLATED)
def test_swapping_independent_lines_hides_no_violation(name):
    anomaly, events = VIOLATED[name]
    events = list(events)
    chance = Random(name)  # noqa: S311 - a seeded test
    for _ in range(12):
        places = [at for at in range(len(events) - 1) if are_independent(*events[at : at + 2])]
        if places:
            at = chance.choice(places)
            events[at], events[at + 1] = events[at + 1], events[at]
        assert anomaly in check(events).forbidden, events


def test_a_fetch_shows_that_repeated_records_were_committed():
    fetched = call("monitor", "fetch", ["t-0"], {"t-0": 2}, group="g")
    handed_over = SEEKS_ARE_RECORDED + READ + fetched + revoked("a", 1) + assigned("b", 2)
    assert "needless_repeat" in check(handed_over + poll("b", 0, 1, 2)).forbidden
    assert not check(handed_over + poll("b", 2)).forbidden


def interleavings(events, others, chance):
    """Both lists in one, each in its order."""
    sources = [iter(events)] * len(events) + [iter(others)] * len(others)
    chance.shuffle(sources)
    return [next(source) for source in sources]


@pytest.mark.parametrize("name", [name for name, (anomaly, _) in VIOLATED.items() if anomaly == "two_owners"])
def test_two_owners_are_found_in_any_order_of_the_two_members(name):
    _, events = VIOLATED[name]
    of_second = [event for event in events if event["process"] == "b"]
    rest = [event for event in events if event["process"] != "b"]
    for at in range(len(rest) + 1):
        assert "two_owners" in check(rest[:at] + of_second + rest[at:]).forbidden


def with_another_group(events, chance):
    """The other group uses the same member ids. It reads, processes and commits everything, and has a crash.

    It also uses each kind of event whose presence could switch a rule on or off.
    """
    others = assigned("a", 1, group="h") + poll("a", 0, 1, 2, group="h") + processed("a", 0, 1, 2)
    others += commit("a", 1, 3, group="h") + seek("a", 3) + note("a", "revoked", ["t-0"], group="h", member="a")
    others += note("a", "crash", None, "info") + assigned("b", 2, group="h")
    others += call("b", "txn", [["send", "u-0", "x"]], [["send", "u-0", [0, "x"]]])
    others += call("b", "poll", [["poll"]], [["poll", {"u-0": [[0, "x"]]}]])
    others = [event | {"process": f"other {event['process']}"} for event in others]
    sent = events.index(sends(2)[-1]) + 1
    return events[:sent] + interleavings(events[sent:], others, chance)


@pytest.mark.parametrize("name", VIOLATED)
def test_adding_another_group_hides_no_violation(name):
    anomaly, events = VIOLATED[name]
    chance = Random(name)  # noqa: S311 - a seeded test
    for _ in range(6):
        assert anomaly in check(with_another_group(events, chance)).forbidden


@pytest.mark.parametrize("name", [*NOTED, *CLEAN])
def test_adding_another_group_accuses_nobody(name):
    events = CLEAN.get(name) or NOTED[name][1]
    chance = Random(name)  # noqa: S311 - a seeded test
    assert check(with_another_group(events, chance)).forbidden == ()


def test_the_revocations_of_another_group_do_not_make_a_partial_history_whole():
    events = READ + assigned("a", 2, "t-1") + assigned("b", 2)
    assert check(with_another_group(events, Random(0)), partial=True).forbidden == ()  # noqa: S311 - a seeded test


def test_a_stalled_group_is_violated_with_and_without_another_group():
    _, events = VIOLATED["an owner gets nothing"]
    assert check([event for event in events if event["process"] != "z"]).forbidden == ("unseen",)


@pytest.mark.parametrize("seed", range(20))
def test_commits_are_ahead_of_processing_exactly_if_the_contract_says_so(seed):
    chance = Random(seed)  # noqa: S311 - a seeded test
    commits = [("commit", offset) for offset in sorted(chance.sample(range(1, 4), 2))]
    steps = interleavings([("process", offset) for offset in range(3)], commits, chance)
    events = list(READ)
    trace = [{"action": "assign", "parameters": {"member": "a", "generation": 1, "partitions": [0]}}]
    trace.append({"action": "process", "parameters": {"partition": 0, "offset": 0}})
    for action, offset in [("process", 0), *steps]:
        events += processed("a", offset) if action == "process" else commit("a", 1, offset)
        sender = {"member": "a", "generation": 1} if action == "commit" else {}
        trace.append({"action": action, "parameters": {"partition": 0, "offset": offset, **sender}})
    assert check(events).verdict == check_trace(trace, "offsets_contract").verdict


def write(path, events):
    path.write_text("".join(json.dumps(event) + "\n" for event in events))
    return path


@pytest.mark.parametrize(("generation", "forbidden"), [(2, ("two_owners",)), (3, ())])
def test_two_owners_are_found_in_a_file_each(tmp_path, generation, forbidden):
    first = write(tmp_path / "a.jsonl", READ + assigned("a", 2, "t-1"))
    second = write(tmp_path / "b.jsonl", assigned("b", generation) + poll("b", 2))
    assert check_files([first, second]).forbidden == forbidden


def test_a_story_does_not_call_delivered_messages_gone(tmp_path):
    events = sends(0, 1, 2) + poll("a", 0, 1, outcome="fail") + poll("a", 2)
    code, lines = logproof("check", str(write(tmp_path / "history.jsonl", events)), "--verbose")
    assert code == 1
    assert lines[0] == "violated: 2 of 3 acknowledged messages were polled only by operations that did not succeed"
    assert not [line for line in lines if "gone" in line or "ever polled" in line]


def test_the_fixture_records_processing_and_passes_no_open_close(history):
    with history.call("poll", client="a", group="g") as polled:
        polled.ok({"t-0": [(0, "x")]})
    history.observe("processed", {"t-0": 0}, client="a")
    with history.call("commit", {"t-0": 1}, client="a", group="g"):
        pass
    history.assert_no("commit_before_processing")
    with history.call("close", client="a"), pytest.raises(AssertionError, match="has not returned"):
        history.assert_no("unfinished_close")
