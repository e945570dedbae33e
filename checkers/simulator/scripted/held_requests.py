"""Requests that a test has taken out of the network, to deliver them late or never."""

from __future__ import annotations

from abc import ABC, abstractmethod
from contextlib import suppress
from typing import Any, Final

from logproof.checkers.simulator.network.requests import API_NAMES, api_of
from logproof.checkers.simulator.scripted.witness import Witness
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.client.events import HandleRequest
from logproof.model.cluster.events import AlterPartition
from logproof.model.events import Event
from logproof.model.protocol import RequestId, Response

ALTER_PARTITION: Final = "AlterPartition"
RESPONSE_WAIT_MS: Final = 100


class HeldRequest(ABC):
    """A request that was about to arrive. Its sender waits for a response, and may give it up meanwhile."""

    request: Any
    """The request, with the fields that `logproof.model.protocol` gives it."""

    def __init__(self, simulation: Simulation, arrival: Event) -> None:
        self._simulation = simulation
        self._arrival = arrival

    @property
    @abstractmethod
    def response(self) -> Any:
        """What the receiver has responded, or None if it has not yet."""

    def deliver(self, within_ms: int = RESPONSE_WAIT_MS) -> Any:
        """Let the request arrive, and wait for the response. Returns it, or None if there is none in time.

        Raises ValueError if it can't arrive any more.
        """
        simulation = self._simulation
        if not (
            simulation.scheduler.is_running(self._receiver) and self._is_pending and simulation.perform(self._arrival)
        ):
            raise ValueError(
                f"{self.request} can't arrive: it has arrived before, its receiver is down or has restarted, or its "
                "sender has replaced it or has given up a request about membership"
            )
        with suppress(TimeoutError):
            simulation.run_until(lambda: self.response is not None, within_ms)
        return self.response

    @property
    @abstractmethod
    def _receiver(self) -> int: ...

    @property
    def _is_pending(self) -> bool:
        return True


class ClientRequest(HeldRequest):
    """The request of a client to a broker."""

    def __init__(self, simulation: Simulation, arrival: HandleRequest) -> None:
        super().__init__(simulation, arrival)
        self._id = RequestId(arrival.client, arrival.correlation_id)
        self._broker = arrival.broker
        self.request = simulation.deployment.clients[arrival.client].exchanges[arrival.correlation_id].request

    @property
    def response(self) -> Response | None:
        return self._simulation.check(Witness).responses.get(self._id)

    @property
    def _receiver(self) -> int:
        return self._broker


class IsrRequest(HeldRequest):
    """The request of a leader to the controller. The leader's next request for the partition replaces it."""

    def __init__(self, simulation: Simulation, arrival: AlterPartition) -> None:
        super().__init__(simulation, arrival)
        self._partition = simulation.cluster.partitions[arrival.partition]
        self._controller = arrival.controller
        self.request = self._partition.pending_request(arrival.leader)

    @property
    def response(self) -> Response | None:
        request, error = self._partition.requests[self.request.leader] or (None, None)
        return Response(error) if request is self.request and error is not None else None

    @property
    def _receiver(self) -> int:
        return self._controller

    @property
    def _is_pending(self) -> bool:
        return self._partition.pending_request(self.request.leader) is self.request


def hold_request(simulation: Simulation, api: str, sender: int | None, within_ms: int) -> HeldRequest:
    """Let time pass until a request is about to arrive, and take it out. Raises ValueError and TimeoutError."""
    if api not in (*API_NAMES, ALTER_PARTITION):
        raise ValueError(f"hold({api!r}): must be one of {', '.join(sorted((*API_NAMES, ALTER_PARTITION)))}")
    held: list[HeldRequest] = []

    def admit(arrival: HandleRequest | AlterPartition) -> bool:
        request = None if held else request_of(simulation, arrival, api, sender)
        if request is not None:
            held.append(request)
        return request is None

    interceptors = simulation.scheduler.interceptors.setdefault(
        AlterPartition if api == ALTER_PARTITION else HandleRequest, []
    )
    interceptors.append(admit)
    try:
        simulation.run_until(lambda: held, within_ms)
    except TimeoutError:
        who = "nobody has sent a" if sender is None else f"{simulation.state.name_of(sender)} has sent no"
        raise TimeoutError(f"{who} {api} request within {within_ms:,} ms of simulated time") from None
    finally:
        interceptors.remove(admit)
    return held[0]


def request_of(
    simulation: Simulation, arrival: HandleRequest | AlterPartition, api: str, sender: int | None
) -> HeldRequest | None:
    """The request that is arriving, if it is one that a test waits for. Those about internal topics are not."""
    if isinstance(arrival, AlterPartition):
        is_pending = simulation.cluster.partitions[arrival.partition].pending_request(arrival.leader) is not None
        is_wanted = (
            is_pending and sender in (None, arrival.leader) and arrival.partition in simulation.state.ledger.keys
        )
        return IsrRequest(simulation, arrival) if is_wanted else None
    exchange = simulation.deployment.clients[arrival.client].exchanges.get(arrival.correlation_id)
    if exchange is None or exchange.has_arrived or api_of(exchange.request) != api:
        return None
    return ClientRequest(simulation, arrival) if sender in (None, arrival.client) else None
