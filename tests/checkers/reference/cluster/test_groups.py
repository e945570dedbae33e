"""The history of a group's consumers blames nobody for what Kafka allows, and shows what it forbids."""

from __future__ import annotations

from functools import partial

import pytest

from logproof.checkers.reference.cluster.checks import anomalies
from logproof.checkers.reference.rebalancing.checks.groups import Groups
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.client.classic_member import ClassicMember
from logproof.model.client.consumer_protocol_member import ConsumerProtocolMember
from logproof.model.client.fetcher import ConsumedRecord, Records
from logproof.model.client.group_member import GroupMember, Identity
from logproof.model.cluster.partition import batch_of
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import (
    NO_OFFSET,
    Error,
    OffsetCommitRequest,
    OffsetCommitResponse,
    OffsetFetchRequest,
    OffsetFetchResponse,
    PartitionOffset,
    RequestId,
)
from logproof.simulator import cluster_with
from tests.model.client.responses import new_fetcher

COOPERATIVE = Settings(protocol=Protocol.COOPERATIVE)


class Watched:
    """The checks of a group whose topic has one partition. `observer` is what its members tell."""

    def __init__(self, **group):
        self.simulation = Simulation(Scenario(cluster_with("t", members=2, **group), checks=(Groups,)))
        self.check = self.simulation.check(Groups)
        self.observer, self.history = self.check.observe_group("g"), self.check.groups["g"].history

    def found(self, *, is_drained=False):
        return [it.property for it in (*self.simulation.violations, *self.check.finish(is_drained=is_drained))]


def owner(history, client: int, member: int, generation: int) -> ClassicMember:
    """A consumer that has got partition 0 in a generation."""
    consumer = ClassicMember(Identity(client, range(member, 99), client), COOPERATIVE, history, new_fetcher())
    consumer.member_id, consumer.generation, consumer.owned = member, generation, 1
    history.take(consumer, 1)
    return consumer


def commit(consumer: ClassicMember, number: int, offset: int, error: Error = Error.NONE) -> None:
    """Send a commit, and get its response."""
    history, request = (
        consumer.observer,
        OffsetCommitRequest(consumer.member_id, None, consumer.generation, (PartitionOffset(0, offset),)),
    )
    history.send(consumer, number, request)
    history.receive(consumer, number, request, OffsetCommitResponse(error))


def test_a_static_member_restarts_in_an_older_generation() -> None:
    """The coordinator has died before anybody got partitions in generation 5, so the new one returns to 2."""
    group = Watched()
    history = group.observer
    old = owner(history, client=200, member=0, generation=2)
    old.generation = 5
    commit(old, 1, offset=25)
    history.stop(old)
    commit(owner(history, client=200, member=1, generation=2), 2, offset=25)
    assert group.found() == []


def test_a_former_owner_commits_after_the_next_one() -> None:
    group = Watched()
    history = group.observer
    old = owner(history, client=200, member=0, generation=2)
    history.lose(old, 1)
    commit(owner(history, client=201, member=1, generation=3), 1, offset=25)
    commit(old, 2, offset=25)
    assert "zombie_write" in group.found()


@pytest.mark.parametrize(
    ("protocol", "end", "is_allowed"),
    [(Protocol.CONSUMER, "lose", True), (Protocol.CONSUMER, "revoke", False), (Protocol.COOPERATIVE, "lose", False)],
)
def test_a_commit_arrives_after_its_member_has_got_the_partition_again(protocol, end, is_allowed):
    """Nobody else has had the partition. A classic group refuses the old generation."""
    group = Watched(protocol=protocol.value)
    history = group.observer
    old = owner(history, client=200, member=0, generation=2)
    late = OffsetCommitRequest(0, None, 2, (PartitionOffset(0, 5),))
    history.send(old, 1, late)
    history.receive(old, 1, late, None)
    getattr(history, end)(old, 1)
    commit(new := owner(history, client=200, member=0, generation=8), 2, offset=25)
    history.accept_commit(RequestId(200, 1))
    history.send(new, 3, fetch := OffsetFetchRequest(0, 8, 1))
    history.receive(new, 3, fetch, OffsetFetchResponse(Error.NONE, late.offsets))
    assert ("offsets_are_linearizable" not in group.found()) == is_allowed
    assert list(group.simulation.state.expected_stalls) == ["the offsets of group g in t-0"] * is_allowed


def test_offsets_that_the_checker_cannot_decide_are_not_examined(monkeypatch):
    monkeypatch.setattr(anomalies, "CheckOptions", partial(anomalies.CheckOptions, steps_max=1))
    group = Watched()
    consumer = owner(group.observer, client=200, member=0, generation=2)
    for number in range(6):
        commit(consumer, number, offset=25 + number % 2, error=Error.NOT_COORDINATOR)
    for number in range(6, 12):
        fetch_offset(consumer, number, 25 + number % 2)
    assert group.found() == []
    assert "whether each committed offset is one register" in [it.what for it in group.simulation.result.gaps]


def fetch_offset(consumer, number, offset):
    request, response = OffsetFetchRequest(0, 2, 1), OffsetFetchResponse(Error.NONE, (PartitionOffset(0, offset),))
    consumer.observer.send(consumer, number, request)
    consumer.observer.receive(consumer, number, request, response)


@pytest.mark.parametrize(
    ("steps", "is_allowed"),
    [
        ("commit delete none", True),
        ("commit expire none commit some", True),
        ("commit none delete", False),
        ("commit delete none commit none", False),
        ("commit delete none some", False),
        ("commit expire_early none", False),
        ("commit expire_another none", False),
    ],
)
def test_a_deletion_explains_one_loss_of_an_offset_after_it(steps, is_allowed):
    group = Watched()
    consumer = owner(group.observer, client=200, member=0, generation=2)
    actions = {
        "commit": lambda number: commit(consumer, number, offset=25),
        "some": lambda number: fetch_offset(consumer, number, 25),
        "none": lambda number: fetch_offset(consumer, number, NO_OFFSET),
        "delete": lambda _: group.observer.delete_offsets([0]),
        "expire": lambda _: group.observer.expire(1, [0]),
        "expire_another": lambda _: group.observer.expire(1, [1]),
        "expire_early": lambda _: group.observer.expire(0, [0]),
    }
    for number, step in enumerate(steps.split()):
        actions[step](number)
    assert ("offsets_are_linearizable" not in group.found(), group.simulation.state.expected_stalls) == (is_allowed, {})


def test_records_that_nobody_has_polled_are_missed_in_the_end() -> None:
    group = Watched()
    group.history.produce(group.simulation.cluster.partitions[0], batch_of(0).at(0, 0))
    assert group.found() == []
    assert group.found(is_drained=True) == ["unseen"]


@pytest.mark.parametrize("kind", [ClassicMember, ConsumerProtocolMember])
def test_a_consumer_that_dies_has_not_processed_the_records_of_its_last_poll(kind: type[GroupMember]) -> None:
    group = Watched()
    history = group.observer
    consumer = kind(Identity(200, range(99), None), Settings(), history, new_fetcher())
    consumer.add_partitions(1)
    history.poll(consumer, [Records(0, (ConsumedRecord(0, b""),))])
    consumer.stop()
    history.poll(consumer, [])
    assert [event.type for _, event in group.history.recorder.events() if event.function == "poll"] == ["invoke"]
