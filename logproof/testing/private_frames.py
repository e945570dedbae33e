"""Keeps settings and commands out of pytest's reports of failures, and so out of JUnit's files.

pytest prints the arguments of each frame, and with `--showlocals` its variables. Those of logproof's frames, and of the
libraries that these call, are left out. Those of the test's own frames lose their secrets. A failure that has not
passed through logproof is left as it is.
"""

from collections.abc import Iterator
from pathlib import Path
from traceback import walk_tb
from types import FrameType
from typing import Any, Final

from logproof.checkers.host.masking import note_secrets, without_secrets
from logproof.checkers.host.places import is_users_frame
lazy from logproof.specs.language import SpecError

ITEMS_MAX: Final = 10_000
"""A larger argument is neither a command nor settings."""


def linked_errors(error: BaseException) -> list[BaseException]:
    """An exception with its causes, its contexts and the members of its groups."""
    errors = [error]
    for one in errors:
        members = one.exceptions if isinstance(one, BaseExceptionGroup) else ()
        for linked in (one.__cause__, one.__context__, *members):
            if linked is not None and not any(linked is known for known in errors):
                errors.append(linked)
    return errors


def frames_of(error: BaseException) -> Iterator[tuple[FrameType, bool]]:
    """The frames of a traceback, each with whether it is logproof's or that of a library which logproof has called."""
    is_private = False
    for frame, _ in walk_tb(error.__traceback__):
        module = str(frame.f_globals.get("__name__"))
        if module.startswith("logproof."):
            is_private = not frame.f_code.co_name.startswith("pytest_")  # our hooks are around each test
        elif module.startswith(("_pytest.", "pluggy.")) or is_users_frame(frame):
            is_private = False
        yield frame, is_private


def note_arguments(value: object, depth: int) -> None:
    """Remember the secrets of all that may be a command or settings."""
    if not isinstance(value, dict | list | tuple) or len(value) > ITEMS_MAX or depth < 0:
        return
    if isinstance(value, dict):
        note_secrets((), {name: text for name, text in value.items() if isinstance(name, str) and type(text) is str})
    elif all(isinstance(word, str) for word in value):
        note_secrets(value, {})
    for member in value.values() if isinstance(value, dict) else value:
        note_arguments(member, depth - 1)


def mask_errors(error: BaseException) -> set[Path]:
    """Mask the errors that logproof has raised about its input. Returns the files of the private frames."""
    files = set()
    for one in linked_errors(error):
        frames = list(frames_of(one))
        private = [frame for frame, is_private in frames if is_private]
        files |= {Path(frame.f_code.co_filename).resolve() for frame in private}
        if private:
            note_arguments(dict(private[0].f_locals), depth=2)
        # A violation masks what it quotes. In the lines of a spec, a name such as `token` marks no secret.
        if frames and frames[-1][1] and not isinstance(one, AssertionError | SpecError):
            one.args = tuple(without_secrets(part) if isinstance(part, str) else part for part in one.args)
    return files


def mask_frames(report: Any, private_files: set[Path]) -> None:
    """Change the arguments and variables in the tracebacks of a report."""
    for traceback, _, _ in getattr(report.longrepr, "chain", ()):
        for entry in traceback.reprentries:
            if getattr(entry, "reprfileloc", None) is None:
                continue
            if Path(entry.reprfileloc.path).resolve() in private_files:
                entry.reprfuncargs = None
                entry.reprlocals = None
            if entry.reprfuncargs is not None:
                entry.reprfuncargs.args = [(name, masked_value(name, text)) for name, text in entry.reprfuncargs.args]
            if entry.reprlocals is not None:
                entry.reprlocals.lines = list(map(without_secrets, entry.reprlocals.lines))


def masked_value(name: str, text: object) -> str:
    return without_secrets(f"{name} = {text}").partition(" = ")[2]
