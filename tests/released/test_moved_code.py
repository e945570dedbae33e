"""The modules of the last releases, and the functions of their specs, keep their old names unless they are deleted."""

import ast
from importlib import import_module

import pytest

from logproof.old_names import modules
from tests.released.comparison.release import COMMITS, unpack

DELETED_MODULES = {
    "0.9": {
        "checkers.counterexample.offsets_migration",
        "checkers.evidence.kafka_assignments",
        "checkers.evidence.results.first_seeds",
        "checkers.fuzzers.coordinators.expected_classic_group",
        "checkers.fuzzers.coordinators.offset_rules",
        "checkers.fuzzers.moves",
        "checkers.prove.induction.parallel",
        "checkers.prove.proofs.committed_offsets",
        "checkers.prove.proofs.log_order",
        "checkers.prove.proofs.replication",
        "checkers.search.hypothesis_choices",
        "specs.language.renamed_bounds",
        "specs.offsets.acknowledged_commits",
        "systems.group_coordinator.classic.checked_group",
        "systems.group_coordinator.classic.deadlines",
        "systems.group_coordinator.classic.group",
        "systems.group_coordinator.classic.responses",
        "systems.group_coordinator.classic.run",
        "systems.group_coordinator.subscriptions",
        "systems.kafka_classes.assignors",
    },
    "0.10": {
        "checkers.explore.property_parts.witnesses",
        "checkers.prove.induction.parallel",
        "checkers.reference.moves",
        "checkers.reference.rebalancing.fuzzers.stored_records",
        "checkers.search.hypothesis_choices",
        "checkers.simulator.scripted.advice",
        "checkers.verify.results.first_seeds",
        "systems.apache_kafka.classes.assignors",
        "systems.apache_kafka.group_coordinator.classic.checked_group",
        "systems.apache_kafka.group_coordinator.classic.deadlines",
        "systems.apache_kafka.group_coordinator.classic.group",
        "systems.apache_kafka.group_coordinator.classic.responses",
        "systems.apache_kafka.group_coordinator.classic.run",
        "systems.apache_kafka.group_coordinator.subscriptions",
    },
}
"""Inner parts: no page of the API names them, and `logproof list` has none of them as a spec."""
DELETED_HELPERS = {
    "0.9": {
        "specs.rebalancing.committed_offsets:send_commit",
        "specs.rebalancing.consumer.with_offsets:publish_assignment",
        "specs.replication.kraft.controller:register",
        "specs.replication.kraft.gaps:keeps_common_records",
        "specs.replication.kraft.unclean_election:is_outdated",
    },
    "0.10": {
        "specs.end_to_end.joint_steps:may_be_reset",
        "specs.end_to_end.joint_steps:note_reset",
        "specs.end_to_end.joint_steps:note_skip",
    },
}
"""None of them is an action or a property of a spec."""


@pytest.fixture(scope="module", params=DELETED_MODULES)
def release(request):
    return request.param


@pytest.fixture(scope="module")
def files_by_module(release, tmp_path_factory):
    checkout = unpack(COMMITS[release], tmp_path_factory.mktemp("release"))
    parts = "checkers", "model", "reports", "specs", "systems"
    files = [file for part in parts for file in (checkout / part).rglob("*.py")]
    names = [".".join(file.relative_to(checkout).with_suffix("").parts) for file in files]
    return {name.removesuffix(".__init__"): file for name, file in zip(names, files, strict=True)}


def public_definitions(file):
    statements = ast.parse(file.read_bytes()).body
    names = [statement.name for statement in statements if isinstance(statement, ast.FunctionDef | ast.ClassDef)]
    return [name for name in names if not name.startswith("_")]


def test_each_module_is_found(release, files_by_module):
    assert {name for name in files_by_module if not modules.exists(f"logproof.{name}")} == DELETED_MODULES[release]


def test_each_function_and_class_of_a_spec_is_in_its_old_module(release, files_by_module):
    missing = set()
    for name, file in files_by_module.items():
        if name.startswith("specs.") and name not in DELETED_MODULES[release]:
            module = import_module(f"logproof.{name}")
            missing |= {f"{name}:{member}" for member in public_definitions(file) if not hasattr(module, member)}
    assert missing == DELETED_HELPERS[release]
