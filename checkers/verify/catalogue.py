"""All checks of all engines."""

from collections.abc import Iterator
from dataclasses import replace
from types import ModuleType
from typing import Final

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

REFERENCE: Final = "checkers/reference/", "checkers/simulator/"
"""The roots of runs. Fuzzers are imported by name, and a rule is known once its module is loaded."""


def all_checks() -> tuple[GuaranteeCheck, ...]:
    """The checks of all engines that concern a guarantee. The others are only tests."""
    return tuple(check for check in engine_checks() if check.guarantees)


def engine_checks() -> Iterator[GuaranteeCheck]:
    """The checks as the engines give them. An engine adds its own here."""
    yield from of_engine(model_checking)
    yield from of_engine(kafka_variants, "docs/findings/")
    yield from of_engine(histories, "checkers/verify/recorded/")
    yield from of_engine(stated_rules, "checkers/verify/recorded/")
    yield from proofs.checks()
    yield from of_engine(assignors)
    yield from partitioning.checks()
    yield from of_engine(fuzzing, *REFERENCE)
    yield from of_engine(scenes, *REFERENCE)
    yield from of_engine(bug_search, *REFERENCE)
    yield from of_engine(operations, *REFERENCE)
    yield from of_engine(storage)
    yield from kafka_files.checks()
    yield from schedules.checks()
    yield from clients.checks()
    yield from mathematics.checks()
    yield from larger_bounds.checks()


def of_engine(engine: ModuleType, *imported_by_name: str) -> Iterator[GuaranteeCheck]:
    """The checks of a module that imports only a part of logproof, so that other edits keep their results."""
    roots = file_name(engine.__name__), *imported_by_name
    return (replace(check, roots=roots) for check in engine.checks())
