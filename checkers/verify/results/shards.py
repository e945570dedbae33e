"""Divides the checks of `verify` among machines that can't reach each other, and merges what they have found.

Each machine computes the same division from the code alone. The merge does not rely on that: it looks up each check of
its own selection, and a check that no shard of the same code has is unknown.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final, Literal, NamedTuple

import msgspec

from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.host.files.outputs import SHARD, write_output
from logproof.checkers.results.verdict import UserError
from logproof.checkers.verify.check import CheckOutcome, GuaranteeCheck
from logproof.checkers.verify.results.costs import expected_seconds
from logproof.checkers.verify.results.runner import Result

SHARDS_MAX: Final = 256
FILES: Final = "logproof-shard-*.json"


class Shard(NamedTuple):
    """One of some parts, counted from 1."""

    number: int
    total: int

    def __str__(self) -> str:
        return f"{self.number}/{self.total}"

    @property
    def file(self) -> Path:
        return Path(FILES.replace("*", f"{self.number}-of-{self.total}"))


class ShardFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What a shard has found. Each check has its outcome and its seconds."""

    kind: Literal["shard"]
    version: Literal[1]
    code: str
    checks: dict[str, tuple[CheckOutcome, float]]


def parse_shard(text: str) -> Shard:
    """Raises UserError unless the text is like 2/4."""
    match = re.fullmatch(r"([0-9]{1,9})/([0-9]{1,9})", text)
    if match is None or not 1 <= int(match[1]) <= int(match[2]) <= SHARDS_MAX:
        raise UserError(f"--shard {text}: must be I/N with 1 <= I <= N <= {SHARDS_MAX}, such as 2/4")
    return Shard(int(match[1]), int(match[2]))


def checks_of(shard: Shard, checks: Sequence[GuaranteeCheck]) -> list[GuaranteeCheck]:
    """The checks of one shard. The longest group comes first, and each goes to the shard with the least work so far."""
    seconds_by_group: dict[str, float] = {}
    for check in checks:
        seconds_by_group[check.group] = seconds_by_group.get(check.group, 0) + expected_seconds(check.name)
    loads = [0.0] * shard.total
    numbers: dict[str, int] = {}
    for group in sorted(seconds_by_group, key=lambda name: (-seconds_by_group[name], name)):
        least_loaded = loads.index(min(loads))
        loads[least_loaded] += seconds_by_group[group]
        numbers[group] = least_loaded + 1
    return [check for check in checks if numbers[check.group] == shard.number]


def write_shard(path: Path, code: str, results: Iterable[Result]) -> None:
    checks = {result.check.name: (result.outcome, result.seconds) for result in results}
    write_output(path, SHARD, msgspec.json.encode(ShardFile("shard", 1, code, checks)))


def read_shard(path: Path) -> ShardFile:
    """Raises UserError with the place of what is wrong."""
    try:
        return msgspec.convert(read_json(path).content, ShardFile, str_keys=True)
    except msgspec.ValidationError as error:
        raise UserError(f"{path}: is no file of `logproof verify --shard`: {error}") from error


def find_shards(paths: Iterable[Path]) -> Iterator[Path]:
    """The given files, and the files of shards in or below the given folders."""
    for path in paths:
        yield from sorted(path.rglob(FILES)) if path.is_dir() else (path,)


def failed_checks(shards: Mapping[Path, ShardFile], code: str) -> set[str]:
    """The names of the checks that have failed in some shard of this code."""
    of_this_code = (shard for shard in shards.values() if shard.code == code)
    return {name for shard in of_this_code for name, (outcome, _) in shard.checks.items() if outcome.has_failed}


def merge(checks: Sequence[GuaranteeCheck], shards: Mapping[Path, ShardFile], code: str) -> list[Result]:
    """A result for each check. If several shards have one, a violation wins, and then an unknown."""
    of_this_code = [shard for shard in shards.values() if shard.code == code]
    of_other_code = [str(path) for path, shard in shards.items() if shard.code != code]
    reason = "no shard has this check; is a shard missing, or has it run with other arguments?"
    if of_other_code:
        reason = f"no shard of this code has this check; {', '.join(of_other_code)} is of other code"
    missing = CheckOutcome("unknown", "", reason), 0.0
    results = []
    for check in checks:
        found = (shard.checks[check.name] for shard in of_this_code if check.name in shard.checks)
        outcome, seconds = max(found, key=lambda one: (one[0].has_failed, one[0].is_unknown), default=missing)
        results.append(Result(check, outcome, seconds))
    return results
