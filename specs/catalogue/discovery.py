"""Finds the modules that declare something, by their text, so that none of them has to be imported."""

import re
from collections.abc import Iterator
from pathlib import Path


def modules_that_assign(name: str, folder: Path) -> Iterator[tuple[str, str]]:
    """The modules in a folder and below with a top-level assignment to a name, each with its text.

    A module is named from the folder on, such as "log.retention". The order is the same on each machine.
    """
    assignment = re.compile(f"\n{name}(?: = |: )".encode())
    for parent, subfolders, files in folder.walk():
        subfolders[:] = sorted(set(subfolders) - {"__pycache__"})
        package = parent.parts[len(folder.parts) :]
        for stem, _, suffix in sorted(file.partition(".") for file in files):
            if suffix == "py" and assignment.search(content := (parent / f"{stem}.py").read_bytes()):
                yield ".".join((*package, stem)), content.decode()
