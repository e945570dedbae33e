"""The rules of a transaction coordinator, for the metadata of one transactional id."""

import pytest

from logproof.model.protocol import (
    NO_EPOCH,
    NO_PRODUCER_ID,
    AddPartitionsToTxnRequest,
    EndTxnRequest,
    Error,
    InitTransactionsRequest,
)
from logproof.model.transactions.metadata import (
    BUSY,
    DEAD,
    DONE,
    FENCED,
    UNMAPPED,
    Decision,
    Rules,
    State,
    TransactionMetadata,
)
from logproof.model.transactions.settings import TransactionSettings, TransactionSwitches

pytestmark = pytest.mark.guarantees("TXN-2")

RULES = Rules(TransactionSettings(version=1), lambda: 9)
PRODUCER, ZOMBIE, NEW = (7, 3), (7, 2), (NO_PRODUCER_ID, NO_EPOCH)


def metadata(state, partitions=0b01):
    return TransactionMetadata(state, *PRODUCER, partitions=partitions)


@pytest.mark.parametrize(("before", "after"), [(State.EMPTY, State.EMPTY), (State.ONGOING, State.PREPARE_ABORT)])
def test_a_new_process_fences_the_old_one_and_aborts_its_transaction(before, after):
    record = RULES.init_producer_id(metadata(before), InitTransactionsRequest("a", NEW)).record
    assert (record.state, record.producer) == (after, (7, 4))


@pytest.mark.parametrize(
    ("state", "requested", "decision"),
    [
        (State.ONGOING, (PRODUCER, 1, False), Decision(Error.NONE, metadata(State.ONGOING, 0b11))),
        (State.ONGOING, (PRODUCER, 0, True), DONE),
        (State.ONGOING, (PRODUCER, 1, True), Decision(Error.TRANSACTION_ABORTABLE)),
        (State.ONGOING, (ZOMBIE, 1, False), FENCED),
        (State.PREPARE_COMMIT, (PRODUCER, 1, False), BUSY),
    ],
    ids=["added", "verified", "not verified", "a zombie", "while it ends"],
)
def test_a_partition_joins_only_the_open_transaction_of_the_present_producer(state, requested, decision):
    assert RULES.add_partition(metadata(state), AddPartitionsToTxnRequest("a", *requested)) == decision


@pytest.mark.parametrize(("commits", "error"), [(False, Error.NONE), (True, Error.INVALID_TXN_STATE)])
def test_a_repeated_end_succeeds_only_with_the_same_outcome(commits, error):
    request = EndTxnRequest("a", PRODUCER, commits)
    assert RULES.end_transaction(metadata(State.COMPLETE_ABORT, 0), request) == Decision(error)


@pytest.mark.parametrize("old", [DEAD, TransactionMetadata(State.EMPTY, 8)], ids=["expired", "of another producer id"])
def test_a_producer_id_that_the_transactional_id_does_not_have_is_not_mapped(old):
    assert RULES.add_partition(old, AddPartitionsToTxnRequest("a", PRODUCER, 0)) == UNMAPPED
    assert RULES.end_transaction(old, EndTxnRequest("a", PRODUCER, committed=True)) == UNMAPPED


def test_only_a_new_process_gets_an_id_that_has_expired():
    with_bug = Rules(TransactionSettings(switches=TransactionSwitches(expired_producer_recovers=True)), lambda: 9)
    assert RULES.init_producer_id(DEAD, InitTransactionsRequest("a", ZOMBIE)) == UNMAPPED
    assert RULES.init_producer_id(DEAD, InitTransactionsRequest("a", NEW)).record.producer == (9, 0)
    assert with_bug.init_producer_id(DEAD, InitTransactionsRequest("a", ZOMBIE)).record.producer == (9, 0)


@pytest.mark.parametrize(("cluster", "version", "epoch"), [(2, 2, 4), (2, 1, 3), (1, 2, 3)])
def test_the_end_of_a_transaction_raises_the_epoch_if_request_and_cluster_have_version_2(cluster, version, epoch):
    rules, request = (
        Rules(TransactionSettings(cluster), lambda: 9),
        EndTxnRequest("a", PRODUCER, committed=True, version=version),
    )
    record = rules.end_transaction(metadata(State.ONGOING), request).record
    assert (record.epoch, rules.version_of(record)) == (epoch, min(cluster, version))


def test_a_transaction_of_version_1_is_fenced_in_the_version_of_the_cluster():
    """So the producer's next InitProducerId counts as a retry, as in Apache Kafka."""
    rules = Rules(TransactionSettings(version=2), lambda: 9)
    fenced = rules.decide(TransactionMetadata(State.ONGOING, *PRODUCER, version=1), State.PREPARE_ABORT, fences=True)
    assert rules.version_of(fenced) == 2
    assert fenced.was_of(PRODUCER)
