"""`logproof verify --shard` and `--merge`: one verdict from several machines."""

from argparse import Namespace
from collections.abc import Callable, Collection, Sequence

from logproof.checkers.host.cache_key.derived_values import code_version
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError
from logproof.checkers.verify.check import GuaranteeCheck
from logproof.checkers.verify.results import shards
from logproof.checkers.verify.results.coverage import overall_verdict
from logproof.checkers.verify.results.runner import Result
from logproof.cli.report import Report, emit
from logproof.reports.evidence.machine_readable import check_as_json
from logproof.reports.evidence.text import count_problems, failures
lazy from logproof.checkers.verify import catalogue

RunChecks = Callable[[Sequence[GuaranteeCheck]], list[Result]]


def verify_shard(arguments: Namespace, checks: Sequence[GuaranteeCheck], run: RunChecks) -> int:
    """Run the checks of one shard, and write their results. The exit code is about these checks, not a guarantee."""
    for option in ("html", "junit"):
        if getattr(arguments, option) is not None:
            raise UserError(f"--{option} needs all checks; give it to `logproof verify --merge`, not to a shard")
    shard = shards.parse_shard(arguments.shard)
    code = code_version()
    shards.write_shard(shard.file, code, ())  # so that no earlier pass stays if this run is killed
    results = run(shards.checks_of(shard, checks))
    if code_version() != code:
        raise UserError(f"shard {shard}: a file of logproof was changed while its checks ran; run it again")
    shards.write_shard(shard.file, code, results)
    summary = f"shard {shard}: {len(results)} of {quantity(len(checks), 'check')}, {count_problems(results)}"
    advice = f"wrote {shard.file}; `logproof verify --merge` gives the verdicts on the guarantees"
    not_passed = [check_as_json(result) for result in results if result.outcome.problem is not None]
    report = Report(
        verdict=overall_verdict(results, has_enough_evidence=True),
        lines=lambda: [*failures(results), summary, advice],
        json=lambda: {"shard": str(shard), "file": str(shard.file), "checks": len(results), "not_passed": not_passed},
    )
    return emit(report, arguments)


def merged_results(arguments: Namespace, checks: Sequence[GuaranteeCheck], ids: Collection[str]) -> list[Result]:
    """The results of the checks, from the files that --merge names. Raises UserError if there is none."""
    files = {path: shards.read_shard(path) for path in shards.find_shards(arguments.merge)}
    if not files:
        raise UserError(f"--merge {' '.join(map(str, arguments.merge))}: there is no file {shards.FILES} in it")
    code = code_version()
    other_failures = shards.failed_checks(files, code) - {check.name for check in checks}
    others = shards.merge(find_checks(other_failures), files, code)
    return [*shards.merge(checks, files, code), *(one for one in others if any(map(one.concerns, ids)))]


def find_checks(names: Collection[str]) -> list[GuaranteeCheck]:
    """The checks that have failed in a shard with a larger budget than that of the merge. Raises UserError."""
    checks = [check for check in catalogue.all_checks() if check.name in names]
    if unknown := sorted(set(names) - {check.name for check in checks}):
        raise UserError(f"the check {unknown[0]} has failed in a shard; give --merge the arguments of the shards")
    return checks
