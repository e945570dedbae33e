"""Checks are run in other processes. Whatever happens to one, the others have their results."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from logproof.checkers.verify.check import CheckOutcome, Evidence
from logproof.checkers.verify.results.gone_names import describe_gone_name
from logproof.checkers.verify.results.kept_results import KeptResults, UsedCode
from logproof.checkers.verify.results.runner import FollowUp, Resources, Result, groups_of, run_checks, task_of
from logproof.cli.main import describe_error
from logproof.cli.verify import report_at_interrupt
from logproof.reports.evidence.causes import place_of
from logproof.reports.evidence.text import describe_failures
from tests.checkers.verify.results import processes
from tests.checkers.verify.results.processes import append_line, check, die, fail, hold, sleep_for_ever


def test_what_happens_to_one_check_does_not_touch_the_others() -> None:
    checks = [
        check("dies", "1", die),
        check("shares its process", "1", hold, "x"),
        check("raises", "2", int, "x"),
        check("holds", "2", hold, "fine"),
        check("fails", "3", fail, "wrong"),
    ]
    results = {r.check.name: r.outcome for r in run_checks(checks, Resources(workers=2))}
    assert {name: (outcome.verdict, outcome.exit_code) for name, outcome in results.items()} == {
        "dies": ("unknown", 2),
        "shares its process": ("unknown", 2),
        "raises": ("unknown", 2),
        "holds": ("holds", 0),
        "fails": ("violated", 1),
    }
    assert results["dies"].problem == "ProcessDied: its process ended with exit code -9"
    assert str(results["raises"].problem).startswith("internal error: ValueError: invalid literal for int()")


def test_what_is_not_done_in_time_is_unknown() -> None:
    checks = [check("never ends", "1", sleep_for_ever), check("never begins", "2", hold, "x")]
    results = list(run_checks(checks, Resources(workers=1, seconds_max=0.1)))
    assert [(result.check.name, result.outcome) for result in results] == [
        (one.name, CheckOutcome("unknown", "", "not done within 0.1 s")) for one in checks
    ]


def test_only_what_has_changed_or_failed_is_repeated(tmp_path: Path) -> None:
    trace = tmp_path / "trace"
    checks = [check("counted", "1", append_line, trace), check("fails", "1", fail, "wrong")]
    for runs, reuse in ((1, True), (1, True), (2, False), (2, True)):
        kept = KeptResults(tmp_path / "results", reuse=reuse)
        results = {result.check.name: result for result in run_checks(checks, Resources(workers=1), kept)}
        assert trace.read_text().count("run") == runs
        assert results["counted"].outcome == hold("once more")
        assert results["fails"].outcome == fail("wrong")
        assert not results["fails"].is_kept


def test_a_follow_up_overtakes_waiting_checks_and_is_kept_like_them(tmp_path):
    def count(results):
        return [check("follows", "follows", hold, str(len(results)))]

    checks = [check(name, name, hold, "x") for name in "abcdefg"]
    for is_kept in (False, True):
        results = list(run_checks(checks, Resources(workers=1), KeptResults(tmp_path), FollowUp({"a", "b"}, count)))
        assert [(it.outcome, it.is_kept) for it in results[:-1] if it.check.name == "follows"] == [(hold("2"), is_kept)]
        assert len(results) == 8


def test_a_group_has_a_family_only_if_all_its_checks_have_it():
    plain = check("plain", "1", hold, "x")
    member = replace(plain, family="quorum")
    families = [task_of(group).family for group in ([member, member], [member, plain], [plain])]
    assert families == ["quorum", None, None]


def test_what_has_changed_comes_first_and_then_what_is_cheap(tmp_path):
    slow, fast, changed, new = (check(name, name, hold, "x") for name in ("slow", "fast", "changed", "new"))
    kept = KeptResults(tmp_path, reuse=False)
    for one, seconds in ((slow, 9.0), (fast, 1.0), (check("changed", "changed", hold, "before"), 20.0)):
        kept.keep([(one, hold("x"), seconds)], UsedCode())
    groups = groups_of([replace(new, effort="default"), slow, fast, changed], kept)
    assert [first.name for first, *_ in groups] == ["changed", "fast", "slow", "new"]


def test_searches_and_runs_come_first_and_proofs_last_however_long_they_take():
    proof = check("proof", "proof", hold, "x")
    proof = replace(proof, evidence=(Evidence("REP-1", "P", "spec", "theorem"),), is_long=True)
    search = replace(check("search", "search", hold, "x"), evidence=(Evidence("REP-1", "E", "spec", "invariant"),))
    runs = replace(check("runs", "runs", hold, "x"), evidence=(), may_examine=frozenset({"REP-1"}))
    assert [first.name for first, *_ in groups_of([proof, runs, search], kept=None)] == ["search", "runs", "proof"]


def test_the_area_with_the_shortest_searches_comes_first():
    searches = [
        replace(check(clause, clause, hold, "x"), evidence=(Evidence(clause, "E", "spec", "invariant"),))
        for clause in ("REP-1", "REP-3", "OFF-3")
    ]
    assert [first.name for first, *_ in groups_of(searches, kept=None)] == ["OFF-3", "REP-1", "REP-3"]


def test_a_group_stops_at_its_first_violation_if_that_is_asked():
    checks = [check("fails", "1", fail, "wrong"), check("never ends", "1", sleep_for_ever)]
    failed, stopped = run_checks(checks, Resources(workers=1, seconds_max=60, stops_at_violation=True))
    assert failed.outcome == fail("wrong")
    assert stopped.outcome == CheckOutcome("unknown", "", "not run, since -x stops at the first violation")


def test_nothing_more_runs_after_the_first_violation_if_that_is_asked():
    checks = [check("fails", "first", fail, "wrong"), *(check(name, name, hold, "x") for name in "abcdef")]
    results = list(run_checks(checks, Resources(workers=1, stops_at_violation=True)))
    assert results[0].outcome == fail("wrong")
    assert (len(results), results[-1].outcome.problem) == (7, "not run, since -x stops at the first violation")


@pytest.mark.parametrize(
    ("run", "name"),
    [(processes.call_a_renamed_method, "renamed"), (processes.read_a_renamed_field_by_its_name, "former_field")],
)
def test_a_name_that_the_model_lacks_stops_all_checks_with_one_message(run, name):
    endless = (check(f"endless {group}", group, sleep_for_ever) for group in "123")
    first = replace(check("uses it", "1", run), is_urgent=True)
    results = list(run_checks([first, *endless], Resources(workers=1, seconds_max=10)))
    (problem,) = {result.outcome.problem for result in results}
    assert [result.outcome.verdict for result in results] == ["unknown"] * 4
    assert f"ClientMetadata has no `{name}`" in problem
    assert "".join(describe_failures(results[::-1], 120)).startswith("uses it has no verdict")
    file, line = place_of(results[0])
    assert name in file.read_text().splitlines()[line - 1]


def test_a_message_of_another_kind_stops_no_other_check():
    checks = [check("mistakes it", "1", processes.mistake_a_response), check("fails", "1", fail, "wrong")]
    mistaken, failed = run_checks(checks, Resources(workers=1))
    assert mistaken.outcome.problem.startswith("internal error: AttributeError")
    assert failed.outcome == fail("wrong")


def test_an_interruption_counts_the_checks_that_follow_from_others():
    results = [Result(check(name, name, hold, "x"), hold("x")) for name in ("planned", "follows", "follows too")]
    assert "3 of 4 checks done" in report_at_interrupt(results, {"planned", "waits"}).json()["reason"]


@pytest.mark.parametrize(
    ("statement", "missing"),
    [
        ("from logproof.model.events import GONE", "logproof.model.events has no `GONE`"),
        ("lazy from logproof.model.events import GONE\nGONE", "logproof.model.events has no `GONE`"),
        ("import logproof.model.gone", "there is no module logproof.model.gone"),
    ],
)
def test_an_import_of_a_name_that_the_model_has_lost_is_no_internal_error(statement, missing):
    with pytest.raises(ImportError) as raised:
        exec(compile(statement, "<fuzzer>", "exec"), {"__name__": "fuzzer"})  # noqa: S102 - the statements above
    for message in describe_gone_name(raised.value), describe_error(raised.value):
        assert f"{missing}; rename it also where it is imported (<fuzzer>, line" in message
