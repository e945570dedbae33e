"""The platforms on which logproof runs.

The engines call the C library, map memory and measure it as POSIX systems do. Their machine code takes words to be 64
bits wide and little-endian, and llvmlite, which generates it, is built for x86-64 and ARM64.
"""

import platform
import sys

SYSTEMS = ("linux", "darwin")
MACHINES = ("x86_64", "aarch64", "arm64")


def describe_unsupported() -> str | None:
    """One sentence if logproof can't run here."""
    bits = sys.maxsize.bit_length() + 1
    if sys.platform in SYSTEMS and platform.machine() in MACHINES and bits == 64:
        return None
    here = f"{sys.platform} on {platform.machine()} with a {bits}-bit Python"
    hint = "WSL 2" if sys.platform in ("win32", "cygwin") else "a Linux container or virtual machine"
    return f"logproof needs Linux or macOS on x86-64 or ARM64 with a 64-bit Python, but this is {here}: use {hint}."
