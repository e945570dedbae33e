"""An acknowledged batch must be in the log as its producer has sent it, also if its sequence numbers are right."""

from dataclasses import replace

from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.seeds import run_seeds
from logproof.model.cluster.partition import Partition
from logproof.model.log.records.batch import decode, encode
from logproof.model.log.records.encoded_batch import EncodedBatch


def test_a_leader_that_changes_a_batch_of_an_idempotent_producer_is_found(monkeypatch):
    append = Partition.append

    def append_with_other_times(partition, leader, batch, acks):
        if batch.header.base_sequence >= 0:
            sent = decode(batch.data)
            records = [replace(record, timestamp=record.timestamp + 1) for record in sent.records]
            batch = EncodedBatch.of(encode(replace(sent, records=records)))
        append(partition, leader, batch, acks)

    monkeypatch.setattr(Partition, "append", append_with_other_times)
    failure = run_seeds(FUZZERS["cluster"].with_bug(), range(4)).failure
    assert failure.violation.property == "batches_are_stored_as_sent"
