"""Runs the parts of one long check in several processes, and joins their results."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Executor, Future
from threading import Lock
from typing import NamedTuple

from logproof.checkers.host.cache_key import CacheKey
from logproof.checkers.host.cache_key.code import installed_versions
from logproof.checkers.host.cache_key.used_modules import RECORD
from logproof.checkers.host.clock import process_seconds
from logproof.checkers.host.watched_reads import READS
from logproof.checkers.verify.check import CheckOutcome, Division, GuaranteeCheck
from logproof.checkers.verify.results.kept_results import UsedCode, used_code

GroupOutcome = tuple[list[tuple[CheckOutcome, float]], CacheKey, UsedCode]
"""The outcome and the seconds of each check that has run, the versions of Python and the libraries, and the code."""


class Part(NamedTuple):
    """What a process returns for its part of a check."""

    result: object
    seconds: float
    installed: CacheKey
    used: UsedCode


def submit_in_parts(executor: Executor, check: GuaranteeCheck, processes: int) -> Future[GroupOutcome]:
    """A future that is done when all parts are. If one of them fails, it has that error."""
    division = check.division
    assert division is not None
    parts = [executor.submit(run_part, run, check.roots) for run in division.parts(processes)]
    whole: Future[GroupOutcome] = Future()
    lock = Lock()

    def join_if_done(_: Future[Part]) -> None:
        with lock:
            if whole.done() or not all(part.done() for part in parts):
                return
            try:
                whole.set_result(join(division, [part.result() for part in parts]))
            except Exception as error:  # noqa: BLE001 - whoever waits for the future reports it
                whole.set_exception(error)

    for part in parts:
        part.add_done_callback(join_if_done)
    return whole


def run_part(run: Callable[[], object], roots: tuple[str, ...]) -> Part:
    RECORD.has_run_checks = True
    READS.include_children()
    started = process_seconds()
    result = run()
    with READS.paused():
        return Part(result, process_seconds() - started, installed_versions(), used_code(roots))


def join(division: Division, parts: Sequence[Part]) -> GroupOutcome:
    """The outcome of the check. Raises RuntimeError if the processes have different libraries."""
    if any(part.installed != parts[0].installed for part in parts):
        raise RuntimeError("the processes that have shared this check have different libraries")
    used = join_used_code([part.used for part in parts])
    outcome = division.join([part.result for part in parts])
    return [(outcome, sum(part.seconds for part in parts))], parts[0].installed, used


def join_used_code(parts: Sequence[UsedCode]) -> UsedCode:
    """All that any part has run or read. A file that counts as a whole for one part does so for the check.

    So do the checkers, since this process joins the results, and records no calls.
    """
    recorded = (file for file in parts[0].functions if all(file in part.functions for part in parts))
    partly_used = (file for file in recorded if not file.startswith("checkers/"))
    functions = {file: {name for part in parts for name in part.functions[file]} for file in partly_used}
    return UsedCode(
        files=tuple(sorted({file for part in parts for file in part.files})),
        outside_versions=join_versions(part.outside_versions for part in parts),
        inputs=join_versions(part.inputs for part in parts),
        functions={file: tuple(sorted(names)) for file, names in functions.items()},
        exposed=tuple(sorted({file for part in parts for file in part.exposed})),
        import_ranks=parts[0].import_ranks if all(part.import_ranks == parts[0].import_ranks for part in parts) else {},
    )


def join_versions(tables: Iterable[Mapping[str, str]]) -> dict[str, str]:
    """What two parts have seen in different versions has none, so that the result is not used again."""
    joined: dict[str, str] = {}
    for table in tables:
        for name, version in table.items():
            joined[name] = version if joined.get(name, version) == version else ""
    return joined
