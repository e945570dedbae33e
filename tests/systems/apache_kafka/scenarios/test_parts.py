"""The parts `scenarios` and `scenes` of `verify --kafka`."""

from collections import Counter

import pytest

from logproof.checkers.reference.scenes.catalogue import ALL_SCENES as SCENES
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.kafka_rules import IS_CORRECTED
from logproof.checkers.simulator.scripted.cluster import start_reference
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.checkers.simulator.scripted.surroundings import DEFAULT_KAFKA, setting
from logproof.simulator import start_cluster
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.parts import SCENARIOS
from logproof.systems.apache_kafka.report import KafkaVerdicts, scenarios_as_json
from logproof.systems.apache_kafka.scenarios import clauses, scenes
from logproof.systems.apache_kafka.scenarios.actions import threads_of
from logproof.systems.apache_kafka.scenarios.fault_points import (
    CLEANER,
    THREAD_OF_GROUPS,
    THREADS,
    THREADS_OF_TRANSACTIONS,
)
from logproof.systems.apache_kafka.scenarios.known_outcomes import KNOWN_OUTCOMES, find_known_outcome
from logproof.systems.apache_kafka.scenarios.layout import Layout
from logproof.systems.apache_kafka.scenarios.stage import stage_for
from logproof.systems.apache_kafka.scenarios.story import tell_run
from logproof.systems.apache_kafka.search import Search
from logproof.systems.apache_kafka.servers.recovery import Recovery
from tests.command_line import logproof_json

HANDOVER = """the test holds the JoinGroup request
consumer 202 gets message 1 at offset 0 of orders-1
the test delivers the JoinGroup request
consumer 202 revoked orders-1
consumer 202 commits offset 2 of orders-0
consumer 203 is assigned orders-1 in generation 3
consumer 203 gets message 1 at offset 0 of orders-1"""


def test_the_tables_name_only_what_exists():
    assert clauses.load_scenarios().keys() >= set(clauses.CLAUSES) >= KNOWN_OUTCOMES.keys()
    assert scenes.LEFT_OUT.keys() <= {name for scene in SCENES.values() for name in (scene.name, scene.step)}


def test_the_manual_explains_each_known_outcome():
    page = (clauses.CHECKOUT / "docs/reference/differences.md").read_text(encoding="utf-8")
    assert [clause for clause in KNOWN_OUTCOMES if f"`{clause}`" not in page] == []


@pytest.mark.parametrize(
    ("clause", "note", "is_known"),
    [
        ("OFF-2.all", "finding:    early-auto-commit", True),
        ("OFF-2.all", "the judge has found nothing", False),
        ("OFF-2.all", "finding:    early-auto-commit\nfinding:    none", False),
        ("OFF-2.once", "finding:    early-auto-commit", False),
        ("GRP-3.back", "GroupMaxSizeReachedException", False),  # another statement has failed
    ],
)
def test_a_failure_is_known_only_with_its_statement_and_its_cause(clause, note, is_known):
    cluster = start_cluster("orders")
    with pytest.raises(AssertionError) as failure:
        assert cluster.messages.processed == [0]
    failure.value.add_note(note)
    assert (find_known_outcome(clause, failure.value) is not None) == is_known


@pytest.mark.parametrize(
    ("story", "is_known"),
    [
        (HANDOVER, True),
        (HANDOVER.replace("offset 2 of orders-0", "offset 1 of orders-1"), False),
        (HANDOVER.replace("JoinGroup", "ConsumerGroupHeartbeat"), False),
        (HANDOVER.replace("202 gets", "201 gets"), False),
    ],
    ids=["no commit", "a commit that is ignored", "KIP-848", "no reading during the rebalance"],
)
def test_a_repeated_record_is_known_only_after_a_cooperative_handover_without_a_commit(story, is_known):
    cluster = start_cluster("orders")
    with pytest.raises(AssertionError) as failure:
        assert sorted(cluster.messages.processed) == list(range(4))
    assert (find_known_outcome("OFF-2.next", failure.value, story.splitlines()) is not None) == is_known


class StageWithoutKafka:
    """It runs eager groups on the reference, and skips the others with their interval of assignments."""

    cluster = None

    def start(self, setup, *, assigns_at_once):
        layout = Layout(setup, (4, 4, 0), assigns_at_once=assigns_at_once)
        if layout.group.protocol.value == "eager":
            return start_reference(setup)
        raise NotOnKafka(str(layout.script.settings.get("group.consumer.assignment.interval.ms", "default")))


def test_a_verdict_names_its_kinds_of_group_and_some_have_the_default_interval():
    outcome = clauses.run_scenario(StageWithoutKafka(), clauses.load_scenarios()["OFF-1.last"])
    assert list(outcome.counts) == [
        "OFF-1.last skipped for consumer, cooperative, static-consumer, static-cooperative: 0",
        "OFF-1.last skipped for consumer-with-interval, static-consumer-with-interval: default",
        "OFF-1.last passes for eager, static-eager",
    ]
    assert sum(outcome.examined.values()) == 2


def test_a_clause_has_the_worst_result_of_its_kinds_of_group():
    lines = (
        "OFF-2.next passes for eager, consumer",
        "OFF-2.next fails for cooperative: a: b",
        "OFF-2.next skipped for c",
    )
    (entry,) = scenarios_as_json(lines)
    results = {kind: one["result"] for kind, one in entry["groups"].items()}
    assert (entry["result"], entry["reason"]) == ("fails", "a: b")
    assert results == {"eager": "passes", "consumer": "passes", "cooperative": "fails", "c": "skipped"}


def test_a_skipped_scenario_is_shown_and_is_no_evidence():
    search = Search(SCENARIOS)
    search.totals.add(Outcome(counts={"OFF-5 skipped: a reason": 1}))
    verdicts = KafkaVerdicts(KafkaBuild("4.4.0", "4.4.0", ()), "", frozenset({"OFF-5"}), {}, [search])
    assert "the scenario of OFF-5 skipped: a reason" in map(str.strip, verdicts.lines())
    assert verdicts.as_json()["scenarios"] == [{"clause": "OFF-5", "result": "skipped", "reason": "a reason"}]
    assert verdicts.verdict == "unknown"


@pytest.mark.real
def test_each_scenario_of_the_core_passes_or_has_its_reason(on_kafka, tmp_path):
    with setting(DEFAULT_KAFKA, None), setting(IS_CORRECTED, value=False):
        code, report = logproof_json(
            "verify", "--kafka", on_kafka.version, "--part", "scenarios", "--scripts", tmp_path
        )
    results = {entry["clause"]: entry["result"] for entry in report["scenarios"]}
    assert (code, report["new"]) == (1, [])
    assert {clause for clause, result in results.items() if result != "passes"} == {*KNOWN_OUTCOMES, "OFF-3"}
    assert Counter(results.values()) == {"passes": 38, "fails": 5, "differs": 3, "skipped": 1}
    (handover,) = (entry for entry in report["scenarios"] if entry["clause"] == "OFF-2.next")
    failing = {kind for kind, one in handover["groups"].items() if one["result"] != "passes"}
    assert failing == {"cooperative", "static-cooperative"}
    assert handover["reason"].startswith("uncommitted-handover")


@pytest.mark.real
def test_each_kind_of_fault_begins_at_its_point_and_the_run_holds(on_kafka):
    stage = stage_for(on_kafka.argument)
    player = scenes.ScenePlayer(stage)
    scene = SCENES["commit-eager"]
    kinds = {fault.what: fault for fault in player.play(scene, ()).next_faults}
    assert len(kinds) == 12
    for fault in kinds.values():
        outcome = player.play(scene, (fault,)).report()
        assert f"the fault: {fault}" in "\n".join(tell_run(stage.cluster.kafka_run))
        assert outcome.violation is None, stage.cluster.explain()
        assert "OFF-2.all" in {rule.clause for rule in outcome.examined}


@pytest.mark.real
def test_a_scene_reports_a_violation_with_its_finding(on_kafka):
    player = scenes.ScenePlayer(stage_for(on_kafka.argument))
    outcome = player.play(SCENES["former-coordinator-consumer"], ()).report()
    assert outcome.reached == {"leaked-member-error"}
    assert outcome.story()[-1] == "in the scene former-coordinator-consumer (no fault)"


@pytest.mark.real
@pytest.mark.parametrize(
    ("name", "further"),
    [("txn-fail-over-v2", (THREAD_OF_GROUPS, *THREADS_OF_TRANSACTIONS)), ("compacted-divergence", (CLEANER,))],
)
def test_the_threads_that_a_scene_holds_exist(on_kafka, name, further):
    stage = stage_for(on_kafka.argument)
    faults = scenes.ScenePlayer(stage).play(SCENES[name], ()).next_faults
    held = {fault.what.removeprefix("hold ") for fault in faults if fault.what.startswith("hold ")}
    names = " ".join(threads_of(stage.cluster.kafka_run, "n0"))
    assert {thread for thread in held if thread in names} == {*THREADS, *further}


def findings_under(build, scene, description):
    player = scenes.ScenePlayer(stage_for(build.argument))
    (fault,) = (one for one in player.play(SCENES[scene], ()).next_faults if str(one) == description)
    return {finding for _, finding in player.play(SCENES[scene], (fault,)).violations}


@pytest.mark.real
def test_a_takeover_can_make_a_commit_fatal(on_kafka):
    fault = "kill broker 1 at the WriteTxnMarkers response of broker 1 to broker 0, number 1"
    assert findings_under(on_kafka, "txn-takeover-v2", fault) == {"fatal-late-commit"}


@pytest.mark.real
def test_a_record_that_expires_during_the_last_read_is_not_lost(on_kafka, monkeypatch):
    fault = "move unnoticed the leader of orders-0 at the Produce response of broker 0 to producer 200, number 1"
    assert findings_under(on_kafka, "retention", fault) == set()
    monkeypatch.setattr(Recovery, "_update_log_starts", lambda _: [])
    assert findings_under(on_kafka, "retention", fault) == {None}, "the record no longer expires at that moment"
