"""Writes the seconds by which `logproof verify --shard` divides the checks, from the results in the cache.

Run `logproof verify` first. A check without a result keeps its seconds.
"""

from __future__ import annotations

import json

from logproof.checkers.verify.catalogue import all_checks
from logproof.checkers.verify.results.costs import COSTS
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.cli.verify import results_folder


def main() -> None:
    kept = KeptResults(results_folder())
    earlier = json.loads(COSTS.read_text(encoding="utf-8"))
    seconds = {check.name: round(kept.seconds(check.name) or earlier.get(check.name, 0)) for check in all_checks()}
    costs = {name: cost for name, cost in sorted(seconds.items()) if cost}
    COSTS.write_text(f"{json.dumps(costs, indent=0)}\n", encoding="utf-8")


if __name__ == "__main__":
    main()
