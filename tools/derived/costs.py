"""The recorded cost of each check of `verify`, which the budgets add up. A part is a check. Record on an idle machine.

To record all costs anew, let `verify` run the checks with an empty cache. Its first command must come first, so that
its checks pay for what they compile:

    export LOGPROOF_CACHE=$(mktemp -d)
    logproof verify core --quick && logproof verify --pairs some
    python tools/regenerate.py costs --all
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence

from logproof.checkers.verify.catalogue import all_checks
from logproof.checkers.verify.results.costs import COSTS, TENTHS_PER_SECOND, stored_costs
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.checkers.verify.results.runner import run_checks
from logproof.cli.verify import results_folder
from logproof.cli.verify_selection import select_checks
from tools.derived import DerivedFiles
from tools.derived.by_tests import exceeded_budgets
from tools.fixed_work import seconds_of_fixed_work


def checks_with_a_budget() -> list[str]:
    checks, _ = select_checks((), "default")
    return [check.name for check in checks]


def find_outdated() -> list[str]:
    """The checks that have no cost, and the names that have a cost and are no check any more."""
    missing = [name for name in checks_with_a_budget() if name not in stored_costs()]
    return [*missing, *sorted(stored_costs().keys() - {check.name for check in all_checks()})]


def write(names: Sequence[str]) -> Iterator[str]:
    """Take the time of each check from its result in the cache, and run the checks that have none."""
    checks = {check.name: check for check in all_checks()}
    wanted = [checks[name] for name in names if name in checks]
    kept = KeptResults(results_folder())
    for result in run_checks(wanted, kept=kept):
        if result.outcome.problem is not None:
            yield f"{result.check.name}: {result.outcome.problem}"
    tenths_per_second_here = TENTHS_PER_SECOND / seconds_of_fixed_work()
    costs = {name: cost for name, cost in stored_costs().items() if name in checks}
    for check in wanted:
        if seconds := kept.seconds(check.name):
            costs[check.name] = max(round(seconds * tenths_per_second_here), 1)
    COSTS.write_text(f"{json.dumps(costs, indent=0, sort_keys=True)}\n", encoding="utf-8")
    stored_costs.cache_clear()
    yield from exceeded_budgets("tests/checkers/verify/test_budgets.py")


COSTS_OF_CHECKS = DerivedFiles(checks_with_a_budget, find_outdated, write)
