"""From an edit of the model to its line: the failure is shrunk, told, saved, and repeated by the printed command."""

import re
import shlex
import subprocess
import sys
from argparse import Namespace
from math import inf

import pytest

from logproof.checkers.reference.assumed import declared_rules
from logproof.checkers.verify.edits import old_code
from logproof.checkers.verify.fuzzing import check_of_seeds
from logproof.checkers.verify.results import model_changes
from logproof.checkers.verify.results.runner import Result
from logproof.cli import verify
from logproof.cli.verify_stories import Stories
from logproof.reports.evidence.causes import definition_of
from logproof.reports.evidence.github import annotate
from logproof.specs.catalogue.guarantees import GUARANTEES
from tests.command_line import logproof, logproof_json
from tests.mutation.mutants import edited_tree, install, restore, source_of
from tests.tree import ROOT


@pytest.fixture
def edit():
    """Replace a text in a file of the model, for one test. Returns the number of its line."""
    before = {}

    def replace(file, old, new):
        before.update(install(file, edited_tree(file, old, new)))
        source = source_of(file)
        return source[: source.index(old)].count("\n") + 1

    yield replace
    restore(before)


def fail_and_repeat(tmp_path, *arguments):
    """The text of a fuzzer's failure, after its last line has repeated the same story."""
    options = "--seeds", "50", "--max-shrink-events", "60000", "--save", tmp_path / "a run.json"
    code, lines = logproof("simulate", "fuzzer", *arguments, *options)
    assert code == 1
    command = shlex.split(lines[-1].removeprefix("to reproduce: logproof "))
    code, again = logproof(*command)
    assert (code, again[:4], again[-10:]) == (1, lines[1:5], lines[-11:-1])
    return " ".join(" ".join(lines).split())


def test_a_high_watermark_that_is_too_high_leads_to_its_line(edit, tmp_path):
    line = edit("cluster/replica.py", "min(reached, ", "min(reached + 1, ")
    text = fail_and_repeat(tmp_path, "replication")
    assert "violated: REP-3" in text
    assert "where r is 1, leader is 0, replica.followers[r].log_end_offset is NONE, offset is 0 3 events" in text
    assert f"Replica.next_high_watermark returns 1 (model/cluster/replica.py:{line})" in text


def test_the_requests_of_an_outside_client_are_shrunk_and_saved_as_events(tmp_path):
    text = fail_and_repeat(tmp_path, "group-requests", "--bug", "unfenced_commit")
    assert "departs from the spec at this step (coordinators_keep_to_the_spec)" in text
    assert "possibly affected: GRP-1.owner" in text
    assert 1 <= text.count("from an outside client") <= 10
    assert "(model/group/coordinator/" in text


def test_the_steps_of_a_component_are_shrunk_and_saved_as_choices(edit, tmp_path):
    edit("client/fetcher.py", "header.is_control or bool(own_transactions)", "header.is_control")
    assert "(model/client/fetcher.py:" in fail_and_repeat(tmp_path, "consumer")


def test_a_fuzzer_says_what_it_has_examined():
    code, found = logproof_json("simulate", "fuzzer", "client-metadata", "--seeds", "3")
    assert (code, found["verdict"]) == (0, "holds")
    expected = {
        "guarantee": "PART-1",
        "clause": "PART-1",
        "property": "clients_keep_the_newest_partitions",
        "cases": 60,
    }
    assert expected in found["properties"]


@pytest.mark.parametrize("arguments", ["quorom", "log-reads --bug late_end", "quorum --seed -1"])
def test_a_wrong_name_or_seed_is_refused(arguments):
    assert logproof("simulate", "fuzzer", *arguments.split()) == (2, [])


@pytest.mark.parametrize(
    ("bug", "stop"), [("append_below_min_isr", "model/cluster/partition.py"), ("any_batch_accepted", "model/log/")]
)
def test_the_debugger_stops_in_the_model_at_the_last_event(bug, stop):
    command = sys.executable, "-m", "logproof.cli.program", "replay", bug, "--pdb"
    done = subprocess.run(command, input="next\ncontinue\n", capture_output=True, text=True, check=False)  # noqa: S603
    assert done.returncode == 1
    assert stop in next(line for line in done.stdout.splitlines() if line.startswith("> "))


@pytest.mark.parametrize(("wanted", "verdict"), [("logs_match", "violated"), ("sessions_last", "unknown")])
def test_a_run_can_go_on_to_one_property_and_then_never_holds_beside_other_violations(wanted, verdict):
    options = "--bug", "divergence_never_checked", "--property", wanted, "--seed", "2", "--max-shrink-events", "0"
    assert logproof_json("simulate", "cluster", *options)[1]["verdict"] == verdict


def test_ci_annotates_the_changed_function_and_the_guard_and_saves_the_run_for_upload(edit, tmp_path, monkeypatch):
    edit("cluster/replica.py", "else min(others)", "else max(others)")
    check = check_of_seeds("replication", range(20))
    results = [Result(check, check.run())]
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("GITHUB_WORKSPACE", str(ROOT))
    monkeypatch.setattr(model_changes, "model_at_last_commit", dict)
    changes = model_changes.ModelChanges(tmp_path, {})
    changes.functions = {"model/cluster/replica.py:Replica.next_high_watermark"}
    folder = verify.failures_folder(Namespace(format="github"))
    annotations = list(annotate(Stories(changes, folder, GUARANTEES, inf).add_to(results)))

    places = [re.match(r"::error file=(.+?),line=(\d+),", annotation).groups() for annotation in annotations]
    function, guard = ((file, (ROOT / file).read_text().splitlines()[int(line) - 1]) for file, line in places)
    assert function == ("model/cluster/replica.py", "    def next_high_watermark(self) -> int:")
    assert guard[0].startswith("specs/replication/whole_replication/")
    assert "log_end_offset" in guard[1]
    saved = re.search(r"to reproduce: logproof replay (logproof-failures/\S+\.json)", annotations[0])[1]
    assert logproof("replay", saved)[0] == 1

    monkeypatch.setattr(old_code, "old_code_violates", lambda *_, **__: True)
    monkeypatch.setattr(changes, "has_other_edits", lambda: False)
    (older,) = Stories(changes, folder, GUARANTEES, inf).add_to(results)
    assert old_code.OLDER_FAULT in older.outcome.story
    assert not any(line.startswith("changed:") for line in older.outcome.story)

    monkeypatch.setattr(changes, "has_other_edits", lambda: True)
    (of_spec,) = Stories(changes, folder, GUARANTEES, inf).add_to(results)
    assert old_code.OTHER_EDIT in of_spec.outcome.story


@pytest.mark.parametrize("name", ["members_keep_their_sessions", "leader_advance_high_watermark", "one_owner"])
def test_without_a_known_change_the_annotation_is_at_the_rule_or_the_action(name):
    file, line = definition_of(name)
    definition = "\n".join(file.read_text(encoding="utf-8").splitlines()[line - 1 :]).partition("\n\n")[0]
    assert name in definition.lower()


def test_a_rule_of_static_members_is_about_static_members():
    rules = [rule for rule in declared_rules() if rule.guarantee == "GRP-3"]
    assert rules
    assert [rule.name for rule in rules if "static" not in rule.expected] == []
