"""What a team has decided about the audit of its repository: the files to leave out, and those of its clients."""

import os
import tomllib
from collections.abc import Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.properties import read_text
from logproof.checkers.results.verdict import UserError

TABLES: Final = {"logproof.toml": ("audit",), "pyproject.toml": ("tool", "logproof", "audit")}
KEYS: Final = ("exclude", "client")


@dataclass(frozen=True, slots=True)
class Exclusion:
    """A pattern for files or folders. One with a slash is a path from `folder` on; any other is a name at any depth."""

    pattern: str
    folder: Path = Path()
    origin: str = "--exclude"

    def matches(self, path: Path) -> bool:
        if "/" not in self.pattern.rstrip("/"):
            return fnmatchcase(path.name, self.pattern.rstrip("/"))
        pattern = os.path.relpath(self.folder / self.pattern, self.folder)
        return fnmatchcase(os.path.relpath(path, self.folder), pattern)


def stored_options(folders: Sequence[Path]) -> tuple[list[Exclusion], list[str]]:
    """The exclusions, and the arguments of --client, in the files at the top of some folders. Raises UserError."""
    exclusions = list[Exclusion]()
    clients = list[str]()
    candidates = [folder / name for folder in folders for name in TABLES]
    for file in candidates:
        table = read_table(file)
        exclusions += (Exclusion(pattern, file.parent, str(file)) for pattern in table.get("exclude", ()))
        for argument in table.get("client", ()):
            library, colon, name = argument.rpartition(":")
            is_file = (file.parent / name).is_file()
            clients.append(f"{library}{colon}{file.parent / name}" if is_file else argument)
    return exclusions, clients


def read_table(file: Path) -> dict[str, list[str]]:
    text = read_text(file) if file.is_file() else ""
    if file.name == "pyproject.toml" and "logproof" not in text:
        return {}
    name = ".".join(TABLES[file.name])
    try:
        table = tomllib.loads(text.replace("\xa0", " "))
    except (tomllib.TOMLDecodeError, RecursionError) as error:
        raise UserError(f"{file}: is not valid TOML: {error}") from None
    if file.name == "logproof.toml" and (others := table.keys() - {"audit", "trace"}):
        raise UserError(f"{file}: has {min(others)!r} at its top; put the settings under [audit]")
    for key in TABLES[file.name]:
        table = table.get(key, {})
        if not isinstance(table, dict):
            raise UserError(f"{file}: {name} must be a table, as in [{name}]")
    for key, value in table.items():
        if key not in KEYS:
            raise UserError(f"{file}: [{name}] has no setting {key!r}; it has {' and '.join(KEYS)}")
        if not isinstance(value, list) or not all(isinstance(item, str) and item for item in value):
            raise UserError(f'{file}: {key} = {value!r} in [{name}] must be a list of texts, such as ["dev/"]')
    return table
