"""What programs do to files is recorded as it was done, whatever functions of Python they use."""

from __future__ import annotations

import io
import json
import mmap
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from os import fsync, replace
from pathlib import Path
from types import ModuleType

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.systems.recorded_files.calls import recording
from logproof.systems.recorded_files.folder import RecordedFolder


def changes(folder: Path, program: Callable[[Path], object]) -> list[tuple[object, ...]]:
    """What a program does to a folder."""
    recorded = RecordedFolder(folder)
    with recording(recorded):
        program(folder)
    recorded.require_complete()
    return [(change.method, *change.arguments) for change in recorded.changes]


def replace_file(folder: Path) -> None:
    with (folder / "new").open("w") as file:
        json.dump([1, 2], file)
        file.flush()
        fsync(file.fileno())
    replace(folder / "new", folder / "old")  # noqa: PTH105 - the function is imported by its name
    descriptor = os.open(folder, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


def write_in_the_middle(folder: Path) -> None:
    with open(folder / "old", "r+b") as file:  # noqa: PTH123 - the built-in function
        file.seek(1)
        file.write(b"XY")
        file.truncate(4)
        file.seek(6)
        file.write(b"end")


def use_descriptors(folder: Path) -> None:
    descriptor = os.open(folder / "old", os.O_RDWR | os.O_APPEND)
    os.write(descriptor, b"ab")
    os.pwrite(descriptor, b"c", 0)  # at the end, since the file was opened to append
    os.writev(descriptor, [b"d", b"e"])
    os.ftruncate(descriptor, 2)
    os.fdatasync(descriptor)
    os.close(descriptor)


def rename_while_open(folder: Path) -> None:
    with (folder / "old").open("ab", buffering=0) as file:
        (folder / "old").rename(folder / "renamed")
        file.write(b"1")
        (folder / "renamed").unlink()
        file.write(b"2")


def use_folders(folder: Path) -> None:
    (folder / "a" / "b").mkdir(parents=True)
    (folder / "a" / "b" / "file").write_text("x")
    (folder / "a").rename(folder / "c")
    (folder / "c" / "b" / "file").write_text("y")
    shutil.rmtree(folder / "c")


def copy_and_use_temporary_files(folder: Path) -> None:
    shutil.copyfile(folder / "old", folder / "copy")
    with tempfile.NamedTemporaryFile(dir=folder, prefix="", suffix="t") as file:
        Path(file.name).rename(folder / "t")
        (folder / "t").rename(file.name)


def write_durably(folder: Path) -> None:
    descriptor = os.open(folder / "old", os.O_WRONLY | os.O_DSYNC)
    os.write(descriptor, b"z")
    os.close(descriptor)


def append_by_a_flag(folder):
    with (folder / "old").open("r+b") as file:
        os.pwritev(file.fileno(), [b"z"], 0, os.RWF_APPEND)


def write_elsewhere(folder: Path) -> None:
    with tempfile.TemporaryFile("w") as file:
        file.write("x")
    (folder / "old").read_bytes()
    assert [path.name for path in folder.iterdir()] == ["old"]


@pytest.mark.parametrize(
    ("program", "expected"),
    [
        (
            replace_file,
            [
                ("create", "new"),
                ("write", "new", 0, b"[1, 2]"),
                ("flush", "new"),
                ("rename", "new", "old"),
                ("flush_directory", ""),
            ],
        ),
        (
            write_in_the_middle,
            [("write", "old", 1, b"XY"), ("truncate", "old", 4), ("write", "old", 4, b"\0\0end")],
        ),
        (
            use_descriptors,
            [
                ("write", "old", 5, b"ab"),
                ("write", "old", 7, b"c"),
                ("write", "old", 8, b"de"),
                ("truncate", "old", 2),
                ("flush_data", "old"),
            ],
        ),
        (rename_while_open, [("rename", "old", "renamed"), ("write", "renamed", 5, b"1"), ("remove", "renamed")]),
        (
            use_folders,
            [
                ("make_directory", "a"),
                ("make_directory", "a/b"),
                ("create", "a/b/file"),
                ("write", "a/b/file", 0, b"x"),
                ("rename", "a", "c"),
                ("truncate", "c/b/file", 0),
                ("write", "c/b/file", 0, b"y"),
                ("remove", "c/b/file"),
                ("remove", "c/b"),
                ("remove", "c"),
            ],
        ),
        (write_durably, [("write", "old", 0, b"z"), ("flush_data", "old")]),
        (write_elsewhere, []),
        pytest.param(
            append_by_a_flag,
            [("write", "old", 5, b"z")],
            marks=pytest.mark.skipif(not hasattr(os, "RWF_APPEND"), reason="only Linux has this flag"),
        ),
    ],
)
def test_changes_are_recorded(
    tmp_path: Path, program: Callable[[Path], object], expected: list[tuple[object, ...]]
) -> None:
    (tmp_path / "old").write_text("12345")
    assert changes(tmp_path, program) == expected


def test_copies_and_temporary_files_are_recorded(tmp_path: Path) -> None:
    (tmp_path / "old").write_text("12345")
    found = changes(tmp_path, copy_and_use_temporary_files)
    assert found[:2] == [("create", "copy"), ("write", "copy", 0, b"12345")]
    assert [method for method, *_ in found[2:]] == ["create", "rename", "rename", "remove"]


def test_the_functions_are_put_back(tmp_path: Path) -> None:
    before = (open, os.open, fsync, replace)
    with pytest.raises(ZeroDivisionError):
        changes(tmp_path, lambda _: 1 // 0)
    assert before == (open, os.open, fsync, replace)


def test_what_the_disk_lacks_is_refused_as_by_a_file_system(tmp_path: Path) -> None:
    outside = tmp_path / "outside"
    outside.write_text("x")
    folder = tmp_path / "folder"
    folder.mkdir()
    with pytest.raises(OSError, match="the simulated disk has no links"):
        changes(folder, lambda _: os.link(outside, folder / "link"))
    with pytest.raises(OSError, match="files can't be moved to or from it"):
        changes(folder, lambda _: outside.rename(folder / "moved"))


def test_a_file_in_a_folder_made_by_another_process_is_refused(tmp_path: Path) -> None:
    def program(folder: Path) -> None:
        subprocess.run(["mkdir", str(folder / "made")], check=True)  # noqa: S603, S607
        (folder / "made" / "file").touch()

    with pytest.raises(UserError, match="made/file was not made by Python's functions for files"):
        changes(tmp_path, program)


def test_a_change_by_other_means_is_noticed(tmp_path: Path) -> None:
    (tmp_path / "old").write_text("12345")
    recorded = RecordedFolder(tmp_path)
    (tmp_path / "old").write_text("12346")
    assert recorded.difference() == "old"


def overwrite(path: Path) -> None:
    with path.open("r+b") as file:
        file.write(b"12345")


@pytest.mark.parametrize(
    "hide",
    [
        Path.unlink,
        lambda path: path.write_text("new"),
        lambda path: os.truncate(path, 0),
        lambda path: path.with_name("other").replace(path),
        overwrite,
    ],
    ids=["removed", "emptied", "truncated", "replaced", "overwritten"],
)
def test_a_change_by_other_means_is_noticed_before_it_is_hidden(tmp_path: Path, hide: Callable[[Path], object]) -> None:
    def program(folder: Path) -> None:
        with io.FileIO(folder / "old", "r+") as file:  # C code
            file.write(b"X")
        hide(folder / "old")

    (tmp_path / "old").write_text("12345")
    (tmp_path / "other").write_text("other")
    with pytest.raises(UserError, match="old was changed by something else than Python's functions"):
        changes(tmp_path, program)


def set_and_undo(memory: mmap.mmap, _: Path) -> None:
    memory[0] = 0
    memory[0] = ord("1")


def set_through_buffer_and_undo(memory: mmap.mmap, folder: Path) -> None:
    with memoryview(memory) as view:
        view[0] = 0
        (folder / "other").touch()
        view[0] = ord("1")


@pytest.mark.parametrize("use", [lambda memory, _: memory.write(b"X"), set_and_undo, set_through_buffer_and_undo, None])
def test_a_mapped_file_may_be_read_but_not_changed(
    tmp_path: Path, use: Callable[[mmap.mmap, Path], object] | None
) -> None:
    def program(folder: Path) -> None:
        with (folder / "old").open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
            assert (memory[:], isinstance(earlier, mmap.mmap)) == (b"12345", True)
            if use is not None:
                use(memory, folder)
        (folder / "old").unlink()

    (tmp_path / "old").write_text("12345")
    with mmap.mmap(-1, 1) as earlier:
        if use is None:
            assert changes(tmp_path, program) == [("remove", "old")]
        else:
            with pytest.raises(UserError, match="old was changed through mmap"):
                changes(tmp_path, program)


def test_a_file_that_was_opened_before_is_named_as_the_cause(tmp_path: Path) -> None:
    refused = pytest.raises(UserError, match="log was changed through a file that was opened before the program began")
    with (tmp_path / "log").open("ab", buffering=0) as file, refused:
        changes(tmp_path, lambda _: file.write(b"a"))


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (
            lambda folder: os.link(folder / "old", folder / "new"),
            "calls os.link for .*new, but the simulated disk has no",
        ),
        (lambda folder: (folder / "new").symlink_to("old"), "calls os.symlink for"),
        (lambda folder: (folder / "old").rename(folder.parent / "out"), "renames .*old, but the simulated disk is the"),
    ],
)
def test_a_refusal_counts_even_if_the_program_catches_it(
    tmp_path: Path, call: Callable[[Path], object], message: str
) -> None:
    def program(folder: Path) -> None:
        with suppress(OSError):
            call(folder)

    (tmp_path / "disk").mkdir()
    (tmp_path / "disk" / "old").touch()
    with pytest.raises(UserError, match=message):
        changes(tmp_path / "disk", program)


def test_shutil_may_move_a_file_into_the_folder(tmp_path: Path) -> None:
    (tmp_path / "disk").mkdir()
    (tmp_path / "out").write_text("x")
    found = changes(tmp_path / "disk", lambda folder: shutil.move(tmp_path / "out", folder / "in"))
    assert found == [("create", "in"), ("write", "in", 0, b"x")]


@pytest.mark.skipif(not hasattr(os, "copy_file_range"), reason="needs Linux")
def test_copies_within_the_kernel_are_writes(tmp_path: Path) -> None:
    def program(folder: Path) -> None:
        with (folder / "old").open("rb") as old, (folder / "new").open("wb") as new:
            os.sendfile(new.fileno(), old.fileno(), 3, 9)
            os.copy_file_range(old.fileno(), new.fileno(), 2)
            os.copy_file_range(old.fileno(), new.fileno(), 1, 2, 0)

    (tmp_path / "old").write_text("12345")
    writes = [("write", "new", 0, b"45"), ("write", "new", 2, b"12"), ("write", "new", 0, b"3")]
    assert changes(tmp_path, program) == [("create", "new"), *writes]


def test_a_module_that_the_program_imports_gets_the_functions_back(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    late = ModuleType("late")

    def program(_: Path) -> None:
        monkeypatch.setitem(sys.modules, "late", late)
        vars(late)["fsync"] = os.fsync

    changes(tmp_path, program)
    assert late.fsync is os.fsync
