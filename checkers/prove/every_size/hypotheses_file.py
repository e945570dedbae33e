"""The file in which a proof keeps the invariants that each of its obligations needs.

It is a JSON object, such as {"vote: one_leader": ["votes_are_unique"]}. Its entries are only hints: Z3 checks each
obligation again, so a wrong or outdated entry costs time, and proves nothing.
"""

import json
from collections.abc import Mapping
from pathlib import Path

from logproof.checkers.host.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.host.files.outputs import CORES, free_name

Hypotheses = dict[str, tuple[str, ...]]


def read_hypotheses(file: Path) -> Hypotheses:
    """The entries of a file, which need not exist yet. Raises UserError if it has anything else, or can't be made."""
    if not file.exists():
        refuse_unwritable(file)
        return {}
    content = read_json(file)
    hypotheses = content.read(Hypotheses)
    for key in hypotheses:
        if ": " not in key:
            content.refuse('is no entry of a file of hypotheses, whose keys are like "ACTION: INVARIANT"', key)
    return hypotheses


def cores_file_of(hypotheses_file: Path) -> Path:
    """NAME.cores.json beside NAME.json, or the next name that no other file has."""
    return free_name(hypotheses_file.with_name(f"{hypotheses_file.stem}.cores.json"), CORES)


def read_cores(file: Path) -> Hypotheses:
    """The table of the `Hints` in a file, which need not exist yet. Raises UserError."""
    return read_json(file).read(Hypotheses) if file.exists() and file.stat().st_size else {}


def write_table(file: Path, table: Mapping[str, object]) -> None:
    """Write JSON with a line for each entry that is not empty."""
    lines = [f"{json.dumps(key)}: {json.dumps(value)}" for key, value in table.items() if value]
    write_atomically(file, ("{\n" + ",\n".join(lines) + "\n}\n").encode())
