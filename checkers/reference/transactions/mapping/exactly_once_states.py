"""One input partition of the processors as a journal of `specs.end_to_end.transactions`.

This module only translates. Whatever needs a decision belongs in the spec. A transaction that reads several partitions
is a transaction in each of their journals.
"""

from collections.abc import Sized
from dataclasses import replace
from functools import cache
from typing import Final

from logproof.checkers.oracle.oracle import Oracle
from logproof.checkers.reference.end_to_end.journal import LARGE, SMALL, UNLIMITED, EndToEndStates
from logproof.checkers.reference.log.mapping.log_states import LogStates
from logproof.checkers.reference.offsets.mapping.offset_states import ABSENT, Offset, OffsetStates
from logproof.specs.end_to_end.transactions.spec import SPEC
from logproof.specs.end_to_end.transactions.state import Output
from logproof.specs.language import NONE
from logproof.specs.language.schema import MAX_VALUES
from logproof.specs.offsets.group_offsets import protocol as group_offsets
from logproof.specs.offsets.group_offsets.roles import BOOKKEEPING

HISTORY: Final = tuple(SPEC.state.fields)
WITHOUT_EFFECT: Final = frozenset(action.__name__ for action in BOOKKEEPING.among(group_offsets.ACTIONS))
"""Steps of `group_offsets` that the spec leaves out. It refuses a beginning at a former coordinator's answer."""


@cache
def exactly_once_oracle(*, is_large: bool) -> Oracle:
    spec = replace(SPEC, declared=(*SPEC.bounds, *SPEC.ablations))
    sizes = LARGE | {"max_outputs": MAX_VALUES // len(Output.fields)} if is_large else SMALL | {"max_outputs": 64}
    return Oracle(spec, UNLIMITED | SPEC.bounds_in_runs | sizes, HISTORY, checks_properties=True)


class ExactlyOnceStates(EndToEndStates):
    """Adds the outcomes and the markers of transactions to the steps of a log and of an offset.

    No broker tells the journal when a transaction ends. It ends at the first sign of its outcome: a marker, or what
    its processor is told. The spec demands that all later signs agree.
    """

    oracle_for = staticmethod(exactly_once_oracle)

    def __init__(self, events: Sized, log: LogStates, offsets: OffsetStates) -> None:
        super().__init__(events, log, offsets)
        self.open: dict[int, int] = {}
        """The member of each transaction whose outcome has not shown yet."""
        self.given_up = set[int]()
        """The transactions whose processors will never learn the outcome."""
        self.staged: dict[int, Offset] = {}
        self.committed = ABSENT
        self.pending_outputs = 0
        self.has_gone_back = False
        """Whether a reset has moved a position back, which ends the journal."""

    def add_offset_step(self, action: str, arguments: tuple[int, ...]) -> None:
        is_answer = action == "coordinator_answer_fetch"
        if action in WITHOUT_EFFECT or (is_answer and arguments[0] == NONE):
            return
        if is_answer:
            self.end_given_up_transactions(member=arguments[0])
        if action == "member_reset_position":
            self.follow_reset(*arguments)
        elif action == "member_begin_at_outdated_answer":
            member, _, offset, metadata = arguments
            super().add_offset_step("member_begin", (member, offset, metadata))
        else:
            super().add_offset_step(action, arguments)

    def follow_reset(self, member: int, offset: int) -> None:
        if self.is_ended or self.stopped:
            return
        if offset < self.readers[member].received:
            self.has_gone_back = True
            self.is_ended = True
        else:
            self.ensure_capacity("max_offset", offset)
            self.reset(member, offset)

    def process_record(self, member: int, offset: int, record: int) -> None:
        self.pending_outputs += 1
        self.ensure_capacity("max_outputs", self.pending_outputs)
        super().process_record(member, offset, record)

    def begin_transaction(self, client: int, value: Offset) -> int:
        """Returns the number of the transaction."""
        commit = self.offsets.send_commit(client, value)
        self.open[commit] = self.offsets.member_of(client)
        return commit

    def end_transaction(self, commit: int, *, commits: bool) -> None:
        if self.open.pop(commit, None) is not None:
            self.write("transaction_end", commit, commits)

    def end_given_up_transactions(self, member: int) -> None:
        """A processor asks for offsets only with a new epoch, so its transaction without an offset has aborted."""
        for commit in sorted(self.given_up - self.staged.keys()):
            if self.open.get(commit) == member:
                self.end_transaction(commit, commits=False)

    def stage(self, commit: int, value: Offset) -> None:
        """The log of offsets has committed the offset of a transaction. A retry may have written it before."""
        if self.staged.get(commit) != value:
            self.staged[commit] = value
            self.offsets.write_commit(commit, value)
            self.offsets.store_commit(commit, value, committed_ms=0)
            self.offsets.earliest_version = len(self.offsets.versions) - 1

    def mark_offset(self, commit: int, *, commits: bool) -> None:
        """The log of offsets has committed the marker of a transaction."""
        self.end_transaction(commit, commits=commits)
        value = self.staged.pop(commit)
        if commits:
            self.committed = value
            self.write("log_store_commit_marker", commit)
            return
        self.offsets.add_version(self.committed, now_ms=0)
        self.offsets.earliest_version = len(self.offsets.versions) - 1
        self.follow_parts()
        self.write("log_store_abort_marker", *self.offsets.in_spec(self.committed), commit)

    def store_output(self, commit: int, offset: int) -> None:
        """A partition of outputs has committed the output of a transaction for an offset."""
        self.write("log_store_output", commit, self.offsets.shifted(offset))

    def mark_output(self, commit: int, offset: int, *, commits: bool) -> None:
        """A partition of outputs has committed the marker of a transaction that has an output for an offset."""
        self.end_transaction(commit, commits=commits)
        self.pending_outputs -= 1
        self.write("log_store_output_marker", commit, self.offsets.shifted(offset), commits)
