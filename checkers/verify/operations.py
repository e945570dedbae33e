"""Each operation that an `@interface` declares is a goal of the runs: some fuzzer must call it.

An operation that no run calls can be wrong without failing a check. There is one check for each folder of the model.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from inspect import unwrap
from itertools import chain, groupby, product
from typing import Final, is_protocol

from logproof.checkers.host.cache_key.used_functions import record_codes
from logproof.checkers.reference.fuzzers import CLUSTER_GUARANTEES, FUZZERS
from logproof.checkers.results.quantity import quantity
from logproof.checkers.search.seeds import run_seed
from logproof.checkers.search.watched_calls import name_in_model
from logproof.checkers.verify.check import CheckOutcome, GuaranteeCheck
from logproof.checkers.verify.seeded_tests import outcome_of_failure
from logproof.model.declarations.interface import OPERATIONS

SEEDS_OF_COMPONENTS: Final = 20
SEEDS_OF_CLUSTERS: Final = 2
"""The first seeds of each fuzzer. Only those that drive the file of a missed operation go on after these."""


def implementations(component: type, operation: str) -> Iterator[str]:
    """The methods of the model that perform an operation, such as `model/log/segment.py:Segment.append`.

    Of the classes that implement a protocol, only those count that have an `@interface` themselves.
    """
    method = getattr(component, operation)
    is_abstract = is_protocol(component) or getattr(method, "__isabstractmethod__", False)
    if not is_abstract and (name := name_in_model(unwrap(method).__code__)) is not None:
        yield name
    subclasses: list[type] = component.__subclasses__()
    for subclass in subclasses:
        if subclass in OPERATIONS or not is_protocol(component):
            yield from implementations(subclass, operation)


def all_operations() -> list[str]:
    declared = ((component, name) for component, names in OPERATIONS.items() for name in names)
    return sorted({method for component, name in declared for method in implementations(component, name)})


def folder_of(name: str) -> str:
    """The first part of a path below `model/`."""
    return name.split("/")[1].partition(".")[0]


def fuzzers_of(folder: str) -> list[str]:
    return [name for name, fuzzer in FUZZERS.items() if folder in map(folder_of, fuzzer.drives)]


def checks() -> Iterator[GuaranteeCheck]:
    for folder, operations in groupby(all_operations(), key=folder_of):
        guarantees = frozenset[str]().union(*(FUZZERS[name].guarantees for name in fuzzers_of(folder)))
        yield GuaranteeCheck(
            name=f"operations-of-{folder}",
            group=f"operations-of-{folder}",
            command=f"pytest tests/checkers/reference/test_operations.py -k {folder}",
            evidence=(),
            run=partial(call_operations, tuple(operations)),
            effort="default",
            may_examine=guarantees or CLUSTER_GUARANTEES,
        )


def runs_for(missed: set[str]) -> Iterator[tuple[str, int]]:
    """Fuzzers and seeds of `verify`, the likeliest first. The caller removes from `missed` what a run has called."""

    def runs_of_drivers(seeds: range) -> Iterator[tuple[str, int]]:
        for seed, (name, fuzzer) in product(seeds, FUZZERS.items()):
            if seed < fuzzer.seeds.default and any(one.partition(":")[0] in fuzzer.drives for one in missed):
                yield name, seed

    of_cluster = [(name, 0) for name, fuzzer in FUZZERS.items() if fuzzer.is_whole_system][:1]
    of_folder = [(name, 0) for folder in sorted(set(map(folder_of, missed))) for name in fuzzers_of(folder)]
    of_all = (
        (name, seed)
        for seed, (name, fuzzer) in product(range(SEEDS_OF_COMPONENTS), FUZZERS.items())
        if seed < SEEDS_OF_CLUSTERS or not fuzzer.is_whole_system
    )
    all_seeds = range(max(fuzzer.seeds.default for fuzzer in FUZZERS.values()))
    tried = set[tuple[str, int]]()
    likeliest = chain(runs_of_drivers(range(1)), of_cluster, runs_of_drivers(range(SEEDS_OF_COMPONENTS)))
    for run in chain(likeliest, of_folder, of_all, runs_of_drivers(all_seeds)):
        if run not in tried:
            tried.add(run)
            yield run


def call_operations(operations: Sequence[str]) -> CheckOutcome:
    """Run fuzzers until they have called each of some operations."""
    missed = set(operations)
    for run_count, (name, seed) in enumerate(runs_for(missed), 1):
        with record_codes() as codes:
            _, failure = run_seed(FUZZERS[name].with_bug(), seed)
        if failure is not None:
            return outcome_of_failure(name, failure)
        if not codes:
            return CheckOutcome("unknown", "", "the calls of operations can't be recorded while a profiler is active")
        missed.difference_update(map(name_in_model, codes))
        if not missed:
            summary = f"{quantity(len(operations), 'operation')} called in {quantity(run_count, 'run')}"
            return CheckOutcome("holds", summary)
    return CheckOutcome("unknown", "", f"no run has called these operations: {', '.join(sorted(missed))}")
