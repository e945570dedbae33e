"""The gallery: a shortest counterexample for every variant.

`python tools/regenerate.py gallery` writes the files for a release. `variants` does without one that is stale.
"""

from pathlib import Path

lazy from logproof.checkers.verify.model_checking import ExpectedViolation

FOLDER = Path(__file__).parent


def path_of(expected: ExpectedViolation) -> Path:
    """The file with the counterexample of a variant."""
    return FOLDER / f"{expected.name}.json"
