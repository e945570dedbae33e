"""The commands by which the real tools resolve their files. logproof reads their output, and never runs them."""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from shlex import quote
from typing import Final

from logproof.checkers.host.files.properties import read_text
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.repository.declarations import items_of, text_in
from logproof.systems.audit.settings.yaml_files import parse_yaml

KUSTOMIZATIONS: Final = ("kustomization.yaml", "kustomization.yml", "Kustomization")


def pipe_advice(command: str, *resolved: object) -> str:
    """The command line that audits the output of a tool in place of the files that it has resolved."""
    exclusions = "".join(f" --exclude {quote(str(path))}" for path in dict.fromkeys(resolved))
    return f"run: {command} | logproof audit . -{exclusions}"


def chart_of(path: Path) -> Path | None:
    """The folder of the outermost Helm chart to which a file belongs."""
    return next((folder for folder in reversed(path.parents) if (folder / "Chart.yaml").is_file()), None)


def helm_advice(path: Path, *further_values: Path) -> str:
    chart = chart_of(path)
    values = [file for file in (path, *further_values) if chart is None or file in further_values]
    command = " ".join(["helm template", quote(str(chart or "CHART")), *(f"-f {quote(str(file))}" for file in values)])
    if chart == Path():
        return pipe_advice(command, "Chart.yaml", "values*.yaml", "templates", "charts")
    return pipe_advice(command, *filter(None, (chart,)), *values)


def compose_advice(*files: Path) -> str:
    return pipe_advice(" ".join(["docker compose", *(f"-f {quote(str(file))}" for file in files), "config"]), *files)


def terraform_advice() -> str:
    return pipe_advice("terraform show -json PLAN", "*.tf", "*.tfvars*")


def kustomize_advice(folder: Path) -> str:
    return pipe_advice(f"kustomize build {quote(str(folder))}", *parts_of(folder, set()))


def parts_of(path: Path, seen: set[Path]) -> Iterator[Path]:
    """A file or the folder of a kustomization, and those outside of it that it builds on."""
    if path in seen or not path.exists():
        return
    seen.add(path)
    if not any(parent in seen for parent in path.parents):
        yield path
    for file in filter(Path.is_file, (path / name for name in KUSTOMIZATIONS)):
        with suppress(UserError):
            for document in parse_yaml(read_text(file), str(file), splits_lists=True):
                items = (item for name in ("resources", "bases", "components") for item in items_of(document, name))
                for name in filter(re.compile(r"[\w./-]+").fullmatch, (text_in(item, "") for item in items)):
                    yield from parts_of(Path(os.path.normpath(path / name)), seen)
