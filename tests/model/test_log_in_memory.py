"""The log of a replica without a disk."""

from logproof.model.cluster.log import Log
from logproof.model.log.records.batch import Batch, Producer, encode
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.records.record import Record


def test_a_producer_is_known_after_retention_and_the_loss_of_all_later_batches():
    log = Log()
    for offset in range(3):
        batch = Batch(offset, [Record(offset, 0, None, b"x")], producer=Producer(offset, 0, base_sequence=0))
        log.append(EncodedBatch.of(encode(batch)))
    log.keep_producers(3)
    log.delete_before(1)
    log.truncate(2)
    assert set(log.producers.states.entries) == {0, 1}
