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
    partitioning,
    proofs,
    scenes,
    schedules,
    stated_rules,
    storage,
)
from logproof.checkers.verify.check import GuaranteeCheck

SLOW: Final = frozenset({
    "consumer_group-liveness", "compaction-liveness", "compaction_transactions",
    "proof-assignor_sticky", "proof-assignor_cooperative_sticky", "reference_log-crashes_leave_a_prefix",
    "durability-chain_agrees_with_weaker_settings",
    "proof-sticky_any_group", "proof-transaction_loading",
    "proof-range_any_group", "proof-round_robin_any_group", "proof-bounded_loads",
    "proof-old_coordinator", "proof-new_coordinator", "proof-placement", "proof-placement_striped",
    "isr_contract", "majority_contract", "log_contract", "quorum", "replication_messages", "replication_history",
    "replication_with_clients", "offset_coordinators", "proof-offset_coordinators",
    "consumer_threads", "consumer_threads_refinement",
    "transactions_version_1-liveness", "exactly_once-liveness", "protocol_upgrade-liveness",
})  # fmt: skip
"""The checks that `--quick` leaves out, since cheaper ones give their clauses the same kind of evidence.

An engine may also ask for more effort itself. `logproof verify --fresh --junit FILE` measures each check.
"""
REFERENCE: Final = "checkers/reference/", "checkers/simulator/"
"""The roots of runs. Fuzzers are imported by name, and a rule is known once its module is loaded."""


def all_checks() -> tuple[GuaranteeCheck, ...]:
    """The checks of all engines that concern a guarantee. The others are only tests."""
    checks = (check for check in engine_checks() if check.guarantees)
    return tuple(replace(check, effort="default") if is_slow(check) else check for check in checks)


def is_slow(check: GuaranteeCheck) -> bool:
    return check.name.removesuffix(proofs.CONTROLS_SUFFIX) in SLOW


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
