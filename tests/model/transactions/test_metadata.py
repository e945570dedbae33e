"""The rules of a transaction coordinator, for the metadata of one transactional id."""

import pytest

from logproof.model.protocol import NO_EPOCH, NO_PRODUCER_ID, AddPartitionsToTxnRequest, Error
from logproof.model.transactions.metadata import BUSY, DONE, FENCED, Decision, Rules, State, TransactionMetadata
from logproof.model.transactions.settings import TransactionSettings

RULES = Rules(TransactionSettings(version=1), lambda: 9)
PRODUCER, ZOMBIE, NEW = (7, 3), (7, 2), (NO_PRODUCER_ID, NO_EPOCH)


def metadata(state, partitions=0b01):
    return TransactionMetadata(state, *PRODUCER, partitions=partitions)


@pytest.mark.parametrize(("before", "after"), [(State.EMPTY, State.EMPTY), (State.ONGOING, State.PREPARE_ABORT)])
def test_a_new_process_fences_the_old_one_and_aborts_its_transaction(before, after):
    record = RULES.init_producer_id(metadata(before), NEW).record
    assert (record.state, record.producer) == (after, (7, 4))


@pytest.mark.parametrize(
    ("state", "asked", "decision"),
    [
        (State.ONGOING, (PRODUCER, 1, False), Decision(Error.NONE, metadata(State.ONGOING, 0b11))),
        (State.ONGOING, (PRODUCER, 0, True), DONE),
        (State.ONGOING, (PRODUCER, 1, True), Decision(Error.TRANSACTION_ABORTABLE)),
        (State.ONGOING, (ZOMBIE, 1, False), FENCED),
        (State.PREPARE_COMMIT, (PRODUCER, 1, False), BUSY),
    ],
    ids=["added", "verified", "not verified", "a zombie", "while it ends"],
)
def test_a_partition_joins_only_the_open_transaction_of_the_present_producer(state, asked, decision):
    assert RULES.add_partition(metadata(state), AddPartitionsToTxnRequest("a", *asked)) == decision


@pytest.mark.parametrize(("commits", "error"), [(False, Error.NONE), (True, Error.INVALID_TXN_STATE)])
def test_a_repeated_end_succeeds_only_with_the_same_outcome(commits, error):
    assert RULES.end_transaction(metadata(State.COMPLETE_ABORT, 0), PRODUCER, commits=commits) == Decision(error)
