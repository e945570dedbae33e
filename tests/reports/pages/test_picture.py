"""The picture tells which replica loses which record, and marks nothing in a run that is right."""

import re
from dataclasses import replace
from types import SimpleNamespace
from xml.etree.ElementTree import fromstring

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import Place
from logproof.checkers.simulator.bugs import KNOWN_RUNS
from logproof.checkers.simulator.story.views import view_of
from logproof.reports.gallery.variants import current_names, entry_of
from logproof.reports.pages.counterexample import counterexample_page, counterexample_svg, picture_of_trace
from logproof.reports.pages.picture import picture_of
from logproof.reports.pages.picture.blame import Blame
from logproof.reports.pages.picture.checked_view import checked_view
from logproof.reports.pages.picture.svg import picture_as_svg
from logproof.simulator import ElectLeader, Isolate, Kill, Leader, Topic, start_cluster
from logproof.specs.catalogue import all_specs
from logproof.specs.language import views
from logproof.specs.language.views import GroupView, LoggedRecord, LogsView, MemberShare, ReplicaLog
from tests.command_line import logproof
from tests.reports.pages.parsed_page import Page

WITH_VIEWS = {spec.name for spec in all_specs() if spec.view is not None}
DRAWN = [name for spec in sorted(WITH_VIEWS) for name in current_names(spec)]


def test_the_picture_follows_the_headline_and_the_false_condition_comes_after_it():
    found = entry_of("replication-kip_279-strong_isr")
    page = Page(counterexample_page(found.instance, found.violated, "logproof replay it"))
    assert page.texts_in("figcaption")[0] == (
        "Replica 2 loses record A (offset 0, epoch 2) in step 10. Replica 0 has shown that record to consumers in "
        "step 9. Replica 2 is in the ISR, so it can be elected."
    )
    parts = "<h1", "<figcaption", "although it is in epoch 0", "KIP-320 prevents this", "same_entry("
    assert sorted(parts, key=page.text.index) == list(parts)


def test_the_record_is_seen_to_vanish():
    found = entry_of("replication-kip_279-strong_isr")
    *_, before, last = picture_of_trace(found.instance, found.violated).rows
    assert [[(cell.text, cell.style) for cell in box.cells] for box in before.boxes] == [
        [("A", "present")], [], [("A", "present")],
    ]  # fmt: skip
    assert [(box.tag, box.mark, box.is_wrong) for box in last.boxes] == [
        ("ISR", 1, False), ("", 0, False), ("ISR", 0, True),
    ]  # fmt: skip
    assert last.lines == (("10", "Replica 2 hears of epoch 1, and drops A."),)


@pytest.mark.parametrize("name", DRAWN)
@pytest.mark.one_by_default
def test_the_violating_step_of_each_counterexample_changes_its_picture(name):
    found = entry_of(name)
    fromstring(counterexample_svg(found.instance, found.violated))  # noqa: S314 - our own file
    picture = picture_of_trace(found.instance, found.violated)
    trace = found.violated.trace
    assert picture.summary
    if trace.loop is not None:
        assert "for ever" in picture.summary or "has shown that record" in picture.summary
        return
    *earlier, last = picture.rows
    assert last.lines[-1][0] == str(trace.depth)
    boxes_before = earlier[-1].boxes if trace.depth > 1 else ()
    assert [replace(box, is_changed=True) for box in last.boxes] != [
        replace(box, is_changed=True) for box in boxes_before
    ]
    assert any(box.is_wrong for box in last.boxes)
    view = found.instance.spec.view
    if isinstance(view(trace.initial), GroupView):
        assert view(trace.states[-1]) != view(trace.states[-2])  # so it needs no box with raw changes
    if found.violated.broken in ("strong_isr", "isr_has_what_leaders_expose"):
        assert "has shown that record" in picture.summary
    is_about_owners = found.violated.broken in ("one_owner", "one_committer")
    assert ("each believe that they own" in picture.summary) == is_about_owners
    assert ("It must refuse it" in picture.summary) == found.violated.broken.endswith("commits_are_refused")


def test_the_picture_of_a_fenced_commit_says_whose_it_is_and_why_it_is_wrong():
    found = entry_of("classic_group_offsets-unfenced_commit-outdated_commits_are_refused")
    picture = picture_of_trace(found.instance, found.violated)
    assert "accepts the OffsetCommit (generation 1, offset 0) of consumer 0" in picture.summary
    assert picture.summary.endswith("it is of generation 1, and the group is in generation 2.")
    notes = [[note for box in row.boxes for note in box.notes if "OffsetCommit" in note.text] for row in picture.rows]
    assert [note.style for (note,) in notes[-2:]] == ["message", "wrong"]


@pytest.mark.parametrize(
    ("bug", "summary"),
    [
        ("high_watermark_is_furthest", "Broker 1 lacks record m0 (offset 0, epoch 0)."),
        ("unfenced_commit", "It must refuse it: its sender is no longer a member."),
    ],
)
def test_a_saved_run_gets_the_same_picture(bug, summary, tmp_path):
    logproof("replay", KNOWN_RUNS / f"{bug}.json", "--html", tmp_path / "page.html", "--svg", tmp_path / "page.svg")
    assert summary in Page((tmp_path / "page.html").read_text(encoding="utf-8")).texts_in("figcaption")[0]
    image = (tmp_path / "page.svg").read_text(encoding="utf-8")
    assert 'class="box wrong"' in image.replace(" outside", "")
    assert ("cell wrong" in image or "cell lost" in image) == (
        bug != "unfenced_commit"
    )  # two believed owners are legal


@pytest.mark.parametrize("removal", [{"is_compacted": True}, {"retention_ms": 100}])
def test_truncation_retention_and_compaction_of_a_right_run_lose_nothing(removal):
    with start_cluster(Topic("orders", replicas=(0, 1, 2), **removal), allow=["passed_over"]) as cluster:
        views = cluster.watch(lambda: view_of(cluster.state, Place("orders", 0)))
        cluster.send(12, key=1)
        cluster.apply(Isolate(0, duration_ms=500))
        cluster.send(2, key=1)
        cluster.apply(Kill(2, duration_ms=100, loses="disk"))
        cluster.run_for(1000)
        cluster.apply(ElectLeader(Leader("orders")))
    picture = picture_of([(str(number), "", view) for number, view in enumerate(views)])
    assert picture.summary == ""
    assert not any(row.is_wrong for row in picture.rows)


def test_an_offset_that_goes_back_is_named():
    first = GroupView(["t-0"], [MemberShare("consumer 1", 1, frozenset({"t-0"}))], 1, {"t-0": 3})
    loading = replace(first, generation=None, committed={})
    steps = [("0", "", first), ("1", "", loading), ("2", "", replace(first, committed={"t-0": 1}))]
    assert picture_of(steps, Blame("OFF-1.last", "")).summary == (
        "The committed offset of t-0 goes back from 3 to 1 in step 2."
    )
    assert picture_of(steps, Blame("GRP-4", "The caption.")).summary == "The caption."


VIEWED = """
from logproof import Int, Record, Spec, action
from logproof.specs.language.views import *

class State(Record):
    n = Int(0, 2)

@action()
def grow(s):
    if s.n == 2:
        return False
    s.n += 1
    return True

def initial(s):
    return True

def stays_small(s):
    return s.n < 2

def view(s):
    return {}

SPEC = Spec(
    name="viewed", doc="It grows.", state=State, initial=initial, actions=(grow,), invariants=(stays_small,), view=view
)
"""


WORKING_VIEWS = [
    'GroupView(["p"], [MemberShare(f"m{n}", 1, frozenset("p")) for n in range(s.n)], 1)',
    'GroupView(["p"], [MemberShare(f"m{n}", 1, frozenset()) for n in range(s.n, 3)], 1)',
    "GroupView([0, 1], [MemberShare(0, 1, {s.n}, {s.n: 4})], 1, {0: s.n, 1: None})",
    'GroupView([], [MemberShare("m", s.n, ["p"])], None, messages=[Message(7, "Join", str(s.n))])',
    "LogsView([ReplicaLog(n, [LoggedRecord(0, 5, 0)], 1, 1, 0, n == 0) for n in range(s.n)], 0, 0, {0, 1})",
    "LogsView([ReplicaLog(n, [], 0, 0, s.n, False) for n in range(s.n, 2)], None, s.n, [])",
    'GroupView(["p"], [], s.n) if s.n else None',
]
WRONG_VIEWS = {
    "s.n": "the result is 0; it must be a LogsView or a GroupView",
    "s.missing": "after step 0: the function raises AttributeError",
    'GroupView(["p"], [MemberShare("m", 1, 3)], 1)': "owned is 3; it must be a list or a set; `names_in`",
    'GroupView(["p"], ["m"], 1)': "an item of members is 'm'; it must be a MemberShare",
    'GroupView(["p"], [MemberShare("", 1, ())], 1)': "the name of a member is ''",
    'GroupView(["p"], [MemberShare("m", 1, ())] * 2, 1)': "two members are named 'm'",
    'GroupView(["p"], [], 1, [3])': "committed is [3]; it must be a dict",
    'LogsView([ReplicaLog("r", [], None, 0, 0, True)], "r", 0, ())': "end_offset is None; it must be a whole number",
}


def steps_of(expression):
    def view(s):
        return eval(expression, vars(views) | {"s": s})  # noqa: S307 - the texts above

    return [(str(n), "grow()", checked_view(view, SimpleNamespace(n=n), f"after step {n}")) for n in range(3)]


@pytest.mark.parametrize("expression", WORKING_VIEWS)
def test_a_view_may_have_numbers_as_names_and_members_that_come_and_go(expression):
    picture = picture_of(steps_of(expression), Blame("", "Step 2 breaks it."))
    assert picture.rows[-1].lines[-1][0] == "2"
    fromstring(picture_as_svg(picture, "title"))  # noqa: S314 - our own file


@pytest.mark.parametrize(("expression", "message"), WRONG_VIEWS.items())
def test_a_wrong_view_is_refused(expression, message):
    with pytest.raises(UserError, match=re.escape(message)):
        steps_of(expression)


@pytest.mark.parametrize(
    ("option", "code", "text"), [((), 1, "Step 2 breaks stays_small."), (("--max-states", 1), 2, "")]
)
def test_explore_writes_a_page(option, code, text, tmp_path):
    spec = tmp_path / "viewed.py"
    spec.write_text(VIEWED.format(WORKING_VIEWS[2]), encoding="utf-8")
    assert logproof("explore", f"{spec}:SPEC", "--jobs", 1, "--html", tmp_path / "page.html", *option)[0] == code
    page = Page((tmp_path / "page.html").read_text(encoding="utf-8"))
    assert "".join(page.texts_in("figcaption")[:1]) == text


def test_the_names_in_a_view_stay_text():
    name = "<script>&\x01"
    empty = LogsView([ReplicaLog(name, [], 0, 0, 0, leads=True)], name, 0, frozenset({name}))
    filled = replace(empty, replicas=[ReplicaLog(name, [LoggedRecord(0, name, 0)], 1, 0, 0, leads=True)])
    drawn = picture_as_svg(picture_of([("0", "", empty), ("1", name, filled)]), name)
    assert not [element for element in fromstring(drawn).iter() if "script" in element.tag]  # noqa: S314
