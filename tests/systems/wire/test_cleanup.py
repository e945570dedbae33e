"""Retention runs as rarely as in Apache Kafka, and says who misses records. Compaction does not wait for it."""

import asyncio

from logproof.model.protocol import NO_GENERATION, NO_MEMBER, OffsetCommitRequest, PartitionOffset
from logproof.systems.event_loop.loop import VirtualLoop
from logproof.systems.event_loop.network import Network
from logproof.systems.event_loop.world import World, choose_by_seed
from logproof.systems.wire.control import Control

TOPICS = {"old": {"retention.ms": "1"}, "table": {"cleanup.policy": "compact", "segment.ms": "1"}}


def test_retention_waits_five_minutes_and_names_the_group_that_is_behind():
    warnings, sizes = [], []

    async def run():
        control = Control(is_checked=False)
        control.cluster.warn = warnings.append
        await control.start()
        for topic, config in TOPICS.items():
            await control.create_topic(topic, config=config)
            await control.write(topic, 0, control.batch_of([(b"k", b"v")] * 3))
        for group, topic, offset in (("behind", "old", 1), ("done", "old", 3), ("other", "table", 0)):
            offsets = (PartitionOffset(control.partition(topic, 0), offset),)
            await control._send_to_coordinator(
                OffsetCommitRequest(NO_MEMBER, None, NO_GENERATION, offsets, group_id=group)
            )
        for seconds in (31, 268, 2):
            await asyncio.sleep(seconds)
            sizes.append([len(control.read(topic, 0)) for topic in TOPICS])
        control.cluster.close()

    loop = VirtualLoop(World(choose_by_seed(0), 0, 0.002), Network(), is_punctual=True)
    with asyncio.Runner(loop_factory=lambda: loop) as runner:
        runner.run(run())
    assert sizes == [[3, 1], [3, 1], [0, 1]]
    assert warnings == [
        "retention has deleted offsets 1 to 2 of old-0, which the group 'behind' has not read and committed"
    ]
