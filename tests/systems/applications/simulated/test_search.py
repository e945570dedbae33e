"""In virtual time, wrong workers fail and repeat, right ones pass, and what escapes gets no verdict."""

import json
import shlex
import sys
from functools import partial
from pathlib import Path

import pytest

from logproof import assert_app_holds
from logproof.checkers.results.verdict import UserError
from logproof.cli.main import main
from logproof.systems.applications.application import Application, Task
from logproof.systems.applications.faults import SPLIT_INPUT, Point, RequestFault, Script
from logproof.systems.applications.records import with_input
from logproof.systems.applications.search import SearchOptions, search_application
from logproof.systems.applications.simulated.saved_run import load_run
from logproof.systems.applications.simulated.schedules import go_together
from logproof.systems.applications.simulated.search import simulate_application

WORKERS = Path(__file__).parents[1] / "workers"
TOPICS = "--input", "in", "--output", "out"
WRONG = {
    "with_aiokafka.py awaits_only_the_buffer": ("at-least-once", "lost"),
    "with_aiokafka.py logs_and_goes_on": ("at-least-once", "lost"),
    "with_aiokafka.py sends_before_it_commits": ("at-most-once", "repeated"),
    "with_aiokafka.py retries_at_the_end": ("order", "reordered"),
    "with_aiokafka.py loses_its_task": ("at-least-once", "stuck"),
    "with_faststream.py": ("at-least-once", "lost"),
    "slow_copier.py commits-first": ("at-least-once", "lost"),
    "slow_copier.py acks-1": ("at-least-once", "lost"),
    "slow_copier.py transactions": ("exactly-once", "repeated"),
    "correct.py aiokafka_transacts unawaited": ("exactly-once", "lost"),
}
RIGHT = {
    **{f"{name} fixed": (promise, None) for name, (promise, _) in WRONG.items() if name.startswith("with_")},
    "slow_copier.py right": ("at-least-once", None),
    "correct.py aiokafka_commits": ("at-least-once", None),
    "correct.py aiokafka_transacts awaited": ("exactly-once", None),
}
WRITER = """
import asyncio, json, os, sys, time
from aiokafka import AIOKafkaConsumer

assert not hasattr(json, "was_here"), "a global has survived"
json.was_here = True

async def main():
    settings = dict(bootstrap_servers=os.environ["KAFKA_BOOTSTRAP_SERVERS"], group_id="g", enable_auto_commit=False)
    with open(os.environ["LOGPROOF_DIRECTORY"] + "/rows", "ab") as file:
        async with AIOKafkaConsumer("in", **settings) as consumer:
            async for message in consumer:
                await asyncio.to_thread(file.write, message.value + b"\\n")
                {}
                await consumer.commit()

asyncio.run(main())
"""


def command_of(name):
    if "faststream" in name:
        pytest.importorskip("faststream")
    file, *arguments = name.split()
    return sys.executable, str(WORKERS / file), *arguments


def task_of(promise="at-least-once", outputs=("out",)):
    return with_input(Task(("in",), outputs, (promise,)), None)


def simulate_writer(tmp_path, line, fault):
    def rows(directory):
        return [row for file in directory.glob("rows") for row in file.read_text().splitlines()]

    (tmp_path / "writer.py").write_text(WRITER.format(line))
    application = Application((sys.executable, str(tmp_path / "writer.py")), rows)
    return simulate_application(application, task_of(outputs=()), SearchOptions(script=Script(((fault,),))), seeds=1)


@pytest.mark.deep
@pytest.mark.parametrize(
    ("name", "search"),
    [
        *((name, simulate_application) for name in WRONG),
        *(pytest.param(name, partial(simulate_application, seeds=50), id=f"{name}-50 seeds") for name in RIGHT),
        # The tests of the search in real time have the other programs.
        *((name, search_application) for name in WRONG | RIGHT if name.startswith(("with_faststream", "slow_copier"))),
    ],
)
def test_virtual_time_and_real_time_give_the_same_verdict(name, search):
    promise, kind = (WRONG | RIGHT)[name]
    found = search(Application(command_of(name)), task_of(promise), SearchOptions())
    assert (found.verdict, found.violation and found.violation.kind) == ("violated" if kind else "holds", kind)


def test_a_loss_is_shrunk_and_repeats_exactly_and_its_file_spares_the_twin(tmp_path, capsys):
    worker = command_of("with_aiokafka.py logs_and_goes_on")
    assert main(["app", "--simulate", *TOPICS, "--save", str(tmp_path / "run.json"), "--", *worker]) == 1
    printed = capsys.readouterr().out
    assert printed.count("\n  fault: ") == 1
    assert 'with_aiokafka.py:28: await producer.send_and_wait("out", message.value)' in printed
    again = shlex.split(printed.rpartition("Again: logproof app")[2])
    assert main(["app", "--json", *again]) == 1
    replayed = json.loads(capsys.readouterr().out)
    assert replayed["notes"] == []
    assert replayed["violation"]["cause"] == "it ignores that the brokers have refused a write"
    assert main(["app", *again, "fixed"]) == 0
    assert "other steps than the saved one" in capsys.readouterr().out


@pytest.mark.parametrize("name", ["slow_copier.py right", "with_faststream.py fixed"])
def test_a_right_worker_passes_some_seeds(name):
    found = simulate_application(Application(command_of(name)), task_of(), SearchOptions(), seeds=4)
    assert (found.verdict, found.simulated_runs) == ("holds", 4)


@pytest.mark.parametrize(
    ("line", "verdict"),
    [("file.flush()", "holds"), ("asyncio.get_running_loop().call_later(1, file.flush)", "violated")],
)
def test_a_kill_closes_no_file_and_leaves_no_global(tmp_path, line, verdict):
    assert simulate_writer(tmp_path, line, RequestFault("kill after", Point("OffsetCommit", 1))).verdict == verdict


def test_a_record_has_the_virtual_time(tmp_path):
    """The launcher has not imported aiokafka when the first process begins, so that one is tried too."""
    worker = (WORKERS / "slow_copier.py").read_text(encoding="utf-8")
    check = """
import time
from aiokafka.producer.message_accumulator import BatchBuilder

assert BatchBuilder(1000, 0).append(timestamp=None, key=None, value=b"").timestamp == int(time.time() * 1000)
"""
    (tmp_path / "worker.py").write_text(check + worker)
    application = Application((sys.executable, str(tmp_path / "worker.py"), "right"))
    assert simulate_application(application, task_of(), SearchOptions(), seeds=4).verdict == "holds"


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("file.flush(); time.sleep(os.getpid() % 100 / 1000)", "with seed 0, two runs with the same choices differ"),
        ("import confluent_kafka", "writer.py:14: import confluent_kafka; use `logproof app` without --simulate"),
        ("os.system('true')", "it starts a process, at"),
    ],
)
def test_what_a_seed_does_not_control_gives_no_verdict(tmp_path, line, reason):
    found = simulate_writer(tmp_path, line, RequestFault("lose response", Point("OffsetCommit", 1)))
    assert found.verdict == "unknown"
    assert reason in found.doubt


def test_a_fault_that_never_happens_is_no_pass(tmp_path):
    assert (
        simulate_writer(tmp_path, "file.flush()", RequestFault("kill after", Point("Produce", 1))).verdict == "unknown"
    )


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("--simulate -- sh -c true", "--simulate can't run this command of sh"),
        ("--simulate --seeds 0 -- sh", "seeds 0: must be 1 or more"),
        ("--seed 1 -- sh", "--seed and --seeds need --simulate"),
        ("--simulate --pdb -- sh", "--pdb needs --scenario"),
    ],
)
def test_wrong_options_are_refused(capsys, arguments, message):
    assert main(["app", *TOPICS, *arguments.split()]) == 2
    assert message in capsys.readouterr().err


def test_a_deadlock_shows_where_it_waits(tmp_path):
    found = simulate_writer(tmp_path, "await asyncio.Event().wait()", RequestFault("kill after", Point("Fetch", 1)))
    assert found.verdict == "unknown"
    assert found.doubt.endswith("writer.py:14: await asyncio.Event().wait()")


def test_two_jobs_find_the_same_run_as_one():
    application = Application(command_of("with_aiokafka.py logs_and_goes_on"))
    one, two = (simulate_application(application, task_of(), SearchOptions(jobs)) for jobs in (1, 2))
    assert (two.findings[0].saved_run, two.ran, two.notes) == (one.findings[0].saved_run, one.ran, {})


@pytest.mark.parametrize("action", SPLIT_INPUT)
def test_no_input_is_due_while_all_brokers_are_down(action):
    splitting = [RequestFault(action, Point("Fetch", 1))]
    assert not go_together(splitting, [RequestFault("restart cluster", Point("Produce", 1))])
    assert go_together(splitting, [RequestFault("restart broker", Point("Produce", 1))])


def test_a_saved_run_with_binary_payloads_can_be_read(tmp_path):
    task = with_input(Task(("in",), ("out",), ("at-least-once",)), [("", b"\x00\x01"), ("", b"\x00\x02")])
    options = SearchOptions(script=Script(((RequestFault("kill after", Point("OffsetCommit", 1)),),)))
    search = simulate_application(Application(command_of("slow_copier.py commits-first")), task, options, seeds=1)
    (tmp_path / "run.json").write_text(search.findings[0].saved_run, encoding="utf-8")
    assert load_run(tmp_path / "run.json")[0].messages == task.messages


def test_the_assertion_finds_in_virtual_time_what_the_command_saves(tmp_path):
    command = command_of("slow_copier.py commits-first")
    saved = tmp_path / "scenario.json"
    assert main(["app", "--simulate", *TOPICS, "--save", str(saved), "--", *command]) == 1
    for options in {"input": "in", "output": "out", "simulate": True, "seeds": 300}, {"scenario": saved}:
        with pytest.raises(AssertionError, match="lost"):
            assert_app_holds(command, **options)
    with pytest.raises(UserError, match="has the topics"):
        assert_app_holds(command, input="in", scenario=saved)
    with pytest.raises(UserError, match="need --simulate"):
        assert_app_holds(command, input="in", output="out", seeds=3)
