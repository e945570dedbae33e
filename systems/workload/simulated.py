"""The workload of a recording, for the simulated reference cluster.

The cluster and its clients have the timeouts of those of `logproof record kafka`. If the clients are a consumer group,
one broker has the topic, and producers need no acknowledgement.

Left out: what the reference cluster doesn't have, such as a mix of clients with and without transactions. It is
refused. With transactions, producers write inputs, and processors turn each into an output.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from logproof.checkers.runs.known_switches import bugs_of
from logproof.checkers.runs.random_runs import names_of
from logproof.checkers.runs.scenarios.group_recording import KINDS as GROUP_FAULTS
from logproof.checkers.runs.scenarios.group_recording import GroupRecording, GroupWorkload, record_group
from logproof.checkers.runs.scenarios.planned_faults import PlannedFault
from logproof.checkers.runs.scenarios.questions import Settings
from logproof.checkers.runs.scenarios.recording import ClientRecording, Scenario, record_scenario
from logproof.checkers.runs.scenarios.transaction_recording import Mishaps, record_transactions
from logproof.checkers.verdict import UserError
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.settings import KAFKA
from logproof.model.cluster.settings import Settings as ClusterSettings
from logproof.model.deployment import System
from logproof.model.group.settings import Protocol
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.protocol import ACKS_ALL, OFFSETS_TOPIC, OUTPUT_TOPIC, TRANSACTIONS_TOPIC, Topic
from logproof.model.transactions.settings import TransactionSettings
from logproof.systems.workload.recipes import missing_parts
from logproof.systems.workload.schedule import draw_plan
from logproof.systems.workload.settings import Workload, check_acks

ACKS: Final = {"0": 0, "1": 1, "all": ACKS_ALL}
FETCH_SIZE: Final = 1000


def record_workload(workload: Workload, seed: int, mutant: str | None = None) -> ClientRecording | GroupRecording:
    """Record the history of a workload. Raises UserError if the simulated cluster lacks something for it."""
    missing = missing_parts(workload.as_json())
    if missing:
        raise UserError(f"the simulated cluster has no {missing[0]} yet; use Apache Kafka: logproof record kafka")
    if workload.transactional_share:
        shares = workload.abort_share, workload.crash_share, workload.takeover_share
        mishaps = Mishaps(*shares, delays_a_record=mutant is not None)
        return record_transactions(add_processors(scenario_of(workload), mutant), mishaps, seed)
    if workload.subscribe_share:
        return record_group(group_workload_of(workload), seed)
    return record_scenario(scenario_of(workload), seed)


def add_processors(scenario: Scenario, mutant: str | None) -> Scenario:
    """The same with two transactional ids in place of the consumers. With a bug, transactions have version 1."""
    cluster, (topic,) = scenario.system.cluster, scenario.system.cluster.topics
    if topic.unclean_leader_election_enable:
        raise UserError("--set unclean_elections=true: the simulated cluster has no transactions with them")
    group = GroupSettings(
        Protocol.CONSUMER, "server-uniform", "processors", session_timeout_ms=6000, heartbeat_interval_ms=500
    )
    transactions = TransactionSettings(
        version=2 if mutant is None else 1,
        topic=replace(topic, name=TRANSACTIONS_TOPIC, partitions=1),
        output_topic=replace(topic, name=OUTPUT_TOPIC),
        group=replace(group, enable_auto_commit=False, max_poll_records=4),
        transaction_timeout_ms=10_000,
        request_timeout_ms=2000,
        switches=bugs_of(mutant).transactions,
    )
    offsets = replace(topic, name=OFFSETS_TOPIC, partitions=1)
    cluster = replace(
        cluster, topics=transactions.topics_beside(topic, offsets), offsets_topic=offsets, transactions=transactions
    )
    return replace(scenario, system=System(cluster, scenario.system.producers, processors=("a", "b", "a", "b")))


def group_workload_of(workload: Workload) -> GroupWorkload:
    """The run of a simulated consumer group that corresponds to a workload."""
    faults = draw_plan(workload).faults
    for fault in faults:
        if fault.kind not in GROUP_FAULTS:
            raise UserError(f"--set fault_kinds={fault.kind}: simulated groups have only {', '.join(GROUP_FAULTS)}")
    brokers = replace(KAFKA, broker_heartbeat_interval_ms=500, broker_session_timeout_ms=6000)
    settings = Settings(
        members=workload.clients,
        partitions=workload.partitions,
        session_timeout_ms=6000,
        heartbeat_interval_ms=500,
        processing_ms=max(workload.pause_milliseconds_max, 10),
        auto_commit_interval_ms=1000,
        max_poll_records=workload.poll_records_max,
    )
    return GroupWorkload(
        settings,
        polls=max(round(workload.operations * workload.poll_share), 1),
        crashes=round(workload.operations * workload.crash_share),
        faults=tuple(
            PlannedFault(fault.kind, round(fault.after_operations * workload.poll_share), round(fault.seconds * 1000))
            for fault in faults
        ),
        brokers=brokers,
    )


def scenario_of(workload: Workload) -> Scenario:
    """The run of the simulated cluster that corresponds to a workload without a group."""
    consumers = min(max(round(workload.clients * workload.poll_share), 1), workload.clients - 1)
    producers = workload.clients - consumers
    sending = 1 - workload.poll_share
    check_acks(workload)
    producer = ProducerSettings(acks=ACKS[workload.acks], enable_idempotence=workload.idempotent)
    if workload.retries:
        try_ms = round(workload.timeout_seconds * 1000) // (workload.retries + 1)
        producer = replace(producer, request_timeout_ms=try_ms)
    names = names_of(workload.topics)
    topic = Topic(
        "", workload.partitions, workload.replication, workload.min_insync_replicas, workload.unclean_elections
    )
    cluster = ClusterSettings(
        workload.replication,
        tuple(replace(topic, name=name) for name in names),
        replica_lag_time_max_ms=5000,
        replica_fetch_backoff_ms=1000,
        replica_fetch_wait_max_ms=500,
        fetch_size=FETCH_SIZE,
        broker_heartbeat_interval_ms=500,
        broker_session_timeout_ms=6000,
    )
    return Scenario(
        System(cluster, (producer,) * producers, (ConsumerSettings("earliest", topics=tuple(names)),) * consumers),
        tuple(
            PlannedFault(fault.kind, round(fault.after_operations * sending), round(fault.seconds * 1000))
            for fault in draw_plan(workload).faults
        ),
        sends=max(round(workload.operations * sending), 1),
        records_at_once_max=workload.micro_operations_max,
        send_interval_ms=max(workload.pause_milliseconds_max // 2 // producers, 1),
    )
