"""The fixture `crashing_disk`: what a crash leaves is checked, and a failure shows the crash."""

from __future__ import annotations

import asyncio
import io
import os
import re
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import closing, suppress
from pathlib import Path

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.model.log.config import LogConfig
from logproof.model.log.disk.file_disk import FileDisk
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.records.batch import records
from logproof.systems.crashing_disk import any_program
from logproof.systems.crashing_disk.fixture import CrashingDisk
from tests.model.log.logs import batch, content

NEVER_FLUSHED = """\

if power fails after the program:
      1 write 2 bytes at 0 to log: b'ab'
        acknowledged: b'ab'
left on the disk:
    log: 0 bytes, b''
        at byte 0: the end, where the program had b'ab'
broken: the acknowledgement of b'ab', given after change 1
see more: the files that are left are in """


@pytest.fixture
def disk(tmp_path: Path) -> CrashingDisk:
    (tmp_path / "disk").mkdir()
    return CrashingDisk(tmp_path / "disk", tmp_path / "kept")


def writer(disk: CrashingDisk, *, flush: bool) -> Callable[[], None]:
    """A program that stores two bytes, and forgets to flush unless told to."""

    def program() -> None:
        with (disk.folder / "log").open("wb") as file:
            file.write(b"ab")
            file.flush()
            if flush:
                os.fsync(file.fileno())
        disk.acknowledge(b"ab")

    return program


def test_what_was_acknowledged_but_not_flushed_is_lost(disk: CrashingDisk) -> None:
    (disk.folder / "log").touch()

    def check(acknowledged: list[bytes]) -> None:
        assert (disk.folder / "log").read_bytes().startswith(b"".join(acknowledged))

    with pytest.raises(AssertionError) as failed:
        disk.assert_survives(writer(disk, flush=False), check)
    assert failed.value.__notes__ == [f"{NEVER_FLUSHED}{disk.folder.parent / 'kept'}"]
    (disk.folder / "log").write_bytes(b"")
    assert disk.assert_survives(writer(disk, flush=True), check).outcomes == 13


def test_a_checker_may_return_false(disk: CrashingDisk) -> None:
    with pytest.raises(AssertionError, match="the check returned False"):
        disk.assert_survives(writer(disk, flush=True), lambda _: (disk.folder / "log").exists())


def test_only_the_program_acknowledges(disk: CrashingDisk) -> None:
    with pytest.raises(UserError, match="is called by the program, while assert_survives runs it"):
        disk.acknowledge(1)


def test_a_checker_can_not_check_what_was_never_acknowledged(disk: CrashingDisk) -> None:
    file = disk.folder / "log"
    for check in (
        lambda reported: all(file.read_text() == one for one in reported),
        lambda reported: not reported,
        len,
    ):
        with pytest.raises(UserError, match=r"but the program never calls crashing_disk.acknowledge\(VALUE\)"):
            disk.assert_survives(lambda: file.write_text("a"), check)
    disk.assert_survives(lambda: file.write_text("a"), lambda _: file.exists() or True)


def test_a_program_that_changes_nothing_is_refused(disk: CrashingDisk) -> None:
    with pytest.raises(UserError, match="the program changed no file in"):
        disk.assert_survives(lambda: None, lambda _: None)


def test_a_second_crash_finds_a_recovery_that_is_not_safe(disk: CrashingDisk) -> None:
    """The recovery marks its work as done before it is durable."""
    data, done = disk.folder / "data", disk.folder / "done"

    def program() -> None:
        with data.open("wb") as file:
            file.write(b"ab")
            file.flush()
            os.fsync(file.fileno())

    def recover(_: object) -> None:
        if done.exists():
            assert data.read_bytes() == b"ok"
        data.write_bytes(b"ok")
        done.touch()

    data.touch()
    disk.assert_survives(program, recover, during_recovery=False)
    data.write_bytes(b"")
    done.unlink()
    with pytest.raises(AssertionError) as failed:
        disk.assert_survives(program, recover)
    notes = "\n".join(failed.value.__notes__)
    assert re.findall("during change .|→.*", notes) == [
        "during change 1",
        "→   1 write 2 bytes at 0 to data: b'ab'",
        "during change 2",
        "→   2 create done",
    ]


def test_a_recovery_that_writes_the_same_bytes_in_place_is_crashed(disk):
    log = disk.folder / "log"
    log.write_bytes(b"a")

    def recover(_):
        assert log.read_bytes() == b"a"
        log.write_bytes(b"a")

    with pytest.raises(AssertionError, match="during_recovery=False leaves that out"):
        disk.assert_survives((disk.folder / "other").touch, recover)


def test_a_file_outside_the_folder_prevents_a_verdict_unless_it_has_no_state(disk, tmp_path):
    elsewhere = tmp_path / "elsewhere"

    def program():
        elsewhere.write_text("never flushed")
        Path(os.devnull).write_text("x")
        (disk.folder / "file").touch()

    def check(_):
        os.listdir(disk.folder)  # noqa: PTH208

    with pytest.raises(UserError, match=r"no verdict: the program changes \S+elsewhere, which no crash reaches"):
        disk.assert_survives(program, check)
    (disk.folder / "file").unlink()
    disk.assert_survives(program, check, outside=elsewhere)
    with pytest.raises(UserError, match="outside=5: must be a path"):
        disk.assert_survives(program, check, outside=5)


def test_the_bytes_that_differ_are_shown(disk: CrashingDisk) -> None:
    log = disk.folder / "log"
    log.write_bytes(b"a" * 300)

    def program() -> None:
        with log.open("ab") as file:
            file.write(b"bcd")

    with pytest.raises(AssertionError) as failed:
        disk.assert_survives(program, lambda _: not log.read_bytes().endswith(b"b\0\0"))
    assert "at byte 301: b'\\x00\\x00', where the program had b'cd'\n" in failed.value.__notes__[0]


def append_to_three_files(disk: CrashingDisk, records: int) -> Callable[[], None]:
    def program() -> None:
        for record in range(records):
            for name in "abc":
                with (disk.folder / name).open("a") as file:
                    file.write("x")
            disk.acknowledge(record)

    return program


def size_of(path: Path) -> int:
    return path.stat().st_size if path.exists() else 0


def test_a_long_program_fails_by_a_simple_crash(disk: CrashingDisk) -> None:
    with pytest.raises(AssertionError) as failed:
        disk.assert_survives(
            append_to_three_files(disk, 100), lambda reported: size_of(disk.folder / "a") > 0 or len(reported) < 100
        )
    lines = failed.value.__notes__[0].splitlines()
    assert lines[1:3] == ["if power fails after the program:", "        ... 263 changes and 86 acknowledgements"]
    assert lines[-4:-2] == ["    nothing", "    lost: a, b, c"]
    assert lines[-2].endswith("given after the changes 301 to 303")


def test_a_long_program_fails_by_a_random_crash_or_has_no_verdict(
    disk: CrashingDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(any_program, "OUTCOMES_MAX", 20)
    monkeypatch.setattr(any_program, "MOMENTS_MAX", 10)
    program = append_to_three_files(disk, 4)
    with pytest.raises(AssertionError, match="the check returned False"):
        disk.assert_survives(program, lambda _: size_of(disk.folder / "a") >= size_of(disk.folder / "b"))
    with pytest.raises(
        UserError, match="no verdict: the check accepts some simple and random crashes, but the program"
    ):
        disk.assert_survives(program, lambda _: size_of(disk.folder / "a") < 100)


def test_a_checker_that_never_looks_at_the_folder_is_no_pass(disk: CrashingDisk, tmp_path: Path) -> None:
    (tmp_path / "elsewhere").write_text("ab")
    for check in (
        lambda _: None,
        lambda _: (tmp_path / "elsewhere").read_text(),
        lambda _: disk.folder.mkdir(exist_ok=True),
    ):
        with pytest.raises(UserError, match="no verdict: the check never looks at the files in"):
            disk.assert_survives(writer(disk, flush=False), check)


def test_a_checker_may_look_through_c_code(disk: CrashingDisk) -> None:
    def check(_: object) -> None:
        io.FileIO(disk.folder / "log").close()  # without reading, so its access time stays

    def tolerant_check(_: object) -> None:
        with suppress(FileNotFoundError), io.FileIO(disk.folder / "log") as file:
            file.read()

    (disk.folder / "log").touch()
    disk.assert_survives(writer(disk, flush=True), check)
    if not os.statvfs(disk.folder).f_flag & getattr(os, "ST_NOATIME", 0):
        disk.assert_survives(writer(disk, flush=True), tolerant_check)


@pytest.mark.parametrize("within_loop", [False, True])
def test_programs_and_checks_are_awaited(disk: CrashingDisk, *, within_loop: bool) -> None:
    async def program(*, flush: bool) -> None:
        await asyncio.to_thread(writer(disk, flush=flush))

    async def check(acknowledged: list[bytes]) -> bool:
        await asyncio.sleep(0)
        return (disk.folder / "log").read_bytes().startswith(b"".join(acknowledged))

    def test() -> None:
        (disk.folder / "log").touch()
        disk.assert_survives(lambda: program(flush=True), check, during_recovery=True)
        with pytest.raises(AssertionError, match="the check returned False"):
            disk.assert_survives(lambda: program(flush=False), check)

    async def async_test() -> None:
        test()

    asyncio.run(async_test()) if within_loop else test()


def test_work_that_never_runs_is_refused(disk: CrashingDisk) -> None:
    def generator(*_: object) -> Iterator[None]:
        yield

    async def async_generator(*_: object) -> AsyncIterator[None]:
        yield

    for function in (generator, async_generator):
        with pytest.raises(UserError, match="the check returned a generator, whose body never runs"):
            disk.assert_survives(writer(disk, flush=True), function)
        with pytest.raises(UserError, match="the program returned a generator"):
            disk.assert_survives(function, len)
    with closing(asyncio.new_event_loop()) as loop, pytest.raises(UserError, match="a future that is not done"):
        disk.assert_survives(writer(disk, flush=True), lambda _: loop.create_future())


def crash_reference_log(disk: CrashingDisk, **options: bool) -> tuple[int, int]:
    """Try crashes of the reference log on real files. Returns how many outcomes there are, and how many were checked.

    Its crashes are tried thoroughly on the simulated disk. This is about `FileDisk`, which is below it otherwise.
    """
    checked = []

    def program() -> None:
        with closing(FileDisk(disk.folder)) as files:
            log = PartitionLog.open(files, "orders-0", LogConfig(), 0)
            log.append_as_leader(batch(b"a"), 0, 0)
            log.flush()
            disk.acknowledge(b"a")

    def check(acknowledged: list[bytes]) -> None:
        checked.append(acknowledged)
        with closing(FileDisk(disk.folder)) as files:
            log = PartitionLog.open(files, "orders-0", LogConfig(), 0)
            found = [record.value for data in content(log) for record in records(data)]
        assert found in ([b"a"], acknowledged)

    return disk.assert_survives(program, check, **options).outcomes, len(checked)


def test_the_reference_log_survives_on_real_files(disk: CrashingDisk) -> None:
    assert crash_reference_log(disk, journaled=True, during_recovery=False) == (50, 14)


@pytest.mark.deep
def test_the_reference_log_survives_two_crashes_on_real_files(disk: CrashingDisk) -> None:
    assert crash_reference_log(disk) == (461, 1392)


@pytest.mark.parametrize(
    ("lost", "line"),
    [
        ("early", "'early', given before anything was written"),
        (b"ab", "b'ab', given after the changes 1 to 3"),
        ("late", "'late', given after change 3, with nothing written since the one before"),
        (None, None),
    ],
)
def test_the_broken_acknowledgement_is_named_if_there_is_one(disk, lost, line):
    def program():
        disk.acknowledge("early")
        writer(disk, flush=True)()
        disk.acknowledge("late")

    with pytest.raises(AssertionError) as failed:
        disk.assert_survives(program, lambda acknowledged: lost is not None and lost not in acknowledged)
    named = [text for text in failed.value.__notes__[0].splitlines() if text.startswith("broken")]
    assert named == ([f"broken: the acknowledgement of {line}"] if line else [])
