"""The memory of this process: how much it has used, how much it may use, and arrays that take memory only when written.

Source: proc(5), getrusage(2), getrlimit(2).
"""

import mmap
import resource
import sys
from contextlib import suppress
from math import prod
from pathlib import Path
from typing import Any

import numpy as np

from logproof.checkers.host.resources import available_bytes

MAP_NORESERVE = 0x4000 if sys.platform == "linux" else 0
HUGE_PAGE_BYTES = 2 << 20
HUGE_PAGES_MIN = 4 << 20
GROWING_HUGE_PAGES_MIN = 32 << 20
"""The size from which an array that is filled from its start gets huge pages.

The rest of its last huge page takes memory, too.
"""
LINE_BYTES = 64
ASSUMED_AVAILABLE_BYTES = 4 << 30
"""For a system that does not say how much memory is available."""
KEEP_FREE = 0.15
"""The share of the available memory that a search does not use."""


def peak_rss_bytes() -> int:
    """The maximum memory that this process has used so far."""
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return peak if sys.platform == "darwin" else peak * 1024  # macOS counts bytes, and Linux KiB


def usable_bytes() -> int:
    """The memory that a search may use: what is available to this process now, minus a reserve."""
    available = available_bytes()
    return int(min([ASSUMED_AVAILABLE_BYTES if available is None else available, *_address_space()]) * (1 - KEEP_FREE))


def reservable_bytes() -> int:
    """How much `reserve_array` can still give. Only `ulimit -v` limits that, since unwritten pages take no memory."""
    return min((int(rest * (1 - KEEP_FREE)) for rest in _address_space()), default=sys.maxsize)


def _address_space() -> list[int]:
    """The rest of the limit that `ulimit -v` sets, if it is set."""
    limit, _ = resource.getrlimit(resource.RLIMIT_AS)
    path = Path("/proc/self/statm")
    if limit == resource.RLIM_INFINITY or not path.exists():
        return []
    used_pages = int(path.read_text(encoding="ascii").split()[0])
    return [max(limit - used_pages * mmap.PAGESIZE, 0)]


def reserve_array(shape: tuple[int, ...], dtype: type[np.generic], small_bytes: int = 1 << 20) -> np.ndarray[Any, Any]:
    """An array of zeros whose pages take memory only when they are first written.

    A large one asks for huge pages after the first `small_bytes`, which are 0 if it is written all over at once.
    """
    size = max(prod(shape) * np.dtype(dtype).itemsize, mmap.PAGESIZE)
    block = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | MAP_NORESERVE)
    huge_pages_min = GROWING_HUGE_PAGES_MIN if small_bytes else HUGE_PAGES_MIN
    if size >= huge_pages_min and hasattr(mmap, "MADV_HUGEPAGE"):
        with suppress(OSError):  # the kernel has none
            block.madvise(mmap.MADV_HUGEPAGE, small_bytes, size - small_bytes)
    return np.frombuffer(block, dtype=dtype, count=prod(shape)).reshape(shape)


def unused_bytes_max(array: np.ndarray[Any, Any]) -> int:
    """How much memory a reserved array may take after the place up to which it is filled."""
    return HUGE_PAGE_BYTES if array.nbytes >= GROWING_HUGE_PAGES_MIN else 0


def bytes_of(arrays: Any) -> int:
    """The size of an array, or of tuples of arrays."""
    return sum(map(bytes_of, arrays)) if isinstance(arrays, tuple) else int(arrays.nbytes)


def aligned_copy(arrays: Any) -> Any:
    """A copy of an array, or of tuples of arrays, in which each begins at a cache line."""
    if isinstance(arrays, tuple):
        return tuple(map(aligned_copy, arrays))
    room = np.empty(arrays.nbytes + LINE_BYTES, np.uint8)
    padding = -room.ctypes.data % LINE_BYTES  # up to the next cache line
    copy = room[padding : padding + arrays.nbytes]
    copy[:] = np.frombuffer(arrays.tobytes(), np.uint8)
    return np.ndarray(arrays.shape, arrays.dtype, copy)
