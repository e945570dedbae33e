"""The reference log in step with a spec of what a broker expects of it: all short programs, and long ones.

Source: kafka.log.UnifiedLog.
Left out: the content of records; transactions, retention and compaction, which have specs and tests of their own.
"""

from __future__ import annotations

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

import logproof
from logproof import NONE, Array, Int, Maybe, Record, Spec, action, bound
from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.model.log.disk.checkpoints import PartitionCheckpoints
from logproof.model.log.records.batch import peek_header
from tests.model.log.logs import batch, content, open_log

pytestmark = pytest.mark.guarantees("LOG-1")

# ------------------------------------------------------------------------------------------------------------ the spec

SIZE = bound("log_size", 3, low=1, high=9, doc="offsets of the log")
EPOCHS = bound("max_leader_epoch", 1, low=0, high=9, doc="the last leader epoch")
OFFSET = Int(0, SIZE)


class State(Record):
    """The records from `log_start_offset` to `log_end_offset` (exclusive), each with its leader epoch."""

    log_start_offset = OFFSET
    log_end_offset = OFFSET
    high_watermark = OFFSET
    leader_epoch = Int(0, EPOCHS)
    epochs = Array(Maybe(Int(0, EPOCHS)), SIZE)


@action()
def append(s: State) -> bool:
    """The leader appends a record in its epoch."""
    if s.log_end_offset == SIZE:
        return False
    s.epochs[s.log_end_offset] = s.leader_epoch
    s.log_end_offset += 1
    return True


@action()
def start_epoch(s: State) -> bool:
    """A new leader begins."""
    if s.leader_epoch == EPOCHS:
        return False
    s.leader_epoch += 1
    return True


@action(offset=OFFSET)
def advance_high_watermark(s: State, offset: int) -> bool:
    """All replicas have more records."""
    if not s.high_watermark < offset <= s.log_end_offset:
        return False
    s.high_watermark = offset
    return True


@action(offset=OFFSET)
def truncate(s: State, offset: int) -> bool:
    """The end of the log differs from that of the new leader."""
    if not s.log_start_offset <= offset < s.log_end_offset:
        return False
    for other in range(SIZE):
        if other >= offset:
            s.epochs[other] = NONE
    s.log_end_offset = offset
    s.high_watermark = min(s.high_watermark, offset)
    return True


@action(offset=OFFSET)
def delete_records(s: State, offset: int) -> bool:
    """A user deletes the records before an offset."""
    if not s.log_start_offset < offset <= s.high_watermark:
        return False
    for other in range(SIZE):
        if other < offset:
            s.epochs[other] = NONE
    s.log_start_offset = offset
    return True


@action()
def restart(s: State) -> bool:
    """The broker ends without closing the log, and starts again. It does not know the high watermark."""
    s.high_watermark = s.log_start_offset
    return True


SPEC = Spec(
    name="replica",
    doc="The log of a replica, as its broker uses it.",
    state=State,
    initial=lambda _: None,
    actions=(append, start_epoch, advance_high_watermark, truncate, delete_records, restart),
)


# ----------------------------------------------------------------------------------------------------------- the log

FORGETS_DELETION = """
def test_found_by_logproof():
    system = ReplicaLog()
    system.append()
    system.advance_high_watermark(offset=1)
    system.delete_records(offset=1)
    system.restart()
    assert system.state()['log_start_offset'] == 1
"""


class ReplicaLog:
    """How the reference log does each action of the spec."""

    def __init__(self) -> None:
        self.disk = SimulatedDisk()
        self.log = open_log(self.disk)
        self.epoch = 0

    def append(self) -> None:
        """Three batches fill a segment."""
        self.log.append_as_leader(batch(b"v"), self.epoch, 0)

    def start_epoch(self) -> None:
        """The next epoch."""
        self.epoch += 1
        self.log.start_epoch(self.epoch)

    def advance_high_watermark(self, offset: int) -> None:
        """The same."""
        self.log.advance_high_watermark(offset)

    def truncate(self, offset: int) -> None:
        """The same."""
        self.log.truncate_to(offset, 0)

    def delete_records(self, offset: int) -> None:
        """The same."""
        self.log.delete_records_before(offset)

    def restart(self) -> None:
        """Open the log again, without closing it."""
        self.log = open_log(self.disk)

    def state(self) -> dict[str, object]:
        """What the log says, and the epochs in its batches."""
        start = self.log.log_start_offset
        return {
            "log_start_offset": start,
            "log_end_offset": self.log.log_end_offset,
            "high_watermark": self.log.high_watermark,
            "epochs": [None] * start + [peek_header(data).leader_epoch for data in content(self.log)],
        }


def test_all_short_programs() -> None:
    assert logproof.assert_in_step(SPEC, ReplicaLog, length=3, check_guards=False).programs == 40


@pytest.mark.deep
def test_all_longer_programs() -> None:
    tried = logproof.assert_in_step(SPEC, ReplicaLog, length=6, check_guards=False, log_size=4, max_leader_epoch=2)
    assert tried.programs == 5_643


def test_long_programs() -> None:
    machine = logproof.state_machine(SPEC, ReplicaLog, check_guards=False, log_size=9, max_leader_epoch=9)
    run_state_machine_as_test(machine, settings=settings(machine.TestCase.settings, max_examples=20, derandomize=True))


def test_a_start_offset_that_is_not_stored_is_found_by_the_shortest_program(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(PartitionCheckpoints, "put_log_start", lambda _self, _offset: None)
    with pytest.raises(AssertionError, match="after restart\\(\\), log_start_offset is 0, not 1") as failed:
        logproof.assert_in_step(SPEC, ReplicaLog, length=5)
    assert str(failed.value).endswith(FORGETS_DELETION)
