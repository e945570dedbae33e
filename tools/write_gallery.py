"""Create the gallery: explore every variant until it violates the expected property, and save the counterexample."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from itertools import chain

from logproof.checkers.counterexample.file_format import from_violation, save
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import Violated
from logproof.checkers.verify.model_checking import expected_violations, search_violation
from logproof.reports.gallery import path_of
from logproof.specs.catalogue import all_specs, find_spec


def main(names: Sequence[str] = ()) -> int:
    """Create the files of some specs, or of all. Returns 1 if some variant doesn't violate its property."""
    missing = 0
    specs = map(find_spec, names) if names else all_specs()
    for expected in chain.from_iterable(map(expected_violations, specs)):
        instance = expected.instance
        breaks = expected.expect.breaks
        verdict = search_violation(expected).verdict
        if isinstance(verdict, Violated):
            save(from_violation(instance, verdict, expected.spec), path_of(expected))
            print(f"{path_of(expected).name}: {verdict.broken} after {quantity(verdict.trace.depth, 'step')}")
        else:
            print(f"{expected.name}: {verdict.verdict}; it must break {breaks}", file=sys.stderr)
            missing += 1
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
