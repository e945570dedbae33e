"""Lets the history checkers judge a history of a run, and makes violations of what they find."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from logproof.checkers.history.anomalies.catalogue import ANOMALIES
from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.history import History
from logproof.checkers.history.settings import Settings
from logproof.checkers.violation import Place, Property, Violation

LINEARIZABLE: Final = {
    "log": Property("LOG-9", "log_is_linearizable", "each partition looks like a single copy", "clients"),
    "offsets": Property("OFF-1", "offsets_are_linearizable", "each committed offset is one register", "clients"),
}
OF_ACCOUNTS: Final = "OFF-2"
"""The guarantee of the findings that come from the account of messages, and not from an anomaly's own function."""
HIDDEN: Final = frozenset({"key", "group", "operations", "writer", "writers", "reader", "index", "max_read_index"})
"""What the evidence of an anomaly has about its place, and about lines of the history."""
SHOWN_MAX: Final = 60


def find_anomalies(history: History, settings: Settings, group: str | None = None) -> Iterator[Violation]:
    """The anomalies that the settings forbid, and then the objects that are not linearizable."""
    if not len(history.type):
        return
    found = check_history(history, CheckOptions(settings=settings))
    for name in found.forbidden:
        first: Mapping[str, Any] = next(iter(found.anomalies[name]), {})
        topic, _, index = str(first.get("key", "")).rpartition("-")
        place = Place(topic or None, int(index) if topic else None, group)
        anomaly = ANOMALIES.get(name)
        named, text = (anomaly.guarantees, anomaly.explanation) if anomaly else ((OF_ACCOUNTS,), name)
        guarantee = next((it for it in named if group and it.startswith(("OFF", "GRP"))), named[0])
        details = ", ".join(f"{key}: {str(it)[:SHOWN_MAX]}" for key, it in first.items() if key not in HIDDEN)
        text = f"{text[0].lower()}{text[1:].rstrip('.')}{f' ({details})' * bool(details)}"
        yield Violation(guarantee, name, place, f"no {name} in what clients see", text, "clients")
    for result in found.linearizabilities:
        if result.verdict == "violated" and result.model in LINEARIZABLE:
            yield LINEARIZABLE[result.model].violated("no order of the operations explains them", Place(group=group))
