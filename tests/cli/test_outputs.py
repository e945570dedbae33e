"""An output replaces only logproof's own file of the same kind, and a result is printed although it can't be saved."""

import stat
from pathlib import Path

import pytest

import logproof as api
from logproof.checkers.host.files import outputs
from logproof.simulator import save_run, start_cluster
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


def test_the_saved_files_of_releases_and_each_certificate_are_known():
    names = "3793b38/files/scenario.json", "53927d07/files/refuted.json", "53927d07/files/script-lost.json"
    assert all(outputs.SAVED.has_written(RELEASED / name) for name in names)
    for _ in range(20):
        library("trustme").CA().cert_pem.write_to_path("ca.pem")
        assert outputs.CERTIFICATE.has_written(Path("ca.pem"))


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
