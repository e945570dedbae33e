"""What makes a check fail: severities, names, and what is tolerated."""

from __future__ import annotations

import pytest

from logproof.checkers.history.anomalies.catalogue import ANOMALIES
from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.findings.failure_rule import (
    OTHER_FINDINGS,
    FailureRule,
    apply_failure_rule,
    parse_failure_rule,
)
from logproof.checkers.history.logs.settings import settings_of
from logproof.checkers.history.severity import SEVERITIES
from logproof.checkers.results.verdict import UserError
from tests.checkers.history.anomalies.calls import Event, call
from tests.checkers.history.anomalies.test_minimal import minimal
from tests.checkers.history.histories import events, history_from

SENT = [*call(0, "send", ("x", "a", 0)), *call(0, "send", ("x", "b", 1))]
POLLED = call(1, "poll", {"x": [[0, "a"], [1, "b"]]})


def end(offset: int) -> list[Event]:
    """A client that asks for the end of the log, and is told an offset."""
    return [(2, "invoke", "end_offset", ["x"]), (2, "ok", "end_offset", {"x": offset})]


def check(*history: Event) -> CheckResult:
    """The result for a history."""
    found = history_from(*events(*history))
    return check_history(found, CheckOptions(settings=settings_of(found)))


def names(*history: Event, rule: str = "order") -> tuple[str, list[str], list[str]]:
    """The verdict, what decided it, and what was tolerated."""
    result = apply_failure_rule(check(*history), parse_failure_rule(rule))
    return result.verdict, [f.name for f in result.failures], [f.name for f in result.tolerated]


def test_a_stale_end_offset_alone_is_tolerated_unless_staleness_counts() -> None:
    stale = [*SENT, *end(1), *POLLED]
    assert (check(*stale).verdict, check(*stale).linearizability.verdict) == ("holds", "violated")
    assert names(*stale) == ("holds", [], ["stale_end_offset"])
    assert names(*stale, rule="staleness") == ("violated", ["stale_end_offset"], [])
    assert names(*stale, rule="loss,stale_end_offset") == ("violated", ["stale_end_offset"], [])


@pytest.mark.parametrize("rule", ["loss", "order"])
def test_an_end_that_goes_back_for_good_is_a_loss(rule: str) -> None:
    """All messages were polled before they were gone, so no other finding tells of them."""
    assert names(*SENT, *POLLED, *end(0), rule=rule) == ("violated", ["shortened_log"], [])
    assert names(*SENT, *POLLED, *end(0), *end(1), rule=rule) == ("violated", ["shortened_log"], [])
    assert names(*SENT, *POLLED, *end(0), *end(2), rule=rule) == ("holds", [], ["stale_end_offset"])
    assert names(*SENT, *POLLED, *end(2), rule=rule) == ("holds", [], [])


def test_an_end_offset_beyond_what_was_sent_is_not_stale_but_wrong() -> None:
    first, second = SENT[:2], SENT[2:]
    assert names(*first, *end(2), *second, *POLLED) == ("violated", ["not_linearizable"], [])
    both = [*first, *end(2), *second, *end(1), *POLLED]
    assert names(*both) == ("violated", ["not_linearizable"], [])


def test_a_stale_end_offset_does_not_hide_another_violation() -> None:
    swapped = [*call(0, "send", ("y", "a", 1)), *call(0, "send", ("y", "b", 0)), *call(1, "poll", {"y": [[0, "b"]]})]
    verdict, failures, tolerated = names(*SENT, *end(1), *POLLED, *swapped)
    assert (verdict, "not_linearizable" in failures, tolerated) == ("violated", True, [])


def test_the_more_severe_findings_come_first_and_are_included() -> None:
    lost = minimal("lost_write")
    aborted = [*call(5, "send", ("z", "a"), type="fail"), *call(6, "poll", {"z": [[0, "a"]]})]
    both = [*aborted, *lost]
    assert names(*both) == ("violated", ["lost_write", "unseen", "aborted_read", "not_linearizable"], [])
    assert names(*both, rule="loss")[1:] == (["lost_write", "unseen"], ["aborted_read", "not_linearizable"])
    assert names(*both, rule="aborted_read")[1:] == (["aborted_read"], ["lost_write", "unseen", "not_linearizable"])
    assert names(*both, rule="duplicate")[0] == "holds"


def test_an_object_that_is_not_linearizable_may_have_lost_something() -> None:
    stale = [(0, "invoke", "write", 1), (0, "ok", "write", 1), (1, "invoke", "read"), (1, "ok", "read", None)]
    assert names(*stale, rule="loss") == ("violated", ["not_linearizable"], [])


def test_a_doubt_stays_a_doubt_when_all_findings_are_tolerated() -> None:
    unknown = [(7, "invoke", "wriet", 1), (7, "ok", "wriet", 1)]
    assert names(*SENT, *end(1), *POLLED, *unknown)[0] == "unknown"


def test_an_unknown_log_is_not_hidden_by_one_whose_violation_is_tolerated() -> None:
    ambiguous = [
        *call(0, "send", ("z", "d")),
        *call(0, "send", ("z", "d")),
        *call(1, "poll", {"z": [[0, "d"], [1, "d"]]}),
    ]
    swapped = [*call(0, "send", ("y", "a", 1)), *call(0, "send", ("y", "b", 0)), *call(1, "poll", {"y": [[0, "b"]]})]
    assert names(*swapped, rule="aborted_read")[0] == "holds"
    assert check(*ambiguous, *swapped).linearizability.verdict == "violated"
    assert names(*ambiguous, rule="loss")[0] == "unknown"
    assert names(*ambiguous, *swapped, rule="aborted_read,offset_jump")[0] == "unknown"
    assert names(*ambiguous, *swapped, rule="aborted_read")[0] == "holds"  # no order would change that anomaly


def test_an_allowed_anomaly_counts_only_if_it_is_named() -> None:
    skipped = minimal("int_send_skip")
    assert "int_send_skip" not in names(*skipped, rule="staleness")[1]
    assert "int_send_skip" in names(*skipped, rule="int_send_skip")[1]


def test_the_least_severe_of_several_severities_counts() -> None:
    assert parse_failure_rule("loss, isolation") == parse_failure_rule("isolation") == FailureRule("isolation")
    assert parse_failure_rule("duplicate") == FailureRule(None, ("duplicate",))
    assert str(parse_failure_rule("duplicate,loss")) == "loss,duplicate"


def test_a_rule_with_an_unknown_name_is_refused_with_those_there_are() -> None:
    with pytest.raises(UserError, match="--fail-on loss,qqq: 'qqq' is neither a severity nor a finding; choose from l"):
        parse_failure_rule("loss,qqq")
    with pytest.raises(UserError, match="'' is neither"):
        parse_failure_rule("")


def test_names_are_unique_and_every_severity_is_used() -> None:
    assert not set(SEVERITIES) & {*ANOMALIES, *OTHER_FINDINGS}
    assert {anomaly.severity for anomaly in ANOMALIES.values()} == {"loss", "isolation", "order"}
