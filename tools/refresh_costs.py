"""Records the costs of checks in `checkers/verify/results/costs.json`, from the results in the cache.

On an idle machine, run the checks with an empty cache, and then this tool:

    export LOGPROOF_CACHE=$(mktemp -d)
    logproof verify core --quick && logproof verify --pairs some
    python tools/refresh_costs.py

The first command comes first, so that its checks pay for what they compile. A check without a result keeps its cost.
"""

from __future__ import annotations

import json
from argparse import ArgumentParser, RawDescriptionHelpFormatter

from logproof.checkers.verify.catalogue import all_checks
from logproof.checkers.verify.results.costs import COSTS, TENTHS_PER_SECOND, seconds_of_fixed_work, stored_costs
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.cli.verify import results_folder


def main() -> None:
    parser = ArgumentParser(description=__doc__, formatter_class=RawDescriptionHelpFormatter)
    parser.add_argument("--only-new", action="store_true", help="keep each cost that is recorded already")
    is_only_new = parser.parse_args().only_new
    kept = KeptResults(results_folder())
    tenths_per_second_here = TENTHS_PER_SECOND / seconds_of_fixed_work()
    costs = {}
    for name in sorted(check.name for check in all_checks()):
        if name in stored_costs() and (is_only_new or not kept.seconds(name)):
            costs[name] = stored_costs()[name]
        elif kept.seconds(name):
            costs[name] = max(round(kept.seconds(name) * tenths_per_second_here), 1)
    COSTS.write_text(f"{json.dumps(costs, indent=0)}\n", encoding="utf-8")


if __name__ == "__main__":
    main()
