"""What the name of a user's field suggests: that it names the object of a call, or only describes the call."""

import re
from functools import lru_cache
from typing import Final

from logproof.checkers.history.formats.outcome_fields import meaning_of

OF_OBJECTS: Final = frozenset({
    "account", "bucket", "cell", "counter", "entity", "k", "key", "lock", "mutex", "obj", "object", "partition",
    "queue", "reg", "register", "resource", "shard", "stream", "table", "topic", "var", "variable",
})  # fmt: skip
OF_CALLS: Final = frozenset({
    # who has made or served the call
    "addr", "az", "backend", "broker", "caller", "client", "conn", "connection", "consumer", "container", "coordinator",
    "datacenter", "dc", "endpoint", "goroutine", "holder", "host", "hostname", "instance", "ip", "leader", "machine",
    "member", "node", "owner", "peer", "pid", "pod", "port", "producer", "rack", "reader", "region", "replica", "role",
    "server", "session", "site", "thread", "tid", "via", "worker", "writer", "zone",
    # which call it is
    "attempt", "attempts", "correlation", "msg", "req", "request", "retries", "retry", "seq", "sequence", "span",
    "trace",
    # when it was made, and what it has cost
    "at", "bytes", "clock", "duration", "elapsed", "latency", "ms", "ns", "rtt", "seconds", "size", "time", "timestamp",
    "took", "ts", "us",
    # the state of the system, and of the test
    "ballot", "comment", "debug", "epoch", "etag", "level", "logger", "message", "note", "phase", "rev", "revision",
    "term", "token", "version",
})  # fmt: skip
OF_NUMBERS: Final = frozenset({"i", "id", "idx", "line", "n", "no", "nr", "number", "op", "step", "uid", "uuid"})


@lru_cache(maxsize=1024)
def words_of(name: str) -> frozenset[str]:
    """For example, `request` and `id` for `requestID`."""
    return frozenset(word.lower() for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", name))


def names_object(name: str) -> bool:
    words = words_of(name)
    return not words.isdisjoint(OF_OBJECTS) and words.isdisjoint(OF_CALLS)


def describes_call(name: str) -> bool:
    return meaning_of(name) is not None or not words_of(name).isdisjoint(OF_CALLS)


def may_number_calls(name: str) -> bool:
    return not words_of(name).isdisjoint(OF_NUMBERS)
