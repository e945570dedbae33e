"""Sockets and children are found, and the quick way to find a socket agrees with reading all of /proc."""

import os
import socket
import sys

import pytest

from logproof.systems.faults import sockets
from logproof.systems.faults.process import LOOPBACK, Service

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")


def refuse(*_):
    raise OSError


@pytest.mark.parametrize("has_sock_diag", [True, False])
def test_the_socket_that_has_opened_a_connection_is_found(monkeypatch, has_sock_diag):
    if not has_sock_diag:
        monkeypatch.setattr(sockets, "ask_for_inode", refuse)
    with socket.create_server((LOOPBACK, 0)) as server, socket.create_connection(server.getsockname()) as client:
        source, port = client.getsockname(), server.getsockname()[1]
        name = sockets.name_of_socket(source, port)
        assert name == f"socket:[{os.fstat(client.fileno()).st_ino}]"
        assert name in sockets.open_files(os.getpid())
        listener = f"socket:[{os.fstat(server.fileno()).st_ino}]"
        assert sockets.name_of_listener(port) == (listener if has_sock_diag else None)
        client.close()
        assert sockets.name_of_socket(source, port) is None


def test_a_child_in_another_session_is_found(tmp_path):
    service = Service(
        "parent", ["sh", "-c", "setsid sh -c 'echo child $$; exec sleep 600' & wait"], (), tmp_path / "log"
    )
    service.start()
    try:
        child = int(service.log.wait_for("^child ").split()[1])
        assert service.all_pids() == [service.pid, child]
    finally:
        service.kill()
