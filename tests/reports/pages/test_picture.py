"""The picture tells which replica loses which record, and marks nothing in a run that is right."""

from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest

from logproof.checkers.counterexample.file_format import load
from logproof.checkers.counterexample.replay import replay
from logproof.checkers.results.violation import Place
from logproof.checkers.simulator.bugs import KNOWN_RUNS
from logproof.checkers.simulator.story.views import view_of
from logproof.reports.gallery import FOLDER
from logproof.reports.pages.counterexample import counterexample_page, counterexample_svg, picture_of_trace
from logproof.reports.pages.picture import picture_of
from logproof.reports.pages.picture.svg import picture_as_svg
from logproof.simulator import ElectLeader, Isolate, Kill, Leader, Topic, start_cluster
from logproof.specs.catalogue import all_specs
from logproof.specs.language.views import GroupView, LoggedRecord, LogsView, MemberShare, ReplicaLog
from tests.command_line import logproof
from tests.reports.pages.parsed_page import Page

WITH_VIEWS = {spec.name for spec in all_specs() if spec.view is not None}
DRAWN = sorted(file.stem for file in FOLDER.glob("*.json") if file.stem.partition("-")[0] in WITH_VIEWS)


def replayed(name):
    return replay(load(FOLDER / f"{name}.json"))


def test_the_picture_follows_the_headline_and_the_false_condition_comes_after_it():
    found = replayed("replication-kip_279-strong_isr")
    page = Page(counterexample_page(found.instance, found.violated, "logproof replay it"))
    assert page.texts_in("figcaption")[0] == (
        "Replica 2 loses record A (offset 0, epoch 2) in step 10. Replica 0 has shown that record to consumers in "
        "step 9. Replica 2 is in the ISR, so it can be elected."
    )
    parts = "<h1", "<figcaption", "although it is in epoch 0", "KIP-320 prevents this", "same_entry("
    assert sorted(parts, key=page.text.index) == list(parts)


def test_the_record_is_seen_to_vanish():
    found = replayed("replication-kip_279-strong_isr")
    *_, before, last = picture_of_trace(found.instance, found.violated.trace).rows
    assert [[(cell.text, cell.style) for cell in box.cells] for box in before.boxes] == [
        [("A", "present")], [], [("A", "present")],
    ]  # fmt: skip
    assert [(box.tag, box.mark, box.is_wrong) for box in last.boxes] == [
        ("ISR", 1, False), ("", 0, False), ("ISR", 0, True),
    ]  # fmt: skip
    assert last.lines == (("10", "Replica 2 hears of epoch 1, and drops A."),)


@pytest.mark.slow
@pytest.mark.parametrize("name", DRAWN)
def test_each_counterexample_of_a_spec_with_a_view_is_drawn(name):
    found = replayed(name)
    fromstring(counterexample_svg(found.instance, found.violated))  # noqa: S314 - our own file
    if found.violated.broken in ("strong_isr", "isr_has_what_leaders_expose"):
        assert "has shown that record" in picture_of_trace(found.instance, found.violated.trace).summary
    if found.violated.broken == "one_owner":
        assert "each believe that they own" in picture_of_trace(found.instance, found.violated.trace).summary


@pytest.mark.parametrize(
    ("bug", "summary"),
    [
        ("high_watermark_is_furthest", "Broker 1 lacks record m0 (offset 0, epoch 0)."),
        ("unfenced_commit", "each believe that they own"),
    ],
)
def test_a_saved_run_gets_the_same_picture(bug, summary, tmp_path):
    logproof("replay", KNOWN_RUNS / f"{bug}.json", "--html", tmp_path / "page.html", "--svg", tmp_path / "page.svg")
    assert summary in Page((tmp_path / "page.html").read_text(encoding="utf-8")).texts_in("figcaption")[0]
    assert 'class="box wrong"' in (tmp_path / "page.svg").read_text(encoding="utf-8").replace(" outside", "")


@pytest.mark.parametrize("removal", [{"is_compacted": True}, {"retention_ms": 100}])
def test_truncation_retention_and_compaction_of_a_right_run_lose_nothing(removal):
    with start_cluster(Topic("orders", replicas=(0, 1, 2), **removal)) as cluster:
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
    assert picture_of(steps).summary == "The committed offset of t-0 goes back from 3 to 1 in step 2."


def test_the_names_in_a_view_stay_text():
    name = "<script>&\x01"
    empty = LogsView([ReplicaLog(name, [], 0, 0, 0, leads=True)], name, 0, frozenset({name}))
    filled = replace(empty, replicas=[ReplicaLog(name, [LoggedRecord(0, name, 0)], 1, 0, 0, leads=True)])
    drawn = picture_as_svg(picture_of([("0", "", empty), ("1", name, filled)]), name)
    assert not [element for element in fromstring(drawn).iter() if "script" in element.tag]  # noqa: S314
