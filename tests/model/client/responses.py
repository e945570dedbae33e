"""Responds to the requests of a consumer, in place of a coordinator."""

from __future__ import annotations

from collections.abc import Callable

from logproof.model.client.fetcher import ConsumerSettings, Fetcher
from logproof.model.client.group_member import GroupMember
from logproof.model.client.metadata import ClientMetadata
from logproof.model.group.partitions import partitions_of
from logproof.model.protocol import (
    Error,
    GroupRequest,
    OffsetCommitRequest,
    OffsetCommitResponse,
    OffsetFetchRequest,
    OffsetFetchResponse,
    PartitionOffset,
    Request,
    Response,
)


def new_fetcher() -> Fetcher:
    """The fetcher of a consumer that knows a topic with two partitions."""
    fetcher = Fetcher(ConsumerSettings("earliest"), ClientMetadata())
    fetcher.metadata.topics = {"t": (0, 1)}
    return fetcher


def respond_to_all(consumer: GroupMember, respond: Callable[[Request], Response], now: int) -> list[GroupRequest]:
    """Respond to all requests of a consumer. Returns those that it sends then. All committed offsets are 5."""
    requests = list(enumerate(consumer.requests, 10 * now))
    consumer.requests.clear()
    consumer.awaited |= dict(requests)
    for number, request in requests:
        if isinstance(request, OffsetFetchRequest):
            offsets = tuple(PartitionOffset(partition, 5) for partition in partitions_of(request.partitions))
            response: Response = OffsetFetchResponse(Error.NONE, offsets)
        else:
            response = (
                OffsetCommitResponse(Error.NONE) if isinstance(request, OffsetCommitRequest) else respond(request)
            )
        if number in consumer.awaited:
            consumer.handle_response(number, response, now)
    return consumer.requests
