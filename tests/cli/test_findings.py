"""`logproof findings`: the catalogue is whole, and each finding is told."""

from __future__ import annotations

import json
import re

import pytest

from logproof.checkers.results.verdict import EXIT_CODES
from logproof.checkers.verify.histories import FOLDER
from logproof.specs.catalogue import find_spec
from logproof.specs.catalogue.findings import FINDINGS, BugReport
from logproof.specs.language.instance import variants
from logproof.specs.language.properties import properties
from logproof.systems.reproductions.apache_kafka.catalogue import REPRODUCTIONS
from logproof.systems.reproductions.command import verdict_of
from logproof.systems.reproductions.rounds import RoundResult
from tests.checkers.history.test_recordings import FOLDER as RECORDINGS
from tests.command_line import logproof


@pytest.mark.parametrize("finding", FINDINGS, ids=lambda finding: finding.name)
def test_every_finding_has_a_page_with_all_its_parts(finding: BugReport) -> None:
    code, lines = logproof("findings", finding.name)
    text = "\n".join(lines)
    assert code == 0
    assert text.startswith(f"{finding.title}\n\nAffected: {finding.system} {finding.versions[0]}")
    assert [heading for heading in finding.sections if heading not in lines] == []
    assert finding.spec is None or finding.spec[1] in text
    without_paths = re.sub(r"\]\(\.\./\S+?\)", "", " ".join(finding.sections.values()))
    words = re.findall(r"[A-Za-z]{4,}", without_paths)
    assert [word for word in words if word not in text] == [], "the layout has cut something off"


def test_what_shows_a_finding_is_expected_to_break_a_property() -> None:
    for spec_name, variant_name in (finding.spec for finding in FINDINGS if finding.spec):
        spec = find_spec(spec_name)
        assert variants(spec)[variant_name].expects[0].breaks in properties(spec)


def test_findings_are_listed_as_text_and_as_json() -> None:
    names = [finding.name for finding in FINDINGS]
    lines = logproof("findings")[1]
    assert [line.split()[0] for line in lines if not line.startswith(" ")] == names
    start = lines.index("forgotten-offsets (loses records)")
    assert lines[start + 2] == "    affects: Apache Kafka 4.1.0, 4.4.0; committed offsets; any consumer"
    assert lines[start + 3].startswith("    remedy: set auto.offset.reset=earliest")
    assert lines[start + 4] == "    known class (KAFKA-16030)"
    assert lines[start + 5].startswith('    breaks "Should the process fail and restart')
    assert [finding["name"] for finding in json.loads(logproof("findings", "--json")[1][0])] == names


def test_an_unknown_finding_is_an_error_that_names_near_ones(capsys: pytest.CaptureFixture[str]) -> None:
    assert logproof("findings", "returning-leadr") == (2, [])
    assert "findings returning-leadr: did you mean returning-leader" in capsys.readouterr().err


def check_recorded_round(name: str, file: str) -> RoundResult:
    """A round with a recorded history, as the reproduction of a finding checks it."""
    return REPRODUCTIONS[name].check(FOLDER / file)


SEEN = check_recorded_round("returning-leader", "findings/returning_leader.jsonl.zst")
CLEAN = check_recorded_round("returning-leader", str(RECORDINGS / "reads_from_the_start_again.jsonl"))
OTHER_FAULT = check_recorded_round("returning-leader", "minimal/duplicate.jsonl")
NO_VERDICT = RoundResult(problem="TimeoutError: nobody was elected")


@pytest.mark.parametrize(
    ("rounds", "code", "control_code"),
    [
        ([SEEN, CLEAN, NO_VERDICT], 0, 1),
        ([CLEAN, CLEAN], 1, 0),
        ([CLEAN, NO_VERDICT], 2, 2),
        ([OTHER_FAULT, CLEAN], 1, 1),
        ([NO_VERDICT], 2, 2),
    ],
)
def test_the_exit_code_says_whether_a_run_has_shown_what_it_was_to_show(
    rounds: list[RoundResult], code: int, control_code: int
) -> None:
    assert EXIT_CODES[verdict_of(rounds, expects_clean=False)] == code
    assert EXIT_CODES[verdict_of(rounds, expects_clean=True)] == control_code


def test_a_reproduction_says_what_was_found_in_each_round(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("logproof.systems.reproductions.command.reproduce", lambda *_: iter([SEEN, NO_VERDICT, CLEAN]))
    code, lines = logproof("findings", "returning-leader", "--reproduce", "--kafka", "4.1.0")
    text = "\n".join(lines)
    assert code == 0
    assert text.startswith("returning-leader: Apache Kafka 4.1.0, one controller and three brokers\n")
    assert "  round 1:\n    SEEN; verdict of the history: violated\n" in text
    assert "\n    lost_write: No successful poll returned an acknowledged message" in text
    assert "  round 2:\n    no verdict: TimeoutError: nobody was elected\n" in text
    assert text.endswith("seen in 1 of 3 rounds; clean: 1; without a verdict: 1")
    code, lines = logproof("findings", "returning-leader", "--reproduce", "--json")
    counts = {"rounds": 3, "seen": 1, "clean": 1, "unknown": 1}
    assert json.loads("".join(lines)) == {"name": "returning-leader", "case": "bug", "as_expected": True, **counts}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("returning-leader", "--reproduce", "--rounds", "0"), "--rounds 0: must be 1 or more"),
        (("returning-leader", "--reproduce", "--kafka", "newest"), "'newest' is not a version of Apache Kafka"),
        (("returning-leader", "--remedy"), "--remedy needs --reproduce"),
        (("returning-leader", "--control"), "--control needs --reproduce"),
        (("returning-leader", "--rounds", "2"), "--rounds needs --reproduce"),
        (("--reproduce",), "--reproduce needs the name of a finding"),
        (("deaf-broker", "--reproduce", "--remedy"), "the remedy of deaf-broker can't be run"),
    ],
)
def test_what_can_not_be_reproduced_is_an_error(
    arguments: tuple[str, ...], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert logproof("findings", *arguments)[0] == 2
    assert message in capsys.readouterr().err
