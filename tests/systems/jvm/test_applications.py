"""`logproof app --simulate` gives programs of Java their verdicts, and repeats their runs."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from zipfile import ZipFile

import pytest

from logproof.cli.main import main
from logproof.systems.applications.application import Application, Task
from logproof.systems.applications.faults import FILE_CHANGE, LOCAL_WRITE, Point, RequestFault, Script
from logproof.systems.applications.records import with_input
from logproof.systems.applications.scenario_file import save_scenario
from logproof.systems.applications.search import SearchOptions
from logproof.systems.applications.simulated.search import simulate_application
from logproof.systems.kafka_install import installed_jars, java
from tests.systems.applications.test_frameworks import FRAMEWORKS

pytestmark = pytest.mark.real
TOPICS = "--input", "in", "--output", "out"
EXACTLY_ONCE = "--promise", "exactly-once", "--expect", "last-per-key"
IN_MEMORY = (
    "dsl.store.suppliers.class=org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers"
)


@pytest.fixture
def app(capsys, tmp_path, monkeypatch):
    def run(options, command):
        main(["app", "--simulate", "--json", *options, "--", *command])
        return json.loads(capsys.readouterr().out)

    monkeypatch.chdir(tmp_path)
    return run


def worker(classes, *arguments):
    return [java(), "-cp", f"{classes}:{installed_jars()}/*", "Worker", *arguments]


def framework(name):
    if shutil.which("mvn") is None:
        pytest.skip("mvn is not on the PATH")
    subprocess.run([FRAMEWORKS / name / "run", "--build"], check=True)  # noqa: S603
    default = Path(os.environ.get("TMPDIR", "/tmp"), f"logproof-frameworks-{os.getuid()}")  # noqa: S108 - as build.sh
    built = Path(os.environ.get("FRAMEWORKS_BUILD", default), name)
    return [java(), "-cp", f"{built}/target/classes:{built}/lib/*"]


@pytest.mark.parametrize("mode", ["right", "compresses"])
def test_a_right_worker_holds(app, classes, mode):
    assert app([*TOPICS, "--seeds", "3"], worker(classes, mode))["verdict"] == "holds"


@pytest.mark.parametrize(("mode", "fix"), [("commits-first", "commit an offset only"), ("new-consumer", "early-auto")])
def test_a_loss_is_found_and_repeats_in_another_jvm(app, classes, mode, fix):
    found = app([*TOPICS, "--save", "run.json"], worker(classes, mode))
    assert (found["violation"]["kind"], found["violation"]["repeats"]) == ("lost", [1, 1])
    assert fix in str(found["violation"])
    again = app(["--scenario", "run.json"], worker(classes, mode))
    assert again["violation"] == found["violation"]
    assert "other steps" not in str(again)


def test_a_jar_is_killed_between_two_local_writes(classes, tmp_path):
    with ZipFile(tmp_path / "worker.jar", "w") as jar:
        libraries = "\n  ".join(map(str, installed_jars().glob("*.jar")))
        jar.writestr("META-INF/MANIFEST.MF", f"Main-Class: Worker\nClass-Path: {libraries}\n")
        jar.write(classes / "Worker.class", "Worker.class")
    application = Application((java(), "-jar", str(tmp_path / "worker.jar"), "marks-first"))
    script = Script(((RequestFault("kill at write", Point("Produce", 1), until=Point(LOCAL_WRITE, 2)),),))
    task = with_input(Task(("in",), ("out",), ("at-least-once",)), None)
    failure = simulate_application(application, task, SearchOptions(script=script), seeds=1).failure
    assert failure.violation.kind == "lost"
    assert any("kill -9 of the application at Worker.main(Worker.java:" in event.text for event in failure.events)


@pytest.mark.parametrize(
    ("until", "is_lost"),
    [(Point(LOCAL_WRITE, 2), True), (Point(FILE_CHANGE, 2), False), (Point(FILE_CHANGE, 3), True)],
)
def test_a_new_folder_is_a_file_change_but_no_local_write(app, classes, until, is_lost):
    """The worker creates a folder, a mark and the effect. A scenario of 0.8 must still kill it after the mark."""
    script = Script(((RequestFault("kill at write", Point("Produce", 1), until=until),),))
    path = Path("scenario.json")
    save_scenario(path, with_input(Task(("in",), ("out",), ("at-least-once",)), None), script)
    result = app(["--scenario", str(path), "--seeds", "1"], worker(classes, "marks-first", ".folder"))
    assert result["verdict"] == ("violated" if is_lost else "holds")


def test_a_run_that_does_not_repeat_has_no_verdict(app, classes, tmp_path):
    (tmp_path / "counter").write_text("x")
    result = app([*TOPICS, "--seeds", "1"], worker(classes, "outlives-its-run", str(tmp_path / "counter")))
    assert (result["verdict"], "two runs with the same choices differ" in str(result)) == ("unknown", True)


@pytest.mark.parametrize(("guarantee", "verdict"), [("exactly_once_v2", "holds"), ("at_least_once", "violated")])
def test_kafka_streams_counts_exactly_once_only_with_transactions(app, guarantee, verdict):
    command = [*framework("kafka-streams"), "App", "total", f"processing.guarantee={guarantee}", IN_MEMORY]
    seeds = "4" if verdict == "holds" else "100"
    assert app([*TOPICS, *EXACTLY_ONCE, "--seeds", seeds], command)["verdict"] == verdict


def test_rocksdb_gives_no_verdict(app):
    result = app([*TOPICS, *EXACTLY_ONCE], [*framework("kafka-streams"), "App", "total"])
    assert (result["verdict"], "it loads RocksDB" in str(result)) == ("unknown", True)


@pytest.mark.parametrize(("waits", "seeds", "verdict"), [("true", "2", "holds"), ("false", "100", "violated")])
def test_a_listener_of_spring_must_wait_for_its_send(app, waits, seeds, verdict):
    settings = "--spring.kafka.bootstrap-servers={bootstrap}", "--spring.kafka.consumer.auto-offset-reset=earliest"
    command = [*framework("spring-kafka"), "trial.App", *settings, f"--waits={waits}", "--dead-letters=true"]
    assert app([*TOPICS, "--seeds", seeds], command)["verdict"] == verdict
