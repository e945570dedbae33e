"""The processes that a process has started, whatever groups and sessions they are in. Only Linux tells them.

Source: proc_tid_children(5) and proc_pid_stat(5).
"""

from __future__ import annotations

import os
import signal
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

PROC = Path("/proc")


def descendants(root: int) -> list[int]:
    """The children of a process, their children, and so on. A parent comes before its children."""
    children_of = listed_children if (PROC / "thread-self" / "children").exists() else scan_for_children()
    found = children_of(root)
    for pid in found:
        found.extend(child for child in children_of(pid) if child not in found)
    return found


def listed_children(pid: int) -> list[int]:
    children: list[int] = []
    with suppress(OSError):  # the process has ended
        for thread in (PROC / str(pid) / "task").iterdir():
            with suppress(OSError):  # the thread has ended
                children += map(int, (thread / "children").read_bytes().split())
    return children


def scan_for_children() -> Callable[[int], list[int]]:
    """Reads the parent of each process of the machine, for a kernel that does not list children."""
    children: dict[int, list[int]] = defaultdict(list)
    for process in PROC.glob("[0-9]*"):
        with suppress(OSError, IndexError):  # it has ended
            # The file begins with "PID (COMMAND) STATE PARENT", and the command may have spaces and brackets.
            _, _, after_command = (process / "stat").read_bytes().rpartition(b")")
            children[int(after_command.split()[1])].append(int(process.name))
    return lambda pid: list(children[pid])


def command_line_of(pid: int) -> str:
    """Empty if the process has ended."""
    with suppress(OSError):
        return os.fsdecode((PROC / str(pid) / "cmdline").read_bytes()).replace("\0", " ").strip()
    return ""


def has_called_write(pid: int) -> bool:
    """Whether the process or an exited child has written any byte; see proc_pid_io(5). True if that is not known."""
    with suppress(OSError):
        return b"\nwchar: 0\n" not in (PROC / str(pid) / "io").read_bytes()
    return True


def stop_descendants(root: int) -> bool:
    """Send SIGSTOP to all descendants, also to those that start meanwhile. Returns False if one may not get it."""
    stopped: set[int] = set()
    while running := [pid for pid in descendants(root) if pid not in stopped]:
        stopped.update(running)
        for pid in running:
            try:
                os.kill(pid, signal.SIGSTOP)
            except ProcessLookupError:
                continue
            except PermissionError:
                return False
    return True


def kill_session(leader: int) -> None:
    """Kill a process that has begun a session, with all that it has started, also in other groups and sessions.

    Left out: a process that has both left the session and lost its parent, as a daemon does.
    """
    members = []
    for entry in PROC.glob("[0-9]*"):
        with suppress(OSError):  # it has ended
            if os.getsid(int(entry.name)) == leader:
                members.append(int(entry.name))
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(leader, signal.SIGSTOP)
    for member in members:
        stop_descendants(member)
    for pid in {pid for member in members for pid in (member, *descendants(member))}:
        with suppress(ProcessLookupError, PermissionError):
            os.kill(pid, signal.SIGKILL)
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(leader, signal.SIGKILL)


def has_stopped(pid: int) -> bool:
    """Whether no thread of a process runs any more. After SIGSTOP, each first ends its system call."""
    threads: list[Path] = []
    with suppress(OSError):  # the process has ended
        threads += (PROC / str(pid) / "task").iterdir()
    for thread in threads:
        with suppress(OSError, IndexError):  # it has ended
            _, _, after_command = (thread / "stat").read_bytes().rpartition(b")")
            if after_command.split()[0] not in (b"T", b"Z"):
                return False
    return True


def continue_descendants(root: int) -> None:
    """Send SIGCONT to all descendants. Children come first, so that no parent sees a stopped child."""
    for pid in reversed(descendants(root)):
        with suppress(ProcessLookupError, PermissionError):
            os.kill(pid, signal.SIGCONT)
