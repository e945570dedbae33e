"""The versions in a stored file: that of its format, and that of the logproof that has written it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Final

from logproof.checkers.host.files.json_input import Node
from logproof.checkers.results.verdict import UserError
from logproof.specs.language import SpecError
from logproof.version import __version__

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


def format_version(node: Node, newest: int) -> int:
    """The version whose fields a file must have. Raises UserError if this logproof does not know it."""
    version = node.mapping().get("version")
    if version is None:
        return newest  # the check of the fields says that it is missing
    if version.integer() > newest:
        version.refuse(f"a newer logproof has written this file; this one reads versions up to {newest}")
    if version.integer() < 1:
        version.refuse(f"must be from 1 to {newest}")
    return version.integer()


def release_of(fields: Mapping[str, Node]) -> Release | None:
    """The release that has written a file, or None if the file does not say."""
    if WRITER not in fields:
        return None
    numbers = re.match(r"([0-9]{1,9})\.([0-9]{1,9})\b", fields[WRITER].text())
    if numbers is None:
        fields[WRITER].refuse(f'must be a version of logproof, such as "{__version__}"')
    return int(numbers[1]), int(numbers[2])
