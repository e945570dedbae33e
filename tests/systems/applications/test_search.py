"""The search catches applications with common mistakes, accuses no corrected twin, and gives no verdict on others."""

import json
import os
import signal
import sqlite3
import subprocess
import sys
import threading
from collections import Counter
from contextlib import closing, suppress
from dataclasses import replace
from pathlib import Path

import pytest

from logproof import assert_app_holds
from logproof.cli.main import main
from logproof.systems.applications.application import Application, Task
from logproof.systems.applications.faults import Point, RequestFault, Script
from logproof.systems.applications.records import with_input
from logproof.systems.applications.report import as_page, lines_of
from logproof.systems.applications.search import REPEATS, Search, SearchOptions, search_application
from tests.command_line import heed_ctrl_c

WORKERS = Path(__file__).with_name("workers")
DETACHED = "setsid env -i sleep" if sys.platform == "linux" else "sleep"
JOBS = 10
"""Fewer than by default, since the tests themselves run side by side."""
MISTAKES = {
    "confluent commits_before_flush": ("at-least-once", "lost"),
    "confluent ignores_delivery_errors": ("at-least-once", "lost"),
    "confluent stores_offsets_at_poll": ("at-least-once", "lost"),
    "confluent commits_the_whole_poll": ("at-least-once", "lost"),
    "confluent retries_without_idempotence": ("at-most-once", "repeated"),
    "confluent waits_only_for_the_leader": ("at-least-once", "lost"),
    "confluent inserts_again": ("exactly-once", "repeated"),
    "confluent commits_outside_the_transaction": ("exactly-once", "repeated"),
    "confluent flushes_with_a_limit": ("at-least-once", "lost"),
    "confluent commits_at_shutdown": ("at-least-once", "lost"),
    "confluent skips_after_ten_tries": ("at-least-once", "lost"),
    "aiokafka awaits_only_the_buffer": ("at-least-once", "lost"),
    "aiokafka logs_and_goes_on": ("at-least-once", "lost"),
    "aiokafka sends_before_it_commits": ("at-most-once", "repeated"),
    "aiokafka retries_at_the_end": ("order", "reordered"),
    "aiokafka loses_its_task": ("at-least-once", "stuck"),
    "kafka_python trusts_flush": ("at-least-once", "lost"),
    "kafka_python commits_in_finally": ("at-least-once", "lost"),
    "kafka_python commits_first": ("at-least-once", "lost"),
    "kafka_python does_not_wait_for_its_commit": ("at-most-once", "repeated"),
}
SAME_WHEN_FIXED = {
    "confluent commits_before_flush",
    "confluent commits_the_whole_poll",
    "confluent flushes_with_a_limit",
    "confluent waits_only_for_the_leader",
    "kafka_python commits_first",
    "kafka_python trusts_flush",
}
"""Corrected, they write, wait and commit, as do `commits_at_shutdown` and `commits_in_finally`."""
TWINS = [name for name in MISTAKES if name not in SAME_WHEN_FIXED and not name.startswith("aiokafka")]
"""Those that get a whole search in real time. `simulated/` runs those on aiokafka in virtual time."""


def command_of(name, *more):
    client, mistake = name.split()
    return (sys.executable, str(WORKERS / f"with_{client}.py"), mistake, *more)


def rows_in(directory):
    with closing(sqlite3.connect(directory / "orders.db")) as database, suppress(sqlite3.OperationalError):
        return [payload for (payload,) in database.execute("select payload from orders")]
    return []


def search(name, *more, script=None):
    has_database = name.endswith("inserts_again")
    task = with_input(Task(("in",), () if has_database else ("out",), MISTAKES[name][:1]), None)
    application = Application(command_of(name, *more), rows_in if has_database else None)
    return search_application(application, task, SearchOptions(JOBS, script=script))


@pytest.mark.deep
@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_is_caught_and_its_scenario_repeats_and_spares_the_twin(name):
    found = search(name)
    print(*lines_of(found), sep="\n")
    assert (found.verdict, found.violation.kind, found.findings[0].repeats) == (
        "violated",
        MISTAKES[name][1],
        REPEATS,
    )
    twin = search(name, "fixed", script=found.failure.script)
    assert (twin.violation, twin.doubt) == (None, ""), "\n".join(lines_of(twin))


@pytest.mark.deep
@pytest.mark.parametrize("name", TWINS)
def test_no_corrected_twin_is_accused(name):
    found = search(name, "fixed")
    assert found.verdict == "holds", "\n".join(lines_of(found))
    assert found.ran.total() > 20


@pytest.mark.deep
@pytest.mark.parametrize(
    ("name", "verdict"),
    [
        *((f"confluent_{how} {it}", "holds") for how in ("commits", "transacts") for it in ("classic", "consumer")),
        ("kafka_python_commits", "holds"),
        ("kafka_python_transacts exits", "holds"),
        ("kafka_python_transacts aborts", "violated"),  # logproof findings kafka-python-aborted-offsets
        ("aiokafka_commits", "holds"),
        ("aiokafka_transacts awaited", "holds"),
        ("aiokafka_transacts unawaited", "violated"),  # logproof findings aiokafka-partial-commit
    ],
)
def test_correct_applications_show_only_the_known_bugs_of_their_libraries(name, verdict):
    promise = "exactly-once" if "transacts" in name else "at-least-once"
    task = with_input(Task(("in",), ("out",), (promise,)), None)
    application = Application((sys.executable, str(WORKERS / "correct.py"), *name.split()))
    if name.startswith("confluent_transacts"):
        # An abort can block for the 60 s of transaction.timeout.ms, if a write loses its connection meanwhile.
        application = replace(application, patience=70)
    found = search_application(application, task, SearchOptions(JOBS))
    assert found.verdict == verdict, "\n".join(lines_of(found))


def test_a_saved_scenario_shows_the_loss_and_spares_the_twin(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr("logproof.systems.applications.search.REPEATS", 0)
    saved, page = tmp_path / "lost.json", tmp_path / "page.html"
    fault = {"action": "refuse", "at": {"request": "Produce", "number": 1}, "error": "INVALID_RECORD"}
    task = {"input": "in", "outputs": ["out"], "promises": ["at-least-once"], "id": None}
    records = [{"key": "k", "value": "<b>one</b>"}]
    saved.write_text(
        json.dumps({"format": "logproof-scenario", "version": 1, "faults": [fault], "records": records} | task)
    )
    worker = command_of("confluent ignores_delivery_errors")
    assert main(["app", "--scenario", str(saved), "--json", "--html", str(page), "--", *worker]) == 1
    violation = json.loads(capsys.readouterr().out)["violation"]
    assert (violation["kind"], violation["messages"]) == ("lost", ["<b>one</b>"])
    assert "&lt;b&gt;one" in page.read_text()
    assert "<b>one" not in page.read_text()
    assert main(["app", "--scenario", str(saved), "--", *worker, "fixed"]) == 0
    assert (
        capsys.readouterr().out
        == "holds: at-least-once in 1 scenario, with 1 message\n  Examined: 1 scenario of refuse; 1 fault at Produce.\n"
    )


@pytest.mark.deep
def test_a_fault_that_never_happens_is_no_pass():
    found = search(
        "confluent commits_before_flush", script=Script(((RequestFault("kill before", Point("Produce", 99)),),))
    )
    assert (found.verdict, found.unreached) == ("unknown", 1)
    assert "unknown" in as_page(found)


def test_an_application_that_never_connects_gets_no_verdict_but_its_output():
    reported = r"(?s)unknown: the application never connected, and ends at each start.*no such \\x1b module"
    with pytest.raises(AssertionError, match=reported):
        assert_app_holds(["sh", "-c", r"printf 'no such \033 module\n'; exit 3"], input="in", output="out")


@pytest.mark.deep
def test_outputs_that_are_like_no_input_get_no_verdict():
    with pytest.raises(AssertionError, match="unknown: no output matches an input: the first is other"):
        assert_app_holds(command_of("confluent inserts_again"), input="in", effects=lambda _: ["other"], patience=3)


@pytest.mark.deep
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_no_process_is_left_behind(tmp_path, number):
    os.mkfifo(pipe := tmp_path / "pipe")
    arguments = ["app", "--input", "in", "--output", "out", "--", "sh", "-c", f"{DETACHED} 600 > {pipe} & sleep 600"]
    program = [sys.executable, "-m", "logproof.cli.program", *arguments]
    options = {"cwd": tmp_path, "preexec_fn": heed_ctrl_c}
    with subprocess.Popen(program, **options) as logproof, pipe.open() as child:  # noqa: S603
        logproof.send_signal(number)
        reader = threading.Thread(target=child.read, daemon=True)
        reader.start()
        reader.join(10)
        assert not reader.is_alive()


@pytest.mark.parametrize(("kind", "verdict"), [("kill", "holds"), ("refuse", "unknown")])
def test_a_kind_of_fault_that_never_happened_is_no_pass(kind, verdict):
    found = Search(
        Task(("in",), ("out",), ("at-least-once",)), planned=3, ran=Counter(kill=2), not_reached=Counter([kind])
    )
    assert (found.verdict, found.scope.not_examined[0].what) == (verdict, f"{kind} (1)")
