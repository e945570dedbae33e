"""Every crash of a program that uses files: exact outcomes, with what was acknowledged before each."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from pathlib import Path

import pytest

from logproof.checkers.environment.disk.medium import Medium, NameOrder
from logproof.checkers.results.verdict import UserError
from logproof.systems.crashing_disk import any_program
from logproof.systems.crashing_disk.any_program import (
    JOURNALED,
    MEDIA,
    Crash,
    find_crashes,
    random_crashes,
    record_program,
    simple_crashes,
)


def left_by(crashes: Sequence[Crash]) -> dict[int, list[tuple[dict[str, bytes | None], int]]]:
    """What crashes leave, and how much was acknowledged, by the change in which they happen."""
    found: dict[int, list[tuple[dict[str, bytes | None], int]]] = {}
    for crash in crashes:
        found.setdefault(crash.change, []).append((dict(crash.left), len(crash.acknowledged)))
    return found


def test_the_outcomes_of_a_small_program(tmp_path: Path) -> None:
    (tmp_path / "log").write_bytes(b"a")

    def program(acknowledge: Callable[[object], None]) -> None:
        with (tmp_path / "log").open("ab") as file:
            file.write(b"bc")
            file.flush()
            os.fsync(file.fileno())
            acknowledge("bc")
            file.write(b"d")

    found = find_crashes(record_program(tmp_path, program))
    lost, durable = [b"abc", b"a\0\0", b"a\xe5\xe5", b"ab\0", b"ab\xe5", b"a"], [b"abcd", b"abc\0", b"abc\xe5", b"abc"]
    assert left_by(found.crashes) == {
        1: [({"log": content}, 0) for content in lost],
        3: [({"log": content}, 1) for content in durable],
    }
    assert (found.outcomes, found.medium) == (24, Medium())


def test_names_are_lost_until_their_folder_is_flushed(tmp_path: Path) -> None:
    def program(acknowledge: Callable[[object], None]) -> None:
        (tmp_path / "file").touch()
        acknowledge("created")
        descriptor = os.open(tmp_path, os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)
        acknowledge("durable")

    crashes = find_crashes(record_program(tmp_path, program)).crashes
    assert [(dict(crash.left), crash.acknowledged) for crash in crashes] == [
        ({"file": b""}, ()),
        ({}, ()),
        ({"file": b""}, ("created",)),
        ({}, ("created",)),
        ({"file": b""}, ("created", "durable")),
    ]


def test_a_journal_keeps_the_order_of_names_and_flushes_a_new_one_with_its_file(tmp_path: Path) -> None:
    def program(_: Callable[[object], None]) -> None:
        with (tmp_path / "new").open("wb") as file:
            file.write(b"ab")
            file.flush()
            os.fsync(file.fileno())
        (tmp_path / "new").rename(tmp_path / "name")
        (tmp_path / "last").touch()

    recorded = record_program(tmp_path, program)
    with_journal = [dict(crash.left) for crash in find_crashes(recorded, JOURNALED).crashes]
    assert with_journal == [
        {"new": b""},
        {},
        {"new": b"ab"},
        {"name": b"ab"},
        {"name": b"ab", "last": b""},
    ]
    without = [dict(crash.left) for crash in find_crashes(recorded).crashes]
    assert {"last": b""} in without
    assert {"new": b"\0\0"} in without


@pytest.mark.parametrize(
    ("steps", "may_be_lost"),
    [
        ("rename overwrite fdatasync", True),
        ("rename overwrite_dsync", True),
        ("rename fsync", True),
        ("overwrite rename fsync", True),
        ("append rename fsync", True),
        ("append rename overwrite fdatasync", True),
        ("rename move fdatasync", True),
        ("create rename fsync", True),
        ("rename overwrite fsync", False),
        ("rename overwrite_sync", False),
        ("rename append fdatasync", False),
        ("rename truncate fdatasync", False),
        ("rename move fsync", False),
        ("rename create fdatasync", False),
        ("rename mkdir fsync", False),
    ],
)
def test_a_flush_commits_the_journal_only_up_to_the_last_change_of_its_inode(
    tmp_path: Path, steps: str, *, may_be_lost: bool
) -> None:
    """Each step but `rename` is about another file, whose space is allocated."""
    wal, opened = tmp_path / "wal", []

    def use(path: Path, flags: int) -> int:
        opened.append(os.open(path, flags))
        return opened[-1]

    actions: dict[str, Callable[[], object]] = {
        "rename": lambda: (tmp_path / "old").rename(tmp_path / "new"),
        "overwrite": lambda: os.pwrite(opened[-1], b"x", 0),
        "overwrite_dsync": lambda: os.write(use(wal, os.O_WRONLY | os.O_DSYNC), b"x"),
        "overwrite_sync": lambda: os.write(use(wal, os.O_WRONLY | os.O_SYNC), b"x"),
        "append": lambda: os.pwrite(opened[-1], b"x", 2),
        "truncate": lambda: os.ftruncate(opened[-1], 1),
        "move": lambda: wal.rename(tmp_path / "moved"),
        "create": lambda: use(tmp_path / "made", os.O_WRONLY | os.O_CREAT),
        "mkdir": lambda: ((tmp_path / "made").mkdir(), use(tmp_path / "made", os.O_RDONLY)),
        "fsync": lambda: os.fsync(opened[-1]),
        "fdatasync": lambda: os.fdatasync(opened[-1]),
    }

    def program(acknowledge: Callable[[object], None]) -> None:
        use(wal, os.O_WRONLY)
        for step in steps.split():
            actions[step]()
        acknowledge("renamed")
        for descriptor in opened:
            os.close(descriptor)

    wal.write_bytes(bytes(2))
    (tmp_path / "old").touch()
    crashes = find_crashes(record_program(tmp_path, program), JOURNALED).crashes
    assert any("old" in dict(crash.left) for crash in crashes if crash.acknowledged) == may_be_lost


@pytest.mark.parametrize("medium", [MEDIA[0], JOURNALED[0]])
def test_simple_and_random_crashes_are_among_all_crashes(tmp_path: Path, medium: Medium) -> None:
    def program(acknowledge: Callable[[object], None]) -> None:
        (tmp_path / "old").write_bytes(b"b")
        acknowledge(1)
        (tmp_path / "new").write_bytes(b"cd")
        (tmp_path / "new").rename(tmp_path / "old")

    (tmp_path / "old").write_bytes(b"aa")
    recorded = record_program(tmp_path, program)
    every, simple, drawn = (
        {(crash.acknowledged, crash.left) for crash in crashes}
        for crashes in (
            find_crashes(recorded, [medium]).crashes,
            simple_crashes(recorded, medium),
            random_crashes(recorded, medium),
        )
    )
    assert {((1,), (("old", content),)) for content in (b"aa", b"b", b"", b"cd")} < simple <= every
    assert len(every) / 2 < len(drawn)
    assert drawn <= every


def test_a_program_with_many_changes_gets_a_disk_with_fewer_outcomes(tmp_path: Path) -> None:
    written = record_program(tmp_path, lambda _: (tmp_path / "file").write_bytes(bytes(5_000)[::-1] + b"end"))
    assert find_crashes(written).medium.sector_bytes == 4096
    created = record_program(tmp_path, lambda _: [(tmp_path / f"{number}").touch() for number in range(20)])
    assert (find_crashes(created).medium.name_order, len(find_crashes(created).crashes)) == (NameOrder.KEPT, 21)


def test_what_can_not_be_simulated_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(any_program, "OUTCOMES_MAX", 2)
    recorded = record_program(tmp_path, lambda _: (tmp_path / "file").write_text("text"))
    with pytest.raises(UserError, match="the program makes 2 changes, whose crashes leave more than 2 different disks"):
        find_crashes(recorded)
