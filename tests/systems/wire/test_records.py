"""Limits of writes and reads, and compaction, are as on Apache Kafka."""

import asyncio

import pytest

from logproof.model.log.records.batch import read_header
from logproof.model.log.validation import split_batches
from logproof.systems.wire.apis.call import Call, Disconnect
from logproof.systems.wire.apis.records import fetch, produce
from logproof.systems.wire.control import Control


def with_topic(script, partitions=1, **config):
    """Run a script on a cluster whose topic t is led by broker 0."""

    async def run():
        control = Control(is_checked=False)
        await control.start()
        await control.create_topic("t", partitions, config={k.replace("_", "."): str(it) for k, it in config.items()})
        for index in range(partitions):
            while control.leader("t", index):
                control.cluster.move_leader(control.partition("t", index))
        try:
            return await script(control)
        finally:
            control.cluster.close()

    return asyncio.run(run())


def write(control, size, acks=-1, broker=0):
    data = [{"name": "t", "partition_data": [{"index": 0, "records": control.batch_of([(b"k", b"x" * size)])}]}]
    body = {"acks": acks, "timeout": 1000, "transactional_id": None, "topic_data": data}
    return produce(Call(control.new_endpoints(), broker, "Produce", 9, "", body))


@pytest.mark.parametrize(
    ("in_all", "of_each", "batches"),
    [
        (6, 2, [2, 2, 2]),
        (5.9, 2, [2, 2, 1]),
        (6, 1.9, [1, 1, 1]),
        (3, 9, [2, 1, 0]),
        (0, 9, [1, 0, 0]),
        (9, 0, [1, 0, 0]),
    ],
)
def test_a_response_keeps_both_limits_after_its_first_batch(in_all, of_each, batches):
    async def script(control):
        batch = control.batch_of([(None, b"v")])
        for index in (0, 1, 2) * 2:
            await control.write("t", index, batch)
        size = read_header(batch).size_bytes
        parts = [{"partition": n, "fetch_offset": 0, "partition_max_bytes": int(of_each * size)} for n in range(3)]
        body = {"topics": [{"topic": "t", "partitions": parts}], "max_bytes": int(in_all * size)}
        body |= {"min_bytes": 1, "max_wait": 0, "isolation_level": 0}
        response = await fetch(Call(control.new_endpoints(), 0, "Fetch", 11, "", body))
        return [len(it["records"]) / size for it in response["responses"][0]["partitions"]]

    assert with_topic(script, 3) == batches


@pytest.mark.parametrize(
    ("there", "later", "wanted", "wait_ms"), [(1, 2, 3, 20_000), (30, 0, 25, 20_000), (1, 1, 3, 20)]
)
def test_a_fetch_waits_for_its_min_bytes_or_until_its_time_is_up(there, later, wanted, wait_ms):
    async def script(control):
        batch = control.batch_of([(None, b"v")])
        for _ in range(there):
            await control.write("t", 0, batch)
        parts = [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": 9999}]
        body = {"topics": [{"topic": "t", "partitions": parts}], "max_bytes": 9999, "isolation_level": 0}
        body |= {"min_bytes": wanted * len(batch), "max_wait": wait_ms}
        waiting = asyncio.ensure_future(fetch(Call(control.new_endpoints(), 0, "Fetch", 11, "", body)))
        for _ in range(later):
            await asyncio.sleep(0)
            await control.write("t", 0, batch)
        data = (await asyncio.wait_for(waiting, 10))["responses"][0]["partitions"][0]["records"]
        return [header.base_offset for header, _ in split_batches(data)]

    assert with_topic(script) == list(range(there + later))


@pytest.mark.parametrize(("config", "error"), [({}, 10), ({"max_message_bytes": 5_000_000}, 0)])
def test_a_topic_may_take_larger_batches(config, error):
    response = with_topic(lambda control: write(control, 2_000_000), **config)
    assert response["responses"][0]["partition_responses"][0].get("error_code", 0) == error


def test_a_write_without_acks_that_is_refused_closes_its_connection():
    assert with_topic(lambda control: write(control, 1, acks=0)) is None
    with pytest.raises(Disconnect):
        with_topic(lambda control: write(control, 1, acks=0, broker=1))


@pytest.mark.parametrize(
    ("config", "left"),
    [
        ({}, 3),
        ({"segment_ms": 10_000}, 1),
        ({"max_compaction_lag_ms": 10_000}, 1),
        ({"segment_ms": 10_000, "min_compaction_lag_ms": 90_000}, 3),
    ],
)
def test_compaction_leaves_what_would_be_in_the_active_segment(config, left):
    async def script(control):
        for _ in range(3):
            await write(control, 1)
        control.cluster.model.partitions[control.partition("t", 0)].clean(0, control.cluster.now + 60_000)
        return len(control.read("t", 0))

    assert with_topic(script, cleanup_policy="compact", **config) == left
