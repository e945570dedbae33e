"""Requests and responses in a line: Kafka's names, partitions as `orders-0`, and only the fields that say something."""

from collections.abc import Iterable, Iterator, Sequence
from enum import Enum
from typing import Any, Final

from msgspec import Struct
from msgspec.structs import asdict

from logproof.checkers.simulator.network.requests import api_of
from logproof.checkers.simulator.run import Run
from logproof.model import protocol
from logproof.model.group.partitions import partitions_of
from logproof.model.log.records.batch import records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.validation import split_batches
from logproof.model.protocol import Error, Request, Response

OMITTED_FIELDS: Final = frozenset({
    "timeout_ms", "timeouts_ms", "max_wait_ms", "partition_max_bytes", "spare", "user_data", "require_stable",
    "brokers", "current_leader", "max_records", "log_start_offset", "is_read_committed", "version",
    "log_append_time", "min_bytes",
})  # fmt: skip
"""The fields that a story leaves out."""
PARTITION_SET_FIELDS: Final = frozenset({"owned", "assignment", "partitions"})
"""The fields that are sets of partitions, if they are numbers."""
LISTED_MAX: Final = 6
MESSAGE_BYTES_MAX: Final = 40


def name_partition(run: Run, number: int) -> str:
    """A partition as `orders-0`."""
    try:
        return str(run.log_tracker.places[number])
    except KeyError:
        return f"unknown partition {number}"


def name_partitions(run: Run, bits: int) -> str:
    """A set of partitions."""
    return listed([name_partition(run, number) for number in partitions_of(bits)])


def listed(items: Sequence[object]) -> str:
    """The first few of some items."""
    more = ", ..." if len(items) > LISTED_MAX else ""
    return f"[{', '.join(map(str, items[:LISTED_MAX]))}{more}]"


def describe_request(run: Run, request: Request) -> str:
    """A request as text, such as `Produce(acks=all, orders-0: messages [0, 1], producer 0/0, sequence 0)`."""
    return f"{api_of(request)}({', '.join(fields_of(run, request))})"


def describe_response(run: Run, request: Request, response: Response) -> str:
    """A response as text, such as `Produce response: orders-0: base_offset=0`."""
    if isinstance(response, protocol.MetadataResponse):
        parts = (part for topic in response.topics if not topic.name.startswith("__") for part in topic.partitions)
        leaders = [f"{name_partition(run, part.partition)}: {part.leader.broker}" for part in parts]
        fields = [f"leaders {listed(leaders)}"]
    elif isinstance(response, protocol.ProduceResponse | protocol.FetchResponse | protocol.OffsetsResponse):
        pairs = zip(partitions_in(request), response.partitions, strict=False)
        fields = [
            f"{name_partition(run, partition)}: {', '.join(fields_of(run, part)) or 'ok'}" for partition, part in pairs
        ]
        if response.error:
            fields.append(response.error.name)
    else:
        fields = [", ".join(fields_of(run, response)) or "ok"]
    return f"{api_of(request)} response: {'; '.join(fields)}"


def partitions_in(request: Request) -> Iterable[int]:
    """The partitions for which the response to a request has results."""
    if isinstance(request, protocol.ProduceRequest):
        return (partition for partition, _ in request.batches)
    if isinstance(request, protocol.TransactionalProduceRequest | protocol.WriteTxnMarkerRequest):
        return (request.partition,)
    return (part.partition for part in asdict(request).get("partitions", ()))


def fields_of(run: Run, message: Struct | Any) -> Iterator[str]:
    """The fields of a message, or of a part of one, that have a value."""
    fields = asdict(message) if isinstance(message, Struct) else message._asdict()
    for name, value in fields.items():
        absent_number = Error.NONE if name == "error" else -1
        is_absent = value in (None, (), b"", "", absent_number) or value is False
        if name == "acks":
            yield f"acks={'all' if value == protocol.ACKS_ALL else value}"
        elif name == "committed":
            yield "commit" if value else "abort"
        elif name not in OMITTED_FIELDS and not is_absent and value != protocol.NO_PRODUCER:
            yield describe_field(run, name, value)


def describe_field(run: Run, name: str, value: Any) -> str:
    """One field."""
    if name == "partition":
        return name_partition(run, value)
    if name == "error":
        return str(value.name)
    if isinstance(value, bytes):
        return describe_batches(value)
    if name == "batches":
        return ", ".join(describe_write(run, item) for item in value)
    if name == "producer":
        return "producer id {}, epoch {}".format(*value)
    return f"{name}={describe_value(run, name, value)}"


def describe_write(run: Run, write: bytes | tuple[int, bytes]) -> str:
    """An item of the field `batches`: some batches, with or without their partition."""
    if isinstance(write, bytes):
        return describe_batches(write)
    partition, data = write
    return f"{name_partition(run, partition)}: {describe_batches(data)}"


def describe_value(run: Run, name: str, value: Any) -> str:
    """The value of a field."""
    if isinstance(value, dict):
        return listed([f"member {member}: {name_partitions(run, bits)}" for member, bits in value.items()])
    if isinstance(value, Struct) or hasattr(value, "_asdict"):
        return " ".join(fields_of(run, value))
    if isinstance(value, tuple | frozenset):
        items = sorted(value) if isinstance(value, frozenset) else value
        return listed([describe_value(run, "", item) for item in items])
    if isinstance(value, protocol.Topic | Enum):
        return str(value.name)
    return name_partitions(run, value) if name in PARTITION_SET_FIELDS and isinstance(value, int) else str(value)


def describe_message(value: bytes | None) -> str:
    if value and len(value) > MESSAGE_BYTES_MAX:
        return f"{len(value):,} bytes"
    return value.decode(errors="replace") if value else "empty"


def describe_batches(data: bytes) -> str:
    """The messages in some batches. One that a producer sends also has its id, its epoch and its sequence number."""
    try:
        batches = [EncodedBatch.of(batch) for _, batch in split_batches(data)]
    except ValueError:
        return f"{len(data):,} bytes that are no valid batch"
    values = [
        "marker" if batch.header.is_control else describe_message(record.value)
        for batch in batches
        for record in records(batch.data)
    ]
    first = batches[0].header
    if first.leader_epoch >= 0:
        return f"messages {listed(values)} from offset {first.base_offset}"
    producer = f", producer id {first.producer_id}, epoch {first.producer_epoch}, sequence {first.base_sequence}"
    return f"messages {listed(values)}{producer if first.producer_id >= 0 else ''}"
