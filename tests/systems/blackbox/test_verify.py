"""`verify` and `replay` on the served cluster: correct, with injected bugs, and as brokers that fail."""

import asyncio
import json
import sys
from contextlib import contextmanager
from pathlib import Path
from xml.etree.ElementTree import parse

import pytest

from logproof.checkers.host.clock import sleep
from logproof.systems.blackbox.command import report_of_replay, runs_that_count
from logproof.systems.blackbox.played import Played
from logproof.systems.blackbox.runner import Runner
from logproof.systems.blackbox.steps import other_endings, parse_script, text_of
from logproof.systems.blackbox.suite import VISIBLE, shrink, verify
from logproof.systems.blackbox.targets import StartedNodes, TargetOptions
from logproof.systems.kafka_client.raw_client import ANY, Client, Route
from logproof.systems.wire.apis.call import Disconnect
from logproof.systems.wire.apis.table import REFUSABLE
from tests.command_line import logproof, logproof_json
from tests.systems.blackbox.served import ServedNodes, served_cluster

SERVE = f"cd {Path(__file__).parents[3]} && exec {sys.executable} -m tests.systems.blackbox.served {{port}}"


@pytest.fixture(autouse=True)
def _in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@contextmanager
def serving(bug=None, **security):
    cluster = served_cluster(Path.cwd(), bug, **security)
    try:
        yield cluster
    finally:
        cluster.close(keep=True)


def names_in(cluster):
    with Runner(TargetOptions(bootstrap=cluster.bootstrap_servers).target()) as runner:
        client = Client(runner.cluster)
        topics = [it["name"] for it in client.send_request(ANY, "Metadata", {"topics": None})["topics"]]
        route = Route("leader", "__consumer_offsets", 0)
        groups = [it["group_id"] for it in client.send_request(route, "ListGroups", {})["groups"]]
        client.close()
    return {name for name in topics + groups if not name.startswith("__")}


def test_a_violation_is_told_saved_and_repeated_and_can_be_expected(capsys, monkeypatch):
    monkeypatch.setitem(sys.modules, "confluent_kafka", None)  # the scripts must also work without it
    with serving("one_batch_remembered") as cluster:
        broker = "--bootstrap", cluster.bootstrap_servers
        code, lines = logproof("verify", "TXN-1", "LOG-4", *broker, "--junit", "j.xml", "--html", "page.html")
        assert (code, names_in(cluster)) == (1, set())
        assert "all topics, groups and ids begin with logproof-" in capsys.readouterr().err.splitlines()[0]
        assert [" ".join(it.split()) for it in lines[:2]] == [
            "LOG-4 crash recovery not checked --bootstrap has no faults",
            "TXN-1 idempotence violated retry_not_recognized",
        ]
        file = Path("logproof-scripts/TXN-1-retry_not_recognized.json")
        assert json.loads(file.read_text())["steps"] == ["idempotent bulk", "idempotent send 0", "idempotent retry 2"]
        assert cluster.bootstrap_servers not in file.read_text()
        assert logproof_json("replay", file, *broker)[1]["property"] == "retry_not_recognized"
        cases = {case.get("name"): case[0].tag for case in parse("j.xml").iter("testcase")}  # noqa: S314
        assert cases == {"LOG-4 crash recovery": "skipped", "TXN-1 idempotence": "failure"}
        assert "retry_not_recognized" in Path("page.html").read_text(encoding="utf-8")
        Path("expected").write_text("TXN-1 retry_not_recognized\nTXN-1 duplicate sometimes\n")
        code, found = logproof_json("verify", "TXN-1", *broker, "--expected-failures", "expected", "--html", "p.html")
        assert "the others are expected failures" in Path("p.html").read_text(encoding="utf-8")
        assert (code, found["guarantees"][0]["evidence"][0]["checks"][0]["is_expected"]) == (0, True)
        assert "line 1: `TXN-1 retry_not_recognized` names no script" in capsys.readouterr().err
    with serving() as cluster:
        broker = "--bootstrap", cluster.bootstrap_servers
        assert logproof("replay", file, *broker)[0] == 0
        code, lines = logproof("verify", "TXN-1", *broker, "--expected-failures", "expected")
        assert (code, lines[-2]) == (1, "expected, line 1: `TXN-1 retry_not_recognized` is out of date")
        Path("expected").write_text("TXN-1 retry_not_recognized sometimes\n")
        assert logproof("verify", "TXN-1", *broker, "--expected-failures", "expected")[0] == 0
        assert logproof("verify", "LOG-4", *broker)[0] == 2, "nothing was checked"


def test_a_long_script_is_shrunk_to_what_matters(tmp_path):
    text = "plain send 1; txn-a send 0 @lose-response; admin commit 0; kill; txn-a send 1; txn-a abort; plain send 0"
    with Runner(ServedNodes(tmp_path, "aborted_list_missing")) as runner:
        (failure,) = shrink(runner, runner.play([parse_script(f"{text}; reader read; plain send 0")]), print)
    assert [step.action for step in failure.script] == ["send", "abort", "read"]
    assert (failure.violation.guarantee, failure.violation.property, failure.repeated) == ("TXN-3", "aborted_read", 3)


async def hang(_call, _serve):
    await asyncio.sleep(2)
    raise Disconnect


async def close(_call, _serve):
    raise Disconnect


async def refuse(call, serve):
    if call.api in REFUSABLE:
        call.refusal, call.is_carried_out = 87, False
    return await serve()


@pytest.mark.parametrize("treat", [hang, close, refuse])
def test_nothing_holds_for_a_broker_that_only_tells_its_metadata(treat):
    async def intercept(call, serve):
        is_harmless = call.api in ("ApiVersions", "Metadata", "FindCoordinator", "CreateTopics", "DeleteTopics")
        return await (serve() if is_harmless else treat(call, serve))

    with serving() as cluster:
        cluster._listeners.intercept = intercept
        code, found = logproof_json("verify", "--quick", "--bootstrap", cluster.bootstrap_servers, "--patience", 1)
    assert (code, {it["status"] for it in found["guarantees"]}) == (2, {"not checked"})


@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("echo no room; exit 1", "does not start, or does not stay in the foreground: node 0 has ended; "),
        ("sleep 60", "has not started in 0 s: ApiVersions"),
    ],
)
def test_a_broker_that_does_not_start_gets_no_verdict(capsys, command, message):
    assert logproof("verify", "--start", f"{command} # {{port}}", "--patience", 0.05 + 2 * ("exit" in command)) == (
        2,
        [],
    )
    assert message in capsys.readouterr().err


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-512"])
def test_it_logs_in(capsys, mechanism):
    ligature = "\N{LATIN SMALL LIGATURE FI}x"  # SASLprep would make it "fix"
    with serving(users={"alice": ligature}) as cluster:
        for password, code in ((ligature, 0), ("fix", 2)):
            login = f"sasl.mechanism={mechanism}\nsasl.username=alice\nsasl.password={password}\n"
            Path("c").write_text(f"security.protocol=SASL_PLAINTEXT\n{login}", encoding="utf-8")
            options = "--bootstrap", cluster.bootstrap_servers, "--command-config", "c"
            assert logproof("verify", "OFF-5", *options)[0] == code
    assert f"the login of alice with {mechanism} is refused" in capsys.readouterr().err


def test_a_broker_that_forgets_in_a_kill_is_found_out():
    script = {"kind": "broker", "version": 1, "steps": ["plain send 0", "kill", "reader read"]}
    Path("s.json").write_text(json.dumps(script))
    code, found = logproof_json("replay", "s.json", "--start", SERVE, "--patience", 5)
    assert (code, found["property"]) == (1, "lost_in_restart")


def test_a_loss_is_found_although_the_last_response_comes_before_the_kill(monkeypatch):
    inject = StartedNodes.inject

    def inject_late(*arguments):
        sleep(1)
        return inject(*arguments)

    monkeypatch.setattr(StartedNodes, "inject", inject_late)
    script = {"kind": "broker", "version": 1, "steps": ["plain send 0", "plain send 0 @kill"]}
    Path("s.json").write_text(json.dumps(script))
    code, found = logproof_json("replay", "s.json", "--start", SERVE, "--patience", 5)
    assert (code, found["property"]) == (1, "lost_in_restart")
    assert found["steps"] == ["plain send 0", "kill", "plain send 0"]


@pytest.mark.parametrize(
    ("script", "others"),
    [
        ("plain send 0 @kill; reader read", []),
        ("plain send 0 @lose-response", []),
        ("plain send 0; stop", ["plain send 0; stop; reader read"]),
        ("txn-a commit @pause", ["pause; txn-a commit", "txn-a commit @pause; reader read"]),
    ],
)
def test_a_script_that_ends_with_a_fault_gets_other_endings(script, others):
    assert list(map(text_of, other_endings(parse_script(script)))) == others


@pytest.mark.deep
def test_the_served_cluster_is_clean_and_is_left_as_it_was():
    with serving() as cluster:
        code, found = logproof_json("verify", "--bootstrap", cluster.bootstrap_servers)
        assert (code, names_in(cluster)) == (0, set())
    assert {it["id"] for it in found["guarantees"] if it["status"] != "holds"} == {
        *("LOG-4", "GRP-4", "REP-1", "REP-2", "REP-5", "REP-8")
    }
    assert found["random"]["status"] == "holds"
    assert not [it for it in found["protocol"]["differences"] if it["api"] in ("Metadata", "OffsetFetch", "EndTxn")]


@pytest.mark.deep
def test_the_served_cluster_passes_the_scripts_that_wait_for_long(tmp_path):
    with Runner(ServedNodes(tmp_path)) as runner:
        (verdict,), _ = verify(runner, ["GRP-5"], "deep", 0, print)
    assert verdict.status == "holds"
    assert "--deep" not in verdict.reason


@pytest.mark.deep
def test_the_served_cluster_is_clean_under_faults(tmp_path):
    with Runner(ServedNodes(tmp_path)) as runner:
        verdicts, random = verify(runner, VISIBLE, "default", 0, print)
    assert [it.guarantee for it in verdicts if it.status != "holds"] == ["LOG-4"]
    assert [it.stuck for it in random if it.stuck] == []
    assert (
        "; not tried: power failure, races between nodes"
        in next(it for it in verdicts if it.guarantee == "REP-1").reason
    )


@pytest.mark.deep
def test_differences_fail_a_strict_run_unless_they_are_expected():
    async def invent(call, serve):
        response = await serve()
        return response | {"error_code": 31} if call.api == "ListTransactions" else response

    with serving() as cluster:
        cluster._listeners.intercept = invent
        options = "verify", "OFF-5", "--strict", "--bootstrap", cluster.bootstrap_servers
        code, found = logproof_json(*options)
        assert (code, found["protocol"]["status"]) == (1, "violated")
        assert ("ListTransactions", "error_code") in {
            (it["api"], it["field"]) for it in found["protocol"]["differences"]
        }
        Path("expected").write_text("protocol\n")
        assert logproof(*options, "--expected-failures", "expected")[0] == 0


@pytest.mark.parametrize(("problem", "verdict"), [({}, "holds"), ({"stuck": "no leader is elected"}, "unknown")])
def test_a_replay_has_no_verdict_if_an_added_ending_is_stuck(problem, verdict):
    assert report_of_replay(runs_that_count([Played(())], [Played((), **problem)])).verdict == verdict


def test_a_named_guarantee_that_is_not_checked_gives_no_verdict(monkeypatch):
    monkeypatch.setitem(sys.modules, "confluent_kafka", None)
    with serving() as cluster:
        code, lines = logproof("verify", "LOG-8", "LOG-4", "--quick", "--bootstrap", cluster.bootstrap_servers)
    assert (code, lines[-1]) == (2, "no verdict: LOG-4 was asked for, and not checked")
