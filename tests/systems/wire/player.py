"""Sends a sequence to a cluster with the brokers 0, 1 and 2, and takes ids and times out of the responses.

Each request waits until the one before it has had its whole effect, so that the same sequence gets the same responses.
"""

import json
import re
import socket
from collections import Counter
from contextlib import ExitStack
from itertools import count
from uuid import UUID

from logproof.model.log.records.batch import Batch, Compression, Producer, encode
from logproof.model.log.records.record import Record
from logproof.model.log.validation import split_batches
from logproof.systems.kafka_client.requests import errors_in, exchange
from tests.systems.wire.scripts import eventually

SECONDS = 20
OF_GROUPS = re.compile("Group|^Heartbeat|^Offset(Commit|Fetch|Delete)|TxnOffsetCommit")
OF_TRANSACTIONS = re.compile("ToTxn|EndTxn|InitProducerId|Transactions")
OF_THE_CONTROLLER = re.compile("Create|DeleteTopics|AlterConfigs")
LOCAL = {"host", "port", "cluster_id", "controller_id", "node_id", "log_dir", "total_bytes", "usable_bytes"}
"""The fields that have other values on each cluster."""
FOREIGN = re.compile(r"'(s\d+-\w|barrier|x|__\w+)'")
"""The names of other sequences, and of the cluster's own."""
PLACED = {"replica_nodes", "isr_nodes"}
IDENTIFYING = (
    *("name", "topic", "group_id", "transactional_id", "resource_name", "resource_type", "key", "member_id"),
    *("broker_id", "index", "partition", "partition_index"),
)


class Cluster(ExitStack):
    """Connections to the brokers. Each of the coordinators' topics must have one partition."""

    def __init__(self, servers):
        super().__init__()
        self.addresses = [(host, int(port)) for host, port in (it.split(":") for it in servers.split(","))]
        self.connections, self.numbers = {}, count()
        self.groups, self.transactions = (self.find_coordinator(kind) for kind in (0, 1))
        eventually(lambda: not self.ask(self.groups, "OffsetFetch", 3, {"group_id": "g"})["error_code"])
        init = {"transactional_id": "x", "transaction_timeout": 1000}
        eventually(lambda: not self.ask(self.transactions, "InitProducerId", 1, init)["error_code"])
        self.create("barrier")

    def ask(self, broker, api, version, fields):
        if broker not in self.connections:
            self.connections[broker] = self.enter_context(socket.create_connection(self.addresses[broker], SECONDS))
        try:
            return exchange(self.connections[broker], api, version, {"timeout": 1000 * SECONDS} | fields)
        except OSError as error:
            self.connections.pop(broker).close()
            return {"connection": "silent" if isinstance(error, TimeoutError) else "closed"}

    def find_coordinator(self, kind):
        fields = {"key": "k", "key_type": kind}
        return eventually(lambda: self.ask(0, "FindCoordinator", 2, fields), lambda it: not it["error_code"])["node_id"]

    def create(self, name):
        placed = [{"partition_index": index, "broker_ids": [0]} for index in (0, 1)]
        topic = {"name": name, "num_partitions": -1, "replication_factor": -1, "assignments": placed}
        (created,) = self.ask(0, "CreateTopics", 7, {"topics": [topic]})["topics"]
        assert not created["error_code"]
        self.wait_for_metadata()
        asked = {"replica_id": -1, "topics": [{"name": name, "partitions": [p | {"timestamp": -1} for p in placed]}]}
        eventually(lambda: not any(errors_in(self.ask(0, "ListOffsets", 1, asked))))
        return created["topic_id"]

    def wait_for_metadata(self):
        """Wait until the brokers that are asked have read a later change."""
        value, resource = str(10**7 + next(self.numbers)), {"resource_type": 2, "resource_name": "barrier"}
        change = resource | {"configs": [{"name": "max.message.bytes", "value": value}]}
        self.ask(0, "IncrementalAlterConfigs", 1, {"resources": [change]})
        asked = {"resources": [resource | {"configuration_keys": ["max.message.bytes"]}]}
        for broker in {0, self.groups, self.transactions}:
            eventually(lambda: value in str(self.ask(broker, "DescribeConfigs", 1, asked)))  # noqa: B023

    def play(self, sequence):
        """The responses, up to one that never comes."""
        player, responses = Player(self, f"s{next(self.numbers)}-"), []
        for step in sequence:
            responses.append(player.take_step(*step))
            if responses[-1].get("connection") == "silent":
                break
        return responses


class Player:
    """What a client of one sequence knows."""

    def __init__(self, cluster, prefix):
        self.cluster, self.prefix, self.sent, self.seen = cluster, prefix, Counter(), {}
        self.known = {f"${it}": prefix + it for it in "tungx"} | {"$other": "other", "$long": "m" * 5000}
        self.known |= {"$id$t": cluster.create(f"{prefix}t"), "$id$u": UUID(int=98), "$id$n": UUID(int=99)}
        self.known |= {"$member": "", "$generation": 0, "$producer": 8_000_000, "$epoch": 0, "$bytes": b"\xff"}

    def take_step(self, api, version, template):
        cluster = self.cluster
        if api == "ConsumerGroupHeartbeat" and not self.known["$member"]:
            self.known["$member"] = "first"
        self.count, fields = 0, self.filled(template)
        broker = cluster.groups if OF_GROUPS.search(api) else cluster.transactions if OF_TRANSACTIONS.search(api) else 0
        response = cluster.ask(broker, api, version, fields)
        if OF_THE_CONTROLLER.search(api):
            cluster.wait_for_metadata()
        elif api in ("EndTxn", "InitProducerId"):
            asked = {"transactional_ids": [self.known["$x"], self.known["$n"]]}
            eventually(lambda: "Prepare" not in str(cluster.ask(broker, "DescribeTransactions", 0, asked)))
        self.learn(api, fields, response)
        return self.normal(response)

    def learn(self, api, fields, response):
        known, errors = self.known, set(errors_in(response))
        if api == "JoinGroup" and errors <= {79}:
            known["$member"], known["$generation"] = response["member_id"], response["generation_id"]
        elif api == "JoinGroup" and errors == {25} and fields["member_id"] == known["$member"]:
            known["$member"] = ""
        elif errors or "connection" in response:
            pass
        elif api == "ConsumerGroupHeartbeat" and fields["member_id"] == known["$member"]:
            known["$generation"] = max(response["member_epoch"], 0)
        elif api in ("InitProducerId", "EndTxn") and response.get("producer_id", -1) >= 0:
            known["$producer"], known["$epoch"] = response["producer_id"], response["producer_epoch"]
            self.sent.clear()
        elif api == "Produce":
            self.sent[self.index] += self.count
        elif api == "CreateTopics" and not fields["validate_only"]:
            known["$id$u"] = next((it["topic_id"] for it in response["topics"] if it.get("topic_id")), known["$id$u"])

    def filled(self, value):
        if isinstance(value, list):
            return [self.filled(it) for it in value]
        if isinstance(value, dict):
            if "index" in value:
                self.index, self.known["$sequence"] = value["index"], self.sent[value["index"]]
            fields = {name: self.filled(it) for name, it in value.items()}
            return self.batch(**fields["$batch"]) if "$batch" in fields else fields
        if isinstance(value, str) and (found := re.fullmatch(r"(\$[a-z$]+)([-+]1)?", value)):
            return self.known[found[1]] + int(found[2]) if found[2] else self.known[found[1]]
        return value

    def batch(self, count, time, codec, damage, **stamp):
        producer = Producer(stamp["producer_id"], max(stamp["producer_epoch"], 0), stamp["sequence"]) if stamp else None
        records, self.count = [Record(n, time + n, b"k", b"v") for n in range(count)], count * bool(stamp)
        is_transactional = bool(stamp.get("is_transactional"))
        data = encode(Batch(0, records, -1, producer, Compression(codec), is_transactional=is_transactional))
        return {"crc": data[:-1] + bytes([data[-1] ^ 1]), "cut": data[:-3], "twice": data * 2}.get(damage, data)

    def numbered(self, kind, value):
        """The k-th id of a kind that the cluster has chosen."""
        ids = self.seen.setdefault(kind, {})
        return f"{kind} {ids.setdefault(value, len(ids))}"

    def order_of(self, item):
        """What orders the elements of an array in the same way on each cluster."""
        values = [item.get(key) for key in IDENTIFYING] if isinstance(item, dict) else item
        return repr(values).replace(self.prefix, "$")

    def normal(self, value, name=""):  # noqa: PLR0911
        if isinstance(value, dict):
            return {key: self.normal(it, key) for key, it in value.items() if key not in LOCAL}
        if isinstance(value, list) and name not in PLACED:
            own = [it for it in value if not FOREIGN.search(self.order_of(it))]
            found = [self.normal(it) for it in (own if name == "synonyms" else sorted(own, key=self.order_of))]
            return sorted(found, key=lambda it: it["producer_id"]) if name == "active_producers" else found
        if name == "records":
            headers = (header for header, _ in split_batches(value or b""))
            return [[it.base_offset, it.record_count, it.attributes, it.leader_epoch] for it in headers]
        if name in PLACED or name.endswith("error_message"):
            return len(value) if name in PLACED else bool(value)
        if name == "topic_id" and value not in self.known.values():
            return value and "another"
        if name == "leader_id":
            return min(value, 0)
        if (
            isinstance(value, UUID)
            or (name in ("member_id", "leader") and value)
            or (name == "producer_id" and value >= 0)
        ):
            return self.numbered(name.replace("leader", "member_id"), value)
        if isinstance(value, bytes | str):
            return value.hex() if isinstance(value, bytes) else value.replace(self.prefix, "$")
        return "now" if "time" in name and isinstance(value, int) and 10**12 < value < 10**13 else value


def differences(there, here, path=""):
    """The fields of a response that differ, each with both values."""
    if isinstance(there, dict) and isinstance(here, dict) and ("connection" in there) == ("connection" in here):
        if there.get("error_code") != here.get("error_code"):
            yield f"{path}.error_code: {there.get('error_code')} there, {here.get('error_code')} here"
        else:
            for key in {**there, **here}:
                yield from differences(there.get(key), here.get(key), f"{path}.{key}")
    elif path.endswith("configs") and there and here:
        theirs, ours = ({it["name"]: it for it in side} for side in (there, here))
        for key in {**theirs, **ours}:
            yield from differences(theirs.get(key), ours.get(key), f"{path}[{key}]")
    elif isinstance(there, list) and isinstance(here, list) and len(there) == len(here):
        for pair in zip(there, here, strict=True):
            yield from differences(*pair, path)
    elif there != here:
        yield f"{path}: {json.dumps(there)} there, {json.dumps(here)} here"
