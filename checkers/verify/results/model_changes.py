"""Which functions of the model have changed, and which checks are therefore the likeliest to fail.

The functions are compared with those of a git revision if one is named. Otherwise they are compared with those of the
last whole `verify` that has passed, or else with the last commit. Some seeds of each fuzzer record the functions that
they run. That record only orders the checks, and gives extra seeds to the fuzzers that reach a change. It never lets a
check be skipped.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

import msgspec

from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.host.cache_key.source_tree import Copies, load_copies, store_copies
from logproof.checkers.host.cache_key.syntax import REST_OF_MODULE, parts_of
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.results.verdict import UserError
from logproof.checkers.verify.check import GuaranteeCheck
from logproof.checkers.verify.results.git_revisions import model_at, model_at_last_commit
from logproof.checkers.verify.results.runner import Result

PASSED_MODEL: Final = "passed-model.zst"
RECORDS: Final = "reach.json"
FUZZERS_WITH_EXTRA_SEEDS: Final = 4
SHARE_OF_SAME_FILE: Final = 0.3
"""The share of a fuzzer that drives or calls the edited file, if its few recorded runs call no edited function."""


class FuzzerRecord(msgspec.Struct):
    """What is known of a fuzzer from earlier runs."""

    seconds_per_seed: float = 0.0
    functions_by_seed: dict[int, tuple[str, ...]] = msgspec.field(default_factory=dict)


class ModelChanges:
    """The changes of the model, from the files in a folder of the cache and the sources as they are now."""

    def __init__(self, folder: Path, sources: Copies, revision: str | None = None) -> None:
        """Raises UserError if git does not know the revision."""
        self.folder = folder
        self.model = {name: copy for name, copy in sources.items() if name.startswith("model/")}
        self.functions = set[str]()
        """Names such as `model/log/segment.py:Segment.flush`."""
        self.files = set[str]()
        """The files in which something outside of functions has changed, such as a constant."""
        passed = {name: copy.source for name, copy in load_copies(folder / PASSED_MODEL).items()}
        self.earlier = (passed or model_at_last_commit()) if revision is None else model_at(revision)
        """The sources to compare with; none if there are no earlier ones."""
        for file, earlier in self.earlier.items():
            if file in self.model and self.model[file].source != earlier:
                self.compare(file, parts_of(earlier), parts_of(self.model[file].source))

    def compare(self, file: str, earlier: Mapping[str, str], current: Mapping[str, str]) -> None:
        changed = {name for name, text in current.items() if earlier.get(name) != text}
        if REST_OF_MODULE in changed:
            self.files.add(file)
        self.functions.update(f"{file}:{name}" for name in changed - {REST_OF_MODULE})

    def is_reached_by(self, functions: Sequence[str]) -> bool:
        if self.functions:
            return not self.functions.isdisjoint(functions)
        return any(function.partition(":")[0] in self.files for function in functions)

    def reaching_seeds(self, record: FuzzerRecord) -> set[int]:
        return {seed for seed, functions in record.functions_by_seed.items() if self.is_reached_by(functions)}

    def needs_first_seeds(self, guarantees: frozenset[str]) -> bool:
        """Whether there is a change, and `first_seeds` has not yet passed this model for these guarantees."""
        return bool(self.functions or self.files) and not self._mark_of_first_seeds(guarantees).exists()

    def remember_first_seeds(self, guarantees: frozenset[str]) -> None:
        with suppress(OSError):
            for earlier in self.folder.glob("*.first-seeds"):
                earlier.unlink()
            self._mark_of_first_seeds(guarantees).touch()

    def _mark_of_first_seeds(self, guarantees: frozenset[str]) -> Path:
        versions = [copy.version for copy in self.model.values()]
        return self.folder / f"{digest_of([*versions, *sorted(guarantees)])}.first-seeds"

    def aim(self, checks: Sequence[GuaranteeCheck], *, has_extra_seeds: bool) -> list[GuaranteeCheck]:
        """Mark the checks that reach a change as urgent, and give some of them extra seeds.

        Each fuzzer gets time in proportion to the share of its recorded seeds that reach a change.
        """
        if not (self.functions or self.files):
            return list(checks)
        from logproof.checkers.reference.driven_code import driven_files  # noqa: PLC0415 - it takes seconds
        from logproof.checkers.verify.fuzzing import check_of_extra_seeds, seeds_of  # noqa: PLC0415

        records = self.read_records()
        reaching_seeds = {name: self.reaching_seeds(record) for name, record in records.items()}
        shares = {name: len(seeds) / len(records[name].functions_by_seed) for name, seeds in reaching_seeds.items()}
        edited_files = self.files | {function.partition(":")[0] for function in self.functions}
        for name in records:  # a few recorded seeds may all miss a function that the fuzzer drives
            if not shares[name] and driven_files(name) & edited_files:
                shares[name] = SHARE_OF_SAME_FILE
        selected = {runs[0] for runs in map(seeds_of, checks) if runs is not None and shares.get(runs[0])}
        likeliest = sorted(selected, key=lambda name: (records[name].seconds_per_seed / shares[name], name))
        extra_checks = map(check_of_extra_seeds, likeliest[:FUZZERS_WITH_EXTRA_SEEDS] if has_extra_seeds else ())

        seconds = dict.fromkeys(selected, 0.0)
        aimed = []
        for check in (*checks, *extra_checks):
            name, seeds = seeds_of(check) or ("", range(0))
            if name not in selected:
                aimed.append(check)
                continue
            own_seconds = len(seeds) * records[name].seconds_per_seed
            seconds[name] += own_seconds
            is_known_to_reach = shares[name] < 1 and not reaching_seeds[name].isdisjoint(seeds)
            urgency = 1 / own_seconds if is_known_to_reach else shares[name] / seconds[name]
            aimed.append(replace(check, group=check.name, urgency=urgency))
        return aimed

    def remember(self, results: Sequence[Result], *, has_passed_all: bool) -> None:
        """Add what some runs have recorded. A model that has passed all checks is the one to compare with."""
        if has_passed_all:
            store_copies(self.folder / PASSED_MODEL, self.model)
        recording = [result for result in results if result.outcome.reach is not None and not result.is_kept]
        if not recording:
            return
        records = self.read_records()
        for result in recording:
            assert result.outcome.reach is not None
            name, functions_by_seed = result.outcome.reach
            record = records.setdefault(name, FuzzerRecord())
            record.functions_by_seed |= functions_by_seed
            record.seconds_per_seed = result.seconds / result.outcome.figures["runs"]
        with suppress(OSError, UserError):
            write_atomically(self.folder / RECORDS, msgspec.json.encode(records), is_durable=False)

    def read_records(self) -> dict[str, FuzzerRecord]:
        try:
            records = msgspec.json.decode((self.folder / RECORDS).read_bytes(), type=dict[str, FuzzerRecord])
        except (OSError, msgspec.MsgspecError):
            return {}
        return {
            name: record for name, record in records.items() if record.functions_by_seed and record.seconds_per_seed
        }
