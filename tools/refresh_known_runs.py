"""Saves a new run for each injected bug whose saved run no longer shows it. The run goes on to the harm.

    python tools/refresh_known_runs.py [NAME ...]

A legal change of the model can make a saved run useless. `logproof verify` then searches for the bug again each time.
The run of a named bug is also replaced if it ends at a step that a spec refuses, and a longer run does harm.
"""

from __future__ import annotations

import sys

from logproof.checkers.fuzzers.bugs import SavedBugRun, all_bugs, further_runs
from logproof.checkers.fuzzers.harm import find_harm, is_harm
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.search.shrinking import SavableCase, shrink_case
from logproof.checkers.simulator.shrink import EventsCase

SHRINK_BUDGET = 200_000


def refresh(bug: SavedBugRun, *, is_named: bool) -> bool:
    """Returns whether the bug has a saved run that shows it now."""
    had_harm = is_harm(bug.read_violation())
    is_shown = bug.is_shown()
    if is_shown and (had_harm or not is_named):
        return True
    found = bug.repair_events() or bug.search_seeds(takes_any_property=not bug.is_further)
    if found is None:
        print(f"{bug.name}: no run shows it; its saved run is unchanged")
        return False
    case = found.case
    if not is_harm(found.violation):
        longer = find_harm(bug, case.plan) if isinstance(case, EventsCase) else None
        if longer is None and (had_harm or is_shown):
            print(f"{bug.name}: a spec refuses a step, but no run goes on to the harm; its saved run is unchanged")
            return is_shown
        case = longer or case
    save(bug, case, found.origin)
    return True


def save(bug: SavedBugRun, case: SavableCase, origin: str) -> None:
    shrunk = shrink_case(case.play() or case, SHRINK_BUDGET)
    write_atomically(bug.path, shrunk.to_json().encode())
    print(f"{bug.name}: saved a run from {origin}, which violates {bug.read_violation()}", flush=True)


def main(names: list[str]) -> int:
    bugs = {bug.path.stem: bug for bug in (*all_bugs(), *further_runs())}
    if unknown := [name for name in names if name not in bugs]:
        print(f"{unknown[0]}: no such bug has a saved run; `logproof bugs` lists the bugs", file=sys.stderr)
        return 2
    are_shown = [refresh(bugs[name], is_named=bool(names)) for name in names or bugs]
    return 0 if all(are_shown) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
