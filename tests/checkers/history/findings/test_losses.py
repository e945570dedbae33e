"""How many acknowledged messages are gone, during which fault, and what became of one of them."""

from __future__ import annotations

from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.faults import FaultPeriod, announced_faults, faults_of
from logproof.checkers.history.findings.losses import Losses, LossGroup
from logproof.reports.history_clock import clock_of
from logproof.reports.history_verdict.json_form import losses_in
from logproof.reports.loss_story import describe_groups, follow, headline
from tests.checkers.history.anomalies.calls import Event, call
from tests.checkers.history.histories import events, history_from

CUT = ("faults", "info", "fault", "cut node 1 off")
HEALED = ("faults", "info", "heal", "all faults ended")
REPLACED = [
    *call(0, "send", ("x", "a", 0)),  # events 0 and 1
    CUT,
    *call(0, "send", ("x", "b", 1), ("x", "c", 2)),
    *call(0, "send", ("y", "d", 0)),
    HEALED,  # 7
    *call(1, "send", ("x", "e", 1)),
    *call(1, "send", ("y", "f", 1)),
    *call(2, "poll", {"x": [[0, "a"], [1, "e"]]}),
    *call(2, "poll", {"y": [[1, "f"]]}),
]
"""Three messages are acknowledged while node 1 is cut off. Another one gets the offset of the first."""


def losses(*history: Event) -> Losses | None:
    """The losses in a history."""
    return losses_in(check_history(history_from(*events(*history)), CheckOptions()))


def test_messages_that_are_gone_are_counted_by_partition_and_fault() -> None:
    found = losses(*REPLACED)
    assert found is not None
    cut = FaultPeriod("cut node 1 off", 2, 7)
    assert (found.acknowledged, found.gone, found.never_polled) == (6, 2, 1)
    assert found.groups == (LossGroup("x", cut, 1, 4, 4), LossGroup("y", cut, 1, 6, 6))
    assert headline(found) == "2 of 6 acknowledged messages are gone, and 1 more was never polled"


def test_a_lost_message_is_followed_to_the_one_that_stands_at_its_offset() -> None:
    history = history_from(*events(*REPLACED))
    found = losses_in(check_history(history, CheckOptions()))
    assert found is not None
    assert found.example is not None
    assert [(step.event, step.sentence) for step in follow(history, found.example)] == [
        (2, "fault: cut node 1 off"),
        (4, 'process 0 gets an ack for message "b": offset 1 of x'),
        (7, "the fault has ended"),
        (9, 'process 1 gets an ack for message "e" at the same offset'),
        (13, 'process 2 polls offset 1 of x, and finds "e"'),
        (15, 'the history ends, and nobody has ever polled "b"'),
    ]
    assert list(describe_groups(found, clock_of(history))) == [
        "1 of x, 1 of y: acknowledged during the fault from index 2 to index 7 (cut node 1 off)"
    ]


def test_a_message_that_was_polled_and_then_replaced_is_gone() -> None:
    polls = [*call(1, "poll", {"x": [[0, "a"]]}), *call(2, "poll", {"x": [[0, "b"]]})]
    history = history_from(
        *events(*call(0, "send", ("x", "a", 0)), *polls[:2], *call(0, "send", ("x", "b", 0)), *polls[2:])
    )
    found = losses_in(check_history(history, CheckOptions()))
    assert found is not None
    assert found.example is not None
    assert (found.acknowledged, found.gone, found.never_polled) == (2, 1, 0)
    assert [(step.event, step.sentence) for step in follow(history, found.example)] == [
        (1, 'process 0 gets an ack for message "a": offset 0 of x'),
        (3, "process 1 polls it"),
        (5, 'process 0 gets an ack for message "b" at the same offset'),
        (7, 'process 2 polls offset 0 of x, and finds "b"'),
        (7, 'the history ends, and consumers don\'t find "a" any more'),
    ]


def test_a_log_that_keeps_everything_says_so() -> None:
    found = losses(*call(0, "send", ("x", "a", 0)), *call(1, "poll", {"x": [[0, "a"]]}))
    assert found == Losses(1, 0, 0, (), None)
    assert headline(found) == "no acknowledged message is gone: 1 of 1 were polled"


def test_messages_that_were_never_polled_are_an_alarm_only_if_consumers_polled_to_the_end() -> None:
    found = losses(*call(0, "send", ("x", "a", 0), ("x", "b", 1)), *call(1, "poll", {"x": [[0, "a"]]}))
    assert found is not None
    assert headline(found) == "1 of 2 acknowledged messages was never polled"
    calm = headline(found, is_alarm=False)
    assert calm == "no acknowledged message is known to be gone: 1 of 2 were polled"


def test_without_polls_or_acknowledgements_there_is_nothing_to_say() -> None:
    assert losses(*call(0, "send", ("x", "a", 0))) is None
    assert losses(*call(0, "send", ("x", "a"), type="info"), *call(1, "poll", {})) is None
    assert losses() is None


def test_only_acknowledged_messages_count() -> None:
    unknown = call(0, "send", ("x", "a", 0), type="info")
    found = losses(*unknown, *call(0, "send", ("x", "b", 1)), *call(1, "poll", {"x": [[1, "b"]]}))
    assert found == Losses(1, 0, 0, (), None)


def test_the_faults_of_jepsen_are_found() -> None:
    actions = ["kill", "kill", "start_partition", "start_partition", "start", "start", "stop_partition", "pause"]
    history = history_from(*events(*(("nemesis", "info", action, None) for action in actions)))
    assert faults_of(history) == (
        FaultPeriod("kill", 0, 4),
        FaultPeriod("start partition", 2, 6),
        FaultPeriod("pause", 7),
    )
    simple = history_from(
        *events(*(("nemesis", "info", action, None) for action in ("start", "start", "stop", "stop")))
    )
    assert faults_of(simple) == (FaultPeriod("start", 0, 2),)


def test_planned_faults_are_known_from_the_workload() -> None:
    assert announced_faults(history_from(*events(("workload", "info", "workload", {"faults": 3})))) == 3
    assert announced_faults(history_from(*events(("workload", "info", "workload", {"seed": 3})))) is None
    assert announced_faults(history_from(*events(CUT))) is None
