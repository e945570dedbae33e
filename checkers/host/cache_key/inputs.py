"""What a check has read beside its own code, by names under which a later run can look at the same things.

    variable:NAME    a variable of the environment
    file:PATH        the content of a file, or that it is a folder, or missing
    listing:PATH     the names in a folder
    link:PATH        the target of a symbolic link
    working folder   the folder from which logproof is run, if the check has asked for it
    module:NAME      a module that an import did not find
    setter:...       which code in the package of a file may set a name; see `setters`
    included specs   the name and the module of each spec that the catalogue finds
    checkout         where logproof is. It comes with each absolute path, which may have been derived from that place
    unknown:WHAT     something that nobody can look at again, such as the output of a program. It has no version

A path below logproof begins with `{logproof}`, or for example with `{logproof.model}`, so it means the file of
whichever checkout is asking. A version is a digest, so no value of the environment is stored.
"""

import os
from contextlib import suppress
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Final

from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.host.cache_key.code import PACKAGE, folders
from logproof.checkers.host.cache_key.setters import setter_of
lazy from logproof.specs.catalogue import MODULES

CHECKOUT: Final = "checkout"
WORKING_FOLDER: Final = "working folder"
INCLUDED_SPECS: Final = "included specs"
ALL_VARIABLES: Final = "variables"
FILE_BYTES_MAX: Final = 1 << 28


@cache
def places() -> dict[str, str]:
    """The folders of logproof by their placeholders. The parts come before the package, which may contain them."""
    return {f"{{{name}}}": str(folder) for name, folder in reversed([*folders().items()])}


def portable(path: str) -> str:
    """A path with a placeholder for its folder of logproof, if it is in one."""
    for placeholder, folder in places().items():
        for prefix in (folder, real_folder(folder)):
            if path == prefix or path.startswith(prefix + os.sep):
                return placeholder + path.removeprefix(prefix)
    return path


@cache
def real_folder(folder: str) -> str:
    return os.path.realpath(folder)


def local(path: str) -> Path:
    """The path that a portable one means here."""
    placeholder, separator, rest = path.partition(os.sep)
    return Path(places().get(placeholder, placeholder) + separator + rest)


def setter_input(name: str, filename: str, *, is_code: bool) -> str:
    return f"setter:{name}:{'code' if is_code else 'data'}:{portable(filename)}"


def input_version(name: str) -> str:
    """A digest of what a name stands for now. It is empty if that can't be known."""
    kind, _, subject = name.partition(":")
    if kind == "variable":
        return digest_of([repr(os.environ.get(subject))])
    if kind == ALL_VARIABLES:
        return digest_of(sorted(os.environ))
    if kind == INCLUDED_SPECS:
        return digest_of([repr(MODULES)])
    if kind == CHECKOUT:
        return digest_of([real_folder(str(folders()[PACKAGE]))])
    return version_on_disk(kind, subject)


def version_on_disk(kind: str, subject: str) -> str:
    with suppress(OSError, ValueError, ImportError, SyntaxError):
        if kind == "setter":
            name, sort, filename = subject.split(":", 2)
            return digest_of([repr(setter_of(name, str(local(filename)), is_code=sort == "code"))])
        if kind == WORKING_FOLDER:
            return digest_of([str(Path.cwd())])
        if kind == "link":
            return digest_of([str(local(subject).readlink())])
        if kind == "module":
            return "missing" if find_spec(subject) is None else ""
        if kind in ("file", "listing"):
            return version_of_path(local(subject), is_listed=kind == "listing")
    return ""


def version_of_path(path: Path, *, is_listed: bool) -> str:
    if not path.exists():
        return "missing"
    if path.is_dir():
        names = sorted(entry.name for entry in path.iterdir() if entry.name != "__pycache__") if is_listed else []
        return digest_of(["folder", *names])
    return digest_of([path.read_bytes()]) if path.is_file() and path.stat().st_size <= FILE_BYTES_MAX else ""
