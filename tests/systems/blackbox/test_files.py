"""Scripts, their files, the file of expected failures, and the options that name a broker."""

import json

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.host.files.json_input import parse_json
from logproof.checkers.results.verdict import UserError
from logproof.specs.catalogue.findings import FINDINGS
from logproof.systems.blackbox.aspects import ASPECTS, untried_aspects
from logproof.systems.blackbox.expected import Entry, read_entry, read_expected
from logproof.systems.blackbox.oracle import PROPERTIES
from logproof.systems.blackbox.scripts import SEQUENCES, lacking, random_script, written_scripts
from logproof.systems.blackbox.steps import RESTARTS, SavedScript, faults_of, parse_script, read_script
from logproof.systems.blackbox.suite import VISIBLE
from logproof.systems.kafka_client.raw_client import Cluster
from logproof.systems.kafka_client.versions import USUAL
from logproof.version import __version__
from tests.command_line import logproof
from tools.reference_pages.broker_scripts import describe_cases


def cluster_without(*apis):
    versions = {api: range(20) for api in USUAL if api not in apis}
    return Cluster([], None, 1, versions=versions, features={"transaction.version": 2})


def test_every_visible_guarantee_has_written_scripts_that_need_no_further_restarts():
    assert {name for names, _ in written_scripts() for name in names} == set(VISIBLE)
    beginnings = {sequence[:size] for sequence in SEQUENCES for size in range(4)}
    assert {it for _, script in written_scripts() if set(it := faults_of(script)) & set(RESTARTS)} <= beginnings


@pytest.mark.parametrize("faults", [(), *SEQUENCES])
def test_random_scripts_repeat_by_seed_use_only_what_is_offered_and_can_be_saved(faults):
    cluster = cluster_without("EndTxn", "DeleteRecords")
    first, again = ([random_script(choices_from_seed(n), cluster, faults) for n in range(20)] for _ in range(2))
    assert first == again
    assert len(set(first)) == 20
    for script in first:
        assert (faults_of(script), lacking(cluster, script)) == (faults, "")
        saved = SavedScript(script, "TXN-1", "duplicate", 3)
        assert read_script(parse_json(saved.as_bytes(), "f")) == saved


def test_a_script_of_version_1_opens_whole_and_is_saved_as_version_2():
    old = {"kind": "broker", "version": 1, "guarantee": "TXN-1", "property": "duplicate", "nodes": 3}
    old["steps"] = ["idempotent send 0 @kill", "reader read"]
    saved = read_script(parse_json(json.dumps(old).encode(), "f"))
    assert json.loads(saved.as_bytes()) == old | {"version": 3, "logproof": __version__}


def test_the_scripts_of_findings_are_short_and_name_their_property():
    for finding in filter(lambda it: it.scripts, FINDINGS):
        assert {"bug", "control"} <= set(finding.scripts)
        assert max(len(parse_script(text)) for text in finding.scripts.values()) <= 10
        assert finding.violates in PROPERTIES


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"start": "rm -r ~"}, "unknown field"),
        ({"steps": ["txn-a fly"]}, 'steps[0] = "txn-a fly": the actions of txn-a are send, '),
        ({"steps": ["kill", "plain send 7"]}, 'steps[1] = "plain send 7": send takes a number from 0 to 1'),
        ({"steps": ["plain send"]}, "send takes a number"),
        ({"steps": ["plain send 0 @isolate"]}, "the faults at a request are kill, stop, pause"),
        ({"steps": ["admin __init__"]}, "must be one of kill, stop"),
        ({"steps": []}, "must have 1 to 200 steps"),
        ({"version": 4, "later": 1}, "version = 4: a newer logproof has written this file"),
        ({"version": 0}, "version = 0: must be from 1 to 3"),
        ({"version": True}, "must be an integer"),
        ({"kind": "cluster"}, "is no script that `verify --start` has saved"),
    ],
)
def test_a_wrong_script_is_refused_before_anything_is_started(tmp_path, capsys, change, message):
    (file := tmp_path / "s.json").write_text(json.dumps({"kind": "broker", "version": 1, "steps": ["kill"]} | change))
    assert logproof("replay", file, "--start", f"touch {tmp_path}/started # {{port}}") == (2, [])
    assert message in capsys.readouterr().err
    assert not (tmp_path / "started").exists()


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--start", "broker"], "must have {port}"),
        (["--start", "broker {port} {dir}"], "{dir} is no placeholder for --nodes 1; there are {directory}, {node}"),
        (["--start", "broker {port} {port_3}", "--nodes", "3"], "{port_3} is no placeholder for --nodes 3"),
        (["--start", "broker {port}", "--nodes", "0"], "--nodes 0: must be from 1 to 9"),
        (["--start", "broker {port}", "--patience", "nan"], "--patience nan: must be a number"),
        (["--start", "broker {port}", "--bootstrap", "127.0.0.1:1"], "either --start COMMAND or --bootstrap"),
        (["--start", "broker {port}", "QUO"], "clients can't see QUO;"),
        (["--start", "broker {port}", "LOG-1", "REP-3"], "clients can't see REP-3;"),
        (["--bootstrap", "127.0.0.1"], "must be HOST:PORT"),
        (["--bootstrap", "127.0.0.1:1", "--in-memory"], "--nodes and --in-memory need --start"),
        (["--seed", "0"], "--seed needs --start COMMAND or --bootstrap HOST:PORT"),
    ],
)
def test_wrong_options_are_named(capsys, options, message):
    assert logproof("verify", *options) == (2, [])
    assert message in capsys.readouterr().err


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_expected_failures_are_read_as_people_write_them(tmp_path, encoding):
    text = "# ours\r\n\r\n  txn-3:\taborted_read  # café\r\nTXN-4\r\nLOG-6  Not checked\r\nprotocol"
    text += "\r\nTXN-1 duplicate  IN kill;reader read; sometimes"
    (file := tmp_path / "expected").write_bytes(text.encode(encoding))
    assert read_expected(file) == [
        Entry("TXN-3", "aborted_read", place=f"{file}, line 3"),
        Entry("TXN-4", place=f"{file}, line 4"),
        Entry("LOG-6", "not checked", place=f"{file}, line 5"),
        Entry("protocol", place=f"{file}, line 6"),
        Entry("TXN-1", "duplicate", parse_script("kill; reader read"), is_rare=True, place=f"{file}, line 7"),
    ]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("QUO-1", "'QUO-1' must begin with one of LOG-1, "),
        ("TXN-3 duplicate", "'duplicate': after TXN-3 comes"),
        ("TXN-1 duplicate in kill; fly", "the step 'fly': must be one of"),
    ],
)
def test_a_wrong_expected_failure_is_named(tmp_path, line, message):
    (file := tmp_path / "expected").write_text(f"TXN-1\n{line}\n")
    with pytest.raises(UserError, match=f"expected, line 2: {message}"):
        read_expected(file)


@pytest.mark.parametrize(
    ("failure", "is_accepted"),
    [
        ("duplicate in idempotent send 0; kill; plain send 0; idempotent retry 1", True),
        ("duplicate in idempotent send 0 @kill; idempotent retry 1", True),
        ("duplicate in idempotent send 0; stop; idempotent retry 1", False),
        ("duplicate in idempotent retry 1; kill; reader read", False),
        ("retry_not_recognized in kill; idempotent retry 1", False),
        ("not checked in kill; idempotent retry 1", False),
        ("duplicate in kill; idempotent-b retry 2 sometimes", True),
        ("duplicate in stop; idempotent-b retry 2 sometimes", False),
    ],
)
def test_an_entry_accepts_only_the_scripts_with_its_cause(failure, is_accepted):
    entry = read_entry("TXN-1 duplicate in kill; idempotent retry 1", "")
    assert entry.accepts(read_entry(f"TXN-1 {failure}", "")) == is_accepted


def test_each_aspect_with_a_pattern_has_a_script_and_the_page_lists_them_all():
    page = "".join(describe_cases())
    written = list(written_scripts())
    for name in VISIBLE:
        tried = [aspect for aspect, pattern in ASPECTS[name].items() if pattern]
        untried = untried_aspects(name, [script for names, script in written if name in names])
        assert [*tried, *untried] == untried_aspects(name, [])
        assert f"| {name} | {'; '.join(tried)} | {'; '.join(untried)} |" in page


def test_a_script_refuses_the_debugger(tmp_path, capsys):
    file = tmp_path / "s.json"
    file.write_text(json.dumps({"kind": "broker", "version": 1, "steps": ["kill"]}))
    assert logproof("replay", file, "--pdb", "--start", "true # {port}") == (2, [])
    assert "--pdb is not for a script" in capsys.readouterr().err
