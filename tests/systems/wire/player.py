"""Sends a sequence to a cluster with the brokers 0, 1 and 2.

Each request waits until the one before it has had its whole effect, so that the same sequence gets the same responses.
"""

import socket
from contextlib import ExitStack
from functools import partial
from itertools import count

from logproof.systems.blackbox.sequences import OF_GROUPS, OF_THE_CONTROLLER, OF_TRANSACTIONS, Player
from logproof.systems.kafka_client.requests import errors_in, exchange
from tests.systems.wire.scripts import eventually

SECONDS = 20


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
        prefix, responses = f"s{next(self.numbers)}-", []
        player = Player(prefix, self.create(f"{prefix}t"))
        for api, version, template in sequence:
            responses.append(player.take_step(api, template, partial(self.ask_and_wait, prefix, api, version)))
            if responses[-1].get("connection") == "silent":
                break
        return responses

    def ask_and_wait(self, prefix, api, version, fields):
        broker = self.groups if OF_GROUPS.search(api) else self.transactions if OF_TRANSACTIONS.search(api) else 0
        response = self.ask(broker, api, version, fields)
        if OF_THE_CONTROLLER.search(api):
            self.wait_for_metadata()
        elif api in ("EndTxn", "InitProducerId"):
            asked = {"transactional_ids": [f"{prefix}x", f"{prefix}n"]}
            eventually(lambda: "Prepare" not in str(self.ask(broker, "DescribeTransactions", 0, asked)))
        return response
