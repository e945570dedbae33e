"""Applications of many shapes are understood as they are, a violation names its cause, and none is dropped."""

import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.cli.main import main
from logproof.systems.applications.application import Task
from logproof.systems.applications.faults import Point, RequestFault, Script
from logproof.systems.applications.records import with_input
from logproof.systems.applications.scenario_file import save_scenario
from logproof.systems.faults.process import KEPT_BYTES, Process
from tests.command_line import heed_ctrl_c
from tests.systems.applications.test_on_apache_kafka import wait_until
from tests.systems.applications.test_search import WORKERS, command_of

SHAPES = (sys.executable, str(WORKERS / "shapes.py"))
FETCH, WRITE, COMMIT = Point("Fetch", 1), Point("Produce", 1), Point("OffsetCommit", 1)
REFUSAL, KILL = RequestFault("refuse", WRITE, "INVALID_RECORD"), RequestFault("kill before", COMMIT)
POISON = RequestFault("refuse always", WRITE, "INVALID_RECORD", seconds=32)
END, OFFSETS = Point("EndTxn", 1), Point("TxnOffsetCommit", 1)
TAKEOVER = [
    RequestFault("expel", WRITE),
    RequestFault("add instance", WRITE),
    RequestFault("delay request", WRITE, until=Point("Produce", 6)),
]
SLOW_RETRIES = "producer.retry.backoff.ms=5000 producer.retry.backoff.max.ms=5000"
deep = pytest.mark.deep


@pytest.fixture
def app(tmp_path, monkeypatch, capsys):
    """Runs `logproof app`, with some faults or else as a search, and returns its JSON."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("logproof.systems.applications.search.REPEATS", 1)

    def run(command, *faults, options=(), lines=None, **task):
        if faults:
            task = {"inputs": ("in",), "outputs": ("out",), "promises": ("at-least-once",)} | task
            save_scenario(tmp_path / "given.json", with_input(Task(**task), lines), Script((faults,)))
        given = ["--scenario", "given.json"] if faults else ["--input", "in", "--output", "out"]
        words = [*SHAPES, *command.split()] if isinstance(command, str) else command
        main(["app", *given, *options, "--json", "--", *words])
        return json.loads(capsys.readouterr().out)

    return run


def cause_in(result):
    assert result["verdict"] == "violated", result
    return result["violation"]["kind"], result["violation"]["cause"]


def test_a_filter_with_two_outputs_is_compared_with_its_baseline(app):
    assert app("fans_out", REFUSAL, outputs=("out", "audit"), expect="baseline")["verdict"] == "holds"


def test_a_count_that_is_too_high_is_found(app):
    result = app("counts", KILL, expect="last-per-key")
    assert result["summary"].endswith("] = 4")
    assert cause_in(result) == ("wrong", "it writes and commits in two steps, so it processes a message again")


@deep
def test_a_count_outside_its_transaction_is_the_cause(app):
    result = app("transacts_counts", RequestFault("kill before", END), expect="last-per-key")
    assert cause_in(result) == ("wrong", "its state does not match the offsets that it has committed")


@deep
def test_a_count_that_is_right_holds(app):
    assert app("counts", RequestFault("move leader", WRITE), expect="last-per-key")["verdict"] == "holds"


@deep
def test_a_baseline_that_does_not_repeat_gives_no_verdict(app):
    result = app("stamps", options=["--expect", "baseline"])
    assert (result["verdict"], result["summary"][:47]) == ("unknown", "two runs without faults have different outputs,")


@deep
def test_outputs_unlike_the_input_name_the_option(app):
    assert "--expect baseline" in app("fans_out", options=["--patience", "3"])["summary"]


@deep
@pytest.mark.parametrize("promise", ["at-least-once", "exactly-once"])
def test_copies_in_two_topics_need_the_baseline(app, promise):
    result = app("copies_twice", REFUSAL, outputs=("out", "audit"), promises=(promise,))
    assert (result["verdict"], result["summary"][-42:]) == ("unknown", "has several outputs; use --expect baseline")


@deep
def test_binary_records_of_two_inputs_are_copied_and_kept(app, tmp_path, monkeypatch):
    monkeypatch.setenv("INPUTS", "in more")
    lines = [("", b'{"value_base64": "%s", "headers": {"h": "1"}}' % it) for it in (b"/w==", b"/g==")]
    result = app("copies", KILL, inputs=("in", "more"), lines=lines, options=["--keep", "kept"])
    assert result["verdict"] == "holds"
    (kept,) = tmp_path.glob("kept/trial-001-*/topic-out.jsonl")
    first = json.loads(kept.read_text().splitlines()[0])
    assert (first["headers"], first["payload"] in "\udcff\udcfe") == (["h", "1"], True)


@deep
def test_all_partitions_of_an_output_are_read(app):
    assert app("keeps_partition", KILL, topics={"out": 2})["verdict"] == "holds"


@deep
def test_a_command_prints_the_effects(app):
    options = ["--effects", "cat {directory}/rows"]
    assert app("stores", KILL, outputs=(), options=options)["verdict"] == "holds"
    assert cause_in(app("stores", KILL, outputs=(), promises=("exactly-once",), options=options))[0] == "repeated"
    assert (
        "before there is any input"
        in app("stores", KILL, outputs=(), options=["--effects", """echo '{"id": 1}'"""])["summary"]
    )
    failed = app("stores", KILL, outputs=(), options=["--effects", "exit 7", "--patience", "3"])
    assert failed["summary"] == "the command of --effects fails: it exits with 7"


@deep
@pytest.mark.parametrize(
    ("command", "task", "advice"),
    [
        ("copies", {"inputs": ("orders",)}, "fetched no record of orders; it asks for in"),
        ("copies", {"outputs": ("results",)}, "wrote nothing to results; it writes to out"),
        ("never_commits", {"outputs": ("results",)}, "wrote nothing to results; it writes to out"),
        ("copies", {"id_field": "id", "output_id_field": "order.id"}, "name its path with --output-id"),
        (["sh", "-c", "echo Connection refused; sleep 600"], {}, "never connected; it must read KAFKA_BOOTSTRAP"),
        ("packs", {"id_field": "id"}, "that is binary: turn it into JSON with --decode"),
    ],
)
def test_a_mistake_in_the_setup_is_told_without_waiting_for_the_patience(app, monkeypatch, command, task, advice):
    monkeypatch.setattr("logproof.systems.applications.setup_mistakes.EVIDENCE_PATIENCES", 2 / 3600)
    result = app(command, KILL, options=["--patience", "3600", "--max-seconds", "120"], **task)
    assert result["verdict"] == "unknown"
    assert advice in result["summary"]


@deep
@pytest.mark.parametrize(("promise", "repeated"), [("at-least-once", None), ("exactly-once", ["7"])])
def test_a_command_decodes_the_outputs(app, promise, repeated):
    options = ["--decode", """printf '{"order": %d}' $(od -An -j1 -tu1)"""]
    task = {"id_field": "id", "output_id_field": "order", "promises": (promise,)}
    result = app("packs", KILL, options=options, lines=[("", b'{"id": 7}')], **task)
    assert result["violation"]["messages"] == repeated if repeated else result["verdict"] == "holds", result


@deep
@pytest.mark.parametrize(("settings", "verdict"), [("", "holds"), ("producer.acks=0", "violated")])
def test_avro_needs_no_command(app, settings, verdict):
    schema = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]})
    result = app(f"bills {settings}", REFUSAL, schemas={"in-value": schema}, id_field="id", output_id_field="order")
    assert result["verdict"] == verdict, result


@pytest.mark.parametrize(
    ("acks", "fault", "cause"),
    [
        ("all", RequestFault("kill before", WRITE), None),
        pytest.param("all", RequestFault("restart", WRITE), None, marks=deep),
        pytest.param("all", RequestFault("isolate leader", WRITE), None, marks=deep),
        pytest.param("1", RequestFault("isolate leader", WRITE), "acks=1", marks=deep),
    ],
)
def test_what_a_relay_has_accepted_must_arrive(app, acks, fault, cause):
    options = ["--feed", "cd {directory} && cat > new && mv new outbox/$$", "--patience", "5"]
    result = app([sys.executable, str(WORKERS / "relay.py"), acks], fault, inputs=(), options=options)
    assert result["verdict"] == "holds" if cause is None else cause in cause_in(result)[1], result


@deep
@pytest.mark.parametrize(("version", "verdict"), [("clears", "violated"), ("fixed", "holds")])
def test_several_clients_offer_records_at_once(app, version, verdict):
    script = "exec 3<>/dev/tcp/127.0.0.1/$LOGPROOF_PORT && cat >&3 && read -r response <&3"
    faults = RequestFault("several clients", WRITE), RequestFault("delay request", WRITE, until=Point("Produce", 2))
    command = [sys.executable, str(WORKERS / "group_commit.py"), version]
    result = app(command, *faults, inputs=(), options=["--feed", f"bash -c '{script}'", "--patience", "4"])
    assert result["verdict"] == verdict, result


@deep
@pytest.mark.parametrize(
    ("version", "records", "verdict"), [("stops", 2, "violated"), ("fixed", 2, "holds"), ("stops", 1, "unknown")]
)
def test_a_relay_that_drops_duplicates_must_go_on_after_its_last_write(app, version, records, verdict):
    options = ["--feed", "cd {directory} && mkdir -p outbox && cat > new && mv new outbox/$$", "--patience", "6"]
    command = [sys.executable, str(WORKERS / "deduplicating_relay.py"), version]
    lines = [("", b"one"), ("", b"two")][:records]
    result = app(command, RequestFault("refuse", WRITE, "INVALID_RECORD"), inputs=(), lines=lines, options=options)
    assert result["verdict"] == verdict, result
    if verdict == "violated":
        assert (result["violation"]["kind"], result["violation"]["messages"]) == ("stuck", ["two"])


@deep
def test_a_feed_that_always_fails_gives_no_verdict(app):
    options = ["--feed", "echo no route; exit 7", "--patience", "3"]
    result = app([sys.executable, str(WORKERS / "relay.py"), "all"], REFUSAL, inputs=(), options=options)
    assert result["summary"] == "without a fault, the command of --feed fails: it exits with 7: no route"


@deep
def test_a_sigterm_that_comes_too_late_is_aimed_again(app):
    late = RequestFault("terminate after", FETCH, seconds=1.5)
    lines = [("", b"one"), ("", b"two")]
    result = app([sys.executable, str(WORKERS / "batches.py"), "drops_the_rest"], late, lines=lines, topics={"in": 1})
    assert cause_in(result) == ("lost", "at shutdown, it commits before the write is acknowledged")


@deep
def test_a_fixed_port_is_served(app):
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    fixed = f"copies consumer.bootstrap.servers=127.0.0.1:{port} producer.bootstrap.servers=127.0.0.1:{port}"
    assert app(fixed, KILL, options=["--port", str(port)])["verdict"] == "holds"


@deep
@pytest.mark.parametrize(
    ("command", "faults", "promise", "cause"),
    [
        ("copies producer.acks=0", [REFUSAL], "at-least-once", "acks=0"),
        ("tails", [RequestFault("kill before", WRITE)], "at-least-once", "after a restart, it begins beyond"),
        ("marks_first", [RequestFault("kill before", WRITE)], "at-least-once", "it reads the message again"),
        ("transacts", [RequestFault("kill after", END)], "exactly-once", None),
        ("transacts", TAKEOVER, "exactly-once", "its offsets have no generation"),
        (
            "transacts_only_offsets",
            [RequestFault("kill before", END)],
            "exactly-once",
            "it writes outside the transaction",
        ),
        pytest.param(
            command_of("confluent commits_outside_the_transaction"),
            [KILL],
            "exactly-once",
            "it commits offsets outside",
            id="commits_outside_the_transaction",  # the command has absolute paths, which differ between machines
        ),
        (
            f"transacts_twice {SLOW_RETRIES}",
            [RequestFault("lose response", WRITE)],
            "at-least-once",
            "the sequence numbers",
        ),
        ("transacts_and_goes_on", [REFUSAL], "exactly-once", "it ignores that the brokers have refused a write"),
        ("transacts_and_goes_on", [RequestFault("refuse", OFFSETS, "ILLEGAL_GENERATION")], "exactly-once", None),
        (
            "copies consumer.isolation.level=read_uncommitted",
            [RequestFault("aborted input", FETCH)],
            "exactly-once",
            "aborted transactions",
        ),
        ("copies", [RequestFault("aborted input", FETCH)], "exactly-once", None),
        ("copies", [POISON], "at-least-once", None),
        ("copies consumer.group.instance.id=a", [RequestFault("kill unnoticed", WRITE)], "at-least-once", None),
    ],
)
def test_the_cause_is_named(app, command, faults, promise, cause):
    result = app(command, *faults, promises=(promise,))
    assert result["verdict"] == "holds" if cause is None else cause in cause_in(result)[1], result


@deep
def test_no_fault_is_blamed_for_what_happens_to_a_later_message_without_it(app):
    result = app("drops_a_later_one", options=["--jobs", "1"])
    assert (result["violation"]["messages"], result["violation"]["faults"]) == (['{"id": 20}'], [])


@deep
def test_an_application_that_cannot_start_twice_is_not_accused(app):
    result = app("takes_a_port", options=["--jobs", "2"])
    assert result["verdict"] == "unknown"
    assert result["summary"].startswith("it worked at first, but not in later trials (address in use)")


@deep
def test_a_dead_letter_keeps_the_promise(app):
    result = app(command_of("confluent skips_after_ten_tries", "fixed"), POISON)
    assert (result["verdict"], "dead-letter topic" in result["notes"][0]) == ("holds", True)


@deep
def test_a_budget_says_what_is_left_and_a_note_tells_of_the_latest_offset(app):
    result = app("copies", options=["--max-seconds", "25"])
    assert result["verdict"] == "unknown"
    assert {"what": "stall (1)", "reason": "the budget of 25 s was used up", "cannot_matter": None} in result[
        "not_examined"
    ]
    assert result["notes"] == ["it begins at the latest offset, so a new group would skip what is there"]


@deep
def test_an_application_that_never_commits_gets_no_verdict(app):
    result = app(
        "never_commits consumer.auto.offset.reset=earliest", options=["--patience", "2", "--max-seconds", "50"]
    )
    assert result["verdict"] == "unknown"
    assert "faults at a commit" in [it["what"] for it in result["not_examined"] if not it["cannot_matter"]]


@deep
def test_the_search_can_go_past_a_violation(app):
    result = app(command_of("confluent commits_before_flush"), options=["--keep-going"])
    assert result["scenarios"]["left"] == 0
    assert "it commits before the write is acknowledged" in [
        it["cause"] for it in (result["violation"], *result["other_violations"])
    ]
    assert result["other_violations"]


@deep
def test_a_loss_is_told_if_it_cannot_be_saved(app, monkeypatch):
    def fail(*_):
        raise UserError("the disk is full")

    monkeypatch.setattr("logproof.systems.applications.command.write_atomically", fail)
    result = app(command_of("confluent ignores_delivery_errors"), REFUSAL, options=["--save", "x.json"])
    assert (result["verdict"], "scenario" in result) == ("violated", False)


@deep
def test_a_loss_is_told_and_saved_after_ctrl_c(tmp_path):
    worker = command_of("confluent ignores_delivery_errors")
    program = [sys.executable, "-m", "logproof.cli.program", "app", "--input", "in", "--output", "out", "--jobs", "1"]
    options = {"cwd": tmp_path, "preexec_fn": heed_ctrl_c, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([*program, "--", *worker], **options) as logproof:  # noqa: S603
        assert wait_until((tmp_path / "logproof-scenario.json").exists, 120)
        logproof.send_signal(signal.SIGINT)
        printed = logproof.stdout.read()
    assert printed.startswith("violated: 1 of 6 messages is lost")
    assert "it was seen once" in printed
    assert os.listdir(tmp_path) == ["logproof-scenario.json"]  # noqa: PTH208


def test_only_the_end_of_a_long_output_is_kept(tmp_path):
    process = Process(
        ["sh", "-c", "head -c 9000000 /dev/zero; echo the end; exit 3"], {}, output := tmp_path / "output"
    )
    assert wait_until(lambda: process.exit_code == 3, 20)
    process.kill()
    assert output.read_bytes().endswith(b"\0the end\n")
    assert KEPT_BYTES <= output.stat().st_size <= 2 * KEPT_BYTES


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux hands orphans to the supervisor")
def test_a_child_that_calls_setsid_is_ended(tmp_path):
    process = Process(
        ["sh", "-c", "(setsid sh -c 'echo $$; exec sleep 60' &); sleep 60"], {}, output := tmp_path / "pid"
    )
    assert wait_until(output.read_text, 20)
    process.kill()
    assert not Path("/proc", output.read_text().strip()).exists()


@deep
@pytest.mark.parametrize(("version", "verdict"), [("shares", "violated"), ("fixed", "holds")])
def test_the_clients_of_a_server_start_at_the_same_moment(app, version, verdict):
    script = "exec 3<>/dev/tcp/127.0.0.1/$LOGPROOF_PORT && cat >&3 && read -r response <&3"
    command = [sys.executable, str(WORKERS / "one_slot.py"), version]
    options = ["--feed", f"bash -c '{script}'", "--patience", "4"]
    assert app(command, RequestFault("several clients", WRITE), inputs=(), options=options)["verdict"] == verdict


@deep
def test_the_latest_offset_skips_a_new_partition(app):
    result = app("copies", RequestFault("add partition", Point("Fetch", 1)))
    assert "new partition" in cause_in(result)[1]
