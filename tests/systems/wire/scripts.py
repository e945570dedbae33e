"""Client scripts whose results must be the same on the reference cluster and on Apache Kafka.

Each takes a `Client`, which has topics and groups of its own, and returns what it has seen.
`apache_kafka.json` has what Apache Kafka returned.
"""

import asyncio
import socket
import threading
from functools import partial

import aiokafka
import kafka
from confluent_kafka import (
    Consumer,
    ConsumerGroupTopicPartitions,
    IsolationLevel,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    NewTopic,
    OffsetSpec,
)

from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.batch import Producer as Stamp
from logproof.model.log.records.record import Record
from logproof.systems.kafka_client import connection as raw_connection
from logproof.systems.wire.codec import API_KEYS, Header, encode_request

SCRIPTS = {}
SECONDS = 20
COMMITTED = IsolationLevel.READ_COMMITTED
pause = threading.Event().wait


def script(function):
    SCRIPTS[function.__name__] = function
    return function


def scripts(**cases):
    def add(function):
        SCRIPTS.update({f"{function.__name__}_{name}": partial(function, case=case) for name, case in cases.items()})

    return add


def frame_of(api, version, fields):
    return encode_request(Header(API_KEYS[api], version, 7), "raw", fields)


def exchange(address, api, version, **fields):
    with socket.create_connection(address, SECONDS) as connection:
        return raw_connection.exchange(connection, api, version, fields)


def outcome(futures):
    try:
        return next(iter(futures.values())).result(SECONDS)
    except KafkaException as error:
        return error.args[0].name()


def eventually(function, is_right=bool):
    for _ in range(20 * SECONDS):
        if is_right(result := function()):
            break
        pause(0.05)
    return result


def batch(count=1, stamp=None):
    return encode(Batch(0, [Record(n, 1_000 + n, b"k", b"v") for n in range(count)], producer=stamp and Stamp(*stamp)))


class Client:
    """The clients of one script. Its topic and its group have its name."""

    def __init__(self, servers, name):
        self.servers, self.name = servers, name
        self.common = {"bootstrap.servers": servers, "log_level": 0}
        self.admin = AdminClient(self.common)

    def create(self, partitions=1, config=None, name=None):
        """Create a topic, and wait until its leaders serve it."""
        name = name or self.name
        assert outcome(self.admin.create_topics([NewTopic(name, partitions, 3, config=config or {})])) is None
        requested = [{"name": name, "partitions": [{"partition_index": p, "timestamp": -1} for p in range(partitions)]}]
        for address in self.addresses():
            send_request = partial(exchange, address, "ListOffsets", 1, replica_id=-1, topics=requested)
            eventually(send_request, lambda it: all(p["error_code"] in (0, 6) for p in it["topics"][0]["partitions"]))
        for index in range(partitions):
            eventually(lambda: self.offset(-1, name, index)[0] == 0)  # noqa: B023

    def addresses(self):
        return [(host, int(port)) for host, port in (it.split(":") for it in self.servers.split(","))]

    def leader(self, name=None, index=0, place=0):
        """The address of a replica. The first one leads."""
        send_request = partial(exchange, self.addresses()[0], "Metadata", 4, allow_auto_topic_creation=False)
        found = eventually(
            lambda: send_request(topics=[{"name": name or self.name}]), lambda it: it["topics"][0]["partitions"]
        )
        (partition,) = (it for it in found["topics"][0]["partitions"] if it["partition_index"] == index)
        return next(
            (it["host"], it["port"]) for it in found["brokers"] if it["node_id"] == partition["replica_nodes"][place]
        )

    def offset(self, time, name=None, index=0):
        topics = [{"name": name or self.name, "partitions": [{"partition_index": index, "timestamp": time}]}]
        (found,) = exchange(self.leader(name, index), "ListOffsets", 7, replica_id=-1, topics=topics)["topics"][0][
            "partitions"
        ]
        return found["error_code"], found["offset"], found["timestamp"]

    def produce(self, data, acks=-1, index=0, place=0):
        topics = [{"name": self.name, "partition_data": [{"index": index, "records": data}]}]
        response = exchange(self.leader(place=place), "Produce", 8, acks=acks, timeout=5000, topic_data=topics)
        (result,) = response["responses"][0]["partition_responses"]
        return result["error_code"], result["base_offset"]

    def to_group(self, api, version, **fields):
        """Ask the coordinator, when it has loaded."""

        def send_request():
            found = exchange(self.addresses()[0], "FindCoordinator", 2, key=self.name)
            is_ready = (
                not found["error_code"]
                and not exchange((found["host"], found["port"]), "OffsetFetch", 3, group_id=self.name, topics=[])[
                    "error_code"
                ]
            )
            return is_ready and exchange(
                (found["host"], found["port"]), api, version, **{"group_id": self.name} | fields
            )

        return eventually(send_request)

    def join(self, version=3, **fields):
        own = {"session_timeout": 30_000, "rebalance_timeout": 30_000, "protocol_type": "mine"}
        return self.to_group(
            "JoinGroup", version, **own | {"protocols": [{"name": "a", "metadata": b"\0\xff"}]} | fields
        )

    def commit(self, offset=1, index=0, metadata="", generation=-1, member=""):
        partitions = [{"partition_index": index, "committed_offset": offset, "committed_metadata": metadata}]
        fields = {"generation_id_or_member_epoch": generation, "member_id": member}
        response = self.to_group("OffsetCommit", 7, **fields, topics=[{"name": self.name, "partitions": partitions}])
        return response["topics"][0]["partitions"][0]["error_code"]

    def send(self, values, settings=None, **fields):
        producer, results = Producer(self.common | (settings or {})), []
        for value in values:
            producer.produce(
                self.name, value, **fields, on_delivery=lambda e, m: results.append(e.name() if e else m.offset())
            )
        producer.flush(SECONDS)
        return results

    def consumer(self, settings=None, topics=None):
        own = {"group.id": self.name, "auto.offset.reset": "earliest", "enable.auto.commit": False}
        consumer = Consumer(self.common | own | {"fetch.wait.max.ms": 10} | (settings or {}))
        consumer.subscribe(topics or [self.name])
        return consumer

    def read(self, count, settings=None):
        consumer = self.consumer(settings)
        found = consumer.consume(count, SECONDS)
        consumer.close()
        return found


# -- records


@scripts(**{codec: codec for codec in ("none", "gzip", "snappy", "lz4", "zstd")})
def compression(c, case):
    c.create()
    offsets = c.send([b"a" * 500, b"b" * 500], {"compression.type": case, "linger.ms": 20})
    topics = [{"topic": c.name, "partitions": [{"partition_max_bytes": 9999}]}]
    stored = exchange(c.leader(), "Fetch", 11, topics=topics)["responses"][0]["partitions"][0]["records"]
    return offsets, stored[22] & 7, [message.value()[:2].decode() for message in c.read(2)]


@scripts(all=-1, one=1, two=2)
def acks(c, case):
    c.create()
    return c.produce(batch(), case)


@script
def acks_0(c):
    c.create()
    return c.send([b"a"], {"acks": 0}), [message.offset() for message in c.read(1)]


@script
def keys_headers_and_tombstones(c):
    c.create()
    c.send([None], key=b"k", headers=[("h", b"1"), ("h", None)], timestamp=1234)
    return [repr((it.key(), it.value(), it.headers(), it.timestamp())) for it in c.read(1)]


@scripts(
    wrong_crc=batch()[:-1] + b"x",
    cut_off=batch()[:-3],
    two_batches=batch() * 2,
    empty=b"",
    too_large=encode(Batch(0, [Record(0, 1, b"", bytes(1 << 20 | 99))])),
)
def bad_batch(c, case):
    c.create()
    return c.produce(case)


@scripts(follower={"place": 1}, unknown_partition={"index": 5})
def produce_to(c, case):
    c.create()
    return c.produce(batch(), **case)


@scripts(repeated=(1, 0), gap=(1, 5), next=(1, 2), old_epoch=(0, 2), new_epoch=(2, 0), new_epoch_with_gap=(2, 2))
def sequence(c, case):
    c.create()
    number = eventually(
        lambda: exchange(c.leader(), "InitProducerId", 1, transactional_id=None), lambda it: not it["error_code"]
    )["producer_id"]
    return c.produce(batch(2, (number, 1, 0))), c.produce(batch(2, (number, *case)))


@scripts(empty=0, used=1)
def first_sequence_is_not_0_in_log(c, case):
    c.create()
    c.send([b"a"] * case)
    return c.produce(batch(2, (4_000_000, 0, 5)))


@script
def limit_of_the_topic(c):
    c.create(config={"max.message.bytes": "200"})
    return c.send([bytes(300)])


@script
def no_key_for_compaction(c):
    c.create(config={"cleanup.policy": "compact"})
    return c.send([b"a"])


@scripts(earliest=-2, latest=-1, largest=-3, between=1_001, future=9_999)
def offset_by_time(c, case):
    c.create()
    c.produce(batch(3))
    return c.offset(case)


@scripts(
    beyond={"fetch_offset": 9},
    at_end={"fetch_offset": 2},
    within={"fetch_offset": 1},
    unknown={"partition": 4},
    new_epoch={"current_leader_epoch": 7},
    tiny={"partition_max_bytes": 1},
)
def fetch(c, case):
    c.create()
    c.produce(batch(2))
    topics = [{"topic": c.name, "partitions": [{"partition_max_bytes": 999} | case]}]
    (found,) = exchange(c.leader(), "Fetch", 11, topics=topics)["responses"][0]["partitions"]
    return found["error_code"], len(found["records"] or b""), found["error_code"] or found["high_watermark"]


@script
def end_of_epoch(c):
    c.create()
    c.produce(batch(2))
    topics = [{"topic": c.name, "partitions": [{"leader_epoch": 0}]}]
    return exchange(c.leader(), "OffsetForLeaderEpoch", 3, replica_id=-1, topics=topics)["topics"][0]["partitions"]


@script
def list_offsets_as_admin(c):
    c.create()
    c.produce(batch(2))
    return outcome(c.admin.list_offsets({TopicPartition(c.name, 0): OffsetSpec.latest()})).offset


# -- topics


@scripts(
    again={}, bad_name={"name": "a b"}, no_partitions={"num_partitions": 0}, four_replicas={"replication_factor": 4},
    unknown_config={"configs": [{"name": "x", "value": "1"}]},
    bad_config={"configs": [{"name": "retention.ms", "value": "x"}]},
)  # fmt: skip
def create_topic(c, case):
    c.create()
    topic = {"name": c.name + "2" * bool(case), "num_partitions": 1, "replication_factor": 3} | case
    return exchange(c.leader(), "CreateTopics", 4, topics=[topic], timeout=9000)["topics"][0]["error_code"]


@script
def validate_only(c):
    created = outcome(c.admin.create_topics([NewTopic(c.name, 1, 3)], validate_only=True))
    return created, c.name in c.admin.list_topics(timeout=SECONDS).topics


@scripts(missing="missing", invalid="a b")
def metadata_of(c, case):
    response = exchange(c.addresses()[0], "Metadata", 9, topics=[{"name": case}], allow_auto_topic_creation=False)
    return response["topics"][0]["error_code"], len(response["brokers"])


@scripts(more=3, fewer=1, same=2)
def grow(c, case):
    c.create(2)
    result = outcome(c.admin.create_partitions([NewPartitions(c.name, case)]))
    return result, eventually(
        lambda: len(c.admin.list_topics(c.name, SECONDS).topics[c.name].partitions) == max(case, 2)
    )


@script
def delete_topic(c):
    c.create()
    return outcome(c.admin.delete_topics([c.name])), outcome(c.admin.delete_topics([c.name]))


@script
def configs(c):
    c.create(config={"retention.ms": "5000000"})
    change = [ConfigEntry("segment.ms", "70000", incremental_operation=AlterConfigOpType.SET)]
    altered = outcome(c.admin.incremental_alter_configs([ConfigResource("topic", c.name, incremental_configs=change)]))
    describe = partial(c.admin.describe_configs, [ConfigResource("topic", c.name)])
    found = eventually(lambda: outcome(describe()), lambda it: it["segment.ms"].value == "70000")
    return altered, [
        (found[name].value, found[name].source) for name in ("retention.ms", "segment.ms", "cleanup.policy")
    ]


@script
def configs_of_no_topic(c):
    return outcome(c.admin.describe_configs([ConfigResource("topic", c.name)]))


# -- groups


@scripts(
    classic={},
    cooperative={"partition.assignment.strategy": "cooperative-sticky"},
    consumer={"group.protocol": "consumer"},
    static={"group.instance.id": "a"},
)
def resume(c, case):
    c.create()
    c.send([b"a", b"b"])
    first = c.consumer(case)
    first.commit(first.poll(SECONDS), asynchronous=False)
    described = outcome(c.admin.describe_consumer_groups([c.name]))
    seen = described.state.name, described.type.name, [len(it.assignment.topic_partitions) for it in described.members]
    refusal = outcome(c.admin.delete_consumer_groups([c.name]))
    first.close()
    return seen, refusal, [message.offset() for message in c.read(1, case)]


@scripts(classic={"heartbeat.interval.ms": 100}, consumer={"group.protocol": "consumer"})
def share_partitions(c, case):
    c.create(4)
    pair = c.consumer(case), c.consumer(case)
    sizes = eventually(lambda: [it.poll(0.01) or len(it.assignment()) for it in pair], lambda it: it == [2, 2])
    pair[0].close()
    alone = eventually(lambda: pair[1].poll(0.01) or len(pair[1].assignment()), lambda it: it == 4)
    pair[1].close()
    return sizes, alone


@script
def different_subscriptions(c):
    c.create(2)
    c.create(1, name=f"{c.name}2")
    pair = [c.consumer({"group.protocol": "consumer"}, [name]) for name in (c.name, f"^{c.name}2.*")]
    sizes = eventually(lambda: [it.poll(0.01) or len(it.assignment()) for it in pair], lambda it: it == [2, 1])
    for consumer in pair:
        consumer.close()
    return sizes


@script
def change_of_protocol(c):
    c.create()
    c.send([b"a", b"b"])
    c.commit(1)
    return [c.read(1, {"group.protocol": protocol})[0].offset() for protocol in ("consumer", "classic", "consumer")]


@scripts(
    needs_id={"version": 5},
    short_session={"session_timeout": 100},
    unknown={"member_id": "x"},
    no_protocols={"protocols": []},
    no_group={"group_id": ""},
)
def join(c, case):
    return c.join(**case)["error_code"]


@script
def opaque_bytes(c):
    joined = c.join()
    member = {"member_id": joined["member_id"], "generation_id": joined["generation_id"]}
    synced = c.to_group("SyncGroup", 2, **member, assignments=[member | {"assignment": b"\xfe"}])
    other = c.join(protocols=[{"name": "b"}])["error_code"]
    return joined["generation_id"], joined["members"][0]["metadata"].hex(), synced["assignment"].hex(), other


@scripts(right={}, old_generation={"generation_id": 0}, stranger={"member_id": "x"})
def member(c, case):
    c.create()
    joined = c.join()
    own = {"member_id": joined["member_id"], "generation_id": joined["generation_id"]}
    c.to_group("SyncGroup", 2, **own)
    own |= case
    committed = c.commit(generation=own["generation_id"], member=own["member_id"]), c.commit()
    return c.to_group("Heartbeat", 2, **own)["error_code"], committed, c.to_group("LeaveGroup", 2, **own)["error_code"]


@scripts(metadata={"metadata": "é"}, long_metadata={"metadata": "x" * 5000}, unknown_partition={"index": 3})
def commit(c, case):
    c.create()
    error = c.commit(5, **case)
    found = c.to_group("OffsetFetch", 5, topics=[{"name": c.name, "partition_indexes": [0]}])
    return error, found["topics"][0]["partitions"]


def heartbeat(c, member, epoch, owned=None):
    """A heartbeat of KIP-848 that leaves out all that it may."""
    fields = dict.fromkeys(("subscribed_topic_names", "subscribed_topic_regex", "instance_id", "server_assignor"))
    fields |= {"member_id": member, "member_epoch": epoch, "rebalance_timeout": -1, "topic_partitions": owned}
    if epoch == 0:
        fields |= {"rebalance_timeout": 30_000, "subscribed_topic_names": [c.name], "topic_partitions": []}
    return c.to_group("ConsumerGroupHeartbeat", 1, **fields)


def beat_until_it_has(count, c, member, response):
    """Send heartbeats without owned partitions until the member is assigned so many."""
    for _ in range(20 * SECONDS):
        topics = (response["assignment"] or {}).get("topic_partitions", ())
        if response["assignment"] and sum(len(topic["partitions"]) for topic in topics) == count:
            break
        pause(0.05)
        response = heartbeat(c, member, response["member_epoch"])
    return response


@script
def omitted_partitions_are_not_given_up(c):
    c.create(2)
    first = beat_until_it_has(2, c, "first", heartbeat(c, "first", 0))
    heartbeat(c, "second", 0)
    told = beat_until_it_has(1, c, "first", first)
    silent = heartbeat(c, "first", told["member_epoch"])
    confirmed = heartbeat(c, "first", silent["member_epoch"], told["assignment"]["topic_partitions"])
    return [it["member_epoch"] > first["member_epoch"] for it in (told, silent, confirmed)]


@scripts(omitted={"owned": None}, empty={"owned": []})
def previous_epoch_with_partitions(c, case):
    c.create(2)
    first = beat_until_it_has(2, c, "first", heartbeat(c, "first", 0))
    heartbeat(c, "second", 0)
    told = beat_until_it_has(1, c, "first", first)
    heartbeat(c, "first", told["member_epoch"], owned=[])
    return heartbeat(c, "first", told["member_epoch"], **case)["error_code"]


@script
def delete_group(c):
    c.create()
    c.commit(3)
    (listed,) = outcome(c.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(c.name)])).topic_partitions
    is_listed = c.name in [it.group_id for it in c.admin.list_consumer_groups().result(SECONDS).valid]
    return listed.offset, is_listed, *(outcome(c.admin.delete_consumer_groups([c.name])) for _ in range(2))


# -- transactions


def begin(c, values=(b"a",)):
    producer = Producer(c.common | {"transactional.id": c.name, "retry.backoff.ms": 10})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    for value in values:
        producer.produce(c.name, value)
    producer.flush(SECONDS)
    return producer


@scripts(committed=("read_committed", 1), uncommitted=("read_uncommitted", 2))
def abort_and_read(c, case):
    c.create()
    producer = begin(c)
    producer.abort_transaction(SECONDS)
    producer.begin_transaction()
    producer.produce(c.name, b"b")
    producer.commit_transaction(SECONDS)
    return [(it.offset(), it.value().decode()) for it in c.read(case[1], {"isolation.level": case[0]})]


@script
def open_transaction(c):
    c.create()
    producer = begin(c)
    topics = [{"topic": c.name, "partitions": [{"partition_max_bytes": 999}]}]
    (found,) = exchange(c.leader(), "Fetch", 11, isolation_level=1, topics=topics)["responses"][0]["partitions"]
    latest = outcome(c.admin.list_offsets({TopicPartition(c.name, 0): OffsetSpec.latest()}, isolation_level=COMMITTED))
    producer.abort_transaction(SECONDS)
    return found["high_watermark"], found["last_stable_offset"], len(found["records"] or b""), latest.offset


@script
def zombie_is_fenced(c):
    c.create()
    zombie = begin(c)
    begin(c, [b"b"]).commit_transaction(SECONDS)
    try:
        zombie.commit_transaction(SECONDS)
    except KafkaException as error:
        return error.args[0].name(), c.read(1)[0].value().decode()
    return None


@scripts(commit="commit_transaction", abort="abort_transaction")
def offsets_in_a_transaction(c, case):
    c.create()
    c.send([b"a"])
    consumer, producer = c.consumer(), begin(c, ())
    consumer.poll(SECONDS)
    producer.send_offsets_to_transaction([TopicPartition(c.name, 0, 1)], consumer.consumer_group_metadata(), SECONDS)

    def fetch(*, is_stable=True):
        topics = [{"name": c.name, "partition_indexes": [0]}]
        (found,) = c.to_group("OffsetFetch", 7, topics=topics, require_stable=is_stable)["topics"][0]["partitions"]
        return found["error_code"], found["committed_offset"]

    before = fetch(), fetch(is_stable=False)
    getattr(producer, case)(SECONDS)
    consumer.close()
    return before, eventually(fetch, lambda it: not it[0])


@scripts(stable=True, any=False)
def all_offsets_during_a_transaction(c, case):
    """Partition 0 has a committed offset, 1 has one in the transaction, 2 has both, and 3 has none."""
    c.create(4)
    assert [c.commit(index=0), c.commit(index=2)] == [0, 0]
    consumer, producer = Consumer(c.common | {"group.id": c.name}), begin(c, ())
    staged = [TopicPartition(c.name, index, 2) for index in (1, 2)]
    producer.send_offsets_to_transaction(staged, consumer.consumer_group_metadata(), SECONDS)
    (topic,) = c.to_group("OffsetFetch", 7, topics=None, require_stable=case)["topics"]
    producer.abort_transaction(SECONDS)
    consumer.close()
    return sorted((it["partition_index"], it["error_code"], it["committed_offset"]) for it in topic["partitions"])


@script
def transaction_with_aiokafka(c):
    async def talk():
        producer = aiokafka.AIOKafkaProducer(bootstrap_servers=c.servers, transactional_id=c.name)
        async with producer, producer.transaction():
            await producer.send(c.name, b"a")
            await producer.send_offsets_to_transaction({aiokafka.TopicPartition(c.name, 0): 0}, c.name)

    c.create()
    asyncio.run(asyncio.wait_for(talk(), SECONDS))
    return c.read(1)[0].value().decode()


@script
def transaction_with_kafka_python(c):
    c.create()
    producer = kafka.KafkaProducer(bootstrap_servers=c.servers.split(","), transactional_id=c.name)
    producer.init_transactions()
    for value, end in ((b"a", producer.abort_transaction), (b"b", producer.commit_transaction)):
        producer.begin_transaction()
        producer.send(c.name, value).get(SECONDS)
        end()
    producer.close()
    return c.read(1)[0].value().decode()


# -- the other clients


@script
def with_kafka_python(c):
    c.create()
    servers = {"bootstrap_servers": c.servers.split(",")}
    producer = kafka.KafkaProducer(**servers, compression_type="gzip")
    offset = producer.send(c.name, b"a" * 200).get(SECONDS).offset
    producer.close()
    consumer = kafka.KafkaConsumer(
        c.name, **servers, group_id=c.name, auto_offset_reset="earliest", fetch_max_wait_ms=10
    )
    message = next(consumer)
    consumer.commit()
    committed = consumer.committed(kafka.TopicPartition(c.name, 0))
    consumer.close()
    return offset, len(message.value), committed


@script
def with_aiokafka(c):
    async def talk():
        async with aiokafka.AIOKafkaProducer(bootstrap_servers=c.servers, enable_idempotence=True) as producer:
            offset = (await producer.send_and_wait(c.name, b"a")).offset
        settings = {"group_id": c.name, "auto_offset_reset": "earliest", "fetch_max_wait_ms": 10}
        async with aiokafka.AIOKafkaConsumer(c.name, bootstrap_servers=c.servers, **settings) as consumer:
            message = await consumer.getone()
            await consumer.commit()
            return offset, message.value.decode(), await consumer.committed(aiokafka.TopicPartition(c.name, 0))

    c.create()
    return asyncio.run(asyncio.wait_for(talk(), SECONDS))
