"""One short run for each known bug, which shows it. So checks need not look for seeds, which move when runs change.

`logproof simulate SUBJECT --mutant NAME --seeds 1000 --save FILE` finds another one if the events have changed.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

from logproof.checkers.files.json_input import read_json
from logproof.checkers.refinement.spec_judge import Wrong
from logproof.checkers.runs.saved.saved_run import SavedRun, read_header, read_run, replay

FOLDER: Final = Path(__file__).parent / "known"


def known_run(mutant: str) -> SavedRun | None:
    """The run of a bug, if one is kept. Raises UserError if the cluster can't repeat it."""
    path = FOLDER / f"{mutant}.json"
    return read_run(read_header(read_json(path))) if path.exists() else None


def replay_known(mutant: str) -> Wrong | None:
    """What a judge finds in the run of a bug."""
    saved = known_run(mutant)
    return None if saved is None else replay(saved)
