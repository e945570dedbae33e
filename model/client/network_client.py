"""What all clients have in common: requests that are in flight, a timer, and what they know of topics.

A request is known by its client and by a correlation id, which follows from the time when it was sent. So an event
names the same request, even if earlier events are left out. Produce requests keep their order on a connection. After a
client has given a request up, it may still arrive.

Source: org.apache.kafka.clients.NetworkClient of Apache Kafka.
Left out: brokers that respond to one request of a connection before they read the next; requests that arrive twice.
"""

from collections.abc import Callable, Iterable
from typing import Final

from msgspec import Struct

from logproof.model.client import events
from logproof.model.client.metadata import ClientMetadata
from logproof.model.client.refusals import refusal_of
from logproof.model.declarations.interface import envelope, interface
from logproof.model.events import NEVER, Effect, Message, Timer
from logproof.model.protocol import (
    Error,
    Leader,
    MetadataRequest,
    MetadataResponse,
    PartitionId,
    Request,
    Response,
)

__all__ = ["IDS_PER_MS", "METADATA_BACKOFF_MAX_MS", "Exchange", "NetworkClient"]

IDS_PER_MS: Final = 16
"""How many requests a client can send in a millisecond before it uses up correlation ids of the next one."""
METADATA_BACKOFF_MS = 10
METADATA_BACKOFF_MAX_MS = 160
LONG_AGO: Final = -NEVER
"""A time before any that a clock shows. As the end of a timer, it means that `run` has set none yet."""
AT_ONCE: Final = LONG_AGO + 1
"""The end of a timer that is due whatever the clock says."""

Done = Callable[[int, Response | None, int], None]
"""Takes a correlation id, the response or None if the request was given up, and the time."""


@envelope
class Exchange(Struct):
    """A request, and what has become of it. Requests with the same `connection` keep their order."""

    broker: int
    request: Request
    done: Done | None
    """None if nobody waits for the response."""
    connection: int | None = None
    has_arrived: bool = False
    response: Response | None = None
    is_detained: bool = False
    """Whether the request outlasts a restart of its broker."""


class NetworkState(Struct, frozen=True):
    """What judges see of the requests and the timer of any client."""

    wake_ms: int
    is_requesting_metadata: bool
    last_id: int
    broker_cursor: int


@interface(parts="number brokers metadata_max_age_ms metadata exchanges", operations="run", for_tools="in_order")
class NetworkClient:
    """A client as a node. The methods that take `now` last are those of the `ClientEvent`s."""

    def __init__(self, number: int, brokers: int, effects: list[Effect], timeout_ms: int, max_age_ms: int) -> None:
        """The client knows nothing but the number of brokers."""
        self.number = number
        self.brokers = brokers
        self.effects = effects
        self.timeout_ms = timeout_ms
        self.metadata_max_age_ms = max_age_ms
        self.exchanges: dict[int, Exchange] = {}
        self.last_id = 0
        self.broker_cursor = number
        self.forget()
        effects.append(Timer(number, 0, events.Wake(number)))

    def state(self) -> NetworkState:
        return NetworkState(*self.network_state())

    def network_state(self) -> tuple[int, bool, int, int]:
        """The fields of `NetworkState`, in its order."""
        return self.wake_ms, self.is_requesting_metadata, self.last_id, self.broker_cursor

    def forget(self) -> None:
        """Begin as a new process."""
        self.metadata = ClientMetadata()
        self.is_requesting_metadata = False
        self.wake_ms = LONG_AGO
        """When the timer ends."""
        self.refresh_ms = LONG_AGO
        """When the metadata is too old."""
        self.next_metadata_request_ms = LONG_AGO
        """When the client may request metadata again."""
        self.metadata_backoff_ms = METADATA_BACKOFF_MS
        self.heard_ms = LONG_AGO
        """When the last response has arrived."""
        self.unanswering = set[int]()
        """The brokers whose requests it has given up since then."""
        self.restarted = set[int]()
        """The brokers that have restarted since then."""
        for number in tuple(self.exchanges):
            self.abandon(number)

    def work(self, now: int) -> int:
        """Send what is due. Returns the time at which there is more to do."""
        del now
        return NEVER

    def learn(self, leaders: list[tuple[PartitionId, Leader]]) -> None:
        """Hear of new leaders, after a response with metadata."""

    def end_outage(self) -> None:
        """Hear from a broker, after a time in which Kafka's client would have found none to connect to."""

    # -- requests

    def next_broker(self) -> int:
        """A broker for a request that any one can serve."""
        self.broker_cursor += 1
        return self.broker_cursor % self.brokers

    def send_request(self, exchange: Exchange, now: int, extra_ms: int = 0) -> int:
        """Send a request. Returns its correlation id. One with a connection has a time limit of its own."""
        number = max(now * IDS_PER_MS, self.last_id + 1)
        self.last_id = number
        self.exchanges[number] = exchange
        give_up = events.GiveUp(self.number, number) if exchange.connection is None else None
        arrival = events.HandleRequest(self.number, number, exchange.broker)
        self.effects.append(Message(self.number, exchange.broker, arrival, give_up))
        if give_up is not None:
            self.effects.append(Timer(self.number, self.timeout_ms + extra_ms, give_up))
        return number

    def in_order(self, number: int) -> list[tuple[int, Exchange]]:
        """The exchanges of one connection up to this correlation id, each with its id, oldest first."""
        last = self.exchanges[number]
        if last.connection is None:
            return [(number, last)]
        connection = last.broker, last.connection
        return [
            (earlier, exchange)
            for earlier, exchange in self.exchanges.items()
            if earlier <= number and (exchange.broker, exchange.connection) == connection
        ]

    def abandon(self, number: int) -> None:
        """No longer wait for a response."""
        self.exchanges[number].done = None
        if self.exchanges[number].has_arrived:
            del self.exchanges[number]

    def detain(self, correlation_id: int) -> bool:
        """Let a request that has not arrived outlast a restart of its broker."""
        exchange = self.exchanges.get(correlation_id)
        if exchange is None or exchange.has_arrived:
            return False
        exchange.is_detained = True
        return True

    def refuse(self, correlation_id: int, error: Error) -> bool:
        """Let a request that has not arrived get an error in place of its broker's response."""
        exchange = self.exchanges.get(correlation_id)
        if exchange is None or exchange.has_arrived or exchange.done is None:
            return False
        exchange.response = refusal_of(exchange.request, error)
        if exchange.response is None:
            return False
        exchange.has_arrived = True
        loss = events.GiveUp(self.number, correlation_id) if exchange.connection is None else None
        arrival = events.ReceiveResponse(self.number, correlation_id)
        self.effects.append(Message(exchange.broker, self.number, arrival, loss))
        return True

    def receive_response(self, correlation_id: int, now: int) -> bool:
        """Take a response."""
        if correlation_id not in self.exchanges or self.exchanges[correlation_id].response is None:
            return False
        if self.unanswering or self.restarted:
            self.end_silence(now)
        self.heard_ms = now
        for number, exchange in self.in_order(correlation_id):
            if exchange.response is not None and exchange.done is not None:
                del self.exchanges[number]
                exchange.done(number, exchange.response, now)
        return self.run(now)

    def end_silence(self, now: int) -> None:
        """Among several brokers that are only slow or cut off, Kafka's client is always connecting to one."""
        has_timed_out = self.brokers == 1 and now - self.heard_ms >= self.timeout_ms
        if len(self.unanswering | self.restarted) >= self.brokers and (self.restarted or has_timed_out):
            self.end_outage()
        self.unanswering.clear()
        self.restarted.clear()

    def give_up(self, correlation_id: int, now: int) -> bool:
        """Give a request up."""
        done = self.exchanges[correlation_id].done if correlation_id in self.exchanges else None
        if done is None:
            return False
        self.unanswering.add(self.exchanges[correlation_id].broker)
        self.abandon(correlation_id)
        done(correlation_id, None, now)
        return self.run(now)

    def give_up_soon(self, numbers: Iterable[int]) -> None:
        """Give some requests up at once, but in events of their own."""
        self.effects += (Timer(self.number, 0, events.GiveUp(self.number, number)) for number in numbers)

    def disconnect(self, broker: int, now: int) -> bool:
        """Give up all requests to a broker."""
        for number in [number for number, exchange in self.exchanges.items() if exchange.broker == broker]:
            self.give_up(number, now)
        return True

    # -- time and metadata

    def wake(self, now: int) -> bool:
        """Do what is due. Only the timer that was started last counts."""
        if now < self.wake_ms:
            return False
        self.wake_ms = NEVER
        return self.run(now)

    def wake_soon(self) -> None:
        """Do what is due at once, but in an event of its own."""
        if self.wake_ms != AT_ONCE:
            self.wake_ms = AT_ONCE
            self.effects.append(Timer(self.number, 0, events.Wake(self.number)))

    def run(self, now: int) -> bool:
        """Send what is due, ask for metadata if that is needed, and set the timer."""
        wake_ms = self.work(now)
        if not self.is_requesting_metadata:
            due_ms = self.next_metadata_request_ms if self.metadata.is_needed else self.refresh_ms
            if due_ms <= now:
                self.is_requesting_metadata = True
                self.send_request(Exchange(self.next_broker(), MetadataRequest(), self.take_metadata), now)
            else:
                wake_ms = min(wake_ms, due_ms)
        if wake_ms < self.wake_ms or self.wake_ms == LONG_AGO:
            self.wake_ms = wake_ms
            self.effects.append(Timer(self.number, max(wake_ms - now, 0), events.Wake(self.number)))
        return True

    def take_metadata(self, _number: int, response: Response | None, now: int) -> None:
        """Learn of topics and leaders. While there is no news, the client asks less and less often."""
        self.is_requesting_metadata = False
        if isinstance(response, MetadataResponse):
            new_leaders = self.metadata.update(response)
            self.learn(new_leaders)
            if new_leaders:
                self.metadata_backoff_ms = METADATA_BACKOFF_MS
            else:
                self.metadata_backoff_ms = min(2 * self.metadata_backoff_ms, METADATA_BACKOFF_MAX_MS)
            self.next_metadata_request_ms = now + self.metadata_backoff_ms
            self.refresh_ms = now + self.metadata_max_age_ms
