"""The anomalies of histories as properties of the reference's runs, with the assumptions that excuse each."""

from collections.abc import Mapping
from typing import Final, NamedTuple

from logproof.checkers.history.anomalies.catalogue import ANOMALIES
from logproof.checkers.reference import reasons
from logproof.checkers.reference.log.rules import LOG_IS_LINEARIZABLE
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Property
from logproof.specs.catalogue.assumptions import (
    CLEAN_ELECTIONS,
    GROUP_STAYS,
    NO_LATE_COMMIT,
    NO_LATE_HEARTBEAT,
    NO_LATE_REQUEST_OF_VERSION_1,
    ONE_PROCESS_PER_INSTANCE,
    RESET_TO_EARLIEST,
    RETRIES_PRECEDE_CLEANING,
    RISING_RESETS,
    SAFE_PRODUCERS,
    TOPICS_STAY,
    Assumption,
)

OFFSETS_ARE_LINEARIZABLE = rule_of(
    "OFF-1.last",
    "each committed offset is one register",
    "clients",
    unless=(TOPICS_STAY, GROUP_STAYS, NO_LATE_HEARTBEAT, NO_LATE_COMMIT),
    control="assignment_epoch_ignored",
    reason=reasons.HARM,
)
name_rules(globals())


LINEARIZABLE: Final = {"log": LOG_IS_LINEARIZABLE, "offsets": OFFSETS_ARE_LINEARIZABLE}
ACCOUNT_CLAUSES: Final = ("OFF-2",)
"""The clauses of the findings that come from the account of messages, and not from an anomaly's own function."""


class HistoryRules(NamedTuple):
    """What one kind of history must not have."""

    unless: Mapping[str, tuple[Assumption, ...]]
    """By anomaly. No assumption excuses the others."""
    clauses: Mapping[str, str] = {}
    """The anomalies that violate another clause here than the first one that they have in the catalogue."""
    allowed: frozenset[str] = frozenset()
    """The anomalies that these clients have chosen."""

    def rule_of(self, anomaly: str) -> Property:
        """The absence of an anomaly. It counts no cases: the checkers don't say which anomalies were possible."""
        clauses = ANOMALIES[anomaly].clauses if anomaly in ANOMALIES else ACCOUNT_CLAUSES
        clause = self.clauses.get(anomaly, clauses[0])
        expected = f"no {anomaly} in what clients see"
        return Property(clause, anomaly, expected, "clients", unless=self.unless.get(anomaly, ()))

    def with_assumptions(self) -> list[Property]:
        return [self.rule_of(anomaly) for anomaly in self.unless]


EXACT_LOG: Final = SAFE_PRODUCERS, CLEAN_ELECTIONS
"""Without these, messages can be lost or repeated."""
SINGLE_COPIES: Final = *EXACT_LOG, RETRIES_PRECEDE_CLEANING
"""Without these, a message can be at several offsets. The order of polls is that of the messages."""
OF_CLIENTS: Final = HistoryRules(
    unless={
        "inconsistent_offsets": (CLEAN_ELECTIONS,),
        "duplicate": SINGLE_COPIES,
        "lost_write": EXACT_LOG,
        "unseen": (*EXACT_LOG, TOPICS_STAY),
        "nonmonotonic_send": SINGLE_COPIES,
        "int_nonmonotonic_send": SINGLE_COPIES,
        "poll_skip": SINGLE_COPIES,
        "int_poll_skip": SINGLE_COPIES,
        "nonmonotonic_poll": SINGLE_COPIES,
        "int_nonmonotonic_poll": SINGLE_COPIES,
    }
)
ONE_SERIES_OF_OWNERS: Final = GROUP_STAYS, NO_LATE_HEARTBEAT
SKIPS: Final = "lost_write", "unseen", "missed_by_group"
"""The anomalies that show that a group has left out a record."""
OF_GROUPS: Final = HistoryRules(
    unless={
        "two_owners": (*ONE_SERIES_OF_OWNERS, ONE_PROCESS_PER_INSTANCE),
        "zombie_write": ONE_SERIES_OF_OWNERS,
        "unassigned_commit": ONE_SERIES_OF_OWNERS,
        "committed_offset_regression": (*ONE_SERIES_OF_OWNERS, TOPICS_STAY, NO_LATE_COMMIT, RISING_RESETS),
        "lost_write": (RESET_TO_EARLIEST,),
        "unseen": (RESET_TO_EARLIEST, TOPICS_STAY),
        "missed_by_group": (RESET_TO_EARLIEST,),
    },
    clauses={"zombie_write": "OFF-1.fenced", **dict.fromkeys(SKIPS, "OFF-2.all")},
)
OF_GROUPS_THAT_COMMIT_FIRST: Final = OF_GROUPS._replace(allowed=frozenset(SKIPS))
OF_TRANSACTIONS: Final = HistoryRules(
    unless=dict.fromkeys(
        ("aborted_read", "torn_transaction", "exactly_once_violation"),
        (*EXACT_LOG, TOPICS_STAY, NO_LATE_REQUEST_OF_VERSION_1),
    )
)
"""A run that breaks one of these assumptions has no history of transactions."""
