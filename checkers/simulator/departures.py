"""Decides whether one of Kafka's rules has caused a step that a spec or an inner rule refuses.

The specs describe the corrected rules, so such a step need not be a bug. The same events are replayed without some
rules. If the step is refused again, it counts. If a rule has caused it, only harms count from then on in that group or
partition, and all others are still followed. If the events fit no replay that would tell, the run has no verdict.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from enum import Enum, auto
from typing import Final

from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.violation import Place, Violation
from logproof.checkers.simulator.bugs import FACTS, PARTS, bugs_with
from logproof.checkers.simulator.kafka_rules import FACTS_OF_RULES, RULES, is_harm
from logproof.model.cluster.controller_switches import ControllerSwitches
from logproof.model.declarations.bugs import declared_bugs

ABOUT_LOGS: Final = "REP", "LOG", "QUO"
RULES_OF_LOGS: Final = frozenset(
    {rule for rule in RULES if PARTS.get(rule) in ("cluster", "quorum", "producer", "state")}
    | {*declared_bugs(ControllerSwitches), *bugs_with("affects_logs")}
)
"""Only these can make a step of a log, of its replication or of the controllers wrong."""


class Replayed(Enum):
    """What becomes of a violation in a replay."""

    SHOWS = auto()
    IS_GONE = auto()
    DOES_NOT_FIT = auto()


Replay = Callable[[Violation, Collection[str]], Replayed]
"""Replays the events up to a violation without some rules."""


def subject_of(place: Place) -> Place:
    """The group, the partition or the client that a place belongs to."""
    if place.group is not None:
        return Place(group=place.group)
    return place if place.topic is None else Place(place.topic, place.partition)


def is_about_logs(violation: Violation) -> bool:
    return violation.guarantee.startswith(ABOUT_LOGS) and violation.place.group is None


def is_known_for(rule: str, violation: Violation) -> bool:
    facts = FACTS.get(rule) or FACTS_OF_RULES.get(rule, {})
    return violation.property in (facts.get("refused_step"), facts.get("violates"), *facts.get("leads_to", "").split())


class Departures:
    """Where the rules have made one run depart from the specs."""

    def __init__(self, replay: Replay, active_rules: Callable[[], Sequence[str]]) -> None:
        self._replay = replay
        self._active_rules = active_rules
        self._confirmed = set[Violation]()
        self._first: dict[tuple[bool, Place], Violation] = {}
        """The first violation that does not count, by whether it is about logs and by its subject."""
        self._undecided = list[Violation]()

    def counting(self, violations: Sequence[Violation]) -> list[Violation]:
        """The harms, and what no rule has caused."""
        for violation in sorted(violations, key=lambda one: one.event):
            key = is_about_logs(violation), subject_of(violation.place)
            if is_harm(violation) or key in self._first or violation in self._confirmed:
                continue
            if any(one.event <= violation.event for one in self._confirmed):
                break  # the run has failed, and what follows from that would only take time
            if self._is_confirmed(violation):
                self._confirmed.add(violation)
            else:
                self._first[key] = violation
        return [violation for violation in violations if is_harm(violation) or violation in self._confirmed]

    def _is_confirmed(self, violation: Violation) -> bool:
        rules = [rule for rule in self._active_rules() if rule in RULES_OF_LOGS or not is_about_logs(violation)]
        known = [rule for rule in rules if is_known_for(rule, violation)]
        if known and self._replay(violation, known) is not Replayed.SHOWS:
            return False
        replayed = self._replay(violation, rules)
        if replayed is Replayed.DOES_NOT_FIT and not self._has_cause_among(rules, violation):
            self._undecided.append(violation)
        return replayed is Replayed.SHOWS

    def _has_cause_among(self, rules: Sequence[str], violation: Violation) -> bool:
        """Search the halves of some rules without which the events do not fit."""
        middle = len(rules) // 2
        if not middle:
            return False
        for half in (rules[:middle], rules[middle:]):
            replayed = self._replay(violation, half)
            if replayed is Replayed.IS_GONE or (
                replayed is Replayed.DOES_NOT_FIT and self._has_cause_among(half, violation)
            ):
                return True
        return False

    def has_stopped(self, place: Place) -> bool:
        """Whether the spec of a place is no longer followed."""
        return any(subject == subject_of(place) for _, subject in self._first)

    def gaps(self) -> Iterator[NotExamined]:
        for (_, subject), violation in self._first.items():
            steps = f"later steps of {subject}" if str(subject) else "later steps outside groups and partitions"
            if violation in self._undecided:
                reason = f"no replay of its events tells whether a rule of Apache Kafka has caused this: {violation}"
                yield NotExamined(f"{steps}, by the specs", f"{reason}; corrected=True leaves those rules out")
            else:
                reason = "a rule of Apache Kafka has changed a decision"
                yield NotExamined(f"{steps}, by the specs", reason, "the whole run was checked for harm")
