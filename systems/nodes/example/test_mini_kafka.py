"""Runs mini_kafka.py under faults, and checks its steps against the specs that come with logproof.

`logproof list isr_contract` shows the steps of a spec. Each test fails until its bug is fixed in mini_kafka.py.
"""

import asyncio

import pytest
from mini_kafka import BROKER_PORTS, PARTITIONS, Broker, Controller, Coordinator, call, run_member


async def produce(trace, record):
    """Send a record to one broker after the other, until one acknowledges it."""
    for port in BROKER_PORTS:
        trace.step("send", producer="writer", record=record)
        offset = await call(port, method="produce", record=record)
        if offset is not None:
            trace.step("acknowledge", record=record, offset=offset)
            break


async def consume(trace):
    """Read the whole log from each broker that believes that it leads. Returns the number of records."""
    end_offset = 0
    for port in BROKER_PORTS:
        trace.step("seek", consumer="reader", offset=0)
        for offset, record in enumerate(await call(port, method="consume") or []):
            trace.step("read", consumer="reader", record=record, offset=offset)
            end_offset = offset + 1
    return end_offset


@pytest.mark.interleave(seeds=40)
async def test_the_log_loses_nothing(nodes, trace):
    nodes.start("controller", lambda node: Controller(node.folder, trace.step).run())
    for number in range(3):
        nodes.start(f"broker-{number}", lambda node, number=number: Broker(number, node.folder, trace.step).run())
    nodes.inject(every_ms=700)
    for number in range(20):
        await asyncio.gather(produce(trace, f"r{number}"), consume(trace))
    nodes.heal()
    await asyncio.sleep(3)

    trace.step("settle")
    await produce(trace, "last")
    trace.step("begin_final_read")
    trace.step("reach_end", end_offset=await consume(trace))
    nodes.assert_no_exceptions()
    trace.assert_follows("log_contract", "isr_contract", require=["acknowledge", "read"])


@pytest.mark.interleave(seeds=40)
async def test_the_group_keeps_its_offsets(nodes, trace):
    nodes.start("coordinator", lambda node: Coordinator(node.folder, trace.step).run())
    for name in ("alice", "bob"):
        nodes.start(name, lambda node: run_member(node.name, trace.step))
    nodes.inject(every_ms=700)
    await asyncio.sleep(8)
    nodes.heal()
    await asyncio.sleep(4)

    trace.step("settle", partitions=PARTITIONS)
    nodes.assert_no_exceptions()
    trace.assert_follows("group_contract", "offsets_contract", require=["commit", "fetch_offset"])
