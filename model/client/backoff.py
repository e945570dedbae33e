"""How long a client waits before it tries again: twice as long each time, with jitter, up to a maximum (KIP-580).

The maximum applies before and after the jitter, so the jitter can only shorten the longest waits.

Source: org.apache.kafka.common.utils.ExponentialBackoff; KIP-580 for the base 2 and the jitter of 20 %.
"""

from typing import Final

__all__ = ["DRAWS", "backoff_ms"]

DRAWS: Final = 1024
"""A draw is one of this many equally likely numbers, from 0 on."""
JITTER_TENTHS: Final = 2
"""A wait differs from its interval by up to this many tenths, either way."""


def backoff_ms(failures: int, first_ms: int, max_ms: int, draw: int) -> int:
    """The time to wait after `failures` failed attempts, of which there is at least one."""
    interval_ms = first_ms
    for _ in range(1, failures):
        interval_ms = next_interval_ms(interval_ms, max_ms)
    return with_jitter_ms(interval_ms, max_ms, draw)


def next_interval_ms(interval_ms: int, max_ms: int) -> int:
    """The interval after one more failure, without jitter. It no longer grows once it has reached the maximum."""
    return interval_ms if interval_ms >= max_ms else 2 * interval_ms


def with_jitter_ms(interval_ms: int, max_ms: int, draw: int) -> int:
    """The time to wait for an interval: from 80 % of it for the draw 0, up to nearly 120 % for the highest draw."""
    interval_ms = min(interval_ms, max_ms)
    jittered = interval_ms * ((10 - JITTER_TENTHS) * DRAWS + 2 * JITTER_TENTHS * draw) // (10 * DRAWS)
    return min(jittered, max_ms)
