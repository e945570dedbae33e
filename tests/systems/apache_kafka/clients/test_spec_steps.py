"""The main specs and the checkers of histories refuse a wrong run by themselves, without the rules."""

import pytest

from logproof.systems.apache_kafka.clients.history import check_as_history
from logproof.systems.apache_kafka.clients.record import Event
from logproof.systems.apache_kafka.clients.spec_steps import follow_logs, follow_offsets
from tests.systems.apache_kafka.clients.test_checks import LOG, READ, wrong_and_right

SENT = "w opens; w sends x a; w sends y a; w sends z a"
COMMITTED = f"{READ}; p processed; p requests-commit a 1"
OUTDATED = f"{COMMITTED}; p stored a 1; p revoked a; q assigned 2 a; q gets a [0 x|1 y]"


def verdicts(check, lines, **options):
    """The properties that the wrong run violates, and those of its twin."""
    for twin in wrong_and_right(lines):
        events = [Event(0.0, *words[:2], words[2:]) for line in twin.split(";") if (words := line.split())]
        yield {symptom.violation.property for symptom in check(events, {"a": LOG}, **options)}


@pytest.mark.parametrize(
    ("lines", "action", "anomaly"),
    [
        (f"{SENT}; w sends v a; [w acknowledged v 2|]", "producer_learn_offset", "lost_write"),
        (
            (
                "w opens; [w sends y a; w sends x a|w sends x a; w sends y a]; w sends z a; "
                "w acknowledged x 0; w acknowledged y 1"
            ),
            "producer_learn_offset",
            "nonmonotonic_send",
        ),
        (
            f"{SENT}; t opens; t begins; t sends v a; t acknowledged v 2; t [committed|aborted]",
            "producer_learn_offset",
            "lost_write",
        ),
        (f"{SENT}; {READ}; p gets a [4 z|1 y]", "consumer_receive", "poll_skip"),
        (f"{SENT}; {READ}; [|p seeks a 0]; p gets a 0 x", "consumer_receive", "nonmonotonic_poll"),
        (f"{SENT}; t opens; t begins; t sends v a; t aborted; [p gets a 2 v|]", "consumer_receive", "aborted_read"),
    ],
)
def test_the_spec_of_the_log_and_the_history_agree(lines, action, anomaly):
    assert list(verdicts(follow_logs, lines)) == [{action}, set()]
    wrong, right = verdicts(check_as_history, lines)
    assert (anomaly in wrong, right) == (True, set())


@pytest.mark.parametrize(
    ("lines", "action"),
    [
        (f"{READ}; [|p processed]; p requests-commit a 1", "member_send_commit"),
        ("p assigned 1 a; p position a 0; p requests-commit a [1|0]", "member_send_commit"),
        (OUTDATED, "coordinator_answer_fetch"),
        (f"{COMMITTED}; p killed; q assigned 2 a; q gets a [4 z|1 y]", "coordinator_answer_fetch"),
        (f"{COMMITTED}; [p stored a 1|]; operator finds-committed a 0", "coordinator_answer_fetch"),
        (
            f"{COMMITTED}; [p stored a 1; q assigned 2 a|q assigned 2 a; p stored a 1]; q gets a 0 x",
            "coordinator_answer_fetch",
        ),
    ],
)
def test_the_spec_of_offsets_refuses_a_run_and_not_its_twin(lines, action):
    assert list(verdicts(follow_offsets, lines, may_be_outdated=False)) == [{action}, set()]


def test_a_fault_excuses_an_old_offset_but_none_that_nobody_has_committed():
    lines = OUTDATED.replace("[0 x|1 y]", "[4 z|0 x]")
    assert list(verdicts(follow_offsets, lines, may_be_outdated=True)) == [{"coordinator_answer_fetch"}, set()]
