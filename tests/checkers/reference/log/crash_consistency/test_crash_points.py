"""Crash points: LOG-4 holds for the log, and not for logs with a bug injected in them."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

import pytest

from logproof.checkers.environment.choices import ChoicesDiffer
from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.checkers.environment.disk.medium import Journal, Medium, NameOrder
from logproof.checkers.reference.log.crash_consistency.crash_points import (
    LARGE_SECTORS,
    SMALL_SECTORS,
    CrashBounds,
    crash_points,
)
from logproof.checkers.reference.log.crash_consistency.operations import Operation, Program
from logproof.checkers.verify.storage import CRASHES
from logproof.model.log import leader_epochs as epochs
from logproof.model.log import partition_log
from logproof.model.log.disk import checkpoints
from logproof.model.log.disk.checkpoints import PartitionCheckpoints
from logproof.model.log.disk.disk import Disk
from logproof.model.log.disk.file_names import parent
from logproof.model.log.disk.staged_disk import StagedDisk
from logproof.model.log.indexes.index_file import IndexFile
from logproof.model.log.indexes.transaction_index import TransactionIndex
from logproof.model.log.leader_epochs import LeaderEpochs
from logproof.model.log.local_log import LocalLog
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.producers import snapshot as producer_snapshot
from logproof.model.log.recovery import interrupted_operations as leftovers
from logproof.model.log.recovery import recovery, segment_scan
from logproof.model.log.recovery.recovery import LoadedLog, LogLoader
from logproof.model.log.segment import Segment
from tests.checkers.reference.log.crash_consistency.crash_replay import replay_crash

APPEND, SEND, ABORT, FLUSH = Operation.APPEND, Operation.SEND, Operation.ABORT, Operation.FLUSH
ROLL, TRUNCATE, COMPACT = Operation.ROLL, Operation.TRUNCATE, Operation.COMPACT
DELETE_RECORDS, DELETE_ALL = Operation.DELETE_RECORDS, Operation.DELETE_ALL
TRUNCATE_FULLY = Operation.TRUNCATE_FULLY
RETENTION, RESTART = Operation.RETENTION, Operation.RESTART
Injection = Callable[[pytest.MonkeyPatch], None]


def careless(owner: object, function: str, *skipped: str) -> Injection:
    """Have some operations of the disk do nothing while a function runs."""

    def inject(patch: pytest.MonkeyPatch) -> None:
        careful = getattr(owner, function)

        def runs(first: object, *arguments: object) -> object:
            is_disk = isinstance(first, SimulatedDisk | StagedDisk)
            disk = first if is_disk else getattr(first, "disk", getattr(first, "_disk", None))
            for name in skipped:
                vars(disk)[name] = lambda _path: None
            try:
                return careful(first, *arguments)
            finally:
                for name in skipped:
                    vars(disk).pop(name, None)

        patch.setattr(owner, function, runs)

    return inject


def forgotten(function: str, *owners: object) -> Injection:
    """Have a function do nothing."""

    def inject(patch: pytest.MonkeyPatch) -> None:
        for owner in owners:
            patch.setattr(owner, function, lambda *_arguments: None)

    return inject


def epochs_written_in_place(patch: pytest.MonkeyPatch) -> None:
    """L04: the file of the leader epochs is overwritten."""

    def in_place(disk: Disk, path: str, lines: list[str]) -> None:
        data = "".join(f"{line}\n" for line in (0, len(lines), *lines)).encode()
        if disk.exists(path):
            disk.truncate(path, 0)
        else:
            disk.create(path)
        disk.write(path, 0, data)
        disk.flush(path)
        disk.flush_directory(parent(path))

    patch.setattr(epochs, "write_lines", in_place)


def snapshot_written_in_place(patch: pytest.MonkeyPatch) -> None:
    """A snapshot of the producers is removed, and then written anew."""

    def in_place(disk: Disk, path: str, data: bytes) -> None:
        if disk.exists(path):
            disk.remove(path)
        disk.create(path)
        disk.write(path, 0, data)
        disk.flush(path)

    patch.setattr(producer_snapshot, "replace_file", in_place, raising=False)


def all_goes(patch: pytest.MonkeyPatch) -> None:
    """Retention removes all segments, whatever is to be kept."""
    patch.setattr(partition_log, "count_deletable_segments", lambda log, *_: len(log.segments))


def all_is_taken_to_be_flushed(patch: pytest.MonkeyPatch) -> None:
    """Recovery believes that the log was closed."""
    careful = LogLoader.load

    def load(self: LogLoader, **_: bool) -> LoadedLog:
        self._recovery_point = None
        return careful(self, was_clean=True)

    patch.setattr(LogLoader, "load", load)


def cut_is_not_flushed(patch: pytest.MonkeyPatch) -> None:
    """A log is cut, and goes on before that lasts."""
    careful = PartitionLog.truncate_to

    def truncate_to(self: PartitionLog, offset: int, now: int) -> None:
        vars(self)["_flush"] = lambda: None
        careful(self, offset, now)
        del vars(self)["_flush"]

    patch.setattr(PartitionLog, "truncate_to", truncate_to)


def epochs_are_not_kept(patch: pytest.MonkeyPatch) -> None:
    """The epochs are neither noted when they begin nor read from the batches."""
    patch.setattr(LeaderEpochs, "assign", lambda *_: None)
    patch.setattr(recovery, "restore_epochs", lambda *_: False)


def segments_go_before_the_start_moves(patch: pytest.MonkeyPatch) -> None:
    """Retention removes segments, and only then keeps where the log starts."""
    careful = PartitionLog.apply_retention

    def apply_retention(self: PartitionLog, now: int) -> int:
        moves = list[int]()
        vars(self)["_set_log_start"] = moves.append
        count = careful(self, now)
        del vars(self)["_set_log_start"]
        for offset in moves:
            self._set_log_start(offset)
        return count

    patch.setattr(PartitionLog, "apply_retention", apply_retention)


def any_snapshot_will_do(patch: pytest.MonkeyPatch) -> None:
    """Producers come from a snapshot past the end."""
    careful = producer_snapshot.load_latest_snapshot
    for module in (recovery, producer_snapshot):
        patch.setattr(
            module, "load_latest_snapshot", lambda disk, path, least, _last: careful(disk, path, least, 1 << 60)
        )
    patch.setattr(producer_snapshot, "remove_stray_snapshots", lambda *_: None)
    patch.setattr(recovery, "remove_stray_snapshots", lambda *_: None)


def old_segments_stay_in_a_swap(patch: pytest.MonkeyPatch) -> None:
    """A swap that a crash cut short is finished without removing what it replaces."""
    careful = leftovers._remove

    def remove(disk: Disk, directory: str, gone: Iterable[str]) -> None:
        careful(disk, directory, [name for name in gone if not name.endswith(".log")])

    patch.setattr(leftovers, "_remove", remove)


@dataclass(frozen=True)
class Bug:
    """What is wrong, the shortest program that shows it, and a part of what is said of it."""

    name: str
    inject: Injection
    program: Program
    problem: str
    prepared: Program = ()
    """What the program begins with, in which power need not fail."""
    afterwards: Program | None = None
    """What is done after the first crash, if there is a second one."""
    medium: Medium = LARGE_SECTORS


REFUSED = "it can't be opened: DamagedLog"
ROLLED = (APPEND, APPEND, APPEND, FLUSH)
SWAP = (APPEND, ROLL, COMPACT)
CUT = (APPEND, ROLL, TRUNCATE)
LARGE = (APPEND, ROLL, APPEND, APPEND)
EMPTIED = (APPEND, ROLL, DELETE_ALL, RETENTION)
TWO = (APPEND, ROLL, APPEND, ROLL)
THREE = (APPEND, ROLL, APPEND, ROLL, APPEND, APPEND)
BUGS = [
    Bug("no CRC check in recovery", forgotten("check_batch", segment_scan), (APPEND,), "the CRC is"),
    Bug("checkpoint without a flush", careless(LocalLog, "roll", "flush"), (APPEND, ROLL), REFUSED),
    Bug("index not flushed", careless(IndexFile, "flush", "flush"), (APPEND, ROLL), "rebuilt from its batches"),
    Bug("log not flushed", careless(Segment, "flush_log", "flush"), (APPEND, FLUSH), "all before offset 2 was flushed"),
    Bug("all is taken to be flushed", all_is_taken_to_be_flushed, (APPEND,), "it can't be opened"),
    Bug("name not flushed", forgotten("_flush_directory", LocalLog), ROLLED, "all before offset 6 was flushed"),
    Bug(
        "directory not flushed in a swap", careless(LocalLog, "replace", "flush_directory"), SWAP, "the size is missing"
    ),
    Bug("swap not flushed", careless(LocalLog, "replace", "flush"), SWAP, "it can't be opened"),
    Bug("cut not flushed", cut_is_not_flushed, (APPEND, APPEND, TRUNCATE), "a prefix of 0-1"),
    Bug("epochs written in place", epochs_written_in_place, (APPEND,), "line 1 is"),
    Bug("renamed before flushed", careless(checkpoints, "replace_file", "flush"), (), "line 1 is"),
    Bug("epochs past the end", forgotten("truncate_from_end", LeaderEpochs), (APPEND,), "its leader epochs are"),
    Bug("checkpoint past the end", forgotten("truncate_to", PartitionCheckpoints), CUT, "all before offset 2"),
    Bug(
        "start not kept",
        forgotten("put_log_start", PartitionCheckpoints),
        (APPEND, DELETE_RECORDS),
        "offset is 0; it was 1",
    ),
    Bug("aborts not indexed", forgotten("append", TransactionIndex), (SEND, ABORT), "its aborted transactions are"),
    Bug("retention of nothing", all_goes, (*LARGE, RETENTION), "the log start offset is 6; it was 0 to 2", LARGE),
    Bug("snapshot written in place", snapshot_written_in_place, (*EMPTIED, RESTART), "its producers are ()", EMPTIED),
    Bug("start moves late", segments_go_before_the_start_moves, (*THREE, RETENTION), "the size is missing", THREE),
    Bug("no snapshot", forgotten("write_snapshot", partition_log), EMPTIED, "its producers are ()", EMPTIED[:3]),
    Bug("any snapshot", any_snapshot_will_do, (APPEND, ROLL), "those of its batches are ()"),
    Bug(
        "epochs before the start",
        forgotten("truncate_from_start", LeaderEpochs),
        (APPEND, DELETE_ALL),
        "its leader epochs are",
    ),
    Bug("swapped beside the old", old_segments_stay_in_a_swap, (*TWO, COMPACT), "it should be below 2", TWO),
    Bug(
        "tail stays",
        careless(LocalLog, "flush", "flush"),
        (APPEND, APPEND),
        "a prefix of 0-1",
        (),
        (APPEND,),
        SMALL_SECTORS,
    ),
    Bug("epochs not kept", epochs_are_not_kept, (APPEND,), "epochs are ()"),
    Bug(
        "checkpoints stay",
        forgotten("truncate_to", PartitionCheckpoints),
        (APPEND, ROLL, TRUNCATE_FULLY),
        "all before offset 2 was flushed",
    ),
]
QUICK = {
    "no CRC check in recovery",
    "name not flushed",
    "checkpoint without a flush",
    "log not flushed",
    "epochs written in place",
    "directory not flushed in a swap",
    "cut not flushed",
    "retention of nothing",
    "snapshot written in place",
    "start moves late",
    "tail stays",
}


def caught(bug: Bug, patch: pytest.MonkeyPatch) -> None:
    """Find the bug among the programs made of the same operations, and then by replay, also once it is gone."""
    varied = bug.program[len(bug.prepared) :]
    after = bug.afterwards
    second = None if after is None else CrashBounds(len(after), after)
    bounds = CrashBounds(len(varied), tuple(dict.fromkeys(varied)), bug.medium, bug.prepared, second)
    with patch.context() as injected:
        bug.inject(injected)
        finding = crash_points(bounds).finding
        assert finding is not None
        assert [bug.program, *([] if after is None else [after])] == [life.program for life in finding.runs]
        assert bug.problem in finding.problem
        assert finding.problem == replay_crash(finding, bounds.medium)
    with suppress(ChoicesDiffer):
        assert None is replay_crash(finding, bounds.medium)


@pytest.mark.parametrize("bug", [bug for bug in BUGS if bug.name in QUICK], ids=lambda bug: bug.name)
@pytest.mark.one_by_default("start")
def test_an_injected_bug_is_found(bug: Bug, monkeypatch: pytest.MonkeyPatch) -> None:
    caught(bug, monkeypatch)


@pytest.mark.deep
@pytest.mark.parametrize("bug", [bug for bug in BUGS if bug.name not in QUICK], ids=lambda bug: bug.name)
def test_each_injected_bug_is_found(bug: Bug, monkeypatch: pytest.MonkeyPatch) -> None:
    caught(bug, monkeypatch)


def covers(program: Program, bounds: CrashBounds) -> bool:
    """Whether a program is among those within bounds."""
    fixed, varied = program[: len(bounds.prepared)], program[len(bounds.prepared) :]
    return fixed == bounds.prepared and len(varied) <= bounds.length_max and set(varied) <= set(bounds.operations)


def shows(bug: Bug, bounds: CrashBounds) -> bool:
    """Whether a bug's programs are among those within bounds, also the one after the first crash."""
    if bug.afterwards is None:
        return covers(bug.program, bounds)
    second = bounds.afterwards
    return covers(bug.program, bounds) and second is not None and covers(bug.afterwards, second)


def test_the_check_runs_the_programs_that_show_each_injected_bug() -> None:
    assert [] == [bug.name for bug in BUGS if not any(map(partial(shows, bug), CRASHES))]


def counts(bounds: CrashBounds) -> tuple[int, int, int, int]:
    """Programs, points, outcomes and images, if the log is what it may be after all crashes."""
    found = crash_points(bounds)
    assert ("holds", None, "") == (found.verdict, found.finding, found.reason)
    return found.programs, found.points, found.outcomes, found.images


def test_a_log_is_what_it_may_be_after_every_crash_of_a_short_program() -> None:
    assert (62, 313) == counts(CrashBounds(2, medium=LARGE_SECTORS))[:2]


def test_also_if_power_fails_again_in_the_recovery() -> None:
    assert (56, 191) == counts(CrashBounds(1, medium=LARGE_SECTORS, afterwards=CrashBounds(0)))[:2]


@pytest.mark.parametrize("begun", [(APPEND, ROLL, APPEND), (SEND, ROLL, ABORT)], ids=["batches", "a transaction"])
def test_a_crash_in_a_full_truncation_leaves_no_hole_before_the_log_start(begun: Program) -> None:
    assert counts(CrashBounds(1, (TRUNCATE_FULLY,), LARGE_SECTORS, (*begun, DELETE_ALL)))[0] > 0


def test_more_outcomes_than_are_tried_leave_it_unknown() -> None:
    found = crash_points(CrashBounds(1, medium=LARGE_SECTORS, outcomes_max=5))
    assert ("unknown", "a crash of open has more than 5 outcomes") == (found.verdict, found.reason)


ELECT, FETCH = Operation.ELECT, Operation.FETCH
CUTS = (RETENTION, DELETE_RECORDS, DELETE_ALL, RESTART, TRUNCATE)
WRITES = (APPEND, ELECT, FLUSH)
JOURNALED = Medium(64, Journal.ORDERED, NameOrder.KEPT, tears_max=2)
DEEP = {
    "sectors torn at three points": (CrashBounds(2, medium=Medium(64, tears_max=3)), (62, 313, 34_271, 13_801)),
    "a journal": (CrashBounds(2, medium=JOURNALED), (62, 313, 1_043, 241)),
    "segments that are cut": (CrashBounds(2, CUTS, LARGE_SECTORS, LARGE), (25, 222, 1_855, 817)),
    "a crash in the recovery": (
        CrashBounds(2, medium=SMALL_SECTORS, afterwards=CrashBounds(0)),
        (3_038, 14_684, 76_654, 14_436),
    ),
    "a step after the recovery": (
        CrashBounds(2, medium=LARGE_SECTORS, afterwards=CrashBounds(1)),
        (5_497, 9_827, 39_300, 8_545),
    ),
    "two steps after the recovery": (
        CrashBounds(2, WRITES, SMALL_SECTORS, afterwards=CrashBounds(2, WRITES)),
        (9_036, 6_251, 51_335, 13_664),
    ),
    "truncated once compacted": (
        CrashBounds(3, (APPEND, FETCH, ROLL, TRUNCATE, COMPACT, RESTART), LARGE_SECTORS, (*TWO, COMPACT)),
        (128, 733, 5_283, 2_053),
    ),
}
"""Programs, points, outcomes and images of each."""


@pytest.mark.deep
@pytest.mark.parametrize(("bounds", "expected"), DEEP.values(), ids=DEEP)
def test_a_log_is_what_it_may_be_after_every_crash(bounds: CrashBounds, expected: tuple[int, int, int, int]) -> None:
    assert expected == counts(bounds)
