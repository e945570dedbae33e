"""What makes a user's scenario fail for a lost, skipped or duplicated record, and what lets it pass."""

import pytest

from logproof.checkers.reference.cluster.checks.records import RecordAccount
from logproof.simulator import (
    AbortTransaction,
    Check,
    CloseConsumer,
    ElectLeader,
    Every,
    GrowTopic,
    Isolate,
    Kill,
    Leader,
    Property,
    Scenario,
    Send,
    Simulation,
    Topic,
    cluster_with,
    explain,
    start_cluster,
    under_all_faults,
)
from tests.command_line import logproof_json

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.ignores_notes
BY_HAND = {"enable.auto.commit": False, "auto.offset.reset": "earliest"}


def lose_two_records(cluster):
    cluster.apply(Isolate(Leader("orders"), from_=(1, 2)))
    cluster.apply(Send(records=2))
    cluster.run_for(20)
    cluster.apply(ElectLeader(Leader("orders")))
    cluster.run_for(50)


def test_a_failure_names_the_records_the_setting_and_what_accepts_it():
    with pytest.raises(AssertionError) as failure, start_cluster("orders", acks=1) as cluster:
        lose_two_records(cluster)
    text = " ".join(str(failure.value).split())
    assert "the log lacks message 0 at offset 0, message 1 at offset 1, which was acknowledged" in text
    assert 'because of acks=1; to accept that, add allow=["lost_write"]' in text


@pytest.mark.parametrize(
    ("allow", "verdict"), [([], "violated"), (["duplicate"], "violated"), (["lost_write"], "holds")]
)
def test_a_simulation_has_its_account_whatever_its_checks_are(allow, verdict):
    simulation = Simulation(Scenario(cluster_with("orders", acks=1), checks=(Check,)), allow=allow)
    simulation.run_for(200)
    simulation.apply(Send())
    simulation.run_for(50)
    lose_two_records(simulation)
    simulation.heal()
    assert simulation.verdict == verdict


@pytest.mark.parametrize("allow", [["lost_writes"], "lost_write", True, [None]])
def test_a_wrong_allow_is_refused_with_the_names(allow):
    with pytest.raises(ValueError, match="must be a list of some of 'lost_write', 'duplicate'"):
        Simulation(Scenario(cluster_with()), allow=allow)


def test_a_failure_names_the_records_of_each_partition():
    cluster = start_cluster(Topic("orders", partitions=2), members=1, by_hand=True, consumer_settings=BY_HAND)
    cluster.send(2)
    cluster.commit(cluster.members[0], {"orders-0": 1, "orders-1": 1})
    cluster.heal()
    assert cluster.verdict == "violated"
    assert "also violated: OFF-2 (commit_before_processing) at orders-1: group g has gone" in explain(cluster)


def test_only_an_expectation_accepts_a_violation(pytester):
    pytester.makepyfile("""
        import pytest
        from logproof.simulator import start_cluster
        from tests.checkers.account.test_scenarios import lose_two_records

        def violated():
            cluster = start_cluster("orders", acks=1)
            lose_two_records(cluster)
            cluster.heal()
            return cluster

        def test_printed():
            print(violated().verdict)

        def test_stored():
            cluster = violated()
            seen = [cluster.verdict == "violated", cluster.violation, cluster.result, cluster.has_failed()]
            assert cluster.now > 0, seen

        def test_asserted():
            assert violated().verdict == "violated"

        def test_stored_and_asserted():
            verdict = violated().verdict
            assert verdict == "violated"

        def violation_of(cluster):
            return cluster.violation

        def test_returned_and_asserted():
            found = violation_of(violated())
            name = found.property
            assert name == "lost_write"

        def test_raised():
            with pytest.raises(AssertionError), start_cluster("orders", acks=1) as cluster:
                lose_two_records(cluster)
    """)
    lines = pytester.runpytest("-p", "no:xdist", "-rfE", "--tb=no").outlines
    assert {line.split("::")[1].split()[0] for line in lines if "::" in line} == {"test_printed", "test_stored"}


def handle_one(*, commits_first):
    with start_cluster("orders", members=1, consumers=0, by_hand=True, consumer_settings=BY_HAND) as cluster:
        (member,) = cluster.members
        with cluster.without_faults():
            cluster.send()
            cluster.poll(member, processed=False)
        if commits_first:
            cluster.commit(member)
        cluster.run_for(20)
        cluster.mark_processed(member, 0)
        cluster.commit(member)


def test_a_crash_after_the_response_finds_a_commit_before_the_work():
    search = under_all_faults(1, assert_under_faults=False)(handle_one)
    with pytest.raises(AssertionError, match=r"(?s)kill after consumer 201 at the OffsetCommit.*commit_before_proc"):
        search(commits_first=True)
    search(commits_first=False)


@pytest.mark.parametrize("waiting_ms", [0, 500])
def test_a_killed_member_can_mark_nothing(waiting_ms):
    with start_cluster("orders", members=1, by_hand=True, consumer_settings=BY_HAND) as cluster:
        (member,) = cluster.members
        cluster.send()
        cluster.poll(member, processed=False)
        cluster.apply(Kill(member, duration_ms=50))
        cluster.run_for(waiting_ms)
        with pytest.raises(ValueError, match="was killed after it had polled message 0"):
            cluster.mark_processed(member, 0)


@pytest.mark.parametrize(("reset", "verdict"), [("earliest", "holds"), ("latest", "violated")])
def test_a_group_must_get_the_first_records_of_a_new_partition(reset, verdict):
    cluster = start_cluster("orders", members=1, consumers=0, consumer_settings={"auto.offset.reset": reset})
    cluster.apply(CloseConsumer(cluster.members[0], downtime_ms=1500))
    cluster.apply(GrowTopic("orders"))
    cluster.run_for(1100)
    cluster.send(2, partition=1)
    cluster.heal()
    assert cluster.verdict == verdict


@pytest.mark.parametrize(
    ("output", "steps", "verdict"),
    [
        (100, ("commit", "abort"), "violated"),
        (0, ("abort", "commit"), "violated"),
        (100, ("abort", "commit"), "holds"),  # nothing says that the output is for the input
        (0, ("commit", "end"), "holds"),
    ],
)
def test_a_commit_outside_a_transaction_needs_its_outputs(output, steps, verdict):
    cluster = start_cluster(members=1, by_hand=True, consumer_settings=BY_HAND, transactional_producers=["a"])
    (member,), (producer,) = cluster.members, cluster.transactional_producers
    cluster.send()
    cluster.poll(member)
    cluster.init_transactions(producer)
    cluster.begin_transaction(producer)
    cluster.send_in_transaction(producer, output)
    calls = {"commit": cluster.commit, "abort": cluster.abort_transaction, "end": cluster.commit_transaction}
    for step in steps:
        calls[step](member if step == "commit" else producer)
    cluster.heal()
    assert cluster.verdict == verdict


def with_only_the_account(system, *faults):
    simulation = Simulation(Scenario(system, workload=[Send(when=Every(20))], faults=faults, checks=(Check,)))
    simulation.run_for(1200)
    simulation.heal()
    assert simulation.verdict != "unknown"
    return {violation.property for violation in simulation.violations}


@pytest.mark.parametrize(("bug", "found"), [(None, set()), ("position_kept_after_abort", {"missed_by_group"})])
def test_each_input_of_the_processors_needs_an_output(bug, found):
    system = cluster_with(consumers=0, transactions=2, bug=bug)
    assert with_only_the_account(system, AbortTransaction(when=Every(100, times=3))) == found


@pytest.mark.parametrize(("corrected", "found"), [(True, set()), (False, {"missed_by_group"})])
def test_a_share_group_must_get_each_record_after_its_start(corrected, found):
    simulation = Simulation(Scenario(cluster_with(consumers=0, share_members=1, corrected=corrected)))
    simulation.run_for(500)
    simulation.apply(Kill(202, duration_ms=500))
    simulation.apply(Send(records=2))
    simulation.run_for(50)
    simulation.apply(ElectLeader(Leader()))
    simulation.run_for(600)
    simulation.heal()
    assert {one.property for one in simulation.check(RecordAccount).finish(is_drained=True)} == found
    assert simulation.verdict == ("violated" if found else "holds")


@pytest.mark.parametrize(("allow", "verdict"), [([], "violated"), (["missed_by_group"], "holds")])
def test_processors_with_latest_miss_what_comes_before_their_first_commit(allow, verdict):
    cluster = start_cluster(consumers=0, transactions=2, consumer_settings={"auto.offset.reset": "latest"}, allow=allow)
    cluster.apply(Kill(tuple(cluster.processors), duration_ms=100))
    cluster.send(2)
    cluster.run_for(1000)
    cluster.send()
    cluster.heal()
    assert cluster.verdict == verdict
    assert "auto.offset.reset=latest" in explain(cluster) or allow


def test_a_chosen_check_of_unread_records_still_counts():
    class Unread(Check):
        def finish(self, *, is_drained):
            yield Property("OFF-2", "unseen", "each record is read", "clients").violated(f"drained: {is_drained}")

    simulation = Simulation(Scenario(cluster_with(), [Send()], checks=(Unread,))).run()
    assert [violation.property for violation in simulation.violations] == ["unseen"]


def test_simulate_names_the_seeds_in_which_the_settings_have_permitted_an_anomaly():
    code, report = logproof_json("simulate", "cluster", "--seeds", "2")
    assert code == 0
    assert report["allowed_anomalies"]["duplicate because of enable.idempotence=false"] == [1]
