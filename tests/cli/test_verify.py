"""`logproof verify`: which checks it runs, what it makes of their results, and its exit codes."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from xml.etree.ElementTree import fromstring

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.verify import catalogue
from logproof.checkers.verify.check import CheckOutcome, Evidence, Examination, GuaranteeCheck
from logproof.checkers.verify.core import CORE_FUZZERS
from logproof.checkers.verify.model_checking import evidence_of, expected_violations, fixed_check, violation_check
from logproof.checkers.verify.results.coverage import refuted_evidence
from logproof.checkers.verify.results.runner import Result, run_one
from logproof.cli import verify
from logproof.cli.main import main
from logproof.cli.verify_selection import select_checks
from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.catalogue.guarantees import CORE_GUARANTEES, GUARANTEES
from logproof.specs.catalogue.listing import Effort
from logproof.specs.followed import MAIN_SPECS
from logproof.specs.language.instance import at
from logproof.specs.log.log_order import SPEC as LOG_ORDER
from logproof.specs.replication.small.alter_partition import SPEC as ALTER_PARTITION
from tests.command_line import logproof, logproof_json

ROOT = Path(__file__).parents[2]
STRONG_ISR = Evidence("REP-3", "E", "replication", "strong_isr", ("some_bug",))
OF_THE_CORE = replace(STRONG_ISR, subject="whole_replication")
HOLDS = CheckOutcome("holds", "holds at 3/2")
CAUGHT = CheckOutcome("violated", "caught after 5 steps", caught="some_bug")
LOST = CheckOutcome("violated", "", "strong_isr is violated\nafter 5 steps")
MISSED = CheckOutcome("holds", "", "some_bug must be found, but it holds", caught="some_bug")
UNKNOWN = CheckOutcome("unknown", "", "memory ran out")


def run_here(checks: Sequence[GuaranteeCheck], *_: object) -> Iterator[Result]:
    """Run checks without processes of their own, which take time to start, and keep no results."""
    return (Result(check, *run_one(check.run)) for check in checks)


@pytest.fixture(autouse=True)
def in_this_process(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(verify, "run_checks", run_here)


@pytest.fixture
def checks_of_log_order(monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave the others to the tests that verify everything."""
    monkeypatch.setattr(catalogue, "all_checks", lambda: (fixed_check(LOG_ORDER, evidence_of(LOG_ORDER)),))


def give(monkeypatch: pytest.MonkeyPatch, *outcomes: CheckOutcome, effort: Effort = "quick") -> None:
    """Replace all checks by some with known outcomes."""
    checks = tuple(
        GuaranteeCheck(
            f"check {number}", "", f"logproof explore {number}", (STRONG_ISR,), partial(replace, outcome), effort
        )
        for number, outcome in enumerate(outcomes)
    )
    monkeypatch.setattr(catalogue, "all_checks", lambda: checks)


@pytest.mark.usefixtures("checks_of_log_order")
def test_it_shows_the_evidence_for_a_guarantee() -> None:
    code, found = logproof_json("verify", "LOG-2")
    assert code == 2  # the other kinds of evidence are left out here
    (guarantee,) = found["guarantees"]
    assert guarantee["id"] == "LOG-2"
    assert guarantee["missing"] == guarantee["needed"]  # no control has run
    checks = [check for evidence in guarantee["evidence"] for check in evidence["checks"]]
    explored = explore(at(find_spec("log_order")))
    assert {
        "name": "log_order",
        "command": "logproof explore log_order",
        "verdict": "holds",
        "as_expected": True,
        "distinct_states": explored.distinct_states,
        "depth": explored.max_depth,
        "bounds": {"log_size": 3, "max_records": 4},
    } in checks
    code, lines = logproof("verify", "log-2", "--verbose")  # in any case
    assert code == 2
    summary = f"holds at log_size=3 max_records=4: {explored.distinct_states} states, depth {explored.max_depth}"
    assert summary in " ".join(" ".join(lines).split())
    assert "1 check, 0 failed; 1 guarantee: " in lines[-1]


@pytest.mark.usefixtures("checks_of_log_order")
@pytest.mark.parametrize("area", ["LOG", "log", "ordering"])
def test_an_area_stands_for_all_its_guarantees(area: str) -> None:
    code, found = logproof_json("verify", area)
    assert code == 2
    assert {g["id"] for g in found["guarantees"]} >= {"LOG-1", "LOG-2", "LOG-3"}
    assert {g["id"].partition("-")[0] for g in found["guarantees"]} == {"LOG"}


def test_a_known_bug_that_is_caught_elsewhere_than_expected_has_failed(monkeypatch: pytest.MonkeyPatch) -> None:
    expected = next(expected_violations(ALTER_PARTITION))
    deeper = replace(expected, expect=replace(expected.expect, depth=expected.expect.depth + 1))
    checks = (violation_check(deeper, evidence_of(ALTER_PARTITION)),)
    monkeypatch.setattr(catalogue, "all_checks", lambda: checks)
    code, found = logproof_json("verify")
    (problem,) = {c["complaint"] for g in found["guarantees"] for e in g["evidence"] for c in e["checks"]}
    assert code == 1
    assert problem.endswith(f"but breaks {expected.expect.breaks} after {expected.expect.depth}")


@pytest.mark.parametrize(
    ("outcomes", "code", "missing"),
    [
        ((HOLDS, CAUGHT), 2, ["P", "S"]),
        ((HOLDS, MISSED), 1, ["E", "P", "S"]),
        ((LOST, CAUGHT), 1, ["E", "P", "S"]),
        ((UNKNOWN, CAUGHT), 2, ["E", "P", "S"]),
        ((UNKNOWN, LOST), 1, ["E", "P", "S"]),
        ((HOLDS,), 2, ["E", "P", "S"]),
        ((CAUGHT,), 2, ["E", "P", "S"]),
    ],
)
def test_only_what_holds_and_whose_injected_bugs_are_caught_counts_as_evidence(
    monkeypatch: pytest.MonkeyPatch, outcomes: Sequence[CheckOutcome], code: int, missing: list[str]
) -> None:
    give(monkeypatch, *outcomes)
    found_code, found = logproof_json("verify", "REP-3")
    (guarantee,) = found["guarantees"]
    assert (found_code, guarantee["missing"]) == (code, missing)
    assert [evidence["counts"] for evidence in guarantee["evidence"]] == ["E" not in missing]


def test_a_quick_run_says_what_it_has_left_out(monkeypatch: pytest.MonkeyPatch) -> None:
    proof = replace(OF_THE_CORE, kind="P")
    checks = (
        GuaranteeCheck("a", "", "", (OF_THE_CORE,), partial(replace, HOLDS)),
        GuaranteeCheck("control", "", "", (OF_THE_CORE,), partial(replace, CAUGHT)),
        GuaranteeCheck("b", "", "", (proof,), int, "default"),
    )
    monkeypatch.setattr(catalogue, "all_checks", lambda: checks)
    code, lines = logproof("verify", "REP-3", "--quick")
    said = [line.strip() for line in lines if line.startswith(("    missing: ", "    left out by --quick: "))]
    assert code == 2
    assert said == ["missing: simulated", "left out by --quick: proved"]


@pytest.mark.parametrize(
    ("controlled", "counts"), [(OF_THE_CORE, True), (replace(OF_THE_CORE, property="other"), False)]
)
def test_a_quick_run_trusts_only_a_control_of_the_same_property_and_says_so(monkeypatch, controlled, counts):
    checks = (
        GuaranteeCheck("a", "", "", (OF_THE_CORE,), partial(replace, HOLDS)),
        GuaranteeCheck("control", "", "", (controlled,), int, "gate", is_control=True),
    )
    monkeypatch.setattr(catalogue, "all_checks", lambda: checks)
    text = " ".join(logproof("verify", "REP-3", "--quick")[1])
    assert ("explored: whole_replication" in text, "counted without the controls" in text) == (counts, counts)
    assert "Left to `verify` without --quick: the controls that show that checks can fail (1 for searches)." in text
    assert logproof_json("verify", "REP-3", "--quick")[1]["left_out"] == ["control"]


def test_a_proof_whose_control_passes_fails_the_run_but_violates_nothing(monkeypatch):
    give(monkeypatch, CheckOutcome("holds", "", "proved, but so are these negative controls: some_bug"))
    code, found = logproof_json("verify", "REP-3")
    assert (code, found["guarantees"][0]["verdict"]) == (1, "unknown")


def test_the_last_line_names_a_violated_guarantee_that_was_not_asked_for(monkeypatch):
    give(monkeypatch, replace(LOST, breaks="REP-1"))
    code, lines = logproof("verify", "REP-3")
    assert code == 1
    assert lines[-1].endswith("0 violated, 1 unknown, 0 holding; the runs have violated REP-1")


def test_a_paragraph_names_each_proof_and_says_if_it_is_bounded(monkeypatch):
    checks = tuple(
        GuaranteeCheck(
            name,
            "",
            "",
            (Evidence("REP-3", "P", "proof", name),),
            partial(replace, HOLDS, figures={"for_every_size": name == "general"}),
        )
        for name in ("small", "general")
    )
    monkeypatch.setattr(catalogue, "all_checks", lambda: checks)
    assert "    proved: general for every size; small only for certain sizes" in logproof("verify", "REP-3")[1]


@pytest.mark.parametrize(("error", "code"), [(SyntaxError("in the model"), 2), (KeyboardInterrupt(), 130)])
def test_a_run_that_does_not_finish_leaves_no_report_of_an_earlier_run(monkeypatch, tmp_path, error, code):
    def fail():
        raise error

    junit = tmp_path / "results.xml"
    page = tmp_path / "results.html"
    give(monkeypatch, HOLDS)
    logproof("verify", "REP-3", "--junit", junit, "--html", page)
    assert "<error " not in junit.read_text()
    monkeypatch.setattr(catalogue, "all_checks", fail)
    assert logproof("verify", "REP-3", "--junit", junit, "--html", page)[0] == code
    assert "<error " in junit.read_text()
    assert "has not finished" in page.read_text()


def test_paragraphs_have_the_main_areas_first(monkeypatch):
    give(monkeypatch, HOLDS)
    _, lines = logproof("verify", "PART-1", "OFF-1", "REP-3")
    assert re.findall(r"^([A-Z]+): ", "\n".join(lines), re.MULTILINE) == ["REP", "OFF", "PART"]


def test_evidence_that_has_failed_is_not_said_to_be_left_out(monkeypatch):
    failing = GuaranteeCheck("a", "", "", (OF_THE_CORE,), partial(replace, LOST))
    longer = GuaranteeCheck("b", "", "", (OF_THE_CORE,), int, "default")
    monkeypatch.setattr(catalogue, "all_checks", lambda: (failing, longer))
    code, lines = logproof("verify", "REP-3", "--quick")
    assert code == 1
    assert not [line for line in lines if "left out by --quick: " in line]


def test_a_chosen_cache_that_cannot_be_written_is_named(monkeypatch, tmp_path, capsys):
    (tmp_path / "file").touch()
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path / "file" / "cache"))
    give(monkeypatch, HOLDS)
    main(["verify", "REP-3"])
    assert f"warning: LOGPROOF_CACHE={tmp_path}/file/cache can't be written; using " in capsys.readouterr().err


def rows_of(lines):
    """The lines of the table, by the ids of their guarantees."""
    return {line[:9].strip(): line for line in lines if line[:9].strip() in GUARANTEES and " is unknown:" not in line}


def test_the_report_ends_with_what_has_failed_and_the_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    give(monkeypatch, HOLDS, LOST, UNKNOWN)
    code, lines = logproof("verify", "REP-3")
    assert code == 1
    assert lines[-9:-1] == [
        "",
        "check 1 FAILED: strong_isr is violated",
        "    after 5 steps",
        "    to reproduce: logproof explore 1",
        "",
        "check 2 has no verdict: memory ran out",
        "    to reproduce: logproof explore 2",
        "",
    ]
    assert lines[0].startswith("Verifying logproof's own specs and reference implementation.")
    assert lines[-1] == "3 checks, 1 failed, 1 unknown; 1 guarantee: 1 violated, 0 unknown, 0 holding"


def test_with_exitfirst_only_the_violation_is_printed(monkeypatch):
    give(monkeypatch, HOLDS, LOST, UNKNOWN)
    code, lines = logproof("verify", "-x")
    assert (code, lines[lines.index("") + 1], lines[-1]) == (
        1,
        "check 1 FAILED: strong_isr is violated",
        "    to reproduce: logproof explore 1",
    )


def test_long_lines_are_broken_between_words(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "60")
    name = "a_name_that_is_longer_than_a_line_but_is_not_broken_since_it_could_not_be_copied"
    give(monkeypatch, HOLDS, replace(CAUGHT, caught=f"kip-101 {name}"))
    _, lines = logproof("verify", "REP-3", "--verbose")
    assert [line for line in lines if len(line) > 60] == [f"        {name}"]


def test_an_error_in_a_check_is_no_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    broken = GuaranteeCheck("broken", "", "", (STRONG_ISR,), partial(int, "x"))
    monkeypatch.setattr(catalogue, "all_checks", lambda: (broken,))
    code, lines = logproof("verify")
    assert code == 2
    assert any(line.startswith("broken has no verdict: internal error: ValueError: ") for line in lines)


def test_a_junit_report_has_a_case_for_each_check(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    give(monkeypatch, HOLDS, LOST, UNKNOWN, replace(LOST, problem='<a> & "b" \x00\x1b[1m'))
    assert logproof("verify", "REP-3", "--junit", tmp_path / "junit.xml")[0] == 1
    suites = fromstring((tmp_path / "junit.xml").read_bytes())  # noqa: S314 - we have written it
    (suite,) = suites
    assert [suite.attrib[name] for name in ("tests", "failures", "errors")] == ["4", "2", "1"]
    assert [(case.attrib["classname"], case.attrib["name"], [part.tag for part in case]) for case in suite] == [
        ("logproof.REP", "check 0", ["system-out"]),
        ("logproof.REP", "check 1", ["failure"]),
        ("logproof.REP", "check 2", ["error"]),
        ("logproof.REP", "check 3", ["failure"]),
    ]
    assert suite[1][0].attrib == {"type": "violated", "message": "strong_isr is violated"}
    assert suite[1][0].text == "strong_isr is violated\nafter 5 steps\nto reproduce: logproof explore 1"
    assert suite[3][0].attrib["message"] == '<a> & "b" ??[1m'


def test_a_junit_report_that_could_not_be_written_is_refused_at_once(tmp_path: Path) -> None:
    assert logproof("verify", "--junit", tmp_path / "none" / "junit.xml") == (2, [])


def test_github_gets_annotations_and_a_job_summary(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(tmp_path / "summary.md"))
    (tmp_path / "summary.md").write_text("of an earlier command\n")
    give(monkeypatch, HOLDS, UNKNOWN, LOST)
    code, lines = logproof("verify", "REP-3", "--format", "github")
    assert code == 1
    assert [re.sub(r"file=[^,]+\.py,line=\d+,", "", line) for line in lines[-2:]] == [
        "::error title=check 2::strong_isr is violated%0Aafter 5 steps%0Ato reproduce: logproof explore 2",
        "::warning title=check 1::memory ran out%0Ato reproduce: logproof explore 1",
    ]
    written = (tmp_path / "summary.md").read_text()
    assert written.startswith("of an earlier command\n## logproof verify\n\n3 checks, 1 failed, 1 unknown; ")
    assert "| check 2 | failed | strong_isr is violated<br>after 5 steps | `logproof explore 2` |\n" in written
    monkeypatch.delenv("GITHUB_STEP_SUMMARY")
    assert logproof("verify", "REP-3", "--format", "github") == (1, lines)


def test_a_lone_surrogate_stays_text_in_the_job_summary(monkeypatch, tmp_path):
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(tmp_path / "summary.md"))
    give(monkeypatch, replace(LOST, problem="no file \udcff"))
    assert logproof("verify", "REP-3", "--format", "github", "--junit", tmp_path / "junit.xml")[0] == 1
    assert r"no file \\udcff" in (tmp_path / "summary.md").read_text()


def test_one_cause_has_one_annotation_at_the_property_that_is_broken(monkeypatch):
    monkeypatch.setenv("GITHUB_WORKSPACE", str(ROOT))
    give(monkeypatch, LOST, MISSED, UNKNOWN, UNKNOWN)
    error, warning = [line for line in logproof("verify", "--format", "github")[1] if line.startswith("::")]
    file, line = re.match(r"::error file=(.+?),line=(\d+),title=check 0::", error).groups()
    assert file == "specs/replication/small/isr/properties.py"
    assert (ROOT / file).read_text().splitlines()[int(line) - 1].startswith("def strong_isr(")
    assert (error[-20:], warning[-20:]) == ("%0Alikewise: check 1", "%0Alikewise: check 3")


def test_an_internal_error_is_annotated_where_it_was_raised(monkeypatch):
    monkeypatch.setenv("GITHUB_WORKSPACE", str(ROOT))
    broken = GuaranteeCheck("broken", "", "", (STRONG_ISR,), partial(find_spec, "none"))
    monkeypatch.setattr(catalogue, "all_checks", lambda: (broken,))
    assert logproof("verify", "--format", "github")[1][-1].startswith(
        "::warning file=specs/catalogue/__init__.py,line="
    )


@pytest.mark.parametrize(
    ("outcome", "begins"),
    [
        (HOLDS, "REP-3    unknown  "),
        (LOST, "REP-3    FAILED  "),
        (UNKNOWN, "REP-3    unknown  "),
        (MISSED, "REP-3    unknown  "),
    ],
)
def test_a_guarantee_has_one_line_unless_it_is_named_or_all_is_asked_for(monkeypatch, outcome, begins):
    give(monkeypatch, outcome, CAUGHT)
    rows = rows_of(logproof("verify")[1])
    assert rows.keys() == GUARANTEES.keys()
    assert list(dict.fromkeys(name[:3] for name in rows))[:5] == ["END", "LOG", "REP", "OFF", "GRP"]
    assert rows["REP-3"].startswith(begins)
    requested = (["REP"], ["REP-3"], ["--verbose"])
    assert [any("E replication.strong_isr" in line for line in logproof("verify", *a)[1]) for a in requested] == [
        0,
        0,
        1,
    ]
    assert ("    explored: replication; catches 1 injected bug" in logproof("verify", "REP-3")[1]) == (outcome == HOLDS)


def test_a_run_fails_only_the_guarantee_that_its_violation_names(monkeypatch):
    give(monkeypatch, HOLDS, CheckOutcome("violated", "", "seed 0: TXN-2 (a rule)", breaks="TXN-2"))
    code, lines = logproof("verify")[:2]
    assert code == 1
    assert [line.split()[0] for line in lines if line[9:16] == "FAILED "] == ["TXN-2"]
    assert rows_of(lines)["REP-3"].split()[1:3] == ["unknown", "The"]
    assert "check 1 FAILED for TXN-2: seed 0: TXN-2 (a rule)" in lines


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["LOG-99"], "unknown guarantee LOG-99; did you mean LOG-9 "),
        (["--max-seconds", "0"], "--max-seconds 0: must be more than 0"),
        (["--max-seconds", "nan"], "--max-seconds nan: must be more than 0"),
        (["--jobs", "-1"], "--jobs -1: must be 1 or more"),
    ],
)
def test_bad_input_is_refused(capsys: pytest.CaptureFixture[str], arguments: list[str], said: str) -> None:
    assert logproof("verify", *arguments) == (2, [])
    assert capsys.readouterr().err.startswith(f"logproof: {said}")


def test_nothing_to_check_is_no_pass(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    give(monkeypatch, HOLDS, effort="default")
    assert logproof("verify", "REP-4")[0] == 2
    assert logproof("verify", "REP-3", "--quick")[0] == 2
    assert capsys.readouterr().err.splitlines() == [
        "logproof: nothing to check for REP-4: there is no evidence for it yet",
        "logproof: nothing to check for REP-3: its checks need more than --quick",
    ]


def test_the_list_has_each_guarantee_with_its_sentence_in_natural_order():
    code, lines = logproof("verify", "--list")
    text = " ".join(" ".join(lines).split())
    positions = [text.index(guarantee.statement) for guarantee in GUARANTEES.values()]
    assert (code, positions) == (0, sorted(positions))
    assert re.findall(r"^ *REP-(\d+) ", "\n".join(lines), re.MULTILINE)[:9] == list("123456789")


def test_the_job_summary_keeps_text_as_text(monkeypatch, tmp_path):
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(tmp_path / "summary.md"))
    failure = partial(replace, LOST, problem="<b> *a* _b_ c_d")
    check = GuaranteeCheck("own", "", "./broker `pwd` | tee", (STRONG_ISR,), failure)
    monkeypatch.setattr(catalogue, "all_checks", lambda: (check,))
    logproof("verify", "REP-3", "--format", "github")
    row = r"| own | failed | \<b\> \*a\* \_b\_ c_d | <code>./broker \`pwd\` \| tee</code> |"
    assert row in (tmp_path / "summary.md").read_text()


def test_core_is_a_selection_like_an_area():
    listed = [entry["id"] for entry in logproof_json("verify", "--list", "CORE", "CAP-1")[1]["guarantees"]]
    assert set(listed) == CORE_GUARANTEES | {"CAP-1"}
    assert len(listed) == len(set(listed))


def test_the_quick_core_has_the_main_specs_with_all_their_proofs_and_a_guarantee_of_it_has_a_part_of_them():
    def names(*selection, effort="quick"):
        return {check.name for check in select_checks(selection, effort)[0]}

    core = names("core")
    of_core = (one for one in proofs().values() if CORE_GUARANTEES.intersection(one.guarantees) and not one.deep_only)
    assert {name for name in core if name.startswith("proof-")} == {f"proof-{proof.name}" for proof in of_core}
    assert {"proof-transactions", "proof-offset_coordinators", "proof-classic_exactly_once"} <= core
    assert core & set(NAMES) == set(MAIN_SPECS)
    assert {f"fuzz-{name}-0" for name in CORE_FUZZERS} <= core
    components = {"brokers", "classic-group", "consumer-group", "group-offsets", "group-member", "assignor-groups"}
    assert {f"fuzz-{name}-0" for name in components} | {"scene-produce", "scene-join-consumer"} <= core
    assert "fuzz-log-crashes-0" in names("LOG-7")
    assert names("REP-3") < core == names("core", "REP-3")
    assert names("core", "TXN-1") == core | names("TXN-1")
    assert names("core", effort="default") == names(*CORE_GUARANTEES, effort="default")


def test_the_report_of_the_core_is_one_short_table_and_verbose_adds_the_work(monkeypatch, capsys):
    explored = CheckOutcome("holds", "", figures={"distinct_states": 1200})
    counts = {"runs of the cluster": 4, "crashes": 7, "network partitions": 1}
    operations = (Examination("LOG-9.leader", "log_is_linearizable", 90),)
    simulated = CheckOutcome("holds", "", figures={"counts": counts}, examined=operations)
    control = replace(CAUGHT, figures={"distinct_states": 6})
    give(monkeypatch, explored, control, simulated, CheckOutcome("holds", "", figures={"obligations": 31}))
    lines = logproof("verify", "core")[1]
    assert sum("explored" in line for line in lines) == 1
    assert not re.search(r"\b(scene|control|pair|by rule|obligation)", " ".join(lines))
    assert len(capsys.readouterr().err.splitlines()) == 1
    lines = logproof("verify", "core", "--verbose")[1]
    start = lines.index("explored   1,200 states of 1 spec")
    assert lines[start + 1 : start + 5] == [
        "proved     31 formulas in 1 proof, with Z3",
        "simulated  4 runs of the reference cluster, with 7 crashes and 1 network partition",
        "checked    90 operations of their clients for linearizability",
        "caught     1 injected bug, which shows that these checks can fail",
    ]


def test_a_proofs_control_counts_only_for_the_property_and_the_spec_that_it_violates():
    explored = Result(GuaranteeCheck("explored", "", "", (STRONG_ISR,), lambda: HOLDS), HOLDS)

    def counts(spec, name):
        outcome = replace(HOLDS, figures={"spec": spec, "violated_by_controls": [name]})
        proof = Result(GuaranteeCheck("proof", "", "", (), lambda: outcome), outcome)
        return STRONG_ISR not in refuted_evidence([explored, proof])

    assert counts("replication", "strong_isr")
    assert not counts("replication", "weak_isr")
    assert not counts("whole_replication", "strong_isr")
