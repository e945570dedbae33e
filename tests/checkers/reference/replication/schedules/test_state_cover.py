"""The cluster takes every step of a small state graph, and refuses what the spec refuses; other clusters are caught."""

from __future__ import annotations

from functools import cache

import numpy as np
import pytest

from logproof.checkers.explore.liveness.fair_components import Graph
from logproof.checkers.reference.replication.schedules.state_cover import SMALL, StateCover, explore_and_cover
from logproof.model.cluster.controller import Controller, change
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.metadata import Records
from logproof.specs.language import Record
from logproof.specs.language.instance import Step, at
from logproof.specs.replication.small import messages as protocol

PRODUCE = Partition.produce


@cache
def tiny_cover(**bounds: int) -> StateCover:
    """A cover of one election and what may follow from it. Its graph is made in plain Python."""
    instance = at(protocol.SPEC, max_partition_epoch=1, max_leader_epoch=0, **bounds)
    steps = [instance.step(action, binding) for action in instance.actions for binding in action.bindings()]
    numbers: dict[Step, int] = {step: number for number, step in enumerate(steps)}
    states: list[Record] = list(instance.initial_states())
    known = {instance.encode(state): number for number, state in enumerate(states)}
    targets, labels, indptr = list[int](), list[int](), [0]
    for state in states:  # it grows
        for step, after in instance.steps(state):
            words = instance.encode(after)
            if words not in known:
                known[words] = len(states)
                states.append(after)
            targets.append(known[words])
            labels.append(numbers[step])
        indptr.append(len(targets))
    graph = Graph(np.array(indptr), np.array(targets), np.array(labels), np.array([0]), len(steps))
    return StateCover(instance.bounds, graph, steps)


@pytest.mark.parametrize(
    ("bounds", "figures"),
    [({}, (107, 236, 500, 3484)), ({"parked_fetches": 1, "acks_1": 1}, (127, 314, 746, 4108))],
)
def test_the_cluster_does_what_the_spec_does(bounds: dict[str, int], figures: tuple[int, ...]) -> None:
    cover = tiny_cover(**bounds)
    result = cover.run()
    assert result.violation is None
    assert result.met.all()
    assert (cover.graph.nodes, cover.graph.edges, result.steps, result.refused) == figures


def elect_again(controller: Controller, partition: int, leader: int) -> Records | None:
    """Elect a leader even if it leads already."""
    state = controller.metadata.partitions[partition]
    return (change(partition, state, state.isr, leader),) if leader in state.isr - controller.metadata.fenced else None


def note_epoch(broker: Replica, follower: int) -> None:
    """Refuse to add a follower to the ISR, but note an epoch for it."""
    broker.followers[follower].broker_epoch = 1


def produce_twice(partition: Partition, *arguments: int) -> bool:
    """Append two records instead of one."""
    return PRODUCE(partition, *arguments) and PRODUCE(partition, *arguments)


@pytest.mark.parametrize(
    ("method", "broken", "expected"),
    [
        ((Controller, "elect"), elect_again, ("spec", "controller_elect_leader(leader=0)", "the spec does not allow")),
        ((Replica, "expand_isr"), note_epoch, ("journal", "", "the cluster did not tell of a change")),
        ((Replica, "shrink_isr"), lambda *_: None, ("schedule", "leader_request_isr_shrink(0, 1)", "does not take")),
        ((Partition, "produce"), produce_twice, ("schedule", "", "it takes further steps")),
    ],
    ids=["accepts what is refused", "changes while it refuses", "refuses what is allowed", "takes two steps"],
)
def test_another_cluster_is_caught(
    monkeypatch: pytest.MonkeyPatch, method: tuple[type, str], broken: object, expected: tuple[str, str, str]
) -> None:
    cover = tiny_cover()
    monkeypatch.setattr(*method, broken, raising=False)
    result = cover.run()
    assert result.violation is not None
    assert result.plan is not None
    check, step, problem = expected
    assert (result.violation.check, result.violation.step) == (check, step)
    assert problem in result.violation.found


@pytest.mark.deep
@pytest.mark.parametrize("stride", [50, 1], ids=["a sample of the schedules", "all schedules"])
def test_the_cluster_takes_every_step_of_the_small_graph(stride: int) -> None:
    cover = explore_and_cover(at(protocol.SPEC, **SMALL))
    assert 1 < cover.graph.nodes < cover.graph.edges <= sum(map(len, cover.schedules))
    cover.schedules = list(cover.schedules)[::stride]
    result = cover.run()
    assert result.violation is None
    assert result.steps == sum(map(len, cover.schedules))
    assert result.met.mean() >= 1 / stride
    assert result.refused > 2_600_000 / stride
