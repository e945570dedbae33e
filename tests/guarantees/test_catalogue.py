"""The catalogue of checks is whole, and pytest is its front door."""

import msgspec
import pytest

from logproof.checkers.verify.catalogue import engine_checks
from logproof.checkers.verify.check import CheckOutcome
from logproof.specs.catalogue.guarantees import GUARANTEES
from tests.command_line import logproof
from tests.guarantees.cases import CHECKS
from tests.guarantees.injected_bugs import find_injected_bug
from tests.guarantees.summary import ABOUT, BROKEN, CAUSE, CHECK, OUTCOME, PARTLY, first_of_each_cause, summary_lines


def test_the_checks_that_concern_no_guarantee_keep_their_verdicts():
    problems = {
        check.name: check.run().problem for check in engine_checks() if not check.guarantees and check.effort != "deep"
    }
    assert set(problems.values()) == {None}


def test_every_check_has_its_own_name():
    assert len({check.name for check in CHECKS}) == len(CHECKS)


def report(case, outcome):
    *names, _ = case.split()
    return pytest.TestReport(case, (), {}, outcome, None, "call", user_properties=[(ABOUT, names)])


def reports_of(guarantee, *, has_controls):
    """The reports of all checks of a guarantee that has no fuzzer, as if they had passed."""
    for check in CHECKS:
        caught = next((bug for piece in check.evidence for bug in piece.catches if check.name.endswith(bug)), None)
        if guarantee in check.guarantees and (has_controls or not caught):
            passed = report(f"{guarantee} {check.name}", "passed")
            outcome = msgspec.json.encode(CheckOutcome("holds", "", caught=caught)).decode()
            passed.user_properties += (CHECK, check.name), (OUTCOME, outcome)
            yield passed


def test_the_summary_needs_a_control_for_each_clause():
    reports = [*reports_of("QUE-1", has_controls=True), *reports_of("INF-1", has_controls=False)]
    (line,) = summary_lines([*reports, report("VC-1 a", "failed"), report("CAP-1 b", "passed")])
    assert " 1 of  5 hold" in line
    assert line.endswith("FAILED: VC-1; unknown: INF-1; not tried: CAP-1 QUE-2")


def test_an_exception_in_a_test_of_many_guarantees_fails_none_of_them():
    (line,) = summary_lines([report("CLI-1 CLI-2 CLI-3 a", "failed")])
    assert line.endswith("tests; unknown: CLI-1 CLI-2 CLI-3")


def test_the_summary_blames_only_the_guarantee_that_a_violation_names():
    failed = report("CLI-1 CLI-2 a", "failed")
    failed.user_properties.append((BROKEN, "CLI-3"))
    (line,) = summary_lines([failed, report("CLI-1 b", "passed")])
    assert line.endswith("0 of  3 hold,   2 tests; FAILED: CLI-3; unknown: CLI-1 CLI-2")


def test_of_the_failures_with_one_cause_only_the_first_is_shown():
    reports = [report(name, "failed") for name in "abcd"]
    for failed in reports[1:3]:
        failed.user_properties.append((CAUSE, "REP-3 a rule"))
    assert [failed.nodeid for failed in first_of_each_cause(reports)] == ["a", "b", "d"]


def test_an_unknown_injected_bug_is_refused_with_near_names():
    with pytest.raises(pytest.UsageError, match="no such known bug; did you mean late_commit"):
        find_injected_bug("late_comit")


def run_pytest(capsys, tmp_path, *arguments):
    """In this process, where everything is imported."""
    code = pytest.main(["-n0", "-q", "--assert=plain", "-o", f"cache_dir={tmp_path}", *arguments])
    return code, capsys.readouterr().out.splitlines()


def test_a_guarantee_selects_its_tests_and_no_others(capsys, tmp_path, request):
    lines = run_pytest(capsys, tmp_path, str(request.path.with_name("test_replication.py")), "--co", "-k", "REP-1")[1]
    selected = [line for line in lines if "::" in line]
    assert any("[replication]" in line for line in selected)
    assert not any("durability" in line for line in selected)  # that is REP-10


@pytest.mark.gate  # PART-1 is not of the core, so its checks would start workers of their own
def test_a_selected_guarantee_ends_with_its_sentence_and_verdict(capsys, tmp_path, request):
    lines = run_pytest(capsys, tmp_path, str(request.path.with_name("test_partitioning.py")), "-k", "PART-1")[1]
    text = " ".join(" ".join(lines).split())
    assert f"PART-1 {PARTLY}: {GUARANTEES['PART-1'].statement}" in text
    assert "These checks of PART-1 did not run" in text
    assert lines[-2] == "These verdicts are about the specs and the reference implementation, not about Apache Kafka."


def test_a_known_bug_fails_with_its_story_and_the_command_that_replays_it(capsys, tmp_path, request):
    code, lines = run_pytest(capsys, tmp_path, str(request.path.with_name("test_transactions.py")), "--bug", "T12")
    assert code == pytest.ExitCode.TESTS_FAILED
    assert any("end_fetch(end=1)" in line for line in lines)
    assert any("FAILED: TXN-3" in line for line in lines)
    command = next(line for line in lines if line.startswith("to replay: logproof "))
    assert logproof(*command.split()[3:])[0] == 1


def test_a_bug_of_a_component_fails_with_a_run_of_its_fuzzer(capsys, tmp_path, request):
    code, lines = run_pytest(
        capsys, tmp_path, str(request.path.with_name("test_runs.py")), "--bug", "metadata_forgotten"
    )
    assert code == pytest.ExitCode.TESTS_FAILED
    command = next(line for line in lines if line.startswith("to replay: logproof "))
    assert logproof(*command.split()[3:])[0] == 1


def test_passing_tests_that_give_no_verdict_do_not_say_that_nothing_holds():
    (line,) = summary_lines([report("OFF-1 REP-1 a", "passed"), report("OFF-2 b", "passed")])
    assert line.startswith("No failure in 2 tests.")


def test_the_statistics_of_hypothesis_include_the_state_machines(capsys, tmp_path, request):
    file = str(request.path.with_name("test_replication.py"))
    lines = run_pytest(capsys, tmp_path, file, "-k", "to_the_cluster", "--hypothesis-show-statistics")[1]
    assert any("Stopped because settings.max_examples" in line for line in lines)
