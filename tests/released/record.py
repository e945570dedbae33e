"""Writes down what the installed logproof offers, for the tests of later releases.

    python -m tests.released.record RELEASE

The folder RELEASE must have `files/` and `runs.json`. This writes `names.json` and `commands.json`, and fills in
`runs.json`: the exit code and the JSON keys of each run, and those `values` and `names` that the run has.
Record a release once. To record it again with later code would hide what broke.
"""

import inspect
import json
import re
import shutil
import sys
from collections.abc import Iterable, Iterator
from contextlib import closing
from functools import cache
from importlib import import_module
from pathlib import Path
from pkgutil import resolve_name
from tempfile import TemporaryDirectory
from typing import Any

from tests.released import promises

MODULES = ("logproof", "logproof.specs.language", "logproof.simulator")
DOCUMENTED = {
    "logproof": "KafkaCluster KafkaContainer __version__",
    "logproof.model.group.coordinator.encoding.messages": "decode_record",
    "logproof.specs.language.views": "GroupView LoggedRecord LogsView MemberShare ReplicaLog",
    "logproof.systems.system": "Client ClientSettings OutcomeUnknown Record Refused SendResult Topics",
    "logproof.testing.crashing_disk": "CrashingDisk",
    "logproof.testing.nodes.fixture": "Nodes",
    "logproof.testing.recorded_trace": "RecordedTrace",
    "logproof.testing.strategies": "given_faults possible_faults run_under_faults",
}
"""What the manual imports or names outside of `MODULES`. Tests in `files/` use the other fixtures of pytest."""
OPAQUE = {"Ablation", "BagOf", "Bound", "Expression", "Items", "SeqOf"}
"""Classes that specs name only as types. Their members are no promise."""
MADE_BY_LOGPROOF = OPAQUE | {
    "CheckResult", "ClientSettings", "CrashingDisk", "Exploration", "Holds", "Messages", "Nodes", "RecordedHistory",
    "RecordedTrace", "Replayed", "ScriptedCluster", "Stale", "Topics", "TraceResult", "Unknown", "Violated",
    "Violation",
}  # fmt: skip
"""Classes whose constructors users don't call, so that a new field is an addition."""


def all_names() -> Iterator[str]:
    """The offered names, and the public members of the classes among them."""
    names = [f"{module}:{name}" for module in MODULES for name in import_module(module).__all__]
    names += [f"{module}:{name}" for module, text in DOCUMENTED.items() for name in text.split()]
    seen = set()
    for name in names:
        yield name
        found = resolve_name(name)
        if inspect.isclass(found) and found not in seen and found.__name__ not in OPAQUE:
            seen.add(found)
            own = {m for base in found.__mro__ if base.__module__.startswith("logproof") for m in vars(base)}
            yield from (f"{name}.{m}" for m in sorted(own | promises.fields_of(found)) if not m.startswith("_"))


def is_in_the_manual(name: str) -> bool:
    """Whether the README or a page for users has the last part of a name as a word."""
    return re.split("[:.]", name)[-1] in words_of_the_manual()


@cache
def words_of_the_manual() -> set[str]:
    root = promises.HERE.parents[1]
    pages = [root / "README.md", *(page for page in root.glob("docs/**/*.md") if "internals" not in page.parts)]
    return {word for page in pages for word in re.findall(r"\w+", page.read_text(encoding="utf-8"))}


def all_commands(command: str = "logproof") -> Iterator[tuple[str, object]]:
    """A command and those below it, with their flags."""
    parser = promises.find_parser(command)
    yield command, promises.describe_flags(parser)
    for name in promises.subcommands(parser):
        yield from all_commands(f"{command} {name}")


def fill_in(run: dict[str, Any], runner: promises.Runner) -> dict[str, Any]:
    """A run with what it gives now. A run that asks for the name "?" is told all names."""
    done = runner.execute(run["run"])
    output = promises.parse_output(done.stdout)
    run["exit"] = done.returncode
    print(done.returncode, run["run"], done.stderr.strip()[-100:], flush=True)
    if "--json" in run["run"]:
        run["keys"] = promises.top_keys(output)
    if "values" in run:
        run["values"] = {key: output[key] for key in run["values"]}
    if "names" in run:
        run["names"] = promises.listed_names(output)
    if run["run"].endswith(" ?"):
        run["words"] = re.findall(r"(?:^|, )([\w-]+)(?=,|$)", done.stderr.strip().partition("choose from ")[2])
    return run


def write(path: Path, brackets: str, lines: Iterable[str]) -> None:
    """Write JSON with one entry in each line."""
    path.write_text(f"{brackets[0]}\n" + ",\n".join(lines) + f"\n{brackets[1]}\n", encoding="utf-8")


def main(release: Path) -> None:
    """Write the three lists."""
    with TemporaryDirectory() as home:
        shown = filter(is_in_the_manual, all_names())
        names = {n: None if n.partition(":")[2] in MADE_BY_LOGPROOF else promises.describe_name(n) for n in shown}
        write(release / "names.json", "{}", (f'"{name}": {json.dumps(words)}' for name, words in names.items()))
        write(release / "commands.json", "{}", (f'"{name}": {json.dumps(flags)}' for name, flags in all_commands()))
        runs = json.loads((release / "runs.json").read_bytes())
        with closing(promises.Runner(shutil.copytree(release / "files", Path(home, "files")))) as runner:
            write(release / "runs.json", "[]", (json.dumps(fill_in(run, runner)) for run in runs))


if __name__ == "__main__":
    sys.exit(main(promises.HERE / sys.argv[1]) if len(sys.argv) == 2 else __doc__)
