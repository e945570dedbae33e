"""A transactional producer asks to commit only a whole transaction, and reports only what it knows."""

import pytest

from logproof.model.client.applications import Applications
from logproof.model.client.network_client import NetworkClient
from logproof.model.client.processor import Attempt, Processor, Supervisor
from logproof.model.client.producer import ProducerObserver
from logproof.model.client.producer_batch import SendOutcome
from logproof.model.client.transactional_producer import Phase, Transaction, TransactionalProducer
from logproof.model.cluster.observer import GroupObserver, TransactionObserver
from logproof.model.events import NEVER
from logproof.model.protocol import (
    EndTxnRequest,
    Error,
    FindCoordinatorRequest,
    FindCoordinatorResponse,
    FindTransactionCoordinatorRequest,
    InitTransactionsRequest,
    Leader,
    OffsetCommitRequest,
    OffsetCommitResponse,
    Produced,
    ProduceResponse,
    TransactionalProduceRequest,
    TransactionResponse,
)
from logproof.model.transactions.settings import TransactionSettings

pytestmark = pytest.mark.guarantees("TXN-3")

SETTINGS = TransactionSettings(version=1, request_timeout_ms=100, retry_backoff_ms=1)
DONE, WRITTEN = TransactionResponse(Error.NONE, 7, 0), ProduceResponse(Error.NONE, (Produced(Error.NONE, 0),))
COMMIT, ABORT = (EndTxnRequest("a", (7, 0), commits, version=1) for commits in (True, False))


class Conversation:
    """A producer whose transaction has one record and offsets. It is about to send the record."""

    def __init__(self):
        self.client, self.now = NetworkClient(200, 1, [], 100, NEVER), 0
        self.client.metadata.leaders[0] = Leader(0, 0)
        self.producer = TransactionalProducer("a", SETTINGS, self.client, ProducerObserver())
        self.transaction = Transaction(((0, b"v"),), OffsetCommitRequest(0, None, 1, ()))
        self.respond(DONE)
        self.producer.begin(self.transaction, self.now)
        self.respond(DONE)
        self.respond(DONE)

    def respond(self, response):
        """Respond to the next request, which must be the only one. Returns it."""
        self.now += 10
        self.producer.work(self.now)
        ((number, exchange),) = self.client.exchanges.items()
        self.client.exchanges.clear()
        is_search = isinstance(exchange.request, FindCoordinatorRequest | FindTransactionCoordinatorRequest)
        exchange.done(number, FindCoordinatorResponse(Error.NONE, 0) if is_search else response, self.now)
        return self.respond(response) if is_search else exchange.request


@pytest.mark.parametrize(("error", "end"), [(Error.NONE, COMMIT), (Error.ILLEGAL_GENERATION, ABORT)])
def test_a_commit_needs_the_records_and_the_offsets(error, end):
    conversation = Conversation()
    requests = [conversation.respond(response) for response in (None, WRITTEN, OffsetCommitResponse(error), DONE)]
    assert [type(request) for request in requests[:2]] == [TransactionalProduceRequest] * 2
    assert requests[-1] == end


def test_a_batch_whose_time_is_up_aborts_its_transaction_and_needs_a_new_epoch():
    conversation = Conversation()
    conversation.respond(None)
    conversation.now += 3 * SETTINGS.request_timeout_ms
    assert [conversation.respond(DONE) for _ in range(2)] == [ABORT, InitTransactionsRequest("a", (7, 0), version=1)]


@pytest.mark.parametrize(("lost", "outcome"), [((), SendOutcome.FAILED), ((None,), SendOutcome.UNKNOWN)])
def test_a_refused_commit_may_have_succeeded_if_a_response_was_lost(lost, outcome):
    conversation = Conversation()
    for response in (WRITTEN, OffsetCommitResponse(Error.NONE), *lost, TransactionResponse(Error.PRODUCER_FENCED)):
        conversation.respond(response)
    assert conversation.transaction.outcome is outcome


UNMAPPED = Error.INVALID_PRODUCER_ID_MAPPING


@pytest.mark.parametrize(
    ("responses", "phase"),
    [
        ([ProduceResponse(Error.NONE, (Produced(UNMAPPED),))], Phase.FENCED),
        ([WRITTEN, OffsetCommitResponse(UNMAPPED)], Phase.FENCED),
        ([WRITTEN, OffsetCommitResponse(Error.NONE), TransactionResponse(UNMAPPED)], Phase.FENCED),
        ([WRITTEN, OffsetCommitResponse(Error.NONE), TransactionResponse(Error.PRODUCER_FENCED)], Phase.STARTING),
    ],
)
def test_a_producer_whose_id_is_not_mapped_does_not_try_to_recover(responses, phase):
    conversation = Conversation()
    for response in responses:
        conversation.respond(response)
    assert (conversation.producer.phase, conversation.transaction.outcome) == (phase, SendOutcome.FAILED)


@pytest.mark.parametrize("outcome", SendOutcome)
def test_a_processor_keeps_its_positions_only_after_a_commit_that_it_knows_of(outcome):
    processor = Processor(
        200, "a", Supervisor(SETTINGS, Applications(1, [], print), TransactionObserver(), GroupObserver()), range(9)
    )
    processor.fetcher.add(0, 5)
    processor.end(Attempt(0, "a", [], Transaction((), outcome=outcome)), 0)
    assert bool(processor.fetcher.positions) == (outcome is SendOutcome.ACKNOWLEDGED)
