"""A user's test under all faults passes with its bound, or names the fewest faults that break it."""

import re

import pytest

from logproof.simulator import start_cluster, under_all_faults, under_all_orders


def send_one_record(**options):
    with start_cluster("orders", consumers=0, **options) as cluster:
        cluster.send()
        cluster.run_for(20)


def nothing_is_lost(cluster):
    assert cluster.messages.lost == []


@pytest.mark.ignores_notes
def test_a_pass_states_its_bound(capsys):
    under_all_faults(2, at_the_end=nothing_is_lost, runs_max=8)(send_one_record)()
    assert capsys.readouterr().out.startswith("holds under 8 of ")


@pytest.mark.parametrize("check", [nothing_is_lost, lambda cluster: cluster.messages.lost == []])
def test_one_fault_refutes_a_belief_about_acks_1(check):
    with pytest.raises(AssertionError, match=r"(?s)^the faults: [^;\n]+\n`at_the_end` fails: .*the state at"):
        under_all_faults(2, at_the_end=check)(send_one_record)(acks=1, allow=["lost_write"])


def test_the_specs_find_a_bug_that_needs_a_fault():
    def send_three_records():
        with start_cluster("orders", bug="stale_fetch_response") as cluster:
            cluster.send()
            cluster.run_for(5)
            cluster.send(2)

    send_three_records()
    with pytest.raises(AssertionError, match=r"^the faults: [^;\n]+\nviolated: "):
        under_all_faults()(send_three_records)()


def test_the_own_assertions_count_without_faults():
    def believe_wrongly():
        with start_cluster("orders") as cluster:
            cluster.send()
            assert cluster.messages.stored == []

    with pytest.raises(AssertionError, match="the test: Send"):
        under_all_faults()(believe_wrongly)()


def test_a_test_without_a_possible_fault_is_no_pass():
    def do_nothing():
        with start_cluster("orders", consumers=0):
            pass

    with pytest.raises(AssertionError, match=r"^unknown: no fault was possible"):
        under_all_faults()(do_nothing)()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"faults": 4}, "faults=4"),
        ({"faults": send_one_record}, "parentheses"),
        ({"assert_under_faults": "yes"}, "assert_under_faults='yes': must be True or False"),
        ({"runs_max": 0}, "runs_max=0"),
        ({"at_the_end": True}, "at_the_end=True"),
    ],
)
def test_a_wrong_argument_is_refused(arguments, message):
    with pytest.raises(ValueError, match=message):
        under_all_faults(**arguments)


def test_a_last_send_that_does_not_wait_meets_faults_too():
    @under_all_faults(at_the_end=lambda cluster: cluster.messages.lost == [])
    def end_without_waiting():
        with start_cluster("orders", acks=1, consumers=0, allow=["lost_write"]) as cluster:
            cluster.run_for(10)
            cluster.send(wait=False)

    with pytest.raises(AssertionError, match="`at_the_end` fails"):
        end_without_waiting()


def expect_no_loss(acks):
    with start_cluster("orders", acks=acks, consumers=0, allow=["lost_write"]) as cluster:
        cluster.send()
        cluster.run_for(5)

    assert cluster.messages.lost == []


@pytest.mark.ignores_notes
def test_an_assertion_that_counts_judges_the_healed_cluster(capsys):
    under_all_faults()(expect_no_loss)(acks="all")
    assert re.fullmatch(r"holds under all \d+ single faults\n", "".join(capsys.readouterr()))
    with pytest.raises(
        AssertionError,
        match=r"(?s)logproof replay .*the test fails with the faults: (kill|power|move).*assert_under_faults=False",
    ):
        under_all_faults()(expect_no_loss)(acks=1)


@pytest.mark.ignores_notes
def test_the_line_of_a_pass_counts_the_assertions_that_were_left_out(capsys):
    under_all_faults(assert_under_faults=False, runs_max=10)(expect_no_loss)(acks=1)
    line = r"^its assertions don't count under faults, and have failed in \d+ of 10 runs$"
    assert re.search(line, capsys.readouterr().err)


@pytest.mark.ignores_notes
def test_the_end_of_the_with_heals_also_if_assertions_do_not_count(capsys):
    @under_all_faults(assert_under_faults=False, runs_max=3)
    def expect_a_healed_cluster():
        with start_cluster("orders") as cluster:
            cluster.send(wait=False)
        assert cluster.healed_ms is not None

    expect_a_healed_cluster()
    assert capsys.readouterr().err == ""


@pytest.mark.ignores_notes
def test_a_run_with_an_impossible_step_is_counted_apart(capsys):
    @under_all_faults(runs_max=40)
    def seek_to_the_start():
        with start_cluster("orders", members=1, consumers=0, by_hand=True) as cluster:
            cluster.commit(cluster.members[0], {"orders-0": 0}, wait=False)
            cluster.run_for(5)
            with cluster.without_faults():
                cluster.seek(cluster.members[0], "orders-0", 0)

    seek_to_the_start()
    assert re.match(
        r"\d+ of the \d+ runs with faults ended early, .*: ImpossibleStep: consumer", capsys.readouterr().err
    )


def test_a_wrong_argument_that_a_fault_causes_is_an_error_of_the_test():
    @under_all_faults(runs_max=10)
    def look_at_a_replica():
        with start_cluster("orders", consumers=0) as cluster:
            cluster.send(wait=False)
            cluster.run_for(5)
            cluster.replica(0 if cluster.partition().leader == 0 else 99)

    with pytest.raises(ValueError, match="broker 99"):
        look_at_a_replica()


@pytest.mark.ignores_notes
def test_steps_after_the_with_are_healed_and_judged_under_faults_too():
    @under_all_faults(runs_max=3)
    def go_on():
        with start_cluster("orders") as cluster:
            cluster.send()
        cluster.send()

    go_on()


def wait_in_vain(cluster):
    cluster.run_until(lambda: cluster.replica(1).log, within_ms=1)


def unpack_nothing(cluster):
    (_,) = cluster.replica(1).log


def look_up_nothing(cluster):
    return cluster.replica(1).log[0]


def call_fail(cluster):
    if not cluster.replica(1).log:
        pytest.fail("no record")


@pytest.mark.parametrize(
    ("step", "kind"),
    [
        (wait_in_vain, TimeoutError),
        (unpack_nothing, ValueError),
        (look_up_nothing, IndexError),
        (call_fail, pytest.fail.Exception),
    ],
)
@pytest.mark.parametrize("bounds", [{"delays": 0, "faults": 1}, {"delays": 1}])
def test_any_error_fails_with_its_cause_its_story_and_its_run(step, kind, bounds):
    @under_all_orders(**bounds)
    def expect_a_quick_follower():
        with start_cluster("orders", acks=1, consumers=0) as cluster:
            cluster.send()
            cluster.run_for(5)
            step(cluster)

    with pytest.raises(kind) as raised:
        expect_a_quick_follower()
    story, cause, *_advice = raised.value.__notes__
    assert re.search("(?s)the test: Send.*logproof replay ", story)
    assert cause.startswith(("the test fails with the faults: ", "the test fails in another order"))
