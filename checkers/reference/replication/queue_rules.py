"""The hand-written properties of waiting times (QUE), in the order of their clauses."""

from __future__ import annotations

from logproof.checkers.results.violation import Property

# QUE-2: Throughput and latency follow their formulas

NOTHING_DUE_WAITS = Property(
    "QUE-2", "nothing_due_waits", "a broker commits and responds as soon as it can", supports="QUE-2.latency"
)
REQUESTS_GET_THEIR_TIME = Property(
    "QUE-2",
    "requests_get_their_time",
    "a broker gives a request up only when its time is over",
    supports="QUE-2.latency",
)
