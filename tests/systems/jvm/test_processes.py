"""A simulated process of Java does what a real one does, repeats by its seed, and can't leave unnoticed."""

import asyncio
import os
import socket
import subprocess
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from logproof.systems.applications.simulated.java_launcher import JavaLauncher
from logproof.systems.applications.simulated.runtime import VirtualTime
from logproof.systems.event_loop.world import NoVerdict
from logproof.systems.jvm.agent_build import build_agent
from logproof.systems.kafka_install import java
from logproof.systems.wire.control import Control
from logproof.systems.wire.listeners import Listeners

pytestmark = pytest.mark.real


@pytest.fixture(scope="module")
def simulate(classes):
    with open_simulation(classes) as run_program:
        yield run_program


@contextmanager
def open_simulation(classes):
    """Runs a program for a virtual minute at most, and then kills it. Returns its exit code and its output."""
    start = [java(), "-cp", str(classes)]

    def run_program(*words, seed=1, kill_at_write=0):
        async def run():
            control = Control(is_checked=False)
            listeners = Listeners(control.new_endpoints())
            await runtime.listen(listeners, 0)
            environment = {"SHAPE": "é", "PORT": str(listeners.endpoints.addresses[0][1])}
            process = runtime.start_process([*start, *words], environment, Path(os.devnull), listeners, output.extend)
            await asyncio.sleep(0.5)
            if kill_at_write:
                process.kill_at_write(kill_at_write, lambda _place: None)
            await asyncio.sleep(60)
            process.start_killing()
            control.cluster.close()
            return process.exit_code

        runtime, output = VirtualTime(launcher, seed), bytearray()
        return runtime.run(run()), output.decode()

    with closing(JavaLauncher([*start, "Probe"])) as launcher:
        yield run_program


def test_a_program_prints_what_it_prints_in_a_real_jvm(simulate, classes):
    words = ["-Dcolour=red", "Ordinary", "a b", "", "c=d"]
    environment = os.environ | {"SHAPE": "é", "LC_ALL": "C.UTF-8"}
    real = subprocess.run([java(), "-cp", classes, *words], capture_output=True, env=environment, check=False)  # noqa: S603
    assert real.stdout.endswith(b"the hook runs\n")
    for seed in range(20):
        assert simulate(*words, seed=seed) == (real.returncode, real.stdout.decode())


def test_each_scene_ends_as_in_a_real_jvm(simulate, classes, tmp_path):
    words = ["Scenes", str(tmp_path)]
    real = subprocess.run([java(), "-cp", classes, *words], capture_output=True, text=True, check=True)  # noqa: S603
    assert real.stdout.endswith("the end\n")
    for seed in range(8):
        code, output = simulate(*words, seed=seed)
        assert (output.splitlines(), code) == (real.stdout.splitlines(), 0)


def test_a_process_can_be_killed_before_each_kind_of_change(simulate, tmp_path):
    code, output = simulate("Changes", str(tmp_path))
    changes = output.splitlines()
    assert (code, changes[-1]) == (0, "delete")
    for done in range(len(changes)):
        code, output = simulate("Changes", str(tmp_path), kill_at_write=done + 1)
        assert (code, output.splitlines()) == (137, changes[:done])


def test_the_jit_compiles_rewritten_methods_with_monitors(classes, tmp_path, monkeypatch):
    build_agent(java())
    log = tmp_path / "compilations"
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", f"-Xbatch -Xlog:nmethod+install=info:file={log}")
    with open_simulation(classes) as run_program:
        assert run_program("Probe", "hot")[0] == 0
    installed = log.read_text()
    methods = "Probe.countInMonitors(", "java.util.Vector.set(", "java.util.Vector$1.nextElement("
    assert [method for method in methods if method not in installed] == []


def test_all_chance_follows_from_the_seed(simulate):
    first, other, again = (simulate("Probe", "chance", seed=seed)[1].splitlines() for seed in (1, 2, 1))
    assert first == again
    assert [one != two for one, two in zip(first, other, strict=True)] == [True] * 10


def test_a_kill_runs_no_handler_and_frees_the_locks(simulate, tmp_path):
    for _ in range(2):
        assert simulate("Probe", "lock", str(tmp_path)) == (137, "has the lock: true\n")
    assert [file.name for file in tmp_path.iterdir()] == ["lock"]


def test_an_exception_of_main_is_a_crash(simulate):
    code, output = simulate("Probe", "throws")
    assert (code, output.splitlines()[0]) == (
        1,
        'Exception in thread "main" java.lang.IllegalStateException: on purpose',
    )


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("socket", r"opens a blocking socket, by java.net.Socket.<init>, at Probe.main\(Probe.java:\d+\)"),
        ("channel", "opens a blocking socket, by java.nio.channels.SocketChannel.open, at Probe.main"),
        ("other-port", "which is no simulated broker, by java.nio.channels.SocketChannel.connect, at Probe.main"),
        ("server", "opens a socket that is not to a broker, by java.net.ServerSocket.<init>"),
        ("subprocess", "starts a subprocess, by java.lang.ProcessBuilder.start"),
        ("library", "loads the native library no-such-library, by java.lang.System.loadLibrary"),
        ("reflection", "reaches java.lang.Thread.isAlive through reflection, by java.lang.reflect.Method.invoke"),
        ("handle", "reaches java.lang.System.nanoTime through reflection"),
        ("mapping", "maps a file into memory for writing"),
        ("asynchronous", "opens an asynchronous channel for writing"),
        ("real-lock", "waited outside the simulation, for .* in java.util.concurrent.ConcurrentHashMap.put, at Probe"),
    ],
)
def test_an_escape_gives_no_verdict_and_names_its_call(simulate, name, reason):
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)  # noqa: FBT003 - the library's
        with pytest.raises(NoVerdict, match=reason):
            simulate("Probe", name, str(server.getsockname()[1]))
        with pytest.raises(BlockingIOError):
            server.accept()
    assert simulate("Probe", "chance")[0] == 0


def test_a_missing_class_is_no_crash_of_the_program(simulate):
    with pytest.raises(NoVerdict, match="of Missing can't be loaded"):
        simulate("Missing")
