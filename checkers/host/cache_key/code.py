"""The parts of a cache key that describe logproof's own code: its modules, their data, Python and the libraries.

Dask workers compare the modules that they have imported with those of their client. A module that looks for its own
folder also depends on the data files there. `source_tree` has the versions that cached results depend on.

Left out: a library that is changed without a new version.
"""

import os
import platform
import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cache
from importlib.machinery import all_suffixes
from importlib.metadata import PackageNotFoundError, requires, version
from importlib.util import find_spec
from itertools import takewhile
from pathlib import Path
from typing import Final

from logproof.checkers.host.cache_key import CacheKey, digest_of

PACKAGE: Final = __name__.partition(".")[0]
PARTS: Final = ("checkers", "model", "reports", "specs", "systems")
"""The packages in logproof. In a checkout, their folders are beside that of the package, not in it."""
PYTHON: Final = "python"
LIBRARY_MODULES: Final = {"z3-solver": "z3", "pyyaml": "yaml", "python-hcl2": "hcl2"}
"""The required libraries whose modules have other names."""
LOOKS_FOR_ITS_FOLDER: Final = re.compile(rb"__fil[e]__")  # written so that it isn't found here


class Code:
    """The code that is installed here, as it was when this object was made."""

    def __init__(self) -> None:
        self._change_times = {path: changed_at(path) for folder in folders().values() for path in all_files(folder)}
        self._versions: dict[str, str] = {}

    def cache_key(self, names: Iterable[str]) -> CacheKey:
        """The versions of modules, of libraries and of Python, by their names. One that is not known is empty."""
        wanted = tuple(names)
        for name in wanted:
            if name not in self._versions:
                self._versions[name] = version_of(name)
        return CacheKey({name: self._versions[name] for name in wanted})

    def changed(self, names: Iterable[str]) -> list[str]:
        """The modules whose files have changed since this object was made. A process may have either version."""
        modules = filter(is_module, names)
        return [
            name for name in modules if any(self._change_times.get(path) != changed_at(path) for path in files_of(name))
        ]


def imported_modules() -> list[str]:
    """The modules of logproof that this process has imported so far."""
    return sorted(name for name, module in tuple(sys.modules.items()) if is_module(name) and module is not None)


@cache
def installed_versions() -> CacheKey:
    """The versions of Python and of the libraries that logproof needs. A file that hides one counts, too."""
    versions = {name: version_of(name) for name in (PYTHON, *libraries())}
    return CacheKey(versions | {str(file): digest_of([file.read_bytes()]) for file in hiding_modules()})


def version_of(name: str) -> str:
    """The version of Python, of a library, or of a module of logproof. That of a module is a digest of its files."""
    if name == PYTHON:
        return f"{sys.version} on {platform.machine()}, optimize={sys.flags.optimize}"
    if is_module(name):
        files = files_of(name)
        named = ((os.path.relpath(path, files[0].parent), path.read_bytes()) for path in files)
        return digest_of(piece for pair in named for piece in pair) if files else ""
    try:
        return version(name)
    except PackageNotFoundError:
        return ""


def libraries() -> tuple[str, ...]:
    """The libraries that logproof needs."""
    try:
        needed = requires(PACKAGE) or ()
    except PackageNotFoundError:
        return ("unknown requirements",)  # they have no version, so nothing is kept
    names = (re.match(r"[\w.-]+", requirement) for requirement in needed if "extra ==" not in requirement)
    return tuple(sorted(name[0] for name in names if name))


@cache
def required_modules() -> frozenset[str]:
    """The top modules of the libraries that logproof needs."""
    return frozenset(LIBRARY_MODULES.get(name.lower(), name.lower().replace("-", "_")) for name in libraries())


def hiding_modules() -> Iterator[Path]:
    """The files on Python's path that take the place of a standard module or of a library, such as a user's `z3.py`."""
    names = sys.stdlib_module_names | required_modules()
    for folder in takewhile(lambda entry: Path(entry) != Path(os.__file__).parent, sys.path):
        with suppress(OSError):
            for path in sorted(Path(folder).iterdir()):
                file = path / "__init__.py" if path.is_dir() else path
                if path.name.partition(".")[0] in names and file.name.endswith(tuple(all_suffixes())) and file.exists():
                    yield file


def is_module(name: str) -> bool:
    """Whether a name is that of a module of logproof."""
    return name.partition(".")[0] == PACKAGE


@cache
def folders() -> Mapping[str, Path]:
    """The folders of logproof and of its parts, by the names that they are imported by."""
    specs = {name: find_spec(name) for name in (PACKAGE, *(f"{PACKAGE}.{part}" for part in PARTS))}
    return {name: Path(spec.origin).parent for name, spec in specs.items() if spec and spec.origin}


@cache
def files_of(module: str) -> tuple[Path, ...]:
    """The file of a module, and the data files beside it if it looks for its own folder. Empty if it does not exist."""
    names = module.split(".")
    part = ".".join(names[:2])  # such as logproof.checkers
    place = folders()[part].joinpath(*names[2:]) if part in folders() else folders()[PACKAGE].joinpath(*names[1:])
    path = place / "__init__.py" if place.is_dir() else place.with_suffix(".py")
    if not path.is_file():
        return ()
    is_submodule = len(names) > 1
    has_data = is_submodule and LOOKS_FOR_ITS_FOLDER.search(path.read_bytes())
    data = sorted(file for file in all_files(path.parent) if file.suffix != ".py") if has_data else ()
    return path, *data


def all_files(folder: Path) -> Iterator[Path]:
    """All files in a folder and below, but no bytecode."""
    for parent, subfolders, files in os.walk(folder):
        subfolders[:] = [name for name in subfolders if name != "__pycache__"]
        yield from (Path(parent, name) for name in files)


def changed_at(path: Path) -> int | None:
    """When a file was last changed, in nanoseconds since 1970, or None if it does not exist.

    This is the time of its inode, which `cp -p` and `tar` can't set back.
    """
    with suppress(OSError):
        return path.stat().st_ctime_ns
    return None
