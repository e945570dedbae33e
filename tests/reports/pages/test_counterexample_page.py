"""The page of a counterexample shows its steps and nothing but text; ITF has the same states."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

from logproof.checkers.counterexample.itf import to_itf
from logproof.checkers.host.load_spec import instantiate
from logproof.checkers.results.verdict import Violated
from logproof.reports.gallery.variants import entry_of
from logproof.reports.pages.counterexample import counterexample_page
from logproof.reports.pages.space_time import LANE_WIDTH, lay_out
from logproof.specs.language.instance import Instance
from tests.checkers import toys
from tests.checkers.spec_traces import trace_of
from tests.command_line import logproof
from tests.reports.pages.parsed_page import Page

REPLICA_0, REPLICA_1, REPLICA_2 = (LANE_WIDTH * lane + LANE_WIDTH // 2 for lane in (1, 2, 3))


def test_an_arrow_leads_to_the_node_that_learned() -> None:
    found = entry_of("replication-kip_279-strong_isr")
    diagram = lay_out(found.instance, found.violated.trace)
    assert diagram.nodes == ("shared", "replica 0", "replica 1", "replica 2")
    fetch = diagram.rows[7]
    assert fetch.action == "follower_fetch(follower=2, leader=0)"
    assert (fetch.rings, fetch.discs, fetch.line, fetch.has_arrow) == (
        (REPLICA_0,),
        (REPLICA_2,),
        (REPLICA_0, REPLICA_2),
        True,
    )
    assert fetch.changes == (("replica 2", "log=[|0@e2]"),)
    shrink = diagram.rows[8]
    assert (shrink.rings, shrink.line, shrink.has_arrow) == ((REPLICA_1,), (LANE_WIDTH // 2, REPLICA_1), False)


def test_the_steps_of_a_loop_are_marked() -> None:
    found = entry_of("quorum_availability-no_check_quorum-majority_has_a_leader")
    trace = found.violated.trace
    page = counterexample_page(found.instance, found.violated, "logproof replay it")
    assert trace.loop is not None
    assert page.count('class="again"') == trace.depth - trace.loop
    assert 'class="wrong"' not in page


def test_texts_of_strangers_stay_texts() -> None:
    instance = instantiate(toys.TOWN, {})
    violated = Violated("few_records", trace_of(instance, "greet to=1 urgent=0"), "<script>alert(1)</script>")
    page = counterexample_page(instance, violated, "logproof replay '</script><img src=x onerror=alert(1)>'")
    assert "<script>alert" not in page
    assert "<img" not in page


def test_itf_has_a_state_for_each_step_and_the_loop() -> None:
    found = entry_of("quorum_availability-no_check_quorum-majority_has_a_leader")
    itf = json.loads(json.dumps(to_itf(found.instance, found.violated)))
    states = [{name: value for name, value in state.items() if name != "#meta"} for state in itf["states"]]
    assert len(states) == found.violated.trace.depth + 1
    assert states[itf["loop"]] == states[-1]
    assert set(itf["vars"]) == set(states[0])
    assert states[0]["voters"][0]["links"] == {"#set": [0, 1, 2, 3]}


def test_the_commands_write_pages(tmp_path: Path) -> None:
    page, itf = tmp_path / "page.html", tmp_path / "trace.itf.json"
    name = "quorum_voter_changes-voted_twice-one_leader_per_epoch"
    assert logproof("replay", name, "--html", page, "--itf", itf)[0] == 1
    assert f"logproof replay {name}" in page.read_text(encoding="utf-8")
    assert len(json.loads(itf.read_text(encoding="utf-8"))["states"]) == 3


def test_a_spec_without_a_view_begins_with_the_verdict_the_last_change_and_its_notation():
    found = entry_of("replication-kip_279-strong_isr")
    instance = Instance(replace(found.instance.spec, view=None), found.instance.bounds, found.instance.variant)
    page = Page(counterexample_page(instance, found.violated, "logproof replay it"))
    assert page.texts_in("span")[0] == "violated"
    loss = ["replica 2", "log=[|0@e2] leader_epoch=0 leader=0", "log=[|] leader_epoch=1 leader=1"]
    assert page.texts_in("td")[:3] == loss
    assert page.text.index("with a bar at the high watermark") < page.text.index("<figure")
