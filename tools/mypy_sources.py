"""A plugin that lets the plain command `mypy` check all of logproof.

mypy derives a module's name from its path, so it can't find `logproof.specs` in `specs/`. The plugin copies the sources
into mypy's cache, laid out as in the wheel, and makes them all dependencies of this file, which is what mypy is asked
to check. An error in `.mypy_cache/sources/logproof/specs/x.py` is one in `specs/x.py`.

Source: "Extending and integrating mypy" in mypy's documentation (`get_additional_deps`).
"""

from __future__ import annotations

import shutil
import tomllib
from pathlib import Path

from mypy.nodes import MypyFile
from mypy.plugin import Plugin, ReportConfigContext

ROOT = Path(__file__).parents[1]
COPIES = ROOT / ".mypy_cache" / "sources"
PRIORITY, NO_LINE = 10, -1


def copy_sources() -> list[str]:
    """Copy the modules of all packages in the wheel. Returns their names."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    places = {"logproof": "logproof"} | project["tool"]["hatch"]["build"]["targets"]["wheel"]["sources"]
    shutil.rmtree(COPIES, ignore_errors=True)
    names = []
    for folder, place in places.items():
        for source in sorted((ROOT / folder).rglob("*.py")):
            if source.parent.name not in ("replicated_log", "kafka_worker"):  # projects as a user would write them
                path = Path(place, source.relative_to(ROOT / folder))
                (COPIES / path.parent).mkdir(parents=True, exist_ok=True)
                shutil.copy2(source, COPIES / path)
                names.append(".".join(path.with_suffix("").parts).removesuffix(".__init__"))
    return names


def plugin(_version: str) -> type[Plugin]:
    """What mypy calls before it looks for any module."""
    names = copy_sources()

    class AllSources(Plugin):
        def get_additional_deps(self, file: MypyFile) -> list[tuple[int, str, int]]:
            return [(PRIORITY, name, NO_LINE) for name in names] if file.fullname == Path(__file__).stem else []

        def report_config_data(self, ctx: ReportConfigContext) -> object:
            return names if ctx.id == Path(__file__).stem else None  # a new module makes the cached file stale

    return AllSources
