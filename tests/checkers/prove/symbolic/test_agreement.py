"""The symbolic run against the plain one, and errors injected in the engine."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import pytest
import z3

from logproof.checkers.prove.symbolic import merging, state
from logproof.checkers.prove.symbolic import operators as operations
from logproof.checkers.prove.symbolic.paths import PathResult, Paths
from logproof.checkers.prove.symbolic.values import SymbolicBool, SymbolicInt, SymbolicSet
from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.language import Record, Spec
from logproof.specs.language.instance import Instance, at, variants
from tests.checkers.prove import deceptive, injected
from tests.checkers.prove.agreement import Agreement, agreement
from tests.checkers.prove.deceptive import spec as spec_of
from tests.checkers.prove.sampling import sampled_states, states_in_range

SMALL: Mapping[str, int] = {"replicas": 2, "log_size": 1, "max_records": 2, "max_leader_epoch": 1}
SIZES: Mapping[str, Mapping[str, int]] = {
    "compaction": {"log_size": 2},
    "compaction_transactions": {"producers": 1, "log_size": 2},
    "consumer_group": {"commits": 0, "instances": 0},
    "group_log_replay": {"log_size": 3},
    "protocol_upgrade": {"members": 2},
    "removed_markers": {"replicas": 2, "log_size": 4},
    "read_committed": {"log_size": 3},
    "transactional_offsets": {"log_size": 3, "offsets": 1},
    "idempotent_producer": {"replicas": 2, "max_records": 2, "max_producer_epoch": 1, "log_size": 2},
    "transactions": {"max_producer_epoch": 3, "log_size": 2},
    "quorum_availability": {"voters": 2, "max_link_changes": 1},
    "quorum_voter_changes": {"voters": 2, "log_size": 2, "max_epoch": 2},
}
"""Of specs whose symbolic run takes long at their own bounds."""

NOT_PROVED = (
    "quorum",
    "quorum_snapshots",
    "unclean_election",
    "classic_group",
    "group_type_replay",
    "majority_contract",
)
"""No proof is about these specs. Their steps have so many paths that a symbolic run takes minutes."""
COMPARED = [name for name in NAMES if name not in NOT_PROVED]


def states_of(instance: Instance, count: int) -> list[Record]:
    """So many states of a walk, and as many of any in range."""
    walks = -(-count // 50)  # rounded up
    return [*sampled_states(instance, 1, walks, min(count, 50)), *states_in_range(instance, 1, count)]


@pytest.mark.parametrize(
    ("spec", "wanted"),
    [
        (injected.TICKETS, Agreement(states=28, steps=140, fired=79, faults=0, predicates=163)),
        (injected.PAIR, Agreement(states=32, steps=64, fired=40, faults=0, predicates=32)),
        (injected.COUNTER, Agreement(states=26, steps=26, fired=24, faults=0, predicates=26)),
    ],
    ids=lambda s: s.name if isinstance(s, Spec) else "",
)
@pytest.mark.one_by_default("counter")
def test_small_specs_run_alike_on_symbolic_and_plain_values(spec: Spec, wanted: Agreement) -> None:
    assert wanted == agreement(at(spec), states_of(at(spec), 16))


def test_faults_are_met_on_both_sides_and_end_no_walk() -> None:
    instance = at(injected.with_too_many(), limit=1)
    assert Agreement(states=25, steps=100, fired=39, faults=7, predicates=114) == agreement(
        instance, states_of(instance, 20)
    )


def test_a_step_out_of_range_is_a_fault_on_both_sides() -> None:
    instance = at(spec_of(deceptive.Counter, deceptive.leave_range))
    assert Agreement(states=5, steps=5, fired=0, faults=5, predicates=0) == agreement(instance, states_of(instance, 4))


def test_a_fault_that_the_terms_leave_out_is_a_difference(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(state, "check_index", unchecked_index)
    instance = at(spec_of(deceptive.Logs, deceptive.extend, deceptive.write_at_end))
    found = agreement(instance, states_of(instance, 20)).difference
    assert found is not None
    assert "symbolically, fault in plain Python" in found


@pytest.mark.deep
@pytest.mark.parametrize("name", COMPARED)
def test_every_spec_runs_alike_on_hundreds_of_states(name: str) -> None:
    instance = at(find_spec(name), **SIZES.get(name, {}))
    found = agreement(instance, states_of(instance, 100))
    assert (found.difference, found.fired > 0) == (None, True)
    assert found.states >= 100


@pytest.mark.deep
@pytest.mark.parametrize("name", [name for name in COMPARED if find_spec(name).ablations])
def test_every_variant_runs_alike(name: str) -> None:
    spec = find_spec(name)
    for variant in variants(spec):
        instance = at(spec, variant, **SIZES.get(name, {}), **(SMALL if name == "replication" else {}))
        found = agreement(instance, states_of(instance, 5))
        assert (found.difference, found.steps > 0) == (None, True), variant


def unchecked_index(index: Any, length: int) -> int | None:
    del length
    return None if isinstance(index, SymbolicInt) else int(index)


def last_path_wins(outcomes: Sequence[PathResult]) -> PathResult:
    return outcomes[-1]


def unconditional(node: object, value: object, condition: object = None) -> None:
    del condition
    ORIGINAL_WRITE(node, value)


ORIGINAL_WRITE = state.write


def has_anyone(self: SymbolicSet, member: object) -> z3.BoolRef:
    del member
    return z3.Or(*self.terms)


def the_other(_condition: object, _then: object, otherwise: object) -> object:
    return otherwise


def at_most(self: SymbolicInt, other: object) -> SymbolicBool:
    return self <= other


ENGINE_MUTANTS = {
    "the last path stands for all": (Paths, "merge", staticmethod(last_path_wins)),
    "a write under a condition is made anyway": (state, "write", unconditional),
    "a set has anyone if it has someone": (SymbolicSet, "has", has_anyone),
    "less is at most": (SymbolicInt, "__lt__", at_most),
    "the least is the greatest": (operations, "least", operations.greatest),
    "a union is an intersection": (merging, "if_then_else_set", the_other),
}


SEEN_ON_TICKETS = (
    "a write under a condition is made anyway",
    "a set has anyone if it has someone",
)


@pytest.mark.parametrize("mutant", ENGINE_MUTANTS)
@pytest.mark.one_by_default
def test_an_error_injected_in_the_engine_is_seen(mutant: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(*ENGINE_MUTANTS[mutant])
    instance = at(injected.TICKETS) if mutant in SEEN_ON_TICKETS else at(find_spec("replication"), **SMALL)
    assert agreement(instance, list(sampled_states(instance, 1, 2, 8))).difference is not None
