"""All checks of all engines."""

from collections.abc import Iterator
from dataclasses import replace
from types import ModuleType

from logproof.checkers.host.cache_key.used_modules import file_name
from logproof.checkers.verify import (
    assignors,
    bug_search,
    clients,
    fuzzing,
    histories,
    kafka_files,
    kafka_variants,
    larger_bounds,
    mathematics,
    model_checking,
    operations,
    partitioning,
    proofs,
    scenes,
    schedules,
    stated_rules,
    storage,
)
from logproof.checkers.verify.check import GuaranteeCheck


def all_checks() -> tuple[GuaranteeCheck, ...]:
    """The checks of all engines that concern a guarantee. The others are only tests."""
    return tuple(check for check in engine_checks() if check.guarantees)


def engine_checks() -> Iterator[GuaranteeCheck]:
    """The checks as the engines give them. An engine adds its own here."""
    yield from of_engine(model_checking)
    yield from of_engine(kafka_variants)
    yield from of_engine(histories, "checkers/verify/recorded/")
    yield from of_engine(stated_rules, "checkers/verify/recorded/")
    yield from proofs.checks()
    yield from of_engine(assignors)
    yield from of_engine(partitioning)
    yield from of_engine(fuzzing)
    yield from of_engine(scenes)
    yield from of_engine(bug_search)
    yield from of_engine(operations)
    yield from of_engine(storage)
    yield from of_engine(kafka_files)
    yield from of_engine(schedules)
    yield from of_engine(clients)
    yield from of_engine(mathematics)
    yield from larger_bounds.checks()


def of_engine(engine: ModuleType, *data_folders: str) -> Iterator[GuaranteeCheck]:
    """The checks of a module, with their roots. The module may read `data_folders` to make them."""
    roots = file_name(engine.__name__), *data_folders
    return (replace(check, roots=roots) for check in engine.checks())
