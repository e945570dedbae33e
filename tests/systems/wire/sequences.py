"""Strategies for sequences of requests, valid and nearly valid, in every version that the brokers offer.

A step is [API, version, fields], as JSON. Fields that its version lacks are dropped. Texts that begin with `$` stand
for what differs between clusters; see `player`. The topic $t has two partitions on broker 0, $u may be created, and
$n never exists.
"""

from hypothesis import strategies as st

from logproof.systems.wire.apis.table import APIS
from logproof.systems.wire.settings import TOPIC_SETTINGS

VERSIONS = {api.name: range(api.highest, api.lowest - 1, -1) for api in APIS.values()}


def is_constant(template):
    parts = template.values() if isinstance(template, dict) else template if isinstance(template, list) else ()
    return not isinstance(template, st.SearchStrategy) and all(map(is_constant, parts))


def strategy_of(template):
    """Only what varies is drawn."""
    if is_constant(template):
        return st.just(template)
    if isinstance(template, dict):
        drawn = {name: strategy_of(it) for name, it in template.items() if not is_constant(it)}
        return st.tuples(*drawn.values()).map(lambda values: template | dict(zip(drawn, values, strict=True)))
    return st.tuples(*map(strategy_of, template)).map(list) if isinstance(template, list) else template


def any_of(*templates):
    if all(map(is_constant, templates)):
        return st.sampled_from(templates)
    return st.sampled_from([*map(strategy_of, templates)]).flatmap(lambda it: it)


def mostly(usual, *others):
    """The usual value in seven of eight cases."""
    return any_of(*[usual if is_constant(usual) else strategy_of(usual)] * 7 * len(others), *others)


def some(template):
    return mostly([template], [], [template, template], [template, template])


def topic(usual="$t", **fields):
    """A topic under all the names that requests have for it."""
    names = mostly(usual, "$n").map(lambda it: {"name": it, "topic": it, "topic_id": f"$id{it}"})
    return st.tuples(names, strategy_of(fields)).map(lambda pair: pair[0] | pair[1])


def partition(**fields):
    indexes = INDEX.map(lambda it: dict.fromkeys(("index", "partition", "partition_index"), it))
    return st.tuples(indexes, strategy_of(fields)).map(lambda pair: pair[0] | pair[1])


def produce(transactional_id=None, **batch):
    own = {"count": any_of(1, 2), "time": mostly(1000, 2000, 1 << 50), "codec": mostly(0, 1, 4)}
    records = {"$batch": own | {"damage": mostly("", "crc", "cut", "twice")} | batch}
    data = [topic(partition_data=[partition(records=records)])]
    acks = mostly(-1, 1) if "is_transactional" in batch else mostly(-1, 1, 2)
    return {"transactional_id": transactional_id, "acks": acks, "timeout": 30_000, "topic_data": data}


def offsets():
    metadata = mostly("", "m", None, "$long")
    fields = {"committed_offset": mostly(1, 5, -1), "committed_leader_epoch": mostly(-1, 0)}
    return [topic(partitions=some(partition(**fields, committed_metadata=metadata)))]


BOOL, INDEX, EPOCH = st.booleans(), mostly(0, 1, 1, 2, -1), mostly(-1, 0, 1)
GROUP, ID, NAME = mostly("$g", "$n", ""), mostly("$x", "$n"), mostly("$u", "$t", "$n", "a b")
PRODUCER = {"producer_id": mostly("$producer", 9_000_000), "producer_epoch": mostly("$epoch", "$epoch-1", "$epoch+1")}
MEMBER = {"member_id": mostly("$member", "stranger"), "group_instance_id": mostly(None, "i")}
GENERATION = mostly("$generation", "$generation-1", "$generation+1", -1)
CONFIG = any_of(
    {"name": "retention.ms", "value": mostly("5000000000000", "-2", "x", None)},
    {"name": "cleanup.policy", "value": any_of("compact", "delete", "compact,delete", "x", "")},
    {"name": "max.message.bytes", "value": any_of("70", "2000000", "-1")},
    {
        "name": st.sampled_from([*TOPIC_SETTINGS, "unknown"]),
        "value": any_of("1", "0", "-1", "-2", "true", "false", "2000000"),
    },
)
OF_LOGS = any_of(
    {"name": "message.timestamp.type", "value": "LogAppendTime"},
    {"name": "cleanup.policy", "value": any_of("compact", "compact,delete")},
    {"name": "min.insync.replicas", "value": any_of("1", "3")},
)
PLACED = any_of([1], [2], [1, 1], [7], [], [2, 0])
CREDENTIAL = strategy_of({"name": mostly("$u", ""), "mechanism": mostly(any_of(1, 2), 0, 3)})
RESOURCE = {"resource_type": mostly(2, 0), "resource_name": NAME}
FETCHED = [topic(partition_indexes=some(INDEX))]
READING = {
    "Fetch": {
        "max_wait": 0,
        "min_bytes": any_of(0, 1, 9999),
        "max_bytes": mostly(9999, 1, 0),
        "isolation_level": any_of(0, 1),
        "topics": [
            topic(
                partitions=[
                    partition(
                        fetch_offset=mostly(0, 1, 2, 99, -1),
                        current_leader_epoch=EPOCH,
                        partition_max_bytes=mostly(9999, 1, 0),
                    )
                ]
            )
        ],
    },
    "ListOffsets": {
        "replica_id": -1,
        "isolation_level": any_of(0, 1),
        "topics": [
            topic(
                partitions=some(
                    partition(timestamp=any_of(-1, -2, -3, -4, -5, -6, 0, 1001), current_leader_epoch=EPOCH)
                )
            )
        ],
    },
    "DescribeProducers": {"topics": FETCHED},
    "DeleteRecords": {"topics": [topic(partitions=some(partition(offset=any_of(1, 1, 2, -1, 0, 99, -2))))]},
}
OF_OFFSETS = {
    "OffsetFetch": {
        "group_id": GROUP,
        "topics": FETCHED,
        "groups": [{"group_id": GROUP, "topics": mostly(FETCHED, None, None)}],
        "require_stable": BOOL,
    },
    "OffsetDelete": {"group_id": GROUP, "topics": [topic(partitions=some(partition()))]},
    "DeleteGroups": {"groups_names": some(GROUP)},
    "DescribeGroups": {"groups": [GROUP], "include_authorized_operations": BOOL},
    "ConsumerGroupDescribe": {"group_ids": [GROUP], "include_authorized_operations": BOOL},
    "ListGroups": {"states_filter": mostly([], ["Stable"], ["empty"]), "types_filter": mostly([], ["classic"])},
}
COMMIT = {"group_id": mostly("$g", "$n"), **MEMBER, "generation_id_or_member_epoch": GENERATION, "topics": offsets()}
INIT = {"transaction_timeout": mostly(600_000, 0, 900_001), "producer_id": -1, "producer_epoch": -1}
ADD = {"transactional_id": ID, **PRODUCER, "topics": [topic(partitions=mostly([INDEX], [INDEX, INDEX]))]}
SEQUENCE = mostly("$sequence", 0, 7)
SOUND = {"damage": "", "time": 1000}
"""Apache Kafka begins a transaction even for a batch that it refuses, or for no partitions. No response shows that."""

THEMES = {
    "records": {
        "InitProducerId": INIT | {"transactional_id": None},
        "Produce": any_of(produce(), produce(**PRODUCER, sequence=SEQUENCE)),
        **READING,
        "OffsetForLeaderEpoch": {
            "replica_id": -1,
            "topics": [topic(partitions=[partition(leader_epoch=mostly(0, -1, 1), current_leader_epoch=EPOCH)])],
        },
        "IncrementalAlterConfigs": {
            "resources": [{"resource_type": 2, "resource_name": "$t", "configs": [OF_LOGS]}],
            "validate_only": 0,
        },
        "DescribeLogDirs": {"topics": [topic(partitions=some(INDEX))]},
    },
    "transactions": {
        "InitProducerId": mostly(
            INIT | {"transactional_id": mostly("$x", "")}, INIT | PRODUCER | {"transactional_id": ID}
        ),
        "AddPartitionsToTxn": {f"v3_and_below_{name}": it for name, it in ADD.items()},
        "Produce": produce(mostly("$x", None), **PRODUCER, sequence=SEQUENCE, is_transactional=mostly(1, 0), **SOUND),
        "AddOffsetsToTxn": {"transactional_id": ID, **PRODUCER, "group_id": "$g"},
        "TxnOffsetCommit": {"transactional_id": ID, **PRODUCER, "group_id": "$g", "topics": offsets()},
        "EndTxn": {"transactional_id": ID, **PRODUCER, "committed": BOOL},
        **READING,
        "OffsetFetch": OF_OFFSETS["OffsetFetch"],
        "DescribeTransactions": {"transactional_ids": [mostly("$x", "$n", "")]},
        "ListTransactions": {
            "state_filters": mostly([], ["Ongoing"], ["x"]),
            "producer_id_filters": mostly([], ["$producer"]),
        },
    },
    "classic groups": {
        "JoinGroup": {
            "group_id": mostly("$g", ""),
            **MEMBER,
            "session_timeout": mostly(600_000, 100),
            "rebalance_timeout": 600_000,
            "protocol_type": mostly("mine", "other", ""),
            "protocols": mostly([{"name": "a", "metadata": "$bytes"}], [{"name": "b"}, {"name": "a"}], []),
        },
        "SyncGroup": {
            "group_id": GROUP,
            **MEMBER,
            "generation_id": GENERATION,
            "protocol_type": mostly("mine", None, "other"),
            "protocol_name": mostly("a", None, "b"),
            "assignments": mostly([{"member_id": "$member", "assignment": "$bytes"}], []),
        },
        "Heartbeat": {"group_id": GROUP, **MEMBER, "generation_id": GENERATION},
        "OffsetCommit": COMMIT,
        "LeaveGroup": {"group_id": GROUP, **MEMBER, "members": some(MEMBER)},
        **OF_OFFSETS,
    },
    "consumer groups": {
        "ConsumerGroupHeartbeat": {
            "group_id": mostly("$g", ""),
            "member_id": mostly("$member", "$other"),
            "member_epoch": mostly("$generation", 0, -1, -2, "$generation+1"),
            "instance_id": mostly(None, "i", ""),
            "rebalance_timeout": mostly(600_000, -1),
            "subscribed_topic_names": mostly(["$t"], None, ["$n"], []),
            "server_assignor": mostly(None, "uniform", "x"),
            "topic_partitions": mostly([], None, [{"topic_id": "$id$t", "partitions": [0, 1]}]),
        },
        "OffsetCommit": COMMIT,
        **OF_OFFSETS,
    },
    "topics": {
        "CreateTopics": {
            "topics": some(
                {"name": mostly("$u", "$t", "a b", ""), "configs": any_of([], [CONFIG])}
                | {"num_partitions": mostly(-1, 2, 0, -2), "replication_factor": mostly(-1, 1, 0, 4)}
                | {
                    "assignments": mostly(
                        [],
                        [{"partition_index": mostly(0, 1), "broker_ids": PLACED}],
                        [{"partition_index": index, "broker_ids": PLACED} for index in (0, 1)],
                    )
                }
            ),
            "validate_only": mostly(0, 1),
        },
        "IncrementalAlterConfigs": {
            "resources": some(
                RESOURCE | {"configs": some(st.builds(dict, CONFIG, config_operation=mostly(0, 1, 2, 3)))}
            ),
            "validate_only": mostly(0, 1),
        },
        "DescribeConfigs": {
            "resources": [RESOURCE | {"configuration_keys": any_of(None, ["retention.ms", "cleanup.policy", "x"])}],
            "include_synonyms": BOOL,
        },
        "AlterConfigs": {"resources": some(RESOURCE | {"configs": some(CONFIG)}), "validate_only": mostly(0, 1)},
        "CreatePartitions": {
            "topics": some(
                {"name": NAME, "count": mostly(3, 1, 0), "assignments": any_of(None, [{"broker_ids": PLACED}])}
            ),
            "validate_only": mostly(0, 1),
        },
        "Metadata": {
            "topics": some(
                any_of({"name": NAME}, {"name": "$t", "topic_id": "$id$t"}, {"name": "", "topic_id": "$id$n"})
            ),
            "allow_auto_topic_creation": BOOL,
            "include_topic_authorized_operations": BOOL,
            "include_cluster_authorized_operations": BOOL,
        },
        "DescribeTopicPartitions": {
            "topics": [{"name": NAME}, {"name": "$t"}],
            "response_partition_limit": any_of(2000, 1, 2),
            "cursor": mostly(
                None, {"topic_name": "$t", "partition_index": 1}, {"topic_name": "$u", "partition_index": -1}
            ),
        },
        "DeleteTopics": {
            "topic_names": some(NAME),
            "topics": some(any_of({"name": NAME}, {"name": None, "topic_id": any_of("$id$u", "$id$n", None)})),
        },
        "ElectLeaders": {"election_type": any_of(0, 1), "topic_partitions": [topic(partitions=[INDEX])]},
        "AlterPartitionReassignments": {
            "topics": [topic(partitions=[partition(replicas=mostly(PLACED, None))])],
            "allow_replication_factor_change": mostly(1, 0),
        },
        "AlterUserScramCredentials": {
            "deletions": mostly([], [CREDENTIAL]),
            "upsertions": some(
                st.builds(
                    dict,
                    CREDENTIAL,
                    iterations=mostly(4096, 1, 99_999),
                    salt=st.just("$bytes"),
                    salted_password=st.just("$bytes"),
                )
            ),
        },
        "DescribeUserScramCredentials": {"users": mostly([{"name": "$u"}], [{"name": "$u"}] * 2, [{"name": "$n"}])},
        "ListPartitionReassignments": {"topics": mostly(None, FETCHED)},
        "DescribeCluster": {"include_cluster_authorized_operations": BOOL, "endpoint_type": mostly(1, 2, 3)},
        "FindCoordinator": {"key": GROUP, "key_type": mostly(0, 1, 1), "coordinator_keys": some(GROUP)},
        "ListConfigResources": {"resource_types": any_of([2], [4], [4, 8], [3])},
        "SaslHandshake": {"mechanism": "PLAIN"},
        "SaslAuthenticate": {},
    },
}
"""Templates of requests that belong together. A sequence begins with the first few, and goes on with any."""


def sequences_of(theme):
    steps = [strategy_of([api, st.sampled_from(VERSIONS[api]), fields]) for api, fields in THEMES[theme].items()]
    beginnings = st.integers(1, 3).flatmap(lambda count: st.tuples(*steps[:count]))
    rests = st.lists(st.one_of(*steps, *steps[:3]), min_size=1, max_size=16)
    return st.tuples(beginnings, rests, rests).map(lambda parts: [step for part in parts for step in part])
