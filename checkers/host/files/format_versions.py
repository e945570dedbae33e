"""The versions in a stored file: that of its format, and that of the logproof that has written it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Final

from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError
from logproof.specs.language import SpecError
from logproof.version import __version__
lazy from logproof.checkers.host.files.json_input import JsonFile

Release = tuple[int, int]
"""The first two numbers of a version of logproof."""
WRITER: Final = "logproof"
"""The field that has the version of logproof."""


class DoesNotFit(UserError):
    """A stored file is well-formed, but today's spec or cluster lacks one of its steps or settings."""


@contextmanager
def fitting_today() -> Iterator[None]:
    """For reading the steps and settings of a file, which another release may have had. Raises DoesNotFit."""
    try:
        yield
    except (SpecError, UserError) as error:
        raise DoesNotFit(str(error)) from error


def header(format_name: str, version: int) -> dict[str, object]:
    """The first fields of a file."""
    return {"format": format_name, "version": version, WRITER: __version__}


def read_versioned[T](file: JsonFile, kind: type[T], newest: int, added: Mapping[str, int]) -> T:
    """A file as a struct. `added` has the version from which each later field is required. Raises UserError."""
    fields = file.read(dict)
    version = file.read(int, "version") if "version" in fields else 1  # the struct says that it is missing
    if version > newest:
        file.refuse(f"a newer logproof has written this file; this one reads versions up to {newest}", "version")
    if version < 1:
        file.refuse(f"must be from 1 to {newest}", "version")
    for name, first_version in added.items():
        if version >= first_version and name not in fields:
            file.refuse(f"Object missing required field `{name}`")
    return file.read(kind)


def release_of(file: JsonFile) -> Release | None:
    """The release that has written a file, or None if the file does not say."""
    if WRITER not in file.content:
        return None
    numbers = re.match(r"([0-9]{1,9})\.([0-9]{1,9})\b", file.read(str, WRITER))
    if numbers is None:
        file.refuse(f'must be a version of logproof, such as "{__version__}"', WRITER)
    return int(numbers[1]), int(numbers[2])


def describe_other_release(writer: str) -> str | None:
    """Why a saved run that passes now shows no fix, given its field `logproof`. None if this release has saved it.

    Another release has other timings and defaults, so the same events or choices may miss a bug that is still there.
    """
    if writer == __version__:
        return None
    name = f"logproof {printable(writer)}" if writer else "an earlier release"
    return f"{name} has saved it, and with logproof {__version__} it may just no longer reach its bug: search again"
