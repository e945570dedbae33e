"""A proxy holds back one request, or everything while it is cut, and leaves no socket open."""

from __future__ import annotations

import gc
import socket
import struct
import warnings
from collections.abc import Iterator
from contextlib import closing, suppress
from threading import Event, Thread

import pytest

from logproof.checkers.host.clock import sleep
from logproof.checkers.results.verdict import UserError
from logproof.systems.faults.process import LOOPBACK, free_ports, require_free_port
from logproof.systems.faults.proxy import Proxy

PRODUCE, FETCH = 0, 1


class Broker:
    """Responds to each request with its API key, and remembers the keys."""

    def __init__(self) -> None:
        self.heard: list[int] = []
        self._listener = socket.create_server((LOOPBACK, 0))
        self.port = int(self._listener.getsockname()[1])
        Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            try:
                connection, _ = self._listener.accept()
            except OSError:
                return
            Thread(target=self._serve, args=(connection,), daemon=True).start()

    def _serve(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as stream, suppress(OSError):
            while head := stream.read(4):
                (key,) = struct.unpack_from(">h", stream.read(*struct.unpack(">i", head)))
                self.heard.append(key)
                connection.sendall(bytes([key]))

    def close(self) -> None:
        """Stop listening."""
        self._listener.close()


@pytest.fixture
def broker() -> Iterator[Broker]:
    broker = Broker()
    yield broker
    broker.close()


@pytest.fixture
def proxy(broker: Broker) -> Iterator[Proxy]:
    (port,) = free_ports(1)
    proxy = Proxy(port, broker.port)
    yield proxy
    proxy.close()


def connect(proxy: Proxy) -> socket.socket:
    return socket.create_connection((LOOPBACK, proxy.port), timeout=10)


def request(key: int) -> bytes:
    return struct.pack(">ihh", 4, key, 0)


def test_one_request_is_held_back_and_arrives_later(proxy: Proxy, broker: Broker) -> None:
    proxy.hold_next(PRODUCE)
    with connect(proxy) as first, connect(proxy) as second:
        first.sendall(request(PRODUCE))
        proxy.wait_until_held(10)
        second.sendall(request(PRODUCE))
        assert b"\0" == second.recv(1)
        second.sendall(request(FETCH))
        assert b"\1" == second.recv(1)
        assert [PRODUCE, FETCH] == broker.heard
        proxy.deliver()
        assert b"\0" == first.recv(1)
    assert [PRODUCE, FETCH, PRODUCE] == broker.heard


def test_a_request_arrives_although_its_sender_has_left(proxy: Proxy, broker: Broker) -> None:
    proxy.hold_next(PRODUCE)
    with connect(proxy) as sender:
        sender.sendall(request(PRODUCE))
        proxy.wait_until_held(10)
    with connect(proxy) as other:
        other.sendall(request(FETCH))
        assert b"\1" == other.recv(1)
        proxy.deliver()
        for _ in range(100):
            if PRODUCE in broker.heard:
                break
            other.sendall(request(FETCH))
            other.recv(1)
    assert PRODUCE in broker.heard


def test_a_request_that_never_comes_is_an_error(proxy: Proxy) -> None:
    proxy.hold_next(PRODUCE)
    with pytest.raises(TimeoutError, match="no request with the API key 0"):
        proxy.wait_until_held(0.01)


def test_a_proxy_that_refuses_cuts_all_connections_but_delivers_what_it_holds(proxy: Proxy, broker: Broker) -> None:
    proxy.hold_next(PRODUCE)
    with connect(proxy) as sender, connect(proxy) as other:
        sender.sendall(request(PRODUCE))
        proxy.wait_until_held(10)
        other.sendall(request(FETCH))
        assert b"\1" == other.recv(1)
        proxy.refuse()
        assert [True, True] == [is_closed(sender), is_closed(other)]
    with connect(proxy) as refused:
        assert is_closed(refused)
    proxy.deliver()
    proxy.accept()
    with connect(proxy) as accepted:
        for _ in range(100):
            accepted.sendall(request(FETCH))
            assert b"\1" == accepted.recv(1)
            if PRODUCE in broker.heard:
                break
    assert PRODUCE in broker.heard


def is_closed(connection: socket.socket) -> bool:
    """Whether the other side closes the connection, and not within 10 seconds only."""
    try:
        return connection.recv(1) == b""
    except ConnectionResetError:
        return True


def test_responses_are_lost_and_requests_arrive(proxy: Proxy, broker: Broker) -> None:
    proxy.lose_responses(PRODUCE)
    with connect(proxy) as first, connect(proxy) as second:
        first.sendall(request(FETCH))
        assert b"\1" == first.recv(1)
        first.sendall(request(PRODUCE) + request(FETCH))
        second.sendall(request(FETCH))
        assert b"\1" == second.recv(1)
        while len(broker.heard) < 4:
            second.sendall(request(FETCH))
            second.recv(1)
        first.settimeout(0.1)
        with pytest.raises(TimeoutError):
            first.recv(1)
        assert broker.heard.count(PRODUCE) == 1
        proxy.lose_responses(None)
        second.sendall(request(PRODUCE))
        assert b"\0" == second.recv(1)


@pytest.mark.parametrize("is_new", [False, True])
def test_a_cut_holds_back_and_a_heal_delivers(proxy, broker, is_new):
    with connect(proxy) as old, closing(Proxy(free_ports(1)[0], broker.port)) as other, connect(other) as spared:
        old.sendall(request(FETCH))
        assert b"\1" == old.recv(1)
        proxy.cut()
        with connect(proxy) as new:
            client = new if is_new else old
            client.sendall(request(PRODUCE))
            spared.sendall(request(FETCH))
            assert b"\1" == spared.recv(1)
            client.settimeout(0.1)
            with pytest.raises(TimeoutError):
                client.recv(1)
            assert PRODUCE not in broker.heard
            proxy.heal()
            client.settimeout(10)
            assert b"\0" == client.recv(1)


def test_when_one_side_ends_so_does_the_connection(proxy):
    with connect(proxy) as client:
        client.shutdown(socket.SHUT_WR)
        assert is_closed(client)


def test_closing_ends_connections_also_cut_ones_and_frees_the_port(proxy):
    with connect(proxy) as client:
        client.sendall(request(FETCH))
        assert b"\1" == client.recv(1)
        proxy.cut()
        proxy.close()
        assert is_closed(client)
    require_free_port(proxy.port, "the next")


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("sends", [False, True])
def test_closing_leaves_no_socket_open(broker, count, sends):
    with warnings.catch_warnings(record=True) as leaks:
        warnings.simplefilter("always")
        for _ in range(10):
            with closing(Proxy(free_ports(1)[0], broker.port)) as proxy:
                clients = [connect(proxy) for _ in range(count)]
                if sends:
                    clients[0].sendall(request(FETCH))
                    clients[0].recv(1)
            for client in clients:
                client.close()
        gc.collect()
    assert [] == [str(leak.message) for leak in leaks]


class SlowObserver:
    """Finds an opener only when it may."""

    def __init__(self):
        self.may_find = Event()
        self.is_finding = Event()
        self.delays = []
        self.note_delay = self.delays.append
        self.before_forwarding = lambda: None

    def find_opener(self, _source, _proxy_port):
        self.is_finding.set()
        self.may_find.wait(60)


def test_data_flows_while_an_opener_is_looked_for_and_the_wait_is_measured(broker):
    observer = SlowObserver()
    observer.may_find.set()
    with closing(Proxy(free_ports(1)[0], broker.port, observer=observer)) as proxy, connect(proxy) as old:
        old.sendall(request(FETCH))
        assert b"\1" == old.recv(1)
        observer.may_find.clear()
        observer.is_finding.clear()
        with connect(proxy) as new:
            assert observer.is_finding.wait(60)
            old.sendall(request(FETCH))
            assert b"\1" == old.recv(1)
            sleep(0.1)
            observer.may_find.set()
            new.sendall(request(FETCH))
            assert b"\1" == new.recv(1)
    assert max(observer.delays) >= 0.09


def test_a_blocked_event_loop_is_measured(broker):
    observer = SlowObserver()
    with closing(Proxy(free_ports(1)[0], broker.port, observer=observer)) as proxy:
        proxy._call(lambda: sleep(0.2))
    assert max(observer.delays) >= 0.1


def test_a_port_in_use_is_refused(broker):
    with pytest.raises(UserError, match=f"port {broker.port} of 127.0.0.1 is not free for a proxy .*in use"):
        Proxy(broker.port, 1)
