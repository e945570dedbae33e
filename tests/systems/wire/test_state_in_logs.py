"""What clients store is in the brokers' logs, so transactions and faults treat it like all else."""

import asyncio

import pytest
from confluent_kafka import Consumer, TopicPartition

from logproof.model.log.records.batch import Batch, Producer, encode
from logproof.model.log.records.record import Record
from logproof.model.protocol import AlterConfigsRequest, Error, ProduceRequest, Topic
from logproof.systems.wire.apis.call import Call
from logproof.systems.wire.apis.records import produce_in_transaction
from logproof.systems.wire.apis.transactions import add_partitions_to_txn, end_txn, init_producer_id
from logproof.systems.wire.control import Control, until
from tests.systems.wire.scripts import SECONDS, Client, begin, eventually


@pytest.mark.parametrize(("end", "text"), [("abort_transaction", "plain"), ("commit_transaction", "staged")])
def test_the_metadata_of_an_offset_shares_the_outcome_of_its_transaction(kafka_cluster, end, text):
    client = Client(kafka_cluster.bootstrap_servers, "metadata")
    client.create()
    assert client.commit(3, metadata="plain") == Error.NONE
    consumer, producer = Consumer(client.common | {"group.id": client.name}), begin(client, ())
    offsets = [TopicPartition(client.name, 0, 3, metadata="staged")]
    producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), SECONDS)
    getattr(producer, end)(SECONDS)
    consumer.close()

    def fetch():
        topics = [{"name": client.name, "partition_indexes": [0]}]
        return client.to_group("OffsetFetch", 7, topics=topics, require_stable=True)["topics"][0]["partitions"][0]

    # confluent-kafka sends the end of its C string, too.
    assert eventually(fetch, lambda it: not it["error_code"])["metadata"].removesuffix("\0") == text


async def started(version=1):
    control = Control(version)
    await control.start()
    await control.create_topic("t", config={"max.message.bytes": "1000"})
    return control


def test_a_broker_that_is_cut_off_has_the_old_config_until_it_reads_the_metadata_log():
    async def run():
        control = await started()
        cluster, leader = control.cluster, control.leader("t", 0)
        away, batch = (leader + 1) % 3, control.batch_of([(None, b"x" * 200)])
        cluster.cut_off(away)
        await cluster.send_request(leader, AlterConfigsRequest((Topic("t", configs=(("max.message.bytes", "100"),)),)))
        (result,) = (
            await cluster.send_request(leader, ProduceRequest(1, 100, ((control.partition("t", 0), batch),)))
        ).partitions
        limits = [
            dict(cluster.model.brokers[n].metadata.topic("t").configs)["max.message.bytes"] for n in (leader, away)
        ]
        cluster.close()
        return result.error, limits

    assert asyncio.run(run()) == (Error.MESSAGE_TOO_LARGE, ["100", "1000"])


@pytest.mark.parametrize(("cluster", "is_new", "epoch"), [(2, True, 1), (2, False, 0), (1, False, 0)])
def test_the_version_of_a_transaction_is_that_of_its_requests(cluster, is_new, epoch):
    async def run():
        control, body = await started(cluster), {"transactional_id": "x"}

        def call(topic, api, version, **fields):
            return Call(control.new_endpoints(), control.leader(topic, 0), api, version, "", body | fields)

        state = "__transaction_state"
        body |= await init_producer_id(call(state, "InitProducerId", 4, transaction_timeout=60_000))
        if not is_new:
            await add_partitions_to_txn(call(state, "AddPartitionsToTxn", 3, topics=[{"name": "t", "partitions": [0]}]))
        data = encode(
            Batch(0, [Record(0, 0, None, b"v")], producer=Producer(body["producer_id"], 0, 0), is_transactional=True)
        )
        produce = call("t", "Produce", 12 if is_new else 11, timeout=1000)
        result = await produce_in_transaction(produce, control.partition("t", 0), data)
        ended = await end_txn(call(state, "EndTxn", 5 if is_new else 4, committed=True))
        await until(lambda: bool(control.read("t", 0)), "the marker")
        control.cluster.close()
        return result.error, ended["producer_epoch"]

    assert asyncio.run(run()) == (Error.NONE, epoch)
