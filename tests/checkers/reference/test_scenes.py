"""The scenes reach their ends, their faults take effect, and a failure repeats from its seed and from its file."""

from dataclasses import replace
from functools import partial

import pytest

from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.reference.scenes.catalogue import ALL_SCENES, CONTROLS, SCENES, SUBJECT
from logproof.checkers.reference.scenes.cover import SceneCover, read_cover
from logproof.checkers.reference.scenes.scene import Scene
from logproof.checkers.search.fault_sequences import ALL, Fault, enumerate_faults
from logproof.checkers.search.report import report_failure
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.simulator.saved.file import read_run
from logproof.checkers.simulator.scripted.under_faults import RunUnderFaults
from logproof.checkers.verify import scenes
from logproof.checkers.verify.catalogue import all_checks
from logproof.checkers.verify.check import CheckOutcome
from logproof.checkers.verify.core import is_in_quick_core
from logproof.checkers.verify.results.main_spec_runs import count_main_spec_runs
from logproof.checkers.verify.results.runner import Result
from logproof.checkers.verify.results.scene_bounds import describe_scenes
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.simulator import CloseConsumer, start_cluster
from logproof.specs.replication.whole_replication.controller import controller_refuse_isr_change
from logproof.specs.replication.whole_replication.roles import OTHER_CHOICE
from logproof.specs.replication.whole_replication.spec import ACTIONS


def run_of(scene, *faults):
    run = RunUnderFaults(faults, apis=SCENES[scene].apis)
    run.play(SCENES[scene].script)
    return run


def run_with(scene, what, where):
    """The run with the first fault of a kind whose description has some words."""
    offered = (offer.fault for offer in run_of(scene).points.offers)
    return run_of(scene, next(fault for fault in offered if fault.what == what and where in str(fault)))


def count_arrivals(run, kind):
    return sum(type(event).__name__ == kind for event, _ in run.cluster.events)


@pytest.mark.parametrize("name", ALL_SCENES)
def test_without_faults_a_scene_reaches_its_end_and_has_points(name):
    played = ALL_SCENES[name].play((), is_judged=True)
    assert played.outcome.account.verdict == "holds"
    assert [gap for gap in played.outcome.not_examined if not gap.rule] == []
    assert played.offers


def test_a_lost_response_makes_the_producer_send_its_batch_again():
    run = run_with("produce", "lose", "Produce response")
    assert any("Produce request" in offer.fault.target for offer in run.points.offers)
    assert run.cluster.messages.stored == [0, 1, 2]


@pytest.mark.parametrize("what", ["kill", "power off", "pause", "move", "move unnoticed"])
def test_a_fault_of_the_leader_leads_to_another_one(what):
    assert run_with("produce", what, "from broker 0 to broker 1").cluster.partition().leader == 1


def test_a_delayed_commit_arrives_after_the_next_generation_has_begun():
    offers = run_of("join-eager").points.offers
    delay = next(offer.fault for offer in offers if offer.fault.what == "delay" and "OffsetCommit" in str(offer.fault))
    pause = next(offer.fault for offer in run_of("join-eager", delay).points.offers if offer.fault.what == "pause")
    assert pause.when == delay.target
    assert "coordinator_refuse_commit" in actions_of(run_of("join-eager", delay, pause))


def actions_of(run):
    run.heal()
    assert run.cluster.violation is None
    return {action for checker in run.cluster.spec_checkers for action in checker.spec_run().actions}


def test_a_coordinator_of_kip_848_refuses_the_second_copy_of_a_commit():
    assert "coordinator_refuse_stale_commit" in actions_of(run_with("join-consumer", "repeat", "OffsetCommit"))


def test_a_member_that_begins_at_offsets_from_before_a_rebalance_is_caught_without_a_fault():
    played = SCENES["late-offsets-eager"].play((), is_judged=True, bug="answer_outlives_ownership")
    assert played.outcome.violation.guarantee == "OFF-2"


def test_idle_messages_are_no_points():
    def idle():
        with start_cluster() as cluster:
            with cluster.without_faults():
                cluster.run_for(200)
            cluster.run_for(200)

    run = RunUnderFaults()
    run.play(idle)
    assert count_arrivals(run, "ServeFetch") > 10
    assert run.points.offers == []


def test_a_scene_that_fails_its_own_steps_without_a_fault_is_unknown():
    def waits_in_vain():
        with start_cluster() as cluster:
            cluster.run_until(lambda: False, 10)

    scene = Scene("vain", waits_in_vain, frozenset(), frozenset())
    assert enumerate_faults(scene.play, (ALL,)).totals.verdict == "unknown"


def closes_its_member(times):
    """It closes the member early if that is down."""
    with start_cluster("orders", members=1) as cluster:
        (member,) = cluster.members
        cluster.send()
        end_ms = cluster.now + 200
        cluster.run_until(lambda: cluster.now >= end_ms or not cluster.scheduler.is_running(member))
        for _ in range(times):
            cluster.apply(CloseConsumer(member, downtime_ms=500))
            cluster.run_for(100)


def test_an_action_that_a_fault_makes_impossible_costs_only_a_user_the_verdict():
    scene = Scene("close", partial(closes_its_member, 1), frozenset({"OffsetCommit"}), frozenset())
    offers = scene.play((), is_judged=False).offers
    kill = next(offer.fault for offer in offers if offer.fault.what == "kill" and "consumer" in offer.fault.target)
    assert scene.play((kill,), is_judged=True).outcome.account.verdict == "holds"
    strict = replace(scene, needs_each_action=True).play((kill,), is_judged=True)
    assert "it was not possible" in str(*strict.outcome.account.scope.gaps)


def test_an_action_that_is_impossible_without_a_fault_leaves_its_scene_unknown():
    scene = Scene("close", partial(closes_its_member, 2), frozenset(), frozenset())
    totals = enumerate_faults(scene.play, ()).totals
    assert totals.verdict == "unknown"
    assert any("not possible" in str(gap) for gap in totals.scope.gaps)


@pytest.mark.parametrize(("name", "bug"), CONTROLS.items())
def test_a_control_needs_a_fault_and_repeats_from_its_seed_and_its_file(name, bug, tmp_path):
    assert SCENES[name].play((), is_judged=True, bug=bug).outcome.violation is None
    outcome = scenes.search_scene(name, (ALL,), bug=bug)
    subject = SUBJECT.with_bug(bug)
    failure = run_seeds(subject, [outcome.failing_seed.seed]).failure
    assert (failure.violation.clause, failure.violation.property) == outcome.violated
    report_failure(subject, failure, budget=1).save(tmp_path / "run.json")
    assert read_run(read_json(tmp_path / "run.json")).replay().violation.property == failure.violation.property


@pytest.mark.derived
@pytest.mark.parametrize(("name", "bug"), CONTROLS.items())
def test_the_cover_shows_each_control_with_a_seed_that_repeats_it(name, bug):
    outcome = scenes.search_cover(name, bug)
    failure = run_seeds(SUBJECT.with_bug(bug), [outcome.failing_seed.seed]).failure
    assert (failure.violation.clause, failure.violation.property) == outcome.violated


@pytest.mark.parametrize("change", ["none", "a point no longer comes", "a new point", "a new scene"])
def test_a_scene_gets_all_single_faults_if_its_cover_no_longer_fits(change, monkeypatch):
    first, *_ = SCENES["produce"].play((), is_judged=False).offers
    covers = {
        "none": {"produce": SceneCover(ALL, ((first.fault,),))},
        "a point no longer comes": {"produce": SceneCover(ALL, ((first.fault,), (Fault("lose", "a letter", ""),)))},
        "a new point": {"produce": SceneCover(1, ((first.fault,),))},
        "a new scene": {},
    }
    monkeypatch.setattr(scenes, "read_cover", lambda: covers[change])
    outcome = scenes.search_cover("produce")
    (bound,) = outcome.figures["bounds"]
    assert (bound["tried"], bool(outcome.advice)) == ((1, False) if change == "none" else (bound["known"], True))


@pytest.mark.derived
@pytest.mark.parametrize("name", SCENES)
def test_the_stored_cover_fits_each_scene(name):
    """Otherwise the first command is right, but takes longer than its recorded costs say."""
    stored = read_cover()[name]
    offers = SCENES[name].play((), is_judged=False).offers
    assert len({offer.state for offer in offers}) <= stored.single_faults, scenes.OUTDATED_COVER
    assert {faults[0] for faults in stored.sequences} <= {offer.fault for offer in offers}, scenes.OUTDATED_COVER


def test_the_report_has_the_largest_bound_below_which_everything_has_passed():
    quick, default, *_ = (check for check in scenes.checks() if check.scene == "produce")
    search = partial(scenes.search_scene, "produce")
    small, large = Result(quick, search((2, 1))), Result(default, search((3, 2)))
    assert describe_scenes([small, large]).startswith("1 scene: 3 of ")
    assert describe_scenes([small, Result(default, CheckOutcome("unknown", "", "no time"))]).startswith("1 scene: 2 of")
    assert describe_scenes([Result(quick, CheckOutcome("unknown", "", "no time")), large]) == ""


@pytest.mark.deep
def test_the_quick_core_takes_each_action_of_the_main_specs_that_the_reference_can_take():
    checks = [check for check in all_checks() if is_in_quick_core(check) and check.may_examine]
    counts = count_main_spec_runs([Result(check, check.run()) for check in checks])
    assert "member_pass" not in counts.pop("end_to_end").actions_not_taken  # most others are those of its parts
    assert "transaction_end" not in counts.pop("exactly_once_processing").actions_not_taken  # of none of the areas
    assert {action for runs in counts.values() for action in runs.actions_not_taken} == {
        *(action.__name__ for action in OTHER_CHOICE.among(ACTIONS) if action is not controller_refuse_isr_change),
        "broker_restart",  # it takes the three parts of that step one by one, as Kafka does
        "consumer_stall",
        "consumer_repeat_join",
        "coordinator_handle_late_join",
        "log_replicate_group",
        *("consumer_revoke_part", "consumer_take_early", "consumer_give_up"),
    }


def test_a_cleaner_that_does_not_wait_for_an_absent_replica_is_caught(monkeypatch):
    clean = Replica.clean
    monkeypatch.setattr(Replica, "clean", lambda replica, now, _: clean(replica, now, replica.log.cleaned_offset))
    assert SCENES["missed-tombstone"].play((), is_judged=True).outcome.violation.clause == "LOG-6.markers"


def test_a_group_whose_only_member_is_closed_for_long_is_healed():
    with start_cluster(members=1) as cluster:
        cluster.send()
        cluster.apply(CloseConsumer(cluster.members[0], downtime_ms=100_000))
        cluster.run_for(200)
    assert cluster.owned_by(cluster.members[0])


def test_a_leader_that_forgets_its_request_for_a_new_configuration_is_caught(monkeypatch):
    read_metadata = Partition.read_metadata

    def read_and_forget(partition, number, state, now):
        replica = partition.replicas[number]
        if state.partition_epoch == replica.known.partition_epoch:
            replica.adopt(state)
        read_metadata(partition, number, state, now)

    monkeypatch.setattr(Partition, "read_metadata", read_and_forget)
    assert SCENES["topic-change"].play((), is_judged=True).outcome.violation.guarantee == "REP-3"
