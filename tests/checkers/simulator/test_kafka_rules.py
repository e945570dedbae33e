"""A user's scenario has the rules of Apache Kafka, and with them only harms count."""

import pytest

from logproof.checkers.account.facts import LAST_REPLICA_LOST
from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.reference.scenes.catalogue import ALL_SCENES
from logproof.checkers.results.rule_names import RULE_NAMES
from logproof.checkers.results.violation import Place
from logproof.checkers.simulator.bugs import FACTS, bugs_with
from logproof.checkers.simulator.departures import Departures, Replayed
from logproof.checkers.simulator.finding_needs import BEYOND_SCENARIOS, NEEDS, missing_findings
from logproof.checkers.simulator.kafka_rules import FACTS_OF_RULES, HARMFUL_RULES, RULES, is_harm, with_switches
from logproof.checkers.simulator.saved.scripted_run import read_scripted_run, save_scripted_run
from logproof.checkers.simulator.scripted.cluster import DIRECTOR
from logproof.checkers.simulator.scripted.surroundings import setting
from logproof.checkers.simulator.story.whole_run import find_violation
from logproof.cli.simulate.property_names import property_names
from logproof.simulator import (
    ALL_CHECKS,
    Check,
    CloseConsumer,
    Kill,
    Property,
    Scenario,
    Send,
    Simulation,
    Topic,
    cluster_with,
    explain,
    start_cluster,
)
from logproof.specs.catalogue.findings import FINDINGS
from logproof.testing.scenario_hooks import describe_missing
from tests.usual_settings import ASSIGNS_AT_ONCE

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.ignores_notes
HAS_DEPARTED = "a rule of Apache Kafka has changed a decision"


def scale_out(**options):
    topic = Topic("orders", partitions=2)
    with start_cluster(topic, members=2, late_members=1, consumers=0, protocol="cooperative", **options) as cluster:
        cluster.start_member(cluster.members[1])
        for number in range(60):
            cluster.send(1, key=number % 2)
        cluster.wait_for_rebalance()
    return cluster


def keep_a_member_busy(**options):
    """A poll begins a commit of the record that it takes from the buffer."""
    cluster = start_cluster(members=1, consumers=0, group_settings=ASSIGNS_AT_ONCE | {"max.poll.records": 1}, **options)
    cluster.send(12)
    cluster.run_for(300)
    cluster.heal()
    return cluster


def repeats_of(cluster):
    return sum(len(cluster.polled_by(member)) for member in cluster.members) - 60


def replayed(cluster, folder):
    save_scripted_run(cluster.scripted_run, folder / "run.json")
    return find_violation(read_scripted_run(read_json(folder / "run.json")).plan)


def test_a_repeat_is_no_harm_and_fails_only_the_tests_assertion(tmp_path):
    cluster = scale_out()
    assert repeats_of(cluster) > 0
    assert cluster.verdict == "holds"
    assert HAS_DEPARTED in explain(cluster)
    assert replayed(cluster, tmp_path) is None

    error = AssertionError()
    cluster.add_story(error)
    (note,) = error.__notes__
    assert "docs/findings/uncommitted-handover.md" in note
    assert "remedy:     call commitSync" in note
    assert "corrected=['uncommitted-handover']" in note


@pytest.mark.parametrize("corrected", [True, ["uncommitted-handover"]])
def test_a_corrected_handover_repeats_nothing(corrected):
    assert repeats_of(scale_out(corrected=corrected)) == 0


def test_a_harm_fails_the_run_and_its_replay(tmp_path):
    cluster = keep_a_member_busy()
    assert cluster.verdict == "violated"
    assert "corrected=['early-auto-commit']" in explain(cluster, shrink_budget=0)
    assert replayed(cluster, tmp_path).guarantee == cluster.violation.guarantee
    assert keep_a_member_busy(corrected="early-auto-commit").verdict == "holds"


def test_a_fault_of_a_member_meets_no_finding_of_replication():
    def missing_after(node):
        with start_cluster(members=1, protocol="eager") as cluster:
            cluster.apply(Kill(node, duration_ms=300))
            cluster.run_for(300)
        return missing_findings(cluster.state, has_other_faults=False)

    assert missing_after(202) == []
    assert "paused-coordinator" in missing_after(0)


def test_a_wrong_step_that_no_rule_of_kafka_explains_still_counts():
    system = cluster_with(members=1, protocol="eager")
    simulation = Simulation(Scenario(with_switches(system, ["answered_before_commit"])))
    simulation.run_for(500)
    assert simulation.kafka_rules
    assert not is_harm(simulation.violation)


def with_bug(bug, **options):
    """A simulation that has a bug beside Kafka's rules, as after an edit of the reference."""
    system = cluster_with(Topic("orders", partitions=2), consumers=0, **options)
    return Simulation(Scenario(with_switches(system, [bug] if bug else [])))


@pytest.mark.parametrize(("bug", "verdict"), [(None, "holds"), ("append_below_min_isr", "violated")])
def test_a_rule_of_groups_leaves_the_spec_of_replication_on(bug, verdict):
    simulation = with_bug(bug, members=2, protocol="cooperative")
    simulation.run_for(300)
    simulation.apply(CloseConsumer(202, downtime_ms=400))
    for _ in range(200):
        simulation.apply(Send())
        simulation.run_for(5)
    assert not simulation.has_failed()
    assert f"later steps of group g, by the specs: {HAS_DEPARTED}" in explain(simulation)
    simulation.apply(Kill((1, 2)))
    simulation.run_for(600)
    simulation.apply(Send())
    simulation.run_for(100)
    simulation.heal()
    assert simulation.verdict == verdict


def test_a_rule_of_consumers_is_not_blamed_for_a_bug_of_replication():
    simulation = with_bug("high_watermark_below_min_isr", members=1, protocol="eager")
    simulation.run_for(300)
    simulation.apply(Send(records=2))
    simulation.run_for(250)
    simulation.apply(Kill((1, 2)))
    simulation.apply(Send(records=2))
    simulation.run_for(600)
    assert simulation.violation.property == "leader_advance_high_watermark"


@pytest.mark.parametrize(
    ("replayed", "counts", "has_verdict"),
    [(Replayed.SHOWS, True, True), (Replayed.IS_GONE, False, True), (Replayed.DOES_NOT_FIT, False, False)],
)
def test_a_refused_step_has_no_verdict_if_no_replay_fits(replayed, counts, has_verdict):
    refused = Property("GRP-1", "some_step", "it is allowed", "spec").violated("it is not", Place(group="g"))
    departures = Departures(lambda _violation, _rules: replayed, lambda: list(RULES))
    assert departures.counting([refused]) == [refused] * counts
    assert all(gap.rule for gap in departures.gaps()) == has_verdict


def test_each_rule_that_leads_to_a_property_exists():
    for fact in "leads_to", "affects_logs", "only_routes", "idle_until_fail_over_of":
        assert set() < bugs_with(fact).keys() <= RULES.keys(), fact
    led_to = {name for facts in FACTS_OF_RULES.values() for name in facts.get("leads_to", "").split()}
    assert led_to <= set(property_names())


@pytest.mark.parametrize("protocol", ["eager", "cooperative", "consumer"])
def test_the_specs_follow_a_run_in_which_no_rule_of_kafka_decides(protocol):
    with start_cluster(members=2, protocol=protocol) as cluster:
        cluster.send(3)
        cluster.run_for(200)
    assert cluster.result.followed == cluster.result.watched > 0


@pytest.mark.parametrize(
    ("killed", "verdict"),
    [
        ({0: "nothing", 1: "nothing"}, "holds"),
        ({0: "disk", 1: "nothing"}, "violated"),
        ({0: "disk", 1: "disk"}, "violated"),
    ],
)
def test_the_last_known_leader_is_to_blame_only_if_another_replica_had_the_records(killed, verdict):
    cluster = start_cluster(Topic("orders", replicas=(0, 1), replication_factor=2, min_insync_replicas=2))
    cluster.send()
    for broker in (1, 0):
        cluster.apply(Kill(broker, loses=killed[broker]))
        cluster.run_for(400)
    cluster.heal()
    assert (cluster.partition().leader, cluster.verdict) == (0, verdict)
    is_destroyed = set(killed.values()) == {"disk"}
    assert (LAST_REPLICA_LOST in str(cluster.violation)) == is_destroyed


def test_a_users_own_check_counts_after_a_rule_has_changed_a_decision():
    class Own(Check):
        pass

    simulation = Simulation(Scenario(cluster_with(share_members=1), checks=(*ALL_CHECKS, Own)))
    simulation.run_for(500)
    assert not simulation.has_failed()
    assert HAS_DEPARTED in explain(simulation)
    simulation.check(Own).run.report(Property("REP-1", "my_own_rule", "all is well").violated("it is not"))
    assert simulation.violation.property == "my_own_rule"


def test_a_bug_goes_into_the_corrected_rules():
    assert cluster_with(members=2).kafka_rules == tuple(RULES)
    assert cluster_with(members=2, bug="unfenced_commit").kafka_rules == ()


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"corrected": ["uncommited-handover"]}, "try uncommitted-handover$"),
        ({"corrected": 1}, "must be True, False, or a list"),
        ({"corrected": False, "bug": "unfenced_commit"}, "needs the corrected rules"),
    ],
)
def test_a_wrong_choice_of_rules_is_refused(options, message):
    with pytest.raises(ValueError, match=message):
        start_cluster(members=2, **options)


def test_each_scene_has_the_corrected_rules():
    class Started(Exception):
        pass

    class Director:
        bug = None

        def create(self, system, _seed):
            raise Started(system.kafka_rules)

    for scene in ALL_SCENES.values():
        with setting(DIRECTOR, Director()), pytest.raises(Started) as started:
            scene.script()
        assert started.value.args == ((),), scene.name


def test_the_tables_agree_with_the_switches_and_the_pages():
    for name, facts in FACTS.items():
        assert ("faithful" in facts) == ("finding" in facts or "kafka_lacks" in facts), name
    system = cluster_with(members=1, protocol="eager", transactions=1, share_members=1, controllers=3)
    assert [rule for rule in RULES if with_switches(system, [rule]) == system] == []
    assert HARMFUL_RULES <= RULE_NAMES


def test_each_finding_in_kafka_has_a_rule_or_its_needs_or_a_reason():
    in_kafka = {finding.name for finding in FINDINGS if finding.system == "Apache Kafka"}
    within_reach = {*RULES.values(), *NEEDS} - bugs_with("kafka_lacks").keys()
    assert in_kafka == within_reach | BEYOND_SCENARIOS.keys()
    assert within_reach.isdisjoint(BEYOND_SCENARIOS)


def test_the_summary_names_the_findings_without_a_rule(pytester):
    pytester.makepyfile("""
        from logproof.simulator import CloseConsumer, Pause, Scenario, Simulation, cluster_with, start_cluster

        def test_restart():
            with start_cluster(members=1) as cluster:
                cluster.apply(CloseConsumer(cluster.members[0]))

        def test_simulation():
            simulation = Simulation(Scenario(cluster_with(members=1)))
            simulation.run_for(100)
            simulation.apply(Pause(202, duration_ms=10))
        """)
    result = pytester.runpytest_subprocess("-p", "no:asyncio")
    result.assert_outcomes(passed=2)
    result.stdout.fnmatch_lines(["logproof: 2 passed scenarios could meet *: late-heartbeat, stale-listener"])
    result.stdout.fnmatch_lines(["  *::test_restart: late-heartbeat, stale-listener", "  *::test_simulation: *"])


def test_only_a_verbose_summary_names_many_tests():
    missing = {f"test_{number}": ["late-heartbeat"] for number in range(5)}
    lines = [f"  {test}: late-heartbeat" for test in missing]
    assert list(describe_missing(missing, is_verbose=False))[1:] == [*lines[:3], "  and 2 more; -v names all"]
    assert list(describe_missing(missing, is_verbose=True))[1:] == lines
