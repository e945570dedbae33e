"""The fixture `crashing_disk`: every crash of a short program that uses files, checked by a function of the test."""

import shutil
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, NoReturn

from logproof.checkers.environment.disk.disk import Image
from logproof.checkers.environment.disk.medium import Medium
from logproof.checkers.host.awaiting import run_to_end
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError
from logproof.systems.crashing_disk.any_program import (
    JOURNALED,
    MEDIA,
    Crash,
    Crashes,
    RecordedProgram,
    find_crashes,
    random_crashes,
    record_program,
    simple_crashes,
)
from logproof.systems.crashing_disk.message import draw_crash
from logproof.systems.recorded_files.calls import without_flushes
from logproof.systems.recorded_files.folder import write_folder
from logproof.systems.recorded_files.outside import Names, first_with_state, resolve_names
from logproof.systems.recorded_files.readers import WatchedFolder, age_files
from logproof.testing.kept_files import shorten_path

RecoveryCheck = Callable[[list[Any]], object]
CrashState = tuple[int, Image]
"""What a check can observe of a crash: how much was acknowledged, and what is left."""
SECOND_CRASH = "power has also failed while the check recovered the files; during_recovery=False leaves that out"
SUSPECTS_MAX = 40
"""Among how many of the last acknowledgements the broken one is searched."""


class NothingAcknowledged(list[Any]):
    """What a check gets if the program never acknowledges anything. A check that looks at it would check nothing."""

    def _refuse(self, *_: object) -> NoReturn:
        raise UserError(
            "the check asks what was acknowledged, but the program never calls crashing_disk.acknowledge(VALUE)"
        )

    __iter__ = _refuse
    __len__ = _refuse
    __eq__ = _refuse
    __contains__ = _refuse
    __hash__ = None


class CrashingDisk:
    """A folder whose disk loses power. Everything below it that was not flushed may be lost or torn."""

    def __init__(self, folder: Path, kept: Path) -> None:
        self.folder = folder
        """Where the program and the check find their files."""
        self._kept = kept
        self._acknowledge: Callable[[object], None] | None = None
        if kept.exists():
            shutil.rmtree(kept)  # an earlier run left it

    def acknowledge(self, value: object) -> None:
        """Note that the program has promised something, such as that a record is stored. `check` gets these values."""
        if self._acknowledge is None:
            raise UserError("crashing_disk.acknowledge(...) is called by the program, while assert_survives runs it")
        self._acknowledge(value)

    def assert_survives(
        self,
        program: Callable[[], object],
        judge: RecoveryCheck,
        *,
        during_recovery: bool = True,
        journaled: bool = False,
        outside: Names = (),
    ) -> Crashes:
        """Assert that the files of a program survive every crash. The program and the check may be `async def`.

        Args:
            program: Works on the files in `folder`, and calls `acknowledge` for what must not get lost. It runs once.
            judge: The check. It finds in `folder` what is left after a crash, and gets a list of what had been
                acknowledged before. It should open the files as after a restart, and raise an AssertionError if
                something is wrong.
            during_recovery: Whether power also fails a second time, while the check works.
            journaled: Whether the file system has a journal, as ext4 and XFS do. Then names change in their order, the
                flush of a file makes those durable that changed before the file last did, and a file is not extended
                without its data. By default, the disk guarantees only what POSIX does.
            outside: The files or folders without state that the program changes outside `folder`, such as a logger's.

        Returns:
            All crashes of the program that were tried.

        Raises:
            UserError: The program changed no file, or in a way that can't be recorded (mmap, C code), or too many.
                Or it changed a file outside the folder, or the check never looks at the folder.

        """
        __tracebackhide__ = True
        without_state = resolve_names(outside)
        recorded = record_program(self.folder, partial(self._run, program))
        if not recorded.changes:
            raise UserError(
                f"the program changed no file in {self.folder}, so there is nothing that a crash could damage"
            )
        media = JOURNALED if journaled else MEDIA
        watched = WatchedFolder(self.folder)
        checked = set[CrashState]()
        repaired = list[Crash]()  # a check that changes no file leaves nothing for a second crash to damage

        def check(crash: Crash) -> None:
            __tracebackhide__ = True
            has_changed = age_files(self.folder)
            with watched.watching():
                self._check(judge, ((recorded, crash),))
            if has_changed():
                repaired.append(crash)

        with without_flushes(), watched.patched():
            crashes = self._try_crashes(recorded, media, checked, check)
        if not watched.was_read and not self._needs_folder(judge, recorded):
            raise UserError(
                f"no verdict: the check never looks at the files in {self.folder}, so it can't see a crash; let it "
                "open them anew, as after a restart, and keep all files of the program there"
            )
        self._refuse_state_outside(recorded, without_state)
        try:
            if during_recovery:
                self._crash_again(recorded, repaired, checked, judge, media)
        except Exception as error:
            error.add_note(SECOND_CRASH)
            raise
        return crashes

    def _refuse_state_outside(self, recorded: RecordedProgram, without_state: list[Path]) -> None:
        if file := first_with_state(recorded.changed_outside, without_state):
            raise UserError(
                f"no verdict: the program changes {printable(file)}, which no crash reaches; keep all its files in "
                f"{self.folder}, or name a file without state with outside=PATH"
            )

    def _try_crashes(
        self,
        program: RecordedProgram,
        media: Sequence[Medium],
        checked: set[CrashState],
        check: Callable[[Crash], None],
    ) -> Crashes:
        """Check the simple crashes of a program, and then all, except those that are in `checked` already.

        The first of `media` is the finest disk. If it has too many crashes to try all, some random ones are checked.
        """
        __tracebackhide__ = True

        def check_new(crashes: Iterable[Crash]) -> None:
            __tracebackhide__ = True
            for crash in crashes:
                if state_of(crash) not in checked:
                    checked.add(state_of(crash))
                    write_folder(self.folder, crash.left)
                    check(crash)

        finest = media[0]
        check_new(simple_crashes(program, finest))
        refusal = None
        try:
            candidates = find_crashes(program, media)
        except UserError as error:
            refusal = error
        else:
            check_new(candidates.crashes)
        if refusal is not None or candidates.medium != finest:
            check_new(random_crashes(program, finest))
        if refusal is not None:
            raise UserError(f"no verdict: the check accepts some simple and random crashes, but {refusal}")
        return candidates

    def _needs_folder(self, check: RecoveryCheck, program: RecordedProgram) -> bool:
        """Whether a check fails without the folder. Then it reads the folder in a way that can't be watched."""
        shutil.rmtree(self.folder)
        try:
            run_check(check, program, program.acknowledged_before(len(program.changes) + 1))
        except Exception:  # noqa: BLE001 - any exception will do
            return True
        finally:
            self.folder.mkdir(exist_ok=True)
            write_folder(self.folder, program.files_after(len(program.changes)))
        return False

    def _crash_again(
        self,
        program: RecordedProgram,
        crashes: Sequence[Crash],
        checked: set[CrashState],
        check: RecoveryCheck,
        media: Sequence[Medium],
    ) -> None:
        """Let power fail during the recovery from each crash. What was checked before is not checked again."""
        __tracebackhide__ = True
        for first in crashes:
            write_folder(self.folder, first.left)
            recovery = record_program(self.folder, partial(self._recover, check, (program, first)))
            # All that the program has acknowledged counts from before the first change of the recovery.
            recovery = replace(recovery, acknowledged=[(0, value) for value in first.acknowledged])
            check_second = partial(self._check_second_crash, check, (program, first), recovery)
            with without_flushes():
                self._try_crashes(recovery, media, checked, check_second)

    def _check_second_crash(
        self, check: RecoveryCheck, first: tuple[RecordedProgram, Crash], recovery: RecordedProgram, second: Crash
    ) -> None:
        __tracebackhide__ = True
        self._check(check, (first, (recovery, second)))

    def _recover(self, check: RecoveryCheck, crash: tuple[RecordedProgram, Crash], _acknowledge: object) -> None:
        """Run the check, and record the changes that it makes."""
        self._check(check, (crash,))

    def _check(self, check: RecoveryCheck, crashes: Sequence[tuple[RecordedProgram, Crash]]) -> None:
        """Check what some crashes, one after the other, have left in the folder."""
        __tracebackhide__ = True
        first_program, first_crash = crashes[0]
        _, last = crashes[-1]
        try:
            run_check(check, first_program, last.acknowledged)
        except Exception as error:
            self._kept.mkdir(exist_ok=True)
            write_folder(self._kept, last.left)
            broken = self._find_broken(check, first_program, first_crash) if len(crashes) == 1 else None
            drawings = [line for program, crash in crashes for line in draw_crash(program, crash, broken)]
            more = f"see more: the files that are left are in {shorten_path(self._kept)}"
            error.add_note("\n".join([*drawings, more]))
            raise

    def _find_broken(self, check: RecoveryCheck, program: RecordedProgram, crash: Crash) -> int | None:
        """The index of the latest acknowledgement before which the check would accept what a crash leaves."""
        write_folder(self.folder, crash.left)
        for index in reversed(range(len(crash.acknowledged))[-SUSPECTS_MAX:]):
            try:
                with suppress(Exception):
                    run_check(check, program, crash.acknowledged[:index])
                    return index
            finally:
                write_folder(self.folder, crash.left)  # the check may have repaired the files
        return None

    def _run(self, program: Callable[[], object], acknowledge: Callable[[object], None]) -> None:
        __tracebackhide__ = True
        self._acknowledge = acknowledge
        try:
            run_to_end("the program", program)
        finally:
            self._acknowledge = None


def run_check(check: RecoveryCheck, program: RecordedProgram, acknowledged: Sequence[object]) -> None:
    """Let a check look at the folder. Raises its exception."""
    __tracebackhide__ = True
    values = list(acknowledged) if program.acknowledged else NothingAcknowledged()
    if run_to_end("the check", check, values) is False:
        raise AssertionError("the check returned False")


def state_of(crash: Crash) -> CrashState:
    """What distinguishes a crash from others."""
    return len(crash.acknowledged), crash.left
