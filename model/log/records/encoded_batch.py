"""A record batch that is encoded once, by its producer, and then shared."""

from msgspec import Struct

from logproof.model.log.records.batch import BatchHeader, read_header, set_offset_and_epoch

__all__ = ["EncodedBatch"]


class EncodedBatch(Struct, frozen=True, gc=False):
    """A record batch as bytes, which all replicas share, and its header, which nobody needs to parse again."""

    header: BatchHeader
    data: bytes

    @staticmethod
    def of(data: bytes) -> EncodedBatch:
        """The batch with these bytes."""
        return EncodedBatch(read_header(data), data)

    def at(self, base_offset: int, leader_epoch: int) -> EncodedBatch:
        """The batch as a leader appends it."""
        # This replaces the first and the third field, faster than `_replace` would.
        header = BatchHeader._make((base_offset, self.header.batch_length, leader_epoch, *self.header[3:]))
        return EncodedBatch(header, set_offset_and_epoch(self.data, base_offset, leader_epoch))
