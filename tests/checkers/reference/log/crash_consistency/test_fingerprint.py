"""Two states have the same fingerprint only if they behave alike."""

from __future__ import annotations

from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.checkers.reference.log.crash_consistency.crash_points import STATELESS_ATTRIBUTES
from logproof.checkers.reference.log.crash_consistency.fingerprint import fingerprint
from logproof.checkers.reference.log.crash_consistency.operations import CONFIG, DIRECTORY, NOW, Operation, Program, run
from logproof.checkers.reference.log.crash_consistency.recovered_log import Recovery
from logproof.checkers.reference.log.crash_consistency.workload import Writer

APPEND, FLUSH, ROLL = Operation.APPEND, Operation.FLUSH, Operation.ROLL


def state(program: Program) -> bytes:
    """That of a disk and a log after a program."""
    disk = SimulatedDisk()
    writer = Writer(disk, Recovery(DIRECTORY, CONFIG, NOW))
    for operation in program:
        run(writer, operation)
    return fingerprint(disk, writer, ignored=STATELESS_ATTRIBUTES)


def test_a_program_leads_to_one_state() -> None:
    assert state((APPEND, ROLL)) == state((APPEND, ROLL))


def test_what_is_flushed_and_what_is_not_are_two_states() -> None:
    assert 4 == len({state(program) for program in ((), (APPEND,), (APPEND, FLUSH), (APPEND, ROLL))})


def test_programs_of_several_lengths_lead_to_the_same_state() -> None:
    assert state((APPEND, Operation.REOPEN)) == state((APPEND, Operation.REOPEN, Operation.REOPEN))


class Node:
    """Refers to another one."""

    def __init__(self, name: str) -> None:
        self.name, self.other = name, self


def test_all_that_can_be_reached_counts_and_references_may_go_in_circles() -> None:
    one, other = Node("a"), Node("a")
    assert fingerprint(one) == fingerprint(other)
    one.other = Node("b")
    assert fingerprint(one) != fingerprint(other)
    assert fingerprint(one, ignored=("other",)) == fingerprint(other, ignored=("other",))
    assert fingerprint(b"1") != fingerprint(1) != fingerprint((1,))
    assert fingerprint(bytearray(b"1")) == fingerprint(b"1")
    assert fingerprint({1, 2}) == fingerprint({2, 1}) != fingerprint([1, 2])
