"""The history of a group's consumers blames nobody for what Kafka allows, and shows what it forbids."""

from __future__ import annotations

import pytest

from logproof.checkers.runs.judges.group_history import HistoryWriter, complaints_of
from logproof.checkers.runs.judges.ledger import Ledger
from logproof.model.client.classic_member import ClassicMember
from logproof.model.client.consumer_protocol_member import ConsumerProtocolMember
from logproof.model.client.fetcher import ConsumedRecord, Records
from logproof.model.client.group_member import GroupMember, Identity
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.settings import Settings as ClusterSettings
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import Error, OffsetCommitRequest, OffsetCommitResponse, PartitionOffset
from tests.model.client.answers import new_fetcher

COOPERATIVE = Settings(protocol=Protocol.COOPERATIVE)


def new_history() -> HistoryWriter:
    """The history of a group whose topic has one partition."""
    ledger = Ledger()
    Cluster(ClusterSettings(), ledger)
    return HistoryWriter(ledger)


def owner(history: HistoryWriter, client: int, member: int, generation: int) -> ClassicMember:
    """A consumer that has got partition 0 in a generation."""
    consumer = ClassicMember(Identity(client, range(member, 99), client), COOPERATIVE, history, new_fetcher())
    consumer.member_id, consumer.generation, consumer.owned = member, generation, 1
    history.take(consumer, 1)
    return consumer


def commit(consumer: ClassicMember, number: int, offset: int, error: Error = Error.NONE) -> None:
    """Send a commit, and get its answer."""
    history, request = (
        consumer.observer,
        OffsetCommitRequest(consumer.member_id, None, consumer.generation, (PartitionOffset(0, offset),)),
    )
    history.send(consumer, number, request)
    history.receive(consumer, number, request, OffsetCommitResponse(error))


def test_a_static_member_restarts_in_an_older_generation() -> None:
    """The coordinator has died before anybody got partitions in generation 5, so the new one returns to 2."""
    history = new_history()
    old = owner(history, client=200, member=0, generation=2)
    old.generation = 5
    commit(old, 1, offset=25)
    history.stop(old)
    commit(owner(history, client=200, member=1, generation=2), 2, offset=25)
    assert complaints_of(history, is_drained=False) == []


def test_a_former_owner_commits_after_the_next_one() -> None:
    history = new_history()
    old = owner(history, client=200, member=0, generation=2)
    history.lose(old, 1)
    commit(owner(history, client=201, member=1, generation=3), 1, offset=25)
    commit(old, 2, offset=25)
    assert "zombie_write" in complaints_of(history, is_drained=False)


@pytest.mark.parametrize(("position", "complaints"), [(38, []), (39, ["records were read after the last commit"])])
def test_the_last_commit_is_the_last_that_was_sent(position: int, complaints: list[str]) -> None:
    """It is refused, and an earlier one is answered later. The consumer may only not read after it."""
    history = new_history()
    consumer = owner(history, client=200, member=0, generation=2)
    commit(consumer, 1, offset=38, error=Error.ILLEGAL_GENERATION)
    consumer.committed = {0: 26}
    consumer.fetcher.add(0, position)
    history.hand_over(consumer, 1)
    assert history.complaints == complaints


def test_records_that_nobody_has_polled_are_missed_in_the_end() -> None:
    history = new_history()
    history.produce(0, 0)
    assert [*complaints_of(history, is_drained=False)] == []
    assert [*complaints_of(history, is_drained=True)] == ["unseen"]


@pytest.mark.parametrize("kind", [ClassicMember, ConsumerProtocolMember])
def test_a_consumer_that_dies_has_not_processed_the_records_of_its_last_poll(kind: type[GroupMember]) -> None:
    history = new_history()
    consumer = kind(Identity(200, range(99), None), Settings(), history, new_fetcher())
    consumer.add_partitions(1)
    history.poll(consumer, [Records(0, (ConsumedRecord(0, b""),))])
    consumer.stop()
    history.poll(consumer, [])
    assert [event.type for event in history.events if event.function == "poll"] == ["invoke"]
