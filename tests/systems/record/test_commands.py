"""`logproof record` and `logproof systems`: what they print, and how they end."""

from __future__ import annotations

import json
import os
import signal
import socket
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any, NoReturn

import pytest

from logproof import check_history
from logproof.checkers.history.reading.detect import read_history
from logproof.checkers.results.verdict import UserError
from logproof.cli.main import parse
from logproof.systems import kafka_install
from logproof.systems.record import catalogue
from logproof.systems.record import command as record
from logproof.systems.record import systems_command as systems
from logproof.systems.record.catalogue import SystemEntry
from tests.command_line import capture
from tests.systems.toy_log import ToyLog

CALM = ["--set", "subscribe_share=0", "--set", "clients=2", "--set", "faults=0"]
EARLIER = '{"index":0,"time":0,"process":"a","type":"info","f":"crash"}\n'
"""A history that logproof has written."""


def nothing() -> None:
    """Nothing is missing."""


def raise_error(error: BaseException | None = None, *_: object) -> NoReturn:
    """Raise an error."""
    raise error if isinstance(error, BaseException) else UserError("it broke")


def toys(**systems_by_name: ToyLog) -> Mapping[str, SystemEntry]:
    return {
        name: SystemEntry(lambda system=system: system, "a toy", nothing) for name, system in systems_by_name.items()
    }  # type: ignore[misc]


@pytest.fixture
def toy(monkeypatch: pytest.MonkeyPatch) -> ToyLog:
    system = ToyLog()
    for module in (catalogue, record, systems):
        monkeypatch.setattr(module, "SYSTEMS", toys(toy=system))
    return system


def call(module: Any, *arguments: str) -> tuple[int, list[str]]:
    return capture(lambda: module.run(parse([{record: "record", systems: "systems"}[module], *arguments])))


def test_a_recording_is_written_and_its_figures_printed(toy: ToyLog, tmp_path: Path) -> None:
    path = tmp_path / "h.jsonl"
    code, printed = call(record, "toy", "--out", str(path), "--operations", "50", "--seed", "4", "--json", *CALM)
    figures = json.loads(printed[-1])
    assert (0, True, 4) == (code, figures["complete"], figures["seed"])
    assert figures["events"] == len(path.read_text(encoding="utf-8").splitlines()) > 100
    assert 0 == toy.started


def test_the_configuration_is_printed_first(toy: ToyLog, tmp_path: Path) -> None:  # noqa: ARG001 - is recorded
    code, printed = call(record, "toy", "--out", str(tmp_path / "h"), "--operations", "20", *CALM)
    assert 0 == code
    assert "toy, with" == printed[0]
    assert "  clients = 2" in printed
    assert printed[-1].startswith("  ")


def test_an_incomplete_recording_is_no_pass(toy: ToyLog, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("logproof.systems.workload.worker.GIVE_UP_SECONDS", 0.02)
    monkeypatch.setattr("logproof.systems.workload.worker.REOPEN_SECONDS", 0.01)
    toy.down = True
    code, printed = call(record, "toy", "--out", str(tmp_path / "h"), "--operations", "20", *CALM)
    assert 2 == code
    assert "incomplete: client-1 ended early, because it could not reach the system" == printed[-1]


def test_a_plan_is_printed_without_recording(toy: ToyLog) -> None:
    code, printed = call(record, "toy", "--plan", "--operations", "20", *CALM)
    assert 0 == code
    assert 20 == sum("operation" in json.loads(line) for line in printed)
    assert 0 == toy.sends


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([], "name either a system"),
        (["toy", "--bootstrap", "a:1"], "name either a system"),
        (["toy"], "--out FILE is missing: it names the file to which the history is written"),
        (
            ["--bootstrap", "127.0.0.1:1", "--out", "/dev/null"],
            "must be a regular file, since the history is read again",
        ),
        (["toy", "--client", "a=b"], "--client can be used only with --bootstrap"),
        (["toy", "--set", "clients"], "--set clients: must be NAME=VALUE"),
        (["toy", "--set", "clients=0"], "clients = 0: must be from 1 to 64"),
        (["toy", "--out", "h", "--set", "acks=1", "--set", "idempotent=true"], "need acks=all.*--set idempotent=false"),
        (["toy", "--out", "h", "--set", "acks=0", "--set", "transactional_share=1"], "--set transactional_share=0"),
        (["toy", "--operations", "0"], "operations = 0: must be from 1 to"),
        (["toy", "--seed", "-1"], "seed = -1: must be from 0 to"),
    ],
)
def test_a_wrong_call_says_what_is_right(toy: ToyLog, arguments: list[str], message: str) -> None:
    with pytest.raises(UserError, match=message):
        call(record, *arguments)
    assert 0 == toy.sends


def test_a_recipe_needs_its_fault_or_somebody_who_causes_it(toy: ToyLog, tmp_path: Path) -> None:
    arguments = "toy", "--recipe", "acks-1", "--operations", "20", "--out", str(tmp_path / "h")
    with pytest.raises(UserError, match=r"the recipe needs the fault isolate, which toy can't have: add --set "):
        call(record, *arguments)
    code, printed = call(record, *arguments, "--set", "faults=0", "--set", "pause_milliseconds_max=0")
    assert (code, toy.said) == (2, [])
    assert "acks-1: inconclusive, because this run has none of inconsistent_offsets, lost_write" in printed


def test_a_cluster_that_does_not_respond_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    pytest.importorskip("confluent_kafka")
    monkeypatch.setattr("logproof.systems.brokers.existing_cluster.RESPONSE_SECONDS", 0.1)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        with pytest.raises(UserError, match=f"^{address}: "):
            call(record, "--bootstrap", address, "--out", str(tmp_path / "h"))


def test_a_recording_that_can_not_begin_leaves_what_was_there(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path, system = tmp_path / "h", ToyLog()
    monkeypatch.setattr(system, "prepare", raise_error)
    monkeypatch.setattr(record, "find_system", lambda _, **_options: SystemEntry(lambda: system, "a toy", nothing))
    path.write_text(EARLIER, encoding="utf-8")
    with pytest.raises(UserError, match=r"^it broke$"):
        call(record, "toy", "--out", str(path))
    assert (EARLIER, [path]) == (path.read_text(), list(tmp_path.iterdir()))


@pytest.mark.parametrize("error", [UserError("it broke"), KeyboardInterrupt()])
def test_a_recording_that_breaks_off_says_what_there_is_of_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], error: BaseException
) -> None:
    path, system = tmp_path / "h", ToyLog()
    monkeypatch.setattr(system, "client", partial(raise_error, error))
    monkeypatch.setattr(record, "find_system", lambda _, **_options: SystemEntry(lambda: system, "a toy", nothing))
    path.write_text(EARLIER, encoding="utf-8")
    with pytest.raises(type(error)) as caught:
        call(record, "toy", "--out", str(path))
    left = f"what was recorded until then, events: 1, is in {path}.partial"
    reported = (str(caught.value), "") if isinstance(error, UserError) else ("", capsys.readouterr().err)
    expected = (f"it broke; {left}", "") if isinstance(error, UserError) else ("", f"logproof: {left}\n")
    assert reported == expected
    assert (EARLIER, 1) == (path.read_text(), len(Path(f"{path}.partial").read_text().splitlines()))


TOY = f"{Path(__file__).parents[1] / 'toy_log.py'}:ToyLog"


def test_a_system_of_ones_own_is_recorded(tmp_path: Path) -> None:
    path = tmp_path / "h"
    code, printed = call(record, TOY, "--out", str(path), "--operations", "40", *CALM)
    assert (0, "toy, with") == (code, printed[0])
    assert len(read_history(path)) > 80


OWN = """
from tests.systems.toy_log import ToyLog

class Half:
    name, faults = "half", ()

    def start(self):
        pass

class Faulty:
    faults = ("kill",)

    def client(self, settings):
        pass

    def inject(self, fault, key):
        pass

class Sends:
    def client(self, settings):
        return self

class Needs(ToyLog):
    def __init__(self, port):
        super().__init__()

class Fails(ToyLog):
    def client(self, settings):
        return {}["no port"]

READY = ToyLog()
NUMBER = 3

def made():
    return ToyLog()
"""


@pytest.mark.parametrize(
    ("name", "message"),
    [
        (":Half", "own.py: Half is not a system: it lacks client; see logproof.systems.system.System"),
        (":Faulty", "own.py: Faulty is not a system: it lacks heal; see"),
        (":Sends", "Sends has no method assign, which this workload needs: define it as in .*Client;"),
        (":Needs", r"own.py: Needs\(\) failed: .*missing 1 required positional argument: 'port'"),
        (":Fails", "own.py, line 29: KeyError: 'no port'"),
        (":NUMBER", "own.py: NUMBER is not a system: it lacks client"),
        (":Gone", "own.py: Gone is not defined; the file defines Half, Faulty, Sends, Needs, Fails, made"),
        ("", "own.py: name the system in the file, as in path/to/own.py:MyBroker"),
    ],
)
def test_what_is_no_system_is_refused(tmp_path: Path, name: str, message: str) -> None:
    path = tmp_path / "own.py"
    path.write_text(OWN, encoding="utf-8")
    with pytest.raises(UserError, match=message):
        call(record, f"{path}{name}", "--out", str(tmp_path / "h"), "--operations", "20", *CALM)


SMALL = """
from logproof.systems.system import Record, SendResult

RECORDS = {}

class Small:
    def client(self, settings):
        return Client()

class Client:
    def send(self, records):
        return [self.append(key, value) for key, value in records]

    def append(self, key, value):
        RECORDS.setdefault(key, []).append(value)
        return SendResult("ok", len(RECORDS[key]) - 1)

    def assign(self, positions):
        self.at = dict(positions)

    def poll(self, seconds):
        found = [Record(k, o, v) for k, at in self.at.items() for o, v in enumerate(RECORDS.get(k, ())) if o >= at]
        self.at |= {record.key: record.offset + 1 for record in found}
        return found

    def end_offsets(self, keys):
        return {key: len(RECORDS.get(key, ())) for key in keys}
"""


def test_a_system_needs_only_what_its_workload_uses(tmp_path: Path) -> None:
    path, history = tmp_path / "own.py", tmp_path / "h"
    path.write_text(SMALL, encoding="utf-8")
    requested = [record, f"{path}:Small", "--out", str(history), "--operations", "60"]
    assert call(*requested, "--set", "clients=3")[0] == 0
    found = check_history(history)
    assert (found.verdict, found.operations) == ("holds", 67)
    refused = "Client has no method subscribe, which this workload needs: .* or use --set subscribe_share=0"
    with pytest.raises(UserError, match=refused):
        call(*requested, "--set", "subscribe_share=1")


@pytest.mark.parametrize("name", ["READY", "made"])
def test_a_system_or_what_makes_one_is_taken_as_well(tmp_path: Path, name: str) -> None:
    path = tmp_path / "own.py"
    path.write_text(OWN, encoding="utf-8")
    assert 0 == call(record, f"{path}:{name}", "--plan", "--operations", "20", *CALM)[0]


def test_a_system_that_is_not_known_is_refused() -> None:
    with pytest.raises(
        UserError, match="unknown system redis; choose from cluster, mock, tansu, kafka, or name your own"
    ):
        call(record, "redis", "--out", "h")


def test_a_termination_ends_the_recording_as_an_interrupt_does() -> None:
    before = signal.getsignal(signal.SIGTERM)
    with pytest.raises(KeyboardInterrupt), record.interrupt_on_sigterm():
        os.kill(os.getpid(), signal.SIGTERM)
    assert before == signal.getsignal(signal.SIGTERM)


def test_systems_are_listed_with_what_is_missing(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path))
    monkeypatch.setattr(kafka_install, "java", lambda: "java")
    code, printed = call(systems, "list", "--json")
    entries = {entry["name"]: entry for entry in json.loads(printed[0])}
    assert (0, ["mock", "tansu", "kafka"]) == (code, list(entries))
    assert f"is not installed in {tmp_path}/apache-kafka-" in entries["kafka"]["missing"]
    assert entries["kafka"]["missing"].endswith("logproof systems install kafka")
    assert [] == entries["mock"]["faults"]


def test_installing_without_java_or_maven_says_what_is_missing(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path / "cache"))
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("JAVA_HOME", raising=False)
    with pytest.raises(UserError, match=r"java is not on the path; logproof needs Java 25 or newer"):
        call(systems, "install", "kafka")
    script(tmp_path / "java", 'echo "openjdk version \\"21.0.2\\""')
    with pytest.raises(UserError, match=r"java says 'openjdk version \"21\.0\.2\"'; logproof needs"):
        call(systems, "install", "kafka")
    script(tmp_path / "java", 'echo "openjdk version \\"25.0.1\\""')
    with pytest.raises(UserError, match="mvn is not on the path"):
        call(systems, "install", "kafka")
    script(tmp_path / "mvn", "echo no network; exit 1")
    with pytest.raises(UserError, match="mvn can't download Apache Kafka's jars:\n  no network"):
        call(systems, "install", "kafka")
    script(tmp_path / "mvn", 'echo "$@"; exit 1')
    with pytest.raises(UserError, match="--strict-checksums"):
        call(systems, "install", "kafka")


def test_the_java_of_java_home_compiles_for_the_oldest_java(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("JAVA_HOME", str(tmp_path))
    with pytest.raises(UserError, match=f"JAVA_HOME is {tmp_path}, which has no bin/java"):
        kafka_install.java()
    (tmp_path / "bin").mkdir()
    script(tmp_path / "bin" / "java", f'echo "$@" > {tmp_path}/arguments; echo "openjdk version \\"25\\""')
    kafka_install.compile_java(tmp_path / "A.java", tmp_path, tmp_path)
    assert " --release 25 " in (tmp_path / "arguments").read_text()


def script(path: Path, text: str) -> None:
    path.write_text(f"#!/bin/sh\n{text}\n", encoding="utf-8")
    path.chmod(0o700)


@pytest.mark.parametrize(("method", "owner"), [("start", "Broker"), ("close", "Client")])
def test_a_method_of_a_custom_system_that_would_never_run_is_refused(tmp_path: Path, method: str, owner: str) -> None:
    text = "class Client:\n    def close(self): ...\nclass Broker:\n    def start(self): ...\n"
    text += "    def client(self, settings): return Client()\n"
    (tmp_path / "own.py").write_text(text.replace(f"def {method}", f"async def {method}"))
    with pytest.raises(UserError, match=f"{owner}.{method} is async or a generator, so its body would never run"):
        call(record, f"{tmp_path}/own.py:Broker", "--out", str(tmp_path / "h"))


@pytest.mark.parametrize(("seed", "settings"), [(2, []), (7, []), (0, ["--set", "clients=3"])])
def test_the_simulated_cluster_is_recorded_by_one_clock(seed, settings, tmp_path):
    """The clocks of clients jump in the first two runs, and in the third a fault ends just before a poll."""
    path = tmp_path / "history.jsonl"
    call(record, "cluster", "--out", str(path), "--seed", str(seed), "--operations", "300", *settings)
    times = read_history(path).time.tolist()
    assert times == sorted(times)
    assert check_history(path).verdict == check_history(path, order_by="times").verdict == "holds"
