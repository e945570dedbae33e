"""The copies of the metadata log are put together without Java."""

from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.systems.apache_kafka.servers.files import most_recent_log


def log_of(epochs, start=0):
    return [
        encode(Batch(offset, (Record(offset, 0, None, b""),), leader_epoch=epoch))
        for offset, epoch in enumerate(epochs, start)
    ]


def test_a_copy_that_begins_at_a_snapshot_gets_its_beginning_from_the_next_best_copy():
    diverged, behind, from_snapshot = log_of([1, 1, 1, 1, 1]), log_of([1, 2, 2]), log_of([2, 3], start=2)
    assert most_recent_log([diverged, from_snapshot, [], behind]) == log_of([1, 2, 2, 3])
