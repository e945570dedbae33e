"""The processors and the memory that this process may use, also in a container, and how many workers fit into them.

A container sees all cores and all memory of its machine. Its limits are those of its control group, and of each group
above that. Version 1 of control groups has a folder for each controller, and version 2 has one for all.

Source: cgroups(7), proc(5), and Linux's admin-guide/cgroup-v2 and admin-guide/cgroup-v1/memory.
"""

import os
from collections.abc import Iterator
from math import ceil
from pathlib import Path
from typing import Final

PROC = Path("/proc")
CGROUPS = Path("/sys/fs/cgroup")
WORKER_BYTES: Final = 768 << 20
"""The memory that is planned for a worker process: twice the most that one takes in `verify core --quick`."""
MEMORY_FILES: Final = (
    ("memory.max", "memory.current", "inactive_file"),
    ("memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file"),
)
"""For versions 2 and 1: the limit, the usage, and the entry of memory.stat for the cached files that can be dropped."""


def processors() -> int:
    """How many threads can run at once. A quota of 1.5 processors gives 2."""
    quotas = []
    for folder in cgroup_folders("cpu"):
        match words_of(folder / "cpu.max") or words_of(folder / "cpu.cfs_quota_us", folder / "cpu.cfs_period_us"):
            case [quota, period] if quota.isdecimal():  # otherwise "max" or -1
                quotas.append(ceil(int(quota) / int(period)))
    return min([os.process_cpu_count() or 1, *quotas])


def available_bytes() -> int | None:
    """How much more memory this process and its children can take. None if the system does not say, as macOS."""
    kibibytes = entry_of(PROC / "meminfo", "MemAvailable:")
    amounts = [] if kibibytes is None else [kibibytes << 10]
    for folder in cgroup_folders("memory"):
        for limit_name, usage_name, cached_name in MEMORY_FILES:
            match words_of(folder / limit_name, folder / usage_name):
                case [limit, *usage] if limit.isdecimal():
                    used = sum(map(int, usage)) - (entry_of(folder / "memory.stat", cached_name) or 0)
                    amounts.append(max(int(limit) - used, 0))
    return min(amounts, default=None)


def fitting_in_memory(wanted: int, bytes_each: int) -> int:
    """As many of some jobs as the memory holds at once, but at least one."""
    available = available_bytes()
    return wanted if available is None else max(1, min(wanted, available // max(bytes_each, 1)))


def default_processes() -> int:
    """How many worker processes start unless the user names a number."""
    return fitting_in_memory(processors(), WORKER_BYTES)


def cgroup_folders(controller: str) -> Iterator[Path]:
    """The folders of this process's control group and of those above it.

    In a container, the top folder may be the container's own group. The folders below it then don't exist.
    """
    yield from (CGROUPS, CGROUPS / controller)
    for line in text_of(PROC / "self/cgroup").splitlines():
        _, controllers, group = line.split(":", 2)
        if not controllers or controller in controllers.split(","):
            top = CGROUPS / controller if controllers else CGROUPS
            names = Path(group).parts[1:]
            yield from (top.joinpath(*names[:depth]) for depth in range(1, len(names) + 1))


def text_of(file: Path) -> str:
    """The text of one of the kernel's files. It is empty if this system has no such file, or hides it."""
    try:
        return os.fsdecode(file.read_bytes())
    except OSError:
        return ""


def words_of(*files: Path) -> list[str]:
    return [word for file in files for word in text_of(file).split()]


def entry_of(file: Path, name: str) -> int | None:
    """The number that follows a name in a table."""
    words = words_of(file)
    return int(words[words.index(name) + 1]) if name in words else None
