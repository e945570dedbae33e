"""The included proofs for every size: stable under Z3's seed, broken by each injected bug, and not vacuous."""

import inspect
import json
from dataclasses import replace

import pytest

from logproof.checkers.prove import included
from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.every_size.clause_controls import BrokenTheorem, Control, StoredTrace
from logproof.checkers.prove.every_size.obligations import AFTER_STEP, Obligations
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.logic.digests import name_of_query
from logproof.checkers.prove.proof import carry_out
from logproof.checkers.prove.translation.comparison import compare_on_walks
from logproof.specs.catalogue.guarantees import CLAUSES, GUARANTEES, guarantee_id
from logproof.specs.language.history import without_update
from logproof.specs.language.instance import FIXED, Instance
from logproof.specs.replication.small import messages as protocol
from logproof.specs.replication.whole_replication import spec as whole_protocol
from tools.derived.hints import update_hypotheses

PROOFS = {name: proof.run for name, proof in proofs().items() if isinstance(proof.run, ProtocolProof)}


def test_each_protocol_is_proved_for_every_size_by_default():
    names = {name for name, proof in proofs().items() if not proof.deep_only and not proof.limits_of(deep=False)}
    protocols = {
        "replication_messages",
        "group_offsets",
        "cooperative_rebalance",
        "consumer_group_offsets",
        "partition_log",
    }
    assert protocols | {"idempotent_producer", "transactions", "controller_quorum"} <= names & PROOFS.keys()


@pytest.mark.parametrize("name", ["group_offsets", "idempotent_producer"])
def test_the_smaller_query_of_a_control_is_that_of_the_whole_theorem(name):
    def query(obligation, names):
        return name_of_query([*obligation.assumptions((*names, obligation.name)), obligation.goal], "")

    theorem = PROOFS[name].theorem(FIXED)
    stored = included.read_table(PROOFS[name].file)
    with_stored_hypotheses = [one for one in Obligations(theorem).all() if one.key in stored]
    assert len(with_stored_hypotheses) > 3
    for whole in with_stored_hypotheses:
        names = stored[whole.key]
        of_section = Obligations(theorem.reduced_to((whole.name, *names))).of_section(whole.section)
        assert [query(one, names) for one in of_section if one.name == whole.name] == [query(whole, names)]


@pytest.mark.derived
@pytest.mark.parametrize("name", PROOFS)
def test_the_stored_hypotheses_name_parts_of_the_theorem(name):
    theorem = PROOFS[name].theorem(FIXED)
    known = {function.__name__ for function in (*theorem.state_predicates, *theorem.step_predicates)}
    known |= {conjunct.__name__ + AFTER_STEP for conjunct in (*theorem.conjuncts, *theorem.given)}
    known |= {function.__name__ for function in (*theorem.given, *theorem.given_steps)}
    for key, names in json.loads(PROOFS[name].file.read_text()).items():
        assert key.partition(":")[0] in theorem.sections
        assert set(names) <= known


@pytest.mark.deep
@pytest.mark.parametrize("seed", range(1, 6))
@pytest.mark.parametrize("name", PROOFS)
def test_a_proof_passes_with_any_seed(name, seed):
    result = replace(PROOFS[name], clauses={})(deep=False, seed=seed)
    assert (result.verdict, result.detail) == ("holds", "")


@pytest.mark.deep
@pytest.mark.parametrize("name", PROOFS)
def test_each_action_fires_in_the_formulas_of_a_proof(name):
    theorem = PROOFS[name].theorem(FIXED)
    spec = theorem.instance.spec
    larger = {bound.name: min(bound.default + 2, bound.high) for bound in spec.bounds if bound.name.startswith("max_")}
    if name in ("replication_messages", "replication_settings"):
        larger["min_insync_replicas"] = 1  # or a follower of two replicas can't be reassigned
        # Fences, restarts and reassignments would use up the epochs before a request to change the ISR is accepted.
        larger |= {"max_partition_epoch": 14, "max_leader_epoch": 6}
        larger |= {"max_fences": 1, "max_lossy_restarts": 1, "max_clean_restarts": 1, "max_reassignments": 1}
    instance = Instance(spec, theorem.instance.bounds | larger | PROOFS[name].sizes[0], theorem.instance.variant)
    system = Obligations(replace(theorem, instance=instance)).system
    missing = {action.name for action in instance.actions} - instance.impossible
    for seed in range(10):
        missing -= compare_on_walks(system, (), (), steps=80, seed=seed).fired if missing else set()
    assert not missing


def test_hypotheses_that_no_longer_suffice_are_searched_again(monkeypatch, tmp_path):
    proof = replace(PROOFS["idempotent_producer"], clauses={})
    stored = json.loads(proof.file.read_text())
    monkeypatch.setattr(included, "HYPOTHESES", tmp_path)
    proof.file.write_text(json.dumps({key: [] for key in stored}))
    assert update_hypotheses(proof) == []
    assert json.loads(proof.file.read_text()).keys() == stored.keys()


def test_the_proof_of_replication_has_all_properties_and_all_bugs_of_its_spec():
    proof = PROOFS["replication_messages"]
    theorem = proof.theorem(FIXED)
    predicates = *theorem.state_predicates, *theorem.step_predicates
    proved = {*predicates, *map(inspect.unwrap, predicates)}
    assert {*whole_protocol.INVARIANTS, *whole_protocol.STEP_PROPERTIES} < proved
    assert tuple(map(without_update, theorem.instance.spec.actions)) == whole_protocol.SPEC.actions
    assert theorem.fixed == ()
    with_clean_elections = {bug.name for bug in protocol.SPEC.ablations} - {"outdated_leader_counts"}
    assert {control.variant for control in proof.deep_controls} >= with_clean_elections


def test_an_obligation_may_assume_only_earlier_conjuncts_after_the_step():
    theorem = PROOFS["cooperative_rebalance"].theorem(FIXED)
    names = [conjunct.__name__ + AFTER_STEP for conjunct in theorem.conjuncts]
    obligations = list(Obligations(theorem).of_section("join"))
    assert any(obligation.earlier_goals for obligation in obligations)
    for obligation in obligations:
        own = obligation.name + AFTER_STEP
        assert list(obligation.earlier_goals) == (names[: names.index(own)] if own in names else [])


@pytest.mark.derived
def test_the_hardest_obligation_of_replication_follows_from_its_hints_with_another_seed():
    proof = PROOFS["replication_messages"]
    obligations = Obligations(proof.theorem(FIXED)).of_section("leader_advance_high_watermark")
    obligation = next(one for one in obligations if one.name == "heirs_keep_what_is_acknowledged")
    assert Prover(seed=2).follows_at_last(obligation, included.read_table(proof.file)[obligation.key])


def test_each_guarantee_that_needs_a_proof_has_one_that_is_no_lemma():
    clauses = {clause for proof in proofs().values() if not proof.deep_only for clause in proof.clauses}
    assert all("P" in CLAUSES[clause].kinds for clause in clauses)
    assert {name for name, guarantee in GUARANTEES.items() if "P" in guarantee.needed} <= set(
        map(guarantee_id, clauses)
    )


@pytest.mark.derived
@pytest.mark.parametrize("name", [name for name, proof in PROOFS.items() if proof.clauses])
def test_the_stored_traces_violate_their_properties(name):
    proof = PROOFS[name]
    stored = included.read_table(included.CONTROLS / proof.file.name)
    for control in (*proof.clauses.values(), *proof.deep_controls):
        assert BrokenTheorem(proof.theorem(control.variant), control).is_shown_by(StoredTrace(*stored[control.key]))


@pytest.mark.parametrize(
    ("clause", "variant", "counts"),
    [("OFF-1.last", "answers_at_once", True), ("OFF-3", "answers_at_once", False), ("OFF-1.last", FIXED, False)],
)
def test_a_control_counts_only_for_a_clause_that_it_violates(clause, variant, counts, monkeypatch, tmp_path):
    monkeypatch.setattr(included, "CONTROLS", tmp_path)
    proof = replace(
        PROOFS["new_coordinator"],
        clauses={clause: Control(variant, "answers_have_acknowledged_commits", {})},
        effects={},
    )
    assert [control.failed for control in proof.traced_controls(deep=False)] == [counts]


def test_a_clause_without_a_control_makes_its_proof_unknown():
    result = carry_out(replace(proofs()["new_coordinator"], clauses=("OFF-1.last", "OFF-3")), deep=False)
    assert (result.verdict, result.detail) == ("unknown", "no negative control violates OFF-3")
