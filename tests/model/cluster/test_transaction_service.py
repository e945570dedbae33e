"""Transactions on brokers, while followers lag, messages are lost, and leaders change."""

import pytest

from logproof.model.cluster.events import CleanLog, Fence
from logproof.model.events import CONTROLLER
from logproof.model.log.records.batch import Producer
from logproof.model.log.records.control import ControlType, EndTransaction
from logproof.model.protocol import (
    NO_EPOCH,
    NO_GENERATION,
    NO_MEMBER,
    NO_OFFSET,
    NO_PRODUCER_ID,
    OFFSETS_TOPIC,
    TRANSACTIONS_TOPIC,
    AddPartitionsToTxnRequest,
    DeleteGroupRequest,
    EndTxnRequest,
    Error,
    FetchPartition,
    FetchRequest,
    InitTransactionsRequest,
    OffsetCommitRequest,
    OffsetDeleteRequest,
    OffsetFetchRequest,
    PartitionOffset,
    Topic,
    TransactionalProduceRequest,
    TxnOffsetCommitRequest,
)
from logproof.model.transactions.settings import TransactionSettings
from tests.model.brokers import LONG_MS, Brokers

pytestmark = pytest.mark.guarantees("TXN-3")

RECORDS, OFFSETS, STATE = range(3)
COORDINATOR = 2
"""It leads `STATE`, and broker 0 the other two partitions. Broker 1 follows all."""
COMMITTED, ABORTED = EndTransaction(ControlType.COMMIT, 0), EndTransaction(ControlType.ABORT, 0)
NEW = InitTransactionsRequest("a", (NO_PRODUCER_ID, NO_EPOCH))


class Transaction(Brokers):
    """An open transaction of version 1 with one record."""

    def __init__(self, timeout_ms=None):
        inputs, offsets = (
            Topic("t", 1, 2, 1, replicas=(0, 1)),
            Topic(OFFSETS_TOPIC, 1, 2, 1, is_compacted=True, replicas=(0, 1)),
        )
        log = Topic(TRANSACTIONS_TOPIC, 1, 2, 1, replicas=(COORDINATOR, 1))
        settings = TransactionSettings(1, log, transaction_timeout_ms=LONG_MS, retry_backoff_ms=10)
        super().__init__(topics=(inputs, offsets, log), offsets_topic=offsets, transactions=settings)
        started = self.send_request(InitTransactionsRequest("a", NEW.producer, timeout_ms), COORDINATOR)
        self.producer = started.producer_id, started.producer_epoch
        assert (self.add(RECORDS), self.write(0)) == (Error.NONE, Error.NONE)

    def error_of(self, request, broker=COORDINATOR):
        response = self.send_request(request, broker)
        return response and response.error

    def add(self, partition, broker=COORDINATOR):
        return self.error_of(AddPartitionsToTxnRequest("a", self.producer, partition), broker)

    def write(self, sequence, epoch=0):
        data = self.batch(producer=Producer(self.producer[0], epoch, sequence), is_transactional=True)
        return self.send_request(TransactionalProduceRequest("a", LONG_MS, RECORDS, data)).partitions[0].error

    def end(self, *, commits=True):
        return self.error_of(EndTxnRequest("a", self.producer, commits))

    def stage(self, offset):
        offsets = (PartitionOffset(RECORDS, offset),)
        request = TxnOffsetCommitRequest(NO_MEMBER, None, NO_GENERATION, offsets, "a", self.producer, group_id="g")
        assert (self.add(OFFSETS), self.error_of(request, 0)) == (Error.NONE, Error.NONE)

    def committed_offset(self, broker=0):
        response = self.send_request(OffsetFetchRequest(NO_MEMBER, NO_GENERATION, 1, group_id="g"), broker)
        return response.error or response.offsets[0].offset

    def read(self):
        """Whether a read_committed consumer gets batches, and which transactions it must drop."""
        fetched = self.send_request(FetchRequest((FetchPartition(RECORDS, 0),), 0, is_read_committed=True)).partitions[
            0
        ]
        return bool(fetched.records), fetched.aborted_transactions

    def markers(self):
        return [*self.cluster.partitions[RECORDS].replicas[0].producers.markers.values()]


@pytest.mark.parametrize("commits", [True, False])
def test_records_and_offsets_wait_for_the_outcome_and_share_it(commits):
    transaction = Transaction()
    transaction.stage(7)
    assert (transaction.read(), transaction.committed_offset()) == ((False, ()), Error.UNSTABLE_OFFSET_COMMIT)
    assert transaction.end(commits=commits) is Error.NONE
    aborted = () if commits else ((transaction.producer[0], 0),)
    assert (transaction.read(), transaction.committed_offset()) == ((True, aborted), 7 if commits else NO_OFFSET)


def test_the_next_coordinator_of_a_group_has_the_staged_offsets():
    transaction = Transaction()
    transaction.stage(7)
    transaction.elect(OFFSETS, 1)
    assert transaction.committed_offset(1) is Error.UNSTABLE_OFFSET_COMMIT
    transaction.end()
    assert transaction.committed_offset(1) == 7


def test_a_decision_has_no_effect_until_it_is_replicated_and_no_other_one_overtakes_it():
    transaction = Transaction()
    transaction.cut((COORDINATOR, 1))
    assert (transaction.end(), transaction.error_of(NEW)) == (None, Error.CONCURRENT_TRANSACTIONS)
    assert transaction.markers() == []
    transaction.cut()
    transaction.wait(60)
    assert transaction.markers() == [COMMITTED]


def test_a_new_coordinator_decides_nothing_until_its_log_is_committed():
    transaction = Transaction()
    transaction.cut((1, COORDINATOR))
    transaction.elect(STATE, 1)
    assert transaction.add(RECORDS, 1) is Error.COORDINATOR_LOAD_IN_PROGRESS


def test_a_coordinator_that_is_elected_again_writes_markers_of_its_new_epoch():
    transaction = Transaction()
    transaction.cut((CONTROLLER, COORDINATOR))
    transaction.elect(STATE, 1)
    transaction.elect(STATE, COORDINATOR)
    transaction.cut()
    transaction.wait(100)
    transaction.end()
    assert transaction.markers() == [EndTransaction(ControlType.COMMIT, 2)]


@pytest.mark.parametrize("link", [(COORDINATOR, 0), (0, 1)], ids=["lost", "not replicated"])
def test_a_transaction_is_not_over_until_its_markers_are_replicated(link):
    transaction = Transaction()
    transaction.stage(7)
    transaction.cut(link)
    transaction.end()
    assert transaction.add(RECORDS) is Error.CONCURRENT_TRANSACTIONS
    assert (transaction.read(), transaction.committed_offset()) == ((False, ()), Error.UNSTABLE_OFFSET_COMMIT)
    transaction.cut()
    transaction.wait(60)
    assert (transaction.read(), transaction.committed_offset()) == ((True, ()), 7)


def test_a_partition_without_a_leader_gets_its_marker_later():
    transaction = Transaction()
    transaction.cut((0, CONTROLLER), (1, CONTROLLER))
    transaction.happen(Fence(1))
    transaction.happen(Fence(0))
    assert (transaction.end(), transaction.markers()) == (Error.NONE, [])
    transaction.cut()
    transaction.wait(100)
    assert transaction.markers() == [COMMITTED]


def test_a_transaction_that_takes_too_long_is_aborted():
    transaction = Transaction(timeout_ms=100)
    transaction.wait(100)
    assert (transaction.markers(), transaction.end()) == ([ABORTED], Error.PRODUCER_FENCED)


def test_a_leader_appends_only_what_the_coordinator_has_verified():
    transaction = Transaction()
    assert transaction.write(0, epoch=1) is Error.PRODUCER_FENCED
    transaction.end()
    producer = Producer(*transaction.producer, 1)
    assert transaction.produce(producer=producer, is_transactional=True).error is Error.INVALID_TXN_STATE
    transaction.cut((0, COORDINATOR))
    assert transaction.write(1) is Error.CONCURRENT_TRANSACTIONS


PLAIN_COMMIT = OffsetCommitRequest(NO_MEMBER, None, NO_GENERATION, (PartitionOffset(RECORDS, 9),), group_id="g")


@pytest.mark.parametrize(
    ("later", "offset"),
    [
        (PLAIN_COMMIT, 9),
        (OffsetDeleteRequest(1, group_id="g"), NO_OFFSET),
        (DeleteGroupRequest(group_id="g"), NO_OFFSET),
    ],
)
def test_the_later_record_of_an_offset_counts_before_and_after_compaction(later, offset):
    transaction = Transaction()
    transaction.stage(7)
    assert (transaction.error_of(later, 0), transaction.end()) == (Error.NONE, Error.NONE)
    assert transaction.committed_offset() == offset
    transaction.happen(CleanLog(1, OFFSETS))
    transaction.elect(OFFSETS, 1)
    assert transaction.committed_offset(1) == offset


@pytest.mark.parametrize("commits", [True, False])
def test_an_offset_outlives_compaction_behind_a_staged_one_that_is_open_or_aborted(commits):
    transaction = Transaction()
    transaction.send_request(PLAIN_COMMIT)
    transaction.stage(7)
    transaction.happen(CleanLog(1, OFFSETS))
    transaction.end(commits=commits)
    transaction.happen(CleanLog(1, OFFSETS))
    transaction.elect(OFFSETS, 1)
    assert transaction.committed_offset(1) == (7 if commits else 9)


@pytest.mark.parametrize("commits", [True, False])
def test_the_opposite_outcome_is_refused_while_markers_are_under_way(commits):
    transaction = Transaction()
    transaction.cut((COORDINATOR, 0))
    assert transaction.end(commits=commits) is Error.NONE
    assert transaction.end(commits=commits) is Error.CONCURRENT_TRANSACTIONS
    assert transaction.end(commits=not commits) is Error.INVALID_TXN_STATE


def test_an_unstable_offset_does_not_hide_those_of_other_partitions():
    transaction = Transaction()
    transaction.stage(7)
    response = transaction.send_request(OffsetFetchRequest(NO_MEMBER, NO_GENERATION, 0b11, group_id="g"))
    assert (response.error, response.offsets) == (Error.UNSTABLE_OFFSET_COMMIT, (PartitionOffset(1, NO_OFFSET),))
