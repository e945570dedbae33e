"""Gives each call to another controller and to the reference, and requires the same state of both."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from msgspec import structs

from logproof.checkers.reference.replication.fuzzers.controller.calls import AnyCall, ControllerUnderTest, State
from logproof.checkers.reference.replication.fuzzers.controller.reference import CONTROLLER_BUGS, ReferenceController

SAME_ERRORS: Final[Mapping[str, str]] = {
    "FENCED_LEADER_EPOCH": "INVALID_UPDATE_VERSION",
    "UNKNOWN_TOPIC_ID": "INVALID_UPDATE_VERSION",
    "NEW_LEADER_ELECTED": "NONE",
}
"""Errors of AlterPartition that the reference does not tell apart. After each, a leader waits for the metadata log."""


class ControllersDiffer(Exception):
    """The reference does not decide as the other controller does."""


class LockStep:
    """Another controller, beside the reference with all of Apache Kafka's harmful rules."""

    def __init__(self, other: ControllerUnderTest) -> None:
        self.other = other
        self.reference = ReferenceController(*CONTROLLER_BUGS)
        self.trace: list[tuple[AnyCall, State]] = []
        """Each call since the start, with the other controller's state after it."""

    def perform(self, call: AnyCall) -> State:
        """The state of the other controller. Raises ControllersDiffer."""
        theirs = self.other.perform(call)
        ours = self.reference.perform(call)
        if comparable(theirs) != comparable(ours):
            before = self.trace[-1][1] if self.trace else None
            raise ControllersDiffer(
                f"{call!r}\n  before:    {before!r}\n  there:     {theirs!r}\n  reference: {ours!r}"
            )
        self.trace.append((call, theirs))
        return theirs


def comparable(state: State) -> State:
    """A state without the words of an exception, and with the reference's names of errors."""
    exception = None if state.exception is None else "an exception"
    return structs.replace(state, error=SAME_ERRORS.get(state.error, state.error), exception=exception)
