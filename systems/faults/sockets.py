"""Which processes own the TCP connections of this machine. Only Linux tells that.

Source: proc_net(5) and proc_pid_fd(5).
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

PROC = Path("/proc")


class Connection(NamedTuple):
    """One end of a connection. `name` is where the links in /proc/PID/fd lead."""

    local_port: int
    remote_port: int
    name: str


def connections() -> Iterator[Connection]:
    """All connections that some process has open. Java has those of IPv4 in the table of IPv6."""
    for table in ("tcp", "tcp6"):
        with suppress(FileNotFoundError):
            _, *rows = (PROC / "net" / table).read_text(encoding="ascii").splitlines()
            for row in rows:
                _, local, remote, _, _, _, _, _, _, inode, *_ = row.split()
                if inode != "0":
                    yield Connection(port_of(local), port_of(remote), f"socket:[{inode}]")


def port_of(address: str) -> int:
    """The port of an address such as 0100007F:1F90."""
    return int(address.rpartition(":")[2], 16)


def owners_of_files(nodes_by_session: Mapping[int, int]) -> dict[str, int]:
    """The node for each file or socket that a process in one of these sessions has open."""
    owners = {}
    for process in PROC.glob("[0-9]*"):
        with suppress(OSError):  # it has ended
            node = nodes_by_session.get(os.getsid(int(process.name)))
            if node is None:
                continue
            for descriptor in (process / "fd").iterdir():
                with suppress(OSError):  # it was closed
                    owners[str(descriptor.readlink())] = node
    return owners
