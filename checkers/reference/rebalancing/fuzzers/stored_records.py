"""What a new coordinator reads of the records that one group has written."""

from __future__ import annotations

from collections.abc import Sequence

from logproof.checkers.environment.choices import Choices
from logproof.model.group.coordinator.log import decode_batch, encode_batch
from logproof.model.group.coordinator.records import Record


def read_while_compacted(records: Sequence[Record], choices: Choices) -> Sequence[Record]:
    """The records after they were encoded. From some index on, compaction has removed those that are replaced."""
    if not records:
        return ()
    last_indexes = {record.key: index for index, record in enumerate(records)}
    intact = choices.between(0, len(records), "records that are read before the compaction")
    survivors = [record for index, record in enumerate(records) if index < intact or last_indexes[record.key] == index]
    return decode_batch(encode_batch("g", tuple(survivors), now=0)).records
