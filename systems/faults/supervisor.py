"""Runs a command, and lets nothing that it starts outlive it: `FILE SOCKET KEPT_BYTES OUTPUT COMMAND...`.

It writes the command's process id to the socket with that descriptor. A `T` from there sends SIGTERM to the command's
process group. Any other byte or the socket's end kills all, so nothing is left however logproof ends. On Linux, that
includes children that have left the group, since orphans come back to this process. When the output has twice
KEPT_BYTES, it is cut to the last ones, unless that is 0. It imports nothing of logproof, so that it starts at once.
"""

# ruff: noqa: PTH123, PTH208 - pathlib would double the time that it takes to start

from __future__ import annotations

import ctypes
import os
import select
import signal
import sys
from contextlib import suppress

PR_SET_CHILD_SUBREAPER = 36
POLL_SECONDS = 0.05


def keep(output: int, kept_bytes: int, data: bytes) -> None:
    """Append to a file, as far as the disk has room. Beyond twice `kept_bytes`, cut it to its last `kept_bytes`."""
    with suppress(OSError):
        os.write(output, data)
        if (size := os.fstat(output).st_size) > 2 * kept_bytes:
            end = os.pread(output, kept_bytes, size - kept_bytes)
            os.ftruncate(output, 0)
            os.write(output, end)


def children() -> list[int]:
    """The processes whose parent this is, on Linux. Elsewhere, none are found."""
    pids = []
    for name in filter(str.isdigit, os.listdir("/proc") if sys.platform == "linux" else ()):
        with suppress(OSError, IndexError), open(f"/proc/{name}/stat", "rb") as file:
            # The file begins with "PID (COMMAND) STATE PARENT", and the command may have spaces and brackets.
            parent = int(file.read().rpartition(b")")[2].split()[1])
            if parent == os.getpid():
                pids.append(int(name))
    return pids


def send(group: int, number: int) -> None:
    """Send a signal to a process group, if it still exists."""
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(group, number)


def watch(child: int, control: int, pipe: int, output: int, kept_bytes: int) -> int:
    """Wait until it is time to kill what is left. After SIGTERM, a wrapper may end before its program."""
    code = None
    is_terminating = False
    while code is None or is_terminating:
        ready = select.select([control, pipe], [], [], POLL_SECONDS)[0]
        if control in ready:
            if os.read(control, 1) != b"T":
                break
            is_terminating = True
            send(child, signal.SIGTERM)
        if pipe in ready:
            keep(output, kept_bytes, os.read(pipe, 1 << 16))
        try:
            pid, status = os.waitpid(-1, os.WNOHANG)
        except ChildProcessError:
            break
        if pid == child:
            code = os.waitstatus_to_exitcode(status)
    # As in a shell, a process that a signal has ended has the exit code 128 plus the number of the signal.
    if code is None:
        return 128 + signal.SIGKILL
    return code if code >= 0 else 128 - code


def supervise(control: int, kept_bytes: int, path: str, command: list[str]) -> int:
    """Return the exit code of the command, as a shell would."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    output = os.open(path, os.O_RDWR | os.O_APPEND)
    pipe, write_end = os.pipe()
    os.set_inheritable(control, False)  # noqa: FBT003 - it takes no keyword
    child = os.posix_spawn(
        "/bin/sh",
        ["sh", "-c", 'exec "$@"', "logproof", *command],
        os.environ,
        file_actions=[(os.POSIX_SPAWN_DUP2, write_end if kept_bytes else output, stream) for stream in (1, 2)],
        setpgroup=0,
        setsigdef=(signal.SIGPIPE, signal.SIGXFSZ, signal.SIGINT, signal.SIGTERM),
    )
    code = 128 + signal.SIGKILL
    with suppress(OSError):  # the socket is closed
        os.write(control, child.to_bytes(4))
        code = watch(child, control, pipe, output, kept_bytes)
    send(child, signal.SIGKILL)
    with suppress(ChildProcessError, PermissionError):
        while True:
            for pid in children():
                os.kill(pid, signal.SIGKILL)
            os.wait()
    if select.select([pipe], [], [], 0)[0]:
        keep(output, kept_bytes, os.read(pipe, 1 << 20))
    return code


if __name__ == "__main__":
    sys.exit(supervise(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], sys.argv[4:]))
