"""Whether clients notice that a run went wrong: the brokers that may lack records are elected, one in each repetition.

A wrong step need not hurt anybody. Clients lose a record only if a replica that lacks it becomes leader. So the run is
repeated for each replica: all other brokers fail, this one is elected, and then the cluster heals. The history checkers
judge what clients have seen. They know nothing of the cluster.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from typing import Any

from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.formats.json_lines import read_json_lines
from logproof.checkers.runs.disks import storage_of
from logproof.checkers.runs.judged_run import Plan
from logproof.checkers.runs.judges.client_history import KEY
from logproof.checkers.runs.judges.convergence import pending
from logproof.checkers.runs.judges.ledger import records_of
from logproof.checkers.runs.users import Nobody
from logproof.checkers.simulation.choices import choices_from_seed
from logproof.checkers.simulation.world.faults import without_faults
from logproof.checkers.simulation.world.world import World
from logproof.model.cluster import events
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.observer import Observer
from logproof.model.cluster.partition import ALL, Partition
from logproof.model.log.records.encoded_batch import EncodedBatch

HEALING_EVENTS = 2000


class ClusterHistory(Observer):
    """The history of a partition without clients. A producer of its own sends each record, with acks=all."""

    def __init__(self) -> None:
        """Nothing was sent yet."""
        self.events: list[dict[str, Any]] = []
        self.acknowledged: set[int] = set()
        self.may_lose_records = False

    def add(self, process: int | str, type_: str, function: str, *arguments: object) -> None:
        """Add an event with one micro-operation."""
        self.events.append({"process": process, "type": type_, "f": function, "value": [[function, *arguments]]})

    def append(self, _partition: Partition, batch: EncodedBatch) -> None:
        """A producer has sent a record."""
        value = int(records_of([batch])[0].value or b"")
        self.add(value, "invoke", "send", KEY, value)

    def commit(self, _partition: Partition, batch: EncodedBatch) -> None:
        """The producer is told that its record is there; once."""
        (record,) = records_of([batch])
        if (value := int(record.value or b"")) not in self.acknowledged:
            self.acknowledged.add(value)
            self.add(value, "ok", "send", KEY, [record.offset, value])

    def elect_uncleanly(self, _partition: Partition) -> None:
        """Acknowledged records may be lost from now on."""
        self.may_lose_records = True

    def anomalies(self, partition: Partition) -> tuple[str, ...]:
        """What the history checkers say after a consumer has read everything."""
        if partition.state.leader is None or self.may_lose_records:
            return ()
        leader = partition.replicas[partition.state.leader]
        read = records_of(leader.log.read(0, ALL, leader.high_watermark))
        self.add("reader", "invoke", "poll")
        self.add("reader", "ok", "poll", {KEY: [[record.offset, int(record.value or b"")] for record in read]})
        lines = (json.dumps(event).encode() + b"\n" for event in self.events)
        return tuple(check_history(read_json_lines(lines, "the clients of the cluster"), CheckOptions()).forbidden)


def repeat_for_clients(plan: Plan) -> tuple[Cluster, ClusterHistory]:
    """The cluster after a run without clients, and what clients would have seen until then."""
    history, settings = ClusterHistory(), plan.settings.cluster
    cluster = Cluster(settings, history, storage_of(settings.disk))
    for event, now in plan.events:
        cluster.perform(event, now)
    return cluster, history


def check_clients(plan: Plan) -> str | None:
    """What clients may complain of after a run that has healed; None if they may not, or can't tell."""
    cluster, history = repeat_for_clients(plan)
    return None if pending(cluster) else ", ".join(history.anomalies(cluster.partitions[0])) or None


@dataclass(frozen=True, slots=True)
class Complaint:
    """What clients saw after a replica was elected."""

    elected: int
    anomalies: tuple[str, ...]


def complaint_after(plan: Plan) -> Complaint | None:
    """What clients complain about after a run, if any replica makes them complain."""
    for replica in range(plan.settings.cluster.brokers):
        anomalies = anomalies_after(plan, replica)
        if anomalies:
            return Complaint(replica, anomalies)
    return None


def anomalies_after(plan: Plan, elected: int) -> tuple[str, ...]:
    """What clients see when all brokers but one have failed after a run, and the cluster has healed."""
    cluster, history = repeat_for_clients(plan)
    cluster.use_one_controller()
    for number in range(len(cluster.brokers)):
        if number != elected:
            cluster.perform(events.Fence(number))
    for event in (events.Unfence(elected), events.Elect(0, elected), events.ReadMetadata(elected, ALL)):
        cluster.perform(event)  # before it can fetch what it lacks
    cluster.partitions[0].settings = replace(cluster.settings, one_step_per_event=False)
    world = World(cluster, Nobody(), without_faults(), choices_from_seed(0))
    while pending(cluster) is not None and len(world.plan) < HEALING_EVENTS:
        world.run(len(world.plan) + 100)
    return history.anomalies(cluster.partitions[0])
