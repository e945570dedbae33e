"""Rebalances, restarts, second instances and new partitions, for programs that need other options than the default."""

import sys
from dataclasses import replace

import pytest

from logproof.systems.applications.application import ONCE_UNLESS_FAILURE, Application
from logproof.systems.applications.baseline import FIXED_PORT
from logproof.systems.applications.faults import ADD_PARTITION, Point, RequestFault, Script
from logproof.systems.applications.scenario_file import decode_scenario, encode_scenario
from logproof.systems.applications.search import NO_ORDERLY_CHANGE, Search, SearchOptions
from logproof.systems.applications.simulated.schedules import TWO_INSTANCES
from logproof.systems.applications.simulated.search import simulate_application
from tests.systems.applications.simulated.test_search import task_of

WRITE = Point("Produce", 1)
WORKER = """
import asyncio, json, os, signal
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition

async def main():
    servers = dict(bootstrap_servers=os.environ["KAFKA_BOOTSTRAP_SERVERS"])
    consumer = AIOKafkaConsumer(**servers, group_id={group}, enable_auto_commit=False, auto_offset_reset={reset!r})
    working = asyncio.Lock()
    stopping = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopping.set)

    class Listener(ConsumerRebalanceListener):
        async def on_partitions_revoked(self, revoked):
            if {finishes}:
                async with working:
                    pass
        async def on_partitions_assigned(self, assigned):
            pass

    consumer.subscribe(["in"], listener=Listener())
    async with consumer, AIOKafkaProducer(**servers, enable_idempotence=True) as producer:
        while not stopping.is_set():
            for partition, [message] in (await consumer.getmany(timeout_ms=500, max_records=1)).items():
                async with working:
                    await producer.send_and_wait("out", {output})
                    await asyncio.sleep(1)
                    await consumer.commit({{partition: message.offset + 1}})
try:
    asyncio.run(main())
except Exception:
    os._exit(1)
"""
CAREFUL = {"group": "'g'", "reset": "earliest", "finishes": True, "output": "message.value"}


def simulate(folder, task, script, *, port=0, seeds=1, **changes):
    (folder / "worker.py").write_text(WORKER.format(**CAREFUL | changes))
    application = Application((sys.executable, str(folder / "worker.py")), port=port)
    return simulate_application(application, task, SearchOptions(script=script), seeds=seeds)


def outcome_of(search):
    return search.violation.kind if search.violation else search.verdict


@pytest.mark.parametrize(
    ("promise", "action", "finishes", "outcome"),
    [
        (ONCE_UNLESS_FAILURE, "rebalance", False, "repeated"),
        (ONCE_UNLESS_FAILURE, "rebalance", True, "holds"),
        ("at-least-once", "rebalance", False, "holds"),
        (ONCE_UNLESS_FAILURE, "kill after", True, "holds"),
        ("exactly-once", "kill after", True, "repeated"),
    ],
)
def test_only_a_failure_excuses_a_repeat(tmp_path, promise, action, finishes, outcome):
    script = Script(((RequestFault(action, WRITE),),))
    assert outcome_of(simulate(tmp_path, task_of(promise), script, finishes=finishes)) == outcome


@pytest.mark.deep
@pytest.mark.parametrize(("finishes", "outcome"), [(False, "repeated"), (True, "holds")])
def test_the_search_finds_repeats_at_a_rebalance(tmp_path, finishes, outcome):
    search = simulate(tmp_path, task_of(ONCE_UNLESS_FAILURE), None, seeds=40, finishes=finishes)
    assert outcome_of(search) == outcome


def test_the_promise_needs_a_run_without_a_failure():
    assert NO_ORDERLY_CHANGE in Search(task_of(ONCE_UNLESS_FAILURE)).scope.gaps
    assert not Search(task_of(ONCE_UNLESS_FAILURE), has_orderly_change=True).scope.gaps


def test_the_promise_is_saved(tmp_path):
    data = encode_scenario(task_of(ONCE_UNLESS_FAILURE), ADD_PARTITION)
    assert decode_scenario(data, tmp_path)[0].promises == (ONCE_UNLESS_FAILURE,)


@pytest.mark.parametrize(("reset", "outcome"), [("latest", "lost"), ("earliest", "holds")])
def test_a_new_partition_is_judged_although_it_changes_the_outputs(tmp_path, reset, outcome):
    task = replace(task_of("exactly-once"), expect="baseline")
    output = "b'%d ' % message.partition + message.value"
    search = simulate(tmp_path, task, ADD_PARTITION, reset=reset, output=output)
    assert (outcome_of(search), search.baseline.takes_new_partition) == (outcome, True)


@pytest.mark.parametrize(("group", "outcome"), [("os.environ['LOGPROOF_INSTANCE']", "repeated"), ("'g'", "holds")])
def test_two_instances_share_a_fixed_port(tmp_path, group, outcome):
    search = simulate(tmp_path, task_of(ONCE_UNLESS_FAILURE), Script((TWO_INSTANCES,)), port=9092, group=group)
    assert (outcome_of(search), FIXED_PORT in search.baseline.not_planned) == (outcome, False)


def test_a_fault_that_is_left_out_names_what_stays_hidden():
    _, line = Search(task_of(), skipped=[FIXED_PORT]).scope.lines()
    assert "What stays hidden: messages that are lost or repeated when a partition moves" in line
    assert "does not affect" not in line
