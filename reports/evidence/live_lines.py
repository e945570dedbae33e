"""Prints the line of each guarantee as soon as it is decided, while other checks still run."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence

from logproof.checkers.evidence.check import FAILED, GuaranteeCheck
from logproof.checkers.evidence.results.coverage import Coverage
from logproof.checkers.evidence.results.runner import Result
from logproof.reports.evidence.text import legend, line_of


class LiveLines:
    """A guarantee is decided when its last check is done, or one fails it.

    The run of another check may still break it. Then it gets a second line.
    """

    def __init__(
        self,
        checks: Sequence[GuaranteeCheck],
        ids: Collection[str],
        cover: Callable[[Sequence[Result]], Sequence[Coverage]],
    ) -> None:
        """Only the guarantees with these ids get lines. `cover` says what evidence some results give."""
        self._pending_checks = {
            guarantee: {check.name for check in checks if guarantee in check.guarantees} for guarantee in ids
        }
        self._cover = cover
        self._results = list[Result]()
        self._failed = set[str]()
        self.shown: list[str] = []

    def add(self, result: Result) -> None:
        """Print the lines that a result decides."""
        self._results.append(result)
        decided = set()
        for guarantee, pending in self._pending_checks.items():
            pending.discard(result.check.name)
            if guarantee in result.check.guarantees or result.concerns(guarantee):
                is_first_failure = result.outcome.exit_code_for(guarantee) == FAILED and guarantee not in self._failed
                if is_first_failure:
                    self._failed.add(guarantee)
                if is_first_failure or not pending:
                    decided.add(guarantee)
        if not decided:
            return
        for coverage in self._cover(self._results):
            if coverage.guarantee.id in decided:
                self._print_once(line_of(coverage, self._results))

    def _print_once(self, line: str) -> None:
        if line in self.shown:
            return
        heading = [] if self.shown else [*legend(), ""]
        print(*heading, line, sep="\n", flush=True)
        self.shown.append(line)
