"""An output replaces only logproof's own file of the same kind, and a result is printed although it can't be saved."""

import os
import stat
from pathlib import Path
from tempfile import NamedTemporaryFile
from types import SimpleNamespace

import msgspec
import pytest

import logproof as api
from logproof.checkers.host.files import outputs
from logproof.cli.main import parse
from logproof.simulator import save_run, start_cluster
from logproof.systems.apache_kafka.servers.part import SavedScript, ScriptCase
from logproof.systems.blackbox.command import save as save_script
from logproof.systems.wire.security import library
from tests.command_line import logproof, logproof_json
from tests.released.promises import HERE as RELEASED

LOST = "replication-kip_279-strong_isr"
BUG = "explore alter_partition --bug pending_isr_replaced --jobs 1"
FUZZER = "simulate fuzzer log-reads --bug reads_without_a_limit --jobs 1 --max-shrink-events 0"
CLUSTER = "simulate cluster --bug divergence_never_checked --seed 2 --jobs 1 --max-shrink-events 0"
WRITERS = [
    (f"replay {LOST} --html", "page"),
    (f"replay {LOST} --svg", "picture"),
    ("replay alter_partition-pending_isr_replaced-valid_high_watermark --svg", "picture"),
    (f"replay {LOST} --itf", "trace"),
    ("replay stale_fetch_response --save", "run"),
    (f"{BUG} --save", "counterexample"),
    ("explore log_order --jobs 1 --graph", "graph.dot"),
    ("explore log_order --jobs 1 --graph", "graph.graphml"),
    ("assignor roundrobin --promise sticky --save", "refuted"),
    ("verify PART-2 --quick --jobs 1 --junit", "results"),
    ("record cluster --operations 5 --out", "history"),
    ("model failure last-replica --out", "history"),
]
USERS_FILES = [
    '{"type": "invoke", "process": 0, "f": "read"}\n',
    "<!DOCTYPE html>\n<html><body>ours</body></html>\n",
    '<?xml version="1.0"?>\n<testsuites name="pytest"/>\n',
    '<svg xmlns="http://www.w3.org/2000/svg"/>\n',
    "from logproof import Spec\n",
    '{\n  "format": "logproof-servers", "version": 3, "kafka": "4.4.0",\n  "script": {}\n}\n',
    '{\n "kind": "broker",\n "version": 3,\n "steps": ["plain send 0"]\n}\n',
]


@pytest.fixture(autouse=True)
def _in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(("command", "name"), WRITERS)
def test_an_output_replaces_its_own_file_and_keeps_its_mode_but_no_other(command, name, capsys):
    path = Path(name)
    for text in USERS_FILES:
        path.write_text(text)
        assert logproof(*command.split(), path) == (2, [])
        assert path.read_text() == text
        assert f"{name}: is no " in capsys.readouterr().err
    path.write_text("")
    code, _ = logproof(*command.split(), path)
    assert code in (0, 1)
    path.chmod(0o600)
    assert logproof(*command.split(), path)[0] == code
    assert (path.stat().st_size > 0, stat.S_IMODE(path.stat().st_mode)) == (True, 0o600)


def test_an_own_file_of_another_kind_is_kept():
    logproof("record", "cluster", "--operations", 5, "--out", "monday")
    recorded = Path("monday").read_bytes()
    assert logproof("check", "--html", "monday", RELEASED / "70b54521/files/lost.jsonl")[0] == 2
    assert Path("monday").read_bytes() == recorded


def test_a_refused_command_withdraws_only_an_own_report():
    Path("pom.xml").write_text("<project/>")
    with pytest.raises(SystemExit):
        logproof("check", "history.jsonl", "--junit", "pom.xml")
    assert Path("pom.xml").read_text() == "<project/>"


def test_the_gallery_keeps_a_users_index():
    Path("index.html").write_text(USERS_FILES[1])
    assert logproof("gallery", "--html", ".")[0] == 2
    assert Path("index.html").read_text() == USERS_FILES[1]


def test_python_has_the_same_guard(history, trace):
    Path("mine.json").write_text(USERS_FILES[0])
    with start_cluster("orders") as cluster:
        cluster.send()
    for save in history.save, trace.save, lambda path: save_run(cluster, path):
        with pytest.raises(api.UserError, match="so it is not replaced"):
            save("mine.json")
    with pytest.raises(api.UserError, match="so it is not replaced"):
        api.explore("log_order", save_to="mine.json")
    assert Path("mine.json").read_text() == USERS_FILES[0]


KINDS = [kind for kind in vars(outputs).values() if isinstance(kind, outputs.Output)]


@pytest.mark.parametrize(
    ("name", "kind"),
    [
        ("3793b38/files/scenario.json", outputs.SCENARIO),
        ("efd21ca1/files/scenario-8.json", outputs.SCENARIO),
        ("61fba0aa/files/simulated.json", outputs.SCENARIO),
        ("53927d07/files/refuted.json", outputs.REFUTATION),
        ("53927d07/files/script-lost.json", outputs.BROKER_SCRIPT),
        ("5e26a40/files/counterexample.json", outputs.COUNTEREXAMPLE),
        ("5e26a40/files/run-spec.json", outputs.RUN),
        ("efd21ca1/files/run-cluster.json", outputs.RUN),
        ("53927d07/files/choices.json", outputs.RUN),
        ("61fba0aa/files/kafka-run.json", outputs.KAFKA_RUN),
        ("70b54521/files/scripted-2.json", outputs.SCRIPTED_RUN),
        ("ce88a697/files/house.cores.json", outputs.CORES),
        ("ce88a697/files/stored-shard/logproof-shard-1-of-1.json", outputs.SHARD),
        ("efd21ca1/files/servers-2.json", None),  # the next ones are written by hand
        ("53927d07/files/script-clients.json", None),
        ("74aa100e/files/hypotheses.json", None),
    ],
    ids=lambda value: getattr(value, "noun", value),
)
def test_a_file_of_a_release_is_of_one_kind_at_most(name, kind):
    assert [one for one in KINDS if one.has_written(RELEASED / name)] == ([kind] if kind else [])


def test_a_script_for_a_broker_gets_another_name_than_that_of_a_users_script():
    failure = SimpleNamespace(script=(), violation=SimpleNamespace(guarantee="LOG-4", property="lost"))
    arguments = parse(["verify", "--scripts", "."])
    Path("LOG-4-lost.json").write_text(USERS_FILES[-1])
    for _ in range(2):
        assert save_script(failure, arguments) == "logproof replay LOG-4-lost-2.json"
    assert Path("LOG-4-lost.json").read_text() == USERS_FILES[-1]


def test_a_script_for_servers_is_known_only_as_logproof_writes_it():
    by_hand = msgspec.json.decode((RELEASED / "efd21ca1/files/servers-2.json").read_bytes(), type=SavedScript)
    servers = SimpleNamespace(build=SimpleNamespace(argument="4.4.0"))
    told = SimpleNamespace(property="lost"), ()
    case = SimpleNamespace(tell=lambda: told, servers=servers, symptom=by_hand, script=by_hand.script)
    Path("saved.json").write_text(ScriptCase.to_json(case))
    assert outputs.KAFKA_RUN.has_written(Path("saved.json"))


@pytest.mark.parametrize(
    ("text", "is_own"), [(f"{1234.5:9,.1f} ms  starts\n", True), ("2027-01-09 INFO starts", False)]
)
def test_the_log_of_a_run_on_kafka_is_told_from_other_logs(text, is_own):
    Path("run.log").write_text(text)
    assert outputs.EVENT_LOG.has_written(Path("run.log")) == is_own


def test_a_saved_file_of_another_format_is_kept():
    assert logproof("replay", "stale_fetch_response", "--save", "saved.json")[0] == 1
    saved = Path("saved.json").read_bytes()
    assert logproof(*BUG.split(), "--save", "saved.json") == (2, [])
    assert Path("saved.json").read_bytes() == saved


@pytest.mark.parametrize(
    "command",
    [
        f"{BUG} --save x --html x",
        f"{BUG} --save x --html folder/../x",
        f"{BUG} --save link --graph x",
        f"{BUG} --checkpoint x --save x",
        f"{BUG} --spill x --html x",
        f"replay {LOST} --svg x --itf x",
        "prove log_order --hypotheses x --save x",
        "verify PART-2 --html x --junit x",
        "app --input in --output out --html logproof-scenario.json -- true",
    ],
)
def test_two_outputs_cannot_share_a_file(command, capsys):
    Path("folder").mkdir()
    Path("link").symlink_to("x")
    assert logproof(*command.split()) == (2, [])
    assert "each needs a file of its own" in capsys.readouterr().err
    assert not Path("x").exists()


def test_two_outputs_can_share_a_device():
    assert logproof("replay", LOST, "--svg", "/dev/null", "--itf", "/dev/null")[0] == 1


def test_an_open_stream_keeps_what_its_file_has():
    with Path("log").open("a") as log:
        print("earlier", file=log, flush=True)
        assert logproof("replay", LOST, "--svg", f"/dev/fd/{log.fileno()}")[0] == 1
    assert Path("log").read_text().startswith("earlier\n<svg")


@pytest.mark.skipif(not os.access("/dev/shm", os.W_OK), reason="needs /dev/shm")  # noqa: S108
def test_a_regular_file_among_the_devices_is_kept():
    with NamedTemporaryFile("w", dir="/dev/shm") as file:
        print("notes", file=file, flush=True)
        assert logproof("replay", LOST, "--svg", file.name)[0] == 2
        assert Path(file.name).read_text() == "notes\n"


def test_a_file_that_appears_during_the_work_is_kept():
    outputs.check_output(Path("page"), outputs.PAGE)
    Path("page").write_text("notes")
    with pytest.raises(api.UserError, match="so it is not replaced"):
        outputs.write_output(Path("page"), outputs.PAGE, b"")
    assert Path("page").read_text() == "notes"


def test_a_name_that_logproof_chooses_avoids_other_files_and_is_used_again():
    Path("a.json").write_text("notes")
    Path("a-2.json").mkdir()
    Path("a-3.json").symlink_to("elsewhere")
    assert outputs.free_name(Path("a.json"), outputs.RUN) == Path("a-4.json")
    Path("a-4.json").write_bytes((RELEASED / "53927d07/files/choices.json").read_bytes())
    assert outputs.free_name(Path("a.json"), outputs.RUN) == Path("a-4.json")


@pytest.mark.parametrize(
    ("command", "name", "code"),
    [
        ("explore log_order --jobs 1 --checkpoint saved", "saved.new", 0),
        ("prove log_order --hypotheses hints.json", "hints.cores.json", 0),
        ("prove log_order --hypotheses hints.json", "hints.json", 2),
        ("verify PART-2 --quick --jobs 1 --shard 1/1", "logproof-shard-1-of-1.json", 2),
    ],
)
def test_a_file_with_a_derived_name_is_kept(command, name, code):
    Path(name).write_text('{\n"reviewers": ["ann"]\n}\n')
    assert logproof(*command.split())[0] == code
    assert Path(name).read_text() == '{\n"reviewers": ["ann"]\n}\n'


def test_a_certificate_is_known_unless_its_file_has_more():
    for _ in range(20):
        library("trustme").CA().cert_pem.write_to_path("ca.pem")
        assert outputs.CERTIFICATE.has_written(Path("ca.pem"))
    library("trustme").CA().cert_pem.write_to_path("ca.pem", append=True)
    assert not outputs.CERTIFICATE.has_written(Path("ca.pem"))


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs /dev/full")
@pytest.mark.parametrize(
    "command",
    [
        BUG,
        "prove alter_partition --bug pending_isr_replaced --max-steps 12",
        "simulate spec alter_partition --bug pending_isr_replaced",
        FUZZER,
        CLUSTER,
    ],
)
def test_a_violation_is_printed_on_a_full_disk(command, capsys):
    code, report = logproof_json(*command.split(), "--save", "/dev/full")
    assert (code, report["verdict"], report.get("saved")) == (2, "violated", None)
    assert "No space left" in capsys.readouterr().err
