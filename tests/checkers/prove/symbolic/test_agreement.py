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
        (find_spec("log_order"), Agreement(states=24, steps=120, fired=38, faults=0, predicates=86)),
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
    assert DEEP.get(name, found) == found


@pytest.mark.deep
@pytest.mark.parametrize("name", [name for name in COMPARED if find_spec(name).ablations])
def test_every_variant_runs_alike(name: str) -> None:
    spec = find_spec(name)
    states = steps = 0
    for variant in variants(spec):
        instance = at(spec, variant, **SIZES.get(name, {}), **(SMALL if name == "replication" else {}))
        found = agreement(instance, states_of(instance, 5))
        assert found.difference is None
        states, steps = states + found.states, steps + found.steps
    assert steps > 0
    assert DEEP_VARIANTS.get(name, (states, steps)) == (states, steps)


DEEP: Mapping[str, Agreement] = {
    "replication": Agreement(states=136, steps=6936, fired=402, faults=1, predicates=1218),
    "replication_history": Agreement(states=136, steps=6936, fired=432, faults=0, predicates=1248),
    "replication_messages": Agreement(states=165, steps=9900, fired=687, faults=14, predicates=3354),
    "alter_partition": Agreement(states=200, steps=4800, fired=699, faults=0, predicates=1299),
    "position_validation": Agreement(states=200, steps=1800, fired=708, faults=7, predicates=200),
    "quorum_availability": Agreement(states=200, steps=3200, fired=473, faults=0, predicates=473),
    "quorum_voter_changes": Agreement(states=200, steps=9600, fired=360, faults=0, predicates=1320),
    "idempotent_producer": Agreement(states=200, steps=2400, fired=559, faults=4, predicates=600),
    "in_flight_batches": Agreement(states=111, steps=2109, fired=187, faults=0, predicates=111),
    "transactions": Agreement(states=108, steps=2592, fired=410, faults=12, predicates=950),
    "log_order": Agreement(states=116, steps=580, fired=172, faults=0, predicates=404),
    "offsets": Agreement(states=135, steps=4455, fired=558, faults=167, predicates=2214),
    "cooperative_rebalance": Agreement(states=166, steps=2988, fired=717, faults=0, predicates=1215),
    "resubscription": Agreement(states=200, steps=1000, fired=360, faults=7, predicates=200),
    "first_position": Agreement(states=117, steps=585, fired=228, faults=0, predicates=117),
    "sticky_assignor": Agreement(states=162, steps=3564, fired=442, faults=2, predicates=604),
    "assignor_change": Agreement(states=200, steps=3600, fired=881, faults=0, predicates=600),
    "last_commit": Agreement(states=116, steps=812, fired=205, faults=0, predicates=116),
    "group_size": Agreement(states=129, steps=1935, fired=485, faults=0, predicates=129),
    "protocol_upgrade": Agreement(states=122, steps=2562, fired=339, faults=0, predicates=122),
    "static_restart": Agreement(states=132, steps=1320, fired=276, faults=3, predicates=264),
    "removed_markers": Agreement(states=200, steps=3200, fired=447, faults=0, predicates=200),
    "static_upgrade": Agreement(states=200, steps=2400, fired=727, faults=0, predicates=200),
    "transactional_offsets": Agreement(states=109, steps=763, fired=183, faults=0, predicates=292),
    "coordinator_loading": Agreement(states=120, steps=360, fired=163, faults=4, predicates=120),
    "replaced_group_coordinator": Agreement(states=200, steps=2800, fired=765, faults=0, predicates=200),
    "coordinator_high_watermark": Agreement(states=200, steps=1800, fired=689, faults=0, predicates=400),
    "group_log_replay": Agreement(states=119, steps=1428, fired=391, faults=5, predicates=238),
    "deleted_topic_offsets": Agreement(states=200, steps=1000, fired=301, faults=0, predicates=200),
    "share_group": Agreement(states=200, steps=3800, fired=608, faults=0, predicates=400),
    "compaction": Agreement(states=200, steps=6000, fired=1362, faults=0, predicates=1600),
    "compaction_transactions": Agreement(states=112, steps=1792, fired=368, faults=0, predicates=896),
    "replica_reads": Agreement(states=200, steps=12000, fired=640, faults=10, predicates=1040),
    "retention": Agreement(states=200, steps=4200, fired=1264, faults=0, predicates=1664),
    "replication_progress": Agreement(states=200, steps=12000, fired=668, faults=28, predicates=0),
    "sequence_numbers": Agreement(states=126, steps=1512, fired=336, faults=4, predicates=252),
    "sequence_window": Agreement(states=200, steps=3200, fired=820, faults=0, predicates=600),
    "transactions_version_1": Agreement(states=173, steps=4152, fired=508, faults=15, predicates=1373),
    "transaction_coordinator": Agreement(states=200, steps=18400, fired=2901, faults=0, predicates=3701),
    "exactly_once": Agreement(states=151, steps=3624, fired=568, faults=0, predicates=0),
    "processed_once": Agreement(states=105, steps=315, fired=170, faults=50, predicates=105),
}
"""How much is compared."""
DEEP_VARIANTS: Mapping[str, tuple[int, ...]] = {
    "replication": (160, 4200),
    "replication_history": (120, 6120),
    "replication_messages": (140, 8400),
    "alter_partition": (40, 960),
    "position_validation": (40, 360),
    "quorum_availability": (40, 640),
    "quorum_voter_changes": (60, 2880),
    "idempotent_producer": (50, 600),
    "in_flight_batches": (30, 570),
    "transactions": (108, 2592),
    "offsets": (90, 2970),
    "cooperative_rebalance": (50, 900),
    "consumer_group": (170, 11050),
    "resubscription": (20, 100),
    "first_position": (30, 150),
    "sticky_assignor": (20, 440),
    "assignor_change": (30, 540),
    "last_commit": (30, 210),
    "group_size": (40, 600),
    "protocol_upgrade": (30, 630),
    "static_restart": (20, 200),
    "static_upgrade": (20, 240),
    "removed_markers": (20, 320),
    "transactional_offsets": (40, 280),
    "coordinator_loading": (20, 60),
    "coordinator_high_watermark": (30, 270),
    "replaced_group_coordinator": (20, 280),
    "group_log_replay": (20, 240),
    "deleted_topic_offsets": (20, 100),
    "share_group": (50, 950),
    "compaction": (100, 3000),
    "compaction_transactions": (70, 1120),
    "replication_progress": (160, 9600),
    "replica_reads": (180, 10800),
    "retention": (50, 1050),
    "sequence_numbers": (80, 960),
    "sequence_window": (50, 800),
    "transactions_version_1": (130, 3120),
    "exactly_once": (80, 1920),
}
"""The numbers of states and steps over all variants of a spec."""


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
