"""A user's test under all faults passes with its bound, or names the fewest faults that break it."""

import pytest

from logproof.simulator import start_cluster, under_all_faults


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
        under_all_faults(2, at_the_end=check)(send_one_record)(acks=1)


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
        with start_cluster("orders", acks=1, consumers=0) as cluster:
            cluster.run_for(10)
            cluster.send(wait=False)

    with pytest.raises(AssertionError, match="`at_the_end` fails"):
        end_without_waiting()
