"""What Apache Kafka's own controller has decided follows the spec `replication_messages`.

The decisions are recorded ones. Each run counts up to its first call that the spec leaves out, such as a reassignment.
The recording has no steps of brokers, so those that lead to an AlterPartition request are filled in here.
"""

from collections import Counter

import pytest

import logproof
from logproof.checkers.reference.replication.fuzzers.controller import calls
from tests.systems.apache_kafka.classes.traces import read_trace
from tests.systems.traces.long_traces import step


class LeftOut(Exception):
    """The spec has no step for a call."""


def fields_of(state):
    """The spec has the creation of a topic as an election, so its partition epochs are one higher."""
    partition = state.partitions[0]
    metadata = {"leader": partition.leader, "leader_epoch": partition.leader_epoch, "isr": partition.isr}
    controller = {"elr": partition.elr, "fenced": set(partition.replicas) - state.unfenced}
    return {"controller": controller, f"metadata[{partition.partition_epoch + 1}]": metadata}


class Run:
    """The steps of the first partition of one cluster."""

    def __init__(self, state):
        self.state = state
        self.min_isr = state.min_isr
        self.steps = [step("controller_elect_leader", fields_of(state), leader=state.partitions[0].leader)]
        self.read_epochs = Counter()
        self.fetchers = set()

    def follow(self, call, state):
        before = self.state.partitions[0]
        if isinstance(call, calls.DeleteTopic | calls.Configure | calls.SwitchElr | calls.Reassign | calls.FailDisk):
            raise LeftOut
        if not before.isr | before.elr and state.partitions[0].leader is not None:
            raise LeftOut  # without any candidate, Kafka elects the last known leader
        if isinstance(call, calls.Register):  # a broker that starts reads the whole metadata log
            self.read_epochs[call.broker] = state.partitions[0].partition_epoch + 1
        if getattr(call, "broker", None) in before.replicas:
            self.steps.append(self._step_of_broker(call, fields_of(state)))
        elif state.partitions[0] != before and isinstance(call, calls.Elect) and not call.is_unclean:
            self.steps.append(step("controller_elect_leader", fields_of(state)))
        elif state.partitions[0] != before:
            self.steps += self._request(call, before)
            self.steps.append(step("controller_alter_partition", fields_of(state), leader=call.leader))
        self.state = state

    @staticmethod
    def _step_of_broker(call, fields):
        match call:
            case calls.ExpireSession() | calls.ShutDown():
                return step("controller_fence", fields, replica=call.broker)
            case calls.Heartbeat():
                return step("controller_unfence", fields, replica=call.broker)
        return step("broker_restart" if call.is_clean else "broker_restart_uncleanly", fields, replica=call.broker)

    def _request(self, call, before):
        """The logs stay empty, so a leader can't remove a follower that has fetched in its epoch."""
        if not isinstance(call, calls.AlterPartition) or len(before.isr ^ set(call.isr)) != 1:
            raise LeftOut
        (follower,) = before.isr ^ set(call.isr)
        pair = {"leader": call.leader, "follower": follower}
        if follower in before.isr and (follower, before.leader_epoch) in self.fetchers:
            raise LeftOut
        steps = []
        for replica in pair.values():
            if self.read_epochs[replica] <= before.partition_epoch:
                self.read_epochs[replica] = before.partition_epoch + 1
                steps.append(step("broker_read_metadata", replica=replica, partition_epoch=self.read_epochs[replica]))
        if follower in before.isr:
            return [*steps, step("leader_request_isr_shrink", **pair)]
        self.fetchers.add((follower, before.leader_epoch))
        steps += [step("follower_fetch", follower=follower), step("leader_handle_fetch", **pair)]
        return [*steps, step("leader_request_isr_expand", **pair)]


def recorded_runs():
    runs = []
    run = None
    for call, state in read_trace("controller", tuple[calls.AnyCall, calls.State]):
        if isinstance(call, calls.Begin):
            run = None
            is_new = True
        elif isinstance(call, calls.CreateTopic) and is_new:
            run = Run(state)
            runs.append(run)
            is_new = False
        elif run is not None:
            try:
                run.follow(call, state)
            except LeftOut:
                run = None
    return runs


def check(run):
    replicas = len(run.state.partitions[0].replicas)
    bounds = {"replicas": replicas, "min_insync_replicas": min(run.min_isr, replicas)}
    (result,) = logproof.check_trace(run.steps, "replication_messages", **bounds).specs
    return result


@pytest.mark.deep
def test_the_spec_allows_the_decisions():
    counts = Counter()
    for run in recorded_runs():
        result = check(run)
        assert result.verdict == "holds", result.mismatch
        counts.update(result.actions)
    assert min(counts[name] for name in counts if name.startswith("controller_") and "readd" not in name) > 10


def test_a_decision_that_forgets_the_elr_is_refused():
    def elr_of(line):
        return line.get("state", {}).get("controller", {}).get("elr")

    run = next(run for run in recorded_runs() if any(map(elr_of, run.steps)))
    assert check(run).verdict == "holds"
    next(filter(elr_of, run.steps))["state"]["controller"]["elr"] = []
    assert check(run).mismatch.field == "controller.elr"
