"""Which anomalies of the account a run accepts, and the violations that the others are."""

from collections.abc import Collection, Iterable, Iterator
from enum import Enum
from typing import Final

from logproof.checkers.account.definition import KINDS, Anomaly, Kind
from logproof.checkers.results.violation import Place, Property, Violation


class Policy(Enum):
    """What stands in the place of a test's list."""

    BY_SETTINGS = "whatever the settings and the faults of the run permit"


Allowed = Collection[str] | Policy
"""Our own random runs and fault scenarios allow by their settings. A user's test names what it allows."""
CHECK: Final = "clients"
GUARANTEES: Final[dict[Kind, tuple[str, str]]] = {
    "lost_write": ("REP-1", "each acknowledged record is in the log"),
    "duplicate": ("TXN-1", "each record is written once"),
    "missed_by_group": ("OFF-2", "a group gets each record that it passes"),
    "passed_over": ("OFF-4", "a consumer gets each record that it passes"),
    "commit_before_processing": ("OFF-2", "a group processes each record that it passes"),
    "commit_beyond_end": ("OFF-2", "a committed offset is within the log"),
}
SUBJECTS_SHOWN: Final = 5
ADVICE: Final = "to accept that, add allow="


def require_names(allow: object) -> tuple[str, ...]:
    """The names of the argument `allow`. Raises ValueError."""
    if not isinstance(allow, list | tuple | set | frozenset) or not all(name in KINDS for name in allow):
        raise ValueError(f"allow={allow!r}: must be a list of some of {', '.join(map(repr, KINDS))}")
    return tuple(allow)


def is_allowed(anomaly: Anomaly, allowed: Allowed) -> bool:
    return bool(anomaly.cause) if isinstance(allowed, Policy) else anomaly.kind in allowed


def summary_of(anomaly: Anomaly) -> str:
    """Its kind and its cause, without the time of a retention."""
    cause = anomaly.cause.partition("=")[0] if anomaly.cause.startswith("retention") else anomaly.cause
    return f"{anomaly.kind} because of {cause}" if cause else anomaly.kind


def violations_of(anomalies: Iterable[Anomaly], allowed: Allowed, place: Place) -> Iterator[Violation]:
    """One violation for all records of a partition to which the same has happened."""
    subjects: dict[Anomaly, list[str]] = {}
    for anomaly in anomalies:
        if not is_allowed(anomaly, allowed):
            subjects.setdefault(anomaly._replace(subject=""), []).append(anomaly.subject)
    for (kind, _, problem, cause), all_subjects in subjects.items():
        further = len(all_subjects) - SUBJECTS_SHOWN
        shown = ", ".join(all_subjects[:SUBJECTS_SHOWN]) + (f" and {further:,} more" if further > 0 else "")
        sentences = [problem.replace("{}", shown)]
        if cause:
            sentences.append(f"Kafka permits that because of {cause}")
        if not isinstance(allowed, Policy):
            sentences.append(f'{ADVICE}["{kind}"]')
        guarantee, expected = GUARANTEES[kind]
        yield Property(guarantee, kind, expected, CHECK).violated("; ".join(sentences), place)


def place_of(partition: str) -> Place:
    """The place of a name such as "orders-0"."""
    topic, _, index = partition.rpartition("-")
    return Place(topic, int(index))


def is_of_a_test(violation: Violation) -> bool:
    """Whether a violation rests on what a test has allowed or done by hand. A replay of its events lacks that."""
    return ADVICE in violation.found
