"""The sockets of the brokers. A connection has one request at a time, as in Apache Kafka.

Each request passes an interceptor, which may delay it, refuse it, or close its connection.

Source: SocketServer of Apache Kafka.
Left out: TLS and SASL.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import Final

from logproof.checkers.verdict import UserError
from logproof.systems.faults.process import LOOPBACK
from logproof.systems.faults.proxy import let_others_run
from logproof.systems.wire.apis.call import Call, Disconnect, Site
from logproof.systems.wire.apis.table import API_VERSIONS, APIS
from logproof.systems.wire.codec import (
    ErrorCode,
    Fields,
    Malformed,
    decode_request,
    encode_response,
    offset_commit_of_version_2,
    read_header,
)

FRAME_BYTES_MAX: Final = 100 << 20
"""Apache Kafka's default of socket.request.max.bytes."""
PORT_MAX: Final = 65_533
OLD_OFFSET_COMMIT: Final = (8, 1)
"""Its API key and its version."""
TLS_HANDSHAKE: Final = b"\x16\x03"

Serve = Callable[[], Awaitable[Fields | None]]
Interceptor = Callable[[Call, Serve], Awaitable[Fields | None]]


async def pass_through(_call: Call, serve: Serve) -> Fields | None:
    """The interceptor that does nothing."""
    return await serve()


class Listeners:
    """A port for each broker. `complain` is told why a connection was closed."""

    def __init__(
        self, site: Site, intercept: Interceptor = pass_through, complain: Callable[[str], None] = lambda _: None
    ) -> None:
        self.site, self.intercept, self.complain = site, intercept, complain
        self._servers: list[asyncio.Server] = []
        self._connections: dict[asyncio.Task[None], tuple[int, asyncio.StreamWriter]] = {}
        site.cluster.on_kill.append(self.drop_connections)

    @property
    def bootstrap_servers(self) -> str:
        """The addresses as clients are configured with them."""
        return ",".join(f"[{host}]:{port}" if ":" in host else f"{host}:{port}" for host, port in self.site.addresses)

    async def open(self, host: str = LOOPBACK, port: int = 0, advertised: str | None = None) -> None:
        """Listen on a port and the next ones, or on any that are free. Raises UserError."""
        if not 0 <= port <= PORT_MAX:
            raise UserError(f"port {port}: must be 1 to {PORT_MAX}, or 0 for any that are free")
        for broker in self.site.cluster.brokers:
            address, family = (host, port and port + broker), socket.AF_INET6 if ":" in host else socket.AF_INET
            try:
                listener = socket.create_server(address, family=family)
            except (OSError, TypeError) as error:
                await self.close()
                reason = str(getattr(error, "strerror", None) or error).partition(" (while")[0]
                raise UserError(f"broker {broker} can't listen on {host}, port {address[1]}: {reason}") from error
            connect = partial(self._connect, broker)
            self._servers.append(await asyncio.start_server(connect, sock=listener, start_serving=False))
            await self._servers[-1].start_serving()
            self.site.addresses.append((advertised or host, listener.getsockname()[1]))

    def drop_connections(self, broker: int | None = None) -> None:
        """Close the connections to one broker, or to all. Requests that have not reached a broker never will."""
        for task, (number, writer) in self._connections.items():
            if broker in (None, number):
                writer.transport.abort()
                task.cancel()

    async def close(self) -> None:
        """Stop listening, and close all connections."""
        for server in self._servers:
            for listener in server.sockets:
                self.site.cluster.loop.remove_reader(listener.fileno())
        await let_others_run()  # asyncio leaks a connection whose server is closed while it is being accepted
        for server in self._servers:
            server.close()
        self.drop_connections()
        await asyncio.gather(*self._connections, return_exceptions=True)

    def _connect(self, broker: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if broker in self.site.cluster.down or not self._servers[broker].is_serving():
            writer.transport.abort()
            return
        writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        task = asyncio.ensure_future(self._converse(broker, reader, writer))
        self._connections[task] = broker, writer
        task.add_done_callback(self._connections.pop)

    async def _converse(self, broker: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            with suppress(OSError, asyncio.IncompleteReadError, Disconnect):
                while True:
                    writer.write(await self._answer(broker, await read_frame(reader)))
                    await writer.drain()
        except Malformed as error:
            self.complain(f"broker {broker} has closed a connection: {error}")
        except Exception as error:  # noqa: BLE001 - it is raised when the cluster is closed
            self.site.cluster.failure = self.site.cluster.failure or error
            self.complain(f"broker {broker} has closed a connection: internal error: {error!r}")
        finally:
            writer.close()

    async def _answer(self, broker: int, frame: bytes) -> bytes:
        if read_header(frame)[:2] == OLD_OFFSET_COMMIT:
            frame = offset_commit_of_version_2(frame)
        header = read_header(frame)
        api = APIS.get(header.api_key)
        if api is None:
            raise Malformed(f"it does not serve the API with key {header.api_key}")
        if not api.lowest <= header.version <= api.highest:
            if header.api_key != API_VERSIONS:
                raise Malformed(f"{api.name} has versions {api.lowest} to {api.highest}, not {header.version}")
            own = {"api_key": API_VERSIONS, "min_version": api.lowest, "max_version": api.highest}
            refusal = {"error_code": ErrorCode.unsupported_version, "api_keys": [own]}
            return encode_response(header._replace(version=0), refusal)
        call = Call(self.site, broker, api.name, header.version, *decode_request(header, frame))
        response = await self.intercept(call, partial(api.handle, call))
        return b"" if response is None else encode_response(header, response)


async def read_frame(reader: asyncio.StreamReader) -> bytes:
    """The next request, without its size. Raises Malformed."""
    start = await reader.readexactly(4)
    if start.startswith(TLS_HANDSHAKE):
        raise Malformed("the client speaks TLS; set security.protocol=PLAINTEXT")
    if (size := int.from_bytes(start)) > FRAME_BYTES_MAX:
        raise Malformed(f"a frame begins with {start!r}, which claims {size:,} bytes; the limit is {FRAME_BYTES_MAX:,}")
    return await reader.readexactly(size)
