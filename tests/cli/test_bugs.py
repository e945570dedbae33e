"""`logproof bugs`, and that the known bugs and the ablations that cite them agree."""

from __future__ import annotations

import json
import re

import pytest

from logproof.checkers.simulator.bugs import PARTS, bug_names
from logproof.checkers.verify.subjects import SUBJECTS
from logproof.specs.catalogue import all_specs, find_spec
from logproof.specs.catalogue.known_bugs import KNOWN_BUGS
from logproof.specs.language.instance import variants
from logproof.specs.language.properties import properties
from tests.command_line import logproof


def run_command(*arguments: str) -> tuple[int, str]:
    """The exit code and the output of a command."""
    code, lines = logproof(*arguments)
    return code, "\n".join(lines)


def test_every_bug_that_a_variant_cites_is_known_and_names_the_variant() -> None:
    shown_by = {bug.id: bug.demonstrated_by for bug in KNOWN_BUGS}
    assert len(shown_by) == len(KNOWN_BUGS)
    missing = [
        (bug_id, spec.name, variant.name)
        for spec in all_specs()
        for variant in variants(spec).values()
        for bug_id in re.findall(r"\b[RKPTOGCLSF]\d\d\b", variant.doc)
        if spec.name != "replication_history"
        and (bug_id not in shown_by or (variant.expects and (spec.name, variant.name) not in shown_by[bug_id]))
    ]
    assert missing == []


def test_what_shows_a_bug_is_expected_to_break_a_property() -> None:
    for bug in KNOWN_BUGS:
        for spec_name, variant_name in bug.demonstrated_by:
            spec = find_spec(spec_name)
            assert variants(spec)[variant_name].expects[0].breaks in properties(spec)


def test_a_bug_is_explained_with_the_command_that_shows_it() -> None:
    code, text = run_command("bugs", "r06")
    assert code == 0
    assert text.startswith("R06: A follower fetches from a leader of another epoch\n")
    assert text.splitlines()[-3:-1] == [
        (
            "  logproof explore replication --bug unfenced_fetch --set replicas=3 --set log_size=1"
            " --set max_records=2 --set max_leader_epoch=2 --property weak_isr"
        ),
        "  logproof explore replication_messages --bug unfenced_fetch --property follower_prefix",
    ]


def test_a_bug_that_ends_no_election_is_shown_as_liveness() -> None:
    assert run_command("bugs", "K11")[1].endswith(
        "  logproof explore quorum_availability --bug follower_refuses_pre_votes --liveness majority_has_a_leader"
    )


def test_a_bug_that_no_spec_shows_is_found_by_random_runs() -> None:
    simulated = [shown_by for bug in KNOWN_BUGS for shown_by in bug.simulated_by]
    assert simulated
    for system, bug_name in simulated:
        assert bug_name in (set(PARTS) - set(bug_names("groups")) if system == "cluster" else bug_names(system))
    command = run_command("bugs", "K17")[1].splitlines()[-1]
    assert command == "  logproof simulate cluster --bug unfenced_only_at_log_end --seeds 1000"
    code, text = run_command(*command.split()[1:], "--events", "200")
    assert (code, "violated: REP-8 (isr_grows_back)" in text) == (1, True)


def test_a_bug_that_no_command_shows_says_why() -> None:
    assert all(bool(bug.demonstrated_by or bug.simulated_by) != bool(bug.reason_not_shown) for bug in KNOWN_BUGS)
    text = run_command("bugs", "K13")[1]
    assert "No command shows it yet. The specs of replication have one controller" in text
    assert text.endswith("tests/model/cluster/test_controller_quorum.py.")


def test_bugs_are_listed_as_text_and_as_json() -> None:
    assert "R06  A follower fetches from a leader of another epoch" in run_command("bugs")[1]
    listed = [bug["id"] for bug in json.loads(run_command("bugs", "--json")[1])]
    injectable = {bug for subject in SUBJECTS.values() for bug in subject.bugs}
    assert sorted(listed) == sorted([*(bug.id for bug in KNOWN_BUGS), *injectable])


def test_all_commands_know_the_bug_of_a_single_fuzzer(capsys):
    assert "simulate fuzzer client-metadata --bug metadata_forgotten" in logproof("bugs", "metadata_forgotten")[1][-1]
    assert logproof("replay", "metadata_forgotten")[0] == 1
    assert logproof("simulate", "cluster", "--bug", "metadata_forgotten")[0] == 2
    assert "use `logproof simulate fuzzer client-metadata --bug" in capsys.readouterr().err


def test_a_bug_that_can_be_injected_is_explained_by_its_name():
    lines = logproof("bugs", "revocation_forgotten")[1]
    assert "KAFKA-16147" in lines[0]
    assert lines[-1] == "  logproof simulate groups --bug revocation_forgotten --seeds 1000"
    assert "T01, KAFKA-14402" in run_command("bugs", "unverified_transaction")[1]


def test_an_unknown_id_is_an_error_that_names_near_ones(capsys: pytest.CaptureFixture[str]) -> None:
    assert run_command("bugs", "R99") == (2, "")
    assert "bugs R99: did you mean R" in capsys.readouterr().err
